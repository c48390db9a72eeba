package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/status"
)

// This file reports claims that have no holder (vacancies), that are held by a forced takeover, or that no node could take over (no spare).
//
// The order of the remedies matters. `solovip take` overrides the protection against split brain, so it is suggested only if nothing else
// would help, and with the condition that the unreachable members are powered off. The texts are in table.go.
//
// A node is "excluded" if the agreed list of members forbids it to hold anything, for example because it is not on that list. A peer is
// "active" if its reports arrive and it has not announced a shutdown, and a node is "alone" if it has no active peer.

// startupGrace is how long after its start a node may not have heard yet who holds what.
const startupGrace = 2 * time.Second

// forcedHolds finds the claims that this node could not hold without `solovip take`.
func (n *Node) forcedHolds() (all problems) {
	for _, h := range n.Holdings {
		if h.Forced {
			off := cmp.Or(strings.Join(n.unreachable(), " and "), "the members that were confirmed off")
			all.add(forcedHold, subject{member: n.Name, claim: h.Name}, off)
		}
	}
	return all
}

// unreachable returns the names of the other members that are not active.
func (n *Node) unreachable() (names []string) {
	for _, p := range n.Peers {
		if !p.active() {
			names = append(names, p.Name)
		}
	}
	return names
}

// vacancies returns a problem for each claim without a holder. found has the problems known so far, one of which may be the cause.
//
// It is called for two separate sets of claims. With onlyHere, it covers those that no other active node has configured. These problems go
// into this node's reports, because the other nodes would not notice them. Without onlyHere, it covers the rest, which each node judges for
// itself.
func (n *Node) vacancies(onlyHere bool, found problems) (all problems) {
	// An excluded node is ignored by the others, so it cannot tell who holds what. That applies only to the modes with an agreed list,
	// lease and quorum (Mode.Permits). The exception is a member that is configured for a mode other than the agreed one (otherModes): the
	// cause is then known, and the code below reports it.
	outsideCluster := n.isExcluded() && n.Mode.Permits() && n.otherModes() == nil
	if outsideCluster && onlyHere {
		return nil // the others do not tell this node what they have
	}
	if outsideCluster {
		return n.vacanciesSeenFromOutside()
	}
	var vacant []Holding
	for _, h := range n.Holdings {
		if h.Vacancy != nil && n.onlyHere(h.Name) == onlyHere {
			vacant = append(vacant, h)
		}
	}
	for _, h := range vacant {
		// All remedies name the first claim, so that they can be typed as printed, and are still merged into one line.
		all = append(all, n.vacancy(h, shellword.Quote(vacant[0].Name), found))
	}
	// Rank merges equal problems, so more than one is left only if the claims are vacant for different reasons.
	if len(health.Rank(all)) > 1 { // a thousand claims with a reason each would be a thousand lines
		for i := range all {
			all[i].Text = nobody
			all[i].Next = "solovip fence why " + shellword.Quote(all[0].Claim)
			all[i].Cause = health.Cause{}
		}
	}
	if n.alone() {
		for i := range all {
			all[i] = n.inIsolation(all[i])
		}
	}
	return all
}

// vacanciesSeenFromOutside reports, on an excluded node, the claims for which this node has heard no VRRP advert. Another node may hold
// them. But all nodes may be excluded at once, for example after they all got new addresses, and then nobody does. So the problem has the
// level DOWN: the milder DEGRADED would hide that outage.
func (n *Node) vacanciesSeenFromOutside() (all problems) {
	for _, h := range n.Holdings {
		if h.Vacancy != nil && n.Uptime >= startupGrace {
			all.add(noHolderSeenFromOutside, subject{claim: h.Name})
		}
	}
	return all
}

// inIsolation rewords a vacancy for a node that reaches no other member. Such a node cannot know whether the VIP is really down.
func (n *Node) inIsolation(p health.Problem) health.Problem {
	// Cause is set if the text already ends with another problem as its reason, so the addition needs a sentence of its own.
	if p.Cause.Kind != "" {
		p.Text += ". This node cannot reach any other member"
	} else {
		p.Text += ", but this node cannot reach any other member, so it cannot tell"
	}
	p.Next = n.regainContact() + "; " + p.Next
	return p
}

// regainContact says what to try first on a node that reaches no other member. It is safe, so it comes before a forced takeover.
func (n *Node) regainContact() string {
	// A witness whose last report says Leaving was stopped on purpose, so the network is probably fine.
	i := slices.IndexFunc(n.Peers, func(p Peer) bool { return p.Witness && p.Report.Leaving })
	if i >= 0 {
		return "on " + n.Peers[i].Name + ": systemctl start solovip-witness"
	}
	return "run solovip status on another member to see whether a node holds the VIP; if the other hosts are up, check the network, " +
		"and look for a firewall at mesh_port (" + meshPort(n.MeshPort) + "): nft list ruleset, on each host"
}

// onlyHere reports whether other nodes are active, and none of them has the claim.
func (n *Node) onlyHere(claim string) bool {
	has := func(p Peer) bool {
		_, known := p.Report.Claim(claim)
		return known && p.active()
	}
	return slices.ContainsFunc(n.nodes(), Peer.active) && !slices.ContainsFunc(n.nodes(), has)
}

// vacancy returns the problem of a claim without a holder, with the most specific cause and remedy. name is how commands refer to the
// claim.
func (n *Node) vacancy(h Holding, name string, found problems) health.Problem {
	v := h.Vacancy
	claim := subject{claim: h.Name}
	// mixed says that a member runs an incompatible release. hindered says that this node has a problem which keeps it from the claim, such
	// as standby mode or a fault. refusing lists the members that give no vote because they are configured for another mode.
	release, mixed := status.OtherRelease(found)
	hindrance, hindered := status.Hinders(found, n.Name, h.Name)
	refusing := slices.DeleteFunc(n.otherModes(), func(p health.Problem) bool { return p.Member == n.Name })
	stops := slices.IndexFunc(found, func(p health.Problem) bool {
		return p.Kind == health.Service && p.Level == health.Down && p.Claim == h.Name
	})
	unfenced, agentFails := n.unfenced(found)
	switch {
	case stops >= 0: // the previous holder is still stopping its services
		return vacantBecause(claim, found[stops])
	case n.Uptime < startupGrace:
		return justStarted.of(claim)
	// Rescuable means that nothing but `solovip take` would give the claim a holder.
	case v.Rescuable && !mixed: // a node of another release is unreachable but runs, so a forced takeover could make two holders
		return noHolder.of(claim, IfOff(n.unreachable())+": solovip take "+name)
	case hindered && !v.Able: // a problem of this node keeps it from the claim, and no other node would take it
		return noHolder.of(claim, hindrance.Next).Because(hindrance)
	case agentFails && !mixed:
		// A power switch that shares the holder's supply fails together with it, and then only an operator can confirm the power-off.
		return noHolder.of(claim, unfenced.Next+"; "+IfOff(n.unreachable())+": solovip take "+name).Because(unfenced)
	case mixed:
		return vacantBecause(claim, release)
	case len(refusing) > 0:
		return vacantBecause(claim, refusing[0])
	case v.Needs.Manual(): // only an operator can help, and the text names the command
		return noHolder.of(claim, strings.ReplaceAll(withoutMarks(v.Needs.Text, h.Name), "take "+shellword.Quote(h.Name), "take "+name))
	// This node is only waiting for an earlier vote to expire, which needs no operator.
	case v.Barred.Code == arbiter.ReasonWaiting:
		return noHolderYet.of(claim, v.Barred.Text)
	// Some node would take the claim (Able), so the vacancy is probably about to end.
	case v.Able && !n.alone():
		return noHolder.of(claim, watch)
	}
	return noHolder.of(claim, "solovip fence why "+name)
}

// vacantBecause returns a vacancy whose cause and remedy are those of a member's problem.
func vacantBecause(claim subject, cause health.Problem) health.Problem {
	return noHolder.of(claim, "on "+cause.Member+": "+cause.Next).Because(cause)
}

// withoutMarks removes the backquotes around commands, which remedies do not have. Those in the name of the claim stay.
func withoutMarks(text, claim string) string {
	name := shellword.Quote(claim)
	return strings.NewReplacer(name, name, "`", "").Replace(text)
}

// withSpares adds a problem for each claim that no node would take over if its holder failed. If an existing problem of a backup is the
// reason, that problem is extended instead.
func (n *Node) withSpares(all problems) problems {
	nodes := []string{n.Name}
	for _, p := range n.nodes() {
		nodes = append(nodes, p.Name)
	}
	for _, h := range n.Holdings {
		// NoSpare is the reason why no node would take over, and is zero if one would. ReasonFollower is not a defect: another program
		// elects the leader, and the backup merely has not been elected.
		lacksBackup := h.NoSpare.Code != "" && h.NoSpare.Code != arbiter.ReasonFollower
		if !lacksBackup {
			continue
		}
		backups := except(nodes, []string{h.Holder})
		addedToCause := status.WithoutSpare(all, h.Name, h.Holder, backups)
		if addedToCause {
			continue
		}
		r := noSpare
		if h.NoSpare.Code == arbiter.ReasonWaiting {
			r = r.remedy(wait)
		} else if len(nodes) == 1 {
			r = r.remedy("add a node: solovip invite NAME=ADDRESS, on the witness; see Members in docs/tasks/cluster.md")
		}
		all.add(r, subject{claim: h.Name}, h.Holder, h.NoSpare.Text)
	}
	return all
}
