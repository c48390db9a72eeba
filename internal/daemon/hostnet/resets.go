package hostnet

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/vrrp/vip"
)

// With reset_connections the clients of a claim are told, at an orderly release, that their TCP connections have ended. The kernel sends
// the resets before the gate is shut, so none leaves after the gate's deadline. Connections that this host only forwards, by IPVS or
// NAT, have no socket here and are left alone.

const (
	// table is the name of the nftables table that keeps clients away from the first reset until the addresses are gone.
	table = "solovip_resets"
	// The loop renews no permission while it resets connections. So it spends at most this share of the time for which backups wait
	// for an advert, but always leastTime.
	patienceShare = 8
	leastTime     = 10 * time.Millisecond
	// Releases that follow each other within this time share that allowance.
	together = time.Second
)

// Resets is the [executor.Resource] that resets connections. It belongs before the addresses, so that it is released after them.
// If it fails, the claim is released all the same.
type Resets struct {
	executor.Untimed
	bg     *background.Group
	claims *executor.Claims
	closed *gate.Routed  // the addresses that accept nothing any more
	left   bool          // their rules could not be removed
	spent  time.Duration // by the present run of releases
	last   time.Time     // when the latest of them ended
}

// newResets returns Resets that have opened nothing yet.
func newResets(bg *background.Group, claims *executor.Claims) *Resets {
	return &Resets{bg: bg, claims: claims}
}

// Open removes the rules that a former run has left, if it died during a release.
func (r *Resets) Open() {
	r.Close()
	r.left = false
	// A kernel that refuses this has no such rules, and Part reports it to those who need them.
	r.closed, _ = gate.OpenRouted(gate.RoutedConfig{Table: table, Sends: true}, map[string][]netip.Addr{})
}

// Acquire tries once more to remove rules that a release has left.
func (r *Resets) Acquire(*executor.Claim) error {
	if r.left {
		r.Open()
	}
	return nil
}

// Part resets the connections with those of the addresses for which that is configured.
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
		// A client that connects again at once would reach this host once more, and then hang after all.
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

// chosen returns those of the configured addresses that leave this host. It leaves out link-local ones: another claim may have
// the same on another interface.
func chosen(configured, leaving []holding.Address) (addrs []netip.Addr) {
	for _, a := range configured {
		if addr := a.Prefix.Addr(); slices.Contains(leaving, a) && (addr.Is4() || !addr.IsLinkLocalUnicast()) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// allowance returns how long the loop may stand still without harm to any claim that this host holds.
func (r *Resets) allowance() time.Duration {
	var patience time.Duration
	for c := range r.claims.Held() {
		if patience == 0 || c.Settings.Patience < patience {
			patience = c.Settings.Patience
		}
	}
	return max(patience/patienceShare, leastTime)
}

// Release removes the rules.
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
