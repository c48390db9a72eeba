package node

import (
	"cmp"
	"maps"
	"time"

	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// Snapshot returns the state of the node for the status.
func (n *Node) Snapshot(now time.Time) status.Snapshot { return view{n, now}.snapshot() }

// Masters returns the instances that are in state MASTER and whose claims are held.
func Masters(n *Node) []string {
	all := []string{}
	for _, c := range n.inOrder() {
		for _, in := range c.instances {
			if c.is(Held) && in.machine.State() == vrrp.StateMaster {
				all = append(all, in.name())
			}
		}
	}
	return all
}

// view is the state of the node at one instant.
type view struct {
	n   *Node
	now time.Time
}

func (v view) snapshot() status.Snapshot {
	s := status.Snapshot{
		Node: v.n.cfg.Name, Mode: v.n.cfg.Mode.String(), ModeInWords: v.n.cfg.Mode.InWords(),
		UptimeMS: status.Age(v.now, v.n.started), Stopping: v.n.stopping, Standby: v.n.kept.Standby, LedgerError: v.n.fencings.unwritten,
		Watchdog: v.watchdog(), Peers: []status.Peer{}, Claims: []status.Claim{},
		Fencings: maps.Clone(v.n.fencings.counts),
	}
	v.n.keeper.Show(v.now, &s)
	for _, names := range [][]string{v.n.peers.nodes, v.n.peers.witnesses} {
		for _, name := range names {
			s.Peers = append(s.Peers, v.peer(v.n.peers.by[name]))
		}
	}
	var unserved wording.Phrase
	for _, c := range v.n.inOrder() {
		shown, f := v.claim(c), c.at(v.now).forecast()
		next := f.candidates()
		f.show(&shown, next)
		failover := f.failover(next)
		s.Claims, unserved = append(s.Claims, shown), cmp.Or(unserved, f.stopCosts(next))
		if len(v.n.peers.by) > 0 && !v.unlisted() {
			s.Failover = s.Failover.Worse(failover)
		}
	}
	s.Members = v.members()
	if len(s.Peers) > 0 {
		s.Formats = Formats(v.n)
	}
	facts := v.clusterFacts()
	facts.Failover = s.Failover
	s.Judgement = v.judgement(facts)
	s.Stop = status.StopOf(s.Node, facts.Heard(), s.Judgement)
	if !unserved.IsZero() {
		s.Stop = &status.Stop{Why: unserved.String()}
	}
	return s
}

func (v view) peer(p *peer) status.Peer {
	s := status.Peer{
		Name: p.name, Witness: p.witness, Alive: p.alive.String(), Path: p.path.String(), Relayed: p.path.Via != "",
		AgeMS: status.Age(v.now, p.seen), DirectMS: status.Age(v.now, p.direct), BeatMS: -1, Claims: p.report.Claims,
	}
	if !p.seen.IsZero() {
		s.Mode, s.Version = p.report.Mode.String(), p.report.Version
		if s.Heard = p.heard(v.now, v.n.keeper.Fresh()); s.Heard {
			s.Alerted = p.report.Alerted
		}
	}
	if at, ok := v.n.keeper.Beat(p.name); ok && !p.witness {
		s.BeatMS = status.Age(v.now, at)
	}
	return s
}

func (v view) claim(c *claim) status.Claim {
	at := c.at(v.now)
	situation := at.situation()
	s := status.Claim{
		Name: c.cfg.Name, State: c.state().String(), Phase: c.phase.is().String(), SinceMS: status.Age(v.now, shownSince(c)),
		Token: c.permission.Known(), Priority: c.priority(), Why: situation.Why(), RemainingMS: -1,
		VIPs: c.cfg.vips(), Fenced: v.fenced(c.cfg.Name), Evidence: at.inWords(), Needs: situation.Needs().Text,
	}
	holder, by := at.holder()
	s.Holder = holder
	s.HolderBy = by.String()
	s.HolderMS = v.heldFor(c, s.Holder)
	if c.is(Held) {
		s.Token = c.token
		s.Permission = c.verdict.Why
		if !c.verdict.Until.IsZero() {
			s.RemainingMS = c.verdict.Until.Sub(v.now).Milliseconds()
		}
	}
	s.Conflicts = c.link.status(v.now)
	s.Checks = at.shownChecks()
	s.Services = at.servicesOf()
	for _, in := range c.instances {
		s.Instances = append(s.Instances, status.Instance{
			Name: in.name(), State: in.machine.State().String(), VRID: uint8(in.cfg.VRRP.VRID),
			Priority: in.machine.Priority(), Configured: in.cfg.VRRP.Priority, Weights: wording.Weights(v.n.tracked, in.trackers),
			SinceMS: status.Age(v.now, in.machine.Since()), Fault: in.fault.Text, Adverts: adverts(in.machine.Counters()),
		})
	}
	return s
}

// heldFor returns for how long the holder has had the claim, in milliseconds; -1: it does not say.
func (v view) heldFor(c *claim, holder string) int64 {
	if c.is(Held) {
		return status.Age(v.now, shownSince(c))
	}
	if p := v.n.peers.by[holder]; p != nil {
		if r, known := p.report.Claim(c.cfg.Name); known {
			return status.Heard{Report: p.report, AgeMS: status.Age(v.now, p.seen)}.HoldsFor(r)
		}
	}
	return -1
}

func adverts(c vrrp.Counters) status.Adverts {
	s := status.Adverts{Sent: c.Sent, Received: c.Received, Mastered: c.BecameMaster}
	for _, cause := range vrrp.Causes() {
		s.Discarded += c.Discarded(cause)
	}
	return s
}

func (v view) members() *status.Members {
	if !v.n.keeper.Needed() {
		return nil
	}
	members, _ := v.n.keeper.Members()
	s := &status.Members{Epoch: members.Epoch}
	s.Trouble, s.Refused = v.n.keeper.MembersTrouble()
	for _, m := range members.List {
		s.List = append(s.List, status.Member{Name: m.Name, Address: m.Address.String(), Witness: m.Witness})
	}
	return s
}

func (v view) fenced(claim string) *status.Fenced {
	f := v.n.fencings.open[claim]
	if f == nil {
		return nil
	}
	s := &status.Fenced{
		ID: f.record.ID, Cause: f.record.Cause, Why: f.record.Why, Result: f.record.Result,
		SinceMS: status.Age(v.now, f.record.Began), RemainingMS: -1, WaitsFor: f.ban.Waits(),
	}
	if !f.ban.Until.IsZero() {
		s.RemainingMS = max(0, f.ban.Until.Sub(v.now).Milliseconds())
	}
	if f.record.Result != fencing.Done {
		s.WaitsFor = wording.AwaitsRelease.String()
	}
	return s
}

func (v view) watchdog() *status.Watchdog {
	w := &v.n.watchdog
	if v.n.cfg.Watchdog == WatchdogOff {
		return nil
	}
	return &status.Watchdog{
		Mode: v.n.cfg.Watchdog.String(), TimeoutMS: w.Timeout().Milliseconds(), PettedMS: status.Age(v.now, w.Petted()),
		Trouble: v.n.watchdogTrouble().String(),
	}
}

// MasterPriorities returns, by instance, the priority in the last advert of a master that it has heard.
func MasterPriorities(n *Node) map[string]uint8 {
	all := map[string]uint8{}
	for _, c := range n.claims {
		for _, in := range c.instances {
			if !in.machine.MasterHeard().IsZero() {
				all[in.name()] = in.machine.MasterPriority()
			}
		}
	}
	return all
}

// Counters returns the counters of each instance since its start, by instance name.
func (n *Node) Counters() map[string]vrrp.Counters {
	all := map[string]vrrp.Counters{}
	for _, c := range n.claims {
		for _, in := range c.instances {
			all[in.name()] = in.machine.Counters()
		}
	}
	return all
}

// unlisted reports whether the members have agreed on a list without this node.
func (v view) unlisted() bool {
	if !v.n.keeper.Needed() {
		return false
	}
	members, _ := v.n.keeper.Members()
	_, listed := members.Member(v.n.cfg.Name)
	return members.Epoch > 0 && !listed
}
