package daemon

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/placer"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp/vip"
)

// openPlacer creates the placer, which keeps the addresses of claims on this host.
func (d *daemon) openPlacer() {
	d.placer = placer.New(placer.Config{
		Kernel: yielding{d.kernel, d}, Log: d.log, Beat: d.beat, Greet: d.greet, Record: d.run.setAddresses, Freed: d.openForGood,
		Mended:    func(claim, found string) { d.mended.add(d.often, "address", claim, found) },
		Inherited: d.formerHosts(),
	})
}

// greetings is how often an address is announced that is added to a claim while it is held.
const greetings = 3

func (d *daemon) greet(a holding.Address) {
	for range greetings {
		if err := d.kernel.Announce(a.Interface, a.Prefix.Addr()); err != nil {
			d.log.Debug("announcing an address", "address", a.String(), "err", err)
			return
		}
	}
}

// greetAgain announces the addresses that are held on an interface whose MAC address has changed. Otherwise their clients would
// send to the old one until their entries expire.
func (d *daemon) greetAgain(iface string) {
	var all []netip.Addr
	for _, claim := range sortedKeys(d.added) {
		if a := d.added[claim]; !late(a, boottime.Now()) {
			for _, addr := range wanted(a, d.claim(claim).Addresses) {
				if addr.Interface == iface {
					all = append(all, addr.Prefix.Addr())
				}
			}
		}
	}
	for some := range slices.Chunk(all, announceTogether) {
		for range greetings {
			if err := d.kernel.Announce(iface, some...); err != nil {
				d.often.Warn("announcing addresses from another MAC address", "of", iface, "err", err)
				return
			}
		}
		d.beat()
	}
}

// configurePlacer tells the placer the addresses of the configuration. Those in the run state were added by the
// previous run, or by this one.
func (d *daemon) configurePlacer(s *settings.Settings) error {
	var left []holding.Address
	for _, c := range d.run.data.Claims {
		left = append(left, c.Addresses...)
	}
	var claims []placer.Claim
	for _, name := range sortedKeys(s.Claims) {
		c := placer.Claim{Name: name}
		for _, in := range s.Claims[name].Instances {
			set := s.Instances[in]
			c.Instances = append(c.Instances, placer.Instance{Name: in, Addresses: set.Addresses, Owner: set.Owner})
		}
		claims = append(claims, c)
	}
	// With gate lifetime nothing could silence an address of the host's own configuration.
	if err := d.placer.Configure(claims, left, !s.Node.ByLifetime); err != nil {
		return err
	}
	d.recordHosts()
	return nil
}

var errLate = errors.New("the permission ended before the addresses were on: this process was stalled")

// putOn adds the addresses of claims, or extends their lifetimes, and appends the results.
func (d *daemon) putOn(results []node.Event, all []node.AddAddresses) []node.Event {
	if len(all) == 0 {
		return results
	}
	now := boottime.Now()
	due := d.spare.extensions[:0]
	for _, a := range all {
		if d.ungated[a.Claim] == nil && !late(a, now) && d.run.knows(a.Claim) {
			due = append(due, placer.Extension{Claim: a.Claim, Want: wanted(a, d.claim(a.Claim).Addresses), For: d.lifetime(a, now)})
		}
	}
	extended := d.placer.Extend(due)
	d.spare.extensions = due
	now = boottime.Now()
	done := make(node.AddressesExtended, 0, len(extended))
	for _, a := range all {
		var err error
		switch {
		case !extended[a.Claim]:
			err = d.addAddresses(a)
			d.beat()
		case late(a, now):
			err = errLate
		default:
			d.added[a.Claim] = a
			d.addExtras(a.Claim)
			done = append(done, a.Claim)
			continue
		}
		results = append(results, node.AddressesDone{Claim: a.Claim, On: true, Err: err})
	}
	if len(done) > 0 {
		results = append(results, done)
	}
	return results
}

// late reports whether the permission for these addresses has ended.
func late(a node.AddAddresses, now time.Time) bool { return !a.Until.IsZero() && !now.Before(a.Until) }

// lifetime returns how long the claim's addresses may live from now on.
func (d *daemon) lifetime(a node.AddAddresses, now time.Time) time.Duration {
	left := a.Until.Sub(now)
	switch {
	case a.Until.IsZero():
		return max(d.claim(a.Claim).Lifetime, node.ShortestLifetime)
	case d.settings.Node.ByLifetime:
		return left.Truncate(time.Second) // the kernel counts whole seconds, and the address must not outlast the permission
	}
	return max(left, node.ShortestLifetime) // the gate silences it in time; the lifetime is the fallback
}

// lifetimes returns a function that computes lifetime when it is called, by the latest permission. After that has ended it returns 0:
// a process that was frozen must not restore and announce the addresses that have expired meanwhile.
func (d *daemon) lifetimes(claim string) func() time.Duration {
	return func() time.Duration {
		a, held := d.added[claim]
		if now := boottime.Now(); held && !late(a, now) {
			return d.lifetime(a, now)
		}
		return 0
	}
}

// addAddresses adds the claim's addresses, or extends their lifetimes. It checks the deadline before and after,
// because this process may have been frozen since the decision.
func (d *daemon) addAddresses(a node.AddAddresses) error {
	if err := d.ungated[a.Claim]; err != nil {
		return err
	}
	if late(a, boottime.Now()) {
		return errLate
	}
	if err := d.remember(a.Claim); err != nil {
		return err
	}
	set := d.claim(a.Claim)
	d.added[a.Claim] = a
	d.route(a.Claim, gated(set.Routed))
	err := d.placer.Hold(a.Claim, wanted(a, set.Addresses), d.lifetimes(a.Claim))
	if late(a, boottime.Now()) {
		return errors.Join(errLate, err)
	}
	if err == nil {
		d.addExtras(a.Claim)
	}
	return err
}

// wanted returns the claim's addresses without those that a leaves out.
func wanted(a node.AddAddresses, all []holding.Address) []holding.Address {
	if len(a.Without) == 0 {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(addr holding.Address) bool { return slices.Contains(a.Without, addr.Prefix.Addr()) })
}

// without returns the addresses that are left out while the claim of this instance is held.
func (d *daemon) without(instance string) []netip.Addr {
	for claim, a := range d.added {
		if len(a.Without) > 0 && slices.Contains(d.claim(claim).Instances, instance) {
			return a.Without
		}
	}
	return nil
}

// closeGate removes the gate. It leaves rules for the virtual addresses that the host has by its own configuration,
// for example on lo: this host must not answer for them while another node holds them.
func (d *daemon) closeGate() {
	if d.gateLock != nil {
		defer d.gateLock.Close()
	}
	if d.gate == nil {
		return
	}
	var virtual []netip.Addr
	for _, c := range d.run.data.Claims {
		virtual = append(virtual, gated(c.Addresses)...)
	}
	if d.settings != nil {
		for _, c := range d.settings.Claims {
			virtual = append(virtual, gated(c.Addresses)...)
		}
	}
	here, err := vip.LocalAddresses()
	stays := slices.DeleteFunc(virtual, func(a netip.Addr) bool { return !slices.Contains(here, a) })
	if err == nil && len(stays) > 0 {
		slices.SortFunc(stays, netip.Addr.Compare)
		stays = slices.Compact(stays)
		err = d.gate.Leave(stays)
	} else if err == nil {
		err = d.gate.Close()
	}
	const undo = "until solovip runs again, or `nft delete table inet solovip` and `nft delete table arp solovip`"
	if err != nil {
		d.log.Warn("the gate cannot be removed: VIPs stay blocked "+undo, "err", err)
	} else if len(stays) > 0 {
		d.log.Warn("this host has virtual addresses by its own configuration: it does not answer for them "+undo, "addresses", stays)
	}
}

// takeOff removes the claim's addresses from this host for good.
func (d *daemon) takeOff(claim string) error {
	d.routing.Drop(claim)
	d.run.listExtras(claim, holding.Extras{}) // they are listed even if it never came to adding them
	off, err := d.placer.Drop(claim, d.claim(claim).Addresses)
	if err == nil {
		err = d.openForGood(off)
	}
	if err == nil {
		delete(d.added, claim)
		d.route(claim, nil)
		d.run.forget(claim) // tidy writes it to disk
	}
	return err
}

// removeLeft removes the addresses that the previous run added, and nothing else: the configuration has not been
// read yet.
func (d *daemon) removeLeft(addrs []holding.Address) error {
	var errs []error
	for _, a := range addrs {
		errs = append(errs, yielding{d.kernel, d}.Remove(a))
	}
	return errors.Join(errs...)
}

// changed handles a change on this host, whoever made it, and restores what belongs to this process.
func (d *daemon) changed(ev vip.Event) (stopped bool) {
	switch ev := ev.(type) {
	case vip.LinkEvent:
		stopped = d.relink(ev)
		if ev.Readdressed {
			d.greetAgain(ev.Interface)
		}
	case vip.AddressEvent:
		d.noteOwnAddress(ev)
		// No instance sends from a virtual address, so the sockets need no check. There may be a thousand such addresses.
		if d.placer.Virtual(ev.Interface)(ev.Prefix.Addr()) {
			defer d.followOwner(ev.Interface, ev.Prefix.Addr())
		} else {
			defer d.recheckSockets(ev.Interface)
		}
	case vip.LifetimeEvent:
		if d.placer.Virtual(ev.Interface)(ev.Prefix.Addr()) {
			defer d.followOwner(ev.Interface, ev.Prefix.Addr())
		}
	}
	look, err := d.placer.Changed(ev)
	if err != nil {
		d.often.Error("restoring the addresses of this host", "err", err)
	}
	var failed []node.Event
	d.placer.Together(func() {
		for _, claim := range look {
			d.beat() // each one may read all addresses of the interface
			last := d.added[claim]
			last.Claim = claim
			err := d.addAddresses(last)
			if err != nil && !errors.Is(err, vip.ErrInterface) { // the event of the deleted interface follows
				failed = append(failed, node.AddressesDone{Claim: claim, On: true, Err: err})
			}
		}
	})
	for _, ev := range failed {
		stopped = d.step(ev) || stopped
	}
	return stopped
}

// followOwner updates the gate and the sockets if an address that was a virtual one has turned out to be the host's own.
func (d *daemon) followOwner(iface string, addr netip.Addr) {
	if d.placer.Virtual(iface)(addr) {
		return
	}
	d.recordHosts()
	if err := d.hush(); err != nil {
		d.log.Error("the gate cannot be updated: the host answers for its own address even while another node holds it", "err", err)
	}
	d.recheckSockets(iface)
}

// takesOwnAddress returns an error if the next settings make a virtual address of the one from which this host sends adverts. The
// next release would remove it. With another prefix length, or with priority 255, it stays the host's own: see holding.OfHost.
func (d *daemon) takesOwnAddress(next *settings.Settings) error {
	type socket struct {
		iface  string
		source netip.Addr
	}
	looked, sources := map[socket]bool{}, map[holding.Place]netip.Prefix{}
	look := func(s socket) {
		if !looked[s] {
			own := d.ownSource(s.iface, s.source)
			looked[s], sources[holding.Place{Interface: s.iface, Addr: own.Addr()}] = true, own
		}
	}
	for _, in := range d.settings.Instances {
		look(socket{in.Socket.Interface, in.Socket.Source})
	}
	for _, in := range next.Instances {
		if !in.Socket.Source.IsValid() { // it may be the first instance on its interface
			look(socket{iface: in.Socket.Interface})
		}
	}
	for _, name := range sortedKeys(next.Instances) {
		for _, a := range next.Instances[name].Addresses {
			if a.Prefix == sources[a.Place()] && !next.Instances[name].Owner && !slices.ContainsFunc(d.placer.Hosts(), at(a)) {
				return fmt.Errorf("%s: %v is this host's own address, and would be removed when another node holds it: "+
					"correct the address, or give the instance priority 255; nothing was changed", name, a)
			}
		}
	}
	return nil
}

// ownSource returns the address of an interface from which adverts are sent: the given one, or else the first IPv4 address that is
// not a virtual one. Invalid: there is none, or it is a static or a virtual one.
func (d *daemon) ownSource(iface string, given netip.Addr) netip.Prefix {
	there, _ := d.kernel.Entries(iface) // a missing interface has none
	for _, e := range there {
		if given.IsValid() && e.Prefix.Addr() != given.WithZone("") {
			continue
		}
		if slices.ContainsFunc(d.settings.Config.Static.Addresses, at(e.Address)) {
			break
		}
		if (given.IsValid() || e.Prefix.Addr().Is4()) && !d.placer.Virtual(iface)(e.Prefix.Addr()) {
			return e.Prefix
		}
	}
	return netip.Prefix{}
}

// at returns a function that reports whether an address has the same place as a.
func at(a holding.Address) func(holding.Address) bool {
	return func(o holding.Address) bool { return o.Place() == a.Place() }
}

// recordAddresses records the addresses that are about to be on this host for a claim, together with those that already are.
func (d *daemon) recordAddresses(claim string) error {
	if err := d.remember(claim); err != nil {
		return err
	}
	all := slices.Clip(d.run.data.Claims[claim].Addresses)
	for _, a := range d.placer.Wanted(claim, d.claim(claim).Addresses) {
		if !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return d.run.setAddresses(claim, all)
}

// setAddresses records which addresses of a known claim may be on this host.
func (r *runState) setAddresses(name string, addrs []holding.Address) error {
	c, known := r.data.Claims[name]
	if !known || slices.Equal(c.Addresses, addrs) {
		return nil
	}
	before := c
	c.Addresses = addrs
	r.data.Claims[name] = c
	if err := r.write(); err != nil {
		r.data.Claims[name] = before
		return fmt.Errorf("note the addresses of claim %s: %w", name, err)
	}
	return nil
}
