package gate

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"

	"github.com/solovip/solovip/internal/host/boottime"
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

// Check compares the kernel's tables, chains, rules and sets with what they should be. It returns ErrGone if anything
// differs. Armed elements may be missing, because they expire by themselves; Arm notices if one is missing too early.
func (g *Gate) Check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.check()
}

func (g *Gate) check() error {
	c, err := dial()
	if err != nil {
		return fmt.Errorf("cannot check solovip's nftables tables: %w", err)
	}
	defer c.close()
	for _, t := range g.layout.tables {
		got, err := c.ListTableOfFamily(t.Name, t.Family)
		switch {
		case isNotThere(err):
			return fmt.Errorf("nftables table %s is missing: %w", t.Name, ErrGone)
		case err != nil:
			return fmt.Errorf("cannot check nftables table %s: %w", t.Name, hint(err))
		case got.Flags != 0:
			return fmt.Errorf("nftables table %s is switched off (dormant): %w", t.Name, ErrGone)
		}
	}
	for _, l := range append(g.lasting(), g.sharing()...) {
		got, err := c.members(l.set, l.kind)
		if isNotThere(err) {
			err = ErrGone
		}
		if err != nil {
			return fmt.Errorf("cannot check nftables set %s: %w", l.set.Name, err)
		}
		want := slices.DeleteFunc(sorted(l.memory), func(a netip.Addr) bool { return kindOf(a) != l.kind })
		if !slices.Equal(got, want) {
			return fmt.Errorf("nftables set %s contains %s instead of %s: %w", l.set.Name, list(got), list(want), ErrGone)
		}
	}
	if err := g.layout.checkChains(c); err != nil {
		return err
	}
	return g.layout.checkArmed(c, g.armed)
}

// installAttempts is how often install tries to be alone with nftables. After that it trusts what it has read.
const installAttempts = 3

// install builds the tables for the first time, and notes how this kernel lists their chains. Kernels do not list a rule
// exactly as it was sent, but each one always lists it in the same way.
func install(g *Gate, kept map[netip.Addr]time.Time) error {
	for range installAttempts {
		before, err := g.gen.now()
		if err != nil {
			return err
		}
		g.gen.own = 0
		if err := g.rebuildKeeping(kept); err != nil {
			return err
		}
		if err := g.layout.noteChains(g.sock); err != nil {
			return err
		}
		if after, err := g.gen.now(); err != nil || after == before+g.gen.own { // nobody else has changed anything meanwhile
			return err
		}
	}
	return nil
}

func (l *layout) noteChains(c *socket) error {
	err := c.raw.SetReadDeadline(time.Now().Add(answerLimit))
	if err != nil {
		return err
	}
	l.intact = make([]listing, len(l.chains))
	for i, ch := range l.chains {
		if l.intact[i], err = c.listing(ch.chain); err != nil && !isNotThere(err) { // the next check finds one that is gone
			return fmt.Errorf("cannot read chain %s: %w", ch.chain.Name, err)
		}
	}
	return nil
}

func (l *layout) checkChains(c *socket) error {
	for i, ch := range l.chains {
		got, err := c.listing(ch.chain)
		if isNotThere(err) {
			err = ErrGone
		}
		switch name, want := ch.chain.Name, l.intact[i]; {
		case err != nil:
			return fmt.Errorf("cannot check nftables chain %s: %w", name, err)
		case len(got.rules) != len(ch.rules):
			return fmt.Errorf("nftables chain %s has %d rules instead of %d: %w", name, len(got.rules), len(ch.rules), ErrGone)
		case len(want.rules) != len(ch.rules): // it was damaged before it could be noted, so there is nothing to compare with
		case got.head != want.head:
			return fmt.Errorf("nftables chain %s has a different hook, priority or policy than solovip set: %w", name, ErrGone)
		case !slices.Equal(got.rules, want.rules):
			return fmt.Errorf("a rule in nftables chain %s was replaced: %w", name, ErrGone)
		}
	}
	return nil
}

// armedBeyond is how long after its deadline an element may seem to expire before that counts as damage. The kernel counts
// in ticks, and a virtual machine that has stalled is behind with them.
const armedBeyond = time.Second

// checkArmed finds the elements that let a VIP speak although it is shut, or for longer than it may.
func (l *layout) checkArmed(c *socket, deadlines map[netip.Addr]time.Time) error {
	for _, p := range l.pairs {
		asked := boottime.Now()
		elements, err := c.GetSetElements(p.armed)
		if err != nil {
			return fmt.Errorf("cannot check nftables set %s: %w", p.armed.Name, hint(err))
		}
		for _, e := range elements {
			a, _ := p.kind.addr(e.Key) // an invalid address is not armed
			switch until, armed := deadlines[a]; {
			case a == lateProbe(), a == ticketAddr():
			case !armed:
				return fmt.Errorf("nftables set %s allows traffic for %s, which should be blocked: %w", p.armed.Name, a, ErrGone)
			case e.Timeout == 0, asked.Add(e.Expires).Sub(until) > armedBeyond:
				return fmt.Errorf("nftables set %s allows traffic for %s for longer than the permission lasts: %w",
					p.armed.Name, a, ErrGone)
			}
		}
	}
	return nil
}
