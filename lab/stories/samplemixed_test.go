package stories_test

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/status"
)

// A healthy pair with a shipped sample is OK: after its start, a reload, a handover and a live upgrade, and while one node runs the newest
// release. At no time does a check of its programs, units or tests raise an alarm.
func TestSampleBesideTheNewestRelease(t *testing.T) {
	t.Parallel()
	samples := []string{
		"single-vip", "dual-master", "nginx", "antisplit", "haproxy", "simplehttp", "bird", "nat-gateway", "redis", "patroni", "postgresql",
	}
	for _, sample := range samples {
		t.Run(sample, func(t *testing.T) {
			t.Parallel()
			load.SearchOnly(t, load.BootedHosts)
			old := newestRelease(t)
			deb := packageOf(t, old)
			s, handOver := startSample(t, sample)
			s.awaitReady()
			s.forbidAlarmsOfChecks()

			for _, name := range siteNodes {
				s.shell(name, "echo '# edited' >>/etc/solovip/solovip.conf")
			}
			s.must("n1", "reload", "--all")
			s.b.never(alarmsWithin, "a node is not OK after a reload", func() bool { return !s.bothSayOK() })

			handOver()
			s.awaitSteadyOK()

			for _, name := range siteNodes {
				s.node(name).giveCPUWeight()
				s.must(name, "node", "--take-over")
				s.awaitReady()
			}
			s.awaitSteadyOK()

			s.shell("n2", `sed -i '/^ *test "/d' /etc/solovip/solovip.conf`) // as the manual says for going back
			onN2 := fmt.Sprintf("/proc/%v/root/srv/release.deb", s.node("n2").pid)
			if err := os.WriteFile(onN2, deb, 0o644); err != nil {
				t.Fatal(err)
			}
			s.node("n2").install(old)
			s.awaitSteadyOK()
			if version := s.snapshot("n2").Version; version == s.snapshot("n1").Version {
				t.Errorf("both nodes run %s", version)
			}
		})
	}
}

// startSample returns the site, and a function that moves a VIP to the other node in the way that the sample recommends.
func startSample(t *testing.T, sample string) (site *bootedSite, handOver func()) {
	t.Helper()
	switch sample {
	case "single-vip", "dual-master":
		s := newSampleSite(t, sample, map[string]string{"n1": "lb01", "n2": "lb02", "w1": "w1"})
		for _, name := range []string{"w1", "n1", "n2"} {
			s.enable(name)
		}
		site = s.bootedSite
	case "bird":
		site = newBirdSite(t).bootedSite
	case "nat-gateway":
		site = newNATSite(t).bootedSite
	case "redis":
		s := newRedisSite(t)
		return s.bootedSite, func() { s.failOver("n2") }
	case "patroni":
		s := newPatroniSite(t, patroniHurried)
		return s.bootedSite, func() { s.switchover("n2") }
	case "postgresql":
		s := newReplicatedSite(t)
		return s.bootedSite, func() { s.handOver() }
	default:
		site = startWebSample(t, sample).bootedSite
	}
	return site, site.handOverFirstClaim
}

func (s *bootedSite) handOverFirstClaim() {
	s.t.Helper()
	from, to := "n1", "n2"
	claim := s.snapshot(from).Claims[0]
	if claim.Phase != status.Held {
		from, to = to, from
	}
	s.must(from, "handover", claim.Name, "--yes")
	s.await(to+" holds", func() bool { return claimIn(s.snapshot(to), claim.Name).Phase == status.Held })
}

// alarmsWithin is longer than a check of a sample, a missing program or a guard's test needs to raise an alarm.
const alarmsWithin = 30 * time.Second

func (s *bootedSite) bothSayOK() bool {
	return !slices.ContainsFunc(siteNodes, func(name string) bool {
		snap := s.snapshot(name)
		return snap.Node == "" || snap.Verdict != health.OK
	})
}

// awaitSteadyOK waits until both nodes have said OK for alarmsWithin.
func (s *bootedSite) awaitSteadyOK() {
	s.t.Helper()
	s.awaitReady()
	since := time.Now()
	s.awaitWithin(siteWait+alarmsWithin, "both nodes stay OK", func() bool {
		if !s.bothSayOK() {
			since = time.Now()
		}
		return time.Since(since) > alarmsWithin
	})
}

// forbidAlarmsOfChecks fails the test if a node ever has a problem or a warning about a guard's programs or about a script.
func (s *bootedSite) forbidAlarmsOfChecks() {
	var watchers sync.WaitGroup
	s.t.Cleanup(watchers.Wait)
	for _, name := range siteNodes {
		runDir := fmt.Sprintf("/proc/%d/root/run/solovip", s.node(name).pid)
		watchers.Go(func() {
			look := time.NewTicker(500 * time.Millisecond)
			defer look.Stop()
			for ; s.t.Context().Err() == nil; <-look.C {
				snap, _ := cluster.StatusAt(runDir) // a node does not answer in the middle of a live upgrade
				for _, p := range slices.Concat(snap.Problems, snap.Warnings) {
					if p.Kind == health.Guard || p.Kind == health.Unwatched {
						s.t.Errorf("%s raises a false alarm: %v", name, p)
						return
					}
				}
			}
		})
	}
}
