package vip

import (
	"net/netip"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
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
			ask := func(target netip.Addr, known MAC) MAC {
				answerer, err := k.Solicit("veth0", on(c.own).Prefix.Addr(), target, known)
				must(t, err)
				return answerer
			}
			for _, known := range []MAC{{}, router} {
				await.That(t, "the router answers", func() bool { return await.Seen(t, ask(on(c.router).Prefix.Addr(), known)) == router })
			}
			if got := ask(netip.MustParseAddr(c.absent), MAC{}); got != (MAC{}) {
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
