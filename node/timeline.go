package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// This file records what only the holder of a claim knows: when it started and stopped serving clients, and why it released the claim.
// Package timeline merges these entries from all members into the history that `solovip events` shows.
//
// At each step, watchOwn compares how a claim is served now with what the history last said about it (c.recorded), and adds an entry for
// each change. A holder has an "outage" while it has a problem that keeps it from serving any client.
//
// A health check counts as failed, or as passing again, only after several results in a row. The entries refer back to the first of those
// results, which is closer to the time of the real change.

// maxEntries limits how many entries are kept until Entries is called. Further ones are dropped. One step adds at most three per claim.
const maxEntries = 4 * arbiter.MaxClaims

// Entries returns and removes the entries that this node has made for the cluster's history since the last call. Each event that the node
// records for its status is among them (see enterEvent).
func Entries(n *Node) []timeline.Entry {
	entries := n.history.entries
	n.history.entries = nil
	return entries
}

// Problems returns all problems that this node has found itself, whereas its reports to the other members carry only the worst ones. The
// function host supplies the problems of the machine.
func Problems(n *Node, now time.Time, host func() []health.Problem) []health.Problem {
	return slices.Concat(n.reports.ownProblems(now), Seen(n, now, host))
}

// ownService says whether this node serves a claim that it holds. The last recorded value is compared with the current one to find
// changes.
type ownService struct {
	held    bool
	serves  bool
	failure serviceFailure // zero while the node serves, or its guarded services are still starting
	doubted time.Time      // when a health URL first failed, before the failure counted; the outage is dated back to this
	answers time.Time      // when a failed health URL first passed again; the recovery is dated back to this
}

// serviceFailure is why a node does not serve.
type serviceFailure struct {
	why   string
	check string // the tracker that says so, if one does
}

// failureOf describes an outage for the history, with more detail about the cause than fits into a report.
func (c *claim) failureOf(outage readiness.Finding) serviceFailure {
	if outage.Code == readiness.ServiceFails {
		return serviceFailure{why: cmp.Or(c.services.Held.Why(), c.services.Always.Why(), outage.String())}
	}
	for rule := range c.trackRules() {
		if outage.Code == readiness.CheckFails && rule.String() == outage.Subjects[0] {
			reading, _ := c.n.tracked.Read(rule)
			return serviceFailure{why: wording.TrackerValue(reading).String(), check: rule.String()}
		}
	}
	return serviceFailure{why: outage.String()}
}

func (s claimView) ownService() ownService {
	outage := s.outage()
	// A claim without guarded services, which are those that solovip starts and stops, has nothing to wait for once its VIPs are up.
	started := !s.hasGuards() || s.condition() == arbiter.Serving
	is := ownService{held: s.is(Held), serves: started && outage.Code == ""}
	switch {
	// HealthRecovers means that a failed health check has begun to pass, but not yet often enough in a row. That is no new failure. It is
	// the possible start of a recovery, whose time the second case keeps.
	case outage.Code != readiness.HealthRecovers:
		is.failure = s.failureOf(outage)
	case started:
		is.answers = cmp.Or(s.claim.recorded.answers, s.now)
	}
	return is
}

// enter keeps an entry for the next call of Entries.
func (h *history) enter(e timeline.Entry) {
	if len(h.entries) < maxEntries {
		e.Why = status.Named(e.Why, h.n.cfg.Name)
		h.entries = append(h.entries, e)
	}
}

// enterEvent adds an event of the node as an entry. If this node has just taken a claim but does not serve it yet, the entry is marked
// as pending, because the outage goes on for the clients.
func (h *history) enterEvent(e status.Event) {
	// Lost says that the previous holder has failed instead of releasing the claim.
	entry := timeline.Entry{Event: e, Failover: e.Lost}
	c := h.n.claims[e.Claim]
	if e.What == status.Holds && e.Member == h.n.cfg.Name && c != nil {
		c.recorded = ownService{held: true, serves: c.at(e.At).ownService().serves}
		entry.Pending = !c.recorded.serves
	}
	h.enter(entry)
}

// watchOwn records the changes of a claim that this node holds, or has held until this step.
func (h *history) watchOwn(now time.Time, c *claim) {
	was := c.recorded
	if !was.held && !c.is(Held) {
		return
	}
	is := c.at(now).ownService()
	entry := func(what status.What, why string) timeline.Entry {
		e := timeline.New(what, h.n.cfg.Name, why)
		e.At = now
		e.Claim = c.cfg.Name
		return e
	}
	if is.failure.why != "" && was.failure.why == "" { // record only the first error, because restarts may fail for days
		e := entry(status.Fails, is.failure.why)
		e.About = is.failure.check
		e.EarlierMS = max(0, status.Age(now, was.doubted))
		h.enter(e)
	}
	if c.healthIs(healthcheck.Doubted) { // a check has begun to fail, but not yet often enough in a row to count
		is.doubted = cmp.Or(was.doubted, now)
	}
	c.recorded = is
	switch {
	case !is.held:
		_, why := h.end(now, c, h.n.cfg.Name, now) // why this node's holding has ended
		e := entry(status.Released, why.String())
		e.Token = c.token
		if l, isLeaving := c.phase.(*leaving); isLeaving {
			// A release is forced if the permission has ended, and planned if an operator or a reload has asked for it.
			e.Failover = l.forced
			// AtLeast marks the measured outage as a lower bound. Before an unplanned release, clients may already have gone unserved.
			e.AtLeast = !l.planned
		}
		e.InOrder = h.n.stopping || h.n.kept.Standby || c.damping.HandedOver() // an operator has caused the release
		h.enter(e)
		c.recorded = ownService{}
	case is.serves && !was.serves:
		e := entry(status.Serves, "")
		e.At = cmp.Or(was.answers, now)
		h.enter(e)
	case !is.serves: // keep the first failure, so that it is not recorded again
		c.recorded.failure = cmp.Or(was.failure, is.failure)
	}
}
