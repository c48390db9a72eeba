package track

import (
	"context"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/internal/core/healthcheck"
	"github.com/solovip/solovip/node"
)

// RunCheck makes one request of a health URL, beside the loop.
func (tr *Trackers) RunCheck(a node.RunCheck) {
	tr.bg.Go(func() {
		tr.bg.Post(node.CheckDone{Run: a.Run.Number, Failure: ask(tr.bg.Ctx, a.Run.Check)})
	})
}

func ask(ctx context.Context, check healthcheck.Check) healthcheck.Failure {
	if check.TriesVIP() {
		if why, stays := staysOnThisHost(check); stays {
			return healthcheck.Failure{Cause: healthcheck.NotAsked, Detail: why}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, check.Timeout)
	defer cancel()
	return probe.Ask(ctx, check.Endpoint)
}

// staysOnThisHost reports whether a request for a VIP would not get to its holder. An answer would then prove nothing.
func staysOnThisHost(check healthcheck.Check) (why string, stays bool) {
	if check.Balanced {
		return "its own IPVS table would take the request", true
	}
	routes, err := netlink.RouteGet(check.Endpoint.Address.Addr().AsSlice())
	switch {
	case err != nil || len(routes) == 0:
		return "it has no route to the VIP", true
	case routes[0].Type == unix.RTN_LOCAL:
		return "the VIP is also one of its own addresses", true
	}
	return "", false
}
