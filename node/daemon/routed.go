package daemon

import (
	"net/netip"

	"github.com/solovip/solovip/fencing/gate"
)

// routedTable is the name of the nftables table for addresses with no_accept. They are used for routing only.
const routedTable = "solovip_routed"

// openRouted replaces that table by the rules for the held claims of the present configuration.
func (d *daemon) openRouted(held []string) {
	cfg := gate.RoutedConfig{Table: routedTable}
	if d.settings != nil {
		cfg.Priority, cfg.Counters = d.settings.Config.Global.Firewall.Priority, d.settings.Config.Global.Firewall.Counters
	}
	claims := map[string][]netip.Addr{}
	for _, name := range held {
		if addrs := gated(d.claim(name).Routed); len(addrs) > 0 {
			claims[name] = addrs
		}
	}
	if d.routed != nil {
		d.routed.Close()
	}
	var err error
	if d.routed, err = gate.OpenRouted(cfg, claims); err != nil && len(claims) > 0 {
		d.log.Error("the rules for no_accept cannot be set: these addresses answer", "err", err)
	}
}

// route makes the claim's addresses with no_accept answer nobody. If the rules fail, the claim is held all the same.
func (d *daemon) route(claim string, addrs []netip.Addr) {
	if err := d.routed.Set(claim, addrs); err != nil {
		d.log.Error("the rules for no_accept cannot be set: these addresses answer", "claim", claim, "err", err)
	}
}

// restoreRouted makes the rules for no_accept again if somebody has removed them.
func (d *daemon) restoreRouted() {
	if gone, err := d.routed.Restore(); err != nil {
		d.often.Error("the rules for no_accept cannot be checked or restored: these addresses may answer", "err", err)
	} else if gone {
		d.mended.add(d.often, "address", routedTable, "the nftables rules for no_accept were gone")
	}
}
