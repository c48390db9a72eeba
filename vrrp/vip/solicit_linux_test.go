package vip

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/cable"
)

func TestSolicit(t *testing.T) {
	for _, c := range []struct{ own, router, absent string }{
		{"10.9.0.11/24", "10.9.0.254/24", "10.9.0.77"},
		{"2001:db8::11/64", "2001:db8::1/64", "2001:db8::2"},
	} {
		t.Run(c.own, func(t *testing.T) {
			near, far := cable.Pair(t)
			far.Enter(t)
			must(t, openKernel(t).Add(on(c.router), Forever))
			router := macOfVeth(t)
			near.Enter(t)
			k := openKernel(t)
			awaitCarrier(t, k)
			ask := func(limit time.Duration, target netip.Addr, known MAC) MAC {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				answerer, err := k.Solicit(ctx, "veth0", on(c.own).Prefix.Addr(), target, known)
				must(t, err)
				return answerer
			}
			for _, known := range []MAC{{}, router, {2, 0, 0, 0, 0, 9}} { // the last one is that of a router that was replaced
				if got := ask(10*time.Second, on(c.router).Prefix.Addr(), known); got != router {
					t.Errorf("asked at %v: %v answers, want %v", known, got, router)
				}
			}
			if got := ask(300*time.Millisecond, netip.MustParseAddr(c.absent), MAC{}); got != (MAC{}) {
				t.Errorf("%v answers for an address that nobody has", got)
			}
		})
	}
}

// A port that can only receive still gets what the router sends by itself.
func TestOnlyAnAnswerCounts(t *testing.T) {
	own, router := netip.MustParseAddr("10.9.0.11"), netip.MustParseAddr("10.9.0.1")
	for want, packets := range map[bool][]arp{
		true:  {{op: arpReply, senderIP: router, targetIP: own}},
		false: {{op: arpRequest, senderIP: router, targetIP: own}, {op: arpReply, senderIP: router, targetIP: router}},
	} {
		for _, p := range packets {
			if answersTo(p.marshal(), own) != want {
				t.Errorf("%+v counts: %v", p, !want)
			}
		}
	}
}
