package gate

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// A node with a thousand claims renews them all by one lease. If each VIP had a deadline of its own, each renewal would replace
// a thousand elements in two tables. So such VIPs share one: a member of the set "shared" may speak while the unspecified address
// of its family is armed, and not otherwise, whatever else is armed.
//
// No step here lets a VIP speak for too long if the process is frozen before the next one:
//
//   - The shared deadline is moved only after the VIPs that it does not concern have left.
//   - A VIP joins after the shared deadline was set.
//   - A VIP leaves after its own deadline was set in time. Until then the shared one counts.

// leaveTogether is how many VIPs get deadlines of their own in one transaction: few enough to finish within the first slack.
const leaveTogether = 64

// shared has the VIPs that share a deadline.
type shared struct {
	// members has all that may be in the kernel's sets. False: that is not certain, because a transaction has failed.
	members map[netip.Addr]bool
	// asked is the list of the last Prolong, while the members are exactly those. The next list is usually the same.
	asked []netip.Addr
}

// among returns those of the VIPs that are members.
func (s *shared) among(addrs []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool { _, is := s.members[a]; return !is })
}

// unspecified returns the address whose deadline a VIP shares.
func unspecified(vip netip.Addr) netip.Addr {
	if vip.Is4() {
		return netip.IPv4Unspecified()
	}
	return netip.IPv6Unspecified()
}

// Prolong is Arm for many VIPs whose deadline is renewed together again and again. If they are the same as at the last call, in
// the same order, its cost hardly depends on their number. VIPs that only an earlier call has named keep their deadline.
//
// After an error each VIP has the new deadline or its previous one, or is shut.
func (g *Gate) Prolong(until time.Time, addrs []netip.Addr) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	both := []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	if len(addrs) > 0 && slices.Equal(addrs, g.shared.asked) {
		return g.armUntil(until, both)
	}
	wanted, err := plain(addrs)
	if err != nil {
		return fmt.Errorf("cannot unblock the VIPs in nftables: %w", err)
	}
	if err := g.armable(wanted); err != nil {
		return err
	}
	if err := g.leaveOthers(wanted); err != nil {
		return err
	}
	if err := g.armUntil(until, both); err != nil {
		return err
	}
	if err := g.join(wanted); err != nil {
		return err
	}
	g.shared.asked = slices.Clone(addrs)
	return nil
}

// leaveOthers turns the shared deadline into one of their own for the members that do not stay. stay is sorted.
func (g *Gate) leaveOthers(stay []netip.Addr) error {
	others := slices.DeleteFunc(sorted(g.shared.members), func(a netip.Addr) bool {
		_, stays := slices.BinarySearchFunc(stay, a, netip.Addr.Compare)
		return stays
	})
	for some := range slices.Chunk(others, leaveTogether) {
		until, armed := g.armed[netip.IPv4Unspecified()] // both have the same deadline
		if !armed {
			return g.shut(others)
		}
		if err := g.armAlone(until, some); err != nil && (!errors.Is(err, arbiter.ErrLate) || len(g.shared.among(some)) > 0) {
			return err
		}
	}
	return nil
}

// armAlone gives the VIPs a deadline of their own.
func (g *Gate) armAlone(until time.Time, addrs []netip.Addr) error {
	if err := g.armUntil(until, addrs); err != nil {
		return err
	}
	if len(g.shared.among(addrs)) == 0 {
		return nil
	}
	if err := g.commitWithout(addrs, func(*socket) error { return nil }); err != nil {
		return fmt.Errorf("cannot unblock %s in nftables: %w", list(addrs), err)
	}
	return nil
}

// join makes the VIPs members, and takes their own deadlines away.
func (g *Gate) join(addrs []netip.Addr) error {
	addrs = slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool { return g.shared.members[a] })
	if len(addrs) == 0 {
		return nil
	}
	for _, a := range addrs {
		g.shared.members[a] = false
		delete(g.armed, a)
	}
	g.shared.asked = nil
	err := g.commit(func(c *socket) error {
		return errors.Join(g.eachSet(addrs, 0, sharedOf, c.SetAddElements), g.remove(c, addrs, armedOf, minHold))
	})
	if err != nil {
		return fmt.Errorf("cannot unblock %s in nftables: %w", list(addrs), err)
	}
	for _, a := range addrs {
		g.shared.members[a] = true
	}
	return nil
}

// commitWithout is commit for a transaction after which the VIPs share no deadline. If it fails they may still do so, and the next
// Prolong has to take them out first.
func (g *Gate) commitWithout(addrs []netip.Addr, fill func(*socket) error) error {
	leaving := g.shared.among(addrs)
	for _, a := range leaving {
		delete(g.shared.members, a)
		g.shared.asked = nil
	}
	err := g.commit(func(c *socket) error { return errors.Join(fill(c), g.remove(c, leaving, sharedOf, 0)) })
	if err != nil {
		for _, a := range leaving {
			g.shared.members[a] = false
		}
	}
	return err
}
