package gate

import (
	"fmt"
	"maps"
	"net/netip"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
)

// Margins returns how long before its deadline the kernel silences each armed VIP, as read back from the kernel. Usually
// that is 10 to 18 ms; below 0 the VIP would answer for too long. VIPs that are armed anew meanwhile are left out. Margins
// uses a socket of its own, so other methods do not wait for its requests.
func (g *Gate) Margins() (map[netip.Addr]time.Duration, error) {
	before := g.deadlines()
	s, err := dial()
	if err != nil {
		return nil, fmt.Errorf("cannot read the VIPs' timeouts from nftables: %w", err)
	}
	defer s.close()
	margins := map[netip.Addr]time.Duration{}
	for _, p := range g.layout.pairs { // IPv4 addresses are in two tables, and the later end counts
		elements, err := s.GetSetElements(p.armed)
		if err != nil {
			return nil, fmt.Errorf("cannot read the VIPs' timeouts from nftables: %w", hint(err))
		}
		now := boottime.Now()
		for _, e := range elements {
			a, ok := p.kind.addr(e.Key)
			until, armed := before[a]
			if !ok || !armed {
				continue
			}
			margin := until.Sub(now.Add(e.Expires))
			if e.Timeout == 0 { // somebody else has added it: it never ends
				margin = -maxHold
			}
			if other, known := margins[a]; !known || margin < other {
				margins[a] = margin
			}
		}
	}
	after := g.deadlines()
	maps.DeleteFunc(margins, func(a netip.Addr, _ time.Duration) bool { return !after[a].Equal(before[a]) })
	for _, a := range g.sharers() {
		if margin, known := margins[unspecified(a)]; known {
			margins[a] = margin
		}
	}
	maps.DeleteFunc(margins, func(a netip.Addr, _ time.Duration) bool { return a.IsUnspecified() })
	return margins, nil
}

// sharers returns the VIPs that share a deadline.
func (g *Gate) sharers() []netip.Addr {
	g.mu.Lock()
	defer g.mu.Unlock()
	return sorted(g.shared.members)
}

// deadlines returns a copy of the deadlines in the kernel.
func (g *Gate) deadlines() map[netip.Addr]time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.armed)
}
