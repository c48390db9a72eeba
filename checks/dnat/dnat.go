package dnat

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// MayTranslate reports whether a rule may change the destination of packets that arrive for an address and port. It follows no jumps,
// and knows only plain matches of one port or address. So it errs towards true.
func MayTranslate(to netip.AddrPort) (bool, error) {
	family := nftables.TableFamilyIPv4
	legacy := "/proc/thread-self/net/ip_tables_names"
	if to.Addr().Is6() {
		family = nftables.TableFamilyIPv6
		legacy = "/proc/thread-self/net/ip6_tables_names"
	}
	names, _ := os.ReadFile(legacy) // without the file iptables-legacy is not loaded
	if slices.Contains(strings.Fields(string(names)), "nat") {
		return true, nil
	}
	conn, err := nftables.New(nftables.AsLasting())
	if err != nil {
		return false, fmt.Errorf("cannot open nftables: %w", err)
	}
	defer func() { _ = conn.CloseLasting() }() // it was only read
	chains, err := conn.ListChains()
	if err != nil {
		return false, fmt.Errorf("cannot list the chains of nftables: %w", err)
	}
	chains = translating(chains, family)
	if len(chains) > maxChains {
		return true, nil
	}
	for _, chain := range chains {
		rules, err := conn.GetRules(chain.Table, chain)
		if err != nil {
			return false, fmt.Errorf("cannot list the rules of chain %s: %w", chain.Name, err)
		}
		if slices.ContainsFunc(rules, func(r *nftables.Rule) bool { return mayTranslate(r.Exprs, to) }) {
			return true, nil
		}
	}
	return false, nil
}

// maxChains limits the work. A host with more, as in Kubernetes, translates a lot.
const maxChains = 200

// translating returns the chains of the tables that translate arriving packets of a family.
func translating(chains []*nftables.Chain, family nftables.TableFamily) []*nftables.Chain {
	tables := map[nftables.Table]bool{}
	for _, c := range chains {
		ofFamily := c.Table.Family == family || c.Table.Family == nftables.TableFamilyINet
		atArrival := c.Hooknum != nil && *c.Hooknum == *nftables.ChainHookPrerouting
		if ofFamily && atArrival && c.Type == nftables.ChainTypeNAT {
			tables[*c.Table] = true
		}
	}
	return slices.DeleteFunc(chains, func(c *nftables.Chain) bool { return !tables[*c.Table] })
}

func mayTranslate(rule []expr.Any, to netip.AddrPort) bool {
	for i, e := range rule {
		switch e := e.(type) {
		case *expr.Cmp:
			if i > 0 && excludes(rule[i-1], e, to) {
				return false
			}
		case *expr.NAT:
			return e.Type == expr.NATTypeDestNAT
		case *expr.Redir:
			return true
		case *expr.Target:
			return slices.Contains([]string{"DNAT", "REDIRECT", "NETMAP"}, e.Name)
		}
	}
	return false
}

// field is a place in the headers of a packet.
type field struct {
	base           expr.PayloadBase
	offset, length uint32
}

// excludes reports whether a comparison asks for another destination port or address.
func excludes(load expr.Any, compare *expr.Cmp, to netip.AddrPort) bool {
	p, ofPacket := load.(*expr.Payload)
	if !ofPacket || compare.Op != expr.CmpOpEq {
		return false
	}
	address := field{expr.PayloadBaseNetworkHeader, 16, 4}
	if to.Addr().Is6() {
		address = field{expr.PayloadBaseNetworkHeader, 24, 16}
	}
	switch (field{p.Base, p.Offset, p.Len}) {
	case field{expr.PayloadBaseTransportHeader, 2, 2}:
		return !bytes.Equal(compare.Data, binary.BigEndian.AppendUint16(nil, to.Port()))
	case address:
		return !bytes.Equal(compare.Data, to.Addr().AsSlice())
	}
	return false
}
