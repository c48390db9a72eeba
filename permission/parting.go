package permission

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/internal/core/quote"
	"github.com/solovip/solovip/internal/core/stopvote"
)

// This file connects the parting vote of package stopvote (S35) to the Keeper.

// PartingFor is how long a parting vote counts: the time of a reboot.
const PartingFor = 5 * time.Minute

// Parts changes the vote that this node leaves at a clean stop: see Settings.Parting.
func (k *Keeper) Parts(v arbiter.PartingVote) { k.set.Parting = v }

// Parting returns what this member's next report says about parting votes.
func (k *Keeper) Parting(now time.Time) arbiter.Parting {
	var own arbiter.PartingVote
	if k.shutdown.Phase() == stopvote.LeftParting { // not before it is on disk, or the next run might not wait for it
		own = k.ownVote.Leaving()
	}
	return k.pair.Announce(now, own)
}

// Requested notes a request of another member. A node that is back may be answered before any of its reports is heard.
func (k *Keeper) Requested(now time.Time, r arbiter.Request) {
	o := k.others[r.From]
	if o == nil {
		return
	}
	// The last report of a run may overtake that run's requests. Such a request would end the vote of a node that is off.
	sentBeforeStop := o.leaving && now.Sub(o.seen) < overtakesFor && k.pair.FromReportedRun(r)
	if sentBeforeStop {
		return
	}
	k.Back(r.From)
	k.pair.PeerIsBack(now, k.terms(), k.holdsBesideVote())
}

// PartingEnds returns the node whose parting vote is all that this one holds by, and how much longer it counts; empty: there is none.
func (k *Keeper) PartingEnds(now time.Time) (node string, left time.Duration) {
	until, peerAway := k.pair.PeerAway(now, k.terms())
	if !peerAway || !k.holdsAny() {
		return "", 0
	}
	thirdVoterAway := k.pair.WitnessAway() || slices.ContainsFunc(k.States(now), func(s grant.State) bool { return s.Out })
	if !thirdVoterAway {
		return "", 0
	}
	return k.pair.Peer().From.Name, secondsUntil(now, until)
}

func (k *Keeper) terms() stopvote.Terms {
	members, digest := k.agreement.Members()
	return stopvote.Terms{Epoch: members.Epoch, Digest: digest, Changing: k.agreement.Changing(), Wait: k.set.Timing.Wait}
}

// holdsAny reports whether this node has any claim.
func (k *Keeper) holdsAny() bool {
	for _, c := range k.claims {
		if c.busy {
			return true
		}
	}
	return false
}

// holdsBesideVote is holdsAny for each event. It spares the walk over all claims while there is no vote or notice to keep.
func (k *Keeper) holdsBesideVote() bool {
	if k.pair.Idle() {
		return false
	}
	return k.holdsAny()
}

// updatePair ends the other node's vote when that node is back, and the notice when the witness is.
func (k *Keeper) updatePair(now time.Time) {
	holds := k.holdsBesideVote()
	k.pair.ExpireVote(now, k.terms(), holds, k.starts[k.pair.Peer().From.Name])
	if !k.Silent(now) { // a witness that answers gives leases
		k.pair.NoteGrant(now, k.pair.Witness().From.Name)
	}
	k.pair.AcceptWitness(now, k.set.Timing.Wait, holds)
}

// partingVote returns the vote that this node would leave now; zero: none.
func (k *Keeper) partingVote() arbiter.PartingVote {
	vote := k.set.Parting
	if !k.pair.Allows(vote) {
		return arbiter.PartingVote{}
	}
	vote.For = cmp.Or(vote.For, PartingFor)
	// The other node cannot use a vote that binds for less than it asks for.
	vote.Bind = max(k.configured().Wait, k.set.Timing.Wait, k.others[k.nodes[0]].wait)
	return vote
}

// leavePartingVote begins to leave a vote, if the other node could use it.
func (k *Keeper) leavePartingVote(now time.Time) {
	vote := k.partingVote()
	if vote.For == 0 || k.started.IsZero() {
		return
	}
	if k.debts.VoteOut() {
		return // on disk the vote with a limit would replace a lasting one, and the next run would wait too briefly
	}
	peer := k.pair.Peer()
	peerReachable := k.agreement.Reachable(now, peer.From.Name)
	witnessReachable := k.agreement.Reachable(now, k.pair.Witness().From.Name)
	if !k.pair.Helps(vote, peerReachable, witnessReachable) {
		return
	}
	given, ok := k.ownVote.Leave(now, vote, peer)
	if ok {
		k.storePartingVote(given)
		k.shutdown.Begin(stopvote.StoringParting)
	}
}

// storePartingVote stores the vote as a lasting one with a limit. So a release that knows no parting vote waits, too.
func (k *Keeper) storePartingVote(g stopvote.Given) {
	k.storeVote(StoreLeft{Left: g.For > 0, Owed: []Debt{Debt(g.To)}, Parting: g.PartingVote})
}

// awaitsSuccessor reports whether the other node still needs this one's answer. A parting vote cannot be used to take a claim.
func (k *Keeper) awaitsSuccessor() bool {
	thirdVoterMayBeAway := k.ownVote.Leaving().Always || k.pair.Witness().Stopping
	untaken := func(c arbiter.ClaimReport) bool { return !c.Holds && c.Barred == "" }
	peer := k.others[k.pair.Peer().From.Name]
	return thirdVoterMayBeAway && peer != nil && slices.ContainsFunc(peer.claims, untaken)
}

// awaitOwnVote begins the wait for a vote that a previous run has left.
func (k *Keeper) awaitOwnVote() {
	if k.ownVote.Out() {
		k.ownVote.Start(k.started)
		k.agreement.FreezeUntil(k.ownVote.FreeAt()) // the other node holds by the present list of members
	}
}

// updateOwnVote moves that wait towards its end.
func (k *Keeper) updateOwnVote(now time.Time) {
	if !k.running() {
		return
	}
	usual := k.partingVote()
	if k.ownVote.MayHaveLost(usual, now.Sub(k.started)) {
		assumed := stopvote.Given{PartingVote: usual, To: k.otherNodes()[0]}
		k.ownVote = stopvote.StoredVote(assumed)
		k.awaitOwnVote()
		k.storePartingVote(assumed) // to the next run the disk does not look new
	}
	if !k.ownVote.Out() {
		return
	}
	remaining, ended := k.pair.Ended(k.ownVote.Earlier())
	if ended {
		k.ownVote.EndBy(now.Add(remaining))
	}
	if !k.ownVote.Blocks(now) {
		k.forgetOwnVote()
		k.storeVote(StoreLeft{})
	}
}

// forgetOwnVote ends the wait without a write.
func (k *Keeper) forgetOwnVote() {
	if k.ownVote.Out() { // otherwise a freeze is the bucket's, and has to stay
		k.agreement.FreezeUntil(time.Time{})
	}
	k.ownVote.Forget()
}

// waiveOwnVote ends the wait, because an operator confirms that the unreachable members are off. It returns the node that was
// waited for; empty: none.
func (k *Keeper) waiveOwnVote(now time.Time) string {
	peer := k.ownVote.Earlier().To.Name
	if !k.ownVote.Out() || k.agreement.Reachable(now, peer) { // a reachable node is not off, and may hold by the vote
		return ""
	}
	k.ownVote.EndBy(now)
	return peer
}

// ownVoteBar says why this node takes nothing; zero: no vote is out. In a mode without permission Keeper.Exclusion protects the
// former cluster.
func (k *Keeper) ownVoteBar(now time.Time) arbiter.Reason {
	if !k.ownVote.Blocks(now) || !k.Needed() {
		return arbiter.Reason{}
	}
	vote := k.ownVote.Earlier()
	peer := vote.To.Name
	left := secondsUntil(now, k.ownVote.FreeAt())
	endsSoon := k.ownVote.FreeAt().IsZero() || left <= vote.Bind+time.Second || k.agreement.Reachable(now, peer)
	if endsSoon {
		return arbiter.Because(arbiter.ReasonWaiting,
			"this node has just started, and waits a few seconds until "+peer+" can no longer use the vote from its last stop")
	}
	return arbiter.Because(arbiter.ReasonManual, fmt.Sprintf("this node waits for %s, "+
		"which may still hold the VIP by the vote that this node "+
		"left at its stop. The wait ends in %v. If %[1]s is off: `solovip take GROUP`", peer, quote.Duration(left)))
}
