package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
)

// In these stories a firewall on the holder drops the clients' requests, and accepts those that the holder sends to itself.

func setFirewall(h *sim.Host, blocks bool) {
	h.Impair(func(i *sim.Impairments) { i.Firewalled = blocks })
}

func TestSimANodeThatBlockedTheVIPStaysUnproven(t *testing.T) {
	endings := map[string]func(*meter){
		"a handover": func(m *meter) { m.n1.HandOver() },
		"standby": func(m *meter) {
			m.n1.SetStandby(true)
			m.pass(10 * time.Second)
			m.n1.SetStandby(false)
		},
		"a killed daemon": func(m *meter) {
			m.n1.Kill()
			m.pass(10 * time.Second)
			m.n1.Start()
		},
	}
	for name, end := range endings {
		for kind, with := range map[string]setUp{"checked": byURL, "guarded": {site: byURL.site, guarded: true}} {
			t.Run(name+" "+kind, func(t *testing.T) {
				m := newMeter(t, 1, arbiter.ModeLease, with)
				setFirewall(m.n1, true)
				m.steady(20*time.Second, "n1")
				end(m)
				m.servesAfter(15*time.Second, m.n2)
				m.allSay(health.Degraded)
				m.says(m.n1, "did not answer the backups", "firewall", "solovip guard resume VI_1")
				if failover := statusOf(m.n2).Failover; failover.Ready {
					m.failf("n2 says that a failover is ready: %+v", failover)
				}
				// A restart ends the operator's choice of n2, and an hour later an ordinary trial would be due.
				m.n1.Kill()
				m.n1.Start()
				m.steady(time.Minute, "n2")
				if name == "a handover" && !with.guarded {
					m.steady(time.Hour, "n2")
				}
				setFirewall(m.n1, false)
				m.n1.Resume()
				m.servesAfter(15*time.Second, m.n1)
				m.allSay(health.OK)
			})
		}
	}
}

// A script may hand the VIP over as soon as the status says DOWN, before the holder has made another request of its own.
func TestSimAPromptHandoverMarksTheNodeThatBlockedTheVIP(t *testing.T) {
	for seed := range uint64(5) {
		m := newMeter(t, seed, arbiter.ModeLease, byURL)
		setFirewall(m.n1, true)
		if !m.RunUntil(time.Minute, func() bool { return statusOf(m.n1).Verdict == health.Down }) {
			m.failf("seed %d: the firewall is not noticed", seed)
		}
		m.n1.HandOver()
		m.servesAfter(15*time.Second, m.n2)
		m.pass(10 * time.Second)
		if !m.n1.RemembersFailure() {
			m.failf("seed %d: n1 has forgotten that the VIP did not answer there", seed)
		}
	}
}

// If the VIP did not answer its holder either, another move would end a second outage. So that node does get its failback.
func TestSimASilentVIPIsNotMistakenForABlockedOne(t *testing.T) {
	m := newMeter(t, 1, arbiter.ModeLease, byURL)
	m.pass(10 * time.Second)
	setDeaf(m.n1, true)
	m.await(40*time.Second, "n2")
	m.pass(20 * time.Second)
	m.says(m.n1, "connection refused")
	setDeaf(m.n1, false)
	m.servesAfter(62*time.Minute, m.n1)
}

func TestSimOtherFailedTriesMarkNoNode(t *testing.T) {
	for name, play := range map[string]func(*meter){
		"the firewall was repaired before the handover": func(m *meter) {
			setFirewall(m.n1, true)
			m.pass(20 * time.Second)
			setFirewall(m.n1, false)
			m.pass(5 * time.Second)
			m.n1.HandOver()
		},
		"the VIP does not answer on the next holder either": func(m *meter) {
			setFirewall(m.n1, true)
			setFirewall(m.n2, true)
			m.pass(20 * time.Second)
			m.n1.HandOver()
		},
		"the holder's own check fails in the end": func(m *meter) {
			setFirewall(m.n1, true)
			m.pass(20 * time.Second)
			failsURL(m.stage, m.n1, true)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMeter(t, 1, arbiter.ModeLease, byURL)
			play(m)
			m.await(5*time.Second, "n2")
			m.pass(30 * time.Second)
			if m.n1.RemembersFailure() {
				m.failf("n1 is unproven")
			}
		})
	}
}

// The backups' requests to the VIP fail at random during a peak, at any moment of a holding.
func TestSimAPeakMarksNoNode(t *testing.T) {
	compute.Take(t)
	for _, seed := range compute.Seeds(t, 100) {
		peak := situation{cluster: clusterShape{nodes: 3}, check: healthURL, overload: full503, crowd: pages, lasts: 90}
		peak.name = fmt.Sprint("seed ", seed)
		peak.play = (*player).peaks
		t.Run(peak.name, func(t *testing.T) { playSituation(t, peak) })
	}
}

func TestSimASlowRestartIsNotCutForANodeThatBlockedTheVIP(t *testing.T) {
	m := newMeter(t, 1, arbiter.ModeLease, setUp{site: byURL.site, guarded: true})
	setFirewall(m.n1, true)
	m.pass(20 * time.Second)
	m.n1.HandOver()
	m.servesAfter(time.Minute, m.n2)
	m.n2.Impair(func(i *sim.Impairments) { i.WarmUp = 4 * time.Second })
	m.n2.EndService()
	m.servesAfter(7*time.Second, m.n2)
}
