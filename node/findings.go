package node

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/loss"
	"github.com/solovip/solovip/node/service"
)

// A finding is a problem that would keep this node from serving a claim, such as a failing health check or a dead link. This file gathers
// the findings from all parts of the node. They go into the node's reports, and package readiness ranks the nodes by them.
//
// Guarded services are those that solovip starts and stops. The ones in services.Held run only on the holder of the claim, and the ones in
// services.Always run on every node.

// Findings is an event by which a part of the daemon reports one kind of problem on this host. It replaces the previous Findings with
// the same code, so an event without subjects clears the problem.
type Findings struct {
	Code     string            // the kind of problem, as in arbiter.Findings
	Subjects map[string]string // for each affected claim, what is affected, such as the name of a unit
}

func (Findings) event() {}

// LossMeasured is an event that says whether this node's network port seems to lose packets. That is no finding, because a node with such a
// port must still take over from a holder that fails in any way. The node only waits with a failback.
type LossMeasured struct{ Verdict loss.Verdict }

func (LossMeasured) event() {}

// applyFound dispatches the events that report on this host's own condition.
func (n *Node) applyFound(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Lacking:
		n.noteLack(ev)
	case Findings:
		n.found.note(ev)
	case LossMeasured:
		n.portLoss = ev.Verdict
	case FenceAgentsTested:
		n.fenceAgents = ev.Agents
	case Targets:
		n.targets = ev
	case Neighbours:
		n.neighbours = ev
	case CheckDone:
		n.checkDone(now, ev)
	case Rehearse:
		n.rehearse(now, ev.Checks)
	case Rehearsed:
		n.rehearsal.note(now, ev)
	default: // no such result
	}
}

// hostFindings stores the subjects of the latest Findings events, by code and then by claim.
type hostFindings map[readiness.Code]map[string]string

func (h hostFindings) note(ev Findings) {
	if len(ev.Subjects) == 0 {
		delete(h, readiness.Code(ev.Code))
		return
	}
	h[readiness.Code(ev.Code)] = ev.Subjects
}

func (h hostFindings) of(claim string) (all []readiness.Finding) {
	if len(h) == 0 {
		return nil
	}
	for _, code := range slices.Sorted(maps.Keys(h)) {
		if subject, found := h[code][claim]; found {
			all = append(all, readiness.Found(code, subject))
		}
	}
	return all
}

// findings returns what would keep this node from serving the claim.
func (s claimView) findings() []readiness.Finding {
	all := s.localFindings()
	for _, m := range s.failedVIPs() {
		all = append(all, vipFinding(m))
	}
	return all
}

// localFindings returns all findings except the failed test requests to the claim's VIPs. The holder uses this list to decide whether to
// test its VIPs at all: during a known outage, a silent VIP would only be a symptom of that outage.
func (s claimView) localFindings() []readiness.Finding {
	all := slices.Concat(s.n.found.of(s.cfg.Name), s.serviceFindings(), s.checkFindings(), s.healthFindings())
	if _, dead := s.deadLink(); dead.Code != "" {
		all = append(all, dead)
	}
	// An address, route or rule of the claim is missing on this host, or would be after a takeover.
	if s.lacks() {
		all = append(all, readiness.Found(readiness.MissingPart, s.lack))
	}
	if vip := s.missingVIP(); vip != "" {
		all = append(all, readiness.Found(readiness.MissingVIP, vip))
	}
	// After a failed attempt to take the claim, this node leaves the claim to others for a while. The failure is a finding until that time
	// is over. Passing Serving asks StaysOut for the longest such wait, the one that applies when another node is able to serve.
	if last := s.damping.LastFailure(); last.Cause == damping.Take && s.early(s.damping.StaysOut(readiness.Serving)) {
		all = append(all, readiness.Found(readiness.TakeFailed, last.Why))
	}
	return all
}

// serviceFindings returns the findings about the claim's guarded services.
func (s claimView) serviceFindings() (all []readiness.Finding) {
	always := &s.services.Always
	// Services that run on every node count as down if they have a recorded failure (Why), and are neither up nor starting again. On the
	// holder, condition also covers the services that run only there.
	downHere := always.Why() != "" && !always.Up() && always.State() != service.Starting
	if downHere || s.condition() == arbiter.Failing {
		all = append(all, readiness.Found(readiness.ServiceFails))
	}
	if s.isBlind() {
		all = append(all, s.blindFinding())
	}
	if guard := s.services.roles.warns; guard != "" { // a database's role command warns about the replica on this node
		all = append(all, readiness.Found(readiness.RoleWarns, guard))
	}
	if s.unproven() {
		code := readiness.ServiceFailed
		if s.failedByVIP() {
			code = readiness.VIPFailed
		}
		all = append(all, readiness.Found(code, shellword.Quote(s.cfg.Name)))
	}
	return all
}

// isBlind reports whether this node is a backup whose driver cannot tell if the guarded services are running. A start after a failover
// would then fail. cfg.Guarded limits this to services that run only on the holder, and Blind is the driver's error.
func (c *claim) isBlind() bool { return c.cfg.Guarded && c.is(Idle) && c.services.Held.Blind() != "" }

func (c *claim) blindFinding() readiness.Finding {
	return readiness.Found(readiness.ServiceUnknown, called(c.cfg), c.services.Held.Blind())
}

// unproven reports whether the guarded services or the VIPs failed when this node last held the claim, and have not worked here since. The
// damping record keeps that failure in its Trial.
//
// If all the services run on every node, a backup can show that they work again by running them for a while without a failure. VIPs and
// holder-only services cannot be tested on a backup, so their failure stands until this node holds the claim again.
func (s claimView) unproven() bool {
	// cfg.Guarded is true if the claim has holder-only services.
	proven := !s.cfg.Guarded && s.services.Always.Steady(s.now)
	if s.failedByVIP() {
		proven = !s.triesVIPs() // without try_vip, as after a reload has removed it, there is nothing left to prove
	}
	return s.damping.Trial().Failed != "" && !s.is(Held) && !proven
}

// missingVIP returns an address that the holder has in this claim, but that is not configured anywhere on this node, or "" if there is
// none. A failover to this node would take that address offline. The holder lists its addresses only while the nodes' files differ.
func (s claimView) missingVIP() string {
	if !s.n.reports.differs() {
		return ""
	}
	holder := s.n.peers.by[s.peerThat(func(r arbiter.ClaimReport) bool { return r.Holds })]
	if holder == nil {
		return ""
	}
	said, _ := holder.report.Claim(s.cfg.Name)
	for name := range strings.FieldsSeq(said.Addresses) {
		// The list also has services, and link-local addresses with the name of the holder's own interface.
		vip, err := netip.ParseAddr(name)
		sameOnAllHosts := err == nil && !vip.IsLinkLocalUnicast()
		if sameOnAllHosts && !s.n.reports.configured[name] {
			return name
		}
	}
	return ""
}
