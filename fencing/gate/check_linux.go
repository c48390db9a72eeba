package gate

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
)

// inherit reads which VIPs existing tables of this name guard and hush.
func (g *Gate) inherit() error {
	c, err := dial()
	if err != nil {
		return err
	}
	defer c.close()
	for _, l := range g.lasting() {
		left, err := c.members(l.set, l.kind)
		if err != nil && !isNotThere(err) {
			return err
		}
		for _, a := range left {
			l.memory[a] = true
		}
	}
	return nil
}

// lasting is a set whose elements have no timeout, and what it should contain.
type lasting struct {
	set    *nftables.Set
	kind   kind
	memory map[netip.Addr]bool
}

func (g *Gate) lasting() []lasting {
	var all []lasting
	for _, p := range g.layout.pairs {
		all = append(all, lasting{p.vips, p.kind, g.vips})
		if p.hushed != nil {
			all = append(all, lasting{p.hushed, p.kind, g.hushed})
		}
	}
	return all
}

// sharing returns the sets of the VIPs that share a deadline. Unlike the others, they are not inherited.
func (g *Gate) sharing() []lasting {
	var all []lasting
	for _, p := range g.layout.pairs {
		all = append(all, lasting{p.shared, p.kind, g.shared.members})
	}
	return all
}

// Check compares the kernel's tables, number of rules, and guarded, hushed and sharing VIPs with what they should be.
// It returns ErrGone if anything differs. Armed elements are not compared, because they expire by themselves;
// Arm notices if one is missing.
func (g *Gate) Check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.check()
}

func (g *Gate) check() error {
	c, err := dial()
	if err != nil {
		return fmt.Errorf("check the gate: %w", err)
	}
	defer c.close()
	for _, t := range g.layout.tables {
		got, err := c.ListTableOfFamily(t.Name, t.Family)
		switch {
		case isNotThere(err):
			return fmt.Errorf("check the gate: table %s: %w", t.Name, ErrGone)
		case err != nil:
			return fmt.Errorf("check the gate: table %s: %w", t.Name, hint(err))
		case got.Flags != 0:
			return fmt.Errorf("check the gate: table %s is switched off (dormant): %w", t.Name, ErrGone)
		}
	}
	for _, l := range append(g.lasting(), g.sharing()...) {
		got, err := c.members(l.set, l.kind)
		if isNotThere(err) {
			err = ErrGone
		}
		if err != nil {
			return fmt.Errorf("check the gate: set %s: %w", l.set.Name, err)
		}
		want := slices.DeleteFunc(sorted(l.memory), func(a netip.Addr) bool { return kindOf(a) != l.kind })
		if !slices.Equal(got, want) {
			return fmt.Errorf("check the gate: set %s has %s instead of %s: %w", l.set.Name, list(got), list(want), ErrGone)
		}
	}
	for _, ch := range g.layout.chains {
		rules, err := c.GetRules(ch.chain.Table, ch.chain)
		if err != nil {
			return fmt.Errorf("check the gate: chain %s: %w", ch.chain.Name, hint(err))
		}
		if len(rules) != len(ch.rules) {
			return fmt.Errorf("check the gate: chain %s has %d rules instead of %d: %w",
				ch.chain.Name, len(rules), len(ch.rules), ErrGone)
		}
	}
	return nil
}
