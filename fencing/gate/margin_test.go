package gate

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/nftables"

	"github.com/solovip/solovip/internal/host/boottime"
)

// TestMargins: the kernel silences each VIP shortly before its deadline, and a VIP that somebody has opened for good is
// found.
func TestMargins(t *testing.T) {
	newLink(t) // a network namespace
	g := open(t)
	vips := []netip.Addr{vip, vip6, vipLL}
	check(t, g.Guard(append(vips, vip2)))
	check(t, g.Arm(boottime.Now().Add(time.Minute), vips))
	check(t, g.Prolong(boottime.Now().Add(2*time.Minute), vips[1:]))
	margins, err := g.Margins()
	check(t, err)
	if len(margins) != len(vips) {
		t.Errorf("margins %v: want one for each of %v", margins, vips)
	}
	for a, m := range margins {
		if m <= 0 || m > earlyAtMost {
			t.Errorf("%s falls silent %v before its deadline", a, m)
		}
	}
	s, err := dial()
	check(t, err)
	defer s.close()
	v4 := g.layout.pairs[0]
	element := []nftables.SetElement{{Key: v4.kind.key(vip)}}
	check(t, s.SetDeleteElements(v4.armed, element))
	check(t, s.SetAddElements(v4.armed, element))
	check(t, s.flush())
	if margins, err = g.Margins(); err != nil || margins[vip] >= 0 || margins[vip6] <= 0 {
		t.Errorf("%s is open for good: margins %v, %v", vip, margins, err)
	}
}
