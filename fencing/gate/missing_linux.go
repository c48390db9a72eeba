package gate

import (
	"errors"
	"net/netip"
	"time"

	"github.com/google/nftables"

	"github.com/solovip/solovip/internal/host/nftcheck"
)

// A kernel can have nftables, but lack a module or an option that the gate needs. Its error code does not say which. This file finds out by
// offering the tables to the kernel step by step, in trial transactions that change nothing (see package nftcheck). The first step that
// fails names what is missing.

// needsInet describes the first requirement of both the gate and [Routed], for the error message.
const needsInet = "nftables tables of the family inet (CONFIG_NF_TABLES_INET)"

// Missing returns an error that says why this kernel does not support the gate. It returns nil if the kernel does, or if this process lacks
// the privileges to find out. It changes nothing, so it is safe to call while a gate is in use.
func Missing() error { return nftcheck.Run(newLayout(nftcheck.Table).steps()...) }

// MissingRouted is like Missing, for the table of [Routed]. It ignores the name of the table in cfg.
func MissingRouted(cfg RoutedConfig) error {
	step := func(needs string, counters bool, addrs []netip.Addr) nftcheck.Step {
		return nftcheck.Step{Needs: needs, Queue: func(c *nftables.Conn) error {
			r := newRouted(RoutedConfig{Table: nftcheck.Table, Priority: cfg.Priority, Counters: counters}, map[string][]netip.Addr{"": addrs})
			r.sock = &socket{Conn: c}
			return r.install()
		}}
	}
	steps := []nftcheck.Step{
		{Needs: needsInet, Queue: addTable(&nftables.Table{Name: nftcheck.Table, Family: nftables.TableFamilyINet})},
		step("nftables rules with sets of addresses (before Linux 5.7: the module nf_tables_set)", false, oneOfEachKind()),
	}
	if cfg.Counters {
		steps = append(steps, step("counters in nftables rules (before Linux 5.17: the module nft_counter)", true, nil))
	}
	return nftcheck.Run(steps...)
}

// steps returns the commands that a gate sends to the kernel, divided into steps that each need one more feature of the kernel.
func (l *layout) steps() []nftcheck.Step {
	return []nftcheck.Step{
		{Needs: needsInet, Queue: addTable(l.tables[0])},
		{Needs: "nftables tables of the family arp (CONFIG_NF_TABLES_ARP)", Queue: addTable(l.tables[1])},
		{Needs: "nftables sets of addresses with timeouts (before Linux 5.7: the module nf_tables_set)", Queue: l.addSets},
		{
			Needs: "the nftables chains and rules that block an expired VIP",
			Queue: func(c *nftables.Conn) error { l.addChains(c); return nil },
		},
		{Needs: "to add and delete elements with a timeout in an nftables set", Queue: func(c *nftables.Conn) error {
			g, addrs := &Gate{layout: l}, oneOfEachKind()
			return errors.Join(g.remove(&socket{Conn: c}, addrs, armedOf, time.Minute), g.eachSet(addrs, time.Minute, armedOf, c.SetAddElements))
		}},
	}
}

func addTable(t *nftables.Table) func(*nftables.Conn) error {
	return func(c *nftables.Conn) error {
		c.AddTable(t)
		return nil
	}
}

// oneOfEachKind returns an IPv4 address, a global IPv6 address and a link-local one. Each kind has its own sets, so a trial needs all
// three.
func oneOfEachKind() []netip.Addr {
	return []netip.Addr{lateProbe(), netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("fe80::1%lo")}
}
