package page

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/browser"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

// fine is the status of a node that holds one claim of three.
func fine() status.Snapshot {
	return status.Snapshot{
		Node: "lb01", Mode: "lease", ModeInWords: "one holder at most", Version: "1.2.3", UptimeMS: 90_500,
		Judgement: status.Judgement{Why: "protected against split brain; the witness and all nodes are reachable"},
		Peers: []status.Peer{
			{Name: "lb02", Heard: true, Path: "direct", AgeMS: 120, Version: "1.2.3", Claims: []arbiter.ClaimReport{{Claim: "db", Holds: true}, {Claim: "web", Barred: "standby"}}},
			{Name: "w", Witness: true, Heard: true, Path: "direct", AgeMS: 200},
		},
		Claims: []status.Claim{
			{Name: "web", VIPs: []netip.Addr{netip.MustParseAddr("10.0.0.100"), netip.MustParseAddr("2001:db8::100")}, Phase: status.Held, HolderMS: 80_000, RemainingMS: 2100, Permission: "leased by the witness"},
			{Name: "db", Phase: status.Idle, Holder: "lb02", HolderBy: "mesh", HolderMS: 90_000_000, RemainingMS: -1},
			{Name: "mail/out", Phase: status.Idle, HolderMS: -1, RemainingMS: -1},
		},
	}
}

// broken is the same node after its service has died, with a text from another member that looks like markup.
func broken() status.Snapshot {
	s := fine()
	s.Claims[0].Checks = []status.Check{
		{Target: "http://127.0.0.1/" + strings.Repeat("long", 25), From: "lb01", Result: arbiter.Answers},
		{VIP: true, Target: "10.0.0.100:80", From: "lb02", Result: arbiter.Fails, Why: "<b>status 503</b>", AgeMS: 2000},
		{VIP: true, Target: "[2001:db8::100]:80", Result: arbiter.NotChecked, Why: "no backup asks", AgeMS: -1},
	}
	s.Judgement = status.Judgement{}
	s.Judge([]health.Problem{
		{Kind: health.Service, Level: health.Down, Member: "lb01", Claim: "web", Text: "nginx.service does not run", Next: "systemctl status nginx.service"},
		{Kind: health.Disk, Level: health.Degraded, Member: "lb02", Text: "<img src=x onerror=document.title='hacked'>\r\r" + strings.Repeat("/very/long/path", 30)},
	}, "")
	return s
}

func balanced(context.Context) (lvs.Snapshot, error) {
	return lvs.Snapshot{Servers: []lvs.ServerStatus{{Name: "10.0.0.100:80 TCP", Quorum: true, Reals: []lvs.RealStatus{
		{Addr: netip.MustParseAddrPort("10.9.0.1:80"), Up: true, Weight: 1, Connections: &lvs.Connections{Active: 12}, Checks: []lvs.CheckStatus{{ID: "HTTP_GET 10.9.0.1:80 #1f", Known: true, Up: true}, {ID: "PING_CHECK 10.9.0.1 #2e"}}},
		{Addr: netip.MustParseAddrPort("10.9.0.2:80"), Why: "connection refused", Checks: []lvs.CheckStatus{{ID: "TCP_CHECK 10.9.0.2:80 #3d", Known: true}}},
	}}}}, nil
}

func noLVS(context.Context) (lvs.Snapshot, error) { return lvs.Snapshot{}, fs.ErrNotExist }

// serve serves the page of a source until the end of the test.
func serve(t *testing.T, from Source) *httptest.Server {
	t.Helper()
	mux := http.NewServeMux()
	Serve(mux, from, (&await.Log{}).Logger())
	srv := httptest.NewServer(mux)
	t.Cleanup(srv.Close)
	return srv
}

// fetch returns the answer to a request: its code, and its body without the end of the line.
func fetch(t *testing.T, method, url string) string {
	t.Helper()
	request, err := http.NewRequest(method, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(fmt.Sprintf("%d %s", resp.StatusCode, body))
}

// TestHolder: a load balancer sends clients to the node that answers with 200.
func TestHolder(t *testing.T) {
	node := Source{LVS: noLVS, Node: func(context.Context) (status.Snapshot, error) { return fine(), nil }}
	stopping := Source{LVS: noLVS, Node: func(context.Context) (status.Snapshot, error) { return status.Snapshot{}, nil }}
	hung := Source{LVS: noLVS, Node: func(ctx context.Context) (status.Snapshot, error) { <-ctx.Done(); return fine(), ctx.Err() }}
	witness := Source{Witness: func(context.Context) (control.WitnessSnapshot, error) {
		return control.WitnessSnapshot{Clusters: []control.WitnessCluster{
			{Name: "edge", Claims: []control.WitnessClaim{{Name: "web", Holders: []string{"lb01"}}, {Name: "db"}}},
			{Name: "core", Claims: []control.WitnessClaim{{Name: "web", Holders: []string{"c2"}}}},
		}}, nil
	}}
	for _, c := range []struct {
		name          string
		from          Source
		method, claim string
		want          string
	}{
		{"it holds", node, http.MethodGet, "web", "200 lb01 holds web"},
		{"it holds, by HEAD", node, http.MethodHead, "web", "200"},
		{"another one holds", node, http.MethodGet, "db", "503 lb02 holds db"},
		{"nobody holds, and the name has a slash", node, http.MethodGet, "mail%2Fout", "503 no node is known to hold mail/out"},
		{"unknown", node, http.MethodGet, "a%0Ab", `404 lb01 has no instance or sync group "a\nb"`},
		{"nothing can be changed", node, http.MethodPost, "web", "405 Method Not Allowed"},
		{"it is stopping", stopping, http.MethodGet, "web", "503 solovip on this host did not answer in time"},
		{"its loop hangs", hung, http.MethodGet, "web", "503 solovip on this host did not answer in time"},
		{"a witness", witness, http.MethodGet, "web", "503 lb01 holds web of cluster edge, c2 holds web of cluster core"},
		{"a witness, nobody holds", witness, http.MethodGet, "db", "503 no node is known to hold db"},
		{
			"a witness, unknown", witness, http.MethodGet, "VI_9",
			`404 none of the clusters that this witness serves has an instance or sync group "VI_9"`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := fetch(t, c.method, serve(t, c.from).URL+"/v1/holder/"+c.claim); got != c.want {
				t.Errorf("got %s\nwant %s", got, c.want)
			}
		})
	}
}

// TestNoAnswer: if the loop hangs, or the page itself has an error, the page says so and tries again, also without script.
// An error in the page must not end the daemon.
func TestNoAnswer(t *testing.T) {
	for name, node := range map[string]func(context.Context) (status.Snapshot, error){
		"hangs":  func(ctx context.Context) (status.Snapshot, error) { <-ctx.Done(); return fine(), ctx.Err() },
		"panics": func(context.Context) (status.Snapshot, error) { panic("an error in solovip") },
	} {
		got := fetch(t, http.MethodGet, serve(t, Source{LVS: noLVS, Node: node}).URL)
		if !strings.HasPrefix(got, "503 ") || !strings.Contains(got, "<h1>NO ANSWER</h1>") || !strings.Contains(got, `http-equiv="refresh"`) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// TestManyClaims: the page stays short, and what is wrong stays on it.
func TestManyClaims(t *testing.T) {
	s := fine()
	for i := range 1000 {
		s.Claims = append(s.Claims, status.Claim{Name: fmt.Sprintf("VI_%d", i), Holder: "lb02"})
	}
	s.Claims[1000].Holder = ""
	got := fetch(t, http.MethodGet, serve(t, Source{LVS: noLVS, Node: func(context.Context) (status.Snapshot, error) { return s, nil }}).URL)
	if !strings.Contains(got, "<p>903 more are not shown") || !strings.Contains(got, "<h3>VI_997</h3>") {
		t.Errorf("%d bytes: %.2000s", len(got), got)
	}
}

// TestWatchers: a page more than are kept up to date still gets the content, and its browser asks again.
func TestWatchers(t *testing.T) {
	srv := serve(t, Source{LVS: noLVS, Node: func(context.Context) (status.Snapshot, error) { return fine(), nil }})
	for range maxWatchers {
		resp, err := http.Get(srv.URL + "/events")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close() // until then it watches, and reads nothing
	}
	if got := fetch(t, http.MethodGet, srv.URL+"/events"); !strings.HasPrefix(got, "200 retry: 3000\ndata: {") || strings.Count(got, "\n") != 1 {
		t.Error(got)
	}
}

// TestPageInABrowser: the page shows the verdict, follows a change by itself, and says when it hears nothing more.
func TestPageInABrowser(t *testing.T) {
	var now atomic.Pointer[status.Snapshot]
	set := func(s status.Snapshot) { now.Store(&s) }
	set(fine())
	recorded := func(context.Context) ([]status.Event, error) {
		return []status.Event{{Time: time.Now().Add(-time.Hour), What: status.Nobody, Claim: "web"}}, nil
	}
	srv := serve(t, Source{Cluster: "edge", LVS: balanced, Events: recorded, Node: func(context.Context) (status.Snapshot, error) { return *now.Load(), nil }})
	b := browser.Start(t)
	b.Open(srv.URL)
	title := func() (s string) { b.Eval(&s, "return document.title"); return s }
	if got := title(); got != "OK: edge, seen by lb01" {
		t.Errorf("title %q", got)
	}
	b.Eval(nil, `new MutationObserver(() => window.changed ??= document.querySelector("h1").textContent === "DOWN" ? Date.now() : undefined)
		.observe(document.querySelector("main"), {subtree: true, childList: true, characterData: true})`)
	set(broken())
	at := time.Now()
	var changed int64
	await.That(t, "the page to show the change", func() bool { b.Eval(&changed, "return window.changed || 0"); return changed > 0 })
	took := time.UnixMilli(changed).Sub(at)
	t.Logf("the change was shown after %v", took.Round(time.Millisecond))
	var text string
	b.Eval(&text, "return document.body.innerText")
	for _, want := range []string{"nginx.service does not run", "Next, on lb01: systemctl status nginx.service", "<img src=x", "held by lb02", "up, weight 1, 12 connections, HTTP_GET passes, PING_CHECK has no result yet", "down, TCP_CHECK fails: connection refused", ", no known holder from ", "10.0.0.100, 2001:db8::100"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	for _, check := range broken().Claims[0].Checks {
		if !strings.Contains(text, check.String()) {
			t.Errorf("%q is not in\n%s", check, text)
		}
	}
	if got := title(); got != "DOWN: edge, seen by lb01" {
		t.Errorf("title %q", got)
	}
	if pale := b.Pale(); len(pale) > 0 {
		t.Errorf("too little contrast:\n%s", strings.Join(pale, "\n"))
	}
	if wide := b.Overflow(360); len(wide) > 0 {
		t.Errorf("too wide for a phone: %q", wide)
	}
	if said := b.Complaints(); len(said) > 0 {
		t.Errorf("the console has: %q", said)
	}
	_ = srv.Listener.Close() // as if the host had lost power
	srv.CloseClientConnections()
	b.Eval(nil, `const now = Date.now; Date.now = () => now() + 60000`)
	await.That(t, "the page to say that it is old", func() bool {
		return strings.HasPrefix(await.Seen(t, title()), "NO ANSWER, was DOWN")
	})
}

// TestCardsAgreeWithTheVerdict: green means that clients are served, and a healthy page does not alarm.
func TestCardsAgreeWithTheVerdict(t *testing.T) {
	dead := fine()
	dead.Peers[0].Heard = false
	dead.Judge([]health.Problem{status.Absent("lb02", false, false, false)}, "")
	both := fine()
	both.Claims[0].Holder, both.Claims[1].Holder = "lb01", "lb01"
	down := health.Problem{Kind: health.Service, Level: health.Down, Member: "lb01", Claim: "web", More: 1}
	both.Judge([]health.Problem{down}, "")
	for _, c := range []struct {
		name        string
		of          status.Snapshot
		group, card int
		want, not   string
	}{
		{"healthy", fine(), 0, 0, "held by lb01 ok", "ends in"},
		{"its service is down", broken(), 0, 0, "down, held by lb01 down", " ok "},
		{"the service of another claim is down", broken(), 0, 1, "held by lb02 ok", "down"},
		{"one problem stands for two claims", both, 0, 1, "held by lb01", " ok "},
		{"the holder is dead", dead, 0, 1, "last held by lb02 degraded", " ok "},
		{"a dead member", dead, 1, 1, "unreachable down", "holds"},
		{"a member that has just died", dead, 1, 1, "1 s ago", "just now"},
	} {
		got := fmt.Sprint(ofNode(c.of, "edge", time.Now()).Groups[c.group].Cards[c.card])
		if !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
			t.Errorf("%s: %s, want %q and not %q", c.name, got, c.want, c.not)
		}
	}
}
