package mesh

import (
	"net"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
)

// A member that has fallen silent is told at short intervals what this one holds. If it only was paused, it must not have
// to wait for the next regular report to hear that.
func TestHolderInsists(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	cfg := configOf(peers, 0)
	cfg.Interval = maxInterval
	holder := start(t, cfg)
	lost, err := net.ListenUDP("udp4", &net.UDPAddr{IP: peers[1].Addr.AsSlice(), Port: meshPort})
	if err != nil {
		t.Fatal(err)
	}
	defer lost.Close()
	silent := func(since time.Duration, left, holds bool) int {
		t.Helper()
		if err := holder.Publish(arbiter.Report{Incarnation: 1, Claims: []arbiter.ClaimReport{{Claim: "VI_1", Holds: holds}}}); err != nil {
			t.Fatal(err)
		}
		p := holder.peer("lb02")
		holder.Mesh.mu.Lock()
		p.heard, p.left = boottime.Now().Add(-since), left
		holder.Mesh.mu.Unlock()
		peers, _ := holder.lost()
		return len(peers)
	}
	if silent(3*time.Second, false, false) != 0 {
		t.Error("it insists although it holds nothing")
	}
	if silent(3*time.Second, true, true) != 0 {
		t.Error("it insists to a member that was stopped")
	}
	if silent(time.Hour, false, true) != 0 {
		t.Error("it insists to a member that has been off for long")
	}
	if silent(3*time.Second, false, true) != 1 {
		t.Fatal("it does not insist to a member that may have been paused")
	}
	const packets, limit = 25, 3 * time.Second // regular reports alone take twice as long
	if err := lost.SetReadDeadline(time.Now().Add(limit)); err != nil {
		t.Fatal(err)
	}
	for n := range packets {
		if _, err := lost.Read(make([]byte, maxPacket)); err != nil {
			t.Fatalf("%d packets within %v, want %d: %v", n, limit, packets, err)
		}
	}
}
