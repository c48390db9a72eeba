package vip

import (
	"net"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/cable"
)

// TestKernelListsOnlyOurConnections: the sockets of other addresses cost this process nothing. A list of several parts loses no
// connection, and a caller that has no time left ends none.
func TestKernelListsOnlyOurConnections(t *testing.T) {
	const ours = 400
	cable.New(t).Enter(t)
	cable.Run(t, "ip", "link", "set", "lo", "up")
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp4", ":5080")
	must(t, err)
	defer l.Close()
	for to, n := range map[string]int{"127.0.0.5": ours, "127.0.0.6": 1, "127.0.0.7": 20} {
		for range n {
			client, err := new(net.Dialer).DialContext(t.Context(), "tcp", to+":5080")
			must(t, err)
			server, err := l.Accept()
			must(t, err)
			t.Cleanup(func() { _, _ = client.Close(), server.Close() })
		}
	}
	addrs := []netip.Addr{netip.MustParseAddr("127.0.0.6"), netip.MustParseAddr("fd00::5"), netip.MustParseAddr("127.0.0.5")}
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	must(t, err)
	defer unix.Close(fd)
	must(t, askForConnections(fd, unix.AF_INET, addrs[:2]))
	if all, err := readPart(fd, make([]byte, 32<<10)); err != nil || len(all) > 2 || all[0].Header.Type != sockDiagByFamily {
		t.Errorf("the kernel sends %d messages, %v; want one connection, and at most the end", len(all), err)
	}
	if n, err := DisconnectWhile(addrs, func() bool { return false }); n != 0 || err != nil {
		t.Errorf("without time: %d connections, %v", n, err)
	}
	if n, err := Disconnect(addrs); n != ours+1 || err != nil {
		t.Errorf("%d connections, %v; want %d", n, err, ours+1)
	}
}
