package metrics

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/ports"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/internal/testing/golden"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

// everything is the status of a node that has all there is, so that each metric is exported.
func everything() status.Snapshot {
	return status.Snapshot{
		Node: "lb01", Mode: "lease", UptimeMS: 90_500, Failover: &status.Failover{Ready: true, InMS: 3000},
		Judgement: status.Judgement{Verdict: health.Down, Problems: []health.Problem{
			{Kind: health.Service, Level: health.Down, Member: "lb01", Claim: "web", About: "nginx.service", Text: "it does not run"},
			{Kind: health.Unheard, Level: health.Degraded, Member: "w", Text: "it is not heard"},
			{Kind: health.Unheard, Level: health.Degraded, Member: "w", Text: "it is not heard by another one"},
		}},
		Reload:   &status.Reload{Asked: 2, Done: 2, Error: "the file has an error"},
		Witness:  &status.Witness{HoldMS: 2800, Requests: &status.Requests{Answered: 9, Failed: 1, TookMS: 45, Within: []status.Within{{MS: 5, Count: 7}, {MS: 25, Count: 9}}}},
		Watchdog: &status.Watchdog{Mode: "required", TimeoutMS: 5000},
		Members:  &status.Members{Epoch: 1},
		Peers: []status.Peer{
			{
				Name: "lb02", Heard: true, AgeMS: 120, Claims: []arbiter.ClaimReport{{Claim: "web", Holds: true}},
				Packets: status.Packets{Received: 900, Gaps: 4},
			},
			{Name: "w", Witness: true, AgeMS: -1},
		},
		Claims: []status.Claim{
			{
				Name: "web", State: "MASTER", Phase: status.Held, Token: 18, Priority: 150, RemainingMS: 2100, Services: status.Services{Guards: "running"},
				Checks: []status.Check{
					{Guard: "site", Target: "http://127.0.0.1/", From: "lb01", Result: arbiter.Answers},
					{Guard: "site", VIP: true, Target: "10.0.0.100:80", From: "lb02", Result: arbiter.Fails},
				},
				Conflicts: []status.Conflict{{Station: "02:00:00:00:00:01"}},
				Instances: []status.Instance{{Name: "web4", State: "MASTER", Adverts: status.Adverts{Sent: 90, Received: 4, Discarded: 1, Mastered: 1}}},
			},
			{Name: "db", Moves: status.Moves{Handovers: status.Gaps{Count: 2, MS: 80}, TakeOvers: status.Gaps{Count: 1, MS: 2320}}, State: "BACKUP", Phase: status.Idle, Holder: "lb02", RemainingMS: -1, Fenced: &status.Fenced{}, Instances: []status.Instance{{Name: "db", State: "BACKUP"}}},
			{Name: "caf\xe9", State: "FAULT", Phase: status.Idle, RemainingMS: -1, Instances: []status.Instance{{Name: "caf\xe9", State: "FAULT"}}}, // not UTF-8
		},
		Mended:       []status.Mended{{What: "address", Count: 3}},
		FIFOs:        []status.FIFO{{Path: "/run/fifo", Lost: 2}},
		Missing:      []status.Missing{{What: "route"}},
		BFD:          []status.BFD{{Name: "router", Up: true}},
		Fencings:     map[fencing.Cause]int{fencing.Permission: 2},
		Scripts:      []status.Script{{Name: "check_web", Up: false}},
		Certificates: []status.Certificate{{File: "/etc/solovip/node.pem", Ends: time.Unix(1_800_000_000, 0)}},
	}
}

func balanced() lvs.Snapshot {
	return lvs.Snapshot{Known: true, Repairs: 1, Servers: []lvs.ServerStatus{{
		Name: "10.0.0.100:80 TCP", Quorum: true, Weight: 1, Reals: []lvs.RealStatus{
			{
				Addr: netip.MustParseAddrPort("10.9.0.1:80"), Up: true, Weight: 1,
				Connections: &lvs.Connections{Active: 12, Inactive: 3, Traffic: lvs.Traffic{Total: 400, PacketsIn: 5000, PacketsOut: 4000, BytesIn: 600_000, BytesOut: 9_000_000}},
			},
			{Addr: netip.MustParseAddrPort("10.9.0.2:80"), Checks: []lvs.CheckStatus{{Known: true}, {Known: true, Up: true}}},
		},
	}}}
}

// serve runs a server for the source at a free port. It returns the address of the metrics.
func serve(t *testing.T, from Source) (*ports.Server, netip.AddrPort) {
	t.Helper()
	at := port.Hold(t, "127.0.0.1")
	s := New(from, (&await.Log{}).Logger())
	run(t, s)
	s.Keep([]netip.AddrPort{at})
	return s, at
}

// run runs the server until the end of the test.
func run(t *testing.T, s *ports.Server) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); s.Run(ctx) }()
	t.Cleanup(func() { stop(); <-ended })
}

// scraped returns what Prometheus would get; empty: nobody answers.
func scraped(at netip.AddrPort) string {
	resp, err := http.Get("http://" + at.String() + "/metrics")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return ""
	}
	return string(text)
}

// firstScrape waits until the server listens.
func firstScrape(t *testing.T, at netip.AddrPort) (text string) {
	t.Helper()
	await.That(t, "metrics", func() bool { text = scraped(at); return text != "" })
	return text
}

// balancer runs the socket of a worker for virtual servers. It returns the run directory of the node.
func balancer(t *testing.T, snapshot func() lvs.Snapshot) string {
	t.Helper()
	dir := t.TempDir()
	socket, err := control.Listen(control.LVSDir(dir))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- (&control.Server{LVS: snapshot}).Serve(ctx, socket) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return dir
}

// TestExposition scrapes a node and a witness that have everything. The alert rules and the dashboard are tested against
// the same files, and promtool checks names and help texts.
func TestExposition(t *testing.T) {
	members := []status.Member{{Address: "10.0.0.12"}, {Address: "10.0.0.11"}, {Address: "10.0.0.13", Witness: true}}
	for file, from := range map[string]Source{
		"node": {Cluster: "edge", Node: everything, RunDir: balancer(t, balanced), Gate: func() (map[netip.Addr]time.Duration, error) {
			return map[netip.Addr]time.Duration{netip.MustParseAddr("10.0.0.100"): 12 * time.Millisecond}, nil
		}},
		"witness": {Witness: func() control.WitnessSnapshot {
			return control.WitnessSnapshot{Problems: []string{"one"}, Certificates: everything().Certificates, Clusters: []control.WitnessCluster{
				{
					Name: "edge", ID: "1f", Members: []control.WitnessMember{
						{Name: "lb01", Alive: true, Packets: status.Packets{Received: 900, Gaps: 4}}, {Name: "lb02"},
					},
					Failover: &status.Failover{Why: "lb02 is unreachable"}, Agreed: members,
				},
				{Name: "core", ID: "2e", Trouble: "the port is in use"},
			}}
		}},
	} {
		t.Run(file, func(t *testing.T) {
			from.Identity = func() (string, []status.Member) { return "1f", members }
			_, at := serve(t, from)
			text := firstScrape(t, at)
			golden.File(t, "testdata/"+file+".txt", text)
			if _, err := exec.LookPath("promtool"); err != nil {
				cable.Missing(t, "needs promtool, of the package prometheus")
			}
			check := exec.Command("promtool", "check", "metrics")
			check.Stdin = strings.NewReader(text)
			if out, err := check.CombinedOutput(); err != nil {
				t.Errorf("promtool check metrics: %v\n%s", err, out)
			}
		})
	}
}

// TestScrapesShareOneSnapshot: however many clients scrape, the daemon's loop is asked once, and one that hangs costs the
// metrics of that process only.
func TestScrapesShareOneSnapshot(t *testing.T) {
	var asked atomic.Int32
	hung := make(chan struct{})
	defer close(hung)
	_, at := serve(t, Source{RunDir: balancer(t, balanced), Node: func() status.Snapshot {
		asked.Add(1)
		<-hung
		return status.Snapshot{}
	}})
	firstScrape(t, at)
	texts := make(chan string)
	for range 8 {
		go func() { texts <- scraped(at) }()
	}
	for range 8 {
		text := <-texts
		if !strings.Contains(text, `solovip_responding{cluster="",worker="vrrp"} 0`) || !strings.Contains(text, "solovip_real_server_up") || strings.Contains(text, "solovip_claim") {
			t.Errorf("while the loop hangs:\n%s", text)
		}
	}
	if n := asked.Load(); n != 1 {
		t.Errorf("the loop was asked %d times", n)
	}
}

// TestWithoutVirtualServers: their worker does not run, and that is no fault.
func TestWithoutVirtualServers(t *testing.T) {
	_, at := serve(t, Source{Cluster: "edge", Node: everything, RunDir: t.TempDir()})
	if text := firstScrape(t, at); strings.Contains(text, "lvs") || strings.Contains(text, "virtual_server") {
		t.Errorf("got metrics of virtual servers:\n%s", text)
	}
}

// TestBrokenSnapshot: an error in the metrics must not end the daemon.
func TestBrokenSnapshot(t *testing.T) {
	broken := everything()
	broken.Claims = append(broken.Claims, broken.Claims[0])                                  // the same metric twice
	broken.Witness.Requests.Within = append(broken.Witness.Requests.Within, status.Within{}) // a bucket at 0
	_, at := serve(t, Source{Node: func() status.Snapshot { return broken }, RunDir: t.TempDir()})
	if text := firstScrape(t, at); !strings.Contains(text, "solovip_uptime_seconds") {
		t.Errorf("one wrong value costs all others:\n%s", text)
	}
}

// TestPorts: a port in use is reported and costs nothing else, and a reload can move the metrics.
func TestPorts(t *testing.T) {
	s, first := serve(t, Source{Node: everything, RunDir: t.TempDir()})
	firstScrape(t, first)
	other := New(Source{Node: everything, RunDir: t.TempDir()}, (&await.Log{}).Logger())
	run(t, other)
	second := port.Hold(t, "127.0.0.1")
	other.Keep([]netip.AddrPort{first, second})
	firstScrape(t, second)
	await.That(t, "the port in use to be reported", func() bool {
		return slices.ContainsFunc(await.Seen(t, other.Status()), func(m status.Port) bool {
			return m.Address == first.String() && strings.Contains(m.Error, "address already in use")
		})
	})
	s.Keep(nil)
	await.That(t, "the first port to be free", func() bool { return await.Seen(t, len(s.Status())) == 0 })
	if scraped(first) != "" {
		t.Error("metrics are still served after they were switched off")
	}
	other.Keep([]netip.AddrPort{first})
	await.That(t, "the metrics to move", func() bool { return scraped(first) != "" && await.Seen(t, scraped(second)) == "" })
}
