package hostnet

import (
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/rpfilter"
)

// A firewall with a strict reverse-path filter drops a packet unless the reply would leave through the same interface. Packets for a
// virtual MAC arrive on the macvlan, but the host's routes lead through the underlying interface. This file adds "return routes" to a held
// claim's routes and rules, which send the replies through the macvlan. Package rpfilter computes them.

// filtersEvery is how often a host with a virtual MAC checks its firewall and, if that has a strict filter, its routes.
const filtersEvery = 2 * time.Second

// returns is the state of the return routes.
type returns struct {
	found   atomic.Pointer[[]rpfilter.Filtered] // the latest result of watchFilters, which runs outside the loop
	applied *[]rpfilter.Filtered                // the result that KeepReturns has last applied
	// last has the latest result of extras for each claim. If the routing keeper gets the very same slices again, it knows that it has
	// nothing to do.
	last map[string]holding.Extras
}

// watchFilters looks for strict reverse-path filters until the daemon ends.
func (h *Host) watchFilters() {
	var finder rpfilter.Finder
	defer finder.Close()
	background.Every(h.bg.Ctx, filtersEvery, func() {
		var now []rpfilter.Filtered
		if links := h.Linked(); slices.ContainsFunc(links, func(l holding.Link) bool { return l.MAC != "" }) {
			filters, err := finder.Find()
			if err != nil {
				h.bg.Limited.Warn("cannot check whether the firewall has a reverse-path filter, "+
					"which would drop packets to VIPs with use_vmac", "err", err)
			}
			if err != nil && len(filters) == 0 {
				return // keep the previous result
			}
			now = rpfilter.Survey(filters, links)
		}
		if !reflect.DeepEqual(now, h.Filtered()) {
			h.returns.found.Store(&now)
		}
	})
}

// Filtered returns the interfaces with a virtual MAC that are affected by a strict reverse-path filter. Any goroutine may call it.
func (h *Host) Filtered() []rpfilter.Filtered {
	if found := h.returns.found.Load(); found != nil {
		return *found
	}
	return nil
}

// KeepReturns updates the return routes of the held claims if the firewall or the host's routes have changed.
func (h *Host) KeepReturns() {
	found := h.returns.found.Load()
	if found == h.returns.applied {
		return
	}
	h.returns.applied = found
	for c := range h.claims.Held() {
		if h.Placer.Holds(c.Name) {
			Routes{h}.add(c)
		}
	}
}

// extras returns a claim's configured routes and rules, together with its return routes.
func (r Routes) extras(c *executor.Claim) holding.Extras {
	all, filtered := c.Settings.Extras, r.Filtered()
	if len(filtered) == 0 {
		return all
	}
	for _, f := range filtered {
		var from []netip.Addr
		for _, a := range c.Addresses() {
			if addr := a.Prefix.Addr(); a.Interface == f.Link && addr.Is6() == f.IPv6 && !addr.IsLinkLocalUnicast() {
				from = append(from, addr)
			}
		}
		if back := f.Path.From(from); !back.Empty() {
			all = all.Join(back)
		}
	}
	if !reflect.DeepEqual(all, r.returns.last[c.Name]) {
		r.returns.last[c.Name] = all
	}
	return r.returns.last[c.Name]
}
