package tryout

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/standing"
)

// This file runs the health checks that a reload would add or change, and lists the new trackers, which cannot be run in advance.

// newCheck is a health check that the next configuration adds or changes, and whose service should be running on this host.
type newCheck struct {
	healthcheck.Check
	claim        string
	harm         harm
	mayBeStopped bool // its service is not known to be running yet, so only a wrong answer counts as a failure
}

func healthOf(g config.Guard) healthcheck.Check {
	check := healthcheck.Check{Name: g.Name, Endpoint: g.HealthURL, Timeout: g.HealthTimeout}
	if len(g.Health.Args) > 0 {
		check.Endpoint = healthcheck.Command(g.Health.Args)
	}
	return check
}

func (t *trial) newChecks() (all []newCheck) {
	next := t.Next.Config
	for _, claim := range slices.Sorted(maps.Keys(next.HealthChecks)) {
		for _, check := range next.HealthChecks[claim] {
			if !check.TriesVIP() && !slices.Contains(t.Running.Config.HealthChecks[claim], check) {
				all = append(all, newCheck{check, claim, handsOver, false})
			}
		}
	}
	for _, g := range next.Guards {
		check := healthOf(g)
		old, guarded := sameService(t.Running.Config, g)
		if check.Endpoint.Protocol == "" || check == healthOf(old) {
			continue
		}
		startsAsBefore := guarded && startsAlike(old, g)
		runsAlready := startsAsBefore && (runsEverywhere(old) || t.claims[old.Protects].ServicesRun)
		belongsHere := runsEverywhere(g) || t.claims[g.Protects].Held
		if runsAlready || belongsHere {
			all = append(all, newCheck{check, g.Protects, failsService, !runsAlready && !t.units[g.Systemd].active})
		}
	}
	return all
}

// runOnce runs the checks in parallel. A check that is listed several times runs only once.
func runOnce(ctx context.Context, checks []newCheck) map[healthcheck.Check]*healthcheck.Result {
	results := map[healthcheck.Check]*healthcheck.Result{}
	var running sync.WaitGroup
	for _, c := range checks {
		if results[c.Check] == nil {
			result := new(healthcheck.Result)
			results[c.Check] = result
			running.Go(func() { *result = probe.Health(ctx, healthcheck.Run{Check: c.Check}) })
		}
	}
	running.Wait()
	return results
}

// tryHealth runs the new health checks. A failure is a flaw, unless the service has not been started yet or was already down.
func (t *trial) tryHealth(ctx context.Context) {
	checks := t.newChecks()
	results := runOnce(ctx, checks)
	troubles := standing.Of(t.Claims)
	for _, c := range checks {
		result := results[c.Check]
		name := fmt.Sprintf("check %q (%v)", c.Name, c.Endpoint)
		fails := name + " FAILS here (" + result.Failure.Detail + ")"
		_, failedBefore := troubles.Failed(standing.AboutGuard(c.Name))
		switch {
		case result.Redirect != "":
			t.effect(name + " gets only a redirect, which does not test the site")
		case result.Failure == healthcheck.Failure{}:
			t.effect(name + " passes on this node")
		case c.mayBeStopped && result.Failure.Cause != healthcheck.WrongAnswer:
			t.effect(name + " is NOT TESTED, because its service is not running yet")
		case failedBefore, t.claims[c.claim].Down:
			t.effect(fails + ", but the service was already down before this change")
		default:
			t.flaw(flaw{c.claim, c.harm, fails})
		}
	}
}

// noteTrackers reports a flaw for each tracked script or process whose failure would have no effect on any VIP after the reload, unless
// that is already so. It also lists the new and changed trackers as untried, because only the reload itself can run them.
func (t *trial) noteTrackers() {
	for _, idle := range t.Next.Config.IdleChecks {
		same := func(old config.IdleCheck) bool { return old.Kind == idle.Kind && old.Name == idle.Name }
		if !slices.ContainsFunc(t.Running.Config.IdleChecks, same) {
			t.flaw(flaw{text: fmt.Sprintf("%s %s %s, so a failure of this check would not move any VIP",
				idle.Kind, idle.Name, idle.Why)})
		}
	}
	before := map[node.Tracker]settings.Tracker{}
	for _, old := range t.Running.Trackers {
		before[old.Tracker] = old
	}
	for _, next := range t.Next.Trackers {
		s := next.Script
		if !reflect.DeepEqual(withoutPlaces(before[next.Tracker]), withoutPlaces(next)) {
			t.out.Untried = append(t.out.Untried, next.String())
			t.out.ShowsWithin = max(t.out.ShowsWithin, time.Duration(s.Fall)*max(s.Interval, s.Timeout))
		}
	}
}

// withoutPlaces clears the tracker's claim and its positions in the files, so that a tracker that has only moved compares as equal.
func withoutPlaces(t settings.Tracker) settings.Tracker {
	t.Claim = ""
	t.Script.Pos = config.Pos{}
	t.Script.Command.Pos = config.Pos{}
	t.Process.Pos = config.Pos{}
	return t
}
