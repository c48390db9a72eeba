package rawip

import (
	"bytes"
	"net/netip"
	"testing"

	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// FuzzParse6: no control messages cause a panic. If x/net/ipv6 reads them too, it finds the same destination and hop limit.
func FuzzParse6(f *testing.F) {
	info := unix.PktInfo6(&unix.Inet6Pktinfo{Addr: netip.MustParseAddr("ff02::12").As16(), Ifindex: 2})
	hops := (&ipv6.ControlMessage{HopLimit: 255}).Marshal()
	f.Add(append(hops, info...))
	f.Add(info[:len(info)-8])
	f.Fuzz(func(t *testing.T, extra []byte) {
		d, ok := parse6([]byte{0x31, 51}, extra, netip.MustParseAddr("fe80::1"))
		var want ipv6.ControlMessage
		if !ok || want.Parse(extra) != nil || want.Dst == nil {
			return
		}
		if !bytes.Equal(d.Destination.AsSlice(), want.Dst) || d.TTL != want.HopLimit {
			t.Errorf("to %v with hop limit %d, want %v", d.Destination, d.TTL, &want)
		}
	})
}

// FuzzParse4: no packet causes a panic, and none passes as authenticated without the key.
func FuzzParse4(f *testing.F) {
	header := []byte{0x45, 0xc0, 0, 22, 0, 0, 0, 0, 255, 112, 0, 0, 10, 0, 0, 1, 224, 0, 0, 18}
	f.Add(append(header, 0x31, 51))
	f.Add(append(bytes.Replace(header, []byte{112}, []byte{51}, 1), make([]byte, 44)...))
	f.Fuzz(func(t *testing.T, packet []byte) {
		if d, ok := (&Listener{}).parse4(packet); ok && (!bytes.HasSuffix(packet, d.Payload) || len(packet)-len(d.Payload) < ipLen) {
			t.Errorf("the payload is %x", d.Payload)
		}
		if d, ok := (&Listener{place: Place{ahKey: "secret"}}).parse4(packet); ok && !d.Forged {
			t.Errorf("accepted: %+v", d)
		}
	})
}
