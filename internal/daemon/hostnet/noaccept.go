package hostnet

import (
	"net/netip"

	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/executor"
)

// routedTable is the name of the nftables table for addresses with no_accept. They are used for routing only.
const routedTable = "solovip_routed"

// NoAccept is the [executor.Resource] that makes addresses with no_accept answer nobody. If its rules fail, the claim is held all the same.
type NoAccept struct {
	executor.Untimed
	bg      *background.Group
	claims  *executor.Claims
	repairs *Repairs
	routed  *gate.Routed
}

// Open replaces the nftables table by the rules for the held claims of the present configuration.
func (n *NoAccept) Open(held []string) {
	s := n.claims.Settings()
	cfg := gate.RoutedConfig{Table: routedTable}
	if s != nil {
		cfg.Priority, cfg.Counters = s.Config.Global.Firewall.Priority, s.Config.Global.Firewall.Counters
	}
	claims := map[string][]netip.Addr{}
	for _, name := range held {
		if addrs := executor.Gated(n.claims.Claim(name).Settings.Routed); len(addrs) > 0 {
			claims[name] = addrs
		}
	}
	n.Close()
	var err error
	if n.routed, err = gate.OpenRouted(cfg, claims); err != nil && len(claims) > 0 {
		n.bg.Log.Error("the nftables rules for no_accept cannot be set: the host accepts packets to these VIPs", "err", err)
	}
}

// set replaces the addresses of a claim.
func (n *NoAccept) set(claim string, addrs []netip.Addr) {
	if err := n.routed.Set(claim, addrs); err != nil {
		n.bg.Log.Error("the nftables rules for no_accept cannot be set: the host accepts packets to these VIPs", "claim", claim, "err", err)
	}
}

// Restore makes the rules for no_accept again if somebody has removed them.
func (n *NoAccept) Restore() {
	if gone, err := n.routed.Restore(); err != nil {
		n.bg.Limited.Error("the nftables rules for no_accept cannot be checked or restored: "+
			"the host may accept packets to these VIPs", "err", err)
	} else if gone {
		n.repairs.Add("address", routedTable, "the nftables rules for no_accept were missing")
	}
}

// Acquire sets the rules.
func (n *NoAccept) Acquire(c *executor.Claim) error {
	n.set(c.Name, executor.Gated(c.Settings.Routed))
	return nil
}

// Release removes the rules.
func (n *NoAccept) Release(c *executor.Claim) error {
	n.set(c.Name, nil)
	return nil
}

// Close closes the socket, and leaves the rules as they are.
func (n *NoAccept) Close() {
	if n.routed != nil {
		n.routed.Close()
	}
}
