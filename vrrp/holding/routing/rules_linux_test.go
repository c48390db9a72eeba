package routing

import (
	"net/netip"
	"testing"

	"github.com/solovip/solovip/vrrp/holding"
)

// TestBroaderRuleAfterNarrower: both rules are added once, and the right one is removed. The others keep their order.
func TestBroaderRuleAfterNarrower(t *testing.T) {
	four, six := netip.MustParsePrefix("10.1.0.0/24"), netip.MustParsePrefix("fd01::/64")
	to := func(r *holding.Rule) { r.To = r.From }
	port := holding.Range{Given: true, First: 80, Last: 80}
	for name, c := range map[string]struct {
		broad  holding.Rule
		narrow func(*holding.Rule)
	}{
		"to":        {holding.Rule{From: four, Table: 10}, to},
		"fwmark":    {holding.Rule{From: four, Table: 1000}, func(r *holding.Rule) { r.Mark = 7 }},
		"IPv6":      {holding.Rule{IPv6: true, From: six, Table: 10}, to},
		"blackhole": {holding.Rule{From: four, Type: "blackhole"}, to},
		"goto":      {holding.Rule{From: four, Type: "goto", Goto: 200}, to},
		"many words": {holding.Rule{
			Not: true, From: four, In: "veth0", Out: "none", TOS: 16, Mark: 7, IPProto: 6, Sport: port, Dport: port, UIDs: port,
			Table: 10, SuppressLength: 1, SuppressGroup: 3,
		}, to},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, nil)
			broad := c.broad
			broad.Priority, broad.Protocol = 100, holding.ProtocolKeepalived
			narrow, between := broad, holding.Rule{IPv6: broad.IPv6, Mark: 9, Table: 20, Priority: 100, Protocol: broad.Protocol}
			c.narrow(&narrow)
			with := func(rules ...holding.Rule) string {
				h.hold("VI_1", holding.Extras{Rules: rules})
				h.keeper.restore()
				return h.ours()
			}
			last, first := with(broad), with(narrow, between)
			for i, step := range [][2]string{
				{with(narrow, between, broad), first + last},
				{with(narrow, between), first},
				{with(narrow, between, broad), first + last},
				{with(), ""},
			} {
				if step[0] != step[1] {
					t.Errorf("step %d: the rules are\n%swant\n%s", i, step[0], step[1])
				}
			}
			if len(h.mended) > 0 {
				t.Error(<-h.mended)
			}
		})
	}
}
