package placer

import (
	"cmp"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// places knows which of the configuration's addresses on this host are the host's own. An address that the host has
// by its own configuration, as an address owner does (RFC 9568 section 1.6), is never added or removed. Only the
// loop changes places; the watch and the sockets read it, too.
type places struct {
	log *slog.Logger

	mu  sync.Mutex // guards the fields below
	all map[holding.Place]*placed
	of  map[string][]holding.Address // by instance
	// former has the host's own addresses that a reload has taken out of the configuration. A claim that still runs with its old settings
	// lists them, and must neither add nor remove them.
	former map[holding.Place]netip.Prefix
	// inherited is Config.Inherited, until the first configuration.
	inherited []holding.Address
}

// placed is what is known about one place.
type placed struct {
	claim string
	want  holding.Address
	owner bool
	put   bool         // this process has added it, or is about to
	host  netip.Prefix // the host's own address here, present or not; invalid: the host has none
	there bool         // host is on the interface
	scope string       // the only one with which the kernel accepts it; empty: that of want
	past  bool         // no longer in the configuration; remembered until it is off
}

// Claim is a claim of the configuration.
type Claim struct {
	Name      string
	Instances []Instance
}

// Instance is what a Placer needs to know about a VRRP instance.
type Instance struct {
	Name      string
	Addresses []holding.Address
	Owner     bool // the addresses belong to this host: priority 255 (RFC 9568 section 1.6)
}

// Configure replaces the addresses of the configuration. An address that is found at a new place is the host's own,
// unless it looks as a program with this configuration would have added it, or left says that the previous run
// added it. If owns is false, no address may be the host's own, because nothing would silence it while another node
// holds the claim. What is held stays until Hold or Drop is called.
func (pl *Placer) Configure(claims []Claim, left []holding.Address, owns bool) error {
	next, of := map[holding.Place]*placed{}, map[string][]holding.Address{}
	listed := map[string][]holding.Entry{}
	for _, c := range claims {
		for _, in := range c.Instances {
			of[in.Name] = in.Addresses
			for _, a := range in.Addresses {
				next[a.Place()] = &placed{claim: c.Name, want: a, owner: in.Owner && owns}
				if _, done := listed[a.Interface]; done {
					continue
				}
				var err error
				if listed[a.Interface], err = pl.entries(a.Interface); err != nil {
					return err
				}
			}
		}
	}
	candidates := listed
	if !owns {
		candidates = nil
	}
	free := pl.places.replace(next, of, candidates, left)
	pl.markOutdated()
	pl.subnets = subnetsOf(claims)
	for iface, there := range listed {
		pl.warnNarrow(iface, there)
	}
	if len(free) > 0 {
		return pl.Freed(free)
	}
	return nil
}

// replace switches to the places of a configuration. listed has the addresses on its interfaces. replace returns
// the host's own addresses that are no longer in the configuration.
func (p *places) replace(next map[holding.Place]*placed, of map[string][]holding.Address, listed map[string][]holding.Entry, left []holding.Address) (free []holding.Address) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for place, old := range p.all {
		if now, stays := next[place]; stays {
			now.put = old.put
		} else if old.put {
			old.past = true
			next[place] = old
		} else if old.host.IsValid() {
			free = append(free, old.want)
			p.former[place] = old.host
		}
	}
	added := map[holding.Address]bool{}
	for _, a := range left {
		added[holding.Address{Prefix: a.Prefix, Interface: a.Interface}] = true
	}
	for _, there := range listed {
		for _, e := range there {
			place := e.Place()
			now := next[place]
			if now == nil || now.put || added[holding.Address{Prefix: e.Prefix, Interface: e.Interface}] {
				continue
			}
			inherited := slices.Contains(p.inherited, holding.Address{Prefix: e.Prefix, Interface: e.Interface})
			inherited = inherited || p.former[place] == e.Prefix
			if before := p.all[place]; inherited || before != nil && before.host == e.Prefix || holding.OfHost(e, now.want, now.owner, there) {
				now.host, now.there = e.Prefix, true
				p.log.Warn("a configured VIP is one of this host's own addresses: solovip neither adds nor removes it",
					"claim", now.claim, "address", e.String())
			}
		}
	}
	maps.DeleteFunc(p.former, func(place holding.Place, _ netip.Prefix) bool { return next[place] != nil })
	p.all, p.of, p.inherited = next, of, nil
	return free
}

// get returns what is known about a place. If it is not in the configuration, the result has no claim.
func (p *places) get(place holding.Place) placed {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at := p.all[place]; at != nil {
		return *at
	}
	return placed{host: p.former[place]}
}

// put records that this process is about to add the addresses, or that they are off.
func (p *places) put(addrs []holding.Address, on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range addrs {
		at := p.all[a.Place()]
		if at == nil {
			continue
		}
		if at.put = on; at.past && !on {
			delete(p.all, a.Place())
		}
	}
}

// keep records that the host has the address by its own configuration, or has lost it.
func (p *places) keep(a holding.Address, there bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at := p.all[a.Place()]; at != nil {
		at.host, at.there = a.Prefix, there
	}
}

// Hosts returns the addresses of the configuration that the host has by its own configuration, too.
func (pl *Placer) Hosts() []holding.Address { return pl.places.hosts("") }

// hosts returns the host's own addresses among those of the configuration, on one interface or, if iface is empty,
// on all.
func (p *places) hosts(iface string) (own []holding.Address) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for place, at := range p.all {
		if at.host.IsValid() && (iface == "" || place.Interface == iface) {
			own = append(own, holding.Address{Prefix: at.host, Interface: place.Interface})
		}
	}
	return own
}

// isHost reports whether the entry is the host's own.
func (p *places) isHost(e holding.Entry) bool {
	at := p.get(e.Place())
	return at.claim == "" || at.host == e.Prefix
}

// Answers returns the claim's addresses that this host answers for while it holds the claim: all except those that
// a reload has moved to another held claim, and the host's own that a reload has taken out of the configuration.
func (pl *Placer) Answers(claim string, addrs []holding.Address) []holding.Address {
	return slices.Collect(pl.answers(claim, addrs))
}

// Moved reports whether Answers leaves the address out.
func (pl *Placer) Moved(claim string, a holding.Address) bool {
	at := pl.places.get(a.Place())
	backWithHost := at.claim == "" && at.host.IsValid()
	return backWithHost || pl.heldByAnother(claim, a.Place(), at)
}

func (pl *Placer) answers(claim string, addrs []holding.Address) iter.Seq[holding.Address] {
	return func(yield func(holding.Address) bool) {
		for _, a := range addrs {
			if !pl.Moved(claim, a) && !yield(a) {
				return
			}
		}
	}
}

// Wanted returns the claim's addresses that this process has to add: all except the host's own, and those that a
// reload has moved to another held claim.
func (pl *Placer) Wanted(claim string, addrs []holding.Address) []holding.Address {
	return slices.Collect(pl.places.wanted(pl.answers(claim, addrs)))
}

// wanted returns the addresses that this process has to add.
func (p *places) wanted(addrs iter.Seq[holding.Address]) iter.Seq[holding.Address] {
	return func(yield func(holding.Address) bool) {
		for a := range addrs {
			at := p.get(a.Place())
			a.Scope = cmp.Or(at.scope, a.Scope)
			if !at.host.IsValid() && !yield(a) {
				return
			}
		}
	}
}

// scope records that the kernel accepts the address only with that scope.
func (p *places) scope(a holding.Address, scope string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at := p.all[a.Place()]; at != nil {
		at.scope, at.want.Scope = scope, scope
	}
}

// Virtual returns a function that reports whether an address on the interface is a virtual one. The host must not
// use those as source.
func (pl *Placer) Virtual(iface string) func(netip.Addr) bool {
	return func(a netip.Addr) bool {
		at := pl.places.get(holding.Place{Interface: iface, Addr: a})
		return at.claim != "" && !at.host.IsValid()
	}
}

// Conflict returns why an instance cannot take part on this host, whatever the state of its interface: an address
// owner has lost its address, which only the host's administrator can restore. Empty: there is no conflict.
func (pl *Placer) Conflict(instance string) string {
	p := &pl.places
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.of[instance] {
		if at := p.all[a.Place()]; at != nil && at.host.IsValid() && !at.there {
			return fmt.Sprintf("the host has lost its own address %v: add the address again, or run `solovip reload` if it no "+
				"longer belongs to this host", a)
		}
	}
	return ""
}

// Expected reports whether this process caused the address event.
func (pl *Placer) Expected(ev vip.AddressEvent) bool {
	at := pl.places.get(holding.Place{Interface: ev.Interface, Addr: ev.Prefix.Addr()})
	if at.claim == "" || at.host == ev.Prefix {
		return false
	}
	return ev.Added == at.put && (!ev.Added || at.want.Prefix == ev.Prefix)
}

// ClaimOf returns the claim for which this process has added the address, with this prefix length; empty: it has not.
func (pl *Placer) ClaimOf(a holding.Address) string {
	if at := pl.places.get(a.Place()); at.put && at.want.Prefix == a.Prefix {
		return at.claim
	}
	return ""
}
