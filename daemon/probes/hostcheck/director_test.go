package hostcheck

import (
	"net/netip"
	"testing"

	"github.com/solovip/solovip/config/virtual"
)

// TestLargeTableTakesFewLookups: a single server in another network is still among them.
func TestLargeTableTakesFewLookups(t *testing.T) {
	var v virtual.Server
	a := netip.MustParseAddr("10.6.0.0")
	for range 37000 {
		a = a.Next()
		v.RealServers = append(v.RealServers, virtual.RealServer{Addr: netip.AddrPortFrom(a, 80)})
	}
	v.Sorry = &virtual.SorryServer{Addr: netip.MustParseAddrPort("10.7.0.1:80")}
	all := []virtual.Server{v, v}
	Thin(all)
	if kept := len(all[0].RealServers); kept < eachUpTo || kept > 2*eachUpTo {
		t.Errorf("%d real servers are kept", kept)
	}
	got := sample(all)
	last := got[len(got)-1].addr
	if len(got) > 2*eachUpTo || last != v.Sorry.Addr.Addr() {
		t.Errorf("%d look-ups, the last for %s", len(got), last)
	}
}
