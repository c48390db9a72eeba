package node

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/wording"
)

// This file detects a dead network port on the link of a claim's VIPs.
//
// Missing adverts do not show whose port is dead: it may be the backup's own. So each node regularly probes third parties on the link,
// such as the router, and reports which of these targets answer. If the router answers n2 but not n1, then n1 has a finding, and hands
// its claims over. A finding is a problem by which the nodes are ranked.
//
// There is no finding if n1 and n2 reach each other on that link. n1's port then works, and the router may only be limiting its ARP
// replies.

// Targets is an event with the state of all third parties that this host probes. It replaces the previous Targets.
type Targets []Target

func (Targets) event() {}

// Neighbours is an event that lists, for each interface, the other nodes that this node reaches there in both directions. It replaces
// the previous Neighbours.
type Neighbours map[string][]string

func (Neighbours) event() {}

// Target is a host outside the cluster, such as a router, that is probed to test a link.
//
// Many links have the same link-local address, such as fe80::1, and interface names differ between nodes. So the zone of a link-local
// Address is derived from the link's lowest VIP, which lets the nodes compare their results.
type Target struct {
	Address   netip.Addr
	Interface string
	Claims    map[string]bool // the claims that have addresses on this link
	State     TargetState
	Answered  time.Time // with TargetSilent, when the link last worked, or else when the probing began
}

// TargetState says how a target has answered the last few probes.
type TargetState uint8

// The states of a target. Two nodes do not probe at the same instant. So a target that appears or disappears is first unsteady on both,
// which keeps it from looking like a dead port on one of them.
const (
	TargetUnsteady TargetState = iota // it has answered some of the probes
	TargetAnswers                     // it has answered all of them
	TargetSilent                      // it has answered none
)

// in returns the addresses of the targets in a state.
func (all Targets) in(state TargetState) (found []netip.Addr) {
	for _, t := range all {
		if t.State == state {
			found = append(found, t.Address)
		}
	}
	return found
}

// reaches reports whether the target answers the node that sent the report. If that node probes the same address on several links, it
// has to answer on all of them.
func reaches(r *arbiter.Report, t Target) bool {
	return slices.Contains(r.Answering, t.Address) && !slices.Contains(r.Silent, t.Address)
}

// answersBeyond reports whether a target answers a peer that this node does not reach on the target's link.
func (n *Node) answersBeyond(t Target, peer string) bool {
	return reaches(&n.peers.by[peer].report, t) && !slices.Contains(n.neighbours[t.Interface], peer)
}

// linkFinding returns a finding if the target is silent here but answers another node, and otherwise the zero Finding.
//
// If the port can send but not receive, the peer's reports stop at the same time as the target's answers. That is reported as DeafLink.
// This node's own reports still get out, so they are the only way for the peer to learn of it.
func (n *Node) linkFinding(now time.Time, t Target) readiness.Finding {
	if t.State != TargetSilent {
		return readiness.Finding{}
	}
	target := t.Address.WithZone("").String()
	for _, name := range n.peers.nodes {
		switch p := n.peers.by[name]; {
		case !n.answersBeyond(t, name):
		case p.heard(now, n.keeper.Fresh()):
			return readiness.Found(readiness.DeadLink, t.Interface, target, name)
		// The peer's last report arrived at about the time of the target's last answer, and did not announce a shutdown (Leaving).
		case p.seen.Sub(t.Answered).Abs() < n.keeper.Fresh() && !p.report.Leaving:
			return readiness.Found(readiness.DeafLink, t.Interface, target, name)
		}
	}
	return readiness.Finding{}
}

// deadLink returns the first target that shows a link of the claim to be dead, with its finding. Both are zero if there is none.
func (s claimView) deadLink() (Target, readiness.Finding) {
	for _, t := range s.n.targets {
		if f := s.n.linkFinding(s.now, t); f.Code != "" && t.Claims[s.cfg.Name] {
			return t, f
		}
	}
	return Target{}, readiness.Finding{}
}

// unverifiedLink returns an interface of the claim that nothing shows to be working, or "" if there is none. A failback waits for such
// proof, so that the VIP does not move to a dead port. Adverts, the mesh or an answering target can give it. A failback is the claim's
// return to the node with the higher priority, and the mesh is the network over which the members exchange reports.
func (s claimView) unverifiedLink(holder string) string {
	for _, t := range s.n.targets {
		unansweredHere := t.Claims[s.cfg.Name] && t.State != TargetAnswers
		if unansweredHere && s.n.answersBeyond(t, holder) {
			return t.Interface // adverts may still arrive at a port that sends nothing
		}
	}
	for _, in := range s.instances {
		iface := in.cfg.Interface
		answers := func(t Target) bool { return t.Interface == iface && t.State == TargetAnswers }
		byAdverts := in.preempts || s.hearsAdverts(in) // preempts: VRRP wants to replace a master whose adverts it hears
		byMesh := slices.Contains(s.n.neighbours[iface], holder)
		byTarget := slices.ContainsFunc(s.n.targets, answers)
		if !byAdverts && !byMesh && !byTarget {
			return cmp.Or(iface, wording.LinkOf(in.name()).String())
		}
	}
	return ""
}
