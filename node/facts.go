package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// This file collects facts about the node, its peers and its claims as plain values. Package diagnose turns them into the problems and the
// verdict that `solovip status` shows. Nothing here affects who holds a VIP.
//
// A view is the node at one instant, and a claimView is one claim at one instant. The keeper manages the node's permissions to hold claims,
// and keeper.Needed is true in the modes that have them, lease and quorum. A claim is Idle while this node is a backup for it. A node is
// "barred" if it may not hold the claim for a reason of its own, such as standby mode.

// pathLostAfter is how long a peer's direct messages or adverts have to be missing before that is reported as a problem.
const pathLostAfter = 10 * time.Second

// Seen returns the host's problems, as given by host, together with the problems between this node and others that perhaps only this
// node can see. The daemon adds them to each report that it sends, so that every member can show them.
//
// A change in the node's own problems makes it send a new report at once. A change in the result of Seen does not, and travels with the
// next report that is sent anyway. The result is cached: with a thousand claims it may be three seconds old.
func Seen(n *Node, now time.Time, host func() []health.Problem) []health.Problem {
	find := func() []health.Problem { return slices.Concat(host(), diagnose.Observed(view{n, now}.clusterFacts())) }
	return n.reports.seen.problems(now, n, find)
}

// judgement returns the overall verdict on the cluster.
func (v view) judgement(facts *diagnose.Node) status.Judgement {
	// This node is judged by a report, as its peers are.
	own := arbiter.Report{Node: v.n.cfg.Name, Clock: v.now.UnixMilli(), Disk: v.n.disk, Ranks: true}
	for i, c := range v.n.inOrder() {
		own.Claims = append(own.Claims, c.at(v.now).report())
		if h := &facts.Holdings[i]; h.Holder != "" && v.n.keeper.Needed() { // in plain VRRP other nodes are not known
			h.NoSpare = c.at(v.now).noSpare(h.Holder)
		}
	}
	return diagnose.Cluster(facts, own)
}

// localFacts returns the facts that diagnose.Local needs to find this node's own problems. It runs after every change, so it leaves out
// what is expensive to compute.
func (v view) localFacts() *diagnose.Node {
	n, k := v.n, v.n.keeper
	f := &diagnose.Node{
		Name: n.cfg.Name, Mode: n.cfg.Mode, ModeInWords: n.cfg.Mode.InWords(), Uptime: v.now.Sub(n.started), Layout: n.reports.layout,
		Standby: n.kept.Standby, LedgerError: n.fencings.unwritten, Watchdog: v.watchdog(),
		PortLoss: n.portLoss, MeshPort: n.cfg.MeshPort, WitnessPorts: n.cfg.WitnessPorts,
		FenceAgents: n.fenceAgents, Targets: n.shotTargets(),
	}
	_, failed := n.rehearsed(v.now)
	isBackup := func(c *claim) bool { return c.is(Idle) }
	// A failed takeover test matters only if this node is a backup for some claim. A dead link always matters, because it also hurts the
	// clients of the claims that this node holds.
	hindersTakeover := failed != diagnose.Failure{} && slices.ContainsFunc(n.inOrder(), isBackup)
	if failed.Link || hindersTakeover {
		f.Rehearsal = failed
	}
	outside := k.Outside(v.now)
	names := slices.Concat(n.peers.nodes, n.peers.witnesses)
	f.Peers = make([]diagnose.Peer, 0, len(names))
	for _, name := range names {
		p := n.peers.by[name]
		h := status.Heard{Report: p.report, AgeMS: status.Age(v.now, p.seen), Fresh: v.hears(p), Mismatch: v.mismatch(p)}
		h.Report.Node = name // it may never have reported
		// p.seen is when the peer was last heard by any path, and p.direct when it was last heard without a relay.
		//
		// A layout is a digest of a node's addresses and services, and p.commonLayout is the last one that both nodes had. If this node's
		// layout is still that one, then any difference comes from an edit on the peer (Edited).
		f.Peers = append(f.Peers, diagnose.Peer{
			Heard: h, Name: name, Witness: p.witness, Stranger: k.IsStranger(v.now, name), Outside: slices.Contains(outside, name),
			Renews: v.renews(p), Relayed: v.now.Sub(later(p.direct, n.started)) > pathLostAfter, ClaimOf: p.named,
			Edited: p.commonLayout == f.Layout, Address: p.addr,
		})
	}
	// Sources adds the facts about the sources of permission, such as the witness and the object-store bucket.
	f.Sources(k, v.now)
	for _, c := range n.inOrder() {
		if is := c.at(v.now).claimFacts(); !is.Healthy() {
			f.Claims = append(f.Claims, is)
		}
	}
	return f
}

// clusterFacts returns localFacts, extended by the list of members and the holder of each claim.
func (v view) clusterFacts() *diagnose.Node {
	f := v.localFacts()
	k := v.n.keeper
	// The nodes compare their configured waits. With `timing auto` the current wait varies, and StartWait has the configured one.
	f.Wait = cmp.Or(k.StartWait(), k.Wait(v.now))
	f.AgreedBefore = k.AgreedBefore()
	f.Excluded = k.Exclusion()
	f.Unlisted = v.unlisted()
	if k.Needed() {
		f.Agreed, _ = k.Members()
		f.MembersError, _ = k.MembersTrouble()
	}
	// The full lists of addresses and services are needed only to say how two nodes' layouts differ.
	differ := slices.ContainsFunc(f.Peers, func(p diagnose.Peer) bool { return p.Report.Layout != "" && p.Report.Layout != f.Layout })
	f.Holdings = make([]diagnose.Holding, 0, len(v.n.claims))
	for _, c := range v.n.inOrder() {
		h := c.at(v.now).holdingFacts()
		if differ {
			h.Addresses = c.cfg.addresses()
			h.Services = c.cfg.services()
		}
		f.Holdings = append(f.Holdings, h)
	}
	return f
}

// hears reports whether a report of the peer has arrived recently, even one that announces its shutdown.
func (v view) hears(p *peer) bool { return !p.seen.IsZero() && v.now.Sub(p.seen) <= v.n.keeper.Fresh() }

// renews reports whether a peer that is unreachable in the mesh still renews its lease at the witness, which shows that it is alive.
func (v view) renews(p *peer) bool {
	// beat is when this node last saw the peer's record at the witness change. A peer that has died may still have renewed just after its
	// last report, so only a renewal that is more than two report intervals later counts.
	beat, known := v.n.keeper.Beat(p.name)
	sinceLastReport := beat.After(p.seen.Add(2 * reportEvery))
	leaseLasts := known && v.now.Sub(beat) < v.n.cfg.Timing.Wait
	unheard := !v.hears(p) && !p.report.Leaving
	return unheard && sinceLastReport && leaseLasts
}

// claimFacts returns what is wrong with the claim on this node.
func (s claimView) claimFacts() diagnose.Claim {
	c := diagnose.Claim{Name: s.cfg.Name, Conflicts: stations(s), Services: s.serviceFacts(), Health: s.healthFacts()}
	c.Releasing = s.leavesUnserved()
	// unproven means that this node failed when it last held the claim.
	if s.unproven() && s.failedByVIP() && c.Services.Problem == (diagnose.Row{}) {
		c.Services = diagnose.Services{Problem: diagnose.VIPFailedBefore, Detail: s.damping.Trial().Failed}
	}
	if len(c.Conflicts) > 0 { // other hosts use the VIPs too, and one may be a member that still runs keepalived
		c.Rival = outsider(s)
	}
	if f := s.n.fencings.open[c.Name]; f != nil {
		c.Fencing = &f.record
		c.Rescuable = s.rescuable()
		c.CutOff = s.n.outOfReach(s.now) != ""
		c.Manual = f.ban.Until.IsZero() // a fencing without an end time is cleared only by an operator
	}
	c.Discarded = s.discardedAdvert()
	for _, in := range s.instances {
		if checks := s.failingChecks(in); in.fault.Code != "" || checks != nil {
			c.Instances = append(c.Instances, diagnose.Instance{Name: in.name(), Fault: in.fault, Checks: checks})
		}
	}
	return c
}

// discardedAdvert returns why this node rejects the holder's adverts, for example for a wrong password. It returns nil if it accepts
// them, or rejects none.
func (s claimView) discardedAdvert() *vrrp.Discarded {
	i := slices.IndexFunc(s.instances, func(in *instance) bool { return len(in.machine.Refused()) > 0 })
	if i < 0 {
		return nil
	}
	holder, _ := s.holder()
	// hearing returns nil if no instance of the claim currently accepts the adverts of a master.
	missesHolder := holder != "" && !s.is(Held) && hearing(s.now, s.instances) == nil
	if !missesHolder {
		return nil // the rejected adverts come from some other host
	}
	return &s.instances[i].machine.Refused()[0]
}

// failingChecks returns the trackers that lower the priority of an instance.
func (s claimView) failingChecks(in *instance) (checks []diagnose.Check) {
	for _, rule := range in.trackers.Rules {
		if !s.n.tracked.Lowers(rule) {
			continue
		}
		reading, _ := s.n.tracked.Read(rule)
		checks = append(checks, diagnose.Check{
			ID: rule.String(), Name: rule.Name, Effect: wording.TrackerEffect(reading), Bonus: s.n.checks.DownByDesign(rule),
		})
	}
	return checks
}

// holdingFacts returns who holds the claim and what is wrong with that, or else why no node holds it.
func (s claimView) holdingFacts() diagnose.Holding {
	// Forced means that this node holds the claim through `solovip take`.
	//
	// AdvertsOnly means that the holder probably still runs keepalived. Two things suggest that. Adverts keep arriving while some node has
	// never been heard in the mesh (keepalived). And for a whole master-down interval, which ends at hollowFrom, those adverts have been
	// the only sign of a holder.
	h := diagnose.Holding{
		Name:          s.cfg.Name,
		Guarded:       s.hasGuards(),
		OtherName:     s.elsewhereNamed().String(),
		Forced:        s.is(Held) && s.n.keeper.Needed() && s.permission.Vouched(s.now),
		AdvertsOnly:   s.is(Idle) && s.keepalived() && !s.early(s.hollowFrom()),
		FutileChecks:  s.futileChecks(),
		MissingChecks: s.missingChecks(),
	}
	h.Holder, _ = s.holder()
	// A holder is named by an address if nothing but its adverts is known of it.
	if m := hearing(s.now, s.instances); m != nil && h.Holder == m.MasterAddr().String() {
		h.Advertiser, _ = nodeWithAddress(s, m.MasterAddr())
	}
	// A tenure is what the history knows of the last holder: from is when this node noticed it, and gone is zero while it still holds.
	last := s.n.history.tenures[h.Name]
	// Missing adverts are no fault just after a move, or while the holder is still starting the services that come before its VIP.
	heldForLong := last != nil && last.gone.IsZero() && s.now.Sub(last.from) > pathLostAfter
	if i := slices.IndexFunc(s.instances, s.missesAdverts); i >= 0 && heldForLong && !s.unprepared() {
		h.AdvertsLost = last.holder
		h.LostIn = s.instances[i].name()
		h.LostOn = s.instances[i].cfg.Interface
	}
	if h.Holder == "" {
		h.Vacancy = &diagnose.Vacancy{Barred: s.barred(), Needs: s.situation().Needs(), Rescuable: s.rescuable()}
		// Able says that this node or another one would take the claim. AgreedBefore is set if this node's file has been switched to a mode
		// without permissions while the members have agreed on one with them. The node is then no part of their cluster, and does not count
		// on them.
		anotherWould := s.peerRanking().AnyWilling() && len(s.n.keeper.AgreedBefore().List) == 0
		h.Vacancy.Able = h.Vacancy.Barred.Code == "" || anotherWould
	}
	return h
}

// missesAdverts reports whether a backup has received no advert for a long time. Rejected adverts are reported as a different problem.
func (s claimView) missesAdverts(in *instance) bool {
	m := in.machine
	silence := s.now.Sub(later(m.MasterHeard(), m.Since()))
	overdue := silence > max(pathLostAfter, 2*m.MasterDownInterval())
	return m.State() == vrrp.StateBackup && overdue && len(m.Refused()) == 0
}

// rescuable reports whether the status should advise `solovip take`: the command would make this node take the claim, and nothing else
// will. That is so if all members that could give permission are unreachable, or if `on_isolation hold` keeps the node from taking.
func (s claimView) rescuable() bool {
	if holder, _ := s.holder(); holder != "" || !s.is(Idle) {
		return false
	}
	// ByEvidence is true in mode veto, which has no permissions. A verdict of Refuse names the holder in Peer, if one is known.
	holdsBack := s.n.cfg.Mode.ByEvidence() && s.n.cfg.Isolation == arbiter.IsolationHold
	refusedWithoutHolder := s.verdict.Do == arbiter.Refuse && s.verdict.Peer == ""
	isolated := holdsBack && refusedWithoutHolder && len(s.unheardMembers()) > 0
	if !s.orphaned() && !isolated { // orphaned: no holder is known, and none can follow unless an operator acts
		return false
	}
	// The command replaces only the permission. It does not help a node that has an obstacle of its own, such as a fault.
	why := s.unable().Code
	onlyFenced := why == arbiter.ReasonFenced && s.n.fencings.open[s.cfg.Name].record.Result == fencing.Done // the command clears that
	if why != "" && !onlyFenced {
		return false
	}
	// Each of these signs shows that another node is running: a host (station) answers ARP for a VIP, a member (stranger) sends with a
	// different mesh key, or a member runs an incompatible release. Taking the claim could then cause a split brain, so the command would
	// refuse.
	station, _ := s.link.Stands(s.now)
	otherRuns := station == arbiter.Yes || s.n.keeper.Stranger(s.now) != "" || view{s.n, s.now}.runsOtherRelease() != nil
	return !otherRuns
}

// noSpare explains why no node would take the claim over from its holder. It returns the zero Reason if one would.
func (s claimView) noSpare(holder string) arbiter.Reason {
	next := s.ranking().Without(holder)
	for _, n := range next.Nodes {
		renews := n.Unreachable && view{s.n, s.now}.renews(s.n.peers.by[n.Name]) // a lease needs no mesh
		// A node that is a LastResort is barred only for as long as another node has the claim or would take it.
		if n.Barred.Code == "" || n.LastResort || renews {
			return arbiter.Reason{}
		}
	}
	switch self := s.n.cfg.Name; {
	case len(next.Nodes) == 0:
		return wording.NoOtherNode.Reason(arbiter.ReasonOther)
	case holder == self:
		return s.cannotTake(next.Nodes[0].Name)
	default:
		why := next.Of(self).Barred
		return arbiter.Because(why.Code, quote.Reason(self, why.Text))
	}
}
