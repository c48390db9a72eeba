package daemon

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/speaker"
	"github.com/solovip/solovip/vrrp/vip"
)

// setSources sets the source address of each instance's adverts, or the reason why it cannot send any yet.
func (d *daemon) setSources(s *settings.Settings) {
	type ground struct {
		iface  string
		source netip.Addr
		to     string
	}
	looked := map[ground]speaker.State{}
	for i := range s.Node.Claims {
		for j := range s.Node.Claims[i].Instances {
			in := &s.Node.Claims[i].Instances[j]
			set := s.Instances[in.VRRP.Name]
			on := ground{set.Socket.Interface, set.Socket.Source, fmt.Sprint(set.Socket.Group, set.Socket.Peers)}
			state, done := looked[on]
			if !done {
				socket := set.Socket
				socket.Virtual = d.noSource(set)
				state = d.ears.Ready(socket)
				looked[on] = state
			}
			if why := d.placer.Conflict(in.VRRP.Name); why != "" {
				state = speaker.State{Why: why}
			}
			in.Address, in.VRRP.Source, in.Mute = state.Source, state.Source, state.Why
			set.Speaks = state
			s.Instances[in.VRRP.Name] = set
		}
	}
}

// noSource returns a function that reports which addresses of its interface an instance must not send from, unless it is told to.
func (d *daemon) noSource(set settings.Instance) func(netip.Addr) bool {
	iface := set.Socket.Base
	virtual := d.placer.Virtual(iface)
	if len(set.Socket.Peers) == 0 {
		return virtual
	}
	return func(a netip.Addr) bool { return virtual(a) || d.routing.Beside(iface, a) } // peers may accept only one source
}

// advertised returns what an advert is about: its first address, or without any its virtual router.
func advertised(p vrrp.Packet) string {
	if len(p.Addresses) == 0 {
		return fmt.Sprint("virtual router ", p.VRID)
	}
	return p.Addresses[0].String()
}

// tellAddresses tells the mesh what the adverts of this node's instances may be about.
func (d *daemon) tellAddresses() {
	if d.mesh == nil {
		return
	}
	own := map[string]bool{}
	for _, in := range d.settings.Instances {
		if len(in.Addresses) == 0 {
			own[advertised(vrrp.Packet{VRID: vrrp.VRID(in.Socket.VRID)})] = true
		}
		for _, a := range in.Addresses {
			own[a.Prefix.Addr().String()] = true
		}
	}
	d.mesh.UseAddresses(own)
}

// openAdverts starts an instance's socket. The socket begins with the state that setSources has found, because a
// node that starts may have to send at once.
func (d *daemon) openAdverts(name string) {
	set := d.instance(name)
	socket, log := set.Socket, d.log.With("instance", name)
	socket.Virtual = d.noSource(set)
	// Where members send adverts from their addresses in the mesh, any other sender may follow another list of members.
	knocks := d.mesh != nil && (!set.Speaks.Source.IsValid() || set.Speaks.Source == d.settings.Self.Addr)
	var last atomic.Pointer[node.Event] // the next advert is usually the same, and then needs no memory
	d.adverts[name] = speaker.Open(speaker.Config{
		Socket: socket, Ears: d.ears, Known: set.Speaks, Log: log, Near: set.Near, Yields: d.settings.Node.Mode == arbiter.ModeVRRP,
		Conflict: func() string { return d.placer.Conflict(name) },
		Tell: func(s speaker.State) {
			d.post(node.Speaks{Instance: name, Source: s.Source, Why: s.Why, Blocked: s.Blocked})
		},
		Heard: func(p vrrp.Packet, source netip.Addr) {
			if knocks {
				d.mesh.Knock(source, func() string { return advertised(p) })
			}
			ev := last.Load()
			if ev == nil || !isAdvert(*ev, p, source) {
				ev = new(node.Event(node.Advert{Instance: name, Packet: p, Source: source}))
				last.Store(ev)
			}
			d.post(*ev) // while the loop is behind, adverts wait in the kernel
		},
		Mended: func(why string) { d.mended.add(d.often, "socket", cmp.Or(socket.Interface, name), why) }, // one line for all instances there
	})
}

// isAdvert reports whether the event is that of this advert.
func isAdvert(ev node.Event, p vrrp.Packet, source netip.Addr) bool {
	a, is := ev.(node.Advert)
	return is && a.Source == source && a.Packet.Equal(p)
}

func (d *daemon) sendAdvert(a node.SendAdvert) {
	s := d.adverts[a.Instance]
	if s == nil { // this cannot happen, but with a silent holder others would take its addresses, too
		d.log.Error("an instance sends adverts and has no socket: it gets one", "instance", a.Instance)
		d.openAdverts(a.Instance)
		s = d.adverts[a.Instance]
	}
	if err := s.Send(a.Packet); err != nil {
		d.log.Debug("sending an advert", "instance", a.Instance, "err", err)
		if err = s.Unsent(); err != nil {
			d.often.Warn("adverts cannot be sent: other nodes believe that this one has failed", "instance", a.Instance, "err", err)
		}
	}
}

// unsent returns the problem that the adverts of held claims cannot be sent.
func (d *daemon) unsent() []health.Problem {
	var all []health.Problem
	for claim := range d.added {
		for _, in := range d.claim(claim).Instances {
			s := d.adverts[in]
			if s == nil || s.Unsent() == nil {
				continue
			}
			p := health.Problem{Kind: health.Network, Level: health.Degraded, Claim: claim, Text: "adverts cannot be sent: " + s.Unsent().Error(), Next: "nft list ruleset; ip route"}
			if d.settings.Node.Mode == arbiter.ModeVRRP {
				p.Level = health.Unsafe
			}
			all = append(all, p)
		}
	}
	slices.SortStableFunc(all, func(a, b health.Problem) int { return cmp.Compare(a.Claim, b.Claim) })
	return all
}

// linkChanged passes on the kernel's events about links and addresses, except for those that this process caused.
func (d *daemon) linkChanged(ev vip.Event) {
	switch ev := ev.(type) {
	case vip.LinkEvent:
		d.post(node.Link{Interface: ev.Interface, Up: ev.Up, Gone: ev.Index == 0})
	case vip.AddressEvent:
		if d.placer.Expected(ev) {
			return
		}
	case vip.LifetimeEvent:
	}
	select {
	case d.appeared <- ev:
	case <-d.workCtx.Done():
	}
}

// relink makes the sockets on an interface follow its changes. The node learns at once that an interface is gone:
// otherwise it would see only that an address cannot be extended, and treat that as another fault.
func (d *daemon) relink(ev vip.LinkEvent) (stopped bool) {
	if ev.Index != 0 {
		d.recheckSockets(ev.Interface)
		return false
	}
	gone := speaker.State{Why: "interface " + ev.Interface + " does not exist"}
	for _, name := range sortedKeys(d.adverts) {
		if a := d.adverts[name]; a.Socket.Interface == ev.Interface {
			a.Doubt(gone)
			stopped = d.step(node.Speaks{Instance: name, Why: gone.Why}) || stopped
		}
	}
	return stopped
}

// recheckSockets makes the sockets that may depend on this interface check their addresses again.
func (d *daemon) recheckSockets(iface string) {
	for _, a := range d.adverts {
		if a.Socket.Interface == iface || a.Socket.Base == iface || a.Socket.Source.IsValid() {
			a.Look()
		}
	}
}
