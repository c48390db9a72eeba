package stories_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/health"
)

const (
	// sickNginx answers with the host's name, or with 503 while /run/sick is there.
	sickNginx  = "server {\n listen 80;\n if (-f /run/sick) { return 503; }\n location / { return 200 @NAME@; }\n}\n"
	nginxCheck = "/usr/bin/curl -fsS --noproxy 127.0.0.1 -o /dev/null http://127.0.0.1/healthz"
	// firstGuard is that of docs/tasks/guards.md.
	firstGuard = "guard web {\n protects VI_1\n systemd nginx\n health \"" + nginxCheck + "\"\n restart 2\n}\n"
	// checkByURL is the same check for an nginx that runs on both nodes.
	checkByURL = "guard web {\n health http://127.0.0.1/healthz\n health_interval 1\n health_fall 2\n}\n"
)

// newWebSite returns a site whose nodes have nginx. Nothing runs on them yet.
func newWebSite(tb testing.TB, more string) servingSite {
	tb.Helper()
	s := servingSite{bootedSite: newBootedSite(tb, "", more)}
	for _, name := range siteNodes {
		s.put(name, "/etc/nginx/sites-enabled/default", strings.ReplaceAll(sickNginx, "@NAME@", name))
	}
	s.client = s.addClient()
	return s
}

// begin starts solovip, and waits until n1 serves and n2 could.
func (s servingSite) begin() {
	s.t.Helper()
	s.enable("n1")
	s.awaitServed("the start", "n1")
	s.enable("n2")
	s.awaitReady()
}

// A restart does not mend the holder's nginx. The test waits for less time than one first start may take.
func TestSickNginx(t *testing.T) {
	t.Parallel()
	s := newWebSite(t, firstGuard)
	s.neverTwice()
	s.begin()
	s.put("n1", "/run/sick", "")
	s.awaitServed("n1 has fallen sick", "n2")
	if starts := strings.Count(s.shell("n1", "journalctl -o cat -u solovip"), "after the service was started"); starts == 0 {
		t.Error("the log does not say why a restart was given up")
	}
}

// BenchmarkSickNginx measures the time from an nginx that answers 503 until a client is served again. All rows have the same interval
// and fall. In "keepalived" and "url" nginx runs on both nodes. In "guard" it runs on the holder, and is restarted first.
//
//	go test ./lab/stories -run - -bench SickNginx -benchtime 5x
func BenchmarkSickNginx(b *testing.B) {
	b.Run("keepalived", func(b *testing.B) {
		const script = "vrrp_script web {\n script \"" + nginxCheck + "\"\n interval 1\n fall 2\n}\n"
		s := newWebSite(b, "")
		for name, priority := range map[string]int{"n1": 150, "n2": 100} {
			tracks := strings.Replace(siteInstance("VI_1", 100, priority), " priority", " track_script {\n  web\n }\n priority", 1)
			s.put(name, "/etc/keepalived/keepalived.conf", script+tracks)
			s.shell(name, "systemctl start nginx keepalived")
		}
		s.timeSickness(b, func() {}) // n1 preempts
	})
	b.Run("url", func(b *testing.B) {
		s := newWebSite(b, checkByURL)
		for _, name := range siteNodes {
			s.shell(name, "systemctl start nginx")
		}
		s.begin()
		s.timeSickness(b, func() {
			s.awaitReady()
			_, _ = s.node("n2").solovip("handover", "VI_1", "--to", "n1", "--yes") // it fails if n1 has preempted already
		})
	})
	b.Run("guard", func(b *testing.B) {
		s := newWebSite(b, firstGuard)
		s.begin()
		s.timeSickness(b, func() {
			s.must("n1", "guard", "resume", "VI_1")
			s.awaitReady()
			s.must("n2", "handover", "VI_1", "--to", "n1", "--yes")
		})
	})
}

// timeSickness makes n1's nginx sick in each round, and reports the time until n2 serves. failBack returns the VIP to n1.
func (s servingSite) timeSickness(b *testing.B, failBack func()) {
	b.Helper()
	var took []time.Duration
	for b.Loop() {
		s.await("n1 serves", func() bool { return s.page(s.vip) == "n1" })
		// A failback follows a check, so a fixed wait would always hit the same point between two checks.
		phase := time.Duration(len(took)%5) * time.Second / 5
		<-time.After(5*time.Second + phase) // until the backup has heard it
		s.put("n1", "/run/sick", "")
		took = append(took, s.b.await(5*time.Minute, "n2 serves", func() bool { return s.pageAtOnce() == "n2" }))
		s.shell("n1", "rm /run/sick")
		failBack()
	}
	b.Log("the rounds took", took)
	slices.Sort(took)
	b.ReportMetric(milliseconds(quantile(took, 0.5)), "median-ms")
	b.ReportMetric(milliseconds(slices.Max(took)), "worst-ms")
	b.ReportMetric(0, "ns/op")
}

// pageAtOnce returns the page at the VIP; empty: none came within 100 ms. TCP repeats a SYN that a move has lost only after a second,
// so a patient client takes that long for a gap of any length.
func (s servingSite) pageAtOnce() string {
	args := []string{"netns", "exec", s.b.ns(s.client.name), "curl", "-fs", "--noproxy", "*", "-m", "0.1", "http://" + s.vip + "/"}
	out, _ := exec.CommandContext(s.t.Context(), "ip", args...).Output() // a request that fails prints nothing
	return strings.TrimSpace(string(out))
}

const namingHAProxy = "defaults\n mode http\n timeout client 5s\nfrontend web\n bind :80\n monitor-uri /healthz\n" +
	" http-request return status 200 content-type text/plain lf-string @NAME@\n"

// webSamples are the samples that have a service, and no story of their own.
var webSamples = map[string]struct{ prepare, fault string }{
	"nginx":     {"true", "touch /run/sick"},
	"antisplit": {"systemctl start nginx", "touch /run/sick"},
	"haproxy": {
		"printf %s '" + namingHAProxy + "' >/etc/haproxy/haproxy.cfg",
		"echo nonsense >/etc/haproxy/haproxy.cfg; pkill -KILL -x haproxy",
	},
	"simplehttp": {
		"mkdir /srv/simplehttp; echo @NAME@ >/srv/simplehttp/index.html",
		"ln -sf /bin/false /usr/local/sbin/python3; pkill -KILL -f '[h]ttp.server'",
	},
}

// startWebSample returns a site in which n1 serves one of the webSamples.
func startWebSample(t *testing.T, sample string) servingSite {
	t.Helper()
	s := newWebSite(t, "")
	if sample == "antisplit" {
		s.slower = 5 * time.Second // the interval of its script, after which the backup waits three adverts to preempt
	}
	dir := filepath.Join("../../deploy/examples", sample)
	files, _ := filepath.Glob(dir + "/*[0-9].conf") // the patterns are well-formed
	scripts, _ := filepath.Glob(dir + "/scripts/*")
	for i, name := range siteNodes {
		cluster, _, _ := strings.Cut(s.written(name, "/etc/solovip/solovip.conf"), "vrrp_instance")
		s.put(name, "/etc/solovip/cluster.conf", cluster)
		s.put(name, "/etc/solovip/solovip.conf", regexp.MustCompile(`[\d.]+/24`).ReplaceAllString(textOf(t, files[i]), siteVIP+"/24"))
		for _, script := range scripts {
			s.put(name, "/etc/solovip/scripts/"+filepath.Base(script), textOf(t, script))
		}
		s.shell(name, "chmod -R u+x /etc/solovip; "+strings.ReplaceAll(webSamples[sample].prepare, "@NAME@", name))
	}
	s.begin()
	if strings.Contains(textOf(t, files[0]), "try_vip") {
		s.await("n2 has tried the VIP", func() bool {
			said, _ := s.node("n1").solovip("status") // the exit code is the verdict
			return strings.Contains(said, "answers at "+siteVIP+":80 (tested from n2")
		})
	}
	return s
}

// The real service of a sample fails on the holder for good, and the other node serves.
func TestSampleWithAFailingService(t *testing.T) {
	t.Parallel()
	for sample, tt := range webSamples {
		t.Run(sample, func(t *testing.T) {
			t.Parallel()
			s := startWebSample(t, sample)
			s.shell("n1", tt.fault)
			s.awaitServed("the service has failed", "n2")
		})
	}
}

// slowServer has roles. It says none until /run/recovered is there, as a database in its recovery.
const slowServer = `guard db {
 protects VI_1
 systemd noting@db
 promote "/bin/sh -c 'test -e /run/recovered && echo primary >/run/role'"
 demote "/bin/sh -c 'echo standby >/run/role'"
 role "/bin/sh -c 'test -e /run/recovered && cat /run/role'"
}
`

// The only node's server is up, but cannot be promoted yet. It is left alone, and promoted when it can be.
func TestLongRecovery(t *testing.T) {
	t.Parallel()
	s := newBootedSite(t, "", slowServer)
	for _, name := range siteNodes {
		s.put(name, "/etc/systemd/system/noting@.service", notingUnit+"ExecStopPost=/bin/sh -c 'echo standby >/run/role'\n")
		s.shell(name, "echo standby >/run/role; touch /run/recovered")
		s.enable(name)
	}
	s.awaitHolder("n1")
	s.awaitReady()
	s.pullPlug("n2")
	s.shell("n1", "rm /run/recovered; : >/var/log/units; systemctl kill --signal=KILL noting@db")
	s.await("the server is started again", func() bool { return strings.Contains(s.written("n1", "/var/log/units"), "db runs") })
	s.b.never(8*time.Second, "the recovery is cut short", func() bool { return strings.Count(s.written("n1", "/var/log/units"), "db runs") > 1 })
	if s.snapshot("n1").Verdict != health.Down {
		t.Error("the verdict is not DOWN during the recovery")
	}
	s.put("n1", "/run/recovered", "")
	s.await("it is promoted", func() bool { return s.shell("n1", "cat /run/role") == "primary" })
}

// BenchmarkIdleGuards measures what ten guarded units cost that run and are healthy, in percent of a core: the processor time of
// solovip and of systemd with them, less that without them.
//
//	go test ./lab/stories -run - -bench IdleGuards -benchtime 1x
func BenchmarkIdleGuards(b *testing.B) {
	const window = 30 * time.Second
	s := newBootedSite(b, "", "")
	var guards strings.Builder
	for i := range 10 {
		fmt.Fprintf(&guards, "guard g%d {\n protects VI_1\n systemd idle@%[1]d\n}\n", i)
	}
	for _, name := range siteNodes {
		s.put(name, "/etc/systemd/system/idle@.service", "[Service]\nExecStart=/bin/sleep infinity\n")
		s.enable(name)
		s.awaitHolder("n1")
	}
	used := func(name string) (sum float64) {
		for word := range strings.FieldsSeq(s.shell(name, "for p in 1 $(pgrep -x solovip); do cat /proc/$p/task/*/schedstat; done | cut -d' ' -f1")) {
			ns, _ := strconv.ParseFloat(word, 64) // the kernel writes numbers
			sum += ns
		}
		return sum
	}
	percent := func() (holder, backup float64) {
		s.awaitReady()
		<-time.After(10 * time.Second) // until the work after the start is done
		holder, backup = used("n1"), used("n2")
		<-time.After(window)
		return 100 * (used("n1") - holder) / float64(window), 100 * (used("n2") - backup) / float64(window)
	}
	holder, backup := percent()
	s.edit(`printf %s "$0" >>`, guards.String())
	for b.Loop() {
		withHolder, withBackup := percent()
		b.ReportMetric(withHolder-holder, "holder-cpu-%")
		b.ReportMetric(withBackup-backup, "backup-cpu-%")
	}
	b.ReportMetric(0, "ns/op")
}

// While systemd hangs on the holder, nginx serves on. A handover could not finish, so it does not begin.
func TestSystemdHangs(t *testing.T) {
	t.Parallel()
	s := newWebSite(t, firstGuard)
	s.begin()
	signal := func(sig syscall.Signal) {
		if err := syscall.Kill(s.node("n1").pid, sig); err != nil {
			t.Fatal(err)
		}
	}
	signal(syscall.SIGSTOP)
	t.Cleanup(func() { signal(syscall.SIGCONT) })
	// The node refuses if it has already noticed the hang. Otherwise the command's own query of systemd does. Both say this.
	const refusal = "verify that its guarded services"
	if said, err := s.node("n1").solovip("handover", "VI_1", "--yes"); err == nil || !strings.Contains(said, refusal) {
		t.Errorf("the handover says: %v: %s", err, said)
	}
	s.await("the status says so", func() bool {
		said, _ := s.node("n1").solovip("status") // the exit code is the verdict
		return strings.Contains(oneLine(said), "DEGRADED: VI_1 on n1: solovip cannot tell whether nginx.service is running")
	})
	s.awaitServed("systemd hangs", "n1")
	signal(syscall.SIGCONT)
	s.awaitReady()
}
