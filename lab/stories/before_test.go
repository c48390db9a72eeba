package stories_test

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/needs"
)

// notingScript notes in a file whether the host has the address when it is called. Its start takes a second, and fails if there is a
// file beside the notes that says so.
const notingScript = `#!/bin/sh
[ "$2" = stop ] || { sleep 1; [ ! -e "$1.fails" ]; } || exit 1
ip -o address | grep -q " ` + siteVIP + `/" && has=with || has=without
echo "$2 $has the address${SOLOVIP_TOKEN:+, by a token}" >>"$1"
`

const (
	startedBefore = "start without the address, by a token"
	stoppedAfter  = "stop without the address, by a token"
)

// earlyGuards stand after a guard that comes after the address.
const earlyGuards = appGuard + `guard slow {
 protects VI_1
 before_address
 start "/usr/local/bin/noting /var/log/units start"
 stop "/usr/local/bin/noting /var/log/units stop"
 restart 1
}
guard disk {
 protects VI_1
 before_address
 health_interval 0.5
 ocf heartbeat:Filesystem {
  device none
  directory /srv/shared
  fstype tmpfs
 }
}
`

func (s *bootedSite) mounted(name string) bool {
	_, err := s.node(name).in("mountpoint", "/srv/shared")
	return err == nil
}

// TestBeforeTheAddress has a slow command and Debian's agent for mounts come before the address, and a unit after it.
func TestBeforeTheAddress(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "/usr/lib/ocf/resource.d/heartbeat/Filesystem")
	s := newBootedSite(t, "", earlyGuards)
	for _, name := range siteNodes {
		s.put(name, "/etc/systemd/system/noting@.service", notingUnit)
		s.put(name, "/usr/local/bin/noting", notingScript)
		s.node(name).must("sh", "-ec", "chmod +x /usr/local/bin/noting; mkdir -p /srv/shared; touch /var/log/units; echo 0 >/run/app")
		s.node(name).install(program{})
		s.node(name).must("sh", "-ec", "solovip config check >/run/said 2>&1; ! grep agent /run/said")
	}
	s.awaitHolder("n1")
	s.awaitReady()
	s.node("n1").must("sh", "-ec", `cd /etc/solovip; cp solovip.conf /run; sed -i s/directory/direktory/ solovip.conf
solovip config check && exit 1; solovip node --reload 2>&1 | grep 'did you mean "directory"'; cp /run/solovip.conf .; solovip node --reload`)
	s.node("n1").must("sh", "-ec", "touch /srv/shared/kept; : >/var/log/units; systemctl kill --signal=KILL noting@app")
	s.await("the later guard is restarted", func() bool { return strings.Contains(s.written("n1", "/var/log/units"), "app runs") })
	s.node("n1").must("sh", "-ec", "test -e /srv/shared/kept; ! grep address /var/log/units; : >/var/log/units")
	s.awaitReady()

	s.node("n2").must("sh", "-c", ": >/var/log/units") // its start has stopped what it could not see
	s.must("n1", "handover", "VI_1", "--yes")
	s.awaitNoted("n1", "app stops", "app stopped", stoppedAfter)
	s.awaitNoted("n2", startedBefore, "app runs")
	if s.awaitReady(); s.mounted("n1") || !s.mounted("n2") {
		t.Fatalf("after a handover n1 has the mount: %t, and n2: %t", s.mounted("n1"), s.mounted("n2"))
	}

	s.node("n2").must("umount", "/srv/shared")
	s.awaitHolder("n1")
	s.must("n2", "guard", "resume", "VI_1")
	s.awaitReady()

	s.node("n2").must("touch", "/var/log/units.fails")
	if said, err := s.node("n1").solovip("handover", "VI_1", "--yes"); err == nil || !strings.Contains(said, "handover did not last") {
		t.Errorf("a handover to a node whose guard fails: %v: %s", err, said)
	}
	if held := strings.Count(s.node("n2").must("journalctl", "-u", "solovip"), "-> MASTER"); held != 1 || !s.node("n1").holds() || !s.mounted("n1") {
		t.Errorf("n2 had the address %d times, want once; n1 has it: %t", held, s.node("n1").holds())
	}
}
