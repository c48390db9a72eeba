package stopvote

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// In a cluster of two nodes and a witness, the holder needs the vote of one other member to keep its claims. So that both other members can
// be rebooted together, a node that shuts down cleanly leaves a "parting vote", which stays valid for a few minutes. This file is the side
// that receives the vote.
//
// For example, n2 shuts down and leaves its vote. Then the witness shuts down, and confirms that vote in its last report, the "notice". n1
// now keeps its VIPs alone, until the vote expires or one of the two is back. When n2 returns, it takes no claim until it knows that n1 can
// no longer be holding by the vote.
//
// A run is one start of a daemon, and is identified by a number.

// receivedVote is a parting vote of the other node. The zero value is none.
type receivedVote struct {
	arbiter.PartingVote
	run      uint64 // the run (start of the daemon) that left the vote
	recorded uint64 // the run with which that node was registered in the witness's etcd when the vote arrived
	epoch    uint64 // with digest: the list of members for which it counts
	digest   string
	until    time.Time
}

// Terms are the list of members and the timing by which this node asks for votes.
type Terms struct {
	Epoch    uint64
	Digest   string
	Changing bool          // a change of the members is under way, so that list may be outdated already
	Wait     time.Duration // how long a voter has to refrain from taking the claim after it has voted
}

// Idle reports whether there is neither a vote nor a notice. The holds argument of the other methods then has no effect.
func (p *Pair) Idle() bool { return p.vote.run == 0 && p.notice == 0 }

// inForce reports whether the other node's vote counts now.
func (p *Pair) inForce(now time.Time, t Terms) bool {
	v := p.vote
	// Suppose that n2 returns while the witness is still running. The witness then tells n2 that its vote has ended, so that n2 need not
	// wait for the expiry. If n1 were using the vote, both nodes could now hold. So the vote counts only after the witness's notice. The
	// exception is a vote that is configured with Always, which the witness cannot end.
	confirmed := v.Always || p.notice == v.run
	// The vote counts only for the list of members under which it was left, because a majority of a different list might include neither
	// node.
	sameMembers := v.epoch == t.Epoch && v.digest == t.Digest && !t.Changing
	return now.Before(v.until) && confirmed && sameMembers
}

// Covers reports whether a parting vote can replace this voter's answer now. The caller may use it only to renew a holding, never to take a
// claim, because each new holding gets a higher number, its fencing token. The absent voter would not learn that number, and could use it
// again after its return.
func (p *Pair) Covers(now time.Time, voter string, t Terms) bool {
	// After its return, the voter assumes that a permission based on its vote lasts for at most Bind. If this node's Wait is longer, the
	// permission could still be valid when the voter takes the claim.
	bindsLongEnough := t.Wait <= p.vote.Bind
	return bindsLongEnough && slices.Contains(p.peers, voter) && p.inForce(now, t)
}

// Rely records that a round of votes which begins now counts the parting vote. [Pair.Announce] does not tell the peer that its vote has
// ended until the permission from that round has expired.
func (p *Pair) Rely(now time.Time) {
	until := now.Add(p.vote.Bind)
	if until.After(p.reliedUntil) {
		p.reliedUntil = until
	}
}

// PeerIsBack ends the vote, because its node runs again. holds says that this node has a claim.
func (p *Pair) PeerIsBack(now time.Time, t Terms, holds bool) {
	if p.vote.run == 0 {
		return
	}
	end := now
	if holds && p.inForce(now, t) {
		end = now.Add(t.Wait) // a node that has just started may give no vote for that long, and the holder would have to release
	}
	if end.Before(p.vote.until) { // never later: the other node counts on the original end
		p.vote.until = end
	}
}

// ExpireVote ends the vote at any sign of another run of its node, and forgets it when its time is over. recorded is the run with which
// that node is now registered in the witness's etcd.
func (p *Pair) ExpireVote(now time.Time, t Terms, holds bool, recorded uint64) {
	if p.vote.run == 0 {
		return
	}
	// Peer returns the other node's newest report, and Run identifies the start of the daemon that has sent it.
	reportsNewRun := p.Peer().Run != p.vote.run
	// The witness's records may lag behind. Only a run that is neither the previously recorded one nor the vote's own shows a restart.
	recordsNewRun := recorded != p.vote.recorded && recorded != p.vote.run
	if reportsNewRun || recordsNewRun {
		p.PeerIsBack(now, t, holds)
	}
	if !now.Before(p.vote.until) {
		p.vote = receivedVote{}
	}
}

// NoteGrant notes that a member has given a vote or a lease. The first one of a new run of the witness starts the wait in AcceptWitness.
func (p *Pair) NoteGrant(now time.Time, member string) {
	w := p.Witness()
	byNewWitnessRun := w.From.Name == member && w.Run != p.accepted
	if byNewWitnessRun && p.witnessBack.IsZero() {
		p.witnessBack = now
	}
}

// AcceptWitness switches to the witness's current run after the witness has restarted. This node counts the notice of only one run, the
// accepted one. Once the new run is accepted, it may tell the other node that its vote has ended, so the old run's notice is dropped here.
func (p *Pair) AcceptWitness(now time.Time, wait time.Duration, holds bool) {
	run := p.Witness().Run
	if run == p.accepted {
		return
	}
	// A holder that relies on the notice would lose its claims if it dropped the notice too soon. The restarted witness may need up to
	// wait, counted from its first grant, to give permission for all of them. So the holder puts off the switch for that long.
	needsNotice := p.notice != 0 && holds
	witnessPermitsAll := !p.witnessBack.IsZero() && now.Sub(p.witnessBack) >= wait
	if needsNotice && !witnessPermitsAll {
		return
	}
	p.accepted = run
	p.notice = 0
	p.witnessBack = time.Time{}
}

// PeerAway reports whether a vote is in force whose node has not returned, and when that vote ends.
func (p *Pair) PeerAway(now time.Time, t Terms) (until time.Time, away bool) {
	return p.vote.until, p.inForce(now, t) && p.Peer().Run == p.vote.run
}

// WitnessAway reports whether the witness has given notice, and has granted nothing since.
func (p *Pair) WitnessAway() bool { return p.notice != 0 && p.witnessBack.IsZero() }
