package stopvote

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// A node of a pair leaves a "parting vote" at a clean shutdown, so that its peer can keep its VIPs for a few minutes even if the witness is
// rebooted too. After its return, the node takes no VIP until it knows that the vote has ended, because the peer may still be holding by
// it. This file answers that node's questions: is such a vote possible, would it help the peer, and has it ended?
//
// Suppose that n2 leaves a vote to n1, and comes back while n1 is unreachable. To spare n2 a wait of minutes, the witness can tell n2 that
// the vote has ended. n1 would not hear that, so both nodes could hold if n1 were using the vote.
//
// Therefore n1 may use the vote only after the witness has confirmed it. The witness does so when it shuts down too, in its last report,
// which is called the "notice". Between one start and its shutdown, a witness either ends a vote or confirms it, and never does both. After
// a restart it may end a vote that it has confirmed before, but only once n1 has given up that notice (see Pair.AcceptWitness).
//
// With `parting_vote always` (vote.Always), the vote needs no notice. In return the witness cannot end it, so n2 has to wait until n1
// answers or the vote expires.
//
// A run is one start of a daemon. A report's Run is the number of its sender's run, or 0 if the sender takes no part in parting votes, for
// example because it has an older release.

// Allows reports whether a parting vote of this member could ever count. The member has to be one of two nodes, in a mode in which members
// vote for the holder (self.Votes). If the vote needs a notice, there also has to be exactly one witness to send it.
func (p *Pair) Allows(vote arbiter.PartingVote) bool {
	confirmable := vote.Always || len(p.witnesses) == 1
	return p.self.Votes && p.hasPeer() && confirmable
}

// Helps reports whether the peer could use the vote if it were left now. If not, the vote should not be left: this node would gain nothing,
// and would still have to wait for the vote's end after its return.
func (p *Pair) Helps(vote arbiter.PartingVote, peerReachable, witnessReachable bool) bool {
	// These are the newest reports. A member that was never reached has the zero Report, so it is treated as taking no part.
	peer := p.Peer()
	w := p.Witness()
	peerGetsIt := peer.Run != 0 && !peer.Stopping && peerReachable
	// A witness that is stopping has just sent its notice, and a reachable one still can. One that has crashed cannot.
	noticePossible := w.Run != 0 && (w.Stopping || witnessReachable)
	return peerGetsIt && (vote.Always || noticePossible)
}

// Ended reports whether g, the vote of this node's earlier run, no longer counts. Each report lists the newest run of each node that its
// sender has heard of, and runOf reads that list. If the peer or the witness lists this node's current run, that member knows that this
// node is back, and so can end the vote.
//
// remaining is how much longer the peer may still hold by a permission that it has already got from the vote. Such a permission lasts for
// at most g.Bind.
func (p *Pair) Ended(g Given) (remaining time.Duration, ended bool) {
	peer := p.reports[g.To.Name]
	if peer.From == g.To.Member { // another machine of that name cannot speak for the one that has the vote
		released := p.runOf(p.self.Name, peer.Parting) == p.self.Run
		switch {
		case peer.Run == 0: // the peer takes no part in parting votes now, but its previous run may have used this one
			return g.Bind, true
		case released && peer.Run == g.To.Start: // the peer's run that got the vote (To.Start) says that no permission depends on it
			return 0, true
		case released: // the peer may have restarted, and cannot know what an earlier run got from the vote
			return g.Bind, true
		}
	}
	w := p.Witness()
	// Once a running witness lists this node's current run, its notice can no longer confirm the vote of an earlier run. A witness that is
	// stopping proves nothing, because it may have sent that notice already.
	noticeRuledOut := !w.Stopping && p.runOf(p.self.Name, w.Parting) == p.self.Run
	return g.Bind, noticeRuledOut && !g.Always
}
