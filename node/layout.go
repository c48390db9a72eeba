package node

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/wording"
)

// Permission is for a claim by its name. If the files of two nodes differ, the same address can be in claims of
// different names, and permission for one claim says nothing about the other. So each node reports a digest of its
// layout: which claim has which addresses and services. Where two layouts differ, holders also report their
// addresses, and no node adds an address that another one has in a claim of another name. Guarded services that run
// only where a claim is held are kept apart in the same way.

// sharing says how the addresses of a held claim deviate from the configuration, because of a reload or of another
// node's layout.
type sharing struct {
	fresh   []string       // added by a reload; other nodes may still have them
	granted []string       // during a take: those that the permission covered when it was granted
	removed []string       // removed by a reload; may still be on this host
	without []string       // not added, because another node has or may have them
	why     wording.Phrase // which node has them; empty: not known
	asked   []string       // those of without that only wait for the permission to cover them
	from    time.Time      // before then, fresh ones are left to a node with another layout, which may be taking them
}

// reload notes the differences between the old and the new addresses.
func (h *sharing) reload(before, after []string) {
	h.fresh = append(left(after, before), h.fresh...)
	h.removed = append(left(left(before, after), h.without), h.removed...)
}

// left returns the elements of a that are not in b.
func left(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(x string) bool { return slices.Contains(b, x) })
}

// heldWithout reports whether the claim is held without this address of its configuration.
func heldWithout(c *claim, a netip.Addr) bool {
	return len(c.sharing.without) > 0 && slices.ContainsFunc(c.cfg.Instances, func(in InstanceConfig) bool { return slices.Contains(c.sharing.without, in.named(a)) })
}

// layOut updates the digest of the layout. It has to be called after each change. Addresses that a reload has removed
// count until they are off.
func (r *reports) layOut() {
	var all strings.Builder
	r.n.listBonuses()
	r.configured = map[string]bool{}
	for _, c := range r.n.inOrder() {
		for _, address := range c.cfg.addresses() {
			r.configured[address] = true
		}
		fmt.Fprintf(&all, "%s %s\n", c.cfg.Name, strings.Join(slices.Concat(c.cfg.addresses(), c.sharing.removed, c.cfg.services()), " "))
	}
	sum := sha256.Sum256([]byte(all.String()))
	r.layout = hex.EncodeToString(sum[:6])
}

// addresses returns the virtual addresses that identify the claim, sorted. Link-local addresses are included only if
// there are no others: the same one can be on many links, and the interface names that tell the links apart may
// differ between hosts.
func (c ClaimConfig) addresses() []string {
	var all, local []string
	for _, in := range c.Instances {
		for _, a := range in.virtual() {
			if a.IsLinkLocalUnicast() {
				local = append(local, in.named(a))
			} else {
				all = append(all, in.named(a))
			}
		}
	}
	if len(all) == 0 {
		all = local
	}
	slices.Sort(all)
	return all
}

// virtual returns the addresses that the instance puts on this host.
func (in InstanceConfig) virtual() []netip.Addr {
	return slices.DeleteFunc(slices.Concat(in.VRRP.Addresses, in.Beside), func(a netip.Addr) bool { return slices.Contains(in.Unheld, a) })
}

// vips returns the virtual addresses of all instances, in the order of the configuration.
func (c ClaimConfig) vips() (all []netip.Addr) {
	for _, in := range c.Instances {
		all = append(all, in.virtual()...)
	}
	return all
}

// named returns the address in a form that is unique on this host.
func (in InstanceConfig) named(a netip.Addr) string {
	if a.IsLinkLocalUnicast() && in.Interface != "" {
		return a.String() + "%" + in.Interface
	}
	return a.String()
}

// services returns the guarded services that run only where the claim is held, in the form that is used in lists of
// addresses.
func (c ClaimConfig) services() []string {
	var all []string
	for _, name := range c.Services {
		all = append(all, diagnose.ServicePrefix+strings.Join(strings.Fields(name), "_"))
	}
	return all
}

// things returns everything that identifies the claim: addresses and services.
func (c ClaimConfig) things() []string { return slices.Concat(c.addresses(), c.services()) }

// has returns the addresses and services of the claim that may be on this host: addresses until the claim is
// released, because its permission covers them for as long, and services while they may run.
func (s sight) has() (all []string) {
	if s.holds() || s.is(Leaving) {
		all = append(left(s.cfg.addresses(), s.sharing.without), s.sharing.removed...)
	}
	if s.services.Held.MayRun() {
		all = append(all, s.cfg.services()...)
	}
	return all
}

// servedElsewhere reports whether another node may be running the claim's services for a claim of another name. why
// names the node; it is empty if a node has not reported its services yet.
func (s sight) servedElsewhere() (may bool, why wording.Phrase) {
	if !s.n.reports.differs() || len(s.cfg.Services) == 0 {
		return false, wording.Phrase{}
	}
	for _, name := range s.n.peers.nodes {
		p := s.n.peers.by[name]
		if !s.n.reports.other(s.now, p) {
			continue
		}
		runs := s.services.Held.MayRun()
		if !runs && p.quiet() {
			may = true
		}
		for _, service := range s.cfg.services() {
			o, has := p.has(service, s.cfg.Name)
			theirs := arbiter.Peer{Token: o.Token, Priority: o.Priority, Address: o.Address}
			if has && (!runs || theirs.Outranks(s.token, s.priority(), s.address)) {
				return true, wording.ServiceInOtherGroup(name, strings.TrimPrefix(service, diagnose.ServicePrefix), o.Claim)
			}
		}
	}
	for _, service := range s.cfg.services() {
		if why := s.recorded(service); !why.IsZero() {
			return true, why
		}
	}
	return may, wording.Phrase{}
}

// compare notes whether a node that is heard has a different layout.
func (r *reports) compare(now time.Time) {
	r.differ = false
	for _, name := range r.n.peers.nodes {
		r.differ = r.differ || r.other(now, r.n.peers.by[name])
	}
}

// differs reports whether another node has a different layout, by its own report or by the witness's records.
func (r *reports) differs() bool { return r.differ || r.n.keeper.Differ() }

// other reports whether the peer has a different layout and its last report still counts.
func (r *reports) other(now time.Time, p *peer) bool {
	return p.report.Layout != "" && p.report.Layout != r.layout && p.heard(now, r.n.keeper.Counts(p.report.Wait))
}

// shares reports whether the claim has to be held with other addresses than now.
func (c *claim) shares(now time.Time) bool {
	s := &c.sharing
	if !c.n.reports.differs() && len(s.fresh)+len(s.without) == 0 {
		return false
	}
	without, asked, why := sight{c, now, &c.turn.wake}.withheld()
	s.fresh = slices.DeleteFunc(s.fresh, func(a string) bool { return !slices.Contains(without, a) })
	if !why.IsZero() && why != s.why {
		c.n.tell(Warning, c.cfg.Name, wording.HeldWithout(wording.AllOf(without)), why)
	}
	s.why = why
	return !slices.Equal(without, s.without) || !slices.Equal(asked, s.asked)
}

// addAddresses adds the claim's addresses or extends them, without those that another node has in another claim.
func (c *claim) addAddresses(now, until time.Time) {
	s := &c.sharing
	if h, is := c.phase.(*held); is && !c.n.reports.differs() && len(s.fresh)+len(s.removed)+len(s.without) == 0 {
		if last, made := h.extension.(AddAddresses); !made || !last.Until.Equal(until) {
			h.extension = AddAddresses{Claim: c.cfg.Name, Until: until} // nothing is shared, as when they were added
		}
		c.n.emit(h.extension)
		return
	}
	c.at(now).share()
	var without []netip.Addr
	for _, in := range c.cfg.Instances {
		for _, a := range in.virtual() {
			if slices.Contains(c.sharing.without, in.named(a)) {
				without = append(without, a)
			}
		}
	}
	c.n.emit(AddAddresses{Claim: c.cfg.Name, Until: until, Without: without})
}

// share updates which addresses the claim is held without, because another node has them in another claim.
func (s sight) share() {
	s.sharing.without, s.sharing.asked, _ = s.withheld()
	s.tellThings()
}

// unrecorded returns those of the addresses that the permission does not cover.
func (s sight) unrecorded(addresses []string) []string {
	return slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return !s.permission.Unrecorded(s.now, a) })
}

// withheld returns the addresses that must not be on this host now: those of taken, and those that are not on yet while another
// node may be taking them at this instant. asked are those that only wait for the witness or the voters.
func (s sight) withheld() (addrs, asked []string, why wording.Phrase) {
	addrs, why = s.taken()
	for _, a := range s.cfg.addresses() {
		switch {
		case slices.Contains(addrs, a):
		case s.n.reports.differ && slices.Contains(s.sharing.fresh, a) && s.early(s.sharing.from):
			addrs = append(addrs, a)
		case slices.Contains(s.sharing.without, a) && s.mayOverlookHolder():
			addrs = append(addrs, a)
		case (slices.Contains(s.sharing.fresh, a) || slices.Contains(s.sharing.without, a)) && s.permission.Unrecorded(s.now, a):
			addrs, asked = append(addrs, a), append(asked, a)
		}
	}
	return addrs, asked, why
}

// mayOverlookHolder reports whether another node could have an address or a service without this node knowing. That is so while the
// witness may have lost records, unless every other node has reported since then what it has.
func (s sight) mayOverlookHolder() bool {
	since, may := s.permission.MayMissRecords(s.now)
	return may && slices.ContainsFunc(s.n.peers.nodes, func(name string) bool {
		p := s.n.peers.by[name]
		reported := p.heard(s.now, s.n.keeper.Fresh()) && p.seen.After(since)
		namesNothing := s.n.reports.other(s.now, p) && p.quiet()
		return !reported || namesNothing
	})
}

// tellThings tells the witness which addresses and services this node has with the claim.
func (s sight) tellThings() {
	s.permission.Has(s.now, slices.Concat(left(s.cfg.addresses(), left(s.sharing.without, s.sharing.asked)), s.sharing.removed, s.cfg.services()))
}

// gone notes that the addresses which a reload removed from the claim are off this host, so that other nodes can add
// them.
func (c *claim) gone(now time.Time) {
	if len(c.sharing.removed) > 0 {
		c.sharing.removed = nil
		c.at(now).tellThings()
		c.n.reports.layOut()
		c.n.reports.next = now
	}
}

// taken returns the claim's addresses that another node has, or may have, in another claim. why names the node; it is
// empty if a node has not reported its addresses yet.
func (s sight) taken() (addrs []string, why wording.Phrase) {
	for _, name := range s.n.peers.nodes {
		p := s.n.peers.by[name]
		if !s.n.reports.other(s.now, p) {
			continue
		}
		for _, a := range s.cfg.addresses() {
			if slices.Contains(addrs, a) {
				continue
			}
			o, has := p.has(a, s.cfg.Name)
			mine := s.holds() && !slices.Contains(s.sharing.without, a) && !slices.Contains(s.sharing.fresh, a)
			theirs := arbiter.Peer{Token: o.Token, Priority: o.Priority, Address: o.Address}
			switch {
			case has && (!mine || theirs.Outranks(s.token, s.priority(), s.address)):
				addrs = append(addrs, a)
				why = wording.AddressInOtherGroup(name, a, o.Claim)
			case slices.Contains(s.sharing.fresh, a) && p.quiet():
				addrs = append(addrs, a)
			}
		}
	}
	if !s.n.keeper.Differ() {
		return addrs, why
	}
	for _, a := range s.cfg.addresses() {
		if has := s.recorded(a); !has.IsZero() && !slices.Contains(addrs, a) {
			addrs, why = append(addrs, a), has
		}
	}
	return addrs, why
}

// recorded names the node that has the address or service in a claim of another name, according to the witness. The
// witness knows that earlier than a report arrives. Empty: there is none.
func (s sight) recorded(thing string) wording.Phrase {
	r, is := s.permission.Elsewhere(s.now, thing)
	if !is {
		return wording.Phrase{}
	}
	return wording.RecordedInOtherGroup(r.Holder, thing, r.Claim)
}

// elsewhereNamed names the node that has all of the claim's addresses in a claim of another name; empty: there is
// none.
func (s sight) elsewhereNamed() wording.Phrase {
	if !s.n.reports.differs() {
		return wording.Phrase{}
	}
	taken, why := s.taken()
	if len(taken) < len(s.cfg.addresses()) {
		return wording.Phrase{}
	}
	return why
}

// has returns the claim, of another name than but, in which the peer has the address.
func (p *peer) has(addr, but string) (arbiter.ClaimReport, bool) {
	i, there := p.named[addr]
	if !there || p.report.Claims[i].Claim == but {
		return arbiter.ClaimReport{}, false
	}
	return p.report.Claims[i], true
}

// quiet reports whether the peer holds a claim and has not reported yet which addresses or services it has with it.
func (p *peer) quiet() bool {
	return slices.ContainsFunc(p.report.Claims, func(c arbiter.ClaimReport) bool { return (c.Holds || c.Guards) && c.Addresses == "" })
}

// byAddress returns the index of the claim that has each address or service; nil: none are named.
func byAddress(claims []arbiter.ClaimReport) map[string]int {
	var named map[string]int
	for i, c := range claims {
		if c.Addresses == "" || !c.Holds && !c.Guards {
			continue
		}
		if named == nil {
			named = make(map[string]int, len(claims))
		}
		for a := range strings.FieldsSeq(c.Addresses) {
			named[a] = i
		}
	}
	return named
}
