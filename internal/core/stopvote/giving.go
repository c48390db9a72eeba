package stopvote

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// A node of a pair leaves a "parting vote" at a clean shutdown, with which its peer can keep its VIPs for a few minutes even if the witness
// is rebooted too. The vote normally counts only once the witness has confirmed it in its last report before its own shutdown, the
// "notice". A run is one start of a daemon. A permission that the peer gets by the vote lasts for at most the vote's Bind.
//
// This file answers the questions of the node that leaves the vote: is such a vote possible, would it help the peer, and, after the node's
// return, has the vote ended?

// Allows reports whether a parting vote of this member could ever count. Unless vote.Always is set, the vote takes effect only when the
// witness confirms it at its own shutdown, which requires exactly one witness.
func (p *Pair) Allows(vote arbiter.PartingVote) bool {
	confirmable := vote.Always || len(p.witnesses) == 1
	return p.self.Votes && p.hasPeer() && confirmable
}

// Helps reports whether the other node could use the vote if it were left now. A useless vote would only keep this node waiting after its
// return. A member whose Run is 0 has an older release without parting votes, or was never reached.
func (p *Pair) Helps(vote arbiter.PartingVote, peerReachable, witnessReachable bool) bool {
	peer := p.Peer()
	w := p.Witness()
	peerGetsIt := peer.Run != 0 && !peer.Stopping && peerReachable
	// A witness that has crashed cannot send the final report (the notice) that confirms the vote.
	noticePossible := w.Run != 0 && (w.Stopping || witnessReachable)
	return peerGetsIt && (vote.Always || noticePossible)
}

// Ended reports whether the peer or the witness has confirmed that the vote g no longer counts, and for how much longer a permission from
// it may last. A member confirms that by naming this node's current run, which is one start of its daemon, in its reports.
func (p *Pair) Ended(g Given) (remaining time.Duration, ended bool) {
	peer := p.reports[g.To.Name]
	if peer.From == g.To.Member { // another machine of that name cannot speak for the one that has the vote
		released := p.runOf(p.self.Name, peer.Parting) == p.self.Run
		switch {
		case peer.Run == 0: // the peer counts no parting votes now, but its previous run may have
			return g.Bind, true
		case released && peer.Run == g.To.Start: // the run that got the vote knows that nothing rests on it
			return 0, true
		case released: // it has restarted, and does not know what its previous run got by the vote
			return g.Bind, true
		}
	}
	w := p.Witness()
	// If a running witness already names this run, its notice can no longer name the run that left the vote, so the vote cannot take
	// effect. That does not hold for a witness that is stopping, which may have sent the notice, or for a vote with Always, which needs no
	// notice.
	noticeRuledOut := !w.Stopping && p.runOf(p.self.Name, w.Parting) == p.self.Run
	return g.Bind, noticeRuledOut && !g.Always
}
