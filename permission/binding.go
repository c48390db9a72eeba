package permission

import (
	"cmp"
	"slices"
	"time"
)

// binding knows how long the promises of this run and of earlier ones bind this member, and what its disk knows of that.
type binding struct {
	k         *Keeper
	promises  *Promises     // nil before Start
	bind      time.Duration // the longest promise of any run that the disk knows
	inherited time.Duration // bind at the start, in mode lease
	lost      bool          // what earlier runs have promised is not known
	bound     time.Duration // the longest promise of this run that the disk knows: see StoreToken
	ahead     ahead
}

// forgotten returns until when this node may not promise anything, because its previous run may have promised
// it to another node. In mode lease that is not needed: an asker needs the promises of all other nodes, and the
// node that has the old promise refuses its own. But there this node must not take a claim before the old
// promise has expired. It waits for its own Wait anyway, so only a longer promise matters.
func (b *binding) forgotten(now time.Time) time.Time {
	if b.k.Voting() || b.k.set.Witness {
		return now.Add(max(b.bind, b.k.set.Timing.Wait))
	}
	b.inherited = b.bind
	b.keepQuiet()
	return time.Time{}
}

// keepQuiet makes this node take nothing while a promise of its previous run may last, if its own Wait does not cover that. A reload
// may shorten the Wait right after the start.
func (b *binding) keepQuiet() {
	k := b.k
	if k.lease != nil && b.inherited > k.set.Timing.Wait {
		k.quietUntil = later(k.quietUntil, k.started.Add(b.inherited))
	}
}

// LostBind is how long a promise that a disk has lost may bind its member. It is longer than any but very slow
// timings need.
const LostBind = time.Minute

// findLost finds out how long a promise that this member's disk has lost may bind it. Each node says how long it needs.
// If one has not been heard in this run, it may hold by that promise, and its timing is not known. Once all have been
// heard, a node that is new does not matter: it has no such promise.
func (b *binding) findLost(now time.Time) {
	p := b.promises
	defer func() {
		if p != nil && !p.lost.IsZero() && !now.Before(p.lost.Add(p.lostFor)) {
			p.lost = time.Time{} // it has expired
		}
	}()
	if p == nil || p.lost.IsZero() || p.found {
		return
	}
	p.lostFor, p.found = b.k.set.Timing.Wait, true
	for _, name := range b.k.nodes {
		if o := b.k.others[name]; o == nil || o.seen.IsZero() {
			p.lostFor, p.found = max(p.lostFor, LostBind), false
		} else {
			p.lostFor = max(p.lostFor, o.wait)
		}
	}
}

// binds returns how long what this member has promised may bind its next run, now that it takes part in the cluster.
func (b *binding) binds() time.Duration {
	bind := max(b.bound, expired, b.ahead.bind)
	switch p := b.promises; {
	case p == nil:
	case p.lost.IsZero():
		bind = max(bind, p.Longest())
	case p.found:
		bind = max(bind, p.Longest(), p.lostFor)
	default: // it holds by an operator's word; the next run has to find out what was lost, too
		return b.bound
	}
	return bind
}

// ahead is what a node in mode lease stores before it is asked for a promise. The witness may fall silent because its disk
// stalls, and then this node's disk may stall, too. In mode quorum each holder has had a promise when it took the claim.
type ahead struct {
	bind time.Duration // the longest promise that is given without a write
	next time.Time     // when the tokens are looked at again
}

const (
	// aheadEvery is how often a node looks for tokens that it has not stored yet.
	aheadEvery = 250 * time.Millisecond
	// aheadRetry is the pause after a write that has failed.
	aheadRetry = 10 * time.Second
)

// storeAhead stores the tokens with which other nodes hold, and how long they would ask this node to bind itself.
func (b *binding) storeAhead(now time.Time) {
	k := b.k
	bind := k.configured().Wait
	for _, o := range k.others {
		bind = max(bind, o.wait)
	}
	longer := bind > max(b.ahead.bind, b.bound)
	b.ahead = ahead{bind, now.Add(aheadEvery)}
	var due []*Claim // mostly none, so they are sorted afterwards
	for _, c := range k.claims {
		if (c.tokens.known > c.tokens.storing || longer && c.tokens.known > 0) && !c.busy && !c.leased(now) {
			due = append(due, c)
		}
	}
	slices.SortFunc(due, func(a, b *Claim) int { return cmp.Compare(a.name, b.name) })
	for i, c := range due {
		if i == 0 || c.tokens.known > c.tokens.storing { // the disk has one bind for all claims
			c.Store(c.tokens.known)
		}
	}
}
