package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/status"
)

func failsURL(_ stage, h *sim.Host, on bool) { h.Impair(func(i *sim.Impairments) { i.URLFails = on }) }

// checkedPair returns a pair with a health URL, in which n1 serves. The checks of n2 run at other instants.
func checkedPair(t *testing.T, seed uint64, mode arbiter.Mode, noPreempt bool) stage {
	t.Helper()
	shape := weighted(mode, 2, -60)
	shape.Claims[0].Alone = true
	s := servingCluster(t, seed, shape, clientNetwork{Site: sim.Site{HealthURL: true, NoPreempt: noPreempt}})
	s.Hosts[1].Stop()
	s.steady(time.Second+time.Duration(s.Rand.Int64N(int64(time.Second))), "n1")
	s.Hosts[1].Start()
	s.steady(8*time.Second, "n1")
	return s
}

func TestSimAFailedURLMovesTheVIPDespiteNoPreempt(t *testing.T) {
	for _, mode := range []arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum, arbiter.ModeVeto} {
		t.Run(mode.String(), func(t *testing.T) {
			s := checkedPair(t, 1, mode, true)
			failsURL(s, s.Hosts[0], true)
			s.steady(900*time.Millisecond, "n1") // one failure is not enough
			s.await(1400*time.Millisecond, "n2")
			failsURL(s, s.Hosts[0], false)
			s.steady(settleTime, "n2")
		})
	}
}

func TestSimAFailedURLLowersThePriorityInPlainVRRP(t *testing.T) {
	s := checkedPair(t, 1, arbiter.ModeVRRP, false)
	failsURL(s, s.Hosts[0], true)
	s.await(7*time.Second, "n2")
	failsURL(s, s.Hosts[1], true)
	s.steady(settleTime, "n2")
}

func TestSimAURLThatFailsEverywhereMovesNothing(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := checkedPair(t, seed, permitting[seed&1], false)
			for _, want := range []health.Verdict{health.Down, health.OK, health.Down, health.OK} {
				for _, h := range s.Hosts {
					failsURL(s, h, want == health.Down)
				}
				s.steady(4300*time.Millisecond, "n1")
				s.allSay(want)
			}
		})
	}
}

// allSay fails unless every member has this verdict.
func (s stage) allSay(want health.Verdict) {
	s.t.Helper()
	if judged, _ := s.WitnessStatus(); judged.Verdict != want {
		s.failf("the witness says %v: %s", judged.Verdict, judged.Why)
	}
	for _, h := range s.Hosts {
		if is, _ := h.Status(); is.Verdict != want {
			s.failf("%s says %v: %s", h.Name, is.Verdict, is.Why)
		}
	}
}

// showsVIP reports whether a node's status has this result for the VIP, as found by the named backup.
func showsVIP(h *sim.Host, result arbiter.CheckResult, from string) bool {
	is, _ := h.Status()
	return slices.ContainsFunc(is.Claims[0].Checks, func(c status.Check) bool { return c.VIP && c.Result == result && c.From == from })
}

func TestSimAVIPThatDoesNotAnswerIsOnlyReported(t *testing.T) {
	s := checkedPair(t, 1, arbiter.ModeLease, false)
	for _, c := range []struct {
		result  arbiter.CheckResult
		verdict health.Verdict
	}{{arbiter.Fails, health.Down}, {arbiter.Answers, health.OK}} {
		s.Hosts[0].Impair(func(i *sim.Impairments) { i.Firewalled = c.result == arbiter.Fails })
		s.steady(settleTime, "n1")
		s.allSay(c.verdict)
		if !showsVIP(s.Hosts[0], c.result, "n2") || !showsVIP(s.Hosts[1], c.result, "n2") {
			s.failf("a node does not show the result %q", c.result)
		}
	}
	s.Hosts[1].Crash()
	s.steady(3*time.Second, "n1")
	if !showsVIP(s.Hosts[0], arbiter.NotChecked, "") {
		s.failf("the last result of a dead backup still counts")
	}
}

func TestSimAMoveIsNoFailureOfTheVIP(t *testing.T) {
	for name, move := range map[string]func(s stage){
		"power failure": func(s stage) { s.Hosts[0].Crash() },
		"handover":      func(s stage) { s.Hosts[0].HandOver() },
		"failed URL":    func(s stage) { failsURL(s, s.Hosts[0], true) },
	} {
		t.Run(name, func(t *testing.T) {
			s := servingCluster(t, 1, weighted(arbiter.ModeLease, 3, -60), clientNetwork{Site: sim.Site{HealthURL: true}})
			move(s)
			n3 := s.Hosts[2]
			for end := s.Now + settleTime; s.Now < end; s.once(50 * time.Millisecond) {
				suspectsLoss := func(p health.Problem) bool { return strings.Contains(p.Text, "Packets are probably being lost") }
				if showsVIP(n3, arbiter.Fails, "n3") || slices.ContainsFunc(statusOf(n3).Problems, suspectsLoss) {
					s.failf("n3 takes the move for a failure")
				}
			}
			if !showsVIP(n3, arbiter.Answers, "n3") {
				s.failf("n3 does not try the new holder")
			}
		})
	}
}
