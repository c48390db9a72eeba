package executor

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/node"
)

// Gate makes the kernel silence addresses at a deadline: see package fencing/gate.
type Gate interface {
	Guard(addrs []netip.Addr) error
	Arm(until time.Time, addrs []netip.Addr) error
	Prolong(until time.Time, addrs []netip.Addr) error
	Shut(addrs []netip.Addr) error
	Unguard(addrs []netip.Addr) error
}

const (
	// ArmTogether is how many gates are armed in one transaction: few enough to finish before any deadline.
	ArmTogether = 64
	// shareFrom is from how many addresses on it pays to let them share one deadline in the gate.
	shareFrom = 16
)

// arm arms gates, and queues an event for each one that fails. Nothing of such a claim is acquired.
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

// prolong arms the first gates by one deadline, if they are merely prolonged and have many addresses. It returns how many it has armed.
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
			gates[i].Prolongs = false
		}
		return 0
	}
	return n
}

// armEach arms gates that have the same deadline. If that fails, it arms them one by one, to find out which of them fail.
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

func (x *Executor) shut(c *Claim) {
	if x.Gate == nil {
		return
	}
	if err := x.Gate.Shut(Gated(x.Placer.Answers(c.Name, c.Settings.Addresses))); err != nil {
		x.Log.Error("blocking the VIP in nftables failed, but the kernel blocks it anyway when this node's permission to hold it expires", "claim", c.Name, "err", err)
	}
}

// Unguard takes addresses that are confirmed off this host out of the gate, if there is one. This host may then talk to them like any
// other host.
func Unguard(gate Gate, off []holding.Address) error {
	if gate == nil {
		return nil
	}
	if err := gate.Unguard(Gated(off)); err != nil {
		return fmt.Errorf("cannot remove the released VIPs from solovip's nftables rules: %w", err)
	}
	return nil
}

// Gated returns the addresses as the gate names them: link-local ones with their interface as zone.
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
