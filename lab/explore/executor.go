package explore

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/placer"
)

// connect gives the daemon the executor of the real one.
func (h *host) connect(cfg node.Config) {
	claims, m := executor.NewClaims(), machine{h}
	claims.Use(&settings.Settings{Node: cfg, Claims: map[string]settings.Claim{claimName: {Instances: []string{claimName}}}})
	h.exec = executor.New(executor.Config{Node: h.node, Claims: claims, Clock: m, Gate: m, Placer: m, Journal: m, Services: m, Effects: h})
}

// machine is the Clock, Gate, Placer, Journal and Services of a host's executor. It knows one claim with one address, and never fails.
type machine struct{ h *host }

func (m machine) Now() time.Time  { return m.h.now() }
func (m machine) Wake() time.Time { return m.h.now() }
func (machine) Beat()             {}

func (m machine) Guard([]netip.Addr) error { m.h.kernel.gated = true; return nil }

func (m machine) Unguard([]netip.Addr) error { m.h.kernel.gated = false; return nil }

func (m machine) Arm(until time.Time, _ []netip.Addr) error         { m.h.kernel.until = until; return nil }
func (m machine) Prolong(until time.Time, addrs []netip.Addr) error { return m.Arm(until, addrs) }
func (m machine) Shut(addrs []netip.Addr) error                     { return m.Arm(time.Time{}, addrs) }

func (m machine) Hold(claim string, _ []holding.Address, lifetime func() time.Duration) error {
	h := m.h
	if !h.now().Before(h.kernel.gone) {
		h.world.note("%s holds %s", h.name(), claim)
	}
	h.kernel.gone = h.now().Add(lifetime())
	h.world.check.Gated(h.world.age(), claim, h.name(), h.kernel.gated)
	return nil
}

func (m machine) Drop(claim string, all []holding.Address) ([]holding.Address, error) {
	h := m.h
	h.world.note("%s has let go of %s", h.name(), claim)
	h.kernel.gone, h.told, h.token = time.Time{}, max(h.told, h.token), 0
	return all, nil
}

// Extend extends nothing, so Hold does it. The executor's record of the claim then has no effect on what follows.
func (machine) Extend([]placer.Extension) map[string]bool                 { return nil }
func (machine) Answers(_ string, all []holding.Address) []holding.Address { return all }
func (machine) Moved(string, holding.Address) bool                        { return false }

func (m machine) Knows(string) bool { return m.h.kernel.listed != nil }

func (m machine) Record(claims ...*executor.Claim) error {
	if len(claims) > 0 && !m.Knows(claimName) {
		m.h.kernel.listed = &restart.Claim{Token: m.h.disk.Tokens[claimName]}
	}
	return nil
}

func (machine) RecordAddresses(*executor.Claim) error { return nil }

func (m machine) Settle(string) {
	if c := m.h.kernel.listed; c != nil {
		c.Settled = true
	}
}

func (m machine) Forget(string) { m.h.kernel.listed = nil }
