package gate

import (
	"net"
	"net/netip"
	"testing"

	"github.com/google/nftables"

	"github.com/solovip/solovip/internal/testing/cable"
)

// An address gets the verdict that pair describes in all 16 states of the sets, also in those that last only for a moment.
func TestShortcutsChangeNoVerdict(t *testing.T) {
	const guarded, armed, shares, sharedIsArmed = 1, 2, 4, 8
	cable.Pair(t)
	g := open(t)
	v4 := g.layout.pairs[0]
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: holderAddr.AsSlice()})
	check(t, err)
	defer conn.Close()
	for state := range 16 {
		is := func(bit int) bool { return state&bit != 0 }
		addIf := func(bit int, set *nftables.Set, a netip.Addr) {
			if is(bit) {
				check(t, g.sock.SetAddElements(set, []nftables.SetElement{{Key: a.AsSlice()}}))
			}
		}
		check(t, g.Restore())
		addIf(guarded, v4.vips, holderAddr)
		addIf(armed, v4.armed, holderAddr)
		addIf(shares, v4.shared, holderAddr)
		addIf(sharedIsArmed, v4.common, netip.IPv4Unspecified())
		check(t, g.sock.flush())
		want := is(armed) || !is(guarded)
		if is(shares) {
			want = is(sharedIsArmed)
		}
		_, err := conn.WriteToUDPAddrPort([]byte("still here"), netip.AddrPortFrom(clientAddr, 9000))
		if sent := err == nil; sent != want {
			t.Errorf("state %04b: sending returns %v; it may pass: %v", state, err, want)
		}
	}
}
