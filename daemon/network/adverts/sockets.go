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
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/speaker"
	"github.com/solovip/solovip/vrrp/vip"
)

// Sockets holds the VRRP sockets of all running instances. It is an [executor.Follower], so the executor tells it when an instance begins
// and ends. Only the daemon's loop may use it, except for SetSources.
type Sockets struct {
	Receiver *speaker.Ears // the receiver that all sockets share
	Mesh     *mesh.Mesh    // nil without a cluster

	bg        *background.Group
	claims    *executor.Claims
	host      *hostnet.Host
	open      map[string]*speaker.Speaker // by instance
	signers   map[string]*speaker.Signer  // by instance
	networks  networks
	strangers context.CancelFunc // stops the goroutines of logStrangers
}

// New returns a Sockets that has no socket open yet.
func New(bg *background.Group, claims *executor.Claims, host *hostnet.Host) *Sockets {
	return &Sockets{
		Receiver: speaker.NewEars(), bg: bg, claims: claims, host: host, open: map[string]*speaker.Speaker{}, signers: map[string]*speaker.Signer{},
	}
}

// Begin opens a socket for each instance in the scope.
func (so *Sockets) Begin(scope executor.Scope) {
	for _, in := range scope.Instances {
		so.openAdverts(in.Name)
	}
}

// End closes the sockets of the instances in the scope.
func (so *Sockets) End(scope executor.Scope) {
	for _, in := range scope.Instances {
		if s := so.open[in.Name]; s != nil {
			s.Close()
			delete(so.open, in.Name)
		}
	}
}

// Reload does nothing. If a reload changes an instance's socket, the executor ends that instance and begins it again.
func (*Sockets) Reload() {}

// Configure applies those parts of the current settings that need no new socket: the signing keys, log_unknown_vrids, and what the mesh has
// to know about this node's VIPs and networks.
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

// SetSources writes into s the source address of each instance's adverts, or the reason why the instance cannot send any yet. Instances
// with the same interface, configured source and destinations share one look-up.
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

// noSource returns a function that reports whether an address of the instance's interface is unfit as the source of its adverts. A VIP is
// always unfit. Unicast peers may accept only the host's own address, so with such peers a static address beside that one is unfit too. An
// explicitly configured source is not subject to this test.
func (so *Sockets) noSource(set settings.Instance) func(netip.Addr) bool {
	iface := set.Socket.Base
	virtual := so.host.Placer.Virtual(iface)
	if len(set.Socket.Peers) == 0 {
		return virtual
	}
	return func(a netip.Addr) bool { return virtual(a) || so.host.Routing.Beside(iface, a) }
}

// advertised returns a name for what an advert announces: its first VIP, or its virtual router ID if it has no VIP. The mesh compares these
// names with those from tellAddresses.
func advertised(p vrrp.Packet) string {
	if len(p.Addresses) == 0 {
		return fmt.Sprint("virtual router ", p.VRID)
	}
	return p.Addresses[0].String()
}

// tellAddresses tells the mesh which VIPs this node may hold. When a host that is not a member sends adverts, the mesh compares lists of
// members with that host only if the adverts are about one of these VIPs.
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

// openAdverts opens an instance's socket. The socket starts with the source address that SetSources has already found, because a node that
// has just started may have to send an advert at once.
func (so *Sockets) openAdverts(name string) {
	set := so.claims.Instance(name)
	socket, log := set.Socket, so.bg.Log.With("instance", name)
	socket.Virtual = so.noSource(set)
	// If the members send their adverts from their mesh addresses, an advert from any other address may come from a node that has a
	// different list of members. The mesh then "knocks" at that address to compare the lists.
	knocks := so.Mesh != nil && (!set.Speaks.Source.IsValid() || set.Speaks.Source == so.claims.Settings().Self.Addr)
	// Consecutive adverts are usually identical. Reusing the previous event saves an allocation for each of them.
	var last atomic.Pointer[node.Event]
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
			so.bg.Post(*ev) // if the loop is behind, this blocks, and further adverts wait in the kernel
		},
		// The repair is logged under the interface's name, so that all instances on one interface share a log line.
		Mended: func(why string) { so.host.Repairs.Add("socket", cmp.Or(socket.Interface, name), why) },
	})
}

// isAdvert reports whether ev is the event for the packet p from this source.
func isAdvert(ev node.Event, p vrrp.Packet, source netip.Addr) bool {
	a, is := ev.(node.Advert)
	return is && a.Source == source && a.Packet.Equal(p)
}

// Send sends an advert on the socket of its instance.
func (so *Sockets) Send(a node.SendAdvert) {
	s := so.open[a.Instance]
	// The socket should always exist. But if a holder stayed silent because of a bug, another node would take its VIPs too.
	if s == nil {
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

// Relink makes the sockets on an interface react to a change of that interface.
//
// If the interface has been deleted (its index is 0), Relink tells the node at once through post. Otherwise the node would only notice that
// a VIP's lifetime cannot be extended, and would treat that as a different fault.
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

// Unmute repeats SetSources if an instance with a virtual interface is marked as unable to send.
//
// When a reload reads the configuration, a new instance's virtual interface does not exist yet, so the instance seems unable to send. If
// that mark stayed, an instance that joins a sync group would put the whole group into FAULT.
func (so *Sockets) Unmute() {
	for _, in := range so.claims.Settings().Instances {
		if len(in.Links) > 0 && in.Speaks.Why != "" {
			so.SetSources(so.claims.Settings())
			return
		}
	}
}

// Unsent returns the reason why an instance's adverts cannot be sent, or nil if they can.
func (so *Sockets) Unsent(instance string) error {
	if s := so.open[instance]; s != nil {
		return s.Unsent()
	}
	return nil
}
