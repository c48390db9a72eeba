package permission

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/grant"
)

// When the witness and the other members are gone, nobody can give permission, and a healthy node lets go
// although nothing is wrong with it. An operator can see what no node can see: that the others are off. By an
// operator's word a node holds a claim until it gets an ordinary permission again. The word ends with the
// holding and with this process: after a restart the operator has to give it again.

// forcing is an operator's word as a source of permission.
type forcing struct {
	grant.Passive
	k          *Keeper
	vouched    bool   // an operator vouches that all members that are not heard are off
	vouchedFor uint64 // with vouched: the epoch of the list of members that this is about
}

func (f *forcing) Begin(claim string) grant.Permit {
	c := f.k.claims[claim]
	c.word = &word{c: c}
	return c.word
}

func (f *forcing) Could(now time.Time, o grant.Outlook) grant.Chance {
	if c := f.k.claims[o.Claim]; c == nil || o.Node != f.k.set.Name || c.word.Grant(now).By == arbiter.ByNothing {
		return grant.Chance{}
	}
	return grant.Chance{By: arbiter.ByWord, Text: "by a forced takeover"}
}

// word is its part of one claim.
type word struct {
	grant.Passive
	c        *Claim
	until    time.Time // until when it permits the claim
	from     time.Time // when the operator gave it
	silentAt time.Time // when the witness was last silent, and so could not contradict it
}

// Grant permits nothing in a mode that needs no permission: there the word is for taking only.
func (w *word) Grant(now time.Time) grant.Grant {
	if !now.Before(w.until) || !w.c.k.Needed() {
		return grant.Grant{}
	}
	return grant.Grant{Until: w.until, By: arbiter.ByWord}
}

func (w *word) Take(now time.Time, _ grant.Wish, _ arbiter.Token) (arbiter.Token, bool) {
	if !now.Before(w.until) {
		return 0, false
	}
	return w.c.wordToken(), true
}

func (w *word) GiveBack(time.Time, string) { w.until = time.Time{} }

// wordFor is how long the word waits for the claim to be taken, in a mode that needs no permission.
const wordFor = 10 * time.Second

// wordToken returns the token for a holding by an operator's word. Two nodes that both have such a word and do
// not hear each other get different tokens. When they hear each other again, the one with the lower token lets go.
func (c *Claim) wordToken() arbiter.Token {
	members, _ := c.k.roll.Members()
	place := slices.IndexFunc(members.List, func(m arbiter.Member) bool { return m.Name == c.k.set.Name })
	return c.leap() + arbiter.Token(place+1) //nolint:gosec // -1 if this node is not a member
}

// leap returns a token above all that nodes which are off may have held with, and above that of a take that was given up.
func (c *Claim) leap() arbiter.Token { return c.tokens.Skip(c.floor()) }

// Vouch accepts an operator's word that every member that is not heard is off.
func (k *Keeper) Vouch(now time.Time, claim string) {
	members, _ := k.roll.Members()
	k.waiveDebts(claim)
	k.waiveOwnVote(now)
	k.debts.SkipQuiet()
	k.quietUntil = time.Time{}
	k.inherited = 0
	k.forcing.vouched, k.forcing.vouchedFor = true, members.Epoch
	for _, name := range k.Apart() {
		k.dismissed = append(k.dismissed, name)
		k.agreement.RemoveApart(name)
	}
	w := k.claims[claim].word
	w.from, w.silentAt = now, now
	if w.until = now.Add(wordFor); k.Needed() {
		w.until = now.Add(k.set.Timing.Hold)
	}
}

// vouches reports whether the operator's word still says that all members that are not heard are off. If they have agreed on another
// list since, they were not, so the word only counts for what is held by it.
func (f *forcing) vouches(now time.Time, held bool) bool {
	members, _ := f.k.roll.Members()
	return f.vouched && (members.Epoch <= f.vouchedFor || held && f.byWord(now))
}

// byWord reports whether an operator's word permits any claim now.
func (f *forcing) byWord(now time.Time) bool {
	for _, c := range f.k.claims {
		if c.Vouched(now) {
			return true
		}
	}
	return false
}

// Vouched reports whether an operator's word permits the claim now.
func (c *Claim) Vouched(now time.Time) bool { return now.Before(c.word.until) }

// Renew extends the operator's word while the claim is held by it. It ends the word when there is an ordinary permission again.
func (w *word) Renew(now time.Time, h grant.Holding) grant.Holding {
	k := w.c.k
	if !k.Needed() {
		return h
	}
	t := k.set.Timing
	if k.Silent(now) {
		w.silentAt = now
	}
	switch g := w.c.ordinary(now); {
	case !w.c.Vouched(now):
	case g.Until.Sub(now) > t.Renew && !k.forcing.needed(now):
		// The operator's word also covers the list in this node's file until the witness says who belongs to
		// the cluster.
		members, _ := k.roll.Members()
		w.until, k.forcing.vouched = time.Time{}, k.lease != nil && members.Epoch == 0
		k.tell(false, w.c.name, "permission is back: the forced takeover has ended", g.By.String())
	case w.refuted(now):
		w.until = time.Time{}
		k.tell(true, w.c.name, "the forced takeover has ended: a node that was confirmed to be off is still renewing its lease at "+
			"the witness", k.lease.Standing(now, w.c.name).Holder)
	case w.overruled(now):
		w.until = time.Time{}
		k.tell(true, w.c.name, "the forced takeover has ended: members that were confirmed to be off are back, "+
			"and do not vote for this node", w.c.votes.ballot.Missing())
	case w.until.Sub(now) < t.Hold-t.Renew:
		w.until = now.Add(t.Hold)
	}
	return h
}

// needed reports whether this node could hold nothing without the operator's word, whatever permission it has: it is at its first start
// or a new member, and waits for members that are off.
func (f *forcing) needed(now time.Time) bool {
	k := f.k
	mine, _ := k.roll.Members()
	newMember := !slices.Contains(mine.Former, k.set.Name) && !k.counts(now)
	return k.agreement.OnDisk().Founding || newMember
}

// refuted reports whether the witness shows that another node is alive and has the claim. Right after a silence
// its records may be from before that node was switched off. They count as renewed when they are seen for the first time, so
// only a renewal well after the silence shows that the node is alive.
func (w *word) refuted(now time.Time) bool {
	k := w.c.k
	if k.lease == nil || now.Sub(w.silentAt) <= k.lease.LongestWait() {
		return false
	}
	r := w.c.Record(now)
	return r.Holder != "" && now.Sub(r.Renewed) < k.set.Timing.Wait && r.Renewed.Sub(w.silentAt) > k.lease.LongestWait()/2
}

// overruled reports whether so many members refuse the claim that the others could give it to another node, and
// some of them have come back since the word was given. A member that has just started refuses everything, so
// only those count that have been heard for long enough.
func (w *word) overruled(now time.Time) bool {
	refuse, returned := 0, false
	for _, name := range w.c.votes.ballot.Refuse() {
		if since, ok := w.c.k.roll.HeardSince(now, name); ok && now.Sub(since) >= 2*w.c.k.agreement.Wait() {
			refuse++
			returned = returned || since.After(w.from)
		}
	}
	return returned && refuse > len(w.c.votes.ballot.voters)-w.c.votes.ballot.needed
}
