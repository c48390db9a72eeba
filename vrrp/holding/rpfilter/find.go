package rpfilter

import (
	"errors"
	"fmt"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Filter is a rule of nftables that checks the reverse path strictly.
type Filter struct {
	Family, Table, Chain string // as nft writes them
	Handle               uint64
	IPv4, IPv6           bool // the packets that it concerns
}

// Finder finds filters. The zero Finder is ready for use, by one goroutine.
type Finder struct {
	conn *nftables.Conn
	raw  *netlink.Conn // the socket of conn
}

// families are the families of tables that can have a filter, by their names in nft.
var families = map[nftables.TableFamily]string{ //nolint:gochecknoglobals // a table
	nftables.TableFamilyINet: "inet", nftables.TableFamilyIPv4: "ip", nftables.TableFamilyIPv6: "ip6",
}

// Find returns the filters at the hooks prerouting and input.
func (f *Finder) Find() (all []Filter, err error) {
	if f.conn == nil {
		keep := nftables.WithSockOptions(func(raw *netlink.Conn) error { f.raw = raw; return nil })
		if f.conn, err = nftables.New(nftables.AsLasting(), keep); err != nil {
			return nil, fmt.Errorf("cannot open nftables: %w", err)
		}
	}
	chains, err := f.conn.ListChains()
	for _, c := range chains {
		if families[c.Table.Family] == "" || c.Hooknum == nil || *c.Hooknum != *nftables.ChainHookPrerouting && *c.Hooknum != *nftables.ChainHookInput {
			continue
		}
		rules, unread := rulesOf(f.raw, c)
		err = errors.Join(err, unread)
		for _, r := range rules {
			if found, is := filterOf(c, r); is {
				all = append(all, found)
			}
		}
	}
	if err != nil {
		f.Close() // a part of an answer may be left in the socket
		return all, fmt.Errorf("cannot list the rules of nftables: %w", err)
	}
	return all, nil
}

// Close closes the socket. Find opens another one.
func (f *Finder) Close() {
	if f.conn != nil {
		_ = f.conn.CloseLasting() // nothing was written
		f.conn = nil
	}
}

// filterOf returns the rule as a Filter; false: it is none.
func filterOf(c *nftables.Chain, r *nftables.Rule) (f Filter, is bool) {
	family := c.Table.Family
	f = Filter{families[family], c.Table.Name, c.Name, r.Handle, family != nftables.TableFamilyIPv6, family != nftables.TableFamilyIPv4}
	var before expr.Any
	for _, e := range r.Exprs {
		switch e := e.(type) {
		case *expr.Fib:
			is = is || e.FlagSADDR && e.FlagIIF && !e.ResultADDRTYPE
		case *expr.Match:
			is = is || e.Name == "rpfilter" && !loose(e.Info)
		case *expr.Cmp:
			if meta, after := before.(*expr.Meta); after && meta.Key == expr.MetaKeyNFPROTO && e.Op == expr.CmpOpEq && len(e.Data) > 0 {
				f.IPv4, f.IPv6 = e.Data[0] == unix.NFPROTO_IPV4, e.Data[0] == unix.NFPROTO_IPV6
			}
		}
		before = e
	}
	return f, is
}

// loose reports whether the match rpfilter of iptables has --loose: XT_RPFILTER_LOOSE in linux/netfilter/xt_rpfilter.h.
func loose(info xt.InfoAny) bool {
	flags, raw := info.(*xt.Unknown)
	return raw && len(*flags) > 0 && (*flags)[0]&1 != 0
}
