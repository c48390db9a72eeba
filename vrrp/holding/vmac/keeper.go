package vmac

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/vrrp/holding"
)

// State is what a successor has to know.
type State struct {
	Links []holding.Link `json:"links,omitempty"`
	// Before has the original settings of the base interfaces, by interface and name, as in eth0/arp_ignore.
	Before map[string]int `json:"before,omitempty"`
	// Bases has the indexes of those interfaces, by the names in Before. They may have been renamed since.
	Bases map[string]int `json:"bases,omitempty"`
}

// Config is what a Keeper needs.
type Config struct {
	Log *slog.Logger
	// Record stores what is about to be on this host. Only Keep calls it.
	Record func(State) error
	// Beat is called between steps that may each take long in the kernel.
	Beat func()
	// Mended is called with what others had changed about an interface, when that is restored.
	Mended func(iface, found string)
	// Virtual reports whether a link-local address is a VIP, which is neither lent nor removed; nil: none is.
	Virtual func(holding.Place) bool
}

// Keeper keeps the interfaces. Only one goroutine may call Keep; Watch may run beside it.
type Keeper struct {
	Config
	kernel *netlink.Handle
	needed chan struct{} // has a value once there are interfaces to watch

	filtered atomic.Bool // see Filtered

	mu     sync.Mutex     // guards the fields below
	rules  *nftables.Conn // nil: not needed yet
	hushed bool           // the nftables table is wanted
	failed bool           // the last attempt to make that table has failed
	state  State
	made   map[string]place                 // by interface: where it was last seen
	lent   map[string][]nftables.SetElement // by interface: the link-local addresses that it has got from its base
	told   map[string]string                // by interface: why it could not be set up, as last logged
}

// place identifies an interface, whatever others do to its name or MAC.
type place struct {
	index, base int
	ipv6        bool  // it is configured for IPv6
	unsettled   error // why its settings could not be changed; the audit tries again
}

// New returns a Keeper that takes over what the previous run has left. It needs CAP_NET_ADMIN.
func New(cfg Config, left State) (*Keeper, error) {
	kernel, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("cannot open netlink socket for interfaces: %w", err)
	}
	if left.Before == nil {
		left.Before = map[string]int{}
	}
	if left.Bases == nil {
		left.Bases = map[string]int{}
	}
	return &Keeper{
		Config: cfg, kernel: kernel, needed: make(chan struct{}, 1), state: left,
		made: map[string]place{}, lent: map[string][]nftables.SetElement{}, told: map[string]string{},
	}, nil
}

// Close closes the socket. The interfaces stay.
func (k *Keeper) Close() {
	k.kernel.Close()
	if k.rules != nil {
		_ = k.rules.CloseLasting() // an error changes nothing
	}
}

// Keep creates the missing interfaces, and removes those that this program created and that are no longer wanted,
// with all their addresses. An interface that is wanted with another MAC, base or kind is created anew.
func (k *Keeper) Keep(want []holding.Link) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if slices.Equal(k.state.Links, want) && len(k.told) == 0 && len(k.made) == len(want) {
		return
	}
	before := k.state.Links
	k.state.Links = union(want, before)
	stays, bases := map[holding.Link]bool{}, map[string]bool{}
	for _, l := range want {
		k.remember(l.Base)
		stays[identity(l)], bases[l.Base] = true, true
	}
	if err := k.record(); err != nil {
		k.Log.Warn("the interfaces that solovip creates cannot be recorded in the run directory: a crash would leave them behind", "err", err)
	}
	k.state.Links = slices.Clone(want)
	for _, l := range before {
		k.Beat()
		if !stays[identity(l)] {
			k.remove(l)
		}
	}
	k.hush()
	k.restore(want)
	for _, l := range before {
		if !bases[l.Base] {
			k.putBack(l.Base)
		}
	}
	if err := k.record(); err != nil {
		k.Log.Warn("cannot update the record of interfaces in the run directory: it still lists interfaces that have been removed",
			"err", err)
	}
	wait.Wake(k.needed)
}

// identity returns what cannot be changed about an interface that exists.
func identity(l holding.Link) holding.Link {
	l.IPv4, l.IPv6 = false, false
	return l
}

// record passes on a copy of the state, because Watch may change it.
func (k *Keeper) record() error {
	return k.Record(State{Links: k.state.Links, Before: maps.Clone(k.state.Before), Bases: maps.Clone(k.state.Bases)})
}

func union(a, b []holding.Link) []holding.Link {
	all := slices.Clone(a)
	for _, l := range b {
		if !slices.Contains(all, l) {
			all = append(all, l)
		}
	}
	return all
}

func (k *Keeper) remove(l holding.Link) {
	link, err := k.find(l)
	if link != nil && err == nil {
		err = k.kernel.LinkDel(link)
	}
	if err != nil && !errors.Is(err, errForeign) && !errors.Is(err, unix.ENODEV) {
		k.Log.Error("removing an interface of a virtual router failed", "interface", l.Name, "err", err)
	}
	delete(k.told, l.Name)
	delete(k.made, l.Name)
	delete(k.lent, l.Name)
}

// isOurs reports whether the interface looks as this package creates it.
func isOurs(link netlink.Link, l holding.Link) bool {
	if l.IPVLAN != "" {
		_, is := link.(*netlink.IPVlan)
		return is
	}
	m, is := link.(*netlink.Macvlan)
	return is && (m.HardwareAddr.String() == l.MAC || m.Alias == alias(l))
}

// alias returns the description of an interface with a virtual MAC. A successor knows the interface by it, whatever MAC it has.
func alias(l holding.Link) string { return "solovip " + strings.ReplaceAll(l.MAC, ":", "") }

// restore makes these interfaces as they are wanted. It logs each failure once.
func (k *Keeper) restore(links []holding.Link) {
	var local linkLocals
	for _, l := range links {
		made, err := k.ensure(l, &local)
		switch {
		case err == nil:
			delete(k.told, l.Name)
			if made {
				k.Log.Info("interface of a virtual router created", "interface", l.Name, "on", l.Base, "mac", cmp.Or(l.MAC, "that of "+l.Base))
			}
		case k.told[l.Name] != err.Error():
			k.told[l.Name] = err.Error()
			k.Log.Warn("the interface of a virtual router cannot be set up yet", "interface", l.Name, "on", l.Base, "err", err)
		}
	}
}
