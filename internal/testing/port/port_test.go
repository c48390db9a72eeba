package port

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
)

// TestHold: connections are refused, and a normal bind to the port fails. A program that sets SO_REUSEADDR can
// serve there, more than once.
func TestHold(t *testing.T) {
	for _, addr := range []string{"127.0.0.1", "::1"} {
		at := Hold(t, addr)
		if conn, err := net.Dial("tcp", at.String()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("connect to %s: %v, %v", at, conn, err)
		}
		conn, err := net.Dial("udp", at.String())
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Write([]byte("x")) // the answer is read below
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("send to %s: %v", at, err)
		}
		_ = conn.Close()
		if other, err := net.ListenPacket("udp", at.String()); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("%s taken: %v, %v", at, other, err)
		}
		for range 2 {
			l, err := net.Listen("tcp", at.String())
			if err != nil {
				t.Fatal(err)
			}
			conn, err := net.Dial("tcp", at.String())
			if err != nil {
				t.Fatal(err)
			}
			_ = conn.Close()
			_ = l.Close()
		}
	}
}

// TestHoldsAll: any number of ports can be held, and all are different.
func TestHoldsAll(t *testing.T) {
	seen := map[uint16]bool{}
	for range 300 {
		at := Hold(t, "0.0.0.0")
		if seen[at.Port()] {
			t.Fatalf("%s twice", at)
		}
		seen[at.Port()] = true
	}
}

// TestHoldForMesh occupies many ports of a member's address with outgoing connections, as earlier tests of a mesh do. The member must be
// able to listen on each port that HoldForMesh returns afterwards.
func TestHoldForMesh(t *testing.T) {
	const many = 400
	member := netip.MustParseAddr("127.0.73.1")
	server, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(Hold(t, "127.0.0.1")))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	for range many {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: member.AsSlice()}}
		client, err := dialer.DialContext(t.Context(), "tcp", server.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close() }) // nothing was sent that could be lost
		accepted, err := server.Accept()
		if err != nil {
			t.Fatal(err)
		}
		_ = accepted.Close() // the client keeps its port until the test ends
	}
	for range many {
		at := netip.AddrPortFrom(member, HoldForMesh(t))
		tcp, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
		if err != nil {
			t.Fatal(err)
		}
		_ = tcp.Close() // it has no connections
		udp, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
		if err != nil {
			t.Fatal(err)
		}
		_ = udp.Close() // nothing was sent that could be lost
	}
}
