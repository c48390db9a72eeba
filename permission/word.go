package permission

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// When the witness and the other members are gone, nobody can give permission, and a healthy node lets go
// although nothing is wrong with it. An operator can see what no node can see: that the others are off. By an
// operator's word a node holds a claim until it gets an ordinary permission again. The word ends with the
// holding and with this process: after a restart the operator has to give it again.

// wordFor is how long the word waits for the claim to be taken, in a mode that needs no permission.
const wordFor = 10 * time.Second

// wordLeap is how many tokens a holding by an operator's word skips: the nodes that are off may have held with
// them, and nobody who knows can be asked.
const wordLeap = 1000

// wordToken returns the token for a holding by an operator's word. Two nodes that both have such a word and do
// not hear each other get different tokens. When they hear each other again, the one with the lower token lets go.
func (c *Claim) wordToken() arbiter.Token {
	members, _ := c.k.roll.Members()
	place := slices.IndexFunc(members.List, func(m arbiter.Member) bool { return m.Name == c.k.set.Name })
	return c.leap() + arbiter.Token(place+1) //nolint:gosec // -1 if this node is not a member
}

// leap returns a token above all that nodes which are off may have held with, and above that of a take that was given up.
func (c *Claim) leap() arbiter.Token { return (max(c.floor(), c.tokens.spent)/wordLeap + 2) * wordLeap }

// Vouch accepts an operator's word that every member that is not heard is off.
func (k *Keeper) Vouch(now time.Time, claim string) {
	members, _ := k.roll.Members()
	k.writeOff(claim)
	k.quietUntil, k.inherited, k.returned = time.Time{}, 0, true
	k.vouched, k.vouchedFor = true, members.Epoch
	for _, name := range k.Apart() {
		k.dismissed = append(k.dismissed, name)
		k.roll.together(name)
	}
	c := k.claims[claim]
	c.wordFrom, c.silentAt = now, now
	if c.wordUntil = now.Add(wordFor); k.Needed() {
		c.wordUntil = now.Add(k.set.Timing.Hold)
	}
}

// vouches reports whether the operator's word still says that all members that are not heard are off. If they have agreed on another
// list since, they were not, so the word only counts for what is held by it.
func (k *Keeper) vouches(now time.Time, held bool) bool {
	members, _ := k.roll.Members()
	return k.vouched && (members.Epoch <= k.vouchedFor || held && k.byWord(now))
}

// byWord reports whether an operator's word permits any claim now.
func (k *Keeper) byWord(now time.Time) bool {
	for _, c := range k.claims {
		if c.Vouched(now) {
			return true
		}
	}
	return false
}

// Vouched reports whether an operator's word permits the claim now.
func (c *Claim) Vouched(now time.Time) bool { return now.Before(c.wordUntil) }

// renewWord extends the operator's word while the claim is held by it. It ends the word when there is an
// ordinary permission again. In a mode that needs no permission the word was for taking only.
func (c *Claim) renewWord(now time.Time) {
	if !c.k.Needed() {
		return
	}
	t := c.k.set.Timing
	if c.k.lease == nil || c.k.Silent(now) {
		c.silentAt = now
	}
	switch until, by := c.ordinary(); {
	case !c.Vouched(now):
	case until.Sub(now) > t.Renew && !c.k.needsWord(now):
		// The operator's word also covers the list in this node's file until the witness says who belongs to
		// the cluster.
		members, _ := c.k.roll.Members()
		c.wordUntil, c.k.vouched = time.Time{}, c.k.lease != nil && members.Epoch == 0
		c.k.tell(false, c.name, "permission is back: the operator's word has ended", by.String())
	case c.refuted(now):
		c.wordUntil = time.Time{}
		c.k.tell(true, c.name, "the operator's word has ended: a node that was said to be off renews at the witness", c.k.lease.Standing(now, c.name).Holder)
	case c.overruled(now):
		c.wordUntil = time.Time{}
		c.k.tell(true, c.name, "the operator's word has ended: members that were said to be off are back, and give no permission", c.ballot.Missing())
	case c.wordUntil.Sub(now) < t.Hold-t.Renew:
		c.wordUntil = now.Add(t.Hold)
	}
}

// needsWord reports whether this node could hold nothing without the operator's word, whatever permission it has: it is at its first start
// or a new member, and waits for members that are off.
func (k *Keeper) needsWord(now time.Time) bool {
	mine, _ := k.roll.Members()
	return k.roll.kept.Founding || !slices.Contains(mine.Former, k.set.Name) && !k.counts(now)
}

// refuted reports whether the witness shows that another node is alive and has the claim. Right after a silence
// its records may be from before that node was switched off. They count as renewed when they are seen for the first time, so
// only a renewal well after the silence shows that the node is alive.
func (c *Claim) refuted(now time.Time) bool {
	if c.k.lease == nil || now.Sub(c.silentAt) <= c.k.lease.LongestWait() {
		return false
	}
	holder, renewed := c.Holder(now)
	return holder != "" && now.Sub(renewed) < c.k.set.Timing.Wait && renewed.Sub(c.silentAt) > c.k.lease.LongestWait()/2
}

// overruled reports whether so many members refuse the claim that the others could give it to another node, and
// some of them have come back since the word was given. A member that has just started refuses everything, so
// only those count that have been heard for long enough.
func (c *Claim) overruled(now time.Time) bool {
	refuse, returned := 0, false
	for _, name := range c.ballot.Refuse() {
		if since, ok := c.k.roll.HeardSince(now, name); ok && now.Sub(since) >= 2*c.k.roll.wait {
			refuse++
			returned = returned || since.After(c.wordFrom)
		}
	}
	return returned && refuse > len(c.ballot.voters)-c.ballot.needed
}

// ordinary returns until when the claim may be held without an operator's word.
func (c *Claim) ordinary() (until time.Time, by arbiter.By) {
	if c.ballot != nil {
		until = c.ballot.Until()
	}
	if !until.IsZero() {
		by = arbiter.ByPromises
	}
	if leased, ok := c.leasedUntil(); ok && leased.After(until) {
		until, by = leased, arbiter.ByLease
	}
	if c.seat.until.After(until) {
		until, by = c.seat.until, arbiter.ByBucket
	}
	return until, by
}
