package permission

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/node/permission/stopvote"
)

// This file connects the parting vote of package stopvote to the Keeper (rule S35 in docs/internals/safety.md).
//
// In a cluster of two nodes and a witness, an operator may reboot the backup and the witness together. The holder would then have no voter
// left, and drop its VIPs. So a node that shuts down cleanly leaves a "parting vote", with which its peer can keep its claims for a limited
// time.
//
// The price is that the node takes no claim after its restart until the vote has ended, because the peer may still hold by it. To shorten
// that wait, the witness can tell the node that the vote has ended. The peer may not hear that, so both nodes could hold if the peer were
// already using the vote.
//
// Therefore the peer may use the vote only after the witness has confirmed it in the "notice", the last report before the witness's own
// shutdown. The witness either confirms a vote or ends it, and never does both. A vote that is configured with Always needs no notice, and
// in return the witness cannot end it.
//
// A vote counts for the time For, and each permission that the peer gets from it lasts for at most Bind. The vote is "out" while a
// permission may still depend on it.
//
// k.ownVote is the vote that this node has left, and k.pair has the peer's vote and the witness's notice. A "run" is one start of the
// daemon.

// PartingFor is how long a parting vote counts by default, which is enough for a reboot.
const PartingFor = 5 * time.Minute

// Parts changes the vote that this node will leave at a clean shutdown. See Settings.Parting.
func (k *Keeper) Parts(v arbiter.PartingVote) { k.set.Parting = v }

// Parting returns what this member's next report says about parting votes.
func (k *Keeper) Parting(now time.Time) arbiter.Parting {
	var own arbiter.PartingVote
	// The vote is announced only once it is on disk. Otherwise the next run might not know that it has to wait.
	if k.shutdown.Phase() == stopvote.LeftParting {
		own = k.ownVote.Leaving()
	}
	return k.pair.Announce(now, own)
}

// Requested must be called for each request from another member. A request shows that its sender is running again, which ends the sender's
// parting vote, and it may arrive before any of the sender's reports.
func (k *Keeper) Requested(now time.Time, r arbiter.Request) {
	o := k.others[r.From]
	if o == nil {
		return
	}
	// Packets can be reordered, so a request may arrive just after its sender's final report. Treating that as a return would end the vote
	// of a node that is really off.
	sentBeforeStop := o.leaving && now.Sub(o.seen) < overtakesFor && k.pair.FromReportedRun(r)
	if sentBeforeStop {
		return
	}
	// Back ends the other kind of vote that a node can leave, which is the one for a shutdown while the witness is unreachable.
	k.Back(r.From)
	k.pair.PeerIsBack(now, k.terms(), k.holdsBesideVote())
}

// PartingEnds reports whether this node holds its claims only by a parting vote. If so, it returns the node that left the vote and the time
// until the vote expires. Otherwise node is empty.
func (k *Keeper) PartingEnds(now time.Time) (node string, left time.Duration) {
	until, peerAway := k.pair.PeerAway(now, k.terms())
	if !peerAway || !k.holdsAny() {
		return "", 0
	}
	// While the witness or the bucket still works, this node does not depend on the parting vote. Out marks a store that has failed.
	thirdVoterAway := k.pair.WitnessAway() || slices.ContainsFunc(k.States(now), func(s grant.State) bool { return s.Out })
	if !thirdVoterAway {
		return "", 0
	}
	return k.pair.Peer().From.Name, secondsUntil(now, until)
}

// terms returns the conditions that a parting vote has to meet: it must have been left under this list of members, and has to bind its
// voter for at least this node's Wait.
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

// holdsBesideVote is like holdsAny, but returns false at once if there is no parting vote or notice, in which case the answer does not
// matter. It is called for every event, and there may be thousands of claims.
func (k *Keeper) holdsBesideVote() bool {
	if k.pair.Idle() {
		return false
	}
	return k.holdsAny()
}

// updatePair ends the other node's vote when that node is back, and the notice when the witness is.
func (k *Keeper) updatePair(now time.Time) {
	holds := k.holdsBesideVote()
	// k.starts has each node's latest run according to the witness. It can show the peer's return before any of its reports arrive.
	k.pair.ExpireVote(now, k.terms(), holds, k.starts[k.pair.Peer().From.Name])
	// When the witness is back from a restart, AcceptWitness drops its old notice. A holder puts that off until the witness has had time to
	// permit all its claims, counted from the witness's first grant. Leases are available as soon as the witness's etcd answers, so any
	// recent answer (not Silent) is noted as a grant.
	if !k.Silent(now) {
		k.pair.NoteGrant(now, k.pair.Witness().From.Name)
	}
	k.pair.AcceptWitness(now, k.set.Timing.Wait, holds)
}

// partingVote returns the vote that this node would leave if it shut down now, or the zero value if it cannot leave one.
func (k *Keeper) partingVote() arbiter.PartingVote {
	vote := k.set.Parting
	// Only a node of a pair can leave a vote. Unless the vote has Always, there also has to be exactly one witness to give the notice.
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
		// A vote without a time limit (a "lasting" vote) is still out. This one would replace it on disk, and the next run would wait too
		// briefly.
		return
	}
	peer := k.pair.Peer()
	peerReachable := k.agreement.Reachable(now, peer.From.Name)
	witnessReachable := k.agreement.Reachable(now, k.pair.Witness().From.Name)
	// If the peer cannot get the vote, or the witness cannot give its notice, the vote would only delay this node after its return.
	if !k.pair.Helps(vote, peerReachable, witnessReachable) {
		return
	}
	// The disk has room for only one vote. So Leave fails if an earlier vote is still out and was given to a former peer: the next run
	// would no longer wait for that machine.
	given, ok := k.ownVote.Leave(now, vote, peer)
	if ok {
		k.storePartingVote(given)
		k.shutdown.Begin(stopvote.StoringParting)
	}
}

// storePartingVote writes the vote to disk in the form of a lasting vote with a time limit added. After a downgrade, a release that does
// not know parting votes then still waits.
func (k *Keeper) storePartingVote(g stopvote.Given) {
	k.storeVote(StoreLeft{Left: g.For > 0, Owed: []Debt{Debt(g.To)}, Parting: g.PartingVote})
}

// awaitsSuccessor reports whether this node should delay its exit because the peer has yet to take a claim, and the witness may be away.
// The peer needs a real vote for that, since a parting vote can only renew a holding.
func (k *Keeper) awaitsSuccessor() bool {
	thirdVoterMayBeAway := k.ownVote.Leaving().Always || k.pair.Witness().Stopping
	// Barred is the reason why the peer would not take a claim, so there is no point in waiting for such a claim.
	untaken := func(c arbiter.ClaimReport) bool { return !c.Holds && c.Barred == "" }
	peer := k.others[k.pair.Peer().From.Name]
	return thirdVoterMayBeAway && peer != nil && slices.ContainsFunc(peer.claims, untaken)
}

// awaitOwnVote begins the wait for a vote that a previous run has left. It also "freezes" the list of members: this node agrees to no
// change until the wait is over, because a majority of a new list would not know that the peer holds by the vote.
func (k *Keeper) awaitOwnVote() {
	if k.ownVote.Out() {
		k.ownVote.Start(k.started)
		k.agreement.FreezeUntil(k.ownVote.FreeAt())
	}
}

// updateOwnVote advances the wait for the vote of an earlier run, and erases the vote from the disk when the wait is over. If the disk is
// new, it may have lost such a vote, so the node assumes that one is out.
func (k *Keeper) updateOwnVote(now time.Time) {
	// During a shutdown the disk may already have the new vote, which the code below would erase.
	if !k.running() {
		return
	}
	usual := k.partingVote()
	if k.ownVote.MayHaveLost(usual, now.Sub(k.started)) {
		assumed := stopvote.Given{PartingVote: usual, To: k.otherNodes()[0]}
		k.ownVote = stopvote.StoredVote(assumed)
		k.awaitOwnVote()
		k.storePartingVote(assumed) // the next run will not see a new disk, and has to wait too
	}
	if !k.ownVote.Out() {
		return
	}
	// The wait can end early once the peer or the witness confirms that the vote no longer counts. A permission that the peer has already
	// got from the vote may last for the time remaining.
	remaining, ended := k.pair.Ended(k.ownVote.Earlier())
	if ended {
		k.ownVote.EndBy(now.Add(remaining))
	}
	// The vote stops blocking when the wait is over, because no permission of the peer can rest on it any more.
	if !k.ownVote.Blocks(now) {
		k.forgetOwnVote()
		k.storeVote(StoreLeft{})
	}
}

// forgetOwnVote ends the wait without a write.
func (k *Keeper) forgetOwnVote() {
	// The bucket, an object store that can be the third voter, freezes the list too while this node holds by it. If no vote is out, any
	// freeze is the bucket's, and has to stay.
	if k.ownVote.Out() {
		k.agreement.FreezeUntil(time.Time{})
	}
	k.ownVote.Forget()
}

// waiveOwnVote ends the wait because an operator has confirmed that the unreachable members are powered off. It returns the node that was
// waited for, or "" if no wait was ended.
func (k *Keeper) waiveOwnVote(now time.Time) string {
	peer := k.ownVote.Earlier().To.Name
	if !k.ownVote.Out() || k.agreement.Reachable(now, peer) { // a reachable node is not off, and may hold by the vote
		return ""
	}
	k.ownVote.EndBy(now)
	return peer
}

// ownVoteBar returns the reason why the vote of an earlier run keeps this node from taking any claim, or the zero Reason if it does not.
//
// The vote bars nothing if this node has since been switched to a mode that needs no permission (Needed is false). That is safe because
// Keeper.Exclusion already keeps such a node from holding while the members have agreed on a different mode.
func (k *Keeper) ownVoteBar(now time.Time) arbiter.Reason {
	if !k.ownVote.Blocks(now) || !k.Needed() {
		return arbiter.Reason{}
	}
	vote := k.ownVote.Earlier()
	peer := vote.To.Name
	left := secondsUntil(now, k.ownVote.FreeAt())
	// Once the vote's end is confirmed, at most Bind is left, and the extra second allows for the rounding of left. A reachable peer will
	// give that confirmation soon.
	endsSoon := k.ownVote.FreeAt().IsZero() || left <= vote.Bind+time.Second || k.agreement.Reachable(now, peer)
	// The code of the reason tells the status whether the wait is nearly over (ReasonWaiting) or may need an operator (ReasonManual).
	if endsSoon {
		return arbiter.Because(arbiter.ReasonWaiting,
			"this node has just started, and has to wait a few seconds until the vote that it gave "+peer+" at shutdown has expired")
	}
	return arbiter.Because(arbiter.ReasonManual, fmt.Sprintf("this node is waiting for %s, which may still hold the VIP with the "+
		"vote that this node gave it when shutting down. The wait ends in %v. If %[1]s is off, run `solovip take GROUP`",
		peer, quote.Duration(left)))
}
