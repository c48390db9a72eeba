package hostnet

import (
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/internal/host/rpfilter"
)

// filtersEvery is how often a host with a virtual MAC looks at its firewall, and with a strict filter at its routes.
const filtersEvery = 2 * time.Second

// returns are the ways back from interfaces with a virtual MAC: see package rpfilter.
type returns struct {
	found   atomic.Pointer[[]rpfilter.Filtered] // beside the loop
	applied *[]rpfilter.Filtered
	last    map[string]holding.Extras // by claim: what extras has returned. With the same slices the keeper has nothing to do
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
				return // what was found last stays
			}
			now = rpfilter.Survey(filters, links)
		}
		if !reflect.DeepEqual(now, h.Filtered()) {
			h.returns.found.Store(&now)
		}
	})
}

// Filtered returns the interfaces with a virtual MAC that a strict reverse-path filter concerns. Any goroutine may call it.
func (h *Host) Filtered() []rpfilter.Filtered {
	if found := h.returns.found.Load(); found != nil {
		return *found
	}
	return nil
}

// KeepReturns changes the ways back of the held claims if the firewall or the host's routes have changed.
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

// extras returns the routes and rules of a claim, with its ways back.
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
