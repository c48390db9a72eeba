package background

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestHeartbeatsDuringLongWork: the guardian replaces a worker that is silent for 2 s, but not before its first heartbeat.
func TestHeartbeatsDuringLongWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var beats []time.Duration
		began := time.Now()
		heard := make(chan time.Time)
		h := Heart{Tell: func() { heard <- time.Now() }}
		h.After(time.Second, func() {
			for range 3 {
				beats = append(beats, (<-heard).Sub(began))
			}
		})
		if want := []time.Duration{time.Second, time.Second + BeatEvery, time.Second + 2*BeatEvery}; !slices.Equal(beats, want) {
			t.Errorf("heartbeats after %v, want %v", beats, want)
		}
	})
}

// TestADiskThatDoesNotAnswer: silence is an error, and never the zero value alone.
func TestADiskThatDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, err := Within(time.Second, func() (int, error) { <-t.Context().Done(); return 1, nil }); !errors.Is(err, ErrNoAnswer) {
			t.Errorf("got %v", err)
		}
	})
}

// TestPostEndsWithTheGroup: nobody waits for a loop that has ended.
func TestPostEndsWithTheGroup(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	g := New(ctx, slog.New(slog.DiscardHandler), nil)
	cancel()
	for range Queue + 1 {
		g.Post(nil)
	}
	if len(g.Events) != Queue {
		t.Errorf("%d events wait, want %d", len(g.Events), Queue)
	}
}
