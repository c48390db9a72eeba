package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// pathLostAfter is how long a peer's direct messages or adverts have to be missing before that is a problem.
const pathLostAfter = 10 * time.Second

// Seen returns what host returns, and what is wrong between this node and others, as only this node may see it. The daemon adds it to
// each report that it sends, so that every member can name it. It is not among the reports' own problems, because these decide when a
// report is due. With a thousand claims the result may be three seconds old.
func Seen(n *Node, now time.Time, host func() []health.Problem) []health.Problem {
	return n.reports.seen.problems(now, n, func() []health.Problem { return slices.Concat(host(), diagnose.Observed(view{n, now}.clusterFacts())) })
}

// judgement returns how the cluster stands.
func (v view) judgement(facts *diagnose.Node) status.Judgement {
	own := arbiter.Report{Node: v.n.cfg.Name, Clock: v.now.UnixMilli(), Disk: v.n.disk, Ranks: true}
	for i, c := range v.n.inOrder() {
		own.Claims = append(own.Claims, c.at(v.now).report())
		if h := &facts.Holdings[i]; h.Holder != "" && v.n.keeper.Needed() { // in plain VRRP other nodes are not known
			h.NoSpare = c.at(v.now).noSpare(h.Holder)
		}
	}
	return diagnose.Cluster(facts, own)
}

// localFacts returns the facts that diagnose.Local needs. It is called for each report, so it leaves out what takes long.
func (v view) localFacts() *diagnose.Node {
	n, k := v.n, v.n.keeper
	f := &diagnose.Node{
		Name: n.cfg.Name, Mode: n.cfg.Mode, ModeInWords: n.cfg.Mode.InWords(), Uptime: v.now.Sub(n.started), Layout: n.reports.layout,
		Standby: n.kept.Standby, LedgerError: n.fencings.unwritten, Watchdog: v.watchdog(),
	}
	if _, failed := n.rehearsed(v.now); failed.Link || failed.Why != "" && slices.ContainsFunc(n.inOrder(), func(c *claim) bool { return c.is(Idle) }) {
		f.Rehearsal = failed
	}
	outside, names := k.Outside(v.now), slices.Concat(n.peers.nodes, n.peers.witnesses)
	f.Peers = make([]diagnose.Peer, 0, len(names))
	for _, name := range names {
		p := n.peers.by[name]
		h := status.Heard{Report: p.report, AgeMS: status.Age(v.now, p.seen), Fresh: v.hears(p), Mismatch: v.mismatch(p)}
		h.Report.Node = name // it may never have reported
		f.Peers = append(f.Peers, diagnose.Peer{
			Heard: h, Name: name, Witness: p.witness, Stranger: k.IsStranger(v.now, name), Outside: slices.Contains(outside, name),
			Renews: v.renews(p), Relayed: v.now.Sub(later(p.direct, n.started)) > pathLostAfter, ClaimOf: p.named,
		})
	}
	f.Sources(k, v.now)
	for _, c := range n.inOrder() {
		if is := c.at(v.now).claimFacts(); !is.Healthy() {
			f.Claims = append(f.Claims, is)
		}
	}
	return f
}

// clusterFacts returns localFacts with the members and the holders.
func (v view) clusterFacts() *diagnose.Node {
	f, k := v.localFacts(), v.n.keeper
	f.Wait, f.AgreedBefore, f.Excluded, f.Unlisted = cmp.Or(k.StartWait(), k.Wait(v.now)), k.AgreedBefore(), k.Exclusion(), v.unlisted()
	if k.Needed() {
		f.Agreed, _ = k.Members()
		f.MembersError, _ = k.MembersTrouble()
	}
	differ := slices.ContainsFunc(f.Peers, func(p diagnose.Peer) bool { return p.Report.Layout != "" && p.Report.Layout != f.Layout })
	f.Holdings = make([]diagnose.Holding, 0, len(v.n.claims))
	for _, c := range v.n.inOrder() {
		h := c.at(v.now).holdingFacts()
		if differ {
			h.Addresses, h.Services = c.cfg.addresses(), c.cfg.services()
		}
		f.Holdings = append(f.Holdings, h)
	}
	return f
}

// hears reports whether the peer was heard lately, even if it said goodbye.
func (v view) hears(p *peer) bool { return !p.seen.IsZero() && v.now.Sub(p.seen) <= v.n.keeper.Fresh() }

// renews reports whether a node that is not heard renews at the witness.
func (v view) renews(p *peer) bool {
	beat, known := v.n.keeper.Beat(p.name)
	since := beat.After(p.seen.Add(2 * reportEvery)) // a node that has died may have renewed just after its last report
	return known && since && !v.hears(p) && !p.report.Leaving && v.now.Sub(beat) < v.n.cfg.Timing.Wait
}

func (s sight) claimFacts() diagnose.Claim {
	c := diagnose.Claim{Name: s.cfg.Name, Conflicts: stations(s), Services: s.serviceFacts()}
	if len(c.Conflicts) > 0 {
		c.Rival = outsider(s)
	}
	if f := s.n.fencings.open[c.Name]; f != nil {
		c.Fencing, c.Rescuable, c.CutOff = &f.record, rescuable(s), s.n.outOfReach(s.now) != ""
		c.Manual = f.ban.Until.IsZero()
	}
	for _, in := range s.instances {
		if refused := in.machine.Refused(); len(refused) > 0 && c.Discarded == nil && !s.is(Held) && hearing(s.now, s.instances) == nil {
			if holder, _ := s.holder(); holder != "" {
				c.Discarded = &refused[0]
			}
		}
		var checks []diagnose.Check
		for _, t := range in.cfg.Tracks {
			if value, known := s.n.tracked[t.Tracker]; (known || t.Kind == Interface) && t.lowers(value) {
				checks = append(checks, diagnose.Check{ID: t.String(), Name: t.Name, Effect: t.inWords(value), Bonus: s.n.downByDesign(t)})
			}
		}
		if in.fault.Code != "" || checks != nil {
			c.Instances = append(c.Instances, diagnose.Instance{Name: in.name(), Fault: in.fault, Checks: checks})
		}
	}
	return c
}

func (s sight) holdingFacts() diagnose.Holding {
	h := diagnose.Holding{
		Name: s.cfg.Name, Guarded: s.cfg.Guarded || s.cfg.GuardedAlways, OtherName: s.elsewhereNamed(),
		Forced: s.is(Held) && s.n.keeper.Needed() && s.permission.Vouched(s.now), AdvertsOnly: s.is(Idle) && s.keepalived() && !s.early(s.hollowFrom()),
	}
	h.Holder, _ = s.holder()
	h.FutileChecks = s.futileChecks()
	if m := hearing(s.now, s.instances); m != nil && h.Holder == m.MasterAddr().String() {
		h.Advertiser, _ = stationed(s, m.MasterAddr())
	}
	lost := func(in *instance) bool {
		m := in.machine
		return m.State() == vrrp.StateBackup && s.now.Sub(later(m.MasterHeard(), m.Since())) > max(pathLostAfter, 2*m.MasterDownInterval()) && len(m.Refused()) == 0
	}
	if t := s.n.history.tenures[h.Name]; t != nil && t.gone.IsZero() && s.now.Sub(t.from) > pathLostAfter && slices.ContainsFunc(s.instances, lost) && !s.unprepared() {
		in := s.instances[slices.IndexFunc(s.instances, lost)]
		h.AdvertsLost, h.LostIn, h.LostOn = t.holder, in.name(), in.cfg.Interface
	}
	if h.Holder == "" {
		h.Vacancy = &diagnose.Vacancy{Barred: s.barred(), Needs: s.needs(), Rescuable: rescuable(s)}
		anotherWould := s.peerRanking().AnyWilling() && len(s.n.keeper.AgreedBefore().List) == 0
		h.Vacancy.Able = h.Vacancy.Barred.Code == "" || anotherWould
	}
	return h
}

// rescuable reports whether `solovip take` would have this node take the claim, and nothing else would: all who could give it permission
// are silent, or on_isolation hold keeps it from taking.
func rescuable(s sight) bool {
	isolated := s.n.cfg.Mode.ByEvidence() && s.n.cfg.Isolation == arbiter.IsolationHold &&
		s.verdict.Do == arbiter.Refuse && s.verdict.Peer == "" && len(s.n.peers.unheard(s.now, s.n.keeper.Fresh())) > 0
	if holder, _ := s.holder(); holder != "" || !s.is(Idle) || !s.orphaned() && !isolated {
		return false
	}
	why := s.unable().Code
	station, _ := s.link.Stands(s.now)
	banned := why == arbiter.ReasonFenced && s.n.fencings.open[s.cfg.Name].record.Result == fencing.Done
	return (why == "" || banned) && station != arbiter.Yes && s.n.keeper.Stranger(s.now) == "" && (view{s.n, s.now}).runsOtherRelease() == nil
}

// noSpare says why no node would take the claim over from its holder, or returns the zero Reason.
func (s sight) noSpare(holder string) arbiter.Reason {
	next := s.ranking().Without(holder)
	for _, n := range next.Nodes {
		renews := n.Unreachable && view{s.n, s.now}.renews(s.n.peers.by[n.Name]) // a lease needs no mesh
		if n.Barred.Code == "" || n.LastResort || renews {
			return arbiter.Reason{}
		}
	}
	switch self := s.n.cfg.Name; {
	case len(next.Nodes) == 0:
		return arbiter.Because(arbiter.ReasonOther, "there is no other node")
	case holder == self:
		return s.cannotTake(next.Nodes[0].Name)
	default:
		why := next.Of(self).Barred
		return arbiter.Because(why.Code, readiness.About(self, why.Text))
	}
}
