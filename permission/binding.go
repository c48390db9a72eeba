package permission

import (
	"cmp"
	"slices"
	"time"
)

// binding knows how long the votes of this run and of earlier ones bind this member, and what its disk knows of that.
type binding struct {
	promises  *Promises     // nil before Start
	bind      time.Duration // the longest vote of any run that the disk knows
	inherited time.Duration // bind at the start, in mode lease
	lost      bool          // what earlier runs have voted for is not known
	bound     time.Duration // the longest vote of this run that the disk knows: see StoreToken
	ahead     ahead
}

// inheritVotes makes this run honour the votes of the previous one, although it has forgotten who has them. It returns until when
// this member may give no vote.
func (k *Keeper) inheritVotes(now time.Time) time.Time {
	if k.Voting() || k.set.Witness {
		return now.Add(max(k.bind, k.set.Timing.Wait)) // a second vote could complete a second majority
	}
	// In mode lease it may vote at once: an asker needs all other nodes, and the one that has the old vote refuses. But it must not
	// take a claim itself before the old vote has expired.
	k.inherited = k.bind
	k.keepQuiet()
	return time.Time{}
}

// keepQuiet makes this node take nothing while a vote of its previous run may last, if its own Wait does not cover that. A reload
// may shorten the Wait right after the start.
func (k *Keeper) keepQuiet() {
	if k.lease != nil && k.inherited > k.set.Timing.Wait {
		k.quietUntil = later(k.quietUntil, k.started.Add(k.inherited))
	}
}

// LostBind is how long a vote that a disk has lost may bind its member. It is longer than any but very slow
// timings need.
const LostBind = time.Minute

// findLost finds out how long a vote that this member's disk has lost may bind it. Each node says how long it needs.
// If one has not been heard in this run, it may hold by that vote, and its timing is not known. Once all have been
// heard, a node that is new does not matter: it has no such vote.
func (k *Keeper) findLost(now time.Time) {
	p := k.promises
	if p == nil || p.lost.IsZero() {
		return
	}
	if !p.found {
		p.lostFor, p.found = k.longestLostVote()
	}
	if !now.Before(p.lost.Add(p.lostFor)) {
		p.lost = time.Time{} // it has expired
	}
}

// longestLostVote returns the longest vote that any node may have asked for, and whether each has reported its timing.
func (k *Keeper) longestLostVote() (longest time.Duration, certain bool) {
	longest = k.set.Timing.Wait
	certain = true
	for _, name := range k.nodes {
		o := k.others[name]
		if o.seen.IsZero() { // it may hold by a slower timing than any that is known here
			longest = max(longest, LostBind)
			certain = false
		} else {
			longest = max(longest, o.wait)
		}
	}
	return longest, certain
}

// binds returns how long the votes of this member may bind its next run, now that it takes part in the cluster.
func (k *Keeper) binds() time.Duration {
	bind := max(k.bound, expired, k.ahead.bind)
	p := k.promises
	switch {
	case p == nil: // before Start
	case p.lost.IsZero():
		bind = max(bind, p.Longest())
	case p.found: // the write clears Bound.Lost, so it has to cover the lost votes
		bind = max(bind, p.Longest(), p.lostFor)
	default: // it holds by a forced takeover; the next run has to find out what was lost, too
		return k.bound
	}
	return bind
}

// ahead is what a node in mode lease stores before it is asked for a vote. The witness may fall silent because its disk
// stalls, and then this node's disk may stall, too. In mode quorum each holder has had a vote when it took the claim.
type ahead struct {
	bind time.Duration // the longest vote that is given without a write
	next time.Time     // when the tokens are looked at again
}

const (
	// aheadEvery is how often a node looks for tokens that it has not stored yet.
	aheadEvery = 250 * time.Millisecond
	// aheadRetry is the pause after a write that has failed.
	aheadRetry = 10 * time.Second
)

// storeAhead stores the tokens with which other nodes hold, and how long they would ask this node to bind itself.
func (k *Keeper) storeAhead(now time.Time) {
	bind := k.configured().Wait
	for _, o := range k.others {
		bind = max(bind, o.wait)
	}
	longer := bind > max(k.ahead.bind, k.bound)
	k.ahead = ahead{bind, now.Add(aheadEvery)}
	var due []*Claim // mostly none, so they are sorted afterwards
	for _, c := range k.claims {
		carriesBind := longer && c.Known() > 0 // the bind is written with a token
		if !c.tokens.Unwritten() && !carriesBind {
			continue
		}
		own := c.busy || c.leased(now) // its take stores the token
		if !own {
			due = append(due, c)
		}
	}
	slices.SortFunc(due, func(a, b *Claim) int { return cmp.Compare(a.name, b.name) })
	for i, c := range due {
		if i == 0 || c.tokens.Unwritten() { // the disk has one bind for all claims
			c.Store(c.tokens.Known())
		}
	}
}
