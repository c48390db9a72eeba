package executor

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
)

// This file arms and shuts the gates of claims. Every renewal of a permission has to reach the kernel before the old deadline, also on a
// node with a thousand claims. So gates with the same deadline are armed together.

// Gate makes the kernel block addresses at a deadline. Package fencing/gate implements it, and documents the methods.
type Gate interface {
	Guard(addrs []netip.Addr) error
	Arm(until time.Time, addrs []netip.Addr) error
	Prolong(until time.Time, addrs []netip.Addr) error
	Shut(addrs []netip.Addr) error
	Unguard(addrs []netip.Addr) error
}

const (
	// ArmTogether is the largest number of gates that are armed in one nftables transaction. A larger transaction could take so long that
	// a deadline passes meanwhile.
	ArmTogether = 64
	// shareFrom is the smallest number of addresses for which it is worth sharing one deadline in the kernel. See prolong.
	shareFrom = 16
)

// arm arms the gates in batches, and gives the held claims their new deadlines. If a gate cannot be armed, arm queues the error for the
// node, and nothing of that claim is acquired.
func (x *Executor) arm(gates []node.ArmGate) {
	for len(gates) > 0 {
		n := x.prolong(gates)
		if n == 0 {
			for n < min(len(gates), ArmTogether) && gates[n].Until.Equal(gates[0].Until) {
				n++
			}
			x.armEach(gates[:n])
		}
		x.renew(gates[:n])
		gates = gates[n:]
		x.Clock.Beat()
	}
}

// prolong is the fast way to renew many gates. It makes their addresses share a single deadline in the kernel, so that the next renewal has
// to move only that one. prolong takes gates from the start of the list for as long as they have the same deadline, and their claims are
// unchanged except for that deadline (ArmGate.Prolongs). It returns how many gates it has armed. If that is 0, the caller has to arm them
// in the usual way.
func (x *Executor) prolong(gates []node.ArmGate) (n int) {
	var addrs []netip.Addr
	for ; x.Gate != nil && n < len(gates) && gates[n].Prolongs && gates[n].Until.Equal(gates[0].Until); n++ {
		c := x.Claims.Claim(gates[n].Claim)
		if c.ungated != nil {
			break
		}
		for _, a := range c.Settings.Addresses {
			if !x.Placer.Moved(c.Name, a) {
				addrs = append(addrs, gated(a))
			}
		}
	}
	if len(addrs) < shareFrom {
		return 0
	}
	if err := x.Gate.Prolong(gates[0].Until, addrs); err != nil {
		x.Log.Debug("the VIPs cannot share one nftables timeout; each gets its own", "err", err)
		for i := range n {
			gates[i].Prolongs = false // so that arm does not try the same again for the remaining gates
		}
		return 0
	}
	return n
}

// armEach arms gates that have the same deadline, in one transaction. If that fails, it arms them one by one, so that a single bad claim
// does not make the others fail too.
func (x *Executor) armEach(gates []node.ArmGate) {
	if x.Gate == nil || gates[0].Until.IsZero() {
		return
	}
	err := x.armAtOnce(gates)
	for i, a := range gates {
		if err != nil && len(gates) > 1 {
			x.armEach(gates[i : i+1])
		} else if x.Claims.Claim(a.Claim).ungated = err; err != nil {
			x.Post(node.AddressesDone{Claim: a.Claim, On: true, Err: fmt.Errorf("cannot set the nftables timeout that blocks the VIP "+
				"when its permission expires: %w", err)})
		}
	}
}

// armAtOnce arms the gates in one transaction. It lists the claims in the journal first, so that the next process can find their addresses
// in the gate if this one dies.
func (x *Executor) armAtOnce(gates []node.ArmGate) error {
	var addrs []netip.Addr
	for _, a := range gates {
		c := x.Claims.Claim(a.Claim)
		if err := x.Journal.Record(c); err != nil {
			return err
		}
		if err := x.Journal.RecordAddresses(c); err != nil {
			return err
		}
		addrs = append(addrs, Gated(x.Placer.Answers(c.Name, c.Settings.Addresses))...)
	}
	if err := x.Gate.Guard(addrs); err != nil {
		return err
	}
	return x.Gate.Arm(gates[0].Until, addrs)
}

// shut blocks the claim's VIPs at once. It leaves out those that a reload has moved to another held claim. A failure is only logged,
// because the addresses are removed next, and the gate still shuts by itself at its deadline.
func (x *Executor) shut(c *Claim) {
	if x.Gate == nil {
		return
	}
	if err := x.Gate.Shut(Gated(x.Placer.Answers(c.Name, c.Settings.Addresses))); err != nil {
		x.Log.Error("blocking the VIP in nftables failed, but the kernel blocks it anyway when this node's permission to hold it expires", "claim", c.Name, "err", err)
	}
}

// Unguard takes released addresses out of the gate. If they stayed in the shut gate, this host could not forward packets to their next
// holder. Call Unguard only for addresses that are verified to be off this host, because nothing blocks them afterwards. gate may be nil.
func Unguard(gate Gate, off []holding.Address) error {
	if gate == nil {
		return nil
	}
	if err := gate.Unguard(Gated(off)); err != nil {
		return fmt.Errorf("cannot remove the released VIPs from solovip's nftables rules: %w", err)
	}
	return nil
}

// UnguardUnused is like Unguard, for addresses that go while their claim stays held. It leaves in the gate whatever the next renewal of a
// held claim would put back. Suppose that a reload moves a VIP to another interface. The VIP is then off the old interface, but the gate
// does not tell interfaces apart, and the VIP on the new one would have no deadline until that renewal.
func UnguardUnused(gate Gate, claims *Claims, placer Placer, off []holding.Address) error {
	unused := map[netip.Addr]bool{}
	for _, a := range off {
		unused[gated(a)] = true
	}
	for c := range claims.Held() {
		for _, a := range c.Settings.Addresses {
			if unused[gated(a)] && !placer.Moved(c.Name, a) {
				delete(unused, gated(a))
			}
		}
	}
	off = slices.DeleteFunc(slices.Clone(off), func(a holding.Address) bool { return !unused[gated(a)] })
	if len(off) == 0 {
		return nil
	}
	return Unguard(gate, off)
}

// Gated returns the addresses in the form that the gate expects. An IPv6 link-local address gets its interface as its zone, because other
// links may use the same address.
func Gated(addrs []holding.Address) []netip.Addr {
	var all []netip.Addr
	for _, a := range addrs {
		all = append(all, gated(a))
	}
	return all
}

func gated(addr holding.Address) netip.Addr {
	a := addr.Prefix.Addr()
	if a.Is6() && a.IsLinkLocalUnicast() {
		return a.WithZone(addr.Interface)
	}
	return a
}
