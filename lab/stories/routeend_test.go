package stories_test

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/load"
)

// routedClaim returns an instance with each kind of route and rule. Every one of them has the text 198.51. or 2001:db8:.
func routedClaim(name string, octet, priority int) string {
	extras := strings.ReplaceAll(` virtual_routes {
  198.51.1.0/24 dev eth0 table TABLE
  198.51.TABLE.0/24 via `+siteNet+`.1
  blackhole 198.51.3.0/24 table TABLE
  198.51.4.0/24 dev eth0 src `+siteNet+`.TABLE table TABLE
  2001:db8:TABLE::/48 dev eth0
  unreachable 2001:db8:2::/48 table TABLE
 }
 virtual_rules {
  to 198.51.0.0/16 table TABLE preference TABLE
  to 2001:db8::/32 table TABLE preference TABLE
 }
}
`, "TABLE", strconv.Itoa(octet))
	return strings.TrimSuffix(siteInstance(name, octet, priority), "}\n") + extras
}

// perClaim is how many routes and rules a routedClaim has.
const perClaim = 8

// extras counts the routes and rules of routedClaims on the machine.
func (m *machine) extras() int {
	return len(slices.DeleteFunc(m.routing(), func(line string) bool {
		return !strings.Contains(line, "198.51.") && !strings.Contains(line, "2001:db8:")
	}))
}

// routedSite returns a pair whose n1 holds two routedClaims.
func routedSite(t *testing.T, mode arbiter.Mode) (n1, n2 *machine) {
	t.Helper()
	s := plainSite(t, mode, siteFiles(t, mode, "", "clear_after 1", ""))
	for name, priority := range map[string]int{"n1": 150, "n2": 100} {
		h := s.plain(name)
		s.b.run("ip", "-n", s.b.ns(name), "link", "add", "eth1", "type", "veth") // routing lists it
		cluster, _, _ := strings.Cut(textOf(t, h.path("solovip.conf")), "vrrp_instance")
		if mode == arbiter.ModeVRRP {
			cluster = ""
		}
		h.write("solovip.conf", cluster+routedClaim("VI_1", 100, priority)+routedClaim("VI_2", 101, priority), 0o600)
	}
	for _, name := range []string{"w1", "n1", "n2"} {
		if name != "w1" || mode != arbiter.ModeVRRP {
			s.hosts[name].install(underTest(t))
		}
	}
	n1, n2 = s.plain("n1").machine, s.plain("n2").machine
	s.await("only n1 has the routes and rules", func() bool { return n1.extras() == 2*perClaim && n2.extras() == 0 })
	return n1, n2
}

// signalAll sends a signal to the guardian and its workers.
func (m *machine) signalAll(s syscall.Signal) {
	m.b.t.Helper()
	if err := syscall.Kill(-m.cmd.Process.Pid, s); err != nil {
		m.b.t.Fatal(err)
	}
}

// stopped reports whether a signal has stopped the process.
func stopped(pid int) bool {
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	return err == nil && strings.Contains(string(stat), ") T ")
}

// TestRoutesEndOnAStoppedHolder stops all processes of the holder, on a host without a service manager. Its routes and rules go all
// the same. It takes nothing until it is continued, and then has them again.
func TestRoutesEndOnAStoppedHolder(t *testing.T) {
	t.Parallel()
	modes := map[string]arbiter.Mode{"lease": arbiter.ModeLease, "quorum": arbiter.ModeQuorum, "vrrp": arbiter.ModeVRRP}
	for _, mode := range load.Variants("lease", "quorum", "vrrp") {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			n1, n2 := routedSite(t, modes[mode])
			b, worker := n1.b, n1.number("run/control.lock")
			n1.signalAll(syscall.SIGSTOP)
			took := b.await(siteWait, "n1 has no routes and rules", func() bool { return n1.extras() == 0 }, n1)
			t.Logf("they were gone after %v", took.Round(10*time.Millisecond))
			b.await(siteWait, "n2 has them", func() bool { return n2.extras() == 2*perClaim }, n2)
			b.await(siteWait, "the worker of n1 is stopped again", func() bool { return stopped(worker) }, n1)
			n1.signalAll(syscall.SIGCONT)
			b.await(siteWait, "only n1 has them again", func() bool { return n1.extras() == 2*perClaim && n2.extras() == 0 }, n1, n2)
		})
	}
}

// aloneWithRoutes returns a node without a peer that holds a routedClaim.
func aloneWithRoutes(t *testing.T) *machine {
	t.Helper()
	b := newBench(t, siteNet)
	m := b.machine("n1", 11)
	b.run("ip", "-n", b.ns("n1"), "link", "add", "eth1", "type", "veth") // routing lists it
	m.solovip(m.write("a.conf", routedClaim("VI_1", 100, 150), 0o644))
	b.await(siteWait, "it has the routes and rules", func() bool { return m.extras() == perClaim }, m)
	return m
}

// TestRoutesEndWithAFrozenWorker: the routes and rules also go if the worker alone is stopped.
func TestRoutesEndWithAFrozenWorker(t *testing.T) {
	t.Parallel()
	m := aloneWithRoutes(t)
	worker := m.number("run/control.lock")
	if err := syscall.Kill(worker, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	took := m.b.await(siteWait, "the routes and rules are gone", func() bool { return m.extras() == 0 }, m)
	t.Logf("they were gone after %v", took.Round(10*time.Millisecond))
	m.b.await(siteWait, "they are back with the claim", func() bool { return m.extras() == perClaim && m.has(siteVIP, "") }, m)
}

// TestCleanUpRemovesRoutes kills all processes of a daemon, and cleans up as systemd does, also if the run state is damaged.
func TestCleanUpRemovesRoutes(t *testing.T) {
	t.Parallel()
	for name, damaged := range map[string]bool{"intact": false, "damaged": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := aloneWithRoutes(t)
			m.kill()
			if damaged {
				m.write("run/claims.json", "{", 0o600)
			}
			cmd := exec.Command("ip", "netns", "exec", m.b.ns("n1"), underTest(t).path, "node", "--clean-up", "-f", m.dir+"/a.conf", "--run-dir", m.dir+"/run")
			cmd.Env = append(os.Environ(), "SERVICE_RESULT=signal")
			if out, err := cmd.CombinedOutput(); err != nil || m.extras() > 0 {
				t.Errorf("%d routes and rules are left: %v\n%s", m.extras(), err, out)
			}
		})
	}
}

// TestRoutesEndUnderSystemd kills all processes of the shipped unit at once. The unit's clean-up removes the routes and rules.
func TestRoutesEndUnderSystemd(t *testing.T) {
	t.Parallel()
	s := bootSystemdWith(t, routedClaim("VI_1", 100, 150))
	extras := func() int {
		all := s.must("sh", "-ec", "for f in -4 -6; do ip $f route show table all; ip $f rule; done")
		return strings.Count(all, "198.51.") + strings.Count(all, "2001:db8:")
	}
	s.must("sh", "-ec", `d=$(dirname $(systemctl show solovip -p FragmentPath --value))/solovip.service.d
mkdir $d; printf '[Service]\nRestart=no\n' >$d/once.conf; systemctl daemon-reload; systemctl start solovip`)
	s.b.await(siteWait, "it has the routes and rules", func() bool { return extras() == perClaim })
	s.must("sh", "-ec", "both=\"$0 $(cat /run/solovip/control.lock)\"; kill -STOP $both; kill -KILL $both", s.property("MainPID"))
	took := s.b.await(siteWait, "they are gone", func() bool { return extras() == 0 })
	t.Logf("they were gone after %v", took.Round(10*time.Millisecond))
}
