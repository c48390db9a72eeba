package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// endsInOutage reports whether the last outage of a history has not ended.
func endsInOutage(events []status.Event) (open bool) {
	for _, e := range events {
		if slices.Contains([]status.What{status.Fails, status.Released, status.Nobody}, e.What) {
			open = true
		}
		if e.OutageMS > 0 {
			open = false
		}
	}
	return open
}

// tellsOutage fails unless each verdict is DOWN, and the history has an outage, exactly if the client is not served.
func (s stage) tellsOutage(history *sim.History) {
	s.t.Helper()
	holders := s.Holders(0)
	if len(holders) > 0 && s.Host(holders[0]).LacksRoute() {
		return // that is DEGRADED by itself: no node can tell which clients need the route
	}
	served := s.clientIsServed()
	said := map[string]status.Judgement{}
	said["the witness"], _ = s.WitnessStatus()
	for _, h := range s.Hosts {
		if is, runs := h.Status(); runs {
			said[h.Name] = is.Judgement
		}
	}
	for member, j := range said {
		if (j.Verdict == health.Down) == served {
			s.failf("the client is served: %t, and %s says %v: %s", served, member, j.Verdict, j.Why)
		}
	}
	history.Collect(s.World)
	events := timeline.Merge(history.Entries, nil)
	if endsInOutage(events) == served {
		s.failf("the client is served: %t, and the history is %+v", served, events)
	}
}

// playBesideStandby has the holder fail and recover while no other node may take over.
func playBesideStandby(t *testing.T, a ailment) {
	t.Helper()
	network := clientNetwork{Site: withRouter}
	network.HealthURL = a.needsURL
	s := servingCluster(t, 1, weighted(arbiter.ModeLease, 2, a.weight), network)
	s.Hosts[1].SetStandby(true)
	var history sim.History
	for _, ails := range []bool{false, true, false} {
		a.set(s, s.Hosts[0], ails)
		s.once(settleTime)
		s.tellsOutage(&history)
	}
}

// playAdvisory has an advisory check fail on one node after the other.
func playAdvisory(t *testing.T, weight int) {
	t.Helper()
	s := servingCluster(t, 1, weighted(arbiter.ModeLease, 2, weight), clientNetwork{Site: sim.Site{Advisory: true}})
	var history sim.History
	for _, h := range s.Hosts {
		h.Script(false)
		s.steady(settleTime, "n1")
		s.tellsOutage(&history)
		s.allSay(health.Degraded)
	}
}

// The check has never been common, and has not passed during the holding. So it counts only once it is up nowhere.
func TestSimABonusThatIsUpNowhereIsAnOutage(t *testing.T) {
	s := servingCluster(t, 1, weighted(arbiter.ModeLease, 2, 20), clientNetwork{Site: withRouter})
	n1, n2 := s.Hosts[0], s.Hosts[1]
	n2.Script(false)
	s.once(time.Second)
	n1.HandOver()
	s.once(settleTime)
	s.allSay(health.Degraded)
	n1.SetStandby(true)
	n1.Script(false)
	s.steady(settleTime, "n2")
	s.tellsOutage(new(sim.History))
}
