package gate

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
)

const (
	lateRounds   = 5                     // how many measurements count
	lateAttempts = 40                    // how many are made at most
	lateHold     = 30 * time.Millisecond // for how long the probe is armed
	lateStep     = time.Millisecond      // the pause between two looks at it
	lateBlind    = 3 * time.Millisecond  // a longer time between two looks spoils a measurement
)

// ErrBusy means that this process did not get the processor often enough to measure.
var ErrBusy = errors.New("this machine is too busy")

// Late measures how long after its deadline this kernel shuts the gate, at most. The result is negative if it shuts before
// the deadline, as it should. Late arms an address that is not guarded, so no packet is affected. It takes about 0.1 s, and
// does not make other methods wait.
func (g *Gate) Late(ctx context.Context) (time.Duration, error) {
	s, err := dial()
	if err != nil {
		return 0, fmt.Errorf("cannot measure how quickly nftables blocks an expired VIP: %w", err)
	}
	defer s.close()
	var all []time.Duration
	for range lateAttempts {
		late, err := g.lateOnce(ctx, s)
		if errors.Is(err, ErrBusy) || errors.Is(err, arbiter.ErrLate) {
			continue
		}
		if err != nil {
			return 0, fmt.Errorf("cannot measure how quickly nftables blocks an expired VIP: %w", err)
		}
		if all = append(all, late); len(all) == lateRounds {
			return slices.Max(all), nil
		}
	}
	return 0, fmt.Errorf("cannot measure how quickly nftables blocks an expired VIP: %w", ErrBusy)
}

// lateProbe returns the address that Late arms. No host has it: RFC 7600 section 4.8.
func lateProbe() netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 0, 8}) }

// lateOnce arms the probe, and returns how long after the deadline the kernel was first seen not to have it any more.
func (g *Gate) lateOnce(ctx context.Context, s *socket) (time.Duration, error) {
	probe := lateProbe()
	g.mu.Lock()
	there := boottime.Now()
	until := there.Add(lateHold)
	err := g.armUntil(until, []netip.Addr{probe})
	delete(g.armed, probe)
	g.mu.Unlock()
	if err != nil {
		return 0, err
	}
	look := time.NewTicker(lateStep)
	defer look.Stop()
	for p := g.layout.pairs[0]; ; {
		asked := boottime.Now()
		if err := s.raw.SetReadDeadline(time.Now().Add(answerLimit)); err != nil {
			return 0, err
		}
		elements, err := s.GetSetElements(p.armed)
		if err != nil {
			return 0, hint(err)
		}
		now := boottime.Now()
		switch armed := slices.ContainsFunc(elements, func(e nftables.SetElement) bool { return slices.Equal(e.Key, probe.AsSlice()) }); {
		case !armed && now.After(until) && now.Sub(there) > lateBlind:
			return 0, ErrBusy
		case !armed, asked.Sub(until) > time.Second:
			return now.Sub(until), nil
		}
		there = asked
		select {
		case <-look.C:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}
