package mesh

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/await"
)

// crowdEnv is set in the process of the members. It has the number of clusters.
const crowdEnv = "SOLOVIP_MESH_CROWD"

// crowdPeers returns the members of the n-th cluster: one witness, which all clusters share, and two nodes of its own.
func crowdPeers(n int) []Peer {
	node := func(host byte) netip.Addr {
		return netip.AddrFrom4([4]byte{127, 100 + host, byte(n / 250), byte(1 + n%250)})
	}
	return []Peer{{"w1", node(0).Next()}, {"lb01", node(1)}, {"lb02", node(2)}}
}

// runCrowdMember runs the i-th member of the n-th cluster until ctx ends. If port is nil, the member opens its own.
func runCrowdMember(ctx context.Context, n, i int, port *Port, hear func(Event)) error {
	peers := crowdPeers(n)
	peers[0].Addr = crowdPeers(0)[0].Addr
	cfg := configOf(peers, i)
	cfg.Cluster, cfg.Port, cfg.Deliver = fmt.Sprintf("edge%d", n), port, hear
	m, err := New(cfg)
	if err != nil {
		return err
	}
	r := arbiter.Report{Incarnation: 1, Witness: i == 0}
	if i > 0 {
		r.Claims = []arbiter.ClaimReport{{Claim: "VI_1", State: "BACKUP", Priority: 100, Address: "10.0.0.11"}}
	}
	if err := m.Publish(r); err != nil {
		return err
	}
	go m.Run(ctx) //nolint:errcheck // a member that cannot run is not heard, and the benchmark never starts
	return nil
}

// BenchmarkWitness measures what the meshes of many clusters cost the process of their common witness. The two
// nodes of each cluster are in another process.
func BenchmarkWitness(b *testing.B) {
	for _, clusters := range []int{1, 100, 1000} {
		b.Run(strconv.Itoa(clusters), func(b *testing.B) { benchmarkWitness(b, clusters) })
	}
}

func benchmarkWitness(b *testing.B, clusters int) {
	b.Helper()
	crowd := exec.CommandContext(b.Context(), "/proc/self/exe")
	crowd.Env = append(os.Environ(), crowdEnv+"="+strconv.Itoa(clusters))
	stdin, err := crowd.StdinPipe()
	if err != nil {
		b.Fatal(err)
	}
	defer stdin.Close()
	memory, goroutines := usedMemory(), runtime.NumGoroutine()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var reports, deaths atomic.Int64
	var met sync.Map // members that were heard directly
	hear := func(n int) func(Event) {
		return func(e Event) {
			switch e := e.(type) {
			case MemberChanged:
				if !e.Alive {
					deaths.Add(1)
				}
			case ReportSeen:
				reports.Add(1)
				if e.Path.Via == "" {
					met.Store(fmt.Sprint(e.Report.Node, n), true)
				}
			case Asked, Answered, OtherCluster:
			}
		}
	}
	port, err := NewPort(netip.AddrPortFrom(crowdPeers(0)[0].Addr, meshPort), slog.New(slog.DiscardHandler))
	if err != nil {
		b.Fatal(err)
	}
	go port.Run(ctx) //nolint:errcheck // as in runCrowdMember
	for n := range clusters {
		if err := runCrowdMember(ctx, n, 0, port, hear(n)); err != nil {
			b.Fatal(err)
		}
	}
	if err := crowd.Start(); err != nil {
		b.Fatal(err)
	}
	await.That(b, "all nodes are heard", func() bool {
		heard := 0
		met.Range(func(any, any) bool { heard++; return true })
		return await.Seen(b, heard) == 2*clusters
	})
	for b.Loop() {
		used, heard, died, began := usedTime(), reports.Load(), deaths.Load(), time.Now()
		<-time.After(10 * time.Second)
		span := time.Since(began).Seconds()
		b.ReportMetric(100*(usedTime()-used).Seconds()/span, "%cpu")
		b.ReportMetric(float64(reports.Load()-heard)/span/float64(clusters), "reports/s/cluster")
		b.ReportMetric(float64(usedMemory()-memory)/1024/float64(clusters), "KiB/cluster")
		b.ReportMetric(float64(runtime.NumGoroutine()-goroutines)/float64(clusters), "goroutines/cluster")
		b.ReportMetric(float64(deaths.Load()-died), "deaths")
	}
}

// usedTime returns the processor time that this process has used.
func usedTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // cannot fail
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// usedMemory returns the memory that this process has from the system, after a garbage collection.
func usedMemory() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse + m.StackInuse)
}

// runMembers is the main function of the nodes' process.
func runMembers(clusters string) {
	n, err := strconv.Atoi(clusters)
	for i := 0; i < 2*n && err == nil; i++ {
		err = runCrowdMember(context.Background(), i/2, 1+i%2, nil, func(Event) {})
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	_, _ = io.Copy(io.Discard, os.Stdin) // until the benchmark has ended
}
