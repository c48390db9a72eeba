package netwatch

import (
	"context"
	"errors"
	"testing"
	"time"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
)

// TestResync: after a loss a new session begins, without the old messages. Any other error ends Follow.
func TestResync(t *testing.T) {
	cable.New(t).Enter(t)
	waits, sessions, broken := 0, 0, errors.New("broken")
	s := Subscription{Groups: []uint{unix.RTNLGRP_IPV4_IFADDR}, Wait: func(context.Context) { waits++ }}
	err := s.Follow(t.Context(), func(stream *Stream) error {
		if sessions++; sessions == 1 {
			cable.Run(t, "ip", "addr", "add", "192.0.2.1/32", "dev", "lo")
			return ErrLost
		}
		cable.Run(t, "ip", "addr", "del", "192.0.2.1/32", "dev", "lo")
		if got, err := stream.ReceiveUntil(time.Now().Add(await.Patience)); len(got) != 1 || got[0].Header.Type != unix.RTM_DELADDR {
			t.Errorf("the second session begins with %v, %v", got, err)
		}
		return broken
	})
	if !errors.Is(err, broken) || sessions != 2 || waits != 2 {
		t.Errorf("%d sessions after %d waits: %v", sessions, waits, err)
	}
}

// TestFilterAndEnd: what the filter drops does not arrive, and the end of the context ends a Receive.
func TestFilterAndEnd(t *testing.T) {
	cable.New(t).Enter(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := Subscription{Groups: []uint{unix.RTNLGRP_IPV4_IFADDR}, Filter: []bpf.Instruction{bpf.RetConstant{Val: 0}}}
	err := s.Follow(ctx, func(stream *Stream) error {
		cable.Run(t, "ip", "addr", "add", "192.0.2.1/32", "dev", "lo")
		if got, err := stream.ReceiveUntil(time.Now()); got != nil || err != nil {
			t.Errorf("through the filter came %v, %v", got, err)
		}
		cancel()
		_, err := stream.Receive()
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
