package listeners_test

import (
	"net"
	"net/netip"
	"testing"

	"github.com/solovip/solovip/checks/listeners"
)

func TestOnlyOnLoopback(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]bool{"127.0.0.1": true, "0.0.0.0": false} {
		tcp, err := net.Listen("tcp4", host+":0")
		if err != nil {
			t.Fatal(err)
		}
		defer tcp.Close()
		udp, err := net.ListenPacket("udp4", host+":0")
		if err != nil {
			t.Fatal(err)
		}
		defer udp.Close()
		for transport, addr := range map[listeners.Transport]net.Addr{listeners.TCP: tcp.Addr(), listeners.UDP: udp.LocalAddr()} {
			if got := listeners.OnlyOnLoopback(transport, netip.MustParseAddrPort(addr.String()).Port()); got != want {
				t.Errorf("%s at %v: got %t, want %t", transport, addr, got, want)
			}
		}
	}
	if listeners.OnlyOnLoopback(listeners.TCP, 0) {
		t.Error("a port on which nothing listens counts as a loopback port")
	}
}
