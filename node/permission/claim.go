package permission

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/node/permission/tokens"
)

// These are the rules between the sources of permission:
//
//   - They are asked in their order: the witness or the bucket, a forced takeover, and last the votes of the members.
//   - The permission that lasts longest counts. A forced takeover counts only if no other permission lasts as long.
//   - While a take is in doubt at any source, this node votes for nobody. A vote for another node cancels the takes at all sources.
//   - A release goes to all sources.

// Claim is this node's permission for one claim, from all sources.
type Claim struct {
	k       *Keeper
	name    string
	tokens  *tokens.Record
	permits []grant.Permit // of each source, in their order
	busy    bool           // this node has the claim, or is taking it
	has     string         // see Has
	things  []string       // see Consists
	covered string         // has, as the last round of promises that was won has named it, or the last write to the bucket
	replies []reply        // answers that wait until the promise is on disk
	release release
	turn    time.Time // no source is asked before this time; zero: not decided yet

	// Some of the permits by name.
	lease  *lease // nil: this mode has no lease
	votes  *votes // nil: this mode has no promises
	word   *word
	bucket *bucketPermit // nil: there is no bucket
}

// Begin starts to keep the permission for a claim. At first there is none.
func (k *Keeper) Begin(name string) *Claim {
	c := &Claim{k: k, name: name, tokens: k.tokens.Configure(name)}
	k.claims[name] = c
	for _, s := range k.sources {
		c.permits = append(c.permits, s.Begin(name))
	}
	for _, o := range k.others {
		o.claims = nil // it may have a token that was not kept
	}
	return c
}

// End forgets a claim that a reload has removed, but keeps its tokens. Nothing of the claim may be on this host any more.
func (k *Keeper) End(name string) {
	if c := k.claims[name]; c != nil {
		if k.lease != nil {
			// This node may have asked for the lease just now. Unlike votes, a lease is renewed until it is released, so the other nodes
			// would wait for the claim and its addresses for ever.
			k.lease.Release(name, "")
		}
		k.tokens.Unconfigure(name)
		c.Consists(nil)
		delete(k.claims, name)
	}
}

// Grant returns this node's permission. It may have expired.
func (c *Claim) Grant(now time.Time) grant.Grant {
	best := c.ordinary(now)
	if c.word.until.After(best.Until) && c.word.Grant(now).By == arbiter.ByWord {
		return c.word.Grant(now)
	}
	return best
}

// ordinary returns the permission without an operator's word.
func (c *Claim) ordinary(now time.Time) (best grant.Grant) {
	for _, p := range c.permits {
		if p == grant.Permit(c.word) {
			continue
		}
		if g := p.Grant(now); !g.Until.IsZero() && !g.Until.Before(best.Until) {
			best = g
		}
	}
	return best
}

// Permitted reports whether this node may hold the claim at this time.
func (c *Claim) Permitted(now time.Time) bool {
	return !c.k.Needed() || c.Grant(now).Until.After(now)
}

// Record returns what the first source that keeps records shows of the claim's holder.
func (c *Claim) Record(now time.Time) (r grant.Record) {
	for _, p := range c.permits {
		if r = p.Record(now); r.Source != "" {
			break
		}
	}
	return r
}

// Evidence returns what the sources know of the claim, in words.
func (c *Claim) Evidence(now time.Time) (all []fencing.Evidence) {
	for _, p := range c.permits {
		all = append(all, p.Evidence(now, c.Grant(now).By)...)
	}
	return all
}

// Foresee is for a claim that this node could take, while another one holds it. The result is when to call it again; zero: there is no hurry.
func (c *Claim) Foresee(now time.Time) (again time.Time) {
	for _, p := range c.permits {
		again = earliest(again, p.Foresee(now))
	}
	return again
}

// Retry is for a claim that nobody holds, while this node waits for a source to work again. The result is as that of Foresee.
func (c *Claim) Retry(now time.Time) (again time.Time) {
	for _, p := range c.permits {
		again = earliest(again, p.Retry(now))
	}
	return again
}

// Wish is how much this node wants a claim that it does not hold.
type Wish grant.Wish

// Obtain asks for permission for the claim, as far as that is possible now.
func (c *Claim) Obtain(now time.Time, w Wish) {
	for _, p := range c.permits {
		if p.Obtain(now, grant.Wish(w)) {
			return
		}
	}
}

// Take begins a holding and returns its token. The token has to be on disk before anything of the claim is put
// on this host. False: not yet, the permission is still being asked for.
func (c *Claim) Take(now time.Time, w Wish) (arbiter.Token, bool) {
	token := c.floor() + 1 // in a mode without permission
	for _, p := range c.permits {
		if theirs, granted := p.Take(now, grant.Wish(w), token); granted {
			token = theirs
			break
		}
	}
	if token == 0 {
		return 0, false
	}
	c.tokens.Hold(token)
	if c.bucket != nil {
		c.bucket.token = token
	}
	c.use() // not earlier: a claim that is not taken after all would never be released at the witness
	return token, true
}

// Adopt continues a holding that a previous run has left in place, with its token and the instant until which its
// promises permit it. They bind for lasts.
func (c *Claim) Adopt(token arbiter.Token, promised time.Time, lasts time.Duration) {
	c.tokens.Adopt(token)
	c.covered = c.has
	if c.use(); c.votes != nil {
		c.votes.ballot.Adopt(promised, lasts)
		c.k.retimed = c.k.retimed || lasts != c.k.set.Timing.Wait
	}
}

// Renew extends the permission for a claim that is held with the token. It returns the token of the permission, which may be
// higher than before.
func (c *Claim) Renew(now time.Time, token arbiter.Token, priority uint8) arbiter.Token {
	h := grant.Holding{Token: token, Priority: priority}
	for _, p := range c.permits {
		h = p.Renew(now, h)
	}
	return max(token, h.Granted)
}

// RenewAt returns when Renew has to be called again for a permission that lasts until then.
func (c *Claim) RenewAt(now, until time.Time) time.Time {
	var at time.Time
	for _, p := range c.permits {
		at = earliest(at, p.RenewAt(now, until))
	}
	if !at.IsZero() {
		return at
	}
	return now.Add(c.k.set.Timing.Renew)
}

// Kept returns when the lease and the promises end by which the claim is held with the token, for the next run
// of this program. An error says why the claim cannot be left in place for it.
func (c *Claim) Kept(now time.Time, token arbiter.Token) (leased, promised time.Time, err error) {
	for _, p := range c.permits {
		switch g := p.Grant(now); {
		case g.By == arbiter.ByWord:
		case !g.Lasting:
			promised = later(promised, g.Until)
		case g.Token > token:
			// A lower token is no obstacle. The claim was taken by promises while that lease was on its way, and the next run asserts the higher one.
			return leased, promised, errors.New("the VIP's lease at the witness is being replaced: try again in a few seconds")
		default:
			leased = g.Until
		}
	}
	switch absent := c.k.absent(now); {
	case !c.Permitted(now):
		return leased, promised, errors.New("the permission to hold the VIP has just expired")
	case c.k.Needed() && c.Vouched(now):
		return leased, promised, errors.New("the VIP is held only by a forced takeover, which ends when this process exits: wait " +
			"until the witness or the other nodes are back")
	case c.Grant(now).By == arbiter.ByPromises && absent != "":
		return leased, promised, fmt.Errorf("this node holds the VIP only through the vote that %s left at its shutdown, and that "+
			"vote would be lost when this process exits: wait until the witness or %[1]s is back", absent)
	}
	return leased, promised, nil
}

// Drop cancels a take that has not been sent yet: this node does not want the claim now.
func (c *Claim) Drop() {
	for _, p := range c.permits {
		p.Drop()
	}
}

// GiveBack ends this node's permission in favour of the node to, or of any node if to is empty. Nothing of the
// claim may be left on this node.
func (c *Claim) GiveBack(now time.Time, to string) {
	for _, p := range c.permits {
		p.GiveBack(now, to)
	}
}

// Free says that the claim is released completely: this node may promise it to others again.
func (c *Claim) Free() { c.busy = false }

// Doubtful reports whether a take that this node has sent may still take effect. Until the outcome is known, this node promises
// the claim to nobody.
func (c *Claim) Doubtful() bool { return slices.ContainsFunc(c.permits, grant.Permit.Doubtful) }

// Releasing reports whether it is worth waiting until a source confirms a release.
func (c *Claim) Releasing(now time.Time) bool {
	return slices.ContainsFunc(c.permits, func(p grant.Permit) bool { return p.Unfinished(now).Release })
}

// Behind reports whether a source answers but does not show this node as the holder: it was silent when the
// claim was taken, or has lost its data.
func (c *Claim) Behind(now time.Time) bool {
	return slices.ContainsFunc(c.permits, func(p grant.Permit) bool { return p.Unfinished(now).Holding })
}

// Owed reports whether this node, which is stopping, has to stay for a source. Otherwise its successor would have to wait.
func (c *Claim) Owed(now time.Time) bool {
	return slices.ContainsFunc(c.permits, func(p grant.Permit) bool { return p.Unfinished(now).Stop })
}

// Could returns the chance at the first source that would give permission after a loss, or else why none would.
func (k *Keeper) Could(now time.Time, o grant.Outlook) grant.Chance {
	if !k.Needed() {
		return grant.Chance{After: grant.TakeOver(k.set.Mode, k.set.Timing, o.Advert, o.Down)}
	}
	var why []string
	for _, s := range k.sources {
		switch c := s.Could(now, o); {
		case c.By != arbiter.ByNothing:
			return c
		case c.Text != "":
			why = append(why, c.Text)
		}
	}
	return grant.Chance{Text: strings.Join(why, ", and ")}
}

// OutOfReach says what keeps this node from getting permission now; empty: nothing. lacks is as in a grant.Outlook.
func (k *Keeper) OutOfReach(now time.Time, lacks func(name string) string) string {
	if c := k.Could(now, grant.Outlook{Node: k.set.Name, Lacks: lacks}); c.By == arbiter.ByNothing {
		return c.Text
	}
	return ""
}
