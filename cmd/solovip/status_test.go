package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// serve runs a control socket that answers with the snapshot, and returns its run directory.
func serve(t *testing.T, snap *atomic.Pointer[status.Snapshot]) (dir string, stop func()) {
	t.Helper()
	dir = t.TempDir()
	return dir, serveIn(t, dir, snap)
}

func serveIn(t *testing.T, dir string, snap *atomic.Pointer[status.Snapshot]) (stop func()) {
	t.Helper()
	return serveAs(t, dir, control.Server{Snapshot: func() status.Snapshot { return *snap.Load() }})
}

func serveAs(t *testing.T, dir string, s control.Server) (stop func()) {
	t.Helper()
	l, err := control.Listen(dir)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, l) }()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(stop)
	return stop
}

func lease(problems ...health.Problem) *atomic.Pointer[status.Snapshot] {
	var p atomic.Pointer[status.Snapshot]
	snap := status.Snapshot{
		Node: "lb01", Mode: "lease", ModeInWords: "by lease",
		Peers: []status.Peer{},
		Claims: []status.Claim{{
			Name: "VI_1", State: "MASTER", Phase: "held", Holder: "lb01", RemainingMS: 2400,
			Permission: "leased by the witness", WitnessLost: "it stays", PeersLost: "it stays too",
			Instances: []status.Instance{{Name: "VI_1", State: "MASTER", VRID: 51}},
		}},
	}
	snap.Judge(problems, "because")
	p.Store(&snap)
	return &p
}

func TestStatusSaysWhoHolds(t *testing.T) {
	dir, _ := serve(t, lease())
	code, out, errOut := solovip(t, "status", "--run-dir", dir)
	if code != 0 || errOut != "" || !strings.HasPrefix(out, "OK: because\n\nVI_1: held by lb01, this node, since ") {
		t.Errorf("exit code %d, stderr %q, stdout:\n%s", code, errOut, out)
	}
}

// TestExitCodes: monitoring systems and scripts rely on them.
func TestExitCodes(t *testing.T) {
	for verdict, want := range map[health.Verdict]struct {
		code  int
		first string
	}{
		health.OK:         {0, "OK: because\n"},
		health.Degraded:   {3, "DEGRADED: lb02: a fault\n  next  on lb02: a command\n"},
		health.Unsafe:     {4, "UNSAFE: lb02: a fault\n"},
		health.Down:       {5, "DOWN: lb02: a fault\n"},
		health.TwoHolders: {6, "TWO HOLDERS: lb02: a fault\n"},
	} {
		dir, _ := serve(t, lease(health.Problem{Level: verdict, Member: "lb02", Text: "a fault", Next: "a command"}))
		for _, command := range []string{"status", "fence status"} {
			args := append(strings.Fields(command), "--run-dir", dir)
			code, out, errOut := solovip(t, args...)
			if code != want.code || errOut != "" || !strings.HasPrefix(out, want.first) {
				t.Errorf("%s, %v: exit code %d, want %d; stderr %q, stdout:\n%s", command, verdict, code, want.code, errOut, out)
			}
			code, out, _ = solovip(t, append(args, "--json")...)
			if code != want.code || !strings.Contains(out, fmt.Sprintf("%q: %q", "verdict", verdict.String())) {
				t.Errorf("%s --json, %v: exit code %d, want %d; stdout:\n%s", command, verdict, code, want.code, out)
			}
		}
	}
}

// TestProbes: a kubelet starts a container anew when its probe fails. That must not happen to all of them because one host is down.
func TestProbes(t *testing.T) {
	able, unable := lease(health.Problem{Level: health.Down, Member: "lb02", Text: "a fault"}), lease()
	s := *unable.Load()
	s.Claims[0].Next = []status.Candidate{{Name: "lb01", Barred: "eth0 is down"}}
	blocked := lease()
	blocked.Load().Claims[0].Next = []status.Candidate{{Name: "lb01", Blocked: "the witness is unreachable", BlockedCode: arbiter.ReasonPermission}}
	blocked.Load().Peers = nil
	needed := lease()
	needed.Load().Claims[0].Next, needed.Load().Peers = blocked.Load().Claims[0].Next, []status.Peer{{Name: "lb03"}}
	orphaned := lease()
	orphaned.Load().Claims[0].Holder, orphaned.Load().Claims[0].Next, orphaned.Load().Peers = "", blocked.Load().Claims[0].Next, needed.Load().Peers
	for _, c := range []struct {
		snap *atomic.Pointer[status.Snapshot]
		flag string
		code int
		err  string
	}{
		{able, "--alive", 0, ""},
		{able, "--ready", 0, ""},
		{unable, "--alive", 0, ""},
		{needed, "--ready", 0, ""},
		{orphaned, "--ready", 1, "solovip: this node could not take VI_1 over: the witness is unreachable\n"},
		{blocked, "--ready", 1, "solovip: this node could not take VI_1 over: the witness is unreachable\n"},
		{unable, "--ready", 1, "solovip: this node could not take VI_1 over: eth0 is down\n"},
	} {
		dir, stop := serve(t, c.snap)
		if code, out, errOut := solovip(t, "status", c.flag, "--run-dir", dir); code != c.code || out != "" || errOut != c.err {
			t.Errorf("%s: exit code %d, want %d; stdout %q, stderr %q", c.flag, code, c.code, out, errOut)
		}
		stop()
		if code, _, _ := solovip(t, "status", c.flag, "--run-dir", dir); code != exitFailed {
			t.Errorf("%s without a node: exit code %d", c.flag, code)
		}
	}
}

func TestJSONIsTheSnapshot(t *testing.T) {
	snap := lease(health.Problem{Level: health.Degraded, Text: "a fault"})
	dir, _ := serve(t, snap)
	for _, command := range []string{"status", "fence status"} {
		_, out, _ := solovip(t, append(strings.Fields(command), "--json", "--run-dir", dir)...)
		var got status.Snapshot
		if err := json.Unmarshal([]byte(out), &got); err != nil {
			t.Fatalf("%s: %v in\n%s", command, err, out)
		}
		if diff := cmp.Diff(*snap.Load(), got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", command, diff)
		}
	}
}

func TestNoDaemon(t *testing.T) {
	dir := t.TempDir()
	for _, command := range []string{"status", "status --json", "status --watch", "fence status", "fence status --watch"} {
		code, out, errOut := solovip(t, append(strings.Fields(command), "--run-dir", dir)...)
		if code != exitFailed || out != "" || !strings.HasPrefix(errOut, "solovip: no solovip is running with run directory "+dir) {
			t.Errorf("%s: exit code %d, want %d; stdout %q, stderr %q", command, code, exitFailed, out, errOut)
		}
	}
}

// A watch into a pipe appends its output, and an interrupt ends it without an error.
func TestWatchAppendsWhenPiped(t *testing.T) {
	for _, c := range []struct{ name, flags, before, after string }{
		{"text", "--watch", "held by lb01", "held by lb02"},
		{"json", "--watch --json", `"holder":"lb01"`, `"holder":"lb02"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			snap := lease()
			dir, _ := serve(t, snap)
			cmd := child(t, "solovip", append([]string{"status", "--run-dir", dir}, strings.Fields(c.flags)...)...)
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			lines := bufio.NewScanner(out)
			until(t, lines, c.before)
			next := *snap.Load()
			next.Claims = append([]status.Claim{}, next.Claims...)
			next.Claims[0].Phase, next.Claims[0].Holder = "idle", "lb02"
			snap.Store(&next)
			until(t, lines, c.after)
			if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
				t.Fatal(err)
			}
			for lines.Scan() { // the remaining lines
				if strings.Contains(lines.Text(), "\x1b") {
					t.Errorf("a pipe got terminal commands: %q", lines.Text())
				}
			}
			if err := cmd.Wait(); err != nil {
				t.Errorf("after an interrupt: %v, want exit code 0", err)
			}
		})
	}
}

func until(t *testing.T, lines *bufio.Scanner, want string) {
	t.Helper()
	for lines.Scan() {
		if strings.Contains(lines.Text(), want) {
			return
		}
	}
	t.Fatalf("the output ended before %q: %v", want, lines.Err())
}

// A watch on a terminal redraws in place, and continues when the daemon restarts.
func TestWatchOnATerminal(t *testing.T) {
	snap := lease()
	dir, stop := serve(t, snap)
	terminal, name := openTerminal(t, 100)
	cmd := child(t, "solovip", "status", "--watch", "--run-dir", dir)
	tty, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = tty, tty
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = tty.Close() // the child has its own copy
	seen := &reader{t: t, r: terminal}
	seen.until("\x1b[2J\x1b[H")
	seen.until("\x1b[1;32mOK:\x1b[0m")
	seen.until("held by lb01")
	seen.until("\x1b[J")
	stop()
	seen.until("has exited or has stopped answering")
	serveIn(t, dir, snap)
	seen.until("held by lb01")
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("after an interrupt: %v, want exit code 0", err)
	}
}

// reader reads the output on a terminal.
type reader struct {
	t    *testing.T
	r    *os.File
	text string
}

func (r *reader) until(want string) {
	r.t.Helper()
	if err := r.r.SetReadDeadline(time.Now().Add(deadline)); err != nil {
		r.t.Fatal(err)
	}
	b := make([]byte, 4096)
	for {
		if _, after, ok := strings.Cut(r.text, want); ok {
			r.text = after
			return
		}
		n, err := r.r.Read(b)
		r.text += string(b[:n])
		if err != nil && !errors.Is(err, io.EOF) {
			r.t.Fatalf("waiting for %q: %v; on the terminal:\n%q", want, err, r.text)
		}
	}
}

// openTerminal creates a terminal with that many columns. It returns its other end and its name.
func openTerminal(t *testing.T, columns uint16) (f *os.File, name string) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	f = os.NewFile(uintptr(fd), "ptmx")
	t.Cleanup(func() { _ = f.Close() })
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 25, Col: columns}); err != nil {
		t.Fatal(err)
	}
	return f, fmt.Sprintf("/dev/pts/%d", n)
}

func streamOf(t *testing.T, f *os.File) string {
	t.Helper()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	st := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("%d:%d", st.Dev, st.Ino)
}
