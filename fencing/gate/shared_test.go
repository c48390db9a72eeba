package gate

import (
	"errors"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
)

// VIPs that share a deadline fall silent at it, for all types of packets and not earlier, although they had a later one before.
func TestVIPsFallSilentAtASharedDeadline(t *testing.T) {
	l := newLink(t)
	g := open(t)
	vips := []netip.Addr{vip, vip6, vipLL}
	check(t, g.Hush(vips))
	check(t, g.Guard(vips))
	check(t, g.Arm(boottime.Now().Add(time.Minute), vips))
	for _, a := range vips {
		l.hold(a)
	}
	l.hold(vip2) // not guarded, for comparison
	l.listen()
	l.ask(vip, vip6, vipLL, vip2)
	l.talk(vip)
	deadline := renewed(t, g.Prolong, vips)
	until(deadline.Add(500 * time.Millisecond))
	for _, kind := range []string{"arp 10.9.0.100", "ping 10.9.0.100", "udp 10.9.0.100", "nd fd09::100", "ping fd09::100", "nd fe80::100", "ping fe80::100"} {
		l.wantSilence(kind, deadline)
	}
	l.waitFor("ping 10.9.0.101", deadline.Add(400*time.Millisecond))
}

// A VIP that has shared a deadline does not profit from the renewals of the others, whatever has ended that.
func TestVIPsLeaveASharedDeadline(t *testing.T) {
	one := []netip.Addr{vip}
	ways := map[string]func(t *testing.T, g *Gate, shared time.Time) (ends time.Time){
		"not named again": func(_ *testing.T, _ *Gate, shared time.Time) time.Time { return shared },
		"armed alone": func(t *testing.T, g *Gate, shared time.Time) time.Time {
			t.Helper()
			check(t, g.Arm(shared.Add(-200*time.Millisecond), one))
			return shared.Add(-200 * time.Millisecond)
		},
		"shut": func(t *testing.T, g *Gate, _ time.Time) time.Time {
			t.Helper()
			check(t, g.Shut(one))
			return boottime.Now()
		},
		"shut in vain": func(t *testing.T, g *Gate, shared time.Time) time.Time {
			t.Helper()
			check(t, g.sock.raw.Close())
			if g.Shut(one) == nil {
				t.Fatal("the VIP was shut by a closed socket")
			}
			return shared
		},
	}
	for name, leave := range ways {
		t.Run(name, func(t *testing.T) {
			l := newLink(t)
			g := open(t)
			vips := []netip.Addr{vip, vip2}
			check(t, g.Guard(vips))
			l.hold(vip)
			l.hold(vip2)
			l.listen()
			l.ask(vip, vip2)
			ends := leave(t, g, renewed(t, g.Prolong, vips))
			check(t, g.Prolong(boottime.Now().Add(time.Minute), []netip.Addr{vip2}))
			l.waitFor("ping 10.9.0.101", ends.Add(700*time.Millisecond))
			l.wantSilence("ping 10.9.0.100", ends)
			l.wantSilence("arp 10.9.0.100", ends)
			check(t, g.Check())
		})
	}
}

// After any series of calls, each VIP has in the kernel the deadline that it was last given.
func TestDeadlinesInAnyOrder(t *testing.T) {
	seed := rand.Uint64()
	dice := rand.New(rand.NewPCG(seed, 0))
	newLink(t)
	g := open(t)
	all := append(vipsFrom(4), vip6, vipLL)
	check(t, g.Guard(all))
	want := map[netip.Addr]time.Time{}
	var some []netip.Addr
	for step := range 200 {
		if dice.IntN(3) > 0 {
			some = slices.DeleteFunc(slices.Clone(all), func(netip.Addr) bool { return dice.IntN(3) == 0 })
		}
		deadline := boottime.Now().Add(time.Duration(10+dice.IntN(40)) * time.Minute)
		var err error
		switch dice.IntN(8) {
		case 0:
			err, deadline = g.Shut(some), time.Time{}
		case 1:
			err, deadline = errors.Join(g.Unguard(some), g.Guard(some)), time.Time{}
		case 2, 3:
			err = g.Arm(deadline, some)
		default:
			err = g.Prolong(deadline, some)
		}
		for _, a := range some {
			want[a] = deadline
		}
		maps.DeleteFunc(want, func(_ netip.Addr, at time.Time) bool { return at.IsZero() })
		if step%50 == 49 {
			err = errors.Join(err, g.Restore())
		}
		if err != nil {
			t.Fatalf("seed %d, step %d: %v", seed, step, err)
		}
		near := func(a, b time.Time) bool { return a.Sub(b).Abs() < 10*time.Second }
		if got := inKernel(t, g); !maps.EqualFunc(got, want, near) || g.Mended() > 0 {
			t.Fatalf("seed %d, step %d: the deadlines are %v, want %v; restored %d times", seed, step, got, want, g.Mended())
		}
	}
}

// inKernel returns until when the kernel lets each VIP speak.
func inKernel(t *testing.T, g *Gate) map[netip.Addr]time.Time {
	t.Helper()
	ends := map[netip.Addr]time.Time{}
	for _, p := range g.layout.pairs[:3] { // those of the table inet
		armed, err := g.sock.GetSetElements(p.armed)
		check(t, err)
		for _, e := range armed {
			a, _ := p.kind.addr(e.Key)
			ends[a] = boottime.Now().Add(e.Expires)
		}
		members, err := g.sock.members(p.shared, p.kind)
		check(t, err)
		for _, a := range members {
			ends[a] = ends[unspecified(a)]
		}
	}
	maps.DeleteFunc(ends, func(a netip.Addr, _ time.Time) bool { return a.IsUnspecified() })
	return ends
}
