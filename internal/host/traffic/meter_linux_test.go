package traffic

import (
	"io"
	"net"
	"net/netip"
	"testing"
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

func TestTheKernelsCountersShowAFlow(t *testing.T) {
	vip := netip.MustParseAddr("127.83.14.7")
	server, client := connect(t, vip)
	var meter, elsewhere Meter
	want := func(what string, flow Flow) {
		t.Helper()
		if got, err := meter.Sample([]netip.Addr{vip}); got != flow || err != nil {
			t.Errorf("%s: flow %d and error %v, want %d", what, got, err, flow)
		}
		if got, err := elsewhere.Sample([]netip.Addr{vip.Next()}); got != None || err != nil {
			t.Errorf("%s: flow %d and error %v at another address", what, got, err)
		}
	}
	exchange := func() {
		send(t, server, client)
		send(t, client, server) // this also acknowledges the server's byte
	}
	want("the first sample", None)
	exchange()
	want("a new connection, as in a handshake", None)
	exchange()
	want("an answer", Answers)
	send(t, client, server)
	want("a request without an answer", None)
}

func TestDataWithoutARequestIsAStream(t *testing.T) {
	var meter Meter
	for sample, want := range []Flow{None, None, Stream} {
		download := counters{delivered: 1000 * uint64(sample), received: 80}
		if got := meter.compare(map[cookie]counters{1: download}); got != want {
			t.Errorf("sample %d: flow %d, want %d", sample, got, want)
		}
	}
}
