package sim_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/node/diagnose"
)

func lacksNotifyMaster(claim string) diagnose.Host {
	return diagnose.Host{Causes: diagnose.Causes{UnrunnableOnTakeover: []diagnose.ClaimScript{{Claim: claim, Program: "/bin/master"}}}}
}

// wantsFailover fails unless every member's forecast, ok-to-stop on n1, and the candidates all say the same about a failover to n2. why is
// empty if the failover should be ready.
func (m *meter) wantsFailover(why string) {
	m.t.Helper()
	_, ofWitness := m.WitnessStatus()
	onHolder, onBackup := statusOf(m.n1), statusOf(m.n2)
	for answer, reason := range map[string]string{
		"the witness": ofWitness.Why, "n1": onHolder.Failover.Why, "n2": onBackup.Failover.Why,
		"ok-to-stop": onHolder.Stop.Why, "--ready": onBackup.Claims[0].Next[0].Refusal(),
	} {
		if (reason == "") != (why == "") || !strings.Contains(reason, why) {
			m.failf("%s objects with %q, want %q", answer, reason, why)
		}
	}
}

func TestSimProblemsOfTheHostReachTheForecast(t *testing.T) {
	strict := diagnose.Host{Causes: diagnose.Causes{StrictClaims: []string{"VI_1"}}}
	otherScript := diagnose.Host{Causes: diagnose.Causes{UnrunnableScripts: []diagnose.ClaimScript{{Program: "/bin/backup"}}}}
	for name, c := range map[string]struct {
		holder, backup diagnose.Host
		why            string
	}{
		"notify_master on the backup":    {backup: lacksNotifyMaster("VI_1"), why: "/bin/master cannot be run"},
		"notify_master on both":          {lacksNotifyMaster("VI_1"), lacksNotifyMaster("VI_1"), "/bin/master cannot be run"},
		"notify_master on the holder":    {holder: lacksNotifyMaster("VI_1")},
		"notify_master of another group": {backup: lacksNotifyMaster("VI_2")},
		"notify_backup":                  {backup: otherScript},
		"vrrp_strict on the backup":      {backup: strict, why: "vrrp_strict drops"},
		"vrrp_strict on both":            {holder: strict, backup: strict},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMeter(t, 1, arbiter.ModeLease, byURL)
			m.pass(10 * time.Second)
			m.n1.FindOnHost(c.holder)
			m.n2.FindOnHost(c.backup)
			m.pass(2 * time.Second)
			m.wantsFailover(c.why)
			m.n2.FindOnHost(diagnose.Host{})
			m.pass(2 * time.Second)
			m.wantsFailover("")
		})
	}
}

func TestSimAProblemOfTheHostChangesNoMove(t *testing.T) {
	for name, fault := range map[string]func(*meter){
		"a missing route": func(m *meter) { m.n1.Impair(func(i *sim.Impairments) { i.LacksRoute = true }) },
		"a failed URL":    func(m *meter) { failsURL(m.stage, m.n1, true) },
		"a handover":      func(m *meter) { m.n1.HandOver() },
		"a power failure": func(m *meter) { m.n1.Crash() },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMeter(t, 1, arbiter.ModeLease, setUp{site: byURL.site, nodes: 3})
			m.n2.FindOnHost(lacksNotifyMaster("VI_1"))
			m.pass(2 * time.Second)
			fault(m)
			m.servesAfter(8*time.Second, m.n2)
		})
	}
}
