package node

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/tracking"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// instance is a VRRP instance of a claim: its state machine, and its faults on this host.
type instance struct {
	claim    *claim
	cfg      InstanceConfig
	trackers tracking.Instance
	machine  *vrrp.Machine
	former   time.Time      // when the master before the present one was last heard
	preempts bool           // it wants to be master although a live master of lower priority was heard
	mute     arbiter.Reason // why its adverts cannot be sent or heard; zero: they can
	fault    arbiter.Reason // why it may not be master; zero: it may
	left     time.Time      // when it last said goodbye
	apart    bool           // the present Step adds it to its group or takes it out: its changes of state are not those of the group
	role     role

	listening listening

	advert Action // the last SendAdvert: the next one is usually the same, and then needs no memory
}

// newInstance returns an instance in INIT. The error names it.
func newInstance(c *claim, cfg InstanceConfig) (*instance, error) {
	cfg.VRRP.ByPermission = c.n.cfg.Mode.Consults()
	m, err := vrrp.New(cfg.VRRP)
	in := &instance{claim: c, cfg: cfg, trackers: cfg.trackers(), machine: m, mute: cfg.muted(Speaks{Why: cfg.Mute})}
	if err == nil {
		c.n.pending.expect(in)
	}
	return in, err
}

func (in *instance) name() string { return in.cfg.VRRP.Name }

// begin starts the machine. If the claim has a fault it starts in FAULT, so that notify scripts do not see a BACKUP
// first.
func (in *instance) begin(now time.Time, start vrrp.Start) {
	in.listening.since = now
	if in.role == standIn {
		return
	}
	for _, o := range in.claim.instances {
		if o.fault.Code != "" {
			in.drive(now, vrrp.SetFault{Fault: true, Why: o.fault.Text})
			break
		}
	}
	in.drive(now, start)
}

// drive passes an event to the machine and turns the machine's actions into actions of the node.
func (in *instance) drive(now time.Time, ev vrrp.Event) {
	c, n := in.claim, in.claim.n
	for _, a := range in.machine.Step(now, ev) {
		_, sends := a.(vrrp.Send)
		if !sends && !in.stillWaits(a) {
			c.turn.rest.is = false
		}
		switch a := a.(type) {
		case vrrp.Send:
			// During the release another node may hold the claim already. Before that, adverts keep the others
			// waiting.
			if a.Packet.Priority == 0 || !c.is(Releasing) && !lapsed(c, now) {
				in.send(now, a.Packet)
				c.spoke = now
			}
		case vrrp.Announce:
			// A master that is letting go must not announce: if it answered the successor's first advert with
			// gratuitous ARP, it would draw the clients back to this host.
			if c.is(Held) && !lapsed(c, now) {
				n.emit(Announce{Instance: in.name(), Count: a.Count, Elsewhere: a.Elsewhere})
			}
		case vrrp.Want:
			in.preempts = a.Alive
		case vrrp.Unwant:
			in.preempts = false
		case vrrp.Overdue:
			if !n.goesByReports() {
				c.consult(now)
				c.link.probe(now)
			}
		case vrrp.Challenged:
			in.challenged(now, a)
		case vrrp.Outranks:
			c.link.doubt(now)
			if c.is(Held) {
				n.emit(Notify{Name: in.name(), State: vrrp.StateMaster.String() + HeardLower, Priority: in.machine.Priority(), Token: c.token})
			}
		case vrrp.Changed:
			in.changed(now, a)
		case vrrp.Discarded:
			n.emit(Tell{
				Level: Warning, Claim: in.name(), Text: wording.AdvertDiscarded.String(),
				Why: wording.DiscardedFrom(a.Source, a.Why).String(), Often: true,
			})
		}
	}
}

func (in *instance) send(now time.Time, p vrrp.Packet) {
	if p.Priority == vrrp.PriorityLeaving {
		in.left = now
	}
	if last, sent := in.advert.(SendAdvert); !sent || !last.Packet.Equal(p) {
		in.advert = SendAdvert{Instance: in.name(), Packet: p}
	}
	in.claim.n.emit(in.advert)
}

// hear passes an advert to the machine. An advert like the last one changes nothing.
func (in *instance) hear(now time.Time, ev Advert) {
	m := in.machine
	from, priority, patience, at := m.MasterAddr(), m.MasterPriority(), m.MasterDownInterval(), m.MasterHeard()
	in.drive(now, vrrp.Received{Packet: ev.Packet, Source: ev.Source})
	if m.MasterAddr() != from {
		in.former = at
	}
	if m.MasterAddr() != from || m.MasterPriority() != priority || m.MasterDownInterval() != patience {
		in.claim.turn.rest.is = false
	}
}

// changed follows a change of the VRRP state.
func (in *instance) changed(now time.Time, a vrrp.Changed) {
	c, n := in.claim, in.claim.n
	why := a.Why
	if why == vrrp.Granted {
		why = c.verdict.Why
	}
	n.tell(Info, in.name(), wording.StateChange(a.From, a.To), wording.Verbatim(why))
	in.preempts = false
	if a.From == vrrp.StateMaster && c.is(Held) && !in.apart {
		// As the RFC says: a master that outranks this one was heard, or the instance has failed.
		c.letGo(now, releaseReason{why: wording.Verbatim(a.Why), planned: a.To == vrrp.StateBackup}, "")
	}
	if n.silent || n.stopping != (a.To == vrrp.StateInit) {
		// An orderly shutdown is reported as STOP only, without the BACKUP on the way. An instance that a reload ends
		// is not reported at all.
		return
	}
	if a.From == vrrp.StateInit && !n.cfg.Mode.Consults() && !c.cfg.Group && in.cfg.VRRP.StartsAsMaster() && a.To == vrrp.StateBackup {
		return // As in keepalived, its first state is MASTER, which follows at once.
	}
	state := a.To.String()
	if n.stopping {
		state = "STOP"
	}
	n.emit(Notify{Name: in.name(), State: state, Priority: in.machine.Priority(), Token: c.token})
	if c.cfg.Group && c.agreed(a.To) && !in.apart {
		n.emit(Notify{Name: c.cfg.Name, Group: true, State: state, Priority: in.machine.Priority(), Token: c.token})
	}
}

// rival records signs of another holder.
type rival struct {
	told   wording.Phrase // source of the last advert that was logged
	from   netip.Addr     // source of the last advert of a higher priority
	dared  time.Time      // when an advert of a higher priority was last heard while the claim was held
	backed time.Time      // when there was last a sign of another holder that cannot be forged

	removed bool // a node was removed that had never been heard, and the adverts that arrive may be its own
}

// dares reports whether a higher priority was heard lately.
func (r *rival) dares(now time.Time) bool { return !r.dared.IsZero() && now.Sub(r.dared) < daredFor }

// hear notes the time if there is a sign of another holder that cannot be forged.
func (r *rival) hear(now time.Time, in arbiter.Input) {
	if backed(in) {
		r.backed = now
	}
}

// backed reports whether there is such a sign.
func backed(in arbiter.Input) bool {
	return in.Bound.Node != "" || in.Lease.State == arbiter.LeaseWaiting && in.Lease.Theirs != 0 ||
		slices.ContainsFunc(in.Peers, func(p arbiter.Peer) bool { return p.Holds == arbiter.Yes })
}

// challenged handles an advert of a higher priority in a mode with a cluster: this node asks the peers, and does not
// step down for the advert alone.
func (in *instance) challenged(now time.Time, a vrrp.Challenged) {
	c, n := in.claim, in.claim.n
	c.rival.dared, c.rival.from = now, a.Source
	c.link.doubt(now)
	if now.Sub(c.asking.at) < retryEvery {
		return
	}
	if from := wording.AdvertFrom(a.Source, a.Packet.Priority); from != c.rival.told {
		n.tell(Warning, in.name(), wording.HigherAdvert, wording.AskingPeers(from))
		c.rival.told = from
	}
	c.consult(now)
	if n.cfg.Mode.ByEvidence() {
		c.link.probe(now)
	}
}

// speaks notes whether the instance can send and hear adverts, and its source address.
func (in *instance) speaks(now time.Time, ev Speaks) {
	in.mute = in.cfg.muted(ev)
	if ev.Source.IsValid() && ev.Source != in.cfg.Address {
		in.cfg.Address, in.cfg.VRRP.Source = ev.Source, ev.Source
		in.machine.Tune(now, in.cfg.VRRP)
		if in == in.claim.instances[0] {
			in.claim.address = ev.Source.String()
		}
	}
}

// muted returns the fault of an instance that cannot send or hear adverts, or the zero Reason.
func (in InstanceConfig) muted(ev Speaks) arbiter.Reason {
	if ev.Why == "" || ev.Blocked || in.Interface == "" {
		return arbiter.Because(arbiter.ReasonOther, ev.Why)
	}
	return arbiter.Reason{Code: arbiter.ReasonInterface, Subject: in.Interface, Text: ev.Why}
}

// adjust applies the result of the trackers: a priority, and perhaps a fault.
func (in *instance) adjust(now time.Time, priority uint8, fault arbiter.Reason) {
	in.fault = cmp.Or(in.mute, fault)
	in.noteDeafness(now)
	if priority == in.machine.Priority() || fault.Code != "" { // at fault the priority stays, as in keepalived
		return
	}
	in.drive(now, vrrp.SetPriority{Priority: priority})
	if state := in.machine.State(); state == vrrp.StateMaster || state == vrrp.StateBackup {
		in.claim.n.emit(Notify{Name: in.name(), State: state.String() + PriorityChanged, Priority: in.machine.Priority(), Token: in.claim.token})
	}
}
