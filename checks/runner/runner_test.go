package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/lvs"
)

// limit is the timeout for expected events, long enough for a busy machine.
const limit = 20 * time.Second

// run runs a runner until the test ends.
func run(t *testing.T, cfg Config) *Runner {
	t.Helper()
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	r, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return r
}

// wait takes results until the check has the wanted state, and returns that result.
func wait(t *testing.T, r *Runner, id lvs.CheckID, up bool) lvs.Result {
	t.Helper()
	deadline := time.After(limit)
	for {
		select {
		case results := <-r.Results():
			for _, result := range results {
				if result.Check == id && result.Up == up {
					return result
				}
			}
		case <-deadline:
			t.Fatalf("check %s is not up: %v after %v", id, up, limit)
		}
	}
}

// server accepts connections and counts them. It can be closed and opened again.
type server struct {
	t      *testing.T
	l      net.Listener
	addr   netip.AddrPort
	opened atomic.Int64 // number of connections
}

func serve(t *testing.T) *server {
	t.Helper()
	s := &server{t: t, addr: port.Hold(t, "127.0.0.1")}
	s.open()
	t.Cleanup(func() { _ = s.l.Close() })
	return s
}

func (s *server) open() {
	s.t.Helper()
	l, err := net.Listen("tcp", s.addr.String())
	if err != nil {
		s.t.Fatal(err)
	}
	s.l = l
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s.opened.Add(1)
			_ = conn.Close()
		}
	}()
}

// drain waits until the connections that have arrived are counted. It adds one of its own, which is accepted after them.
func (s *server) drain() {
	s.t.Helper()
	conn, err := net.Dial("tcp", s.addr.String())
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	_, _ = io.ReadAll(conn) // until the server closes it
}

func tcp(target netip.AddrPort) virtual.Checker {
	return virtual.Checker{Check: virtual.TCPCheck{}, Target: target, Interval: 20 * time.Millisecond, Timeout: 5 * time.Second}
}

func TestUpAndDown(t *testing.T) {
	s := serve(t)
	r := run(t, Config{})
	r.Add("a", tcp(s.addr))
	wait(t, r, "a", true)
	_ = s.l.Close()
	for deadline := time.Now().Add(limit); ; {
		got := wait(t, r, "a", false)
		if strings.Contains(got.Why, "connection refused") {
			break
		}
		if time.Now().After(deadline) { // a connection in progress may be reset
			t.Fatalf("%+v", got)
		}
	}
	s.open()
	wait(t, r, "a", true)
}

// TestReload: adding, replacing and removing checks does not affect other checks.
func TestReload(t *testing.T) {
	kept, other := serve(t), serve(t)
	r := run(t, Config{})
	r.Add("kept", tcp(kept.addr))
	wait(t, r, "kept", true)
	for i := range 50 {
		before := kept.opened.Load()
		r.Add("other", tcp(other.addr))
		if i%2 == 0 {
			wait(t, r, "other", true)
			r.Remove("other")
		}
		for deadline := time.Now().Add(limit); kept.opened.Load() == before; {
			if time.Now().After(deadline) {
				t.Fatal("the other check is made no more")
			}
			wait(t, r, "kept", true)
		}
	}
	r.Remove("other")
	wait(t, r, "kept", true) // after this result the removal has been processed
	other.drain()
	after := other.opened.Load()
	for range 5 {
		wait(t, r, "kept", true)
	}
	if got := other.opened.Load(); got > after+1 { // one attempt may have been in progress
		t.Errorf("%d attempts of a check that was removed", got-after)
	}
}

// TestCannotBeMade: a check that cannot be run is down, and its result says why.
func TestCannotBeMade(t *testing.T) {
	r := run(t, Config{})
	r.Add("bad", virtual.Checker{Check: virtual.HTTPCheck{URLs: []virtual.URL{{Path: "/", Regex: &virtual.Regex{Source: "("}}}}})
	if got := wait(t, r, "bad", false); !strings.Contains(got.Why, "missing closing") {
		t.Errorf("%+v", got)
	}
}

// TestWaits: an attempt without an answer ends at connect_timeout, and the first attempt has
// a random delay of up to warmup.
func TestWaits(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0") // nobody accepts connections
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	well := serve(t)
	r := run(t, Config{})
	late := tcp(well.addr)
	late.Warmup = 1000 * time.Hour
	r.Add("late", late)
	page := tcp(netip.MustParseAddrPort(silent.Addr().String()))
	page.Check, page.Timeout = virtual.HTTPCheck{URLs: []virtual.URL{{Path: "/"}}}, 30*time.Millisecond
	begun := time.Now()
	r.Add("silent", page)
	wait(t, r, "silent", false)
	if took := time.Since(begun); took < 30*time.Millisecond || took > 4*time.Second {
		t.Errorf("an attempt of 30 ms took %v", took)
	}
	if n := well.opened.Load(); n > 0 {
		t.Errorf("a check that warms up for weeks was made %d times", n)
	}
}

// TestLatestResultCounts: a slow reader gets only the latest result of each check.
func TestLatestResultCounts(t *testing.T) {
	r, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	r.report(lvs.Result{Check: "b", Up: true})
	r.report(lvs.Result{Check: "a", Up: true, Adjust: lvs.Adjust{Kind: lvs.Set, Value: 3}})
	r.report(lvs.Result{Check: "a", Up: false})
	r.report(lvs.Result{Check: "a", Up: true})
	r.report(lvs.Result{Check: "a", Unknown: true, Why: "no such program"}) // what was found before still counts
	want := "[{b true false {0 0} } {a true false {1 3} }]"
	if got := fmt.Sprint(r.pending); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestLogAllFailures: each failure is logged until the server is down, the retries as well.
func TestLogAllFailures(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	s := serve(t)
	r := run(t, Config{Log: slog.New(slog.NewTextHandler(file, nil))})
	c := tcp(s.addr)
	c.LogAllFailures, c.Retry = true, 3
	r.Add("a", c)
	wait(t, r, "a", true)
	_ = s.l.Close()
	for range 4 {
		wait(t, r, "a", false)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(text), "connection refused"); n != 4 {
		t.Errorf("%d lines:\n%s", n, text)
	}
}

// TestUnmadeCheckIsLoggedOnce: a check whose program does not exist is no failure, and the log says so once.
func TestUnmadeCheckIsLoggedOnce(t *testing.T) {
	var log await.Log
	r := run(t, Config{Log: log.Logger()})
	r.Add("gone", virtual.Checker{Interval: time.Millisecond, Check: virtual.MiscCheck{Command: reading.Command{Args: []string{"/no/such/program"}}, Timeout: time.Minute}})
	for range 3 {
		for _, result := range <-r.Results() {
			if !result.Unknown || result.Up || !strings.Contains(result.Why, "no such file") {
				t.Errorf("%+v", result)
			}
		}
	}
	if n := strings.Count(log.String(), "a health check cannot be run"); n != 1 {
		t.Errorf("%d lines:\n%s", n, log.String())
	}
}

// TestStuckScriptDelaysNobody: scripts that hang fill their queue until their timeout. Network checks
// continue meanwhile, and the waiting scripts run afterwards.
func TestStuckScriptDelaysNobody(t *testing.T) {
	s := serve(t)
	r := run(t, Config{Scripts: 2})
	script := func(line string, timeout time.Duration) virtual.Checker {
		return virtual.Checker{Interval: time.Hour, Check: virtual.MiscCheck{
			Command: reading.Command{Text: line, Args: []string{"/bin/sh", "-c", line}}, Timeout: timeout,
		}}
	}
	// They are due at the same time, so they run in the order of their IDs.
	r.Add("stuck 1", script("exec sleep 1000", time.Second))
	r.Add("stuck 2", script("exec sleep 1000", time.Second))
	r.Add("well", script("exit 0", time.Minute))
	r.Add("tcp", tcp(s.addr))
	down := map[lvs.CheckID]bool{}
	upBefore := 0 // results of the network check while the scripts hang
	for deadline := time.After(limit); ; {
		select {
		case results := <-r.Results():
			for _, result := range results {
				switch {
				case !result.Up:
					down[result.Check] = true
				case result.Check == "tcp" && len(down) == 0:
					upBefore++
				}
				if result.Check == "well" {
					if upBefore < 2 || len(down) == 0 || down["tcp"] || down["well"] {
						t.Errorf("%d results of the network while scripts hang; down: %v", upBefore, down)
					}
					return
				}
			}
		case <-deadline:
			t.Fatalf("the script behind does not run; down: %v", down)
		}
	}
}

// TestRemovedScriptEnds: if a check is removed, its running program is killed.
func TestRemovedScriptEnds(t *testing.T) {
	r := run(t, Config{})
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	line := "exec sleep 1000 >" + pipe
	r.Add("long", virtual.Checker{Interval: time.Hour, Check: virtual.MiscCheck{
		Command: reading.Command{Text: line, Args: []string{"/bin/sh", "-c", line}}, Timeout: time.Hour,
	}})
	file, err := os.Open(pipe) // blocks until the program has opened it
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	r.Remove("long")
	ended := make(chan error, 1)
	go func() {
		_, err := file.Read(make([]byte, 1))
		ended <- err
	}()
	select {
	case err := <-ended:
		if !errors.Is(err, io.EOF) {
			t.Error(err)
		}
	case <-time.After(limit):
		t.Error("it runs on")
	}
}

// TestBFDCheck: BFD_CHECK uses the session that it names.
func TestBFDCheck(t *testing.T) {
	r := run(t, Config{Sessions: func(ctx context.Context, name string, report func(probe.Outcome)) {
		report(probe.Outcome{OK: name == "router", Why: name})
		<-ctx.Done()
	}})
	r.Add("bfd", virtual.Checker{Check: virtual.BFDCheck{Name: "router"}})
	wait(t, r, "bfd", true)
}

// TestWatched: a check without attempts reports its state when it is added and after each
// change, but not after it was removed.
func TestWatched(t *testing.T) {
	r := run(t, Config{})
	path := filepath.Join(t.TempDir(), "weight")
	put := func(text string) {
		t.Helper()
		if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
	}
	put("-5")
	r.Add("file", virtual.Checker{Check: virtual.FileCheck{File: reading.TrackFile{Path: path}, Weight: 2}})
	for _, row := range []struct {
		text string
		want int
	}{{"", -10}, {"7", 14}, {"0", 0}} {
		if row.text != "" {
			put(row.text)
		}
		if got := wait(t, r, "file", true); got.Adjust != (lvs.Adjust{Kind: lvs.Add, Value: row.want}) {
			t.Errorf("%q: %+v", row.text, got)
		}
	}
	r.Remove("file")
	s := serve(t)
	r.Add("tcp", tcp(s.addr))
	wait(t, r, "tcp", true) // after this result the removal has been processed
	put("9")
	for range 3 {
		select {
		case results := <-r.Results():
			for _, result := range results {
				if result.Check == "file" {
					t.Errorf("after it was removed: %+v", result)
				}
			}
		case <-time.After(limit):
			t.Fatal("no results")
		}
	}
}
