package stopvote

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// This file tracks the runs of a two-node cluster and its witness, for parting votes. A run is one start of a daemon. A parting vote is
// left by a node at a clean shutdown, and counts once the witness's last report before its own shutdown (the notice) names that node's
// run. Runs are compared everywhere, because a vote must stop counting before the node that left it can take a claim again.
//
// Each node "accepts" one run of the witness, and counts only that run's notice. This keeps one run of the witness from confirming a vote
// that a later run has declared ended. A claim is a group of VIPs and services that move together.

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
	notice      uint64    // the run of the other node that this notice names; 0 if there is none
	witnessBack time.Time // when a later run of the witness first granted something; zero if it has not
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

// NoteReport handles a report of any member. recorded is the sender's run in the witness's records; 0 if there is none.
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
	// A witness holds nothing, so it needs no vote. And a sender that goes on running could still take a claim, or grant one. Leaving marks
	// the last report before a clean shutdown.
	if p.self.IsWitness || !r.Leaving {
		return
	}
	// Another witness, or another run of this one, may have told the other node that its vote has ended.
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

// runOf returns the run that a report names for a node; 0 means none.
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

// Announce returns what this member's next report says about parting votes. own is the vote that it is leaving, if any. Naming a node's
// current run tells that node that the votes of its earlier runs have ended, so a run is named only once nothing relies on them.
func (p *Pair) Announce(now time.Time, own arbiter.PartingVote) arbiter.Parting {
	relies := p.vote.run != 0 || now.Before(p.reliedUntil)
	// The zero value would tell the peer that this member counts no vote. So it must not be sent while a vote is relied on, even if the
	// members are no longer a pair.
	if p.nodes == nil && !relies {
		return arbiter.Parting{}
	}
	says := arbiter.Parting{Run: p.self.Run, Witness: p.accepted, Vote: own}
	for place, name := range p.nodes {
		mayName := !relies
		if p.self.IsWitness {
			// Until the opposite node has accepted this run, it may hold by the notice of an earlier one.
			mayName = p.reports[p.nodes[1-place]].acceptsSelf
		}
		if mayName {
			says.Nodes[place] = p.reports[name].Run
		}
	}
	return says
}
