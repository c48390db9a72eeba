package fair

import (
	"errors"
	"net"
	"testing"
	"time"
)

// TestOneClientLocksNobodyOut: a stranger opens connections without end. A client that was there before keeps its
// connection, one that comes afterwards is served, and the limit holds.
func TestOneClientLocksNobodyOut(t *testing.T) {
	const limit = 8
	raw, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := Limit(raw, limit)
	defer l.Close()
	var all []net.Conn
	connect := func(from string) net.Conn {
		t.Helper()
		dial := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		client, err := dial.DialContext(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		served, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = client.Close(), served.Close() })
		all = append(all, served)
		return served
	}
	isOpen := func(c net.Conn) bool { return !errors.Is(c.SetDeadline(time.Time{}), net.ErrClosed) }

	before := connect("127.0.0.2")
	for range 5 * limit {
		connect("127.0.0.3")
	}
	after := connect("127.0.0.4")
	if !isOpen(before) || !isOpen(after) {
		t.Errorf("open: the client before the stranger %t, the one after it %t", isOpen(before), isOpen(after))
	}
	open := 0
	for _, c := range all {
		if isOpen(c) {
			open++
		}
	}
	if open != limit {
		t.Errorf("%d connections are open, want %d", open, limit)
	}
}
