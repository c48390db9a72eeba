package gate

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/solovip/solovip/internal/host/nftcheck"
)

// The sets and rules use only what Linux 4.18 has. Before you add to these lists, look up since when Linux has it.
func TestOnlyWhatTheOldestKernelHas(t *testing.T) {
	newUntimedLink(t)
	open(t)
	routed, err := OpenRouted(RoutedConfig{Table: "routed", Counters: true}, map[string][]netip.Addr{"a": {vip}})
	check(t, err)
	defer routed.Close()
	c := &nftables.Conn{}
	tables, err := c.ListTables()
	check(t, err)
	chains, err := c.ListChains()
	check(t, err)
	if len(tables) != 3 || len(chains) != 9 {
		t.Errorf("%d tables with %d chains", len(tables), len(chains))
	}
	for _, table := range tables {
		sets, err := c.GetSets(table)
		check(t, err)
		for _, s := range sets {
			if s.Concatenation || s.Interval || s.Counter || table.Flags != 0 {
				t.Errorf("set %s of table %s: %+v", s.Name, table.Name, s)
			}
		}
	}
	for _, chain := range chains {
		rules, err := c.GetRules(chain.Table, chain)
		check(t, err)
		for _, rule := range rules {
			for _, e := range rule.Exprs {
				if !inOldestKernel(e) {
					t.Errorf("chain %s of table %s has %#v", chain.Name, chain.Table.Name, e)
				}
			}
		}
	}
}

func inOldestKernel(e expr.Any) bool {
	switch e := e.(type) {
	case *expr.Meta:
		return e.Key <= expr.MetaKeyPRANDOM
	case *expr.Payload:
		return e.Base <= expr.PayloadBaseTransportHeader
	case *expr.Cmp, *expr.Bitwise, *expr.Lookup, *expr.Counter, *expr.Verdict:
		return true
	}
	return false
}

// The trial has all of the gate's tables, and names the part that a kernel refuses.
func TestMissing(t *testing.T) {
	newUntimedLink(t)
	check(t, Missing())
	check(t, MissingRouted(RoutedConfig{Counters: true}))
	for want, spoil := range map[string]func(*layout){
		"family arp":        func(l *layout) { l.tables[1].Name = strings.Repeat("x", 300) },
		"sets of addresses": func(l *layout) { l.pairs[2].shared.KeyType.Bytes = 1000 },
		"chains and rules":  func(l *layout) { l.chains[5].rules[0][0] = &expr.Meta{Key: 250, Register: 1} },
		"elements":          func(l *layout) { l.pairs[2].kind = ip4 },
	} {
		l := newLayout(nftcheck.Table)
		spoil(l)
		if err := nftcheck.Run(l.steps()...); !errors.Is(err, nftcheck.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
