package hostnet

import (
	"io"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/placer"
	"github.com/solovip/solovip/vrrp/holding/routing"
	"github.com/solovip/solovip/vrrp/holding/vmac"
	"github.com/solovip/solovip/vrrp/vip"
)

// Host gives the daemon access to this host's network. Most of its pointers are nil until Open is called. Gate is set by OpenGate or
// LockGate, and is nil if the configuration uses no gate.
type Host struct {
	Kernel      *vip.Kernel
	Placer      *placer.Placer
	Routing     *routing.Keeper
	Links       *vmac.Keeper
	Gate        *gate.Gate
	Run         *runstate.State
	Repairs     Repairs
	NoAccept    NoAccept
	Resets      *Resets
	Clock       Clock
	Changes     chan vip.Event // changes of interfaces and addresses, except those that this process has caused
	OwnAddrLost bool           // the host has lost the address under which it is a member of the cluster

	bg            *background.Group
	claims        *executor.Claims
	runDir        string
	unrouted      map[string]bool // the claims whose routes and rules have to be added again
	interfaces    interfaces
	linkLocalVIPs atomic.Pointer[[]holding.Place]
	returns       returns
	gateLock      io.Closer // keeps other daemons away from the gate
	measured      bool      // MeasureGate has started its measurement
}

// New returns a Host that has opened nothing yet.
func New(bg *background.Group, claims *executor.Claims, runDir string) *Host {
	h := &Host{bg: bg, claims: claims, runDir: runDir, Repairs: Repairs{log: bg.Limited}, Changes: make(chan vip.Event), unrouted: map[string]bool{}}
	h.interfaces.up, h.interfaces.greet = map[string]bool{}, map[string]time.Time{}
	h.returns.last = map[string]holding.Extras{}
	h.NoAccept = NoAccept{bg: bg, claims: claims, repairs: &h.Repairs}
	h.Resets = newResets(bg, claims)
	_, suspended := boottime.Read()
	h.Clock = Clock{h, suspension{before: suspended}}
	return h
}

// Open connects to the kernel and reads the run state. It takes charge of the routes, rules and interfaces that the run state lists.
func (h *Host) Open() (err error) {
	if h.Kernel, err = vip.Open(); err != nil {
		return err
	}
	if h.Run, err = runstate.Open(h.runDir); err != nil {
		return err
	}
	repaired := func(what string) func(string, string) {
		return func(of, found string) { h.Repairs.Add(what, of, found) }
	}
	h.Placer = placer.New(placer.Config{
		Kernel: yielding{h.Kernel, h}, Log: h.bg.Log, Beat: h.bg.Heart.Beat, Greet: h.greet, Record: h.Run.SetAddresses,
		Freed: h.unguardUnused, Mended: repaired("address"), Inherited: h.formerHosts(),
	})
	if h.Routing, err = routing.New(routing.Config{
		Log: h.bg.Log, Record: h.Run.SetExtras, Promote: h.Kernel.PromoteSecondaries, Leaving: h.leaving, Mended: repaired("route"),
		Virtual: func(iface string, a netip.Addr) bool { return h.Placer.Virtual(iface)(a) },
	}, h.Run.Data.Extras); err != nil {
		return err
	}
	h.interfaces.linked.Store(new(h.Run.Data.Links.Links))
	h.Links, err = vmac.New(vmac.Config{
		Log: h.bg.Log, Record: h.Run.SetLinks, Beat: h.bg.Heart.Tell, Mended: repaired("interface"), Virtual: h.isLinkLocalVIP,
	}, h.Run.Data.Links)
	return err
}

// Watch starts the goroutines that follow the kernel's changes, and that repair routes, interfaces and the gate.
func (h *Host) Watch() {
	h.bg.Work.Go(func() error { return h.Kernel.Watch(h.bg.Ctx, h.linkChanged) })
	h.bg.Go(h.keepSubnets)
	h.bg.Go(h.watchFilters)
	h.bg.Work.Go(func() error { return h.Routing.Watch(h.bg.Ctx) })
	h.bg.Work.Go(func() error { return h.Links.Watch(h.bg.Ctx) })
	if h.Gate != nil {
		h.bg.Work.Go(func() error { return h.Gate.Watch(h.bg.Ctx) })
	}
	h.MeasureGate()
}

// linkChanged passes on the kernel's events about links and addresses, except for those that this process caused.
func (h *Host) linkChanged(ev vip.Event) {
	switch ev := ev.(type) {
	case vip.LinkEvent:
		h.bg.Post(node.Link{Interface: ev.Interface, Up: ev.Up, Gone: ev.Index == 0})
	case vip.AddressEvent:
		if h.Placer.Expected(ev) {
			return
		}
	case vip.LifetimeEvent:
	}
	background.Send(h.bg.Ctx, h.Changes, ev)
}

// KeepStanding sets up the things that are on this host no matter which node holds the claims: the instances' virtual interfaces, and the
// static addresses, routes and rules.
//
// Call KeepStanding before ConfigurePlacer. If a static address has been removed from the configuration but is still on its interface, the
// placer would mistake that address for one of the host's own.
func (h *Host) KeepStanding() {
	h.noteLinkLocalVIPs()
	h.keepLinks()
	if err := h.Routing.Hold(routing.Host, h.claims.Settings().Config.Static); err != nil {
		h.bg.Log.Error("static addresses, routes and rules cannot be added", "err", err)
	}
}

// Begin does nothing, because KeepStanding creates the virtual interfaces before their instances begin.
func (*Host) Begin(executor.Scope) {}

// End removes the virtual interfaces that no instance needs any more.
func (h *Host) End(executor.Scope) { h.keepLinks() }

// Reload brings the virtual interfaces up to date after a reload, and also the routes, rules and no_accept rules of the held claims.
func (h *Host) Reload() {
	h.keepLinks()
	var held []string
	for c := range h.claims.Held() {
		held = append(held, c.Name)
	}
	h.NoAccept.Open(held)
	for c := range h.claims.Held() {
		on := holding.Extras{Addresses: h.Run.Data.Claims[c.Name].Addresses}
		wanted := holding.Extras{Addresses: h.Placer.Wanted(c.Name, c.Settings.Addresses)}
		Routes{h}.add(c, wanted.Without(on).Addresses...)
	}
}

// keepLinks creates and removes virtual interfaces, so that the host has exactly those that the instances need.
func (h *Host) keepLinks() {
	all := h.claims.Links()
	h.interfaces.linked.Store(&all)
	h.Links.Keep(all)
}

// Linked returns the virtual interfaces that solovip maintains. Any goroutine may call it.
func (h *Host) Linked() []holding.Link {
	if links := h.interfaces.linked.Load(); links != nil {
		return *links
	}
	return nil
}

// DropStanding undoes KeepStanding: it removes the static addresses, routes and rules, and the instances' virtual interfaces. The kernel
// may take a long time for that.
func (h *Host) DropStanding() {
	h.Routing.Drop(routing.Host)
	h.Links.Keep(nil)
}

// Tidy removes released claims from the run state's file. A failure is harmless: the next run would look for their addresses, and find
// nothing to remove.
func (h *Host) Tidy() {
	if err := h.Run.Tidy(); err != nil {
		h.bg.Log.Warn("solovip's state file in the run directory cannot be updated, "+
			"so it still lists VIPs that have been released; this is harmless", "err", err)
	}
}

// Close closes the sockets. It leaves addresses, routes and the gate as they are.
func (h *Host) Close() {
	h.NoAccept.Close()
	h.Resets.Close()
	if h.Routing != nil {
		h.Routing.Close()
	}
	if h.Links != nil {
		h.Links.Close()
	}
	if h.Kernel != nil {
		if err := h.Kernel.Close(); err != nil {
			h.bg.Log.Warn("closing solovip's netlink sockets failed during shutdown", "err", err)
		}
	}
}
