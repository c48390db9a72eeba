package speaker

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/checks/bfd"
	"github.com/solovip/solovip/internal/testing/load"
)

// fast is the configuration of a test session, which loses a silent neighbour after 500 ms.
var fast = bfd.Config{MinTx: 100 * time.Millisecond, MinRx: 100 * time.Millisecond, IdleTx: time.Second, Multiplier: 5}

// inNetwork moves the test's thread into its own network namespace, where nobody else uses BFD's ports. The
// thread ends with the test.
func inNetwork(t *testing.T, commands ...string) {
	t.Helper()
	runtime.LockOSThread() // never unlocked: no other test may use the thread
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		without(t, "network namespace: "+err.Error())
	}
	for _, args := range append([]string{"link set lo up"}, commands...) {
		if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
			without(t, "ip "+args+": "+string(out))
		}
	}
}

// without skips the test, or fails it in CI.
func without(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal(why)
	}
	t.Skip(why)
}

// follow runs a session until the test or end ends it, and returns the reported states. It opens the sockets
// here, in the network of the test's thread, because the session's own goroutine runs on another one.
func follow(t *testing.T, s *Speaker, cfg Config) (told <-chan State, end func()) {
	t.Helper()
	cfg.Port, cfg.TTL = Port, 255
	ctx, cancel := context.WithCancel(t.Context())
	out := make(chan State, 100)
	var running sync.WaitGroup
	one := s.add(cfg)
	s.tick(one)
	running.Go(func() { s.carry(ctx, one, func(is State) { out <- is }) })
	end = func() { cancel(); running.Wait() }
	t.Cleanup(end)
	return out, end
}

// await waits until a session reports that it is up, or is not. It returns the state and when it was reported.
func await(t *testing.T, told <-chan State, up bool) (State, time.Time) {
	t.Helper()
	limit := time.After(10 * time.Second)
	for {
		select {
		case is := <-told:
			if is.Up == up {
				return is, time.Now()
			}
		case <-limit:
			t.Fatalf("not up=%v after 10 s", up)
		}
	}
}

// TestTwoEnds: two sides come up over real sockets of both families. When one side ends the session it says so,
// and the other one need not wait for the detection time.
func TestTwoEnds(t *testing.T) {
	load.Take(t, load.Exclusive)
	inNetwork(t, "address add 2001:db8::1/128 dev lo nodad", "address add 2001:db8::2/128 dev lo nodad")
	for _, ends := range [][2]string{{"127.0.0.1", "127.0.0.2"}, {"2001:db8::1", "2001:db8::2"}} {
		a, b := netip.MustParseAddr(ends[0]), netip.MustParseAddr(ends[1])
		slow := fast
		slow.Multiplier = 200 // 20 s
		s := New(slog.New(slog.DiscardHandler))
		one, end := follow(t, s, Config{Name: "one", Session: slow, Source: a, Neighbor: b, LeastTTL: 255})
		two, _ := follow(t, s, Config{Name: "two", Session: slow, Source: b, Neighbor: a, LeastTTL: 255})
		await(t, one, true)
		await(t, two, true)
		end()
		await(t, two, false)
		if all := s.Sessions(); len(all) != 1 || all[0].Name != "two" || all[0].State.Up {
			t.Errorf("%+v", all)
		}
	}
}

// TestEndUnderTraffic: a session ends at once, whatever is arriving.
func TestEndUnderTraffic(t *testing.T) {
	load.Take(t, load.Exclusive)
	inNetwork(t)
	a, b := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")
	busy := bfd.Config{MinTx: 50 * time.Microsecond, MinRx: 50 * time.Microsecond, IdleTx: time.Second, Multiplier: 255}
	for range 30 {
		s := New(slog.New(slog.DiscardHandler))
		one, endOne := follow(t, s, Config{Name: "one", Session: busy, Source: a, Neighbor: b, LeastTTL: 255})
		_, endTwo := follow(t, s, Config{Name: "two", Session: busy, Source: b, Neighbor: a, LeastTTL: 255})
		await(t, one, true)
		endOne()
		endTwo()
	}
}

// TestTooFar: packets that have passed more hops than max_hops allows are dropped (RFC 5881 section 5), and the
// status says so.
func TestTooFar(t *testing.T) {
	load.Take(t, load.Exclusive)
	inNetwork(t)
	a, b := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")
	s := New(slog.New(slog.DiscardHandler))
	one, _ := follow(t, s, Config{Name: "one", Session: fast, Source: a, Neighbor: b, LeastTTL: 256})
	follow(t, s, Config{Name: "two", Session: fast, Source: b, Neighbor: a, LeastTTL: 255})
	for is := range one {
		if is.Up {
			t.Fatal("it is up")
		}
		if !is.New { // the time to come up first is over
			if !strings.Contains(is.Why, "max_hops") {
				t.Errorf("%+v", is)
			}
			return
		}
	}
}

// TestKeepalived: a session with keepalived comes up on both sides. When keepalived falls silent, without a
// goodbye, that is noticed within the detection time.
func TestKeepalived(t *testing.T) {
	load.Take(t, load.Exclusive)
	program, err := exec.LookPath("keepalived")
	if err != nil {
		without(t, "keepalived is not installed")
	}
	inNetwork(t, "link add eth0 type veth peer name eth1", "address add 10.7.0.1/24 dev eth0", "link set eth0 up")
	dir := t.TempDir()
	file := filepath.Join(dir, "keepalived.conf")
	if err := os.WriteFile(file, []byte("bfd_instance us {\nneighbor_ip 10.7.0.1\nsource_ip 10.7.0.2\nmin_rx 100\nmin_tx 100\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	// It runs in the network of a process that waits until the other end of the cable exists.
	cmd := exec.Command("unshare", "-n", "sh", "-c", `until ip link set eth1 up 2>/dev/null; do :; done; ip address add 10.7.0.2/24 dev eth1; exec "$@"`, "sh",
		program, "--dont-fork", "--log-console", "--log-detail", "--use-file="+file, "--pid="+dir+"/p", "--bfd_pid="+dir+"/b", "--vrrp_pid="+dir+"/v", "--checkers_pid="+dir+"/c")
	var log strings.Builder
	cmd.Stdout, cmd.Stderr = &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill := sync.OnceFunc(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL); _ = cmd.Wait() })
	defer kill()
	if out, err := exec.Command("sh", "-c", "own=$(readlink /proc/self/ns/net); until [ \"$(readlink /proc/"+strconv.Itoa(cmd.Process.Pid)+"/ns/net)\" != \"$own\" ]; do :; done; ip link set eth1 netns "+strconv.Itoa(cmd.Process.Pid)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s := New(slog.New(slog.DiscardHandler))
	told, _ := follow(t, s, Config{Name: "them", Session: fast, Source: netip.MustParseAddr("10.7.0.1"), Neighbor: netip.MustParseAddr("10.7.0.2"), LeastTTL: 255})
	await(t, told, true)
	settle := time.NewTimer(time.Second) // polls are done, and packets arrive every 100 ms
	select {
	case is := <-told:
		t.Fatalf("it does not stay up: %+v", is)
	case <-settle.C:
	}
	killed := time.Now()
	kill()
	is, at := await(t, told, false)
	if took := at.Sub(killed); took >= 3*time.Second { // so long takes a session that has kept the slow timers of its start
		t.Errorf("noticed after %v: %+v", took, is)
	} else {
		t.Logf("noticed after %v", took)
	}
	if !strings.Contains(log.String(), "Entering Up state") {
		t.Errorf("keepalived was not up:\n%s", log.String())
	}
}
