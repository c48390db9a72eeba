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

// withAndWithoutAdverts runs a test on a pair without a guarded service, whose stop would hide a wait.
func withAndWithoutAdverts(t *testing.T, site sim.Site, weight int, test func(s stage, n1, n2 *sim.Host)) {
	t.Helper()
	shape := weighted(arbiter.ModeLease, 2, weight)
	shape.Claims[0].Alone = true
	for name, drops := range map[string]bool{"adverts": false, "no adverts": true} {
		t.Run(name, func(t *testing.T) {
			s := servingCluster(t, 1, shape, clientNetwork{site, drops})
			test(s, s.Hosts[0], s.Hosts[1])
		})
	}
}

func killsPort(h *sim.Host) { h.Impair(func(i *sim.Impairments) { i.DeadPort = true }) }

func statusOf(h *sim.Host) status.Snapshot {
	is, _ := h.Status()
	return is
}

// debounce is the least that keepalived waits after a change of the priority: its master down interval, from the advert before.
const debounce = 2400 * time.Millisecond

func TestSimWhenAPriorityMovesTheVIP(t *testing.T) {
	confirms := sim.Site{Router: true, Fall: 2}
	for name, c := range map[string]struct {
		site sim.Site
		play func(s stage, n1, n2 *sim.Host)
	}{
		"a single failed run waits for three adverts": {withRouter, func(s stage, n1, _ *sim.Host) {
			n1.Script(false)
			s.steady(debounce, "n1")
			s.await(1500*time.Millisecond, "n2")
		}},
		"so do a confirmed failure and its failback": {confirms, func(s stage, n1, _ *sim.Host) {
			n1.Script(false)
			s.steady(debounce, "n1")
			s.await(1500*time.Millisecond, "n2")
			s.steady(5*time.Second, "n2")
			n1.Script(true)
			s.steady(debounce, "n2")
			s.await(1500*time.Millisecond, "n1")
		}},
		"a failback from a holder whose check fails keeps its wait": {confirms, func(s stage, n1, n2 *sim.Host) {
			n2.Script(false)
			n1.Script(false)
			s.steady(settleTime, "n1")
			n2.Script(true)
			s.steady(debounce, "n1")
			s.await(1500*time.Millisecond, "n2")
		}},
		"nopreempt": {sim.Site{Router: true, Fall: 2, NoPreempt: true}, func(s stage, n1, _ *sim.Host) {
			n1.Script(false)
			s.steady(30*time.Second, "n1")
		}},
		"preempt_delay": {sim.Site{Router: true, Fall: 2, PreemptDelay: 10 * time.Second}, func(s stage, n1, _ *sim.Host) {
			n1.Script(false)
			s.steady(10*time.Second+debounce, "n1")
			s.await(3*time.Second, "n2")
		}},
		"an operator's handover lasts until a check fails there": {withRouter, func(s stage, n1, n2 *sim.Host) {
			n1.HandOver()
			s.await(time.Second, "n2")
			s.steady(30*time.Second, "n2")
			n2.Script(false)
			s.await(5*time.Second, "n1")
		}},
		"nothing shows the taker's link": {sim.Site{MeshOnLink: true}, func(s stage, n1, _ *sim.Host) {
			n1.Crash()
			killsPort(n1)
			s.await(5*time.Second, "n2")
			n1.Start()
			s.steady(30*time.Second, "n2")
		}},
		"a dead port ranks below a failing check": {withRouter, func(s stage, n1, n2 *sim.Host) {
			n2.Script(false)
			killsPort(n1)
			s.await(5*time.Second, "n2")
			s.steady(30*time.Second, "n2")
		}},
		"the router limits ARP": {withRouter, func(s stage, n1, _ *sim.Host) {
			n1.Impair(func(i *sim.Impairments) { i.Policed = true })
			s.steady(30*time.Second, "n1")
		}},
	} {
		t.Run(name, func(t *testing.T) { withAndWithoutAdverts(t, c.site, -60, c.play) })
	}
}

// The priorities are 150 and 140.
func TestSimTheStatusSaysWhetherACheckWouldMoveTheVIP(t *testing.T) {
	for _, c := range []struct {
		weight    int
		nopreempt bool
		advice    string // empty: the check does its job
	}{
		{0, true, ""},
		{-11, false, ""},
		{11, false, ""},
		{-10, false, "weight by 1 or more"},
		{2, false, "weight by 9 or more"},
		{-60, true, "remove the weight"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			withAndWithoutAdverts(t, sim.Site{Router: true, NoPreempt: c.nopreempt}, c.weight, func(s stage, n1, n2 *sim.Host) {
				is := statusOf(n1)
				warns := slices.ContainsFunc(is.Problems, func(p health.Problem) bool {
					return p.Kind == health.Unwatched && strings.Contains(p.Next, c.advice)
				})
				if warns != (c.advice != "") || !is.Failover.Ready || !is.Stop.OK {
					s.failf("the status has %+v, %q and %+v", is.Problems, is.Failover, is.Stop)
				}
				s.once(10 * time.Second)
				n1.Script(false)
				s.once(settleTime)
				if s.clientIsServed() == warns {
					s.failf("the status has warned: %t; clients are served: %t", warns, s.clientIsServed())
				}
				if is := statusOf(n2); is.Stop.OK || (warns && is.Verdict != health.Down) {
					s.failf("the only healthy node says %v and %+v", is.Verdict, is.Stop)
				}
			})
		})
	}
}

func TestSimACheckThatHasPassedOnTwoNodesIsNotDownByDesign(t *testing.T) {
	for together, byDesign := range map[time.Duration]bool{0: true, 10 * time.Second: false} {
		s := servingCluster(t, 1, weighted(arbiter.ModeLease, 2, 20), clientNetwork{Site: withRouter})
		s.once(together)
		n2 := s.Hosts[1]
		n2.Crash()
		n2.Script(false)
		n2.Start()
		s.steady(30*time.Second, "n1")
		if is := statusOf(s.Hosts[0]); is.Failover.Ready != byDesign || (is.Verdict == health.OK) != byDesign || is.Stop.OK {
			s.failf("after %v more together, and a restart: %v, %q, %+v", together, is.Verdict, is.Failover, is.Stop)
		}
	}
}

func breaksService(h *sim.Host, broken bool) {
	h.Impair(func(i *sim.Impairments) { i.StartFails = broken })
	if broken {
		h.EndService()
	}
}

func TestSimAFailedStartCountsUntilItIsDisproved(t *testing.T) {
	for _, nopreempt := range []bool{false, true} {
		s := servingCluster(t, 1, weighted(arbiter.ModeLease, 2, 0), clientNetwork{Site: sim.Site{NoPreempt: nopreempt}})
		n1, n2 := s.Hosts[0], s.Hosts[1]
		breaksService(n1, true)
		s.await(settleTime, "n2")
		s.steady(20*time.Second, "n2")
		s.readAnswers()
		breaksService(n1, false)
		s.steady(time.Minute, "n2")
		if stop := statusOf(n2).Stop; stop.OK || !strings.Contains(stop.Why, "solovip guard resume VI_1") {
			s.failf("ok-to-stop says %+v", stop)
		}
		n1.Resume()
		if !nopreempt {
			s.await(5*time.Second, "n1")
			continue
		}
		s.once(time.Second)
		s.doDeed(deeds["clean stop"])
	}
}

func TestSimAServiceThatFailsEverywhereSlowsDown(t *testing.T) {
	for _, mode := range permitting {
		s := servingCluster(t, 1, weighted(mode, 2, 0), clientNetwork{})
		for _, h := range s.Hosts {
			breaksService(h, true)
		}
		s.await(settleTime, "n2")
		if early, late := s.moves(90*time.Second), s.moves(5*time.Minute); len(early) > 3 || len(late) > 4 {
			s.failf("after the first move the VIP goes to %v in 90 s, and to %v in five more minutes", early, late)
		}
		for _, h := range s.Hosts {
			breaksService(h, false)
		}
		if !s.RunUntil(35*time.Second, s.clientIsServed) {
			s.failf("nobody serves after the repair")
		}
	}
}

func TestSimAnswersAboutABackupWhoseFileLacksAVIP(t *testing.T) {
	shape := weighted(arbiter.ModeLease, 2, 0)
	shape.Claims[0].Group = true
	s := servingCluster(t, 1, shape, clientNetwork{})
	s.Hosts[1].LackVIP(true)
	s.once(5 * time.Second)
	s.doDeed(deeds["clean stop"])
}

// A node's own links say nothing about those of its peer.
func TestSimMembersAgreeIfOnlyOneMissesTheWitness(t *testing.T) {
	for cut, ready := range map[string]bool{"n1": true, "n2": false} {
		s := servingCluster(t, 1, weighted(arbiter.ModeLease, 2, 0), clientNetwork{})
		s.CutBoth(cut, "w1", sim.Etcd)
		s.steady(settleTime, "n1")
		_, atWitness := s.WitnessStatus()
		for _, said := range []*status.Failover{statusOf(s.Hosts[0]).Failover, statusOf(s.Hosts[1]).Failover, atWitness} {
			if said.Ready != ready {
				s.failf("%s misses the witness, and a member says %q", cut, said)
			}
		}
		s.Lose("n1")
		if s.RunUntil(settleTime, s.clientIsServed) != ready {
			s.failf("the members have said ready: %t", ready)
		}
	}
}

func TestSimABackupThatWaitsForClearAfterWouldServe(t *testing.T) {
	shape := weighted(arbiter.ModeLease, 2, 0)
	shape.ClearAfter = time.Hour
	s := servingCluster(t, 1, shape, clientNetwork{})
	s.cutOff()
	s.await(settleTime, "n2")
	s.Heal()
	s.steady(settleTime, "n2")
	said := statusOf(s.Hosts[1]).Failover
	s.Lose("n2")
	if !said.Ready || !s.RunUntil(settleTime, s.clientIsServed) {
		s.failf("the holder has said %q", said)
	}
}

// The successor asks the witness and the other nodes at once. It may hear of its own lease from a peer before the witness's reply arrives.
func TestSimAHandoverOutlastsTheNewsOfItsOwnToken(t *testing.T) {
	shape := sim.Plain(arbiter.ModeLease, 3)
	shape.Claims[0].Alone = true
	s := servingCluster(t, 1, shape, clientNetwork{})
	for i := range 300 {
		from, to := s.Hosts[i%3], s.Hosts[(i+1)%3]
		from.HandOverTo(to.Name)
		s.await(time.Second, to.Name)
		s.once(100 * time.Millisecond)
	}
	if strings.Contains(s.Timeline(100_000), "has already been used") {
		t.Error("a takeover was cancelled")
	}
}

func TestSimTheWitnessNamesTheTimeOfTheSlowestClaim(t *testing.T) {
	shape := sim.Plain(arbiter.ModeLease, 2)
	shape.Claims = []sim.ClaimShape{{Name: "VI_1", Alone: true}, {Name: "VI_2"}}
	s := servingCluster(t, 1, shape, clientNetwork{})
	_, atWitness := s.WitnessStatus()
	if onNode := statusOf(s.Hosts[0]).Failover; atWitness.InMS != onNode.InMS {
		t.Errorf("the witness says %q, and the holder %q", atWitness, onNode)
	}
}
