package stopvote

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// In a cluster of two nodes and a witness, the holder needs the vote of one other member to keep its claims. If the other node and the
// witness were both rebooted, it would have no voter left, and would drop its VIPs.
//
// So a node that shuts down cleanly may give its peer a "parting vote", which stays valid for a few minutes. When that node comes back, it
// takes no claim until the vote has ended. This file handles the reports by which the members learn whether such a vote counts.
//
// A run is one start of a daemon, and has a number. A report lists the newest run of each node that its sender has heard of. Suppose that
// n1 holds, and that run 7 of n2 shuts down and leaves a vote. If the witness shuts down next, its last report, the "notice", lists run 7.
// That confirms the vote, and only then may n1 use it. The confirmation exists so that n2 need not always wait until its vote expires: if
// n2 comes back first, the witness lists run 8 instead, which tells n2 that the vote will never be confirmed.
//
// One run of the witness never does both, but two runs could: the old one confirms the vote to n1, and the new one tells n2 to stop
// waiting. Both nodes would then hold. So n1 "accepts" one run of the witness at a time, and counts only that run's notice, and a new run
// of the witness lists no run of n2 until n1 has accepted that new run.

// Self describes this member.
type Self struct {
	Name      string
	Run       uint64
	IsWitness bool
	Votes     bool // its mode has votes
}

// Report is what matters here of a member's newest report. The zero Report is that of a member that was never reached.
type Report struct {
	arbiter.Parting
	From     arbiter.Member
	Stopping bool // it is the last one before a clean shutdown

	incarnation, seq uint64 // the order of the reports
	acceptsSelf      bool   // on the witness: the node has accepted this run, in this report or before
}

// Pair follows the runs of the members of a cluster of two nodes, and keeps the parting vote that the other node has left.
type Pair struct {
	self             Self
	members          arbiter.Members
	nodes            []string // both nodes, sorted; nil if the members are no pair
	peers, witnesses []string // the other members
	reports          map[string]Report

	vote        receivedVote
	reliedUntil time.Time // the permissions that rest on a vote have ended by then

	accepted    uint64    // the run of the witness whose notice counts
	notice      uint64    // the run of the other node whose vote that notice confirms; 0 if there is none
	witnessBack time.Time // when the restarted witness first granted a permission, which soon makes the vote needless; zero if it has not
}

// NewPair returns a Pair that knows no members yet.
func NewPair(self Self) *Pair { return &Pair{self: self, reports: map[string]Report{}} }

// SetMembers notes the list in use. It forgets the reports of removed machines, which must not speak for a new one of the same name.
func (p *Pair) SetMembers(members arbiter.Members) {
	maps.DeleteFunc(p.reports, func(_ string, r Report) bool { return !slices.Contains(members.List, r.From) })
	p.members = members
	p.peers, p.witnesses = members.Others(p.self.Name)
	p.nodes, _ = members.Others("")
	if len(p.nodes) != 2 || !p.self.Votes {
		p.nodes = nil
	}
}

// hasPeer reports whether this member is a node, and there is exactly one other.
func (p *Pair) hasPeer() bool { return len(p.peers) == 1 && !p.self.IsWitness }

// Peer returns the newest report of the only other node; zero if there is none.
func (p *Pair) Peer() Report {
	if !p.hasPeer() {
		return Report{}
	}
	return p.reports[p.peers[0]]
}

// Witness returns the newest report of the only witness; zero if there is none.
func (p *Pair) Witness() Report {
	if len(p.witnesses) != 1 {
		return Report{}
	}
	return p.reports[p.witnesses[0]]
}

// NoteReport keeps the newest report of each member. From the last report before a shutdown, it also takes a node's vote or the witness's
// notice.
//
// recorded is the sender's run according to the witness's etcd, or 0 if etcd has none. It is saved with a vote, so that [Pair.ExpireVote]
// can tell from a later change in etcd that the sender has restarted.
func (p *Pair) NoteReport(now time.Time, r arbiter.Report, recorded uint64) {
	from, member := p.members.Member(r.Node)
	last := p.reports[r.Node]
	// A late or repeated report could bring back a vote or a notice that has ended.
	newer := r.Newer(arbiter.Report{Incarnation: last.incarnation, Seq: last.seq})
	if !member || !newer {
		return
	}
	p.reports[r.Node] = Report{
		Parting: r.Parting, From: from, Stopping: r.Leaving, incarnation: r.Incarnation, seq: r.Seq,
		acceptsSelf: last.acceptsSelf || r.Parting.Witness == p.self.Run,
	}
	// Only the last report before a clean shutdown (Leaving) can carry a vote or a notice, because a sender that goes on running could
	// still take a claim, or grant one. A witness holds nothing, so it has no use for either.
	if p.self.IsWitness || !r.Leaving {
		return
	}
	// A notice counts only if it comes from the only witness, and from the run of it that this node has accepted. Any other witness or run
	// may already have told the other node to stop waiting.
	isNotice := from.Witness && len(p.witnesses) == 1 && r.Parting.Run == p.accepted
	// For is how long the vote counts, and is 0 if the sender has left none.
	isVote := slices.Contains(p.nodes, r.Node) && r.Parting.Vote.For > 0
	switch {
	case isNotice:
		p.notice = p.runOf(p.Peer().From.Name, r.Parting)
	case isVote:
		p.vote = receivedVote{
			PartingVote: r.Parting.Vote, run: r.Parting.Run, recorded: recorded,
			epoch: r.Epoch, digest: r.Members, until: now.Add(r.Parting.Vote.For),
		}
	}
}

// runOf returns the run that a report lists for a node, or 0 if it lists none.
func (p *Pair) runOf(node string, in arbiter.Parting) uint64 {
	place := slices.Index(p.nodes, node)
	if place < 0 {
		return 0
	}
	return in.Nodes[place]
}

// requestsOfARun is how many request IDs a run has. They count up from its incarnation, the number that identifies the run.
const requestsOfARun = 1 << 32

// FromReportedRun reports whether a request is from the same run as its sender's newest report.
func (p *Pair) FromReportedRun(r arbiter.Request) bool {
	return r.ID-p.reports[r.From].incarnation < requestsOfARun
}

// Announce returns what this member's next report says about parting votes. own is the vote that it is leaving, if any. A node that finds
// its current run in the report concludes that the votes of its earlier runs have ended, and may soon take claims again. So a run is left
// out for as long as the other node may be holding by such a vote.
func (p *Pair) Announce(now time.Time, own arbiter.PartingVote) arbiter.Parting {
	relies := p.vote.run != 0 || now.Before(p.reliedUntil)
	// The peer reads an empty announcement as "this member counts no vote", and would stop waiting. So a member that may still hold by a
	// vote (relies) never sends an empty one, even if the members are no longer a pair.
	if p.nodes == nil && !relies {
		return arbiter.Parting{}
	}
	says := arbiter.Parting{Run: p.self.Run, Witness: p.accepted, Vote: own}
	for place, name := range p.nodes {
		mayName := !relies
		if p.self.IsWitness {
			// The witness lists n2's run only once n1 has accepted the witness's current run, and the other way round. Until then, n1 may
			// be holding by the notice of an earlier run of the witness.
			mayName = p.reports[p.nodes[1-place]].acceptsSelf
		}
		if mayName {
			says.Nodes[place] = p.reports[name].Run
		}
	}
	return says
}
