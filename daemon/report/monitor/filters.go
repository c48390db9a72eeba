package monitor

import (
	"slices"

	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/vrrp/vip"
)

// filters returns, for the status, the firewall's reverse-path rules that drop clients' packets to a VIP with a virtual MAC. Package
// hostnet normally works around such a rule by adding routes, so the result has only the rules for which that is not possible.
func (m *Monitor) filters() (all []diagnose.Filter) {
	for _, f := range m.Host.Filtered() {
		if f.Err == nil && !f.Routing {
			continue
		}
		is := diagnose.Filter{Interface: f.Link, Family: f.Filter.Family, Table: f.Filter.Table, Chain: f.Filter.Chain, Handle: f.Filter.Handle}
		if f.Err != nil {
			is.Why = f.Err.Error()
		}
		for c := range m.claims.Held() {
			is.Held = is.Held || slices.ContainsFunc(c.Addresses(), func(a vip.Address) bool { return a.Interface == f.Link })
		}
		all = append(all, is)
	}
	return all
}
