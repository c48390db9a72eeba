package eventlog

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// site has three members with real meshes on loopback.
type site struct {
	t       *testing.T
	port    uint16
	largest atomic.Int64 // message
}

func newSite(t *testing.T) *site {
	t.Helper()
	return &site{t: t, port: port.HoldForMesh(t)}
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// measured notes the sizes of messages.
type measured struct {
	*mesh.Mesh
	site *site
}

func (m measured) SendReliable(to string, text []byte) error {
	m.site.largest.Store(max(m.site.largest.Load(), int64(len(text))))
	return m.Mesh.SendReliable(to, text)
}

// start runs the member a, b or c until stop is called.
func (s *site) start(l *Log) (stop func()) {
	s.t.Helper()
	cfg := mesh.Config{Name: l.self, Cluster: "edge", Insecure: true, Logger: quiet(), Deliver: func(mesh.Event) {}}
	for _, name := range []string{"a", "b", "c"} {
		addr := netip.AddrFrom4([4]byte{127, 0, 72, name[0]})
		if name == l.self {
			cfg.Bind = netip.AddrPortFrom(addr, s.port)
		} else {
			cfg.Peers = append(cfg.Peers, mesh.Peer{Name: name, Addr: addr})
		}
	}
	m, err := mesh.New(cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { l.Run(ctx) })
	running.Go(func() {
		if err := l.RunMesh(ctx, measured{m, s}); err != nil {
			s.t.Error(err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
		l.Flush()
	}
	s.t.Cleanup(stop)
	return stop
}

// story waits until the reader has all entries of the authors, and returns its history.
func (s *site) story(reader *Log, authors ...*Log) []status.Event {
	s.t.Helper()
	for _, author := range authors {
		author.mu.Lock()
		head := []timeline.Head{{Run: author.run, Seq: author.seq}}
		author.mu.Unlock()
		await.That(s.t, reader.self+" has the entries of "+author.self, func() bool {
			reader.mu.Lock()
			defer reader.mu.Unlock()
			return await.Seen(s.t, len(reader.heads.Missing(head))) == 0
		})
	}
	reader.Flush()
	story, damaged, err := Read(reader.stateDir)
	if err != nil || len(damaged) > 0 {
		s.t.Fatal(err, damaged)
	}
	return story
}

func (l *Log) tell(what status.What, claim, why string) { l.tellAt(time.Time{}, what, claim, why) }

// tellAt records an entry with the given time. A zero time leaves it to the log's own clock.
func (l *Log) tellAt(at time.Time, what status.What, claim, why string) {
	e := timeline.New(what, l.self, why)
	e.Time = at
	e.Claim = claim
	l.Note(e)
}

// The third member gets the entries of one that has left, and a member with an empty disk gets its own back.
func TestAThousandMovesReachEverybody(t *testing.T) {
	s := newSite(t)
	a, b, c := New("a", t.TempDir(), quiet()), New("b", t.TempDir(), quiet()), New("c", t.TempDir(), quiet())
	stopA := s.start(a)
	s.start(b)
	for i := range 1020 {
		// The clocks of two logs can differ by up to a millisecond even on one host, so the test dates both entries of a move itself.
		now := time.Now()
		a.tellAt(now, status.Released, fmt.Sprint("VI_", i), "an operator requested a handover")
		b.tellAt(now.Add(time.Millisecond), status.Holds, fmt.Sprint("VI_", i), "")
	}
	s.story(b, a)
	stopA()
	for _, late := range []*Log{c, New("a", t.TempDir(), quiet())} {
		s.start(late)
		moves := slices.DeleteFunc(s.story(late, a, b), func(e status.Event) bool { return e.What != status.Holds || e.Former != "a" })
		if len(moves) != 1020 {
			t.Errorf("%s tells of %d moves", late.self, len(moves))
		}
	}
}

func TestAFullHistoryComesInPieces(t *testing.T) {
	load.Take(t, load.BootedHosts) // it parses 15 MiB of JSON, which takes too long under the race detector
	s := newSite(t)
	before := New("a", t.TempDir(), quiet())
	const written = 12_000
	for i := range written {
		before.tell(status.Command, "", fmt.Sprint(i, " ", strings.Repeat("x", 1000)))
	}
	had := s.story(before)
	if len(had) == written || len(had) < written/2 {
		t.Fatalf("the files have %d of %d entries", len(had), written)
	}
	b := New("b", t.TempDir(), quiet())
	s.start(New("a", before.stateDir, quiet()))
	s.start(b)
	got := s.story(b, before)
	if len(got) < written/2 || got[len(got)-1].Why != had[len(had)-1].Why {
		t.Errorf("b has %d of %d events", len(got), len(had))
	}
	if size := s.largest.Load(); size > 64<<10 {
		t.Errorf("a message has %d bytes", size)
	}
}

// a is three years behind, and is corrected in the middle of an outage. b is an hour ahead.
func TestWrongClocks(t *testing.T) {
	s := newSite(t)
	a, b := New("a", t.TempDir(), quiet()), New("b", t.TempDir(), quiet())
	var behind atomic.Int64
	behind.Store(int64(3 * 365 * 24 * time.Hour))
	a.wall = func() time.Time { return time.Now().Round(0).Add(-time.Duration(behind.Load())) }
	b.wall = func() time.Time { return time.Now().Round(0).Add(time.Hour) }
	ago := func(l *Log, d time.Duration, what status.What) {
		e := timeline.New(what, l.self, "x")
		e.Claim = "web"
		e.Time = l.now().Add(-d)
		l.Note(e)
	}
	s.start(a)
	s.start(b)
	ago(a, 20*time.Minute, status.Holds)
	ago(a, 10*time.Minute, status.Fails)
	s.story(b, a)
	behind.Store(0)
	ago(a, 2*time.Minute, status.Released)
	ago(b, time.Minute, status.Holds)
	for _, reader := range []*Log{a, b} {
		story := s.story(reader, a, b)
		var order []status.What
		for _, e := range story {
			order = append(order, e.What)
		}
		if !slices.Equal(order, []status.What{status.Holds, status.Fails, status.Released, status.Holds, status.ClockSet}) {
			t.Fatalf("%s: %v", reader.self, order)
		}
		outage := time.Duration(story[3].OutageMS) * time.Millisecond
		if outage.Round(time.Minute) != 9*time.Minute {
			t.Errorf("%s tells of an outage of %v", reader.self, outage)
		}
	}
}

func TestADamagedLineIsNamedAndSkipped(t *testing.T) {
	l := New("a", t.TempDir(), quiet())
	l.tell(status.Started, "", "")
	l.Flush()
	if err := os.Truncate(Path(l.stateDir), 30); err != nil {
		t.Fatal(err)
	}
	l.tell(status.Reloaded, "", "")
	l.Flush()
	story, damaged, err := Read(l.stateDir)
	if err != nil || len(story) != 1 || len(damaged) != 1 || !strings.Contains(damaged[0], "cluster.jsonl:1:") {
		t.Error(story, damaged, err)
	}
}
