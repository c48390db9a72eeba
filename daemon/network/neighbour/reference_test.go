package neighbour

import (
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/cable"
)

// The reference is usually a router, which has a link-local address in IPv6.
func TestPing(t *testing.T) {
	cable.Pair6(t)
	for addr, there := range map[string]bool{
		"10.9.0.2": true, "fd09::2": true, "fe80::2%veth0": true, "10.9.0.9": false, "fd09::9": false,
	} {
		limit := 5 * time.Second // the link may not be up yet
		if !there {
			limit = 100 * time.Millisecond
		}
		if err := ping(t.Context(), netip.MustParseAddr(addr), limit); (err == nil) != there {
			t.Errorf("%s: %v", addr, err)
		}
	}
}
