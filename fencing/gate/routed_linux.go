package gate

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Routed is an nftables table for VIPs that are only routed to: this host accepts no packets sent to them and
// sends none from them, as with Accept_Mode false in RFC 9568, section 6.1. Hosts that use such a VIP as
// their router still find it, and their packets are forwarded. The table exists only while there are such
// VIPs. The methods are not safe for concurrent use.
type Routed struct {
	cfg    RoutedConfig
	table  *nftables.Table
	pairs  []pair // the armed sets are not used
	claims map[string][]netip.Addr
	sock   *socket   // nil: not open
	failed time.Time // when Restore last did
}

// RoutedConfig holds the options of the table.
type RoutedConfig struct {
	Table    string // the table's name
	Priority int    // the priority of its chains
	Counters bool   // add counters to the rules that drop packets
	Sends    bool   // only incoming packets are dropped: this host may still send from the VIPs
}

// OpenRouted replaces the table that a previous run may have left by one with the VIPs of these claims.
func OpenRouted(cfg RoutedConfig, claims map[string][]netip.Addr) (*Routed, error) {
	r := newRouted(cfg, claims)
	return r, r.transact(r.install)
}

func newRouted(cfg RoutedConfig, claims map[string][]netip.Addr) *Routed {
	t := &nftables.Table{Name: cfg.Table, Family: nftables.TableFamilyINet}
	return &Routed{cfg: cfg, table: t, claims: claims, pairs: []pair{
		newPair(t, 1, setVIPs, setArmed, "", "", ip4), newPair(t, 3, setVIPs6, setArmed6, "", "", ip6),
		newPair(t, 5, setVIPsLL, setArmedLL, "", "", linkLocal),
	}}
}

// Set replaces the VIPs of a claim that are only routed to. They have to be set before they are added to this
// host, and until they are removed from it.
func (r *Routed) Set(claim string, addrs []netip.Addr) error {
	before := r.claims[claim]
	if slices.Equal(before, addrs) {
		return nil
	}
	made := len(r.claims) > 0
	r.claims[claim] = addrs
	if len(addrs) == 0 {
		delete(r.claims, claim)
	}
	err := error(unix.ENOENT)
	if made && len(r.claims) > 0 {
		err = r.transact(func() error { return errors.Join(r.add(before), r.remove(before), r.add(addrs)) })
	}
	if isNotThere(err) { // or somebody has removed the table
		err = r.transact(r.install)
	}
	if err != nil {
		return fmt.Errorf("cannot set up the nftables rules for no_accept on %s: %w", list(addrs), err)
	}
	return nil
}

// Restore makes the table again if somebody has removed it or its rules, as a reload of a firewall does. It reports whether it did.
// After an error it does nothing for retryAfter: each attempt may make the kernel look for a module.
func (r *Routed) Restore() (gone bool, err error) {
	if len(r.claims) == 0 || time.Since(r.failed) < retryAfter {
		return false, nil
	}
	err = r.transact(func() error {
		if err := r.sock.raw.SetReadDeadline(time.Now().Add(answerLimit)); err != nil {
			return err
		}
		rules, err := r.sock.GetRules(r.table, &nftables.Chain{Name: "input"})
		if gone = isNotThere(err) || err == nil && len(rules) == 0; gone {
			return r.install()
		}
		return err
	})
	if err != nil {
		r.failed = time.Now()
	}
	return gone && err == nil, err
}

const retryAfter = 10 * time.Second

// Close closes the socket and leaves the table in the kernel.
func (r *Routed) Close() {
	if r.sock != nil {
		r.sock.close()
		r.sock = nil
	}
}

func (r *Routed) transact(fill func() error) error {
	if r.sock == nil {
		var err error
		if r.sock, err = dial(); err != nil {
			return err
		}
	}
	err := fill()
	if err == nil {
		err = r.sock.flush()
	}
	if err != nil {
		r.Close() // unread answers may be left in the socket
	}
	return err
}

// install recreates the table, or only removes it if there are no VIPs.
func (r *Routed) install() error {
	r.sock.AddTable(r.table) // so that the deletion cannot fail
	r.sock.DelTable(r.table)
	if len(r.claims) == 0 {
		return nil
	}
	r.sock.AddTable(r.table)
	for _, p := range r.pairs {
		if err := r.sock.AddSet(p.vips, nil); err != nil {
			return err
		}
	}
	priority := nftables.ChainPriority(r.cfg.Priority)
	r.chain(baseChain(r.table, "input", nftables.ChainHookInput, priority), expr.MetaKeyIIFNAME, ip4Dest, ip6Dest)
	if !r.cfg.Sends {
		r.chain(baseChain(r.table, "output", nftables.ChainHookOutput, priority), expr.MetaKeyOIFNAME, ip4Source, ip6Source)
	}
	var all []netip.Addr // a message for each claim would bring more answers than the socket has room for
	for _, claim := range slices.Sorted(maps.Keys(r.claims)) {
		all = append(all, r.claims[claim]...)
	}
	return r.add(all)
}

// chain adds a chain that drops packets with a VIP at these offsets in the header, except neighbour
// discovery. ARP does not pass through this table.
func (r *Routed) chain(c *nftables.Chain, iface expr.MetaKey, at4, at6 uint32) {
	r.sock.AddChain(c)
	rule := func(match []expr.Any, verdict ...expr.Any) {
		r.sock.AddRule(&nftables.Rule{Table: r.table, Chain: c, Exprs: append(match, verdict...)})
	}
	drop := func(p pair, family byte, load ...expr.Any) {
		match := append(append(isFamily(family), load...), &expr.Lookup{SourceRegister: 1, SetName: p.vips.Name, SetID: p.vips.ID})
		if r.cfg.Counters {
			match = append(match, &expr.Counter{})
		}
		rule(match, &expr.Verdict{Kind: expr.VerdictDrop})
	}
	rule(isND(ndSolicit), &expr.Verdict{Kind: expr.VerdictAccept})
	rule(isND(ndAdvertise), &expr.Verdict{Kind: expr.VerdictAccept})
	drop(r.pairs[0], unix.NFPROTO_IPV4, network(at4, ip4Bytes))
	drop(r.pairs[1], unix.NFPROTO_IPV6, network(at6, ip6Bytes))
	drop(r.pairs[2], unix.NFPROTO_IPV6, on(iface, network(at6, ip6Bytes))...)
}

func (r *Routed) add(addrs []netip.Addr) error { return r.each(addrs, r.sock.SetAddElements) }

func (r *Routed) remove(addrs []netip.Addr) error { return r.each(addrs, r.sock.SetDeleteElements) }

func (r *Routed) each(addrs []netip.Addr, do func(*nftables.Set, []nftables.SetElement) error) error {
	for _, p := range r.pairs {
		for _, portion := range p.elements(addrs, func(netip.Addr) time.Duration { return 0 }) {
			if err := do(p.vips, portion); err != nil {
				return err
			}
		}
	}
	return nil
}
