package permission

import (
	"cmp"
	"slices"
	"time"
)

// A vote binds the member that gives it: for a certain time, the member may neither take the claim nor vote for another node. This file
// keeps that promise across restarts.
//
// Suppose that a member votes for n1, restarts at once, and then votes for n2. Both nodes could have a majority. The member does not
// store whom it has voted for, only how long its longest vote binds. After a start it stays out for that long.
//
// A run is one start of the daemon. The length of a vote is called its "bind", and Timing.Wait is the length that this node itself asks
// for.
//
// Before a member votes, it stores the candidate's token, which is a number that grows with each new holder. The bind goes to disk in the
// same write.

// binding tracks how long this member's votes bind it, in this run of the daemon and from earlier runs.
type binding struct {
	promises      *Promises     // nil before Start
	storedAnyRun  time.Duration // the longest vote of any run that is recorded on disk
	inherited     time.Duration // the value of storedAnyRun at the start, in mode lease
	diskLostVotes bool          // the disk has lost its record of the votes of earlier runs
	storedThisRun time.Duration // the longest vote of this run that is recorded on disk; see StoreToken
	ahead         ahead
}

// inheritVotes makes this run honour the votes of the previous one, although it has forgotten who has them. It returns until when
// this member may give no vote.
func (k *Keeper) inheritVotes(now time.Time) time.Time {
	// k.Voting is true in mode quorum, where a majority decides. set.Witness says that this member is itself a witness, which votes but
	// never holds a claim.
	if k.Voting() || k.set.Witness {
		return now.Add(max(k.storedAnyRun, k.set.Timing.Wait)) // a second vote could complete a second majority
	}
	// In mode lease, votes are only the fallback for an unreachable witness, and a candidate needs the votes of all other nodes. So the
	// member may vote again at once: if n1 still holds by the old vote, n1 itself refuses to vote for n2. But the member must not take a
	// claim itself before the old vote has expired.
	k.inherited = k.storedAnyRun
	k.keepQuiet()
	return time.Time{}
}

// keepQuiet keeps this node from taking a claim while a vote of its previous run may still be valid. A node waits for Timing.Wait before a
// take anyway, so an extra wait is needed only if the old vote is longer than that. A reload may shorten Timing.Wait right after the start,
// so keepQuiet is called again whenever the timing changes.
func (k *Keeper) keepQuiet() {
	// k.lease is set only on a node in mode lease. The node takes no claim before k.quietUntil.
	if k.lease != nil && k.inherited > k.set.Timing.Wait {
		k.quietUntil = later(k.quietUntil, k.started.Add(k.inherited))
	}
}

// LostBind is how long a member assumes itself bound if its disk has lost the record of its votes, and some node has not reported its
// timing yet. It is longer than any but very slow timings need.
const LostBind = time.Minute

// findLost works out how long the votes that this member's disk has lost may bind it, and ends that wait when it is over. Each node
// reports how long a vote it needs. A node that has not reported in this run may be holding by such a vote, with an unknown timing, so
// LostBind applies. A node that joins after all others have reported cannot have such a vote.
func (k *Keeper) findLost(now time.Time) {
	p := k.promises
	// p.lost is the start of this run if the disk has lost its votes, and is zero otherwise. The member counts as bound for p.lostFor from
	// then. That length is only a cautious guess until p.found is set, so it is worked out again at each call.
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

// bindToStore returns the length that the next write puts on disk: how long this member has to stay out after a restart, because of the
// votes that it has given.
//
// A disk that has lost its record of the votes carries a mark that says so (Bound.Lost), and a write of any length but 0 removes that
// mark. So while lost votes may still bind, the length must either cover them or be 0.
func (k *Keeper) bindToStore() time.Duration {
	bind := max(k.storedThisRun, expired, k.ahead.bind) // expired is a tiny value, because 0 would mean that no vote was ever given
	p := k.promises
	switch {
	case p == nil: // before Start
	case p.lost.IsZero(): // no votes were lost, or they have expired
		bind = max(bind, p.Longest())
	case p.found: // the lost votes last for p.lostFor
		bind = max(bind, p.Longest(), p.lostFor)
	default:
		// The length of the lost votes is still unknown, and the wait for them is not over. During that wait the member neither votes nor
		// takes a claim, so it gets here only if an operator forces it to hold. It has then stored no vote in this run, the result is 0,
		// and the next run finds the mark.
		return k.storedThisRun
	}
	return bind
}

// ahead is the state of storing tokens and vote lengths in advance, in mode lease. Votes are needed when the witness falls silent. If
// the cause is stalled storage that this node shares, a vote that needed a write would stall too, and the holder would lose its claims.
// Mode quorum does not need this, because every holder got its votes when it took the claim.
type ahead struct {
	bind time.Duration // the longest vote that can be given without a write
	next time.Time     // when to look for unstored tokens again
}

const (
	// aheadEvery is how often a node looks for tokens that it has not stored yet.
	aheadEvery = 250 * time.Millisecond
	// aheadRetry is the pause after a write that has failed.
	aheadRetry = 10 * time.Second
)

// storeAhead stores the tokens with which other nodes hold, and the longest vote that they would ask for, so that a later vote needs no
// write.
func (k *Keeper) storeAhead(now time.Time) {
	bind := k.configured().Wait
	for _, o := range k.others {
		bind = max(bind, o.wait)
	}
	longer := bind > max(k.ahead.bind, k.storedThisRun)
	k.ahead = ahead{bind, now.Add(aheadEvery)}
	var due []*Claim // mostly none, so they are sorted afterwards
	for _, c := range k.claims {
		// Known is the claim's highest token, or 0 if nobody has held it yet. Unwritten says that this run has not stored that token.
		// The bind can only be written together with a token. So a longer bind needs a write even if the token is already on disk.
		carriesBind := longer && c.Known() > 0
		if !c.tokens.Unwritten() && !carriesBind {
			continue
		}
		own := c.busy || c.leased(now) // this node takes or holds the claim, and the take stores the token
		if !own {
			due = append(due, c)
		}
	}
	slices.SortFunc(due, func(a, b *Claim) int { return cmp.Compare(a.name, b.name) })
	for i, c := range due {
		if i == 0 || c.tokens.Unwritten() { // the disk has one bind for all claims, so the first write is enough to store it
			c.Store(c.tokens.Known())
		}
	}
}
