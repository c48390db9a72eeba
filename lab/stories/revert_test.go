package stories_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
)

const (
	goBack = "solovip leave --to-keepalived --yes"
	isBack = "systemctl is-active keepalived; systemctl is-enabled keepalived; ! systemctl is-enabled solovip solovip-renew.timer"

	keepalivedWait = 3600 * time.Millisecond // three adverts and the skew time of priority 100
)

// joinedSite returns a site that has come from keepalived by init and join, and a client of its VIP.
func joinedSite(t *testing.T) (*bootedSite, *outage) {
	t.Helper()
	s := keepalivedSite(t)
	token := tokenIn(s.must("w1", "init", "n1="+s.addr("n1"), "n2="+s.addr("n2")))
	s.must("n2", "join", "--yes", token)
	s.must("n1", "join", "--yes", token)
	s.awaitHolder("n1")
	s.awaitReady()
	return s, s.b.machine("c1", 200).watch(siteVIP + ":80")
}

// One command on each balancer leads back to keepalived. While keepalived would not serve, solovip stays.
func TestPackageGoesBackToKeepalived(t *testing.T) {
	t.Parallel()
	s, client := joinedSite(t)
	const conf = "/etc/keepalived/keepalived.conf"
	const dropIn = "/run/systemd/system/keepalived.service.d/broken.conf"
	staysWith := func(reason, command string) {
		t.Helper()
		said, err := s.node("n2").in("sh", "-c", command)
		if err == nil || !strings.Contains(said, reason) {
			t.Fatalf("it does not fail with %q: %v: %s", reason, err, said)
		}
		s.shell("n2", "systemctl is-active solovip; systemctl is-enabled solovip; ! systemctl is-enabled keepalived")
	}
	staysWith("solovip serves "+siteVIP, goBack+" --config /srv/missing.conf")
	staysWith("keepalived reports problems", "(cat "+conf+"; echo nonsense) >/srv/odd.conf; "+goBack+" --config /srv/odd.conf")
	s.put("n2", dropIn, "[Service]\nType=simple\nExecStart=\nExecStart=/bin/false\n")
	staysWith("keepalived failed to start", goBack)
	s.shell("n2", "rm "+dropIn)
	s.awaitReady()
	s.await("n2 hears adverts", func() bool { return claimIn(s.snapshot("n2"), "VI_1").Instances[0].Adverts.Received > 0 })

	for _, name := range []string{"n2", "n1", "n1"} {
		t.Log(s.shell(name, goBack))
		s.shell(name, isBack)
	}
	s.await("keepalived holds on n1", func() bool { return s.node("n1").holds() && !s.node("n2").holds() })
	client.most(t, "back to keepalived", keepalivedWait)
}

// keepalived on the node with the higher priority would take the VIP beside the member that holds it. So that node waits.
func TestHolderGoesBackToKeepalivedFirst(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s, client := joinedSite(t)
	begin := func() {
		s.shell("n1", "systemd-run --collect --unit back -p KillMode=mixed -p StandardOutput=truncate:/srv/said "+goBack)
		s.awaitHolder("n2")
		s.await("n1 waits", func() bool { return strings.Contains(s.written("n1", "/srv/said"), "Waiting") })
		s.shell("n1", "! systemctl is-active keepalived")
	}
	begin()
	s.shell("n1", "systemctl stop back; systemctl is-active solovip") // the operator interrupts the wait
	s.awaitHolder("n1")
	s.awaitReady()

	begin()
	s.shell("n2", goBack)
	s.await("n1 is done", func() bool {
		return strings.Contains(s.written("n1", "/srv/said"), "keepalived is running on this host")
	})
	s.shell("n1", isBack)
	s.await("keepalived holds on n1", func() bool { return s.node("n1").holds() && !s.node("n2").holds() })
	client.most(t, "back to keepalived", await.Patience)

	token := tokenIn(s.must("w1", "invite"))
	s.must("n2", "join", "--yes", token)
	s.must("n1", "join", "--yes", token)
	s.awaitReady()
}
