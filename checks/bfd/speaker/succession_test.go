package speaker

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/checks/bfd"
	"github.com/solovip/solovip/internal/testing/load"
)

// TestSessionGoesOn: the neighbour's session stays up while ours gets another name and other timers, and then another process.
func TestSessionGoesOn(t *testing.T) {
	load.Take(t, load.Exclusive)
	inNetwork(t)
	a, b := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")
	slow := fast
	slow.Multiplier = 255 // no pause of this machine ends the session
	s := New(slog.New(slog.DiscardHandler))
	ours := Config{Name: "one", Session: slow, Source: a, Neighbor: b, LeastTTL: 255}
	told, end := follow(t, s, ours)
	neighbour, _ := follow(t, s, Config{Name: "two", Session: slow, Source: b, Neighbor: a, LeastTTL: 255})
	await(t, told, true)
	await(t, neighbour, true)
	keptAt := func(from netip.Addr) (k Kept) {
		for _, one := range s.Keep() {
			if one.Source == from {
				k = one
			}
		}
		return k
	}
	first := keptAt(a)
	goesOn := func(what string, interval time.Duration) {
		t.Helper()
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for limit := time.After(10 * time.Second); keptAt(b).Session.RemoteMinTx != interval; {
			select {
			case <-tick.C:
			case <-limit:
				t.Fatalf("%s: the neighbour has %+v", what, keptAt(b))
			}
		}
		if now := keptAt(a); len(neighbour) > 0 || now.Session.Mine != first.Session.Mine || now.SourcePort != first.SourcePort {
			t.Fatalf("%s: the neighbour has changed %d times; the session was %+v, and is %+v", what, len(neighbour), first, now)
		}
	}

	ours.Name, ours.Session.MinTx = "renamed", 150*time.Millisecond
	_, endRenamed := follow(t, s, ours)
	end()
	goesOn("after a reload", 150*time.Millisecond)

	kept := s.Keep()
	s.Linger()
	goesOn("before the process ends", time.Second)
	s.mu.Lock()
	s.sessions[1].sender.close() // as when a process ends: the neighbour is not told
	s.mu.Unlock()
	endRenamed()
	s.Resume(kept)
	ours.Session = bfd.Config{MinTx: 120 * time.Millisecond, MinRx: slow.MinRx, Multiplier: slow.Multiplier}
	follow(t, s, ours)
	goesOn("in the next process", 120*time.Millisecond)
}
