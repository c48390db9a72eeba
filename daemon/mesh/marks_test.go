package mesh

import (
	"log/slog"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/urgent"
	"github.com/solovip/solovip/internal/testing/cable"
)

// Package urgent tests the packets. This shows that the mesh uses it.
func TestOnlyBulkStreamsAreUnmarked(t *testing.T) {
	cable.New(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(what string, conn net.Conn, want int) {
		t.Helper()
		raw, err := conn.(syscall.Conn).SyscallConn()
		must(err)
		var got int
		must(raw.Control(func(fd uintptr) { got, err = unix.GetsockoptInt(int(fd), unix.SOL_IP, unix.IP_TOS) }))
		must(err)
		if got != want {
			t.Errorf("%s: the type of service is %#x, want %#x", what, got, want)
		}
	}
	own := netip.MustParseAddrPort("127.0.0.1:7946")
	port, err := NewPort(own, slog.New(slog.DiscardHandler))
	must(err)
	must(port.open(t.Context()))
	defer port.tcp.Close()
	defer port.udp.Close()
	close(port.up)
	must(port.send([]byte("vote"), own))
	expect("packets", port.udp, urgent.NetworkControl)

	conn, err := port.dial(t.Context(), own, 0)
	must(err)
	defer conn.Close()
	expect("a long report", conn, urgent.NetworkControl)
	(&transport{ctx: t.Context()}).stream(conn, nil, nil)
	expect("the history", conn, 0)

	further := link{Network: Network{Interface: "lo", Own: netip.PrefixFrom(own.Addr(), 8)}}
	conn, err = further.dial(t.Context(), own, 0)
	must(err)
	defer conn.Close()
	expect("an added network", conn, urgent.NetworkControl)
}
