package hostnet

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file implements reset_connections. When a node releases a claim in an orderly way, it resets the clients' TCP connections, so that
// they reconnect to the next holder at once. The kernel sends the resets before the gate is shut, so none is sent after the gate's
// deadline. Connections that this host only forwards, with IPVS or NAT, have no socket here and are not reset.

const (
	// table is the name of the nftables table that blocks new connections, from the first reset until the VIPs are removed.
	table = "solovip_resets"
	// The loop cannot renew permissions while it resets connections. So it spends at most 1/patienceShare of the time for which backups
	// wait for an advert, but it may always spend leastTime.
	patienceShare = 8
	leastTime     = 10 * time.Millisecond
	// Releases that follow each other within this time count as one series, and share that allowance.
	together = time.Second
)

// Resets is the [executor.Resource] that resets connections. It has to be listed before the addresses, so that its rules are removed after
// them. If it fails, the claim is released anyway.
type Resets struct {
	executor.Untimed
	bg     *background.Group
	claims *executor.Claims
	closed *gate.Routed  // the rules that block new connections to the VIPs
	left   bool          // some rules could not be removed, and are still there
	spent  time.Duration // the time that the current series of releases has spent on resets
	last   time.Time     // when the latest resets ended
}

// newResets returns a Resets that has opened nothing yet.
func newResets(bg *background.Group, claims *executor.Claims) *Resets {
	return &Resets{bg: bg, claims: claims}
}

// Open connects to nftables, and removes any rules that were left behind, for example by a previous run that died during a release.
func (r *Resets) Open() {
	r.Close()
	r.left = false
	// If the kernel refuses this, it cannot have such rules either. Part logs the problem if a claim really needs them.
	r.closed, _ = gate.OpenRouted(gate.RoutedConfig{Table: table, Sends: true}, map[string][]netip.Addr{})
}

// Acquire tries again to remove rules that an earlier release could not remove, because they would block the clients.
func (r *Resets) Acquire(*executor.Claim) error {
	if r.left {
		r.Open()
	}
	return nil
}

// Part resets the connections to those of the leaving addresses that have reset_connections. It gives up when its allowance of time is used
// up, or when the claim's permission ends.
func (r *Resets) Part(c *executor.Claim, leaving []holding.Address) {
	addrs := chosen(c.Settings.Reset, leaving)
	if len(addrs) == 0 {
		return
	}
	begin := boottime.Now()
	if begin.Sub(r.last) > together {
		r.spent = 0
	}
	end, cut := begin.Add(r.allowance()-r.spent), false
	goOn := func() bool {
		now := boottime.Now()
		cut = !now.Before(end) || !c.Permitted(now)
		return !cut
	}
	var n int
	var err error
	if goOn() {
		// Block new connections first. A client that reconnects at once would otherwise reach this host again, and hang when the VIP moves.
		if err := r.closed.Set(c.Name, addrs); err != nil {
			r.bg.Limited.Warn("some client connections could not be reset", "claim", c.Name, "err", err)
		}
		n, err = vip.DisconnectWhile(addrs, goOn)
	}
	r.last = boottime.Now()
	r.spent += r.last.Sub(begin)
	switch {
	case err != nil:
		r.bg.Limited.Warn("some client connections could not be reset", "claim", c.Name, "connections", n, "err", err)
	case cut:
		r.bg.Limited.Warn("some client connections could not be reset", "claim", c.Name, "connections", n, "err", "timed out")
	case n > 0:
		r.bg.Log.Info("client connections were reset before the VIP moves, so that the clients reconnect at once",
			"claim", c.Name, "connections", n, "took", r.last.Sub(begin).Round(time.Millisecond))
	}
}

// chosen returns those of the configured addresses that are leaving this host. It skips link-local IPv6 addresses, because another claim
// may have the same address on a different interface.
func chosen(configured, leaving []holding.Address) (addrs []netip.Addr) {
	for _, a := range configured {
		if addr := a.Prefix.Addr(); slices.Contains(leaving, a) && (addr.Is4() || !addr.IsLinkLocalUnicast()) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// allowance returns how long the loop may be blocked without harming any claim that this host holds.
func (r *Resets) allowance() time.Duration {
	var patience time.Duration
	for c := range r.claims.Held() {
		if patience == 0 || c.Settings.Patience < patience {
			patience = c.Settings.Patience
		}
	}
	return max(patience/patienceShare, leastTime)
}

// Release removes the rules that Part has added.
func (r *Resets) Release(c *executor.Claim) error {
	if err := r.closed.Set(c.Name, nil); err != nil {
		r.left = true
		r.bg.Limited.Error("the nftables rules for reset_connections cannot be removed", "claim", c.Name, "table", table, "err", err)
	}
	return nil
}

// Close closes the socket.
func (r *Resets) Close() {
	if r.closed != nil {
		r.closed.Close()
	}
}
