package probe

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/config/virtual"
)

// TestBindIfAndMark: packets use the configured bind_if and fwmark.
func TestBindIfAndMark(t *testing.T) {
	ownNetwork(t, "link add v0 type veth peer name v1",
		"rule add priority 10 lookup local", "rule del priority 0", "rule add priority 5 fwmark 7 unreachable")
	target := listen(t, "127.0.0.1:0", closeIt)
	for _, row := range []struct {
		name string
		c    virtual.Checker
		why  string // empty: success
		// unknown: it was not tried, because this host lacks something
		unknown bool
	}{
		{"nothing", virtual.Checker{}, "", false},
		{"the interface", virtual.Checker{Iface: "lo"}, "", false},
		{"another interface", virtual.Checker{Iface: "v0"}, "unreachable", false},
		{"another mark", virtual.Checker{FWMark: 8}, "", false},
		{"the mark", virtual.Checker{FWMark: 7}, "network is unreachable", false},
		{"all of it", virtual.Checker{FWMark: 8, Iface: "lo", Bind: netip.MustParseAddrPort("127.0.0.9:1024")}, "", false},
		{"no such interface", virtual.Checker{Iface: "v9"}, "bind_if v9: no such device", true},
		{"no address of this host", virtual.Checker{Bind: netip.MustParseAddrPort("192.0.2.7:0")}, "bind: cannot assign requested address", true},
	} {
		row.c.Target, row.c.Check = target, virtual.TCPCheck{}
		got := attempt(t, row.c)
		if got.OK != (row.why == "") || got.Unknown != row.unknown || !strings.Contains(got.Why, row.why) {
			t.Errorf("%s: %+v, want %q", row.name, got, row.why)
		}
	}
}

// TestBindPortIsFreeAgain: a check from a fixed port succeeds each time, even if the server never closes its side of the last connection.
func TestBindPortIsFreeAgain(t *testing.T) {
	ownNetwork(t)
	sysctl(t, "ipv4/tcp_timestamps", "0") // as with a server that has none: the kernel then reuses no connection in TIME_WAIT
	target := listen(t, "127.0.0.1:0", func(conn net.Conn) {
		<-t.Context().Done()
		closeIt(conn)
	})
	c := virtual.Checker{Check: virtual.TCPCheck{}, Target: target, Bind: netip.MustParseAddrPort("127.0.0.7:1024")}
	for range 3 {
		verdict(t, attempt(t, c), "", "")
		verdict(t, (&tcpProber{c}).Probe(t.Context()), "", "") // the way of the checks that are not polled
	}
}

// TestBindPortIsTaken: while another check uses the port for the same server, an attempt says nothing about that server.
func TestBindPortIsTaken(t *testing.T) {
	ownNetwork(t)
	c := virtual.Checker{Check: virtual.TCPCheck{}, Target: listen(t, "127.0.0.1:0", closeIt), Bind: netip.MustParseAddrPort("127.0.0.7:1024")}
	other, err := dial(t.Context(), c, "tcp")
	if err != nil {
		t.Fatal(err)
	}
	defer closeIt(other)
	for _, got := range []Outcome{attempt(t, c), (&tcpProber{c}).Probe(t.Context())} {
		if !got.Unknown || !strings.Contains(got.Why, "bind_port 1024") {
			t.Errorf("%+v, want an unknown result that names the port", got)
		}
	}
}
