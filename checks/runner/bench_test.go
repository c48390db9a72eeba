package runner

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/vmtest"
	"github.com/solovip/solovip/lvs"
)

// serverEnv turns the test binary into a server for benchmarks. checkerEnv turns it into a checker of the
// given number of addresses.
const (
	serverEnv  = "SOLOVIP_BENCH_SERVER"
	checkerEnv = "SOLOVIP_BENCH_CHECKER"
)

func TestMain(m *testing.M) {
	switch {
	case os.Getenv(serverEnv) != "":
		fmt.Println(acceptAll())
		os.Exit(1)
	case os.Getenv(checkerEnv) != "":
		fmt.Println(checkAll(os.Getenv(checkerEnv)))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// benchAddr returns the address of a real server.
func benchAddr(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 1, byte(i / 250), byte(i%250 + 1)}), benchPort)
}

const benchPort = 4096

// intervals are the times between two connections to the same address.
type intervals struct {
	mu   sync.Mutex // guards the fields below
	last map[[4]byte]time.Time
	all  []time.Duration
}

// acceptAll accepts connections to all addresses of this host with as little work as possible, because the checks are
// to be measured. For each line that it reads, it prints the number of connections since the last one, and the 99th
// percentile of the deviations from one second between two connections to the same address, in milliseconds.
func acceptAll() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	// Connections of the previous run may still be in TIME_WAIT.
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return err
	}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Port: benchPort}); err != nil {
		return err
	}
	if err := unix.Listen(fd, 4096); err != nil {
		return err
	}
	in := &intervals{last: make(map[[4]byte]time.Time)}
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			in.mu.Lock()
			all := in.all
			in.all = nil
			in.mu.Unlock()
			fmt.Println(len(all), percentile(all, 99))
		}
		os.Exit(0)
	}()
	for {
		conn, _, err := unix.Accept4(fd, unix.SOCK_CLOEXEC)
		if err != nil {
			return err
		}
		name, err := unix.Getsockname(conn)
		if err != nil {
			return err
		}
		_ = unix.Close(conn)
		now, addr := time.Now(), name.(*unix.SockaddrInet4).Addr
		in.mu.Lock()
		if last, there := in.last[addr]; there {
			in.all = append(in.all, (now.Sub(last) - time.Second).Abs())
		}
		in.last[addr] = now
		in.mu.Unlock()
	}
}

// checkAll checks the first addresses of the server every second, without end.
func checkAll(servers string) error {
	n, err := strconv.Atoi(servers)
	if err != nil {
		return err
	}
	r, err := New(Config{})
	if err != nil {
		return err
	}
	go func() {
		for range r.Results() { // the results have to be taken
		}
	}()
	for i := range n {
		r.Add(lvs.CheckID("TCP_CHECK "+benchAddr(i).String()), virtual.Checker{
			Check: virtual.TCPCheck{}, Target: benchAddr(i), Interval: time.Second, Warmup: time.Second, Timeout: 5 * time.Second,
		})
	}
	return r.Run(context.Background())
}

// child is a process of a benchmark.
type child struct {
	cmd *exec.Cmd
	in  io.Writer
	out *bufio.Scanner
}

// start starts a process that runs until the test ends.
func start(tb testing.TB, env, program string, args ...string) child {
	tb.Helper()
	c := child{cmd: exec.Command(program, args...)}
	c.cmd.Env = append(os.Environ(), env)
	in, err := c.cmd.StdinPipe()
	if err != nil {
		tb.Fatal(err)
	}
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		tb.Fatal(err)
	}
	c.in, c.out = in, bufio.NewScanner(out)
	if err := c.cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { c.stop() })
	return c
}

// stop ends the process, in order if possible.
func (c child) stop() {
	// A background job ignores SIGINT.
	_ = c.cmd.Process.Signal(unix.SIGTERM)
	_ = c.cmd.Wait() // ended by our signal
}

// figures are the results of a benchmark.
type figures struct {
	checks float64 // per second
	off    float64 // 99th percentile of the deviations from one second, in milliseconds
	cpu    float64 // in percent of one core
	memory float64 // resident, in MiB
}

// String formats the figures for people.
func (f figures) String() string {
	return fmt.Sprintf("%.0f checks a second, 99%% of the intervals at most %.1f ms off, %.1f %% of a processor, %.1f MiB", f.checks, f.off, f.cpu, f.memory)
}

// measure measures the checker for the duration d.
func measure(tb testing.TB, server child, checker int, d time.Duration) figures {
	tb.Helper()
	ask := func() (n int, off float64) {
		if _, err := io.WriteString(server.in, "\n"); err != nil || !server.out.Scan() {
			tb.Fatal("the server has ended: ", err)
		}
		if _, err := fmt.Sscan(server.out.Text(), &n, &off); err != nil {
			tb.Fatal(server.out.Text(), err)
		}
		return n, off
	}
	ask()
	cpu, at := processorTime(tb, checker), time.Now()
	<-time.After(d)
	n, off := ask()
	took := time.Since(at)
	return figures{
		checks: float64(n) / took.Seconds(), off: off,
		cpu: 100 * (processorTime(tb, checker) - cpu).Seconds() / took.Seconds(), memory: resident(tb, checker),
	}
}

// processorTime returns the CPU time of a process.
func processorTime(tb testing.TB, pid int) time.Duration {
	tb.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	if err != nil || len(files) == 0 {
		tb.Fatal("no process ", pid)
	}
	var sum time.Duration
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // the thread has exited meanwhile
		}
		var ns time.Duration
		if _, err := fmt.Sscan(string(text), &ns); err != nil {
			tb.Fatal(err)
		}
		sum += ns
	}
	return sum
}

// resident returns the resident memory of a process.
func resident(tb testing.TB, pid int) float64 {
	tb.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		tb.Fatal(err)
	}
	var all, pages int
	if _, err := fmt.Sscan(string(text), &all, &pages); err != nil {
		tb.Fatal(err)
	}
	return float64(pages*os.Getpagesize()) / (1 << 20)
}

// percentile returns a percentile of the durations in milliseconds, or 0 if there are none.
func percentile(all []time.Duration, p int) float64 {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return float64(all[(len(all)-1)*p/100].Microseconds()) / 1000
}

// BenchmarkTCPChecks runs ten thousand TCP_CHECKs per second for ten seconds. It prints the number of
// connections per second, the 99th percentile of the deviations from one second between two checks of the
// same real server, and the use of CPU time and memory.
func BenchmarkTCPChecks(b *testing.B) {
	server := start(b, serverEnv+"=1", os.Args[0])
	checker := start(b, checkerEnv+"=10000", os.Args[0])
	<-time.After(3 * time.Second)
	for b.Loop() {
		f := measure(b, server, checker.cmd.Process.Pid, 10*time.Second)
		b.ReportMetric(f.checks, "checks/s")
		b.ReportMetric(f.off, "off-p99-ms")
		b.ReportMetric(f.cpu, "cpu-%")
		b.ReportMetric(f.memory, "MiB")
	}
	b.ReportMetric(0, "ns/op")
}

// TestVMAsManyAsKeepalived measures keepalived and solovip under the same conditions, one after the other. It
// needs a virtual machine, because keepalived runs no checks without IPVS. That is slow, so there are fewer
// servers than in the benchmark.
func TestVMAsManyAsKeepalived(t *testing.T) {
	load.SearchOnly(t, load.Emulator)
	load.Take(t, load.Emulator)
	vmtest.Test(t, &machine, func(t *testing.T) {
		const servers, services = 400, 4
		if out, err := exec.Command("ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		dir := t.TempDir()
		var b strings.Builder
		for v := range services {
			fmt.Fprintf(&b, "virtual_server 10.5.0.1 %d {\n delay_loop 1\n lvs_sched rr\n lvs_method NAT\n protocol TCP\n", v+1)
			for i := range servers / services {
				addr := benchAddr(v*servers/services + i)
				fmt.Fprintf(&b, " real_server %s %d {\n TCP_CHECK {\n }\n }\n", addr.Addr(), addr.Port())
			}
			b.WriteString("}\n")
		}
		if err := os.WriteFile(dir+"/conf", []byte(b.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		const settle, long = 3 * time.Second, 5 * time.Second
		server := start(t, serverEnv+"=1", os.Args[0])
		keepalived := start(t, "", "/usr/sbin/keepalived", "--dont-fork", "--check", "--use-file="+dir+"/conf", "--pid="+dir+"/pid", "--checkers_pid="+dir+"/checkers")
		var pid int
		await.That(t, "keepalived's checkers", func() bool {
			text, _ := os.ReadFile(dir + "/checkers")
			pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
			return pid > 0
		})
		<-time.After(settle)
		theirs := measure(t, server, pid, long)
		keepalived.stop()
		checker := start(t, fmt.Sprintf("%s=%d", checkerEnv, servers), os.Args[0])
		<-time.After(settle)
		ours := measure(t, server, checker.cmd.Process.Pid, long)
		t.Logf("keepalived: %s", theirs)
		t.Logf("solovip:    %s", ours)
		if ours.checks < 0.98*servers || ours.checks > 1.02*servers {
			t.Errorf("%d servers are to be checked each second", servers)
		}
	})
}
