package vip

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/cable"
)

// TestDisconnect: the server's side of a connection ends at once, also if its socket is one for IPv6. Other connections and
// the listener stay.
func TestDisconnect(t *testing.T) {
	cable.New(t).Enter(t)
	cable.Run(t, "ip", "link", "set", "lo", "up")
	for _, network := range []string{"tcp4", "tcp"} {
		l, err := net.Listen(network, ":5080")
		if err != nil {
			t.Fatal(err)
		}
		meet := func(to string) (client, server net.Conn) {
			t.Helper()
			client, err := net.Dial("tcp", to+":5080")
			if err != nil {
				t.Fatal(err)
			}
			if server, err = l.Accept(); err != nil {
				t.Fatal(err)
			}
			return client, server
		}
		client, server := meet("127.0.0.5")
		other, stays := meet("127.0.0.6")
		if n, err := Disconnect([]netip.Addr{netip.MustParseAddr("127.0.0.5"), netip.MustParseAddr("fd00::5")}); n != 1 || err != nil {
			t.Errorf("%s: %d connections, %v; want 1", network, n, err)
		}
		must(t, server.SetReadDeadline(time.Now().Add(10*time.Second)))
		if _, err := server.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNABORTED) {
			t.Errorf("%s: the server reads: %v", network, err)
		}
		if _, err := other.Write([]byte("x")); err != nil {
			t.Error(err)
		}
		if _, err := stays.Read(make([]byte, 1)); err != nil {
			t.Errorf("%s: the other connection has ended, too: %v", network, err)
		}
		last, again := meet("127.0.0.5")
		for _, c := range []interface{ Close() error }{client, server, other, stays, last, again, l} {
			_ = c.Close() // some have ended
		}
	}
}
