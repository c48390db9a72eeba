package permission

import (
	"time"

	"github.com/solovip/solovip/witness"
)

// A claim that was not released may be taken while guarded services of the previous holder are still stopping.
// How long they may take is set in the configuration of that holder, not of its successor. So each node says it
// in its reports and in its record at the witness, and members that promise pass on what they have heard.

// learnLimit notes how long guarded services of the claim take to stop at most, according to who.
func (k *Keeper) learnLimit(claim, who string, limit time.Duration) {
	k.tokens.Of(claim).NoteStopTime(who, min(max(limit, 0), LongestPromise))
}

// Guards sets how long this node's own guarded services of the claim take to stop at most; 0: it has none.
func (c *Claim) Guards(limit time.Duration) {
	c.k.learnLimit(c.name, c.k.set.Name, limit)
	if c.k.lease != nil {
		c.k.lease.Guards(c.name, limit)
	}
}

// GuardLimit returns how long guarded services of the claim may take to stop on any node, measured by this
// node's clock.
func (c *Claim) GuardLimit() time.Duration { return witness.WaitFor(c.tokens.StopTime(), 0) }
