package sim_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// rehearses makes the checks of all daemons that run, as package rehearsal does, for some rounds. gate is the result on n2.
func (s stage) rehearses(rounds int, gate error) {
	for range rounds {
		for _, h := range s.Hosts {
			if _, runs := h.Status(); !runs {
				continue
			}
			h.Tell(node.Rehearse{Checks: []arbiter.Check{arbiter.CheckVoters, arbiter.CheckGate, arbiter.CheckLink}})
			h.Tell(node.Rehearsed{Check: arbiter.CheckLink, Skipped: true})
			h.Tell(node.Rehearsed{Check: arbiter.CheckGate, Err: map[string]error{"n2": gate}[h.Name]})
		}
		s.once(node.RehearseEvery)
	}
}

// says fails unless both nodes have this verdict, and this in their line about a failover.
func (s stage) says(verdict health.Verdict, line string) {
	s.t.Helper()
	for _, h := range s.Hosts[:2] {
		if is, _ := h.Status(); is.Verdict != verdict || !strings.Contains(is.Failover.String(), line) {
			s.t.Errorf("%s says %v (%s), and %q; want %v and %q", h.Name, is.Verdict, is.Why, is.Failover, verdict, line)
		}
	}
}

func TestSimOKMeansRehearsed(t *testing.T) {
	each(t, permitting, func(s stage) {
		s.Run(10 * time.Second)
		s.says(health.OK, "s (not checked)") // as of an older member
		s.rehearses(2, nil)
		s.says(health.OK, " s ago; not checked: link)")
		s.rehearses(1, errors.New("the gate cannot be armed"))
		s.says(health.OK, "not checked: gate, link")
		s.rehearses(1, errors.New("the gate cannot be armed"))
		s.says(health.Degraded, "NOT ready: on n2 the gate cannot be armed")
		if is, _ := s.Hosts[0].Status(); !strings.HasSuffix(is.Claims[0].IfLost[0].Follows, "but on n2 the gate cannot be armed") {
			s.t.Errorf("if n1 is lost: %s", is.Claims[0].IfLost[0].Follows)
		}
		s.rehearses(1, nil)
		s.says(health.OK, "ready: n2 would serve")
		s.once(time.Minute)
		s.says(health.Degraded, "has stopped running")
	})
}

// A backup whose check fails would take the VIP, but nothing shows that it would serve. The check has passed on both nodes.
func TestSimBackupWithAFailedCheck(t *testing.T) {
	for _, c := range []struct {
		weight     int
		verdict    health.Verdict
		line, stop string
	}{
		{-20, health.Degraded, "NOT ready: on n2 script check is down (-20)", "because on n2 script check is down (-20)"},
		{
			20, health.Degraded, "NOT ready: on n2 script check is down (its weight of +20",
			"because on n2 script check is down (its weight of +20",
		},
	} {
		eachWeighted(t, permitting, c.weight, func(s stage, n1, n2 *sim.Host) {
			n2.Script(false)
			s.rehearses(2, nil)
			s.says(c.verdict, c.line)
			if is, _ := n1.Status(); is.Stop.OK || !strings.Contains(is.Stop.Why, c.stop) {
				t.Errorf("the holder says %+v, want a no with %q", is.Stop, c.stop)
			}
			if is, _ := n2.Status(); !is.Stop.OK {
				t.Errorf("the backup may not be stopped: %s", is.Stop.Why)
			}
			n2.Script(true)
			s.rehearses(1, nil)
			s.says(health.OK, "failover ready")
			if is, _ := n1.Status(); !is.Stop.OK {
				t.Errorf("after the repair the holder may not be stopped: %s", is.Stop.Why)
			}
		})
	}
}

// The weight is too small to move the VIP. The status names the node that would serve, and its advice helps.
func TestSimHolderWithAFailedCheckIsNotOK(t *testing.T) {
	for _, weight := range []int{2, -2} {
		eachWeighted(t, permitting, weight, func(s stage, n1, _ *sim.Host) {
			n1.Script(false)
			s.steady(10*time.Second, "n1")
			for _, h := range s.Hosts {
				is, _ := h.Status()
				namesBackup := strings.HasSuffix(is.Why, "while n2 passes its checks")
				if is.Verdict != health.Down || !namesBackup || !strings.HasSuffix(is.Problems[0].Next, "solovip handover VI_1") {
					t.Errorf("weight %d: %s says %v: %+v", weight, h.Name, is.Verdict, is.Problems)
				}
			}
			n1.HandOver()
			s.await(5*time.Second, "n2")
			s.steady(10*time.Second, "n2")
		})
	}
}

func TestSimAVoterThatIsTooFarIsNotOK(t *testing.T) {
	s := started(t, arbiter.ModeQuorum)
	s.rehearses(3, nil)
	s.says(health.OK, "failover ready")
	s.Cut("n2", "w1", sim.Mesh) // the witness's reports still arrive
	s.Cut("n1", "w1", sim.Mesh)
	s.rehearses(3, nil)
	s.says(health.Degraded, "NOT ready")
}

// The forecast has the wait for the former holder's service in it.
func TestSimFailoverTakesAsLongAsTheStatusSays(t *testing.T) {
	eachSource(t, func(s stage) {
		is, _ := s.Host("n1").Status()
		begin, says := s.Now, time.Duration(is.Failover.InMS)*time.Millisecond
		s.Lose("n1")
		s.RunUntil(time.Minute, s.Host("n2").Serves)
		if took := s.Now - begin; is.Verdict != health.OK || (took-says).Abs() > time.Second {
			t.Errorf("%v: %v, %v; it took %v", s.Shape, is.Verdict, is.Failover, took)
		}
	})
}

// Both nodes forecast the time that a backup needs whose third voter is far away. Each delay is random, so not each round shows it.
func TestSimForecastCountsAFarVoter(t *testing.T) {
	eachSource(t, func(s stage) {
		near, _ := s.Host("n1").Status()
		longest := map[string]int64{"n1": 0, "n2": 0}
		for _, node := range []string{"n1", "n2"} {
			s.Delay(node, "w1", 250*time.Millisecond)
			s.Delay("w1", node, 250*time.Millisecond)
		}
		for range 8 {
			s.rehearses(1, nil)
			for node := range longest {
				far, _ := s.Host(node).Status()
				longest[node] = max(longest[node], far.Failover.InMS)
			}
		}
		if min(longest["n1"], longest["n2"]) <= near.Failover.InMS {
			s.t.Errorf("%v: the forecasts are %v ms, and with a near voter %d", s.Shape, longest, near.Failover.InMS)
		}
	})
}

// Whoever is told yes is stopped, and whoever is told no is stopped too, to see that it was right.
func TestSimOKToStop(t *testing.T) {
	for _, c := range []struct {
		lost, asks string
		ok         bool
	}{{"", "n1", true}, {"", "n2", true}, {"n2", "n1", false}, {"w1", "n1", false}, {"w1", "n2", false}} {
		s := started(t, arbiter.ModeQuorum)
		s.rehearses(2, nil)
		if c.lost != "" {
			s.Lose(c.lost)
		}
		s.rehearses(1, nil)
		is, _ := s.Host(c.asks).Status()
		s.Host(c.asks).Stop()
		s.once(10 * time.Second)
		if served := len(s.Holders(0)) == 1; is.Stop.OK != c.ok || served != c.ok {
			t.Errorf("without %q, %s says %+v, and after its stop %v hold", c.lost, c.asks, is.Stop, s.Holders(0))
		}
	}
}

func TestStopOfAMemberThatAnOlderHolderMayNeed(t *testing.T) {
	older := []status.Heard{{Fresh: true, Report: arbiter.Report{Node: "n1", Mode: arbiter.ModeLease, Claims: []arbiter.ClaimReport{{Claim: "VI_1", Holds: true}}}}}
	for _, verdict := range []health.Verdict{health.OK, health.Degraded} {
		if got := status.StopOf("w1", older, status.Judgement{Verdict: verdict}); got.OK != (verdict == health.OK) {
			t.Errorf("%v: %+v", verdict, got)
		}
	}
}
