package node

import (
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/pacing"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// claim is the state of one claim on this node. State that matters in one phase only is in that phase.
type claim struct {
	n         *Node
	cfg       ClaimConfig
	instances []*instance
	address   string // of the first instance; breaks ties of priorities
	replaced  bool   // a reload has removed or changed it

	turn turn                // when it is due again
	said arbiter.ClaimReport // what the last report said of it

	recorded ownService // what the history last said of it

	phase      phase
	since      time.Time // start of the present phase
	permission *permission.Claim
	token      arbiter.Token // with which it is held
	verdict    arbiter.Verdict
	want       arbiter.Want // why this node would take it
	lifetime

	services services
	asking   asking
	moves
	rival rival
	link  link

	yielded yielded
	lack    string // see Lacking

	endingByKill []string // see UnitsSurveyed
}

// lifetime says until when this host answers for the claim even if the daemon dies, and for which addresses.
type lifetime struct {
	sharing sharing
	armed   time.Time // deadline of the gate
	extend  time.Time // when the lifetimes of the addresses are extended next
	spoke   time.Time // when the last advert was sent
}

// moves are the ways of a claim from one node to another.
type moves struct {
	request request
	slot    pacing.Slot
	offer   offer
	givenAt time.Time // when this node last let go of the claim in favour of another node
	vacancy vacancy

	retakenAt  time.Time // when this node last had permission, but needed a higher token
	preemption preemption
	damping    damping.Record
}

// yielded is why this node leaves a claim to a member outside the cluster for a while.
type yielded struct {
	why   arbiter.Reason
	until time.Time
}

func (n *Node) newClaim(cfg ClaimConfig) (*claim, error) {
	c := &claim{n: n, cfg: cfg, address: cfg.address(), turn: turn{place: -1}, since: n.started, phase: &idle{}, asking: asking{answers: map[string]answer{}}}
	c.services.c, c.services.roles.c, c.services.succession.c, c.link.c = c, c, c, c
	for _, ic := range cfg.Instances {
		in, err := newInstance(c, ic)
		if err != nil {
			return nil, err
		}
		c.instances = append(c.instances, in)
	}
	c.permission = n.keeper.Begin(cfg.Name)
	c.permission.Guards(c.stopTime())
	c.permission.Consists(cfg.things())
	return c, nil
}

// Same reports whether the claim can stay held through a reload from c to other: everything in which they differ can
// change while it is held. A sync group has to keep one of its instances. Guards may be added, but not removed.
func (c ClaimConfig) Same(other ClaimConfig) bool {
	if c.Group && other.Group {
		if c.Instances, other.Instances = c.shared(other), other.shared(c); len(c.Instances) == 0 {
			return false
		}
	}
	if len(c.GuardVersions) < len(other.GuardVersions) && inOrder(c.GuardVersions, other.GuardVersions) {
		c.Guarded, c.GuardedAlways, c.Services, c.Guards, c.GuardVersions = other.Guarded, other.GuardedAlways, other.Services, other.Guards, other.GuardVersions
		c.Stateful = other.Stateful
	}
	return reflect.DeepEqual(c.fixed(), other.fixed())
}

// inOrder reports whether all has each of some, in the same order.
func inOrder(some, all []string) bool {
	return slices.Equal(some, slices.DeleteFunc(slices.Clone(all), func(one string) bool { return !slices.Contains(some, one) }))
}

// fixed returns the part of c that cannot change while the claim is held.
func (c ClaimConfig) fixed() ClaimConfig {
	c.GuardTries, c.GuardLimit, c.GuardKill, c.GuardLate, c.Overlap, c.GuardTimed = 0, 0, 0, 0, false, false
	c.Checks, c.UnitWaits = nil, nil
	c.Instances = slices.Clone(c.Instances)
	for i, in := range c.Instances {
		c.Instances[i] = in.fixed()
	}
	return c
}

func (in InstanceConfig) fixed() InstanceConfig {
	in.VRRP = in.VRRP.Fixed()
	in.VRRP.ByPermission = false // follows from the mode
	in.Tracks, in.Beside, in.Unheld = nil, nil, nil
	in.Address, in.Mute = netip.Addr{}, "" // properties of the host, not of the configuration
	return in
}

// guardLimit returns how long the services that run only where the claim is held take to stop; 0: there are none.
func (c ClaimConfig) guardLimit() time.Duration {
	if !c.Guarded {
		return 0
	}
	return c.GuardLimit + c.GuardLate
}

func (c ClaimConfig) address() string {
	if len(c.Instances) == 0 || !c.Instances[0].Address.IsValid() {
		return ""
	}
	return c.Instances[0].Address.String()
}

// tune applies a reloaded configuration to a claim that stays held. The daemon compares the host with the new
// settings when it gets AddAddresses, so that is made due now.
func (c *claim) tune(now time.Time, cfg ClaimConfig) {
	if regroup(now, c, cfg) != nil {
		c.replaced = true // replaceClaims tells why the new settings cannot be used
		return
	}
	if c.is(Leaving) { // it will not add them any more, so no peer has to make way
		c.sharing.without = append(c.sharing.without, left(cfg.addresses(), c.cfg.addresses())...)
	}
	c.sharing.granted = left(c.sharing.granted, left(c.cfg.addresses(), cfg.addresses())) // the next renewal drops a removed address
	if c.holds() {
		c.sharing.reload(c.cfg.addresses(), cfg.addresses())
		c.permission.Has(now, cfg.things()) // new addresses wait for the witness
	}
	c.services.tune(now, cfg)
	c.cfg = cfg
	c.permission.Guards(c.stopTime())
	c.permission.Consists(cfg.things())
	if c.is(Leaving) && len(c.sharing.removed) > 0 {
		// The permission has to go on covering the removed addresses until they are off. A held claim sees to that at its next extension.
		c.at(now).tellThings()
	}
	for i, in := range c.instances {
		source := in.cfg.Address
		in.cfg = cfg.Instances[i]
		in.trackers = in.cfg.trackers()
		in.cfg.VRRP.ByPermission = c.n.cfg.Mode.Consults()
		in.cfg.Address, in.cfg.VRRP.Source = source, source
		in.machine.Tune(now, in.cfg.VRRP)
	}
	if len(c.instances) > 0 && c.instances[0].cfg.Address.IsValid() {
		c.address = c.instances[0].cfg.Address.String()
	}
	c.armed, c.extend = time.Time{}, now
}

// settle gets the verdict for the claim and lets its phase act on it.
func (c *claim) settle(now time.Time) {
	if c.n.started.IsZero() {
		return
	}
	c.turn.wake, c.turn.renewal = earliest{}, time.Time{}
	c.slot.Reconsider()
	c.paceStandby(now)
	c.n.agenda.settled++
	c.n.fencings.settle(now, c)
	known := sight{c, now, &c.turn.wake}
	peers := known.peers()
	c.remember(now, peers)
	c.vacancy.watch(now, c, peers)
	c.preemption.watch(now, c, peers)
	c.watchFindings(known)
	known.forgetRemoved(peers)
	in := known.complete(peers)
	c.verdict, c.want = arbiter.Decide(in), in.Want
	c.rival.hear(now, in)
	c.phase.settle(now, c)
	if in.Holding && in.Outside != "" && in.ARP == arbiter.Yes && c.is(Leaving) {
		c.link.giveWay(now)
	}
	c.services.reconcile(now)
	c.storeTrial()
	c.turn.by = in.By
	c.turn.rest = rest{calm(now, c, in), c.n.agenda.around.number}
	switch {
	case c.is(Held) && c.n.keeper.Needed() && c.turn.rest.is:
		c.turn.renewal = renewBy(now, c)
	case c.is(Held) && c.n.keeper.Needed():
		c.again(renewBy(now, c))
	case c.waitsToGet() && c.turn.rest.is: // only the loss of its holder would change its line
		c.turn.wake = earliest{}
		c.early(now, c.permission.Lapsed())
		c.turn.renewal = c.permission.Record(now).Free
	case c.is(Idle) && c.turn.rest.is:
		c.turn.renewal = c.permission.Record(now).Free
	case c.is(Idle):
		c.again(c.permission.Record(now).Free)
	case !c.is(Leaving):
		c.again(c.verdict.Until)
	}
}

// remember draws conclusions from the peers' reports and answers: which station answers ARP for a known holder, and
// whether a shot or an operator's handover still counts.
func (c *claim) remember(now time.Time, peers []arbiter.Peer) {
	for _, e := range peers {
		p := c.n.peers.by[e.Name]
		// A peer whose services are still stopping counts as the holder here. Otherwise a probe from during the stop would let this node
		// begin its take just before the peer's offer arrives, and the peer's last advert would cancel that take.
		holds := e.Holds
		if e.Stopping {
			holds = arbiter.Yes
		}
		c.link.Heard(now, p.seen, e.Name, holds)
		if c.damping.HandedOver() && e.Holds == arbiter.Yes {
			c.damping.ReviewHandover(c.at(now).judgeSelf(), c.at(now).judgePeer(e.Name))
		}
		if c.n.cfg.Isolation == arbiter.IsolationFence {
			p.shot = c.at(now).shot(e)
		}
	}
}

// enter starts a phase.
func (c *claim) enter(now time.Time, p phase) { c.phase, c.since, c.turn.wake = p, now, earliest{} }

// lapsed reports whether the permission has ended by which the claim is held. A daemon that was frozen may handle adverts
// of the next holder before it lets go: it must not answer them.
func lapsed(c *claim, now time.Time) bool {
	return c.is(Held) && !c.verdict.Until.IsZero() && !now.Before(c.verdict.Until)
}

// is reports whether the claim is in one of the phases.
func (c *claim) is(phases ...Phase) bool { return slices.Contains(phases, c.phase.is()) }

// drive gives the event to all instances of the claim that are in the state.
func (c *claim) drive(now time.Time, in vrrp.State, ev vrrp.Event) {
	for _, one := range c.instances {
		if one.machine.State() == in {
			one.drive(now, ev)
		}
	}
}

// fails counts the failure of an action that is needed for taking or holding the claim. Otherwise a node that cannot serve would take it
// again and again.
func (c *claim) fails(now time.Time, what wording.Phrase, err error) {
	failure := damping.Failure{Cause: damping.Take, Why: wording.Detailed(what.String(), err.Error()).String()}
	if errors.Is(err, arbiter.ErrLate) {
		failure.Cause = damping.Permission
	}
	c.damping.Fail(now, failure)
}

// applyFaults passes the faults of the trackers to the VRRP machines. It is called only while the claim is not held:
// a holder lets go first, so that priority 0 is sent after everything is off.
func (c *claim) applyFaults(now time.Time) {
	why := ""
	for _, in := range c.instances {
		if why == "" {
			why = in.fault.Text
		}
	}
	for _, in := range c.instances {
		if state := in.machine.State(); (state == vrrp.StateFault) != (why != "") && state != vrrp.StateInit {
			in.drive(now, vrrp.SetFault{Fault: why != "", Why: why})
		}
	}
}

// agreed reports whether all instances of the claim are in the state.
func (c *claim) agreed(s vrrp.State) bool {
	return !slices.ContainsFunc(c.instances, func(in *instance) bool { return in.machine.State() != s })
}

// state returns the VRRP state that all instances have; if they differ: FAULT if one has it, else one that is not
// MASTER.
func (c *claim) state() vrrp.State {
	s := vrrp.StateMaster
	for _, in := range c.instances {
		switch got := in.machine.State(); {
		case got == vrrp.StateFault || s == vrrp.StateFault:
			s = vrrp.StateFault
		case got != vrrp.StateMaster:
			s = got
		}
	}
	return s
}

// priority returns the effective priority of the claim: the lowest of its instances.
func (c *claim) priority() uint8 {
	p := uint8(255)
	for _, in := range c.instances {
		p = min(p, in.machine.Priority())
	}
	return p
}

// patience returns the longest master-down interval of the claim's instances.
func (c *claim) patience() time.Duration {
	longest := time.Duration(0)
	for _, in := range c.instances {
		longest = max(longest, in.machine.MasterDownInterval())
	}
	return longest.Round(time.Millisecond)
}

// holds reports whether addresses of the claim may still be on this host.
func (c *claim) holds() bool {
	if l, leaves := c.phase.(*leaving); leaves {
		return !l.off
	}
	return c.is(Adding, Held)
}

// tokenStored handles the result of StoreToken.
func (c *claim) tokenStored(now time.Time, ev TokenStored) {
	c.permission.Stored(now, permission.StoreToken{Claim: ev.Claim, Token: ev.Token, Bind: ev.Bind}, ev.Err)
	switch p := c.phase.(type) {
	case *idle:
		if ev.Token == c.request.proof && now.Sub(c.request.at) < retryEvery {
			c.proved(now, ev.Err)
		}
	case *storing:
		if ev.Token == c.token {
			p.stored(now, c, ev.Err)
		}
	case *held:
		if ev.Err == nil {
			p.stored(c, ev.Token)
		}
	}
}

// merelyExtended reports whether the result says only that the lifetimes of held addresses were extended, as they are each second.
func (ev AddressesDone) merelyExtended(c *claim) bool {
	return ev.On && ev.Err == nil && c.is(Held) && len(c.sharing.removed) == 0
}

// addressesDone handles the result of AddAddresses or RemoveAddresses.
func (c *claim) addressesDone(now time.Time, ev AddressesDone) {
	switch p := c.phase.(type) {
	case *adding, *held:
		switch a, adds := p.(*adding); {
		case !ev.On:
		case ev.Err != nil:
			tellFailure(c.n, c.cfg.Name, wording.AddressesNotAdded, ev.Err)
			c.fails(now, wording.AddressesNotAdded, ev.Err)
			c.letGo(now, releaseReason{to: c.at(now).successor(), why: wording.Verbatim(ev.Err.Error())}, "")
		case adds:
			a.added(now, c)
		default:
			c.extend = later(c.extend, now.Add(extendEvery)) // counted from the end of the action, as the host may be slow
			c.gone(now)
		}
	case *leaving:
		if ev.On {
			return
		}
		if ev.Err == nil { // after a failure, an address that a reload has removed may still be on this host
			c.gone(now)
		}
		p.removed(now, c, ev.Err)
	}
}
