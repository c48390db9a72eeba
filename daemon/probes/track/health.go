package track

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/checks/dnat"
	"github.com/solovip/solovip/checks/listeners"
	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node"
)

// This file runs the node's health checks. Most of it is about try_vip, with which a node sends the check to the VIP itself, as a client
// would. The result of such a check counts only if the request takes the same way as a client's.

// RunCheck runs a health check once in the background, and posts the result.
func (tr *Trackers) RunCheck(a node.RunCheck) {
	watch := tr.watchFor(a.Run)
	tr.bg.Go(func() {
		result := tr.ask(tr.bg.Ctx, a.Run)
		if watch != nil {
			result.Failure = watch.judge(tr.bg, a.Run, result.Failure)
		}
		tr.bg.Post(node.CheckDone{Run: a.Run.Number, Failure: result.Failure, Redirect: result.Redirect})
	})
}

// ask sends the request of a health check. For a check of the VIP itself (try_vip), it also decides whether the result says anything about
// what clients experience.
func (tr *Trackers) ask(ctx context.Context, run healthcheck.Run) healthcheck.Result {
	if why := tr.provesNothing(run); why != "" {
		return healthcheck.Result{Failure: healthcheck.Failure{Cause: healthcheck.NotAsked, Detail: why}}
	}
	result := probe.Health(ctx, run)
	if run.Check.TriesVIP() && !run.OnHolder {
		result.Failure = tr.detours.judge(run.Check, result.Failure, routedDirectly)
	}
	unreached := result.Failure.Cause == healthcheck.Refused || result.Failure.Cause == healthcheck.Unanswered
	if unreached && run.Check.TriesVIP() {
		transport := listeners.TCP
		if run.Check.Endpoint.Protocol == healthcheck.DNS {
			transport = listeners.UDP
		}
		result.Failure.OnlyOnLoopback = listeners.OnlyOnLoopback(transport, run.Check.Endpoint.Address.Port())
	}
	return result
}

// provesNothing returns why a request from this node to the VIP would be treated differently from a client's request. It returns "" if the
// request is a fair test.
func (tr *Trackers) provesNothing(run healthcheck.Run) string {
	check := run.Check
	switch {
	case !check.TriesVIP():
		return ""
	case check.Balanced:
		return "this node's own IPVS table would intercept the request"
	case run.OnHolder && check.NoAccept:
		return "no_accept or vrrp_strict drops packets to the VIP"
	case run.OnHolder && tr.translations.concern(check.Endpoint.Address):
		return "a NAT rule may apply to the VIP, so a request from this node might not reach the same server as a client's"
	case run.OnHolder:
		return ""
	}
	routes, err := netlink.RouteGet(check.Endpoint.Address.Addr().AsSlice())
	switch {
	case err != nil || len(routes) == 0:
		return "this node has no route to the VIP"
	case routes[0].Type == unix.RTN_LOCAL:
		return "the VIP is also one of this node's own addresses"
	}
	return ""
}

// translationsLast is how long the result of reading the NAT rules is cached. That is shorter than the time for which a VIP has to fail its
// check before it moves.
const translationsLast = 5 * time.Second

// translations caches to which VIPs a NAT rule may apply. It is safe for concurrent use.
type translations struct {
	mu    sync.Mutex // guards the fields below
	since time.Time
	found map[netip.AddrPort]bool
}

// concern reports whether a NAT rule may apply to the VIP. If the rules cannot be read, it assumes that one does.
func (t *translations) concern(vip netip.AddrPort) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.since) > translationsLast {
		t.since = time.Now()
		t.found = map[netip.AddrPort]bool{}
	}
	if _, known := t.found[vip]; !known {
		translates, err := dnat.MayTranslate(vip)
		t.found[vip] = translates || err != nil
	}
	return t.found[vip]
}
