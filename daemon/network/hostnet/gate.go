package hostnet

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/nftcheck"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
	"github.com/solovip/solovip/witness"
)

// The gate is the set of nftables rules that block a VIP unless it is "armed", which means allowed until a deadline. To "open" the gate is
// to set up those rules, as one opens a file; it lets no traffic through.

// gateName is the name of the gate's nftables tables.
const gateName = "solovip"

// LockGate takes the lock that keeps other daemons in this network namespace away from the gate, and then opens the gate. Every address
// that the previous run has left in the gate is blocked from then on.
func (h *Host) LockGate() error { return h.lockGateKeeping(nil) }

// lockGateKeeping is like LockGate, but does not block the addresses of the claims that were adopted in a live upgrade. Call armAdopted
// next.
func (h *Host) lockGateKeeping(adopted map[string]node.Kept) (err error) {
	if h.gateLock == nil {
		h.gateLock, err = control.LockNetwork()
	}
	if err == nil && h.Gate == nil {
		deadlines := map[netip.Addr]time.Time{}
		for name, kept := range adopted {
			for _, addr := range h.gatedAddresses(name) {
				deadlines[addr] = kept.Until()
			}
		}
		h.Gate, err = gate.Resume(gateName, h.bg.Log, deadlines)
	}
	return err
}

// OpenGate sets up the gate, and arms it for the claims that were adopted in a live upgrade. If the configuration uses no gate, it removes
// a gate that the previous run has left.
func (h *Host) OpenGate(adopted map[string]node.Kept) (err error) {
	s := h.claims.Settings()
	if s.Node.ByLifetime {
		h.bg.Log.Warn("the setting `gate lifetime` makes failovers slower: no nftables rule blocks the VIPs of a frozen or "+
			"killed daemon, so the next holder has to wait until the addresses expire (valid_lft)", "late", vip.LifetimeLate)
	}
	if !s.Gated() {
		if h.Gate != nil {
			err, h.Gate = h.Gate.Close(), nil
		}
		return err
	}
	err = h.lockGateKeeping(adopted)
	if err == nil {
		// The gate may have been opened earlier, to clean up another claim. It then covers only the addresses that were in the previous
		// run's tables, and a firewall may have removed those tables. So the adopted addresses are added explicitly.
		err = h.Gate.Guard(h.gatedAddresses(slices.Collect(maps.Keys(adopted))...))
	}
	if err == nil {
		h.armAdopted(adopted)
		err = h.Hush()
	}
	// If even the lock could not be taken, the cause is another daemon, and the remedy about nftables would mislead.
	if err != nil && h.gateLock != nil {
		return GateError(s.Node.Mode, err)
	}
	return err
}

// gatedAddresses returns the addresses of these claims that the gate controls.
func (h *Host) gatedAddresses(claims ...string) (addrs []netip.Addr) {
	for _, name := range claims {
		addrs = append(addrs, executor.Gated(h.claims.Settings().Claims[name].Addresses)...)
	}
	return addrs
}

// Armer returns the gate as the executor's interface type, or a nil interface if there is no gate.
func (h *Host) Armer() executor.Gate {
	if h.Gate == nil {
		return nil
	}
	return h.Gate
}

// Unguard removes addresses from the gate. The caller must have verified that they are no longer on this host.
func (h *Host) Unguard(off []holding.Address) error { return executor.Unguard(h.Armer(), off) }

// unguardUnused is like Unguard, but leaves in the gate the addresses that a held claim still has.
func (h *Host) unguardUnused(off []holding.Address) error {
	return executor.UnguardUnused(h.Armer(), h.claims, h.Placer, off)
}

// AnotherKernel is the remedy that is shown when the kernel lacks a feature of nftables.
const AnotherKernel = "install the missing kernel modules, or use a kernel that supports this nftables feature"

// GateError adds a remedy to the error with which setting up the gate has failed.
func GateError(mode arbiter.Mode, err error) error {
	remedy := "load the module nf_tables, and give this process CAP_NET_ADMIN; if nf_tables is not available,"
	if errors.Is(err, nftcheck.ErrRefused) {
		remedy = AnotherKernel + ", or"
	}
	return fmt.Errorf("mode %v needs nftables rules that block a VIP when its permission expires, "+
		"but they cannot be set up (%w): %s set fencing { gate lifetime }", mode, err, remedy)
}

// Hush stops this host from answering ARP and neighbour discovery for the VIPs of claims that it does not hold. If somebody adds such a VIP
// by hand, solovip removes it at once, but without these rules the kernel could answer for it in the meantime.
func (h *Host) Hush() error {
	if h.Gate == nil {
		return nil
	}
	all := h.gatedAddresses(slices.Sorted(maps.Keys(h.claims.Settings().Claims))...)
	// A VIP that is also in the host's own network configuration stays on this host while another node holds it. So the gate has to block
	// all of its traffic.
	return errors.Join(h.Gate.Guard(executor.Gated(h.Placer.Hosts())), h.Gate.Hush(all))
}

// armAdopted arms the gate for the adopted claims, because opening the gate has blocked their addresses, or left them only a part of their
// time. Claims with the same deadline share a transaction. If that fails, each claim is tried on its own.
func (h *Host) armAdopted(adopted map[string]node.Kept) {
	byDeadline := map[int64][]string{} // all claims that are held by a lease have the same deadline
	for _, name := range slices.Sorted(maps.Keys(adopted)) {
		until := adopted[name].Until().UnixNano()
		byDeadline[until] = append(byDeadline[until], name)
	}
	arm := func(names ...string) error {
		return h.Gate.Arm(adopted[names[0]].Until(), h.gatedAddresses(names...))
	}
	for _, until := range slices.Sorted(maps.Keys(byDeadline)) {
		for some := range slices.Chunk(byDeadline[until], executor.ArmTogether) {
			if len(some) > 1 && arm(some...) == nil {
				continue
			}
			for _, name := range some {
				if err := arm(name); err != nil {
					h.bg.Log.Warn("cannot renew the nftables rules that allow traffic for the VIPs adopted from the previous "+
						"solovip process; retrying", "claim", name, "err", err) // the node tries again
				}
			}
		}
	}
}

// MeasureGate measures, in the background, how long after a deadline this kernel's gate really blocks a VIP, and posts the result. The
// delay is measured only once, and only if the configuration allows failovers that are so fast that the delay matters.
func (h *Host) MeasureGate() {
	if h.Gate == nil || !h.claims.Settings().Node.Timing.Quickens() || h.measured {
		return
	}
	h.measured = true
	h.bg.Go(func() {
		late, err := h.Gate.Late(h.bg.Ctx)
		for err != nil && wait.Pause(h.bg.Ctx, measureAgain) {
			h.bg.Limited.Warn("a failover is slower than it could be: "+
				"the delay with which nftables blocks an expired VIP could not be measured", "err", err)
			late, err = h.Gate.Late(h.bg.Ctx)
		}
		if err == nil {
			h.bg.Log.Debug("measured the delay with which nftables blocks an "+
				"expired VIP", "after_deadline", late, "late", witness.LateBy(late))
			h.bg.Post(node.GateMeasured{Late: late})
		}
	})
}

// measureAgain is the pause after a measurement that has failed.
const measureAgain = 10 * time.Second

// CloseGate removes the gate when the daemon ends. It leaves rules in place for the VIPs that are also in the host's own network
// configuration, for example on lo, because this host must not answer for them while another node holds them.
func (h *Host) CloseGate() {
	if h.gateLock != nil {
		defer h.gateLock.Close()
	}
	if h.Gate == nil {
		return
	}
	var virtual []netip.Addr
	for _, c := range h.Run.Data.Claims {
		virtual = append(virtual, executor.Gated(c.Addresses)...)
	}
	if h.claims.Settings() != nil {
		for _, c := range h.claims.Settings().Claims {
			virtual = append(virtual, executor.Gated(c.Addresses)...)
		}
	}
	here, err := vip.LocalAddresses()
	stays := slices.DeleteFunc(virtual, func(a netip.Addr) bool { return !slices.Contains(here, a) })
	if err == nil && len(stays) > 0 {
		slices.SortFunc(stays, netip.Addr.Compare)
		stays = slices.Compact(stays)
		err = h.Gate.Leave(stays)
	} else if err == nil {
		err = h.Gate.Close()
	}
	const undo = "until solovip is started again, or you run `nft delete table inet solovip` and `nft delete table arp solovip`"
	if err != nil {
		h.bg.Log.Warn("solovip's nftables rules cannot be removed: VIPs stay blocked "+undo, "err", err)
	} else if len(stays) > 0 {
		h.bg.Log.Warn("some VIPs are also in this host's own network configuration: they stay blocked "+undo, "addresses", stays)
	}
}
