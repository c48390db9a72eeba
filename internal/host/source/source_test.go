package source_test

import (
	"net"
	"net/netip"
	"testing"

	"github.com/solovip/solovip/internal/host/source"
)

// The kernel reaches 127.0.0.1 from 127.0.0.1. That stands for a virtual address here.
func TestVirtualAddressIsNoSource(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	for _, c := range []struct{ name, own, virtual, want string }{
		{"the kernel's choice is fine", "127.0.0.2", "127.0.0.3", "127.0.0.1"},
		{"it is virtual", "127.0.0.2", "127.0.0.1", "127.0.0.2"},
		{"the host has no other of that family", "::1", "127.0.0.1", "127.0.0.1"},
	} {
		chooser := source.New(netip.MustParseAddr(c.own))
		chooser.Avoid([]netip.Addr{netip.MustParseAddr(c.virtual)})
		conn, err := chooser.Dialer().DialContext(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if got := netip.MustParseAddrPort(conn.LocalAddr().String()).Addr().String(); got != c.want {
			t.Errorf("%s: the source is %s, want %s", c.name, got, c.want)
		}
		_ = conn.Close()
	}
}
