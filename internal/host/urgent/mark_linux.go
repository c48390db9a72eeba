package urgent

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// Priority is TC_PRIO_INTERACTIVE: the first band of pfifo_fast, prio and fq, and the highest value that needs no capability.
	Priority = 6

	// NetworkControl is the type of service with the DSCP CS6 (IP precedence 6). keepalived's adverts have it, too.
	NetworkControl = 0xc0
)

// Class says which marks a packet gets.
type Class uint8

// The classes.
const (
	Bulk   Class = iota // none
	Routed              // Priority
	OnLink              // Priority and NetworkControl
)

// Mark sets the class of all that a socket sends from now on.
func Mark(socket syscall.RawConn, class Class) {
	var service, priority int
	if class == OnLink {
		service = NetworkControl
	}
	if class != Bulk {
		priority = Priority
	}
	// No error matters: see the package's comment. A socket for IPv6 may carry IPv4, too, and one for IPv4 refuses the other option.
	_ = socket.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_TOS, service)
		_ = unix.SetsockoptInt(int(fd), unix.SOL_IPV6, unix.IPV6_TCLASS, service)
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PRIORITY, priority) // last, because IP_TOS resets it
	})
}

// MarkConn is Mark for a connection. It leaves one alone that is not a socket.
func MarkConn(conn net.Conn, class Class) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		Mark(raw, class)
	}
}

// Control returns a function for [net.Dialer] or [net.ListenConfig] that marks a TCP socket before its first packet, and limits its
// segments.
func Control(class Class) func(network, address string, socket syscall.RawConn) error {
	return func(_, _ string, socket syscall.RawConn) error {
		Mark(socket, class)
		LimitSegments(socket)
		return nil
	}
}
