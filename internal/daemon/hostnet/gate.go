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
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
	"github.com/solovip/solovip/witness"
)

// gateName is the name of the gate's nftables tables.
const gateName = "solovip"

// LockGate opens the gate, which shuts every address in it. It first takes the lock that keeps other daemons from doing so.
func (h *Host) LockGate() error { return h.lockGateKeeping(nil) }

// lockGateKeeping is LockGate, except that it does not shut the addresses of the adopted claims. Call armAdopted next.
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

// OpenGate opens the gate in the modes in which a permission has a deadline, and arms it for the adopted claims. In the other modes it
// removes a gate that the previous run left.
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
		// The clean-up of another claim may have opened the gate already. It then guards only what the previous tables had, and a firewall
		// may have removed those.
		err = h.Gate.Guard(h.gatedAddresses(slices.Collect(maps.Keys(adopted))...))
	}
	if err == nil {
		h.armAdopted(adopted)
		err = h.Hush()
	}
	if err != nil && h.gateLock != nil { // without the lock, another daemon is the cause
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

// Armer returns the gate for the executor; nil: there is none.
func (h *Host) Armer() executor.Gate {
	if h.Gate == nil {
		return nil
	}
	return h.Gate
}

// Unguard takes addresses that are confirmed off this host out of the gate.
func (h *Host) Unguard(off []holding.Address) error { return executor.Unguard(h.Armer(), off) }

// AnotherKernel is the remedy for a part of nftables that is missing.
const AnotherKernel = "install the missing kernel modules, or use a kernel that supports this nftables feature"

// GateError adds the remedy to the error of a gate that cannot be opened.
func GateError(mode arbiter.Mode, err error) error {
	remedy := "load the module nf_tables, and give this process CAP_NET_ADMIN; if nf_tables is not available,"
	if errors.Is(err, gate.ErrRefused) {
		remedy = AnotherKernel + ", or"
	}
	return fmt.Errorf("mode %v needs nftables rules that block a VIP when its permission expires, "+
		"but they cannot be set up (%w): %s set fencing { gate lifetime }", mode, err, remedy)
}

// Hush stops this host from answering ARP and neighbour discovery for the addresses of claims that it does not
// hold. An address that somebody adds by hand is removed at once, but the kernel could answer for it before that.
func (h *Host) Hush() error {
	if h.Gate == nil {
		return nil
	}
	all := h.gatedAddresses(slices.Sorted(maps.Keys(h.claims.Settings().Claims))...)
	// An address of the host's own configuration is here even while another node holds it, so the gate blocks it
	// completely.
	return errors.Join(h.Gate.Guard(executor.Gated(h.Placer.Hosts())), h.Gate.Hush(all))
}

// armAdopted arms the gate for the adopted claims. Opening the gate has shut their addresses, or left them only a part of their time.
func (h *Host) armAdopted(adopted map[string]node.Kept) {
	byDeadline := map[int64][]string{} // a lease ends at the same instant for all claims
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

// MeasureGate measures, beside the loop, how late the gate shuts on this kernel. That is done once, when a timing is configured
// that may become so fast that it matters.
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

// CloseGate removes the gate. It leaves rules for the virtual addresses that the host has by its own configuration,
// for example on lo: this host must not answer for them while another node holds them.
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
