package mesh

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/await"
)

// startPort runs a port at an address until the test ends.
func startPort(t *testing.T, at Peer) *Port {
	t.Helper()
	p, err := NewPort(netip.AddrPortFrom(at.Addr, meshPort), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Errorf("Port.Run: %v", err)
		}
	})
	return p
}

// pair starts a node, and a witness on the port, in a cluster with the given key.
func pair(t *testing.T, port *Port, w1, lb01 Peer, key byte) (witness, node *member) {
	t.Helper()
	both := []*member{nil, nil}
	for i := range both {
		cfg := configOf([]Peer{w1, lb01}, i)
		cfg.Keys = OneKey(bytes.Repeat([]byte{key}, keyBytes))
		if i == 0 {
			cfg.Port = port
		}
		both[i] = start(t, cfg)
		publish(t, both[i], uint64(key))
	}
	both[0].await(t, 0, "the node", report("lb01", ""))
	both[1].await(t, 0, "the witness", report("w1", ""))
	return both[0], both[1]
}

// Two clusters with the same name and the same node name share a witness's port. The key distinguishes them,
// and each starts and stops without affecting the other.
func TestMeshesShareAPort(t *testing.T) {
	peers := loopbackPeers(t, "w1", "lb01", "lb01")
	port := startPort(t, peers[0])
	first, _ := pair(t, port, peers[0], peers[1], 1)
	second, node := pair(t, port, peers[0], peers[2], 2)

	first.end(t)
	mark := second.mark()
	await.That(t, "what the first node says is for nobody now", func() bool { return port.Counts().WrongKey > 0 })
	second.await(t, mark, "the second cluster goes on", report("lb01", ""))
	long := arbiter.Report{Incarnation: 2}
	for range maxClaims {
		long.Claims = append(long.Claims, arbiter.ClaimReport{Claim: "VI_1"})
	}
	if err := node.Publish(long); err != nil {
		t.Fatal(err)
	}
	second.await(t, mark, "streams come through, too", func(e Event) bool {
		s, ok := e.(ReportSeen)
		return ok && len(s.Report.Claims) == maxClaims
	})
	cfg := configOf([]Peer{peers[0], peers[1]}, 0)
	cfg.Port, cfg.Keys = port, OneKey(bytes.Repeat([]byte{1}, keyBytes))
	again := start(t, cfg)
	again.await(t, 0, "the first node, by a new mesh", report("lb01", ""))
	for m, want := range map[*member]uint64{first: 1, second: 2, again: 1} {
		for _, e := range m.since(0) {
			if s, ok := e.(ReportSeen); ok && want == 1 != (s.Report.Incarnation == 1) {
				t.Errorf("the cluster with key %d got %+v", want, s.Report)
			}
		}
	}

	cfg.Keys = OneKey(bytes.Repeat([]byte{2}, keyBytes))
	twice, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := twice.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "is already running on this host") {
		t.Errorf("the same cluster twice: %v", err)
	}
}

// Somebody sends one cluster more than it can read, with the address of its node. The other cluster goes on.
func TestFloodToOneMeshDoesNotStarveAnother(t *testing.T) {
	peers := loopbackPeers(t, "w1", "lb01", "lb01")
	port := startPort(t, peers[0])
	flooded, _ := pair(t, port, peers[0], peers[1], 1)
	other, _ := pair(t, port, peers[0], peers[2], 2)

	conn, err := net.DialUDP("udp", &net.UDPAddr{IP: peers[1].Addr.AsSlice()}, net.UDPAddrFromAddrPort(port.bind))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	forged := append(bytes.Clone(flooded.seal.address), make([]byte, maxPacket)...)
	var flood sync.WaitGroup
	defer flood.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	flood.Go(func() {
		for ctx.Err() == nil {
			_, _ = conn.Write(forged) // the kernel may drop it just as well
		}
	})
	await.That(t, "the flood arrives", func() bool { return flooded.Counts().WrongKey > 0 })

	flooded.Mesh.mu.Lock() // the worst case: with its node's next packet the flooded mesh stops reading
	defer flooded.Mesh.mu.Unlock()
	refused := flooded.Counts().Refused
	await.That(t, "the flooded mesh drops packets", func() bool { return await.Seen(t, flooded.Counts().Refused) > refused+maxInbox })
	for range 10 {
		other.await(t, other.mark(), "a report of the other cluster", report("lb01", ""))
	}
}

// Two members have different keys. Each is told that the other one belongs to another cluster.
func TestMemberWithAnotherKeyIsNoticed(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	var both []*member
	for i := range peers {
		cfg := configOf(peers, i)
		cfg.Keys = OneKey(bytes.Repeat([]byte{byte(i + 1)}, keyBytes))
		both = append(both, start(t, cfg))
	}
	for i, m := range both {
		publish(t, m, 1)
		m.await(t, 0, "the other one's key", func(e Event) bool { return e == OtherCluster{peers[1-i].Name} })
	}
}

// A member that has just started gets packets before its mesh runs. They are not those of another cluster.
func TestNoWarningBeforeTheMeshRuns(t *testing.T) {
	log, from := &await.Log{}, netip.MustParseAddr("127.0.0.2")
	p, err := NewPort(netip.MustParseAddrPort("127.0.0.1:7946"), log.Logger())
	if err != nil {
		t.Fatal(err)
	}
	packet := append([]byte{envelopeMagic, envelopeVersion, 4, 'e', 'd', 'g', 'e'}, make([]byte, len(meshID{}))...)
	if p.find(packet, from); log.String() != "" {
		t.Error(log)
	}
	p.meshes[meshID{1}] = &Mesh{}
	if p.find(packet, from); !strings.Contains(log.String(), "of another cluster") {
		t.Errorf("beside a mesh that runs, the log has: %s", log)
	}
}
