package text

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/golden"
	"github.com/solovip/solovip/status"
)

// night is the wall time in all golden files.
var night = time.Date(2026, 8, 1, 3, 0, 0, 0, time.UTC)

func TestGolden(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	if err != nil || len(files) < 5 {
		t.Fatalf("%d snapshots in testdata, want at least 5: %v", len(files), err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(file, ".json")
		t.Run(filepath.Base(name), func(t *testing.T) {
			snap := load(t, file)
			golden.File(t, name+".summary", Summary(snap, night, 80))
			golden.File(t, name+".status", Status(snap, night, 80))
			golden.File(t, name+".fence", Fence(snap, 80))
			for _, c := range snap.Claims {
				if len(c.Evidence) > 0 {
					golden.File(t, name+".why", Why(snap, c, 80))
				}
			}
		})
	}
}

func TestHistory(t *testing.T) {
	at := night.UTC()
	records := []fencing.Record{
		{
			ID: "17-1", Time: at, Node: "lb01", Mode: "lease", Claim: "VI_1", Cause: fencing.Permission, Why: "the permission has expired", Token: 17,
			Evidence: []fencing.Evidence{{Source: "witness", AgeMS: 2810, Says: "silent: connection refused"}, {Source: "mesh", Who: "lb02", Path: "via w1", AgeMS: -1, Says: "unreachable by every path"}},
			Actions: []fencing.Step{{What: "VIP traffic blocked"}, {What: "VIPs removed", AtMS: 1}, {
				What: "guarded services stopped",
				AtMS: 1052, Tries: 2,
			}},
			Result: fencing.Done, DoneMS: 1052, To: "lb02",
			Cleared: &fencing.Clearing{AtMS: 30000, By: "rule", Why: "the cause is gone and clear_after is over"},
		},
		{
			ID: "17-2", Time: at.Add(time.Hour), Node: "lb01", Mode: "lease", Claim: "mail", Cause: fencing.Guard, Why: "solovip cannot verify that a guarded service has stopped", Token: 4,
			Actions: []fencing.Step{{What: "guarded services stopped", AtMS: 50, Error: "pid 17 is in state D"}}, Result: fencing.Failed,
		},
	}
	golden.File(t, "testdata/history.text", History(records, 80))
	golden.File(t, "testdata/history-empty.text", History(nil, 80))
}

// load reads a snapshot, and rejects fields that status.Snapshot does not have.
func load(t *testing.T, file string) status.Snapshot {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	var snap status.Snapshot
	if err := d.Decode(&snap); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return snap
}

// At 3 a.m. the first line has to be the answer.
func TestFirstLineIsTheAnswer(t *testing.T) {
	snap := load(t, "testdata/lease-holder.json")
	first, _, _ := strings.Cut(Status(snap, night, 80), "\n")
	if want := "OK: protected against split brain; the witness and all nodes are reachable"; first != want {
		t.Errorf("first line of the status: %q, want %q", first, want)
	}
	first, _, _ = strings.Cut(Fence(snap, 80), "\n")
	if want := "OK: protected against split brain; the witness and all nodes are reachable"; first != want {
		t.Errorf("first line of the fence status: %q, want %q", first, want)
	}
}

// TestReadmeShowsRealOutput: newcomers compare what they see with the README. The snapshot is from `solovip status --json` on a
// cluster that init and join have made from a pair with keepalived.
func TestReadmeShowsRealOutput(t *testing.T) {
	taken := time.Date(2027, 1, 4, 22, 28, 44, 0, time.UTC)
	out := Summary(load(t, "testdata/readme/healthy.json"), taken, 80)
	if lines := strings.Count(out, "\n"); lines > 12 || !strings.Contains(out, "10.0.0.100") {
		t.Errorf("a healthy status has %d lines, want a dozen with the VIP:\n%s", lines, out)
	}
	for _, name := range []string{"README.md", "README.zh.md"} {
		if readme, err := os.ReadFile("../../" + name); err != nil || !strings.Contains(string(readme), out) {
			t.Errorf("%s has another status than this (%v):\n%s", name, err, out)
		}
	}
}

// TestSummaryExplainsOnlyTheUnusual: a backup says why it does not hold if its priority is the higher one, or something is wrong.
func TestSummaryExplainsOnlyTheUnusual(t *testing.T) {
	for _, c := range []struct {
		priority uint8
		verdict  health.Verdict
		explains bool
	}{{100, health.OK, false}, {200, health.OK, true}, {100, health.Degraded, true}} {
		s := status.Snapshot{
			Node: "lb02", Judgement: status.Judgement{Verdict: c.verdict},
			Claims: []status.Claim{{Name: "VI_1", State: "BACKUP", Phase: status.Idle, Holder: "lb01", Priority: c.priority, Why: "the reason"}},
			Peers:  []status.Peer{{Name: "lb01", Heard: true, Claims: []arbiter.ClaimReport{{Claim: "VI_1", Holds: true, Priority: 150}}}},
		}
		if got := Summary(s, night, 80); strings.Contains(got, "the reason") != c.explains {
			t.Errorf("%+v:\n%s", c, got)
		}
	}
}

// Text from a peer must reach the terminal as plain text only.
func TestControlCharactersOfPeersAreNotPrinted(t *testing.T) {
	snap := load(t, "testdata/lease-holder.json")
	evil := "\x1b[2J\nVI_1: held by me\u202e\x00\xff"
	snap.Peers[0].Name = evil
	snap.Peers[0].Claims = []arbiter.ClaimReport{{Claim: evil, State: evil}}
	snap.Witness.Error = evil
	snap.Claims[0].Why, snap.Claims[0].Holder, snap.Claims[1].HolderBy = evil, evil, evil
	snap.Claims[1].Instances[0].Fault = evil
	lines := strings.Count(Status(load(t, "testdata/lease-holder.json"), night, 1000), "\n")
	got := Status(snap, night, 1000)
	wantHarmless(t, got)
	wantHarmless(t, Summary(snap, night, 1000))
	wantHarmless(t, Fence(snap, 1000))
	// The peer reports one claim less, which is one row less. The witness's error has one line. No other line changes.
	if n := strings.Count(got, "\n"); n != lines {
		t.Errorf("%d lines, want %d: a peer's words broke a line\n%s", n, lines, got)
	}
}

func wantHarmless(t *testing.T, s string) {
	t.Helper()
	for _, r := range s {
		if r != '\n' && !unicode.IsPrint(r) {
			t.Fatalf("%U is printed in\n%q", r, s)
		}
	}
}

func TestSpan(t *testing.T) {
	for _, c := range []struct {
		ms   int64
		want string
	}{
		{-1, "never"},
		{0, "0 ms"},
		{9999, "10.0 s"},
		{10_000, "10 s"},
		{119_999, "119 s"},
		{120_000, "2 min"},
		{2*3600_000 - 1, "119 min 59 s"},
		{2 * 3600_000, "2 h"},
		{48 * 3600_000, "2 d"},
	} {
		if got := span(c.ms); got != c.want {
			t.Errorf("span(%d) = %q, want %q", c.ms, got, c.want)
		}
	}
}

func TestLinesBreakAtTheWidth(t *testing.T) {
	p := newPage(40)
	p.line("  why  ", strings.Repeat("four ", 20)+strings.Repeat("x", 60))
	for i, line := range strings.Split(strings.TrimSuffix(p.out.String(), "\n"), "\n") {
		if len(line) > 40 && !strings.Contains(line, "xxx") {
			t.Errorf("line %d has %d characters: %q", i, len(line), line)
		}
		if i > 0 && !strings.HasPrefix(line, strings.Repeat(" ", 7)) {
			t.Errorf("line %d is not indented: %q", i, line)
		}
	}
}

// FuzzStatus checks that no snapshot can crash the formatting.
func FuzzStatus(f *testing.F) {
	files, err := filepath.Glob("testdata/*.json")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b, 80)
	}
	f.Fuzz(func(t *testing.T, b []byte, width int) {
		var snap status.Snapshot
		if json.Unmarshal(b, &snap) != nil {
			return
		}
		wantHarmless(t, Status(snap, night, width%500))
		wantHarmless(t, Summary(snap, night, width%500))
		wantHarmless(t, Fence(snap, width%500))
	})
}

// TestEqualPriorities: whoever wrote the same priority into both files learns what that means.
func TestEqualPriorities(t *testing.T) {
	s := status.Snapshot{
		Node: "lb01", Claims: []status.Claim{{Name: "VI_1", State: "MASTER", Phase: status.Held, Priority: 100}},
		Peers: []status.Peer{{Name: "lb02", Heard: true, Claims: []arbiter.ClaimReport{{Claim: "VI_1", Priority: 100}}}, {Name: "w1", Heard: true, Witness: true}},
	}
	if got := Status(s, time.Time{}, 200); !strings.Contains(got, "priority 100 (the same as lb02, so neither preempts the other)") {
		t.Error(got)
	}
}

// TestReasonIsToldOnce: the line that says that nobody holds a claim has the reason and the next command.
func TestReasonIsToldOnce(t *testing.T) {
	standby := health.Problem{Kind: health.Standby, Level: health.Degraded, Member: "lb01", Text: "it is in standby", Next: "solovip standby off"}
	down := health.Problem{
		Kind: health.NoHolder, Level: health.Down, Claim: "VI_1", Text: "no node is known to hold the VIP",
		Next: "solovip standby off",
	}.Because(standby)
	other := standby
	other.Member = "lb02"
	const want = "DOWN: VI_1: no node is known to hold the VIP, because lb01 is in standby\n  next  solovip standby off\n" +
		"DEGRADED: lb02 is in standby\n  next  on lb02: solovip standby off\n"
	if got := Verdict(status.Judgement{Verdict: health.Down, Problems: []health.Problem{down, standby, other}}, "lb01", 200); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}

// Among a hundred claims the ones that are different can be found, and every name is there.
func TestManyClaims(t *testing.T) {
	snap := load(t, "testdata/lease-holder.json")
	usual, said := snap.Claims[0], snap.Peers[0].Claims[0]
	usual.Instances, snap.Claims, snap.Peers[0].Claims = nil, nil, nil
	for i := range 100 {
		c, r := usual, said
		c.Name, c.Token, c.SinceMS = fmt.Sprintf("VI_%02d", i), arbiter.Token(i+1), int64(i)*1000
		r.Claim, r.Token = c.Name, c.Token
		switch i {
		case 40:
			c.Conflicts = []status.Conflict{{Station: "02:00:00:00:00:09", Address: "10.0.0.140", Count: 1}}
		case 70, 71:
			c.Phase, c.State, c.Holder, c.HolderBy, c.Why = status.Idle, "BACKUP", snap.Peers[0].Name, "mesh", "another node holds it"
			r.State, r.Holds = "MASTER", true
		}
		snap.Claims, snap.Peers[0].Claims = append(snap.Claims, c), append(snap.Peers[0].Claims, r)
	}
	golden.File(t, "testdata/many.status", Status(snap, night, 80))
	golden.File(t, "testdata/many.summary", Summary(snap, night, 80))
	golden.File(t, "testdata/many.fence", Fence(snap, 80))
}

// The witness prints this in a table of its own, and the reason comes from another host.
func TestReportedIsOneLine(t *testing.T) {
	if got := Reported(arbiter.ClaimReport{Claim: "web", Barred: "one\ntwo\t\x1b[2J"}); strings.ContainsFunc(got, unicode.IsControl) {
		t.Errorf("got %q", got)
	}
}
