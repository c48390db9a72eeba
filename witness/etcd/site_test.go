package etcd_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/etcd"
	"github.com/solovip/solovip/witness/server"
)

// These environment variables configure BenchmarkSite, as in `make site PAIRS=1000 MEMBERS=1`.
const (
	sitePairs   = "SOLOVIP_SITE_PAIRS"   // number of pairs of nodes
	siteAdvert  = "SOLOVIP_SITE_ADVERT"  // advert_int in seconds, of which the timing follows; 1 as by default
	siteMembers = "SOLOVIP_SITE_MEMBERS" // number of members, of the etcd that Debian ships; 0: solovip's own witness
	siteProfile = "SOLOVIP_SITE_PROFILE" // a file for the CPU profile of solovip's own witness
	siteServe   = "SOLOVIP_SITE_SERVE"   // in the process of the witness: its URL, directory and certificates
	siteLasts   = 30 * time.Second
)

func fromEnvironment(b *testing.B, name string, otherwise int) int {
	b.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		b.Fatalf("%s: %v", name, err)
	}
	return n
}

// siteCluster returns the name of a pair's cluster.
func siteCluster(i int) string { return fmt.Sprintf("c%d", i) }

// TestServeSite is the witness of BenchmarkSite in its own process.
func TestServeSite(t *testing.T) {
	set := strings.Fields(os.Getenv(siteServe))
	if len(set) == 0 {
		return
	}
	s, err := server.New(server.Config{
		ListenClient: set[:1], DataDir: set[1], CAFile: set[2], CertFile: set[3], KeyFile: set[4], Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	pairs, err := strconv.Atoi(set[5])
	if err != nil {
		t.Fatal(err)
	}
	var corners []server.Corner
	for i := range pairs {
		c := server.Corner{Cluster: siteCluster(i), Prefix: witness.Prefix(siteCluster(i), "")}
		for _, n := range []string{"lb01", "lb02"} {
			c.Nodes = append(c.Nodes, server.Node{Name: n, Addr: netip.MustParseAddr("127.0.0.1")})
		}
		corners = append(corners, c)
	}
	s.Admit(corners)
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM)
	defer stop()
	if err := s.Run(ctx, func() {}); err != nil {
		t.Error(err)
	}
}

// siteWitness starts the witness for the nodes, and returns its URLs and processes.
func siteWitness(b *testing.B, ca *authority.Authority, pairs int) (urls []string, pids []int) {
	b.Helper()
	cert, key := issue(b, ca, "witness", "127.0.0.1", time.Hour)
	if n := fromEnvironment(b, siteMembers, 0); n > 0 {
		for _, m := range distribution(b, n, "--client-cert-auth", "--trusted-ca-file", ca.File, "--cert-file", cert, "--key-file", key) {
			urls, pids = append(urls, m.url), append(pids, m.cmd.Process.Pid)
		}
		return urls, pids
	}
	u := "https://" + freeAddr(b)
	args := []string{"-test.run=^TestServeSite$", "-test.timeout=10m"}
	if profile := os.Getenv(siteProfile); profile != "" {
		args = append(args, "-test.cpuprofile="+profile)
	}
	cmd := exec.CommandContext(context.Background(), os.Args[0], args...)
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %s %s %s %s %d", siteServe, u, b.TempDir(), ca.File, cert, key, pairs))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	})
	return []string{u}, []int{cmd.Process.Pid}
}

// usage returns the processor time that the processes have used, and their present memory.
func usage(b *testing.B, pids []int) (cpu time.Duration, megabytes float64) {
	b.Helper()
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			b.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(text), ") ")
		f := strings.Fields(rest) // from the third field of proc(5) on
		for _, ticks := range f[11:13] {
			n, _ := strconv.Atoi(ticks)
			cpu += time.Duration(n) * time.Second / 100
		}
		pages, _ := strconv.Atoi(f[21])
		megabytes += float64(pages*os.Getpagesize()) / 1e6
	}
	return cpu, megabytes
}

// renewals counts what the nodes of a site have seen.
type renewals struct {
	mu     sync.Mutex // guards the other fields
	took   []time.Duration
	failed map[string]int
}

func (r *renewals) add(took time.Duration, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.failed[err.Error()]++
		return
	}
	r.took = append(r.took, took)
}

func (r *renewals) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.took, r.failed = nil, map[string]int{}
}

// bootNow is the clock of a daemon.
func bootNow() time.Time {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts)
	return time.Unix(ts.Unix())
}

// renewUntil behaves like a node with its daemon: it renews, watches, and takes its claim if take is set.
func renewUntil(ctx context.Context, c *etcd.Client, l *witness.Lease, take bool, r *renewals) {
	if take {
		l.Take("VI_1", 0)
	}
	seen := make(chan witness.Observation, 64)
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		_ = c.Watch(ctx, func(o witness.Observation) {
			select {
			case seen <- o:
			case <-ctx.Done():
			}
		})
	})
	for ctx.Err() == nil {
		now := bootNow()
		if op, due := l.Poll(now); due {
			within, cancel := context.WithTimeout(ctx, op.Timeout)
			out, err := c.Do(within, op.Swap)
			cancel()
			if ctx.Err() == nil {
				r.add(bootNow().Sub(now), err)
			}
			l.Done(bootNow(), op.ID, out, err, errors.Is(err, etcd.ErrRefused))
			continue
		}
		select {
		case o := <-seen:
			l.Observe(bootNow(), o)
		case <-time.After(l.Deadline(now).Sub(now)):
		case <-ctx.Done():
		}
	}
}

// BenchmarkSite lets all pairs of a site renew at one witness, with the default timing. On a machine that is too small
// for the nodes of so many pairs, a longer advert_int shows the memory of the witness and its work for one renewal.
func BenchmarkSite(b *testing.B) {
	pairs := fromEnvironment(b, sitePairs, 1000)
	ca := newAuthority(b)
	urls, pids := siteWitness(b, ca, pairs)
	timing := witness.Auto(time.Duration(fromEnvironment(b, siteAdvert, 1))*time.Second, 3)
	r := &renewals{failed: map[string]int{}}
	ctx, stop := context.WithCancel(b.Context())
	var nodes sync.WaitGroup
	var leases []*witness.Lease
	for i := range 2 * pairs {
		name := []string{"lb01", "lb02"}[i%2]
		cfg := etcd.Config{Cluster: siteCluster(i / 2), Node: name, CAFile: ca.File, Timeout: timing.Renew}
		// Each node prefers the next member of the etcd.
		cfg.Endpoints = slices.Concat(urls[i%len(urls):], urls[:i%len(urls)])
		cfg.CertFile, cfg.KeyFile = issue(b, ca, name+"."+cfg.Cluster, "127.0.0.1", time.Hour)
		c := client(b, cfg)
		l := witness.NewLease(witness.Config{Node: name, Incarnation: 1, Timing: timing})
		leases = append(leases, l)
		nodes.Go(func() { renewUntil(ctx, c, l, i%2 == 0, r) })
	}
	<-time.After(3*timing.Wait + siteLasts/6) // until all have started: the cost of a start is not measured here
	for b.Loop() {
		r.reset()
		cpu, _ := usage(b, pids)
		own, _ := usage(b, []int{os.Getpid()})
		start := time.Now()
		<-time.After(siteLasts)
		took := time.Since(start)
		cpuNow, megabytes := usage(b, pids)
		ownNow, _ := usage(b, []int{os.Getpid()})
		r.mu.Lock()
		slices.Sort(r.took)
		failed := 0
		for why, n := range r.failed {
			failed += n
			b.Logf("%d times: %s", n, why)
		}
		if len(r.took) == 0 {
			b.Fatal("nothing was renewed")
		}
		at := func(part float64) float64 { return float64(r.took[int(part*float64(len(r.took)-1))]) / 1e6 }
		b.ReportMetric(float64(len(r.took))/took.Seconds(), "renewals/s")
		b.ReportMetric(at(0.5), "ms-median")
		b.ReportMetric(at(0.99), "ms-p99")
		b.ReportMetric(at(1), "ms-max")
		b.ReportMetric(float64(failed), "failed")
		b.ReportMetric(100*(cpuNow-cpu).Seconds()/took.Seconds(), "%cpu")
		b.ReportMetric(1000*(cpuNow-cpu).Seconds()/float64(len(r.took)), "ms-cpu/renewal")
		b.ReportMetric(100*(ownNow-own).Seconds()/took.Seconds(), "%cpu-of-nodes")
		b.ReportMetric(megabytes, "MB")
		r.mu.Unlock()
	}
	stop()
	nodes.Wait()
	held := 0
	for _, l := range leases {
		if _, _, ok := l.Permission("VI_1"); ok {
			held++
		}
	}
	b.ReportMetric(float64(held), "claims")
}
