package placer

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// Kernel is the part of vip.Kernel that a Placer needs.
type Kernel interface { //nolint:interfacebloat // everything that is done to addresses
	Entries(iface string) ([]holding.Entry, error)
	Add(a holding.Address, lifetime time.Duration) error
	Extend(all []vip.Extension) error
	Restore(a holding.Address, lifetime time.Duration) (gone bool, err error)
	Remove(a holding.Address) error
	Delete(a holding.Address) error
}

// Config is what a Placer needs. None of the functions may call the Placer,
// except that Freed may call Moved.
type Config struct {
	Kernel Kernel
	Log    *slog.Logger
	// Beat is called between two addresses, because many of them take long on a busy host.
	Beat func()
	// Greet announces an address that is added to a claim which is held already.
	Greet func(a holding.Address)
	// Record stores which addresses of a claim may be on this host, before they are. If this process dies, its
	// successor removes them.
	Record func(claim string, addrs []holding.Address) error
	// Freed is called with addresses that the Placer no longer looks after: those that it has taken off although their claim stays held,
	// and the host's own addresses once a reload has removed them from the configuration.
	Freed func(addrs []holding.Address) error
	// Mended is called with what others had changed about the addresses of a claim, once that is restored.
	Mended func(claim, found string)
	// Inherited is what Placer.Hosts returned in the previous run. Those that the first Configure finds are still the host's own.
	Inherited []holding.Address
}

// Placer keeps the addresses of claims on this host. Only one goroutine may use it, except for Virtual, Conflict,
// ClaimOf and Expected, which are safe for concurrent use.
type Placer struct {
	Config
	Lifetimes Lifetimes // may be changed before Configure
	// PauseClock, if set, lets the extensions pause for 5 s after this host has got an address, so that ntpd finds it. Addresses then
	// live up to that much longer than asked for. Set it only if something else silences them in time.
	PauseClock func() time.Time

	pauseEnd time.Time
	places   places
	held     map[string]*held
	outdated outdated
	// strays are addresses that this process added and no longer looks after, with the name of their interface. That may have been
	// renamed with the address on it: then the kernel reports the address under the new name.
	strays  map[netip.Prefix]string
	indexes map[string]int // of the interfaces by name; that of a name with addresses of this process outlasts a renaming

	subnets map[string][]netip.Prefix // by interface: the IPv4 subnets of the configuration
	narrow  map[string][]netip.Prefix // those of them that warnNarrow has logged

	listed     map[string][]holding.Entry // by interface, during Together; else nil
	extensions []vip.Extension            // of the last Extend: its memory serves for the next one
	extended   map[string]bool            // the same
}

// held is what is on this host for a claim.
type held struct {
	addresses  []holding.Address
	lifetime   func() time.Duration
	turn       int               // how often lifetimes were extended
	lifetimes  Lifetimes         // by which they were extended last
	outlasts   time.Time         // the end of the pause that their lifetimes allow for
	incomplete bool              // an address is gone, and could not be restored at once
	disturbed  bool              // somebody may have changed something
	missing    []holding.Address // those that the host cannot have yet: see unready
}

// New returns a Placer that does not hold any claim yet.
func New(cfg Config) *Placer {
	return &Placer{
		Config: cfg, held: map[string]*held{}, strays: map[netip.Prefix]string{},
		places: places{log: cfg.Log, inherited: cfg.Inherited, former: map[holding.Place]netip.Prefix{}},
		narrow: map[string][]netip.Prefix{}, indexes: map[string]int{}, outdated: newOutdated(),
	}
}

// ErrShort means that the address is missing and the permission ends too soon to add it.
var ErrShort = errors.New("the permission to hold the VIP expires too soon to add the address")

// Hold adds the wanted addresses of a claim, or extends their lifetimes, and removes addresses that it added before
// and that are no longer wanted. lifetime returns how long an address may live from the time of the call; 0: its
// lifetime is not extended.
func (pl *Placer) Hold(claim string, want []holding.Address, lifetime func() time.Duration) error {
	h := pl.held[claim]
	if h == nil {
		h = &held{}
		pl.held[claim] = h
	}
	pl.noteWanted(claim, want)
	whole := len(h.addresses) > 0 && pl.stands(claim, want)
	want = pl.Wanted(claim, want)
	h.lifetime = func() time.Duration { return pl.lifetimeOf(lifetime(), len(want)) }
	if !slices.Equal(h.addresses, want) {
		if err := pl.Record(claim, union(h.addresses, want)); err != nil {
			return err
		}
		pl.places.lend(claim, want)
		pl.places.put(want, true)
		pl.beginPause()
		for _, a := range want {
			delete(pl.strays, a.Prefix)
		}
		h.disturbed = h.disturbed || len(h.addresses) > 0
	}
	due := want
	if whole {
		due = pl.due(h)
	} else if h.disturbed {
		var err error
		if due, err = pl.converge(claim, h, want); err != nil {
			return err
		}
	}
	h.addresses, h.disturbed = want, false
	return pl.extendEach(claim, h, due)
}

// extendEach adds or extends these addresses of a claim, one after the other.
func (pl *Placer) extendEach(claim string, h *held, due []holding.Address) error {
	var missing []holding.Address
	var why []error
	missed := setOf(h.missing)
	if h.incomplete {
		pl.beginPause()
	}
	outlasts := pl.pauseEnd
	for _, a := range due {
		pl.Beat()
		switch err := pl.extend(a, h.lifetime()); {
		case unready(err):
			missing, why = append(missing, a), append(why, err)
		case err != nil:
			h.disturbed = h.disturbed || pl.Lifetimes != Exact // else the rest would wait for its turn
			return err
		case missed[a]:
			pl.beginPause()
			pl.Greet(a)
		}
	}
	h.turn++
	h.lifetimes = pl.Lifetimes
	h.outlasts = outlasts
	h.incomplete = false
	return pl.without(claim, h, missing, errors.Join(why...))
}

// Extension is a claim whose addresses have to be extended. Claim and Want are as in Hold.
type Extension struct {
	Claim string
	Want  []holding.Address
	For   time.Duration // the new lifetime
}

// Extend extends the addresses of many claims at once. It returns the claims for which it did so, in a map that is valid until
// the next call. The others need Hold, because there is more to do.
func (pl *Placer) Extend(claims []Extension) map[string]bool {
	if clear(pl.extended); pl.extended == nil {
		pl.extended = map[string]bool{}
	}
	all, extended := pl.extensions[:0], pl.extended
	for _, c := range claims {
		if pl.outdated.has(c.Claim) {
			pl.noteWanted(c.Claim, c.Want)
		}
		if c.For <= 0 || !pl.stands(c.Claim, c.Want) {
			continue
		}
		h := pl.held[c.Claim]
		due := pl.due(h)
		if slices.ContainsFunc(due, func(a holding.Address) bool { return !a.Prefix.Addr().Is4() }) {
			continue
		}
		for _, a := range due {
			all = append(all, vip.Extension{Address: a, Lifetime: pl.lifetimeOf(c.For, len(h.addresses))})
		}
		extended[c.Claim] = true
	}
	if pl.extensions = all; len(all) > 0 && pl.Kernel.Extend(all) != nil {
		return nil // Hold finds the cause
	}
	for claim := range extended {
		pl.held[claim].turn++
		pl.held[claim].outlasts = pl.pauseEnd
	}
	return extended
}

// stands reports whether a claim has all its addresses on with the present kind of lifetime, as far as is known.
func (pl *Placer) stands(claim string, want []holding.Address) bool {
	h := pl.held[claim]
	if h == nil || h.disturbed || h.incomplete || len(h.missing) > 0 || h.lifetimes != pl.Lifetimes {
		return false
	}
	i := 0
	for a := range pl.places.wanted(pl.answers(claim, want)) {
		if i == len(h.addresses) || h.addresses[i] != a {
			return false
		}
		i++
	}
	return i == len(h.addresses)
}

// unready reports whether the host cannot have an address yet: it accepts no IPv6 addresses there, or the interface is
// missing. The claim would not be held if it tracked that interface.
func unready(err error) bool {
	return errors.Is(err, vip.ErrIPv6Off) || errors.Is(err, vip.ErrInterface)
}

// without logs the addresses that the host cannot have. As in keepalived, the claim is held with its other addresses. If
// there are none, without returns an error.
func (pl *Placer) without(claim string, h *held, missing []holding.Address, why error) error {
	if len(missing) > 0 && len(missing) == len(h.addresses) {
		return why
	}
	if len(missing) != len(h.missing) && len(missing) > 0 {
		pl.Log.Warn("some VIPs of the resource group cannot be added on this host; this node holds the remaining ones",
			"claim", claim, "err", why)
	}
	h.missing = missing
	return nil
}

// Holds reports whether Hold was called for the claim, and Drop has not succeeded since.
func (pl *Placer) Holds(claim string) bool { return pl.held[claim] != nil }

// Missing returns the addresses of a held claim that the last Hold could not add. The caller must not change them.
func (pl *Placer) Missing(claim string) []holding.Address {
	if h := pl.held[claim]; h != nil {
		return h.missing
	}
	return nil
}

// union returns a, followed by what only b has.
func union(a, b []holding.Address) []holding.Address {
	all, has := slices.Clone(a), setOf(a)
	for _, x := range b {
		if !has[x] {
			all, has[x] = append(all, x), true
		}
	}
	return all
}

func setOf(list []holding.Address) map[holding.Address]bool {
	set := make(map[holding.Address]bool, len(list))
	for _, a := range list {
		set[a] = true
	}
	return set
}

// extend sets a new lifetime, and adds the address if it is missing. If the kernel refuses the scope, the address
// gets that of the others in its subnet.
func (pl *Placer) extend(a holding.Address, lifetime time.Duration) error {
	if lifetime > 0 {
		err := pl.Kernel.Add(a, lifetime)
		if other, ok := errors.AsType[*vip.ScopeError](err); ok {
			pl.Log.Warn("the VIP gets the same scope as the other addresses in its subnet, because the kernel requires that",
				"address", a.String(), "scope", other.Scope)
			pl.places.scope(a, other.Scope)
			a.Scope = other.Scope
			err = pl.Kernel.Add(a, lifetime)
		}
		return err
	}
	if there, err := pl.there(a); err != nil || !there {
		return errors.Join(ErrShort, err)
	}
	return nil
}

// there reports whether the address is on its interface, with any prefix length.
func (pl *Placer) there(a holding.Address) (bool, error) {
	on, err := pl.entries(a.Interface)
	return slices.ContainsFunc(on, func(e holding.Entry) bool { return e.Place() == a.Place() }), err
}

// entries lists the addresses of an interface. A missing interface has none.
func (pl *Placer) entries(iface string) ([]holding.Entry, error) {
	on, err := pl.Kernel.Entries(iface)
	if errors.Is(err, vip.ErrInterface) {
		return nil, nil
	}
	return on, err
}

// Together calls hold, which calls Hold for many claims after a change on the host. While there is nothing to mend, these calls
// list an interface only once: it may have hundreds of addresses. What others change meanwhile is reported to Changed afterwards.
func (pl *Placer) Together(hold func()) {
	pl.listed = map[string][]holding.Entry{}
	defer func() { pl.listed = nil }()
	hold()
}

// listing is entries, but may return an earlier list during Together.
func (pl *Placer) listing(iface string) ([]holding.Entry, error) {
	if on, known := pl.listed[iface]; known {
		return on, nil
	}
	on, err := pl.entries(iface)
	if err == nil && pl.listed != nil {
		pl.listed[iface] = on
	}
	return on, err
}

// converge changes the kernel's addresses of a held claim to the wanted ones, and reports what others had changed. It returns the
// addresses that still need a lifetime, or may be missing.
func (pl *Placer) converge(claim string, h *held, want []holding.Address) (due []holding.Address, err error) {
	var there []holding.Entry
	var listed []string
	for _, a := range slices.Concat(want, h.addresses) {
		if slices.Contains(listed, a.Interface) {
			continue
		}
		listed = append(listed, a.Interface)
		on, err := pl.listing(a.Interface)
		if err != nil {
			return nil, err
		}
		there = append(there, on...)
	}
	lasting := map[holding.Address]bool{}
	for i, e := range there {
		if pl.permanent(h) && e.Lifetime == 0 {
			there[i].Lifetime, lasting[holding.Address{Prefix: e.Prefix, Interface: e.Interface}] = vip.Forever, true
		}
	}
	steps, found := holding.Compare(want, h.addresses, there, pl.places.isHost)
	if len(steps) > 0 {
		clear(pl.listed)
		pl.beginPause()
	}
	for _, what := range found {
		pl.Mended(claim, what)
	}
	unchanged := setOf(h.addresses)
	due = slices.DeleteFunc(slices.Clone(want), func(a holding.Address) bool {
		return pl.Lifetimes == Permanent && unchanged[a] && lasting[holding.Address{Prefix: a.Prefix, Interface: a.Interface}]
	})
	return due, pl.carryOut(claim, h, want, steps, there)
}

// permanent reports whether this process may have left a claim's addresses without a lifetime. A reload can have changed Lifetimes.
func (pl *Placer) permanent(h *held) bool {
	return pl.Lifetimes == Permanent || h.lifetimes == Permanent
}

// carryOut applies the steps that lead from there to the wanted addresses of a claim.
func (pl *Placer) carryOut(claim string, h *held, want []holding.Address, steps []holding.Step, there []holding.Entry) error {
	wanted := map[holding.Place]bool{}
	for _, a := range want {
		wanted[a.Place()] = true
	}
	unwanted := slices.DeleteFunc(slices.Clone(h.addresses), func(a holding.Address) bool { return wanted[a.Place()] })
	passed, err := pl.passOn(claim, pl.Answers(claim, unwanted))
	if err != nil {
		return err
	}
	defer pl.bridge(steps, there, h.lifetime())()
	var gone []holding.Address
	for _, s := range steps {
		pl.Beat()
		if s.On {
			err := pl.extend(s.Address, h.lifetime())
			if unready(err) {
				continue // Hold logs it
			}
			if err != nil {
				return err
			}
			pl.Greet(s.Address)
			continue
		}
		dropped := !wanted[s.Place()]
		if passed[s.Place()] || (dropped && pl.heldByAnother(claim, s.Place(), pl.places.get(s.Place()))) {
			continue
		}
		if err := pl.Kernel.Remove(s.Address); err != nil {
			return err
		}
		if dropped {
			gone = append(gone, s.Address)
		}
	}
	pl.places.put(gone, false)
	// An address stays behind the gate if the host has it, or if it belongs to a held claim, which may add it before the gate is armed
	// again. That can be this very claim, if it is only leaving the address to another node for now.
	gone = slices.DeleteFunc(gone, func(a holding.Address) bool {
		to := pl.places.get(a.Place())
		return to.host.IsValid() || pl.held[to.claim] != nil
	})
	if len(gone) > 0 {
		if err := pl.Freed(gone); err != nil {
			return err
		}
	}
	return pl.Record(claim, want)
}

// bridge adds a stand-in with another prefix length for each IPv4 address that the steps remove and add again. Without it the host
// would not answer for a moment, and the kernel would remove the routes that have the address as source, or all of its interface.
// end removes the stand-ins. They live no longer than the addresses do.
func (pl *Placer) bridge(steps []holding.Step, there []holding.Entry, lifetime time.Duration) (end func()) {
	var added []holding.Address
	for i, s := range steps {
		if lifetime <= 0 || !s.On || !s.Prefix.Addr().Is4() || i == 0 || steps[i-1].Place() != s.Place() {
			continue
		}
		a := holding.Address{Prefix: netip.PrefixFrom(s.Prefix.Addr(), 32), Interface: s.Interface}
		for a.Prefix == s.Prefix || slices.ContainsFunc(there, func(e holding.Entry) bool { return e.Prefix == a.Prefix }) {
			a.Prefix = netip.PrefixFrom(a.Prefix.Addr(), a.Prefix.Bits()-1)
		}
		pl.Beat()
		if pl.Kernel.Add(a, lifetime) == nil { // else the change has to do without it
			added = append(added, a)
		}
	}
	return func() {
		for _, a := range added {
			pl.Beat()
			if err := pl.Kernel.Remove(a); err != nil {
				pl.Log.Warn("a VIP is on its interface with two prefix lengths: removing the temporary one failed", "address", a.String(), "err", err)
			}
		}
	}
}

// heldByAnother reports whether a reload has moved the address to another claim that is held here, too. at is what is known about
// its place.
func (pl *Placer) heldByAnother(claim string, place holding.Place, at placed) bool {
	if at.claim == claim {
		return false
	}
	h := pl.held[at.claim]
	return h != nil && slices.ContainsFunc(h.addresses, func(a holding.Address) bool { return a.Place() == place })
}

// Drop removes the given addresses of a claim, and everything else that Hold added for it, with any prefix length.
// The host's own addresses stay, and so do those that another held claim has too, because of a reload. Without an
// error, the kernel has confirmed that nothing is left, and Drop returns the addresses that are off.
func (pl *Placer) Drop(claim string, addrs []holding.Address) ([]holding.Address, error) {
	all := addrs
	if h := pl.held[claim]; h != nil {
		all = union(addrs, h.addresses) // an address that a reload has just removed may still be on
		for _, a := range h.addresses {
			pl.strays[a.Prefix] = a.Interface
		}
	}
	pl.outdated.forget(claim)
	all = pl.Answers(claim, all)
	passed, err := pl.passOn(claim, all)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(a holding.Address) bool { return passed[a.Place()] })
	pl.places.put(all, false)
	var errs []error
	for _, a := range all {
		pl.Beat()
		errs = append(errs, pl.remove(a))
	}
	err = errors.Join(errs...)
	if err == nil {
		delete(pl.held, claim)
	}
	return slices.Collect(pl.places.wanted(slices.Values(all))), err
}

// remove removes the address with any prefix length, except for the host's own entry.
func (pl *Placer) remove(a holding.Address) error {
	own := pl.places.get(a.Place()).host
	if !own.IsValid() {
		return pl.Kernel.Delete(a)
	}
	there, err := pl.entries(a.Interface)
	errs := []error{err}
	for _, e := range there {
		if e.Place() == a.Place() && e.Prefix != own {
			errs = append(errs, pl.Kernel.Remove(e.Address))
		}
	}
	return errors.Join(errs...)
}
