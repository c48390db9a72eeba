package routing

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/vrrp/holding"
)

// Host is the name under which the host's static addresses, routes and rules are kept. They do not depend on any claim.
const Host = ""

// Config is what a Keeper needs. None of the functions may call the Keeper.
type Config struct {
	Log *slog.Logger
	// Record stores what may be on this host for a claim, before it is. If this process dies, its successor finds it
	// there. Only Hold and Drop call Record, never Watch.
	Record func(claim string, e holding.Extras) error
	// Mended is called with what others had removed, once that is restored.
	Mended func(claim, found string)
	// Promote sets promote_secondaries for an interface.
	Promote func(netlink.Link) error
	// Virtual reports whether an address on an interface is a virtual one. Only Watch calls it.
	Virtual func(iface string, addr netip.Addr) bool
	// Leaving reports whether a virtual address of an earlier configuration may still be at this place. Watch never calls it.
	Leaving func(holding.Place) bool
}

// Keeper keeps the extras of claims on this host. Only one goroutine may call Hold and Drop; Watch may run beside them.
type Keeper struct {
	Config
	kernel kernel
	ends   endings

	mu      sync.Mutex // guards the fields below
	on      map[string]*kept
	users   map[string]int         // by the text of an item: how often the claims in on have it
	host    map[string]bool        // the same: items that the host had by its own configuration
	links   map[string]int         // the same: the index of the interface on which it was added
	lacking map[string]bool        // the claims of which something is lost
	beside  map[holding.Place]bool // see Beside
	changed chan struct{}          // closed when something may have been lost or restored
}

// kept is what is on this host for a claim.
type kept struct {
	holding.Extras
	lost map[string]error // by text: items that are missing, and why
	// undo removes an item as it was added, by text. Its interface may have another name by then.
	undo   map[string]func() error
	coming []holding.Address // see Hold
	// leaving has the places of static addresses at which a virtual one may still be. See Inherit.
	leaving map[holding.Place]bool
	// sourceless has the texts of IPv6 routes whose source address was removed. See noteSourceless.
	sourceless map[string]bool
	// shaken has the texts of routes with no_track that the kernel may have removed by itself. See noteShaken.
	shaken map[string]bool
}

// errComing is why a route is missing that needs one of the coming addresses.
var errComing = errors.New("the route needs a VIP that is not on this host yet")

// needsComing reports whether the route has one of the coming addresses as source, or a gateway in the subnet of one.
func (h *kept) needsComing(r holding.Route) bool {
	return slices.ContainsFunc(h.coming, func(a holding.Address) bool {
		return r.Source == a.Prefix.Addr() || slices.ContainsFunc(r.Hops, func(hop holding.Hop) bool { return a.Prefix.Contains(hop.Via) })
	})
}

func newKept(e holding.Extras) *kept {
	return &kept{Extras: e, lost: map[string]error{}, undo: map[string]func() error{}, sourceless: map[string]bool{}, shaken: map[string]bool{}}
}

// New returns a Keeper that takes over what the previous run has recorded. It needs CAP_NET_ADMIN.
func New(cfg Config, left map[string]holding.Extras) (*Keeper, error) {
	routes, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("cannot open netlink socket for routes: %w", err)
	}
	k := &Keeper{
		Config: cfg, kernel: kernel{routes, cfg.Promote}, on: map[string]*kept{}, users: map[string]int{}, lacking: map[string]bool{},
		host: map[string]bool{}, links: map[string]int{}, beside: map[holding.Place]bool{}, changed: make(chan struct{}),
		ends: endings{by: map[string]*ending{}},
	}
	for claim, e := range left {
		k.on[claim] = newKept(e)
		k.count(e, 1)
		for _, a := range e.Only(e.Beside).Addresses {
			k.beside[a.Place()] = true
		}
	}
	return k, nil
}

// Close closes the socket, and cancels EndAt. Everything stays on the host.
func (k *Keeper) Close() {
	for claim := range k.ends.by {
		k.ends.cancel(claim)
	}
	k.kernel.Close()
}

// Hold adds what is wanted for a claim, and removes what is no longer wanted. A further call with the same slices
// costs nothing. After an error nothing new was added, because it could not be recorded. coming are the claim's virtual
// addresses that are not on this host yet: a route that has to wait for one of them is no reason for a warning.
func (k *Keeper) Hold(claim string, want holding.Extras, coming ...holding.Address) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	h := k.on[claim]
	switch {
	case h == nil && want.Empty() || h != nil && identical(h.Extras, want) && slices.Equal(h.coming, coming):
		return nil
	case h == nil:
		h = newKept(holding.Extras{})
	}
	before := h.Extras
	if err := k.record(claim, before.Join(want)); err != nil {
		return err
	}
	k.on[claim] = h
	h.Extras, h.coming = want, coming
	fresh, untried := map[string]bool{}, map[string]bool{}
	for _, text := range want.Without(before).Texts() {
		fresh[text], untried[text] = true, k.users[text] == 0
	}
	h.leaving = map[holding.Place]bool{}
	for _, a := range want.Addresses {
		if k.Leaving(a.Place()) {
			h.leaving[a.Place()], untried[a.String()] = true, false
		}
	}
	k.count(before, -1)
	k.count(want, 1)
	for _, a := range before.Addresses {
		if i := slices.IndexFunc(want.Addresses, func(w holding.Address) bool { return w.Place() == a.Place() }); i >= 0 && !slices.Contains(want.Addresses, a) {
			defer k.kernel.standIn(a, want.Addresses[i])()
		}
	}
	k.remove(claim, h, before.Without(want))
	for _, a := range before.Addresses { // the text of an address does not have its label, broadcast address and scope
		text := a.String()
		if !k.host[text] && k.users[text] > 0 && !slices.Contains(want.Addresses, a) {
			fresh[text] = k.kernel.removeAddress(a) == nil // otherwise it stays as it is
		}
	}
	k.put(claim, h, fresh, untried)
	return k.record(claim, want)
}

// Inherit is called instead of removing a virtual address. If the configuration has made that a static one, Inherit changes it
// to this and returns true. The host keeps answering for it, except for an IPv6 address that gets another prefix length.
// remove removes exactly the virtual address. Only the goroutine that calls Hold may call Inherit.
func (k *Keeper) Inherit(virtual holding.Address, remove func(holding.Address) error) (bool, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	h := k.on[Host]
	if h == nil || !h.leaving[virtual.Place()] || !k.Leaving(virtual.Place()) {
		return false, nil
	}
	a := h.Addresses[slices.IndexFunc(h.Addresses, func(a holding.Address) bool { return a.Place() == virtual.Place() })]
	steps, _ := holding.Compare([]holding.Address{a}, nil, []holding.Entry{{Address: virtual}}, func(holding.Entry) bool { return false })
	if len(steps) > 0 || k.kernel.keepForEver(a) != nil {
		defer k.kernel.standIn(virtual, a)()
		if err := remove(virtual); err != nil {
			return true, err
		}
	}
	if undo, _ := k.kernel.addAddress(a); undo != nil { // Watch tries again, and logs the error
		h.undo[a.String()] = undo
	}
	return true, nil
}

// record stores the items for a successor, which would remove them. So it leaves out those of the host's own configuration.
func (k *Keeper) record(claim string, e holding.Extras) error {
	if len(k.host) > 0 {
		e = e.Without(e.Only(slices.Collect(maps.Keys(k.host))))
	}
	for _, a := range e.Addresses {
		if k.beside[a.Place()] {
			e.Beside = append(e.Beside, a.String())
		}
	}
	return k.Record(claim, e)
}

// count changes the number of users of each item.
func (k *Keeper) count(e holding.Extras, by int) {
	for _, text := range e.Texts() {
		if k.users[text] += by; k.users[text] == 0 {
			delete(k.users, text)
		}
	}
}

// Beside reports whether an address is a static one that was found behind an address of the host's own. Other nodes know
// the host by that one, also if the static address comes first after a restart of the network. Any goroutine may call Beside.
func (k *Keeper) Beside(iface string, addr netip.Addr) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.beside[holding.Place{Interface: iface, Addr: addr}]
}

// identical reports whether both consist of the same slices.
func identical(a, b holding.Extras) bool {
	return same(a.Addresses, b.Addresses) && same(a.Routes, b.Routes) && same(a.Rules, b.Rules)
}

func same[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// Follow reports whether everything that a track_group tracks is present: first the present state, then each
// change, until ctx ends.
func (k *Keeper) Follow(ctx context.Context, group string, tell func(whole bool)) {
	whole, known := false, false
	for {
		k.mu.Lock()
		next, now := k.changed, true
		if h := k.on[Host]; h != nil {
			now = !slices.ContainsFunc(h.Groups[group], func(text string) bool { return h.lost[text] != nil })
		}
		k.mu.Unlock()
		if !known || now != whole {
			whole, known = now, true
			tell(whole)
		}
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}

// Drop removes what is on this host for a claim, except for items that another claim uses, too.
func (k *Keeper) Drop(claim string) {
	defer k.ends.cancel(claim) // last: this process may be stopped before all is removed
	k.mu.Lock()
	defer k.mu.Unlock()
	h := k.on[claim]
	if h == nil {
		return
	}
	delete(k.on, claim)
	delete(k.lacking, claim)
	k.count(h.Extras, -1)
	k.remove(claim, h, h.Extras)
	if err := k.Record(claim, holding.Extras{}); err != nil {
		k.Log.Warn("cannot update the record of virtual routes in the run directory: it still lists routes that have been removed",
			"err", err)
	}
}

// Claims returns the claims for which something is on this host.
func (k *Keeper) Claims() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Keys(k.on))
}

// Missing is an item that cannot be added.
type Missing struct{ Claim, What, Why string }

// Missing returns the items that cannot be added, by claim.
func (k *Keeper) Missing() []Missing {
	k.mu.Lock()
	defer k.mu.Unlock()
	var all []Missing
	for _, claim := range slices.Sorted(maps.Keys(k.on)) {
		lost := k.on[claim].lost
		for _, what := range slices.Sorted(maps.Keys(lost)) {
			all = append(all, Missing{claim, what, lost[what].Error()})
		}
	}
	return all
}

// Sweep removes what another program with the same configuration has left for a claim, or a run of this program
// that recorded nothing. Only items with keepalived's protocol number are removed.
func (k *Keeper) Sweep(claim string, e holding.Extras) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.on[claim] != nil {
		return
	}
	marked := holding.Extras{
		Routes: slices.DeleteFunc(slices.Clone(e.Routes), func(r holding.Route) bool { return r.Protocol != holding.ProtocolKeepalived }),
		Rules:  slices.DeleteFunc(slices.Clone(e.Rules), func(r holding.Rule) bool { return r.Protocol != holding.ProtocolKeepalived }),
	}
	k.remove(claim, newKept(marked), marked)
}

// remove removes items that no claim has any more, the last ones first.
func (k *Keeper) remove(claim string, h *kept, e holding.Extras) {
	off := func(text string, remove func() error) (err error) {
		if !k.host[text] && k.users[text] == 0 {
			if undo := h.undo[text]; undo != nil {
				remove = undo
			}
			err = remove()
		}
		delete(h.lost, text)
		delete(h.undo, text)
		delete(h.sourceless, text)
		if k.users[text] == 0 {
			delete(k.links, text)
		}
		return err
	}
	routeOrRuleOff := func(text string, remove func() error) {
		if err := off(text, remove); err != nil {
			k.Log.Error("removing a virtual route or rule failed", "claim", claim, "what", text, "err", err)
		}
	}
	defer maps.DeleteFunc(k.host, func(text string, _ bool) bool { return k.users[text] == 0 })
	for _, r := range slices.Backward(e.Rules) {
		routeOrRuleOff(r.String(), func() error { return k.removeRule(r, e.Rules) })
	}
	for _, r := range slices.Backward(e.Routes) {
		routeOrRuleOff(r.String(), func() error { return k.kernel.removeRoute(r) })
	}
	for _, a := range slices.Backward(e.Addresses) {
		if err := off(a.String(), func() error { return k.kernel.removeAddress(a) }); err != nil {
			k.Log.Error("removing a static address failed", "claim", claim, "what", a.String(), "err", err)
		}
		delete(k.beside, a.Place())
	}
}

// put adds what is missing. fresh has the texts of the items that are new for the claim: a missing one was not removed by others.
// untried has those of them that no other claim has: one that is there already is the host's own.
func (k *Keeper) put(claim string, h *kept, fresh, untried map[string]bool) {
	defer func() {
		if delete(k.lacking, claim); len(h.lost) > 0 {
			k.lacking[claim] = true
		}
		close(k.changed)
		k.changed = make(chan struct{})
	}()
	on := func(text string, marked, untracked bool, add func() (undo func() error, err error)) {
		first, hosts := fresh[text], untried[text] && !marked
		delete(untried, text) // a file may have it twice
		why, missing := h.lost[text]
		if untracked && !first && !missing {
			return
		}
		undo, err := add()
		if undo != nil && (err == nil || errors.Is(err, errThere)) {
			h.undo[text] = undo
		}
		switch {
		case errors.Is(err, errThere):
			if hosts {
				k.host[text] = true
			}
			delete(h.lost, text)
		case err != nil:
			if (!missing || why.Error() != err.Error()) && !errors.Is(err, errComing) {
				k.Log.Warn("a virtual route or rule cannot be added; retrying when something changes on this host", "claim", claim, "what", text, "err", err)
			}
			h.lost[text] = err
		default:
			delete(k.host, text)
			delete(h.lost, text)
			if missing && !errors.Is(why, errComing) {
				k.Log.Info("a virtual route or rule that failed earlier has now been added", "claim", claim, "what", text)
			} else if !missing && !first {
				k.Mended(claim, text+": the address, route or rule had been removed")
			}
		}
	}
	for _, a := range h.Addresses {
		hosts := k.host[a.String()]
		on(a.String(), false, false, func() (func() error, error) {
			if h.leaving[a.Place()] && k.kernel.expires(a.Place()) {
				return nil, errThere
			}
			return k.addAddress(a)
		})
		if hosts { // also if a restart of the network has removed it, and this program was the first to add it again
			k.host[a.String()] = true
		}
	}
	k.noteBeside(h.Addresses)
	for _, r := range h.Routes {
		on(r.String(), r.Protocol == holding.ProtocolKeepalived, r.Untracked && !h.shaken[r.String()], func() (func() error, error) {
			undo, err := k.addRoute(h, r)
			if err != nil && !errors.Is(err, errThere) && h.needsComing(r) {
				err = errComing
			}
			return undo, err
		})
	}
	clear(h.shaken)
	for _, r := range h.Rules {
		on(r.String(), r.Protocol == holding.ProtocolKeepalived, r.Untracked, func() (func() error, error) { return nil, k.addRule(r) })
	}
}

// makeWay puts static addresses behind the host's own address of their subnet, because Linux sends from the first one. That concerns
// those that were behind an address of the host's before. Any other may be the one by which the host is known.
func (k *Keeper) makeWay(h *kept) {
	for _, a := range h.Addresses {
		if !k.beside[a.Place()] || k.host[a.String()] {
			continue
		}
		own := func(o netlink.Addr) bool {
			addr, _ := netip.AddrFromSlice(o.IP.To4())
			return !k.added(h, holding.Place{Interface: a.Interface, Addr: addr})
		}
		if ahead, behind := k.kernel.around(a); slices.ContainsFunc(ahead, own) || !slices.ContainsFunc(behind, own) {
			continue
		}
		if err := k.kernel.putLast(a); err != nil {
			k.Log.Warn("a static address cannot be reordered to come after the host's own address, "+
				"so the kernel may use it as the source address", "address", a.String(), "err", err)
			continue
		}
		k.Mended(Host, a.String()+": the address was listed before the host's own address, so the host used it as its source address")
	}
}

// added reports whether the address is one that this program adds: a static or a virtual one.
func (k *Keeper) added(h *kept, at holding.Place) bool {
	static := func(a holding.Address) bool { return a.Place() == at && !k.host[a.String()] }
	return slices.ContainsFunc(h.Addresses, static) || k.Virtual(at.Interface, at.Addr)
}

// noteBeside notes which of the static IPv4 addresses are behind another address now. See Beside.
func (k *Keeper) noteBeside(static []holding.Address) {
	first := map[string]netip.Addr{}
	for _, a := range static {
		if !a.Prefix.Addr().Is4() || k.beside[a.Place()] {
			continue
		}
		own, listed := first[a.Interface]
		if !listed {
			own = k.kernel.firstAddress(a.Interface)
			if slices.ContainsFunc(static, func(s holding.Address) bool { return s.Prefix.Addr() == own }) {
				own = netip.Addr{}
			}
			first[a.Interface] = own
		}
		if own.IsValid() {
			k.beside[a.Place()] = true
		}
	}
}
