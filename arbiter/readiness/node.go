package readiness

import (
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
)

// This file turns one member's report into a Node, which says how well that member would serve a claim. Every member judges the same
// reports by the same rules, so they agree on the ranking. A finding is one problem of a node, and its row in Table says what follows from
// it. The worst finding gives the node its Level, from Broken up to Ready.

// Member is the input of [Judge]: a member's name and its latest report.
type Member struct {
	Name   string
	Report *arbiter.Report // the member's latest report
	Heard  bool            // that report is recent
}

// Sender returns the member that has sent a report.
func Sender(report *arbiter.Report, heard bool) Member {
	return Member{Name: report.Node, Report: report, Heard: heard}
}

// Node describes how well one node would serve one claim, according to that node's report.
type Node struct {
	Name     string
	Priority uint8
	Holds    bool
	Level    Level
	Findings []Finding // the worst first

	Checks Results // the results of its health checks; empty if its report does not include them
	VIPs   Results // the results of the checks that were sent to the VIPs (option try_vip) when it last held the claim

	Barred  arbiter.Reason // why the node would not take the claim, or is releasing it; zero if it would take it
	Blocked arbiter.Reason // why it could not take over from a holder that is lost, although a handover would work
	// Spoiled says why the node would not serve after a takeover, because of a problem of its host. Only forecasts set it, from [Spoiled].
	Spoiled string
	// LastResort says that the node would take the claim despite Barred if no other node held it or were willing to take it.
	LastResort bool

	Willing     bool // the node is reachable and not barred, although it may still be between two VRRP states
	Unreachable bool // the node's reports have stopped without an announced shutdown
	Preempts    bool // the node asks a holder of lower priority for the claim; assumed unless its report says nopreempt
}

// Judge returns how well a member would serve the claim. A member that has stopped, is unreachable or lacks the claim is barred.
func Judge(m Member, claim string) Node {
	reported, configured := m.Report.Claim(claim)
	n := Node{Name: m.Name, Priority: reported.Priority, Level: Ready}
	switch {
	case m.Report.Leaving:
		n.Barred = arbiter.Because(arbiter.ReasonOther, "solovip was stopped on this node")
	case !m.Heard:
		n.Barred = arbiter.Because(arbiter.ReasonOther, "it is unreachable")
		n.Unreachable = true
	case !configured:
		n.Barred = arbiter.Because(arbiter.ReasonOther, "its configuration does not have this instance or sync group")
	default:
		return JudgeClaim(m, reported)
	}
	return n
}

// JudgeClaim is like [Judge] for a reachable member whose report on the claim is already at hand. A node uses it to judge itself by the
// report that it is about to send, so that it reaches the same result as its peers.
func JudgeClaim(m Member, reported arbiter.ClaimReport) Node {
	barred := reported.Reason()
	n := Node{
		Name:       m.Name,
		Priority:   reported.Priority,
		Holds:      reported.Holds,
		Level:      Ready,
		Findings:   append(Decode(reported.Findings), Decode(m.Report.Findings)...),
		Barred:     barred,
		LastResort: reported.LastResort,
		Willing:    barred.Code == "",
		Preempts:   !reported.NoPreempt,

		Checks: Results(reported.Checks),
		VIPs:   Results(reported.VIPs),
	}
	// Some findings, such as a masked unit, only hinder a takeover, and so do not count against the node that already holds the claim.
	if n.Holds {
		n.Findings = slices.DeleteFunc(n.Findings, func(f Finding) bool { return f.Code.row().OnHolder == Harmless })
	} else {
		n.Blocked = arbiter.Because(m.Report.BlockedCode, m.Report.Blocked)
	}
	// Only a node in the VRRP state BACKUP accepts a handover. A handover to one that is still starting or releasing the claim would leave
	// the claim without a holder.
	betweenStates := n.Takes() && reported.State != "BACKUP"
	if betweenStates {
		n.Barred = arbiter.Because(arbiter.ReasonOther, "it is "+reported.State)
	}
	if len(n.Findings) > 0 {
		slices.SortStableFunc(n.Findings, worstFirst)
		n.Level = n.Findings[0].Code.row().Level
	}
	return n
}

// Takes reports whether the node would take the claim if it were handed over.
func (n Node) Takes() bool { return !n.Holds && n.Barred.Code == "" }

// Serves reports whether nothing is known that would keep the node from serving, once it has the claim.
func (n Node) Serves() bool { return n.Level >= Doubtful && n.Spoiled == "" }

// Obstacle returns the worst thing that may keep the node from serving, or "" if nothing is known.
func (n Node) Obstacle() string {
	if n.Level >= Doubtful && n.Spoiled != "" {
		return n.Spoiled
	}
	return n.Worst().String()
}

// IsSound reports whether a holder has no finding that clients would notice, and none that has lowered its priority.
func (n Node) IsSound() bool { return n.Level >= Doubtful && !n.Lowered() }

// healthy reports whether the node serves in full, or would.
func (n Node) healthy() bool { return n.Barred.Code == "" && n.Level == Ready }

// Follows reports whether the node is barred only because another program has chosen another leader.
func (n Node) Follows() bool { return n.Barred.Code == arbiter.ReasonFollower }

// Has reports whether the node has a finding of this code.
func (n Node) Has(code Code) bool {
	return slices.ContainsFunc(n.Findings, func(f Finding) bool { return f.Code == code })
}

// Worst returns the finding that decides the level; zero if there is none.
func (n Node) Worst() Finding { return n.first(func(Row) bool { return true }) }

// Outage returns the worst finding that shows that clients get nothing from the node as the holder; zero if nothing shows that.
// An outage alone is no reason for a move: a restart may end it, or no other node may do better.
func (n Node) Outage() Finding { return n.first(func(r Row) bool { return r.Outage }) }

// OutageAmong is like [Node.Outage] for a list of findings that is not part of a report yet. It sorts the list in place.
func OutageAmong(findings []Finding) Finding {
	slices.SortStableFunc(findings, worstFirst)
	return Node{Findings: findings}.Outage()
}

// FailedTrial reports whether the node did not serve when it last had the claim.
func (n Node) FailedTrial() bool { return n.Has(ServiceFailed) || n.Has(VIPFailed) }

// Lowered reports whether a tracker lowers the node's priority.
func (n Node) Lowered() bool { return n.first(func(r Row) bool { return r.Lowers }).Code != "" }

// Lowering returns the names of the trackers that lower the node's priority.
func (n Node) Lowering() (names []string) {
	for _, f := range n.Findings {
		if !f.Code.row().Lowers {
			continue
		}
		// A report has room for only one finding per code. The finding's first subject names one tracker, and its last subject lists the
		// other trackers with the same code.
		names = append(names, f.Subjects[0])
		if further := f.Subjects[2]; further != "" {
			names = append(names, strings.Split(further, nameSeparator)...)
		}
	}
	return names
}

// Refusal returns the finding for which an operator's handover to the node is refused; zero if there is none.
func (n Node) Refusal() Finding { return n.first(func(r Row) bool { return r.Refuses }) }

// Unfit returns the finding for which the node, as the holder, offers the claim to a better one; zero if there is none.
func (n Node) Unfit() Finding { return n.first(func(r Row) bool { return r.OnHolder == HandsOver }) }

func (n Node) first(match func(Row) bool) Finding {
	for _, f := range n.Findings {
		if match(f.Code.row()) {
			return f
		}
	}
	return Finding{}
}
