package diagnose

import (
	"fmt"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
)

// With use_vmac, a VIP lives on an extra interface that has a virtual MAC address. A strict reverse-path rule in the firewall drops packets
// that arrive on that interface if the route back to the client uses the parent interface. This file reports such rules, with the command
// that removes them. A Row (row.go) is the template of a problem and its remedy.

// Filter is a strict reverse-path rule of the firewall that drops packets for an interface with a virtual MAC.
type Filter struct {
	Interface            string
	Family, Table, Chain string // as nft writes them
	Handle               uint64
	Why                  string // why solovip cannot route replies through the interface; empty if it can, so only forwarding is hit
	Held                 bool   // this node currently holds a VIP on the interface, so clients are affected now
}

// The problems of filters. {1} is the table, {2} Filter.Why and {3} the remedy.
//
//nolint:gochecknoglobals // a table
var (
	filterHides = Row{
		health.Network, health.Degraded,
		"a reverse-path rule in the nftables table {1} drops client traffic to the VIPs on {about}, " +
			"and solovip cannot work around the rule ({2})",
		"{3}",
	}
	filterRouted = Row{
		health.Network, health.Degraded,
		"a reverse-path rule in the nftables table {1} drops client traffic that is routed through {about}",
		"{3}",
	}
)

func (all *hostProblems) addFilter(f Filter) {
	next := fmt.Sprintf("nft delete rule %s %s %s handle %d; remove the rule from the firewall's configuration files too, "+
		"or stop using use_vmac",
		f.Family, shellword.Quote(f.Table), shellword.Quote(f.Chain), f.Handle)
	if f.Table == "firewalld" { // firewalld would put a deleted rule back
		next = "sed -i 's/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /etc/firewalld/firewalld.conf; systemctl restart firewalld"
	}
	r := filterHides
	takeover := spoilsUnlessShared
	if f.Why == "" {
		takeover = spares // nothing shows that any traffic is routed through the VIP
		r = filterRouted
	} else if f.Held {
		r = r.at(health.Down)
	}
	all.add(takeover, r, subject{about: f.Interface}, f.Family+" "+f.Table, f.Why, next)
}
