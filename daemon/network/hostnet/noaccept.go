package hostnet

import (
	"net/netip"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/fencing/gate"
)

// This file implements no_accept, with which the holder routes packets through a VIP, but does not accept those addressed to the VIP.

// routedTable is the name of the nftables table for VIPs with no_accept, which are used only for routing.
const routedTable = "solovip_routed"

// NoAccept is the [executor.Resource] that implements no_accept: its nftables rules drop packets that are addressed to such a VIP. If the
// rules cannot be set, it logs an error, and the node holds the claim anyway.
type NoAccept struct {
	executor.Untimed
	bg      *background.Group
	claims  *executor.Claims
	repairs *Repairs
	routed  *gate.Routed
}

// Open replaces the nftables table with one that has the rules for the given held claims, according to the current configuration.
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

// set replaces the addresses whose packets are dropped for a claim.
func (n *NoAccept) set(claim string, addrs []netip.Addr) {
	if err := n.routed.Set(claim, addrs); err != nil {
		n.bg.Log.Error("the nftables rules for no_accept cannot be set: the host accepts packets to these VIPs", "claim", claim, "err", err)
	}
}

// Restore recreates the rules for no_accept if somebody has removed them.
func (n *NoAccept) Restore() {
	if gone, err := n.routed.Restore(); err != nil {
		n.bg.Limited.Error("the nftables rules for no_accept cannot be checked or restored: "+
			"the host may accept packets to these VIPs", "err", err)
	} else if gone {
		n.repairs.Add("address", routedTable, "the nftables rules for no_accept were missing")
	}
}

// Acquire adds the claim's rules.
func (n *NoAccept) Acquire(c *executor.Claim) error {
	n.set(c.Name, executor.Gated(c.Settings.Routed))
	return nil
}

// Release removes the claim's rules.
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
