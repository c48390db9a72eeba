package stories_test

import (
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/browser"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/status"
)

const sickByFile = "listen 80; if (-f @DIR@/sick) { return 503; } return 200;"

const guardedNginx = `guard web {
    protects VI_1
    start "/usr/sbin/nginx -e nginx.log -p @DIR@ -c server.conf"
    pid_file @DIR@/server.pid
    health http://127.0.0.1/
    restart 0
}
`

func curlCheck(weight int) cluster.Config {
	const script = "vrrp_script web {\nscript \"/usr/bin/curl -sf --noproxy 127.0.0.1 http://127.0.0.1/\"\n" +
		"interval 1\ntimeout 2\nfall 2\nweight %d\n}\n"
	return cluster.Config{Blocks: fmt.Sprintf(script, weight), Instance: tracksWeb}
}

// toldFault is a fault, and what the history has to say of it.
type toldFault struct {
	config cluster.Config
	stage  func(c *cluster.Cluster)
	repair func(c *cluster.Cluster) // some seconds after the history has the failure; nil: the VIP moves
	cause  string
	delay  time.Duration // how long the check may take to notice a change
	gone   bool          // n1 does not learn the end of the story
}

func onN1(script string) func(*cluster.Cluster) {
	return func(c *cluster.Cluster) { c.N1.Shell(script) }
}

func toldFaults() map[string]toldFault {
	urlCheck := cluster.Config{Blocks: "guard web {\nhealth http://127.0.0.1/ try_vip\n}\n"}
	const wall = "nft 'table ip wall { chain in { type filter hook input priority 0; iifname eth0 %s; }; }'"
	return map[string]toldFault{
		"weight": {
			config: curlCheck(-60), stage: onN1("kill $(cat server.pid)"),
			cause: "on n1 script web is down (exit status 7)", delay: 2 * time.Second,
		},
		"hang": {
			config: curlCheck(0), stage: onN1("kill -STOP $(cat server.pid)"),
			cause: "on n1 script web is down (the script timed out)", delay: 5 * time.Second,
		},
		"everywhere": {
			config: curlCheck(-60), stage: onN1("touch ../n2/sick sick"), repair: onN1("rm sick"),
			cause: "on n1 script web is down (exit status 22)", delay: 2 * time.Second,
		},
		"url": {config: urlCheck, stage: onN1("touch sick"), cause: "fails (status 503)", delay: 2 * time.Second},
		"guard": {
			config: cluster.Config{Blocks: guardedNginx}, stage: onN1("kill -KILL $(cat server.pid)"),
			cause: "the service of guard web has ", // stopped or exited, depending on how solovip has noticed it
		},
		"firewall": {
			config: urlCheck, stage: onN1(fmt.Sprintf(wall, "tcp dport 80 reject")), repair: onN1("nft delete table ip wall"),
			cause: "a firewall rejects the port", delay: 4 * time.Second,
		},
		"power": {stage: func(c *cluster.Cluster) { c.N1.PowerOff() }, cause: "n1 became unreachable", gone: true},
		// The reports of a deaf holder count until their proof is too old.
		"deaf":     {stage: onN1(fmt.Sprintf(wall, "drop")), cause: "n1 became unreachable", delay: 2 * time.Second, gone: true},
		"stop":     {stage: func(c *cluster.Cluster) { c.N1.Stop() }, cause: "stop", gone: true},
		"standby":  {stage: func(c *cluster.Cluster) { c.N1.Must("standby", "on", "--yes") }, cause: "standby"},
		"handover": {stage: func(c *cluster.Cluster) { c.N1.Must("handover", "VI_1", "--yes") }, cause: "operator"},
	}
}

// webCluster returns a cluster with nginx and a status page on each member. It is not started yet.
func webCluster(t *testing.T, config cluster.Config) *cluster.Cluster {
	t.Helper()
	config.Mode = arbiter.ModeLease
	c := cluster.New(t, config)
	for _, node := range c.Nodes() {
		if config.Blocks == guardedNginx {
			node.Write("server.conf", fmt.Sprintf(checkedNginx.conf, sickByFile), 0o644)
		} else {
			checkedNginx.restart(c, node, sickByFile)
		}
	}
	addToClusterBlock(c, "metrics 9650")
	return c
}

func addToClusterBlock(c *cluster.Cluster, line string) {
	for _, member := range append(c.Nodes(), c.W1) {
		member.Shell("sed -i '/^cluster /a " + line + "' " + cluster.ConfFile)
	}
}

// awaitEvent waits until the member's history has an event after an instant that matches.
func awaitEvent(c *cluster.Cluster, member *cluster.Host, after time.Time, what string, match func(status.Event) bool) status.Event {
	var found status.Event
	c.Await("the history of "+member.Name+" has: "+what, func() bool {
		story := member.History()
		i := slices.IndexFunc(story, func(e status.Event) bool { return e.Time.After(after) && match(e) })
		if i >= 0 {
			found = story[i]
		}
		return i >= 0
	})
	return found
}

// play stages the fault, and returns the event that ends the outage. All members have to agree on it, and the client too.
func (f toldFault) play(t *testing.T, c *cluster.Cluster) status.Event {
	t.Helper()
	defer func() { t.Logf("the history on n2:\n%s", c.N2.Events()) }()
	client := c.Client.Browse("http://" + cluster.VIP)
	staged := time.Now()
	f.stage(c)
	endsOutage := func(e status.Event) bool {
		return e.OutageMS > 0 && e.Time.After(staged) && strings.Contains(e.Why, f.cause)
	}
	if f.repair != nil {
		awaitEvent(c, c.W1, staged, "the failure", func(e status.Event) bool { return e.What == status.Fails })
		c.Never(6*time.Second, "the outage ends by itself", func() bool { return slices.ContainsFunc(c.W1.History(), endsOutage) })
		f.repair(c)
	}
	end := awaitEvent(c, c.N2, staged, f.cause, func(e status.Event) bool { return endsOutage(e) && e.By != "w1" })
	c.Await("the members tell the same story", func() bool {
		story := c.N2.Events()
		sameOnN1 := f.gone || c.N1.Events() == story
		return sameOnN1 && c.W1.Events() == story
	})
	var measured time.Duration
	c.Await("the client is served", func() bool {
		longest, answered := client.Outage()
		measured = longest
		return answered.After(end.Time)
	})
	const blur = 1500 * time.Millisecond // of the client, on a busy machine
	told := time.Duration(end.OutageMS) * time.Millisecond
	t.Logf("the history says %v, and the client has lost %v", told, measured.Round(time.Millisecond))
	if (measured - told).Abs() > f.delay+blur {
		t.Errorf("they differ by more than the check's delay of %v", f.delay)
	}
	return end
}

func TestHistoryNamesCauseAndOutage(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Exclusive)
	for name, fault := range toldFaults() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := webCluster(t, fault.config)
			c.Start()
			fault.play(t, c)
		})
	}
}

func TestHistoryNamesACrash(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Exclusive)
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum})
	c.Start()
	crashAndAwaitItsEvent(c)
}

// The kernel sends the worker SIGTERM as soon as one thread of the supervisor has died, but closes the supervisor's sockets only after the
// last one. The worker may have finished its shutdown by then.
func TestHistoryNamesACrashBeforeItsSocketsClose(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum})
	c.Start()
	c.N1.HoldSupervisorsSockets()
	crashAndAwaitItsEvent(c)
}

func TestHistoryDoesNotCallAStopACrash(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum})
	c.Start()
	c.N1.Stop()
	story := c.N1.History()
	isStop := func(e status.Event) bool { return e.What == status.Stopping && e.Member == "n1" }
	if !slices.ContainsFunc(story, isStop) || slices.ContainsFunc(story, isSupervisorsDeath) {
		t.Errorf("after an operator's stop the history of n1 is %+v", story)
	}
}

// crashAndAwaitItsEvent kills the supervisor of n1, and waits until n2 holds the VIP and the history of n1 names the crash.
func crashAndAwaitItsEvent(c *cluster.Cluster) {
	c.N1.KillSupervisor()
	c.AwaitHolder(c.N2)
	awaitEvent(c, c.N1, time.Time{}, "the crash", isSupervisorsDeath)
}

func isSupervisorsDeath(e status.Event) bool { return strings.Contains(e.Why, "supervisor") }

// The VIP does not move, so the holders alone would leave the bar unbroken.
func TestHistoryOnThePage(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	b := browser.Start(t)
	fault := toldFaults()["everywhere"]
	c := webCluster(t, fault.config)
	c.Start()
	end := fault.play(t, c)
	seconds := float64(end.OutageMS) / 1000
	lasted := fmt.Sprintf("%.1f s", seconds)
	if seconds >= 10 {
		lasted = fmt.Sprintf("%d s", int(seconds))
	}
	words := fmt.Sprintf("there was no service for %s or longer: %s", lasted, fault.cause)
	const look = `const bar = [...document.querySelectorAll(".lane .outage")].pop(), width = (e) => e.getBoundingClientRect().width;
		return bar ? {Title: bar.textContent, Share: width(bar.querySelector("rect")) / width(bar.closest("svg")),
			Axis: document.querySelector(".axis span").innerText, List: document.querySelector(".events").innerText} : {}`
	for _, member := range append(c.Nodes(), c.W1) {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: member.Addr + ":9650"})
		proxy.Transport = c.Client.Transport()
		front := httptest.NewServer(proxy)
		t.Cleanup(front.Close)
		t.Cleanup(front.CloseClientConnections)
		b.Open(front.URL)
		var page struct {
			Title, Axis, List string
			Share             float64
		}
		c.Await("the page of "+member.Name+" says: "+words, func() bool {
			b.Eval(&page, look)
			return strings.Contains(page.Title, words) && strings.Contains(page.List, words)
		})
		drawn := page.Share * map[string]float64{"60 s ago": 60, "10 min ago": 600}[page.Axis]
		if drawn < seconds-0.5 || drawn > seconds+0.5 {
			t.Errorf("%s draws an outage of %.1f s as %.1f s: %+v", member.Name, seconds, drawn, page)
		}
	}
}

func TestHistoryBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	older := newestRelease(t).path
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: weightedCheck(-60), Instance: tracksWeb})
	c.N2.Program = older
	c.Start()
	staged := time.Now()
	c.N1.Shell("touch ill")
	isMove := func(e status.Event) bool {
		return e.What == status.Holds && e.Member == "n2" && strings.Contains(e.Why, "script web is down") && e.OutageMS > 0
	}
	awaitEvent(c, c.W1, staged, "the move to the earlier release", isMove)
	for _, flags := range []string{" --json", ""} {
		opened := c.N1.Shell(older + " events --state-dir state" + flags + " 2>&1")
		if !strings.Contains(opened, "holds") || strings.Contains(opened, "skipped") {
			t.Errorf("the earlier release reads:\n%s", opened)
		}
	}

	c.N1.Shell("rm ill")
	c.AwaitHolder(c.N1)
	c.N2.Stop()
	c.N2.Program = ""
	c.N2.StartNode()
	awaitEvent(c, c.N2, staged, "the move from before its upgrade", isMove)
	takes := slices.DeleteFunc(c.N2.History(), func(e status.Event) bool {
		return e.What != status.Holds || e.Member != "n2" || e.Time.Before(staged)
	})
	if len(takes) != 1 {
		t.Errorf("n2 tells of its take %d times:\n%s", len(takes), c.N2.Events())
	}
}

// Each command prints the secret, and has it in its arguments.
func TestHistoryKeepsSecrets(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	const blocks = `vrrp_script web {
    script "/bin/sh @DIR@/fail hunter2"
    weight -10
}
guard db {
    protects VI_1
    start "/bin/sh @DIR@/fail hunter2"
    pid_file @DIR@/pid
    restart 0
}
`
	c := cluster.New(t, cluster.Config{
		Mode: arbiter.ModeLease, Blocks: blocks, Instance: tracksWeb + `notify_master "/bin/sh @DIR@/fail hunter2"`,
	})
	for _, node := range c.Nodes() {
		node.Write("fail", "echo \"login \u201d $1\"; echo \"login \u201d $1\" >&2; exit 3", 0o644)
	}
	c.Client.Write("alert", "env | grep -A 99 ^SOLOVIP >>@DIR@/alerts", 0o644)
	addToClusterBlock(c, "metrics 9650")
	addToClusterBlock(c, `alert "/bin/sh `+c.Client.Path("alert")+`"`)
	c.W1.StartWitness()
	c.N1.StartNode()
	c.N2.StartNode()
	c.Await("there is an alert", func() bool { return strings.Contains(c.Client.Shell("cat alerts || true"), "SOLOVIP_TEXT") })
	for _, member := range append(c.Nodes(), c.W1) {
		awaitEvent(c, member, time.Time{}, "the failed start", func(e status.Event) bool {
			return strings.Contains(e.Why, "start command has failed (exit status 3)")
		})
		get := "curl -sS --noproxy '*' http://" + member.Addr + ":9650/"
		for place, text := range map[string]string{
			"events": member.Events(), "files": member.Shell("cat state/events/*"), "status": member.Solovip("status", "--json").Text,
			"explain": member.Solovip("explain", "--json").Text, "why": member.Solovip("fence", "why", "VI_1").Text,
			"page": c.Client.Shell(get), "metrics": c.Client.Shell(get + "metrics"), "alerts": c.Client.Shell("cat alerts"),
		} {
			if text == "" || strings.Contains(text, secret) {
				t.Errorf("%s of %s: empty, or with the secret:\n%s", place, member.Name, text)
			}
		}
	}
	if !strings.Contains(c.N1.Log()+c.N2.Log(), "after printing") || strings.Contains(c.W1.Log(), secret) {
		t.Error("the output has to be in the log of its own host, and only there")
	}
}
