package hostnet

import (
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/routing"
	"github.com/solovip/solovip/vrrp/vip"
)

// Routes is the [executor.Resource] for the virtual routes and rules of claims. If they cannot be added, it logs an error, and the node
// holds the claim anyway.
type Routes struct{ *Host }

// Acquire adds the claim's routes and rules.
func (r Routes) Acquire(c *executor.Claim) error {
	r.add(c)
	return nil
}

// Extend moves the deadline of the claims' routes and rules. It returns the claims for which that is enough, and leaves out those whose
// routes are missing and have to be added again. It never waits for the routing keeper, which may be busy with repairs.
func (r Routes) Extend(all []*executor.Claim) []*executor.Claim {
	for _, c := range all {
		if r.routed(c) {
			r.limit(c)
		}
	}
	return slices.DeleteFunc(all, func(c *executor.Claim) bool { return r.unrouted[c.Name] })
}

// Release removes the claim's routes and rules.
func (r Routes) Release(c *executor.Claim) error {
	delete(r.unrouted, c.Name)
	delete(r.returns.last, c.Name)
	r.Routing.Drop(c.Name)
	// Journal.Record has listed them in the run state, even if they were never added.
	r.Run.ListExtras(c.Name, holding.Extras{})
	return nil
}

// Verify always succeeds. The routing keeper logs what it cannot remove.
func (Routes) Verify(*executor.Claim) error { return nil }

// KernelEnds returns false, because routes and rules have no lifetime. At the deadline the kernel only resumes this process if it is
// stopped, and the process then removes them. See docs/internals/decisions/0020-routes-of-a-stopped-daemon.md.
func (Routes) KernelEnds() bool { return false }

// add adds the routes and rules of a held claim. coming lists addresses that are not on the host yet. A route that needs one of them waits
// for it without a warning.
func (r Routes) add(c *executor.Claim, coming ...holding.Address) {
	for _, a := range c.Settings.Addresses {
		if slices.Contains(c.Without, a.Prefix.Addr()) {
			coming = append(coming, a)
		}
	}
	r.limit(c)
	err := r.Routing.Hold(c.Name, r.extras(c), coming...)
	if r.unrouted[c.Name] = err != nil; err != nil {
		r.bg.Log.Error("the virtual routes and rules cannot be added", "claim", c.Name, "err", err)
	}
}

// routed reports whether a claim may have routes or rules.
func (r Routes) routed(c *executor.Claim) bool {
	return !c.Settings.Extras.Empty() || len(r.Filtered()) > 0
}

// limit sets the deadline of a held claim's routes and rules to the time at which its addresses expire.
func (r Routes) limit(c *executor.Claim) {
	var end time.Time // stays zero without routes and rules, so that a stopped daemon is not resumed for nothing
	if r.routed(c) {
		if end = c.Until; end.IsZero() {
			now := boottime.Now()
			end = now.Add(c.Lifetime(now))
		}
	}
	if err := r.Routing.EndAt(c.Name, end); err != nil {
		r.bg.Limited.Warn("cannot set the expiry timer for the virtual routes and rules: if this process freezes, "+
			"they stay in place until it is restarted", "claim", c.Name, "err", err)
	}
}

// keepSubnets restores the kernel's routes to the subnets of the VIPs if somebody removes them. After an error it only logs and tries
// again, because ending the daemon would cost it all its claims.
func (h *Host) keepSubnets() {
	background.Every(h.bg.Ctx, 500*time.Millisecond, func() {
		if err := h.Kernel.KeepSubnets(h.bg.Ctx, h.Placer.ClaimOf, h.subnetRestored); err != nil {
			h.bg.Limited.Error("cannot watch the routes to the VIPs' subnets; trying again", "err", err)
		}
	})
}

// subnetRestored logs the attempt to restore the route to the subnet of a virtual address.
func (h *Host) subnetRestored(claim string, a holding.Address, err error) {
	if err != nil {
		h.bg.Limited.Error("restoring the route to a VIP's subnet failed",
			"err", fmt.Errorf("cannot add the route to the subnet of %s: %w", a, err))
		return
	}
	h.Repairs.Add("route", claim, a.String()+": the route to this VIP's subnet was missing")
}

// leaving reports whether the given address is a VIP that the configuration no longer has, but that may still be on this host according to
// the run state.
func (h *Host) leaving(at holding.Place) bool {
	here := func(a holding.Address) bool { return a.Place() == at }
	for _, c := range h.claims.Settings().Claims {
		if slices.ContainsFunc(c.Addresses, here) {
			return false
		}
	}
	for _, c := range h.Run.Data.Claims {
		if slices.ContainsFunc(c.Addresses, here) {
			return true
		}
	}
	return false
}

// yielding wraps the kernel's functions for removing VIPs. If the configuration has turned a VIP into a static address, the address is not
// removed, but handed over to the routing keeper, which looks after static addresses.
type yielding struct {
	*vip.Kernel
	host *Host
}

// Remove is like vip.Kernel.Remove, but keeps an address that has become static.
func (y yielding) Remove(a holding.Address) error {
	if static, err := y.host.Routing.Inherit(a, y.Kernel.Remove); static {
		return err
	}
	return y.Kernel.Remove(a)
}

// Delete is like vip.Kernel.Delete, but keeps an address that has become static.
func (y yielding) Delete(a holding.Address) error {
	if static, err := y.host.Routing.Inherit(a, y.Kernel.Remove); static {
		return err
	}
	return y.Kernel.Delete(a)
}

// DropExtras removes the routes and rules that the previous run left, except for those of the kept claims.
func (h *Host) DropExtras(kept []string) {
	for _, claim := range h.Routing.Claims() {
		if claim != routing.Host && !slices.Contains(kept, claim) {
			h.Routing.Drop(claim)
		}
	}
}
