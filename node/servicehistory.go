package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// This file writes the events about guarded services into the node's history: when they failed, when they ran again, and how long the
// gap was. The VIP may move in a second while the service needs ten more, and clients notice the sum.
//
// Guarded services are those that solovip starts and stops: services.Held run only on the holder, and services.Always on every node.

// serviceRun is what the history remembers about a claim's guarded services.
type serviceRun struct {
	on     string    // the node on which they run; empty if none is known
	down   time.Time // since when they have run nowhere; zero if that is not known
	failed string    // the holder on which they have failed since they last ran
	why    string    // the reason of the last failure that was written to the history
	unsure bool      // they may have run on an unreachable node, so the gap may have been shorter
}

// condition returns whether the claim's guarded services are serving, failing or not yet serving on this node as the holder. They are
// failing in three cases:
//   - A service has failed and is not back yet.
//   - A service has ended while an operator had paused the supervision (Missed).
//   - Their start has used up its time limit (trialHasFailed).
func (s claimView) condition() arbiter.Condition {
	only, always := &s.services.Held, &s.services.Always
	switch {
	case !s.is(Held) || !s.hasGuards():
		return arbiter.NotServing
	// Why is the reason of the last failure, and is empty if there was none.
	case always.Why() != "" && !always.Up(), s.services.Missed(), only.Why() != "" && !only.Serves(), s.trialHasFailed():
		return arbiter.Failing
	// The claim has services that run only on the holder (Guarded), and they have not failed, but are not up yet.
	case s.cfg.Guarded && !only.Serves():
		return arbiter.NotServing
	}
	return arbiter.Serving
}

// conditionOn returns the condition of the services on the named holder, which may be a peer, and the reason if they fail.
func (s claimView) conditionOn(holder string) (is arbiter.Condition, why string) {
	if holder == s.n.cfg.Name {
		return s.condition(), cmp.Or(s.services.Held.Why(), s.services.Always.Why())
	}
	p := s.n.peers.by[holder]
	if p == nil {
		return arbiter.NotServing, ""
	}
	r, _ := p.report.Claim(s.cfg.Name)
	ofServices := func(p health.Problem) bool { return p.Kind == health.Service && p.Claim == s.cfg.Name }
	if i := slices.IndexFunc(p.report.Problems, ofServices); i >= 0 {
		why = p.report.Problems[i].Text
	}
	return r.Services, why
}

// watchService adds an event when the claim's guarded services fail, run again, or run on a new holder. t is what the history remembers
// about the claim's last holder, and the caller has to bring it up to date first.
func (h *history) watchService(now time.Time, c *claim, t *tenure) {
	v := &t.service
	if !c.hasGuards() {
		return
	}
	// Nobody has been known to hold the claim since t.gone. t.let says that the last holder released it, and did not just fall silent.
	if !t.gone.IsZero() {
		v.ends(t.gone, !t.let || h.n.missesNodes(now)) // the end is uncertain if the holder just vanished, or a node is unreachable
		return
	}
	switch p := h.n.peers.by[t.holder]; {
	case t.holder == h.n.cfg.Name:
	case p == nil: // nothing can be known about the services of a holder that is not a member
		*v = serviceRun{}
		return
	case !p.heard(now, h.n.keeper.Fresh()): // its last report says nothing about now
		v.unsure = v.unsure || v.on != t.holder
		return
	}
	failure := status.Event{What: status.ServiceFailed, Claim: c.cfg.Name, Member: t.holder, GapMS: -1}
	is, why := c.at(now).conditionOn(t.holder)
	newErrorHere := t.holder == h.n.cfg.Name && why != v.why // record each distinct error only once, because restarts may fail for days
	switch {
	case is == arbiter.Failing && v.failed != t.holder:
		v.ends(now, false)
		v.failed = t.holder
		v.why = why
		failure.Why = why
		h.add(now, failure)
	case is == arbiter.Failing && newErrorHere:
		v.why = why
		failure.Why = wording.AfterRestart(why).String()
		h.add(now, failure)
	case is == arbiter.Serving && v.on != t.holder:
		h.serviceRuns(now, c, t.holder, *v)
		*v = serviceRun{on: t.holder}
	}
}

// serviceRuns adds the event that the guarded services run on a holder, with the length of the gap before it.
func (h *history) serviceRuns(now time.Time, c *claim, holder string, before serviceRun) {
	e := status.Event{What: status.ServiceRuns, Claim: c.cfg.Name, Member: holder, GapMS: -1}
	if before.failed == holder {
		e.Why = wording.Restarted.String()
	}
	startedHere := holder == h.n.cfg.Name && shownSince(c).Equal(c.since) // false if the claim was adopted from an earlier daemon
	switch {
	case !before.down.IsZero():
		e.GapMS = now.Sub(before.down).Milliseconds()
		e.Unsure = before.unsure
		e.AtLeast = before.failed != "" && !before.unsure // a failure is noticed some time after it began
	case !startedHere:
		return // this node has seen neither a gap nor the start, so the services may have been running for a long time
	}
	h.add(now, e)
}

// missesNodes reports whether some peer is unreachable without having announced a shutdown. Such a node may be holding any claim.
func (n *Node) missesNodes(now time.Time) bool {
	return slices.ContainsFunc(n.peers.nodes, func(name string) bool {
		p := n.peers.by[name]
		return !p.heard(now, n.keeper.Fresh()) && !p.report.Leaving
	})
}

// ends notes that the services run nowhere any more, as far as this node can tell.
func (v *serviceRun) ends(at time.Time, unsure bool) {
	if v.on != "" {
		v.on = ""
		v.down = at
	}
	v.unsure = v.unsure || unsure
}
