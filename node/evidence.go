package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/tracking"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// evidence returns everything that is known about the claim at this instant.
func (s sight) evidence() arbiter.Input {
	return s.complete(s.peers())
}

// peers returns what is known of each other node about the claim.
func (s sight) peers() []arbiter.Peer {
	all := make([]arbiter.Peer, 0, len(s.n.peers.nodes))
	for _, name := range s.n.peers.nodes {
		all = append(all, s.peer(s.n.peers.by[name]))
	}
	return all
}

// complete returns all evidence, given the part about the peers.
func (s sight) complete(peers []arbiter.Peer) arbiter.Input {
	barred := s.barred()
	in := arbiter.Input{
		Now:        s.now,
		Mode:       s.n.cfg.Mode,
		Holding:    s.is(Adding, Held),
		Barred:     barred.Text,
		BarredCode: barred.Code,
		Token:      s.token,
		Priority:   s.priority(),
		Address:    s.address,
		Isolation:  s.n.cfg.Isolation,
		Reference:  arbiter.Yes,
		Peers:      peers,
	}
	if s.n.cfg.Reference {
		in.Reference = s.n.reference.answer(s.now, s.n.keeper.Fresh())
	}
	granted := s.permission.Grant(s.now)
	in.Until, in.By = granted.Until, granted.By
	in.Vouched = s.permission.Vouched(s.now)
	in.Dared = s.rival.dares(s.now)
	in.Lease, in.Bound = s.permission.Record(s.now).Lease, s.permission.Bound(s.now)
	if s.n.cfg.Isolation == arbiter.IsolationFence {
		in.Off = s.off(peers)
		in.Advertised = hearing(s.now, s.instances) != nil
	}
	in.ARP, in.ARPFrom = s.link.Stands(s.now)
	in.Unheard = slices.ContainsFunc(s.instances, s.unheard)
	if names := s.n.keeper.Outside(s.now); len(names) > 0 {
		in.Outside, in.ARP, in.ARPFrom = s.link.outside(s.now, names)
	}
	in.Unmet = s.link.unmet(s.now)
	if in.Unmet != "" {
		var from string
		in.Unclaimed, from = s.link.unclaimed(s.now)
		in.ARPFrom = cmp.Or(in.ARPFrom, from)
	}
	in.Want = s.want(in)
	return in
}

// lateFor is how late the first adverts may be: a switch may block a new port for 30 s, a firewall that is started
// last for longer. After that, another device that answers for the address does not keep this node from taking it, as
// with keepalived.
const lateFor = time.Minute

// unheard reports whether an instance in plain VRRP with nopreempt has heard no advert since it began to listen.
func (s sight) unheard(in *instance) bool {
	m := in.machine
	return !s.n.cfg.Mode.Consults() && !in.cfg.VRRP.Preempt && m.State() == vrrp.StateBackup &&
		m.MasterHeard().Before(m.Since()) && s.early(m.Since().Add(lateFor))
}

// barred says why this node may not hold the claim, whatever the others say; zero: it may.
func (s sight) barred() arbiter.Reason {
	if why := s.unable(); why.Code != "" {
		return why
	}
	if why := s.elsewhereNamed(); !why.IsZero() {
		return why.Reason(arbiter.ReasonOther)
	}
	// Who is heard says what it holds, and the operator says that the others are off. So a claim for which there is an
	// operator's word does not wait for promises that a disk has lost.
	why := s.n.keeper.Bar(s.now, s.is(Held) || s.permission.Vouched(s.now))
	if why.Manual() { // the keeper speaks for all claims, so its advice has a placeholder for the name
		why.Text = wording.ForClaim(why.Text, s.cfg.Name)
	}
	return why
}

// unable says why this node itself cannot hold the claim; zero: it can.
func (s claimView) unable() arbiter.Reason {
	if why := s.hindrance(); why.Code != "" {
		return why
	}
	return s.unfit()
}

// hindrance is the part of unable that holds even if no other node would take the claim.
func (s claimView) hindrance() arbiter.Reason {
	switch {
	case s.n.stopping:
		return wording.DaemonStops.Reason(arbiter.ReasonStopping)
	case s.n.kept.Standby && !s.waitsToRelease():
		return wording.InStandby.Reason(arbiter.ReasonManual)
	case s.replaced && !lends(s.claim) && spent(s.claim):
		return wording.InstancesMovedAway.Reason(arbiter.ReasonOther)
	case s.replaced && !lends(s.claim):
		return wording.ChangedByReload.Reason(arbiter.ReasonOther)
	case s.n.disk != "" && s.is(Idle): // a held claim needs no new token
		return wording.StateNotStored(s.n.disk).Reason(arbiter.ReasonOther)
	}
	if why := s.n.watchdogBar(); !why.IsZero() {
		return why.Reason(arbiter.ReasonOther)
	}
	for _, in := range s.instances {
		if in.fault.Code != "" && in.role != departed {
			return in.fault
		}
		if in.role == standIn && moving(in) == nil && s.is(Idle) {
			return wording.InstanceStillReleasing(in.name()).Reason(arbiter.ReasonOther)
		}
	}
	if s.early(s.yielded.until) {
		return s.yielded.why
	}
	if id, awaited := s.awaitedTracker(); awaited {
		return wording.NoResultYet(id).Reason(arbiter.ReasonOther)
	}
	if why := s.n.fencings.bans(s.cfg.Name); !why.IsZero() {
		return why.Reason(arbiter.ReasonFenced)
	}
	if s.cfg.Guarded && !s.is(Held) && !s.services.pause.holder && s.early(s.services.PausedUntil) {
		return wording.PausedHere(shellword.Quote(s.cfg.Name)).Reason(arbiter.ReasonManual)
	}
	return s.services.succession.bars(s)
}

// peer returns what is known of a peer about the claim, from its latest report, or from its answer if that is newer.
func (s sight) peer(p *peer) arbiter.Peer {
	e := arbiter.Peer{Name: p.name, Path: p.path}
	cr, ok := p.report.Claim(s.cfg.Name)
	seen, left, holds, token := p.seen, p.report.Leaving, ok && cr.Holds, cr.Token
	if a := s.asking.answers[p.name]; a.at.After(seen) {
		seen, left, holds, token, e.Path = a.at, false, a.yes, a.token, a.path
		e.Takes = a.takes && s.early(a.at.Add(s.n.keeper.Fresh())) // after that it may have died during the take
	}
	if o := s.offer; holds && o.toThis && o.from == p.name && o.token == token && s.early(o.at.Add(offerFor)) {
		holds = false // the message that this token is released has overtaken the report or the answer
	}
	if !seen.IsZero() {
		e.Age = s.now.Sub(seen)
	}
	fresh := !seen.IsZero() && e.Age <= s.n.keeper.Fresh() && !left
	asked := !s.asking.since.IsZero() && s.now.Sub(s.asking.since) > askFor
	switch {
	case fresh, p.alive == arbiter.Yes && !asked:
		e.Alive = arbiter.Yes
	case left, p.alive == arbiter.No, asked, seen.IsZero() && s.givesUpOnUnmet():
		e.Alive = arbiter.No
	}
	if ok {
		e.Token, e.Priority, e.Address = cr.Token, cr.Priority, cr.Address
	}
	e.Stopping = s.awaitsStopOf(p)
	switch {
	case left:
		e.Holds = arbiter.No
	case fresh && holds:
		if over := s.permission.Outlived(s.now, seen, p.report.Wait); over.IsZero() || s.early(over) {
			e.Holds = arbiter.Yes
		}
	case fresh:
		e.Holds = arbiter.No
	}
	return e
}

// givesUpOnUnmet reports whether a peer that the mesh has not reached since the start counts as unreachable, like one that it has lost.
// Otherwise a new pair would wait askFor when its second node stops keepalived. No node is switched off on this evidence.
func (s sight) givesUpOnUnmet() bool {
	takesWhenIsolated := s.n.cfg.Mode.ByEvidence() && s.n.cfg.Isolation == arbiter.IsolationClaim
	return takesWhenIsolated && s.now.Sub(s.n.started) > meetWithin
}

// want says whether this node would like to have the claim, and why.
func (s sight) want(in arbiter.Input) arbiter.Want {
	if s.is(Idle, Storing) && inherits(s.claim) {
		return arbiter.WantOffered
	}
	if !s.agreed(vrrp.StateBackup) {
		return arbiter.WantNone
	}
	if s.permission.Vouched(s.now) || s.vacated(in.Lease) {
		return arbiter.WantOffered
	}
	want := arbiter.WantNone
	byAdverts := false
	for _, in := range s.instances {
		switch {
		case !in.machine.Wants() && !s.n.cfg.Mode.Consults():
			return arbiter.WantNone // as in keepalived: the adverts of one instance show that the group has a master
		case !in.machine.Wants():
		case in.preempts:
			byAdverts = true
		default:
			want = arbiter.WantVacant
		}
	}
	outranks := (byAdverts && want == arbiter.WantNone) || s.outranksByReports()
	if outranks && !s.lasts(s.failbackWait()) {
		want = arbiter.WantPreempt
	}
	if want < arbiter.WantVacant && !backed(in) && s.hollow() {
		return arbiter.WantVacant
	}
	return want
}

// hollow reports whether adverts are the only sign of a holder. Anybody on the link can forge them, but not a
// member's report, the witness's records or this node's own promise.
func (s sight) hollow() bool {
	if !s.n.cfg.Mode.Consults() || s.early(s.hollowFrom()) {
		return false
	}
	return !s.keepalived()
}

// hollowFrom returns the instant from which adverts alone do not count: one master-down interval, by this node's own
// configuration, after the last sign of a holder that cannot be forged.
func (c *claim) hollowFrom() time.Time {
	var from time.Time
	for _, in := range c.instances {
		v := in.cfg.VRRP
		wait := vrrp.MasterDownInterval(v.Version, v.Priority, v.AdvertInterval, v.DownAdverts)
		from = later(from, later(c.rival.backed, in.machine.Since()).Add(wait))
	}
	return from
}

// vacated reports whether the last holder has let go: it said so, or its lease or promise has run out. Waiting for
// VRRP's timers as well would only make the outage longer.
func (s sight) vacated(lease arbiter.Lease) bool {
	if s.offered(s.now) || lease.State == arbiter.LeaseMine {
		return true // even if this node has just given the claim away: it has come back
	}
	if !s.givenAt.IsZero() && s.now.Sub(s.givenAt) < offerFor {
		return false // another node is about to take it
	}
	chosenAt := later(s.offer.at, s.retakenAt) // the witness may show a handover before the offer arrives
	if lease.Holder == s.n.cfg.Name && lease.Token == s.permission.Known() && !chosenAt.IsZero() && s.now.Sub(chosenAt) < offerFor {
		return true // the only token above the offer's is of this node's own take, which it could not use
	}
	if s.keepalivedMayHold() {
		return false // the old records of a cluster say nothing about a node that runs keepalived now
	}
	if lapsed := s.permission.Lapsed(); !lapsed.IsZero() && !s.early(lapsed) && s.early(lapsed.Add(s.n.cfg.Timing.Wait)) {
		return true // after that, VRRP's timers have run out, too
	}
	return s.isVacant() || (lease.State == arbiter.LeaseFree && lease.Holder != "" && lease.Holder != s.n.cfg.Name)
}

// awaitedTracker returns a tracker that has no result yet and is needed before a take.
func (s claimView) awaitedTracker() (id tracking.ID, awaited bool) {
	if !s.is(Idle) {
		return id, false
	}
	preempts := slices.ContainsFunc(s.instances, func(in *instance) bool { return in.preempts })
	for _, in := range s.instances {
		if id, awaited := s.n.tracked.AwaitedForTake(in.trackers); awaited {
			return id, true
		}
		if id, awaited := s.n.tracked.AwaitedForPreemption(in.trackers); awaited && preempts {
			return id, true
		}
	}
	return id, false
}

// awaitsTracker reports whether there is one.
func (s claimView) awaitsTracker() bool {
	_, awaited := s.awaitedTracker()
	return awaited
}

// wish returns this node's priority for the claim, whether the claim was offered to it, and how many live peers come
// before it.
func (s sight) wish() permission.Wish {
	w := permission.Wish{Priority: s.priority(), Offered: s.offer.toThis && s.offered(s.now) || inherits(s.claim)}
	if s.claim.want != arbiter.WantNone {
		w.Stopping = s.peerThat(func(r arbiter.ClaimReport) bool { return r.Guards && !r.Holds }) != ""
		w.Before = s.ranking().Ahead(s.n.cfg.Name)
		if s.vacancy.awaitsSuccessor(s.now) {
			w.Before++
		}
	}
	return w
}

// holder returns who holds the claim, and the source of that knowledge; empty: nobody is known to.
func (s sight) holder() (name string, by wording.Phrase) {
	if s.is(Held) || s.prepares() {
		return s.n.cfg.Name, wording.ThisNode
	}
	for _, p := range s.peers() {
		if p.Holds == arbiter.Yes {
			return p.Name, wording.KnownByMesh(p.Path, p.Age.Round(time.Millisecond))
		}
	}
	if r := s.permission.Record(s.now); r.Holder != "" && s.now.Sub(r.Renewed) < s.n.cfg.Timing.Wait && !s.denies(r.Holder) {
		return r.Holder, wording.KnownByRecord(r.Source, s.now.Sub(r.Renewed).Round(time.Millisecond))
	}
	if m := hearing(s.now, s.instances); m != nil {
		name, _ := nodeWithAddress(s, m.MasterAddr())
		if p := s.n.peers.by[name]; s.denies(name) && p.seen.After(m.MasterHeard()) {
			return "", wording.Phrase{} // it has let go since its last advert, and its goodbye was lost
		}
		overdue := s.now.Sub(m.MasterHeard()) > m.MasterDownInterval()/2
		if nodes := s.n.peers.nodes; overdue && len(nodes) > 0 && !slices.ContainsFunc(nodes, func(name string) bool { return !s.denies(name) }) {
			return "", wording.Phrase{} // the same, by a node whose adverts had another source than its address in the cluster block
		}
	}
	return s.advertises(s.now)
}

// denies reports whether another node is heard, and says that it does not hold the claim.
func (s sight) denies(name string) bool {
	p := s.n.peers.by[name]
	return p != nil && s.peer(p).Holds == arbiter.No
}

// advertises returns the source of adverts that a holder seems to send. Anybody on the link can forge them.
func (c *claim) advertises(now time.Time) (address string, by wording.Phrase) {
	if m := hearing(now, c.instances); m != nil {
		return m.MasterAddr().String(), wording.KnownByAdvert(now.Sub(m.MasterHeard()).Round(time.Millisecond))
	}
	return "", wording.Phrase{}
}

// hearing returns the first machine of the instances that hears the adverts of a master; nil: none does.
func hearing(now time.Time, instances []*instance) *vrrp.Machine {
	for _, in := range instances {
		m := in.machine
		// Adverts of priority 0 do not count, nor those heard before this node was master itself.
		listens := m.State() == vrrp.StateBackup || m.State() == vrrp.StateFault
		speaks := listens && m.MasterPriority() != 0 && !m.MasterHeard().Before(m.Since())
		if speaks && now.Sub(m.MasterHeard()) < m.MasterDownInterval() {
			return m
		}
	}
	return nil
}
