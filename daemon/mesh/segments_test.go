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

// The other end of each connection sets no limit, as a member of an earlier release does not.
func TestEitherEndKeepsSegmentsSmall(t *testing.T) {
	cable.New(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	expectSmall := func(conn net.Conn, err error) {
		t.Helper()
		must(err)
		defer conn.Close()
		raw, err := conn.(syscall.Conn).SyscallConn()
		must(err)
		var size int
		must(raw.Control(func(fd uintptr) { size, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG) }))
		must(err)
		if size > urgent.MaxSegment {
			t.Errorf("the connection sends segments of %d bytes", size)
		}
	}
	own, earlier := netip.MustParseAddrPort("127.0.0.1:7946"), netip.MustParseAddrPort("127.0.0.2:7946")
	port, err := NewPort(own, slog.New(slog.DiscardHandler))
	must(err)
	must(port.open(t.Context()))
	defer port.tcp.Close()
	defer port.udp.Close()
	expectSmall(new(net.Dialer).DialContext(t.Context(), "tcp", own.String()))

	plain, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(earlier))
	must(err)
	defer plain.Close()
	expectSmall(port.dial(t.Context(), earlier, 0))
	further := link{Network: Network{Interface: "lo", Own: netip.PrefixFrom(own.Addr(), 8)}}
	expectSmall(further.dial(t.Context(), earlier, 0))
}
