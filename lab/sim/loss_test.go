package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/status"
)

func losePackets(h *sim.Host, percent int) {
	h.Impair(func(i *sim.Impairments) { i.PortLoses = percent })
}

// blamedForLoss returns the members whose port a status names, in a problem or in a warning.
func blamedForLoss(j status.Judgement) (members []string) {
	for _, p := range slices.Concat(j.Problems, j.Warnings) {
		if p.Kind == health.Loss {
			members = append(members, p.Member)
		}
	}
	return members
}

// allBlame fails unless every member names the ports of exactly these members.
func (m *meter) allBlame(members ...string) {
	m.t.Helper()
	ofWitness, _ := m.WitnessStatus()
	for _, j := range []status.Judgement{statusOf(m.n1).Judgement, statusOf(m.n2).Judgement, ofWitness} {
		if got := blamedForLoss(j); !slices.Equal(got, members) {
			m.failf("a status blames the ports of %v, want %v", got, members)
		}
	}
}

func TestSimALossyHolderIsNamedAndStays(t *testing.T) {
	m := newMeter(t, 1, arbiter.ModeLease, byScript)
	losePackets(m.n1, 10)
	m.steady(30*time.Second, "n1")
	m.allBlame("n1")
	m.allSay(health.OK)
	m.steady(5*time.Minute, "n1")
	m.allBlame("n1")
	m.allSay(health.Degraded)
	losePackets(m.n1, 0)
	m.steady(62*time.Second, "n1")
	m.allBlame()
	m.allSay(health.OK)
}

// withLossyN1 returns a pair in which n2 holds the VIP, and the preferred node has been losing packets for six minutes.
func withLossyN1(t *testing.T) *meter {
	t.Helper()
	m := newMeter(t, 1, arbiter.ModeLease, byURL)
	m.n1.SetStandby(true)
	losePackets(m.n1, 10)
	m.pass(20 * time.Second)
	m.n1.SetStandby(false)
	m.steady(6*time.Minute, "n2")
	return m
}

func TestSimNoFailbackToALossyPort(t *testing.T) {
	m := withLossyN1(t)
	m.says(m.n1, "n2 keeps the VIP, because this node's network port seems to lose packets", "whether its link is full")
	if is := statusOf(m.n2); is.Stop.OK || !is.Failover.Ready {
		m.failf("n2 says %+v about a stop, and %+v about a failover", is.Stop, is.Failover)
	}
	losePackets(m.n1, 0)
	m.servesAfter(70*time.Second, m.n1)
}

func TestSimLossChangesNoRescue(t *testing.T) {
	for name, fault := range map[string]func(*meter){
		"a power failure":   func(m *meter) { m.n2.Crash() },
		"a failed URL":      func(m *meter) { failsURL(m.stage, m.n2, true) },
		"a weighted script": func(m *meter) { m.n2.Script(false) },
		"a missing route":   func(m *meter) { m.n2.Impair(func(i *sim.Impairments) { i.LacksRoute = true }) },
		"a handover":        func(m *meter) { m.n2.HandOverTo("n1") },
	} {
		t.Run(name, func(t *testing.T) {
			m := withLossyN1(t)
			fault(m)
			m.servesAfter(8*time.Second, m.n1)
		})
	}
}

// docs/reference/network.md says that a single interruption names nobody, and that nothing names a node for over a minute after its end.
func TestSimOtherTroubleIsNoLossyPort(t *testing.T) {
	partition := func(m *meter) {
		m.cutOff()
		m.pass(2 * time.Second)
		m.Heal()
	}
	for name, c := range map[string]struct {
		trouble func(*meter)
		atMost  time.Duration
	}{
		"a restart": {trouble: func(m *meter) {
			m.n1.Kill()
			m.n1.Start()
		}},
		"a reboot": {trouble: func(m *meter) {
			m.n1.Crash()
			m.pass(20 * time.Second)
			m.n1.Start()
		}},
		"a live upgrade":    {trouble: func(m *meter) { m.n1.Replace(300 * time.Millisecond) }},
		"a short partition": {trouble: partition},
		"a frozen daemon":   {trouble: func(m *meter) { m.n1.Freeze(4 * time.Second) }},
		"a busy CPU": {trouble: func(m *meter) {
			for range 60 {
				m.n1.Freeze(700 * time.Millisecond)
				m.watchForBlame(2 * time.Second)
			}
		}},
		"two partitions": {atMost: time.Minute, trouble: func(m *meter) {
			partition(m)
			m.pass(5 * time.Second)
			partition(m)
		}},
		"loss in the switch": {atMost: 30 * time.Second, trouble: func(m *meter) { m.LoseEverywhere(0.05) }},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMeter(t, 1, arbiter.ModeLease, byScript)
			c.trouble(m)
			m.watchForBlame(5 * time.Minute)
			if m.blamed > c.atMost {
				m.failf("a port was blamed for %v, want at most %v", m.blamed, c.atMost)
			}
		})
	}
}

// After an interruption, one direction may return later than the other, for example while ARP is resolved. The packets of the first
// direction then arrive, but soon fail the replay check. That must not count as a second interruption.
func TestSimAnInterruptionWhoseDirectionsEndApartNamesNobody(t *testing.T) {
	for name, cutLate := range map[string]func(m *meter, peer string){
		"n1 is heard late": func(m *meter, peer string) { m.Cut("n1", peer, sim.All()...) },
		"n1 hears late":    func(m *meter, peer string) { m.Cut(peer, "n1", sim.All()...) },
	} {
		t.Run(name, func(t *testing.T) {
			for both := 300 * time.Millisecond; both < 3*time.Second; both += 400 * time.Millisecond {
				for lag := 300 * time.Millisecond; lag < 3*time.Second; lag += 600 * time.Millisecond {
					m := newMeter(t, 1, arbiter.ModeLease, byScript)
					m.cutOff()
					m.pass(both)
					m.Heal()
					cutLate(m, "n2")
					cutLate(m, "w1")
					m.pass(lag)
					m.Heal()
					m.watchForBlame(10 * time.Second)
					if m.blamed > 0 {
						t.Errorf("a port was blamed after an interruption of %v that lasted %v longer in one direction", both, lag)
					}
				}
			}
		})
	}
}

// watchForBlame lets time pass, and adds the time during which n2's status names some member's port to m.blamed.
func (m *meter) watchForBlame(length time.Duration) {
	const step = 500 * time.Millisecond
	for range length / step {
		m.pass(step)
		if len(blamedForLoss(statusOf(m.n2).Judgement)) > 0 {
			m.blamed += step
		}
	}
}
