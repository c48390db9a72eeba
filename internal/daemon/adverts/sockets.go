package adverts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/daemon/hostnet"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/speaker"
	"github.com/solovip/solovip/vrrp/vip"
)

// Sockets has the VRRP sockets. It is an [executor.Follower]. Only the daemon's loop may use it, except for SetSources.
type Sockets struct {
	Receiver *speaker.Ears // shared by all sockets
	Mesh     *mesh.Mesh    // nil without a cluster

	bg        *background.Group
	claims    *executor.Claims
	host      *hostnet.Host
	open      map[string]*speaker.Speaker // by instance
	signers   map[string]*speaker.Signer  // the same
	networks  networks
	strangers context.CancelFunc // stops the work of logStrangers
}

// New returns Sockets of which none is open.
func New(bg *background.Group, claims *executor.Claims, host *hostnet.Host) *Sockets {
	return &Sockets{
		Receiver: speaker.NewEars(), bg: bg, claims: claims, host: host, open: map[string]*speaker.Speaker{}, signers: map[string]*speaker.Signer{},
	}
}

// Begin opens the sockets of instances.
func (so *Sockets) Begin(scope executor.Scope) {
	for _, in := range scope.Instances {
		so.openAdverts(in.Name)
	}
}

// End closes them.
func (so *Sockets) End(scope executor.Scope) {
	for _, in := range scope.Instances {
		if s := so.open[in.Name]; s != nil {
			s.Close()
			delete(so.open, in.Name)
		}
	}
}

// Reload does nothing: an instance whose socket changes ends and begins again.
func (*Sockets) Reload() {}

// Configure applies the present settings to what is not a socket of an instance.
func (so *Sockets) Configure() {
	so.useKeys()
	so.logStrangers()
	so.tellAddresses()
	so.tellNetworks()
}

// Close closes all sockets.
func (so *Sockets) Close() {
	for _, s := range so.open {
		s.Close()
	}
}

// SetSources sets the source address of each instance's adverts, or the reason why it cannot send any yet.
func (so *Sockets) SetSources(s *settings.Settings) {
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
				socket.Virtual = so.noSource(set)
				state = so.Receiver.Ready(socket)
				looked[on] = state
			}
			if why := so.host.Placer.Conflict(in.VRRP.Name); why != "" {
				state = speaker.State{Why: why}
			}
			in.Address, in.VRRP.Source, in.Mute = state.Source, state.Source, state.Why
			set.Speaks = state
			s.Instances[in.VRRP.Name] = set
		}
	}
}

// noSource returns a function that reports which addresses of its interface an instance must not send from, unless it is told to.
func (so *Sockets) noSource(set settings.Instance) func(netip.Addr) bool {
	iface := set.Socket.Base
	virtual := so.host.Placer.Virtual(iface)
	if len(set.Socket.Peers) == 0 {
		return virtual
	}
	return func(a netip.Addr) bool { return virtual(a) || so.host.Routing.Beside(iface, a) } // peers may accept only one source
}

// advertised returns what an advert is about: its first address, or without any its virtual router.
func advertised(p vrrp.Packet) string {
	if len(p.Addresses) == 0 {
		return fmt.Sprint("virtual router ", p.VRID)
	}
	return p.Addresses[0].String()
}

// tellAddresses tells the mesh what the adverts of this node's instances may be about.
func (so *Sockets) tellAddresses() {
	if so.Mesh == nil {
		return
	}
	own := map[string]bool{}
	for _, in := range so.claims.Settings().Instances {
		if len(in.Addresses) == 0 {
			own[advertised(vrrp.Packet{VRID: vrrp.VRID(in.Socket.VRID)})] = true
		}
		for _, a := range in.Addresses {
			own[a.Prefix.Addr().String()] = true
		}
	}
	so.Mesh.UseAddresses(own)
}

// openAdverts starts an instance's socket. The socket begins with the state that SetSources has found, because a
// node that starts may have to send at once.
func (so *Sockets) openAdverts(name string) {
	set := so.claims.Instance(name)
	socket, log := set.Socket, so.bg.Log.With("instance", name)
	socket.Virtual = so.noSource(set)
	// Where members send adverts from their addresses in the mesh, any other sender may follow another list of members.
	knocks := so.Mesh != nil && (!set.Speaks.Source.IsValid() || set.Speaks.Source == so.claims.Settings().Self.Addr)
	var last atomic.Pointer[node.Event] // the next advert is usually the same, and then needs no memory
	signer := so.signer(name)
	signer.Use(set.Signing)
	so.open[name] = speaker.Open(speaker.Config{
		Signer: signer,
		Socket: socket, Ears: so.Receiver, Known: set.Speaks, Log: log, Near: set.Near, Yields: so.claims.Settings().Node.Mode == arbiter.ModeVRRP,
		Conflict: func() string { return so.host.Placer.Conflict(name) },
		Tell: func(s speaker.State) {
			so.bg.Post(node.Speaks{Instance: name, Source: s.Source, Why: s.Why, Blocked: s.Blocked})
		},
		Heard: func(p vrrp.Packet, source netip.Addr) {
			if so.Mesh != nil && p.Priority != 0 {
				so.Mesh.Advertised(set.Claim, socket.Base, p.AdvertInterval*3/2)
			}
			if knocks {
				so.Mesh.Knock(source, func() string { return advertised(p) })
			}
			ev := last.Load()
			if ev == nil || !isAdvert(*ev, p, source) {
				ev = new(node.Event(node.Advert{Instance: name, Packet: p, Source: source}))
				last.Store(ev)
			}
			so.bg.Post(*ev) // while the loop is behind, adverts wait in the kernel
		},
		Mended: func(why string) { so.host.Repairs.Add("socket", cmp.Or(socket.Interface, name), why) }, // one line for all instances there
	})
}

// isAdvert reports whether the event is that of this advert.
func isAdvert(ev node.Event, p vrrp.Packet, source netip.Addr) bool {
	a, is := ev.(node.Advert)
	return is && a.Source == source && a.Packet.Equal(p)
}

// Send sends an advert.
func (so *Sockets) Send(a node.SendAdvert) {
	s := so.open[a.Instance]
	if s == nil { // this cannot happen, but with a silent holder others would take its addresses, too
		so.bg.Log.Error("an instance had no socket for its adverts because of a bug in solovip; opening the socket now",
			"instance", a.Instance)
		so.openAdverts(a.Instance)
		s = so.open[a.Instance]
	}
	if err := s.Send(a.Packet); err != nil {
		so.bg.Log.Debug("sending an advert failed", "instance", a.Instance, "err", err)
		if err = s.Unsent(); err != nil {
			so.bg.Limited.Warn("adverts cannot be sent: other nodes believe that this one has failed", "instance", a.Instance, "err", err)
		}
	}
}

// Relink makes the sockets on an interface follow its changes. The node learns at once that an interface is gone:
// otherwise it would see only that an address cannot be extended, and treat that as another fault.
func (so *Sockets) Relink(ev vip.LinkEvent, post func(node.Event)) {
	if ev.Index != 0 {
		so.Recheck(ev.Interface)
		return
	}
	wait.Wake(so.networks.changed)
	gone := speaker.State{Why: "interface " + ev.Interface + " does not exist"}
	for _, name := range slices.Sorted(maps.Keys(so.open)) {
		if a := so.open[name]; a.Socket.Interface == ev.Interface {
			a.Doubt(gone)
			post(node.Speaks{Instance: name, Why: gone.Why})
		}
	}
}

// Recheck makes the sockets that may depend on this interface check their addresses again.
func (so *Sockets) Recheck(iface string) {
	wait.Wake(so.networks.changed)
	for _, a := range so.open {
		if a.Socket.Interface == iface || a.Socket.Base == iface || a.Socket.Source.IsValid() {
			a.Look()
		}
	}
}

// Unmute looks again whether instances can send whose virtual interfaces did not exist when the configuration was read. One that
// joins a group would put it in FAULT otherwise.
func (so *Sockets) Unmute() {
	for _, in := range so.claims.Settings().Instances {
		if len(in.Links) > 0 && in.Speaks.Why != "" {
			so.SetSources(so.claims.Settings())
			return
		}
	}
}

// Unsent returns why the adverts of an instance cannot be sent; nil: they can.
func (so *Sockets) Unsent(instance string) error {
	if s := so.open[instance]; s != nil {
		return s.Unsent()
	}
	return nil
}
