package stories_test

import (
	"slices"
	"strings"
	"testing"
)

// notingUnit notes in /var/log/units when it starts and stops. Its stop takes as many seconds as /run/NAME says, or one.
const notingUnit = `[Service]
ExecStart=/bin/sleep infinity
ExecStartPost=/bin/sh -c 'echo %i runs >>/var/log/units'
ExecStop=/bin/sh -c 'echo %i stops >>/var/log/units; sleep $(cat /run/%i || echo 1); echo %i stopped >>/var/log/units'
`

// statusAgent says that the other node is off when the file /run/off is there.
const statusAgent = "#!/bin/sh\nif [ -e /run/off ]; then echo 'Status: OFF'; exit 2; fi\necho 'Status: ON'\n"

const (
	diskGuard = "guard disk {\n protects VI_1\n systemd noting@disk\n}\n"
	appGuard  = "guard app {\n protects VI_1\n systemd noting@app\n}\n"
)

// newNotingSite returns a site in which n1 holds. Its nodes have the template noting@.
func newNotingSite(t *testing.T, fencing, guards string) *bootedSite {
	t.Helper()
	s := newBootedSite(t, fencing, guards)
	for _, name := range []string{"n1", "n2"} {
		s.put(name, "/etc/systemd/system/noting@.service", notingUnit)
		s.put(name, "/etc/systemd/system/solovip.service.d/short.conf", "[Service]\nTimeoutStopSec=3\n")
		s.put(name, "/usr/local/bin/fence_status", statusAgent)
		s.put(name, "/var/log/units", "")
		s.node(name).must("chmod", "+x", "/usr/local/bin/fence_status")
		s.node(name).install(program{})
	}
	s.awaitHolder("n1")
	s.awaitReady()
	return s
}

// awaitNoted waits until the units of a node have noted as many lines, and checks that they are these.
func (s *bootedSite) awaitNoted(name string, want ...string) {
	s.t.Helper()
	s.await("the units on "+name+" have noted "+strings.Join(want, ", "), func() bool { return strings.Count(s.written(name, "/var/log/units"), "\n") >= len(want) })
	if got := strings.Split(strings.TrimSpace(s.written(name, "/var/log/units")), "\n"); !slices.Equal(got, want) {
		s.t.Fatalf("the units on %s have noted %q, want %q", name, got, want)
	}
}

// edit changes the configuration of both nodes by a shell command, and reloads them.
func (s *bootedSite) edit(command, text string) {
	s.t.Helper()
	for _, name := range []string{"n2", "n1"} {
		s.node(name).must("sh", "-ec", command+" /etc/solovip/solovip.conf; systemctl reload solovip", text)
	}
	s.awaitReady()
}

// Reloads add guards for units that run, and change their times. Then the host shuts down, which takes longer than the
// TimeoutStopSec= of solovip's unit.
func TestGuardsByReloadUntilShutdown(t *testing.T) {
	t.Parallel()
	s := newNotingSite(t, "", "")
	n1 := s.node("n1")
	n1.must("sh", "-ec", `test "$(readlink /proc/$(systemctl show -P MainPID solovip)/ns/mnt)" = "$(readlink /proc/1/ns/mnt)" # so the host sees what scripts mount
systemctl start noting@disk; systemctl start noting@app; echo 4 >/run/app`)
	s.edit(`printf %s "$0" >>`, diskGuard)
	s.edit(`printf %s "$0" >>`, appGuard)
	s.edit(`sed -i "$0"`, `/noting@app/a stop_timeout 20\nkill_timeout 1`)
	s.awaitNoted("n1", "disk runs", "app runs")

	n1.must("systemctl", "--no-block", "poweroff")
	s.awaitNoted("n2", "disk runs", "app runs")
	s.awaitNoted("n1", "disk runs", "app runs", "app stops", "app stopped", "disk stops", "disk stopped")
}

// With a stop_timeout alone the new holder would wait ten minutes after a power failure.
func TestAnAgentEndsTheWait(t *testing.T) {
	t.Parallel()
	const agents = "agent /usr/local/bin/fence_status {\n node n1\n}\nagent /usr/local/bin/fence_status {\n node n2\n}"
	s := newNotingSite(t, agents, strings.Replace(appGuard, "}", " stop_timeout 600\n}", 1))
	s.pullPlug("n1")
	s.await("n2 counts down", func() bool { claims := s.snapshot("n2").Claims; return len(claims) == 1 && claims[0].StartsInMS > 0 })
	if noted := s.written("n2", "/var/log/units"); noted != "" {
		t.Fatalf("while the agent says that n1 is on, n2 has noted %q", noted)
	}
	s.put("n2", "/run/off", "")
	s.awaitNoted("n2", "app runs")
}

// The stop is longer than the 30 s for which the command waits otherwise.
func TestHandoverWaitsForASlowStop(t *testing.T) {
	t.Parallel()
	s := newNotingSite(t, "", appGuard)
	s.put("n1", "/run/app", "32")
	s.must("n1", "handover", "VI_1", "--to", "n2", "--yes")
	s.awaitNoted("n1", "app runs", "app stops", "app stopped")
	s.awaitNoted("n2", "app runs")
}
