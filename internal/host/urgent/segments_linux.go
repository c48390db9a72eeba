package urgent

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// MaxSegment is the most data that a TCP packet between members carries. With all headers, such a packet fits the smallest MTU of IPv6,
// which is 1280 bytes.
const MaxSegment = 1200

// LimitSegments limits the packets of a TCP socket, which must not be connected yet. A listener passes the limit on to its connections.
//
// A tunnel or an overlay network with a wrong MTU drops large packets without telling the sender. A connection is then established, and
// hangs at its first full packet, for example in the TLS handshake. The limit is announced to the other end, so it applies in both
// directions even if only one end sets it.
func LimitSegments(socket syscall.RawConn) {
	_ = socket.Control(func(fd uintptr) { // without the limit, the connection still works on most networks
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, MaxSegment)
	})
}

// ListenConfig returns the settings for a listener whose control function calls [LimitSegments]. Go would otherwise listen with Multipath
// TCP, whose sockets refuse that limit on all but recent kernels.
func ListenConfig(control func(network, address string, socket syscall.RawConn) error) net.ListenConfig {
	config := net.ListenConfig{Control: control}
	config.SetMultipathTCP(false)
	return config
}
