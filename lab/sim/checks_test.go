package sim_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/sim"
)

func setDeaf(h *sim.Host, deaf bool) { h.Impair(func(i *sim.Impairments) { i.Deaf = deaf }) }

// withSharedFailure returns a cluster whose second URL fails on all nodes.
func withSharedFailure(t *testing.T, with setUp) *meter {
	t.Helper()
	with.site.HealthURL = true
	with.site.SecondURL = true
	m := newMeter(t, 1, arbiter.ModeLease, with)
	m.everywhere(func(i *sim.Impairments) { i.SecondFails = true })
	m.steady(15*time.Second, "n1")
	return m
}

func TestSimACheckThatFailsEverywhereSwitchesNoOtherOff(t *testing.T) {
	for name, c := range map[string]struct {
		with  setUp
		fault func(*meter)
	}{
		"another URL":       {fault: func(m *meter) { failsURL(m.stage, m.n1, true) }},
		"a handover":        {fault: func(m *meter) { m.n1.HandOver() }},
		"a weighted script": {fault: func(m *meter) { m.n1.Script(false) }},
		"a dead port":       {fault: func(m *meter) { m.n1.Impair(func(i *sim.Impairments) { i.DeadPort = true }) }},
		"a missing route":   {fault: func(m *meter) { m.n1.Impair(func(i *sim.Impairments) { i.LacksRoute = true }) }},
		"a guarded service": {with: byGuard, fault: func(m *meter) { m.n1.SetSick(true) }},
		"a power failure, and the next node fails more": {with: setUp{nodes: 3}, fault: func(m *meter) {
			failsURL(m.stage, m.n2, true)
			m.pass(5 * time.Second)
			m.n1.Crash()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := withSharedFailure(t, c.with)
			c.fault(m)
			m.pass(20 * time.Second)
			m.steady(time.Minute, m.Hosts[len(m.Hosts)-1].Name)
			m.atMost(1, 0)
		})
	}
}

func TestSimANodeThatFailsAnotherCheckIsNoBetter(t *testing.T) {
	m := newMeter(t, 1, arbiter.ModeLease, setUp{site: sim.Site{HealthURL: true, SecondURL: true}})
	m.n2.Impair(func(i *sim.Impairments) { i.SecondFails = true })
	m.pass(5 * time.Second)
	failsURL(m.stage, m.n1, true)
	m.steady(time.Minute, "n1")
}

func TestSimAHandoverChoosesTheNodeThatFailsNoOtherCheck(t *testing.T) {
	m := withSharedFailure(t, setUp{nodes: 3})
	failsURL(m.stage, m.n2, true)
	m.pass(5 * time.Second)
	m.n2.Impair(func(i *sim.Impairments) { i.SecondFails = false })
	m.steady(15*time.Second, "n1")
	m.n1.HandOver()
	m.await(5*time.Second, "n3")
}

func TestSimOverloadIsSeenBesideACheckThatFailsEverywhere(t *testing.T) {
	m := withSharedFailure(t, setUp{})
	m.setPeak(true)
	m.pass(3 * time.Minute)
	m.atMost(5, 0)
}

func TestSimASilentVIP(t *testing.T) {
	// returnsToDeafN1 has n2 hold well for a while. n1 then preempts.
	returnsToDeafN1 := func(m *meter) {
		m.rebootsWith(func(i *sim.Impairments) { i.Deaf = true })
		m.await(20*time.Second, "n1")
		m.steady(9*time.Second, "n1")
		m.allSay(health.Down)
	}
	for name, c := range map[string]struct {
		with setUp
		play func(*meter)
	}{
		"is DOWN without a backup": {play: func(m *meter) {
			setDeaf(m.n2, true)
			m.n1.Crash()
			m.pass(10 * time.Second)
			m.says(m.n2, "does not listen on the VIP")
		}},
		"stays if it has never answered": {play: func(m *meter) {
			for _, h := range m.Hosts {
				h.Crash()
				setDeaf(h, true)
				h.Start()
			}
			m.pass(10 * time.Second)
			m.steady(time.Minute, m.holder)
		}},
		"is tried on a node that has never held it": {with: setUp{equal: true}, play: func(m *meter) {
			m.n2.Crash()
			m.n2.Start()
			setDeaf(m.n1, true)
			m.servesAfter(15*time.Second, m.n2)
		}},
		"is tried once on each node, and again after a resume": {with: setUp{nodes: 3}, play: func(m *meter) {
			m.everywhere(func(i *sim.Impairments) { i.Deaf = true })
			m.pass(5 * time.Minute)
			m.atMost(2, 0)
			setDeaf(m.n2, false)
			m.n2.Resume()
			m.servesAfter(3*time.Second, m.n2)
		}},
		"gets another try after it has answered": {play: func(m *meter) {
			setDeaf(m.n1, true)
			m.servesAfter(20*time.Second, m.n2)
			setDeaf(m.n1, false)
			setDeaf(m.n2, true)
			m.servesAfter(15*time.Second, m.n1)
		}},
		"goes back, and returns after a resume": {play: func(m *meter) {
			returnsToDeafN1(m)
			m.servesAfter(4*time.Second, m.n2)
			m.n1.Replace(300 * time.Millisecond)
			m.steady(2*time.Minute, "n2")
			m.allSay(health.Degraded)
			m.says(m.n1, "guard resume")
			setDeaf(m.n1, false)
			m.n1.Resume()
			m.servesAfter(15*time.Second, m.n1)
			m.allSay(health.OK)
		}},
		"moves once if it is silent everywhere": {play: func(m *meter) {
			returnsToDeafN1(m)
			setDeaf(m.n2, true)
			m.await(4*time.Second, "n2")
			m.steady(2*time.Minute, "n2")
		}},
		"stays with a guarded service": {with: byGuard, play: func(m *meter) {
			returnsToDeafN1(m)
			m.steady(time.Minute, "n1")
		}},
		"does not go where it only answered the holder": {play: func(m *meter) {
			m.n1.Impair(func(i *sim.Impairments) { i.Firewalled = true })
			setDeaf(m.n2, true)
			m.steady(20*time.Second, "n1")
			m.n1.HandOver()
			m.await(2*time.Second, "n2")
			m.steady(time.Minute, "n2")
		}},
		"is none if a backup is served": {play: func(m *meter) {
			m.rebootsWith(func(i *sim.Impairments) { i.RefusesItself = true })
			m.await(20*time.Second, "n1")
			m.steady(30*time.Second, "n1")
			m.allSay(health.OK)
			m.n2.Crash()
			m.steady(30*time.Second, "n1")
			if statusOf(m.n1).Verdict != health.Degraded || !showsVIP(m.n1, arbiter.NotChecked, "n1") {
				m.failf("n1 believes its own request: %s", statusOf(m.n1).Why)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c.with.site.HealthURL = true
			c.play(newMeter(t, 1, arbiter.ModeLease, c.with))
		})
	}
}

func TestSimACutBetweenTheNodesIsNoOutage(t *testing.T) {
	m := newMeter(t, 1, arbiter.ModeLease, byURL)
	for _, cut := range []bool{true, false} {
		m.Heal()
		if cut {
			m.CutBoth("n1", "n2", sim.All()...)
		}
		m.n1.Impair(func(i *sim.Impairments) { i.Firewalled = cut })
		for end := m.Now + 15*time.Second; m.Now < end; m.once(50 * time.Millisecond) {
			if is := statusOf(m.n2); is.Verdict == health.Down {
				m.failf("n2 says DOWN: %s", is.Why)
			}
		}
		if showsVIP(m.n2, arbiter.NotChecked, "n2") != cut {
			m.failf("with the cut %v n2 shows %v", cut, statusOf(m.n2).Claims[0].Checks)
		}
	}
}

func TestSimABackupThatLosesPacketsDeclaresNoOutage(t *testing.T) {
	m := newMeter(t, 1, arbiter.ModeLease, byURL)
	m.n2.Impair(func(i *sim.Impairments) { i.LosesRequests = 70 }) // a request needs several packets
	degraded := false
	for range 400 {
		m.pass(500 * time.Millisecond)
		for _, h := range m.Hosts {
			is := statusOf(h)
			if is.Verdict == health.Down {
				m.failf("%s says DOWN: %s", h.Name, is.Why)
			}
			if is.Verdict == health.Degraded && !degraded {
				degraded = true
				m.says(m.n2, "Packets are probably being lost")
			}
		}
	}
	m.atMost(0, 0)
	if !degraded {
		m.failf("the status has never mentioned the losses")
	}
	m.n1.Impair(func(i *sim.Impairments) { i.Firewalled = true })
	m.pass(35 * time.Second)
	m.allSay(health.Down)
}
