package urgent

import (
	"net"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// optionOf returns a socket option of a listener or a connection.
func optionOf(t *testing.T, of any, level, option int) (value int) {
	t.Helper()
	conn, isSocket := of.(syscall.Conn)
	if !isSocket {
		t.Fatalf("%T is no socket", of)
	}
	raw, err := conn.SyscallConn()
	check(t, err)
	check(t, raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), level, option) }))
	check(t, err)
	return value
}

// A client of an earlier release sets no limit itself.
func TestListenerLimitsTheSegmentsOfAnyClient(t *testing.T) {
	config := ListenConfig(Control(Routed))
	listener, err := config.Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(t, err)
	defer listener.Close()
	if protocol := optionOf(t, listener, unix.SOL_SOCKET, unix.SO_PROTOCOL); protocol != unix.IPPROTO_TCP {
		t.Errorf("the listener uses protocol %d, for which older kernels refuse the limit", protocol)
	}
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	check(t, err)
	defer client.Close()
	if size := optionOf(t, client, unix.IPPROTO_TCP, unix.TCP_MAXSEG); size > MaxSegment {
		t.Errorf("the client sends segments of %d bytes, want at most %d", size, MaxSegment)
	}
}
