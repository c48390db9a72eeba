package stories_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/cluster"
)

// TestGuardTestIsAddedLive adds a test to a running guard by a reload and by a live upgrade. Neither restarts the service, and the nodes'
// files may differ. The test runs only on the backup, and a takeover kills it, so that it cannot keep a lock from the service.
func TestGuardTestIsAddedLive(t *testing.T) {
	t.Parallel()
	const blocks = "guard writer {\nprotects VI_1\nmay_overlap\nrestart 0\nstart @DIR@/writer\npid_file @DIR@/pid\n}\n"
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Blocks: blocks})
	for _, node := range c.Nodes() {
		const openLock = "#!/bin/sh\ncd @DIR@\nexec 3>lock\n"
		node.Write("writer", openLock+"flock -w 2 3 || exit 1\necho $$ >pid\necho >>starts\nexec sleep 1000\n", 0o755)
		node.Write("verify", openLock+"flock 3\necho $SOLOVIP_CLAIM >>tests\nsleep 1000\n", 0o755)
		node.Shell("touch starts tests")
	}
	c.Start()
	c.N2.Shell(": >starts") // n2 may have been up first
	c.Await("the service starts", func() bool { return c.N1.Shell("cat starts") == "\n" })
	addTest := func(node *cluster.Host, arguments string) {
		node.Shell(`sed -i "/^test/d; s|^may_overlap|&\ntest \"$PWD/verify` + arguments + `\"|" ` + cluster.ConfFile)
	}

	addTest(c.N1, "")
	c.N1.Must("reload", "--all")
	c.AwaitReady()
	addTest(c.N1, " again")
	c.N1.Must("node", "--take-over")
	c.AwaitReady()
	addTest(c.N2, " differently")
	c.N1.Must("reload", "--all")
	c.Await("the backup runs its test", func() bool { return c.N2.Shell("cat tests") == "VI_1\n" })
	if got := c.N1.Shell("cat starts tests"); got != "\n" {
		t.Errorf("the holder has noted %q, want one start and no test", got)
	}

	c.N1.PowerOff()
	c.Await("the service starts on n2", func() bool { return c.N2.Shell("cat starts") == "\n" })
	if log := c.N2.Log(); strings.Contains(log, "test of a guarded service") || strings.Contains(log, "did not start") {
		t.Error("the test that was under way has failed, or has disturbed the start")
	}
}

// TestStoppedNginxIsTested follows the guide to guards with the real nginx and systemd. The preview of a reload and the status warn of a
// unit that starts at boot, and the guard's test shows whether the backup's nginx would start.
func TestStoppedNginxIsTested(t *testing.T) {
	t.Parallel()
	s := newWebSite(t, firstGuard)
	s.begin()
	warns := func() bool {
		all := s.snapshot("n1").Warnings
		return len(all) == 1 && all[0].Member == "n2" && all[0].Next == "systemctl disable nginx.service"
	}
	s.shell("n2", "systemctl enable nginx")
	s.await("the holder warns of the backup's unit", warns)
	s.awaitReady()

	const site = "/etc/nginx/sites-enabled/default"
	s.shell("n2", "sed -i 's/listen 80/listen "+s.vip+":80/' "+site)
	for _, name := range siteNodes {
		s.shell(name, `sed -i 's|restart 2|&\n test "/usr/sbin/nginx -t -q"|' /etc/solovip/solovip.conf`)
	}
	if preview := s.must("n1", "reload", "--all"); !strings.Contains(preview, "nginx.service starts at boot") {
		t.Errorf("the preview does not warn of the other node's unit:\n%s", preview)
	}
	s.shell("n2", "systemctl disable nginx")
	s.awaitSaying("n1", "the test of guard web (/usr/sbin/nginx) fails (exit status 1)")
	s.await("the failover is not ready", func() bool { return !s.snapshot("n1").Failover.Ready })
	if log := s.shell("n2", "journalctl -u solovip --grep 'test of a guarded service'"); !strings.Contains(log, "Cannot assign requested") {
		t.Errorf("the remedy does not show nginx's message:\n%s", log)
	}

	s.shell("n2", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind")
	s.awaitWithin(45*time.Second, "the repair shows sooner than the test's usual interval", func() bool {
		snap := s.snapshot("n1")
		return snap.Verdict == health.OK && len(snap.Warnings) == 0
	})
	s.pullPlug("n1")
	s.awaitServed("a power failure", "n2")
}
