package track

import (
	"net/netip"
	"sync"

	"github.com/vishvananda/netlink"

	"github.com/solovip/solovip/health/healthcheck"
)

// A backup that has no address in the VIP's network sends its check of the VIP to a router. That router may belong to a management network
// and forward nothing to the VIP, even though all clients are served. So if a request takes such a detour, its failure counts only if the
// VIP has answered this node before.

// detours remembers which VIPs have answered this node as a backup. It is safe for concurrent use.
type detours struct {
	mu       sync.Mutex // guards answered
	answered map[netip.AddrPort]bool
}

// judge takes the result of a backup's request to a VIP. It returns that result, or the cause NotAsked if the failure may be due to a
// detour. It calls isDirect only after a failure.
func (d *detours) judge(check healthcheck.Check, failure healthcheck.Failure, isDirect func(healthcheck.Check) bool) healthcheck.Failure {
	d.mu.Lock()
	defer d.mu.Unlock()
	vip := check.Endpoint.Address
	switch {
	case failure == healthcheck.Failure{}:
		if d.answered == nil {
			d.answered = map[netip.AddrPort]bool{}
		}
		d.answered[vip] = true
	case !d.answered[vip] && failure.Cause != healthcheck.NotAsked && !isDirect(check):
		const why = "this node reaches the VIP only through a router or another network, and has never had an answer that way"
		return healthcheck.Failure{Cause: healthcheck.NotAsked, Detail: why}
	}
	return failure
}

// routedDirectly reports whether a request to the check's VIP leaves by the VIP's own interface, and not to a gateway.
func routedDirectly(check healthcheck.Check) bool {
	routes, err := netlink.RouteGet(check.Endpoint.Address.Addr().AsSlice())
	if err != nil || len(routes) == 0 || routes[0].Gw != nil || routes[0].Via != nil {
		return false
	}
	link, err := netlink.LinkByName(check.Link)
	return err == nil && link.Attrs().Index == routes[0].LinkIndex
}
