package node

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/wording"
)

// A backup that misses adverts may itself be the one with the dead port, so it never takes for that. Each node asks third parties on the
// links of the addresses, such as the router, and reports which ones answer. A difference between the nodes is a finding. A port on which
// two nodes reach each other is not dead, whatever the router answers: it may limit ARP.

// Targets has the third parties that this host asks. It replaces the last Targets.
type Targets []Target

func (Targets) event() {}

// Neighbours has, by interface, the other nodes that this one reaches there in both directions. It replaces the last Neighbours.
type Neighbours map[string][]string

func (Neighbours) event() {}

// Target is a third party on a link.
type Target struct {
	Address   netip.Addr // a link-local one has a zone that all nodes give its link, because other links have the same address
	Interface string
	Claims    map[string]bool // those with addresses on that link
	State     TargetState
	Answered  time.Time // with TargetSilent: when the link last worked, or else when the questions began
}

// TargetState says how a target has answered the last few questions.
type TargetState uint8

// The states. Two nodes do not ask at the same instant, so a target that comes or goes is unsteady on both for a moment.
const (
	TargetUnsteady TargetState = iota // some of them
	TargetAnswers                     // all
	TargetSilent                      // none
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

// reaches reports whether a target answers a node, on all links on which that node has one of this address.
func reaches(r *arbiter.Report, t Target) bool {
	return slices.Contains(r.Answering, t.Address) && !slices.Contains(r.Silent, t.Address)
}

// answersBeyond reports whether a target answers a peer that this node does not reach on the target's link.
func (n *Node) answersBeyond(t Target, peer string) bool {
	return reaches(&n.peers.by[peer].report, t) && !slices.Contains(n.neighbours[t.Interface], peer)
}

// linkFinding returns the finding of a target that is silent here and answers another node; zero: there is none. A port that receives
// nothing silences that node, too. Its reports still go out, so they have to say it.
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
		case p.seen.Sub(t.Answered).Abs() < n.keeper.Fresh() && !p.report.Leaving:
			return readiness.Found(readiness.DeafLink, t.Interface, target, name)
		}
	}
	return readiness.Finding{}
}

// deadLink returns such a finding for a link of the claim, with its target.
func (s claimView) deadLink() (Target, readiness.Finding) {
	for _, t := range s.n.targets {
		if f := s.n.linkFinding(s.now, t); f.Code != "" && t.Claims[s.cfg.Name] {
			return t, f
		}
	}
	return Target{}, readiness.Finding{}
}

// unshownLink returns an interface of the claim that is not shown to work; empty: all are. Adverts show it, or the mesh, or a target.
func (s claimView) unshownLink(holder string) string {
	for _, t := range s.n.targets {
		unansweredHere := t.Claims[s.cfg.Name] && t.State != TargetAnswers
		if unansweredHere && s.n.answersBeyond(t, holder) {
			return t.Interface // adverts may still arrive at a port that sends nothing
		}
	}
	for _, in := range s.instances {
		iface := in.cfg.Interface
		answers := func(t Target) bool { return t.Interface == iface && t.State == TargetAnswers }
		byAdverts := in.preempts || s.hearsAdverts(in)
		byMesh := slices.Contains(s.n.neighbours[iface], holder)
		byTarget := slices.ContainsFunc(s.n.targets, answers)
		if !byAdverts && !byMesh && !byTarget {
			return cmp.Or(iface, wording.LinkOf(in.name()).String())
		}
	}
	return ""
}
