package traffic

import (
	"io"
	"maps"
	"net"
	"net/netip"
	"testing"

	"github.com/solovip/solovip/health/healthcheck"
)

// connect returns both ends of a connection to a loopback address that nothing else on the host is likely to use.
func connect(t *testing.T, vip netip.Addr) (server, client net.Conn) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", netip.AddrPortFrom(vip, 0).String())
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	if client, err = dialer.DialContext(t.Context(), "tcp", listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	if server, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	return server, client
}

func send(t *testing.T, from, to net.Conn) {
	t.Helper()
	if _, err := from.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(to, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
}

func TestReadCountsTheBytesOfEachConnection(t *testing.T) {
	vip := netip.MustParseAddr("127.83.14.7")
	server, client := connect(t, vip)
	read := func(address netip.Addr) healthcheck.Connections {
		t.Helper()
		sample, err := Read([]netip.Addr{address})
		if err != nil {
			t.Fatal(err)
		}
		return sample
	}
	before := read(vip)
	send(t, server, client)
	send(t, client, server) // this also acknowledges the server's byte
	send(t, client, server)
	want := healthcheck.Connections{}
	for id, was := range before {
		want[id] = healthcheck.ByteCounts{Delivered: was.Delivered + 1, Received: was.Received + 2}
	}
	if got := read(vip); len(want) != 1 || !maps.Equal(got, want) {
		t.Errorf("the counters are %v, want %v for one connection", got, want)
	}
	if elsewhere := read(vip.Next()); len(elsewhere) > 0 {
		t.Errorf("a different address has the connections %v", elsewhere)
	}
}
