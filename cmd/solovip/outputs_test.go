package main

import (
	"cmp"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// These samples of the manual take hours of history, so the program prints them from a prepared state.
// TestDocuments in lab/stories takes the others from running daemons.

// wantSample runs a command, and looks for it and its whole output in a page of the manual.
func wantSample(t *testing.T, page, command string, flags ...string) {
	t.Helper()
	cmd := child(t, "solovip", append(strings.Fields(command), flags...)...)
	cmd.Env = append(cmd.Env, "TZ=UTC")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("solovip %s: %v\n%s", command, err, out)
	}
	manual, err := os.ReadFile("../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	if sample := "```\n# solovip " + command + "\n" + strings.TrimSpace(string(out)) + "\n```\n"; !strings.Contains(string(manual), sample) {
		t.Errorf("docs/%s lacks:\n%s", page, sample)
	}
}

func TestManualShowsEvents(t *testing.T) {
	dir := t.TempDir()
	note := func(by string, after time.Duration, e status.Event) {
		e.Time = time.Date(2026, 8, 1, 3, 0, 0, 0, time.UTC).Add(after)
		e.Member = cmp.Or(e.Member, by)
		log := eventlog.New(by, dir, slog.Default())
		log.Note(timeline.Entry{Event: e})
		log.Flush()
	}
	note("lb01", 0, status.Event{What: status.Holds, Claim: "web", Token: 17, GapMS: -1, Why: "leased by the witness"})
	note("lb01", time.Hour, status.Event{What: status.Fails, Claim: "web", Why: "script chk_web is down (exit status 7)"})
	note("lb01", time.Hour+370*time.Millisecond, status.Event{What: status.Released, Claim: "web"})
	note("lb02", time.Hour+400*time.Millisecond, status.Event{What: status.Holds, Claim: "web", Token: 18})
	note("lb01", 2*time.Hour, status.Event{What: status.ProblemEnded, Claim: "web", Why: "script chk_web is down (-60)"})
	note("lb01", 3*time.Hour, status.Event{What: status.NotHeard, Member: "lb02"})
	note("lb01", 3*time.Hour+2700*time.Millisecond, status.Event{
		What: status.Holds, Claim: "web", Token: 19, GapMS: 2700, Unsure: true, Why: "lb02 became unreachable",
	})
	wantSample(t, "tasks/monitoring.md", "events", "--state-dir", dir)
}

func TestManualShowsVirtualServers(t *testing.T) {
	const hour = 3600_000
	dir, addr := t.TempDir(), netip.MustParseAddrPort
	web := lvs.ServerStatus{
		Name: "10.0.0.1 80 TCP", Services: []string{"TCP 10.0.0.1:80"}, Scheduler: "wrr", Sorry: "10.9.0.9:80",
		Quorum: true, SinceMS: 3 * hour, Weight: 12, Needed: 2,
		Reals: []lvs.RealStatus{
			{Addr: addr("10.9.0.1:80"), Up: true, SinceMS: 3 * hour, Weight: 8, Target: 8, InTable: true, Connections: &lvs.Connections{Active: 120, Inactive: 7}},
			{Addr: addr("10.9.0.2:80"), Up: true, SinceMS: 40_000, Weight: 2, Target: 4, InTable: true, Growing: true, Connections: &lvs.Connections{}},
			{Addr: addr("10.9.0.3:80"), Up: true, SinceMS: 3 * hour, InTable: true, Override: "drain", Connections: &lvs.Connections{Active: 1}},
			{Addr: addr("10.9.0.4:80"), SinceMS: 90_000, Target: 4, Why: "cannot connect to 10.9.0.4:80: connection refused"},
		},
	}
	serveAs(t, control.LVSDir(dir), control.Server{LVS: func() lvs.Snapshot { return lvs.Snapshot{Known: true, Servers: []lvs.ServerStatus{web}} }})
	wantSample(t, "tasks/virtual-servers.md", "lvs list", "--run-dir", dir)
}
