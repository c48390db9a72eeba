package probe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/host/descriptor"
)

// dial connects to the checker's target, with its bindto, bind_port, bind_if and fwmark. network is "tcp" or
// "udp". The error names the target.
func dial(ctx context.Context, c virtual.Checker, network string) (net.Conn, error) {
	conn, err := dialer(c, network).DialContext(ctx, network, c.Target.String())
	if err == nil {
		return conn, nil
	}
	return nil, unconnected(&c, err)
}

// unconnected returns the error for a connection that was not made.
func unconnected(c *virtual.Checker, err error) error {
	why := bare(err)
	if call, ok := errors.AsType[*os.SyscallError](err); ok && (call.Syscall == "socket" || call.Syscall == "bind") {
		why = unmadeError{why}
	} else if c.Bind.Port() != 0 && errors.Is(err, unix.EADDRNOTAVAIL) {
		why = unmadeError{fmt.Errorf("cannot use bind_port %d: %w: give each check of this server its own port", c.Bind.Port(), why)}
	}
	return fmt.Errorf("cannot connect to %s: %w", c.Target, why)
}

// dialer returns the dialer for dial.
func dialer(c virtual.Checker, network string) *net.Dialer {
	// No keep-alive, because an attempt is shorter than the first keep-alive interval.
	d := &net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: false}, KeepAlive: -1}
	if from := source(c); from.IsValid() {
		if network == "udp" {
			d.LocalAddr = net.UDPAddrFromAddrPort(from)
		} else {
			d.LocalAddr = net.TCPAddrFromAddrPort(from)
		}
	}
	if d.LocalAddr != nil || c.Iface != "" || c.FWMark != 0 {
		d.Control = func(_, _ string, raw syscall.RawConn) error {
			return descriptor.UseRaw(raw, func(fd int) error { return prepare(c, fd) })
		}
	}
	return d
}

// source returns the address to which the checker's sockets are bound; invalid: none.
func source(c virtual.Checker) netip.AddrPort {
	if c.Bind.Addr().IsValid() || c.Bind.Port() == 0 {
		return c.Bind
	}
	return netip.AddrPortFrom(unspecified(c.Target.Addr()), c.Bind.Port())
}

// prepare sets the checker's options on a socket. Its errors concern this host, not the target.
func prepare(c virtual.Checker, fd int) error {
	if err := setOptions(c, fd); err != nil {
		return unmadeError{err}
	}
	return nil
}

func setOptions(c virtual.Checker, fd int) error {
	if c.Iface != "" {
		if err := unix.BindToDevice(fd, c.Iface); err != nil {
			return fmt.Errorf("cannot use bind_if %s: %w", c.Iface, hint(err))
		}
	}
	if c.FWMark != 0 {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MARK, int(c.FWMark)); err != nil {
			return fmt.Errorf("cannot set fwmark %d: %w", c.FWMark, hint(err))
		}
	}
	if c.Bind.Port() != 0 {
		// Checks of other servers may use the same port.
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
			return fmt.Errorf("cannot set SO_REUSEADDR: %w", err)
		}
		// End the connection with a reset. After a normal close the kernel can refuse the same pair of ports for a minute.
		if err := unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}); err != nil {
			return fmt.Errorf("cannot set SO_LINGER: %w", err)
		}
	} else if c.Bind.Addr().IsValid() {
		// Let the kernel choose the port when the target is known. Otherwise checks of many targets from one
		// address would use up its ports.
		if err := unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1); err != nil {
			return fmt.Errorf("cannot set IP_BIND_ADDRESS_NO_PORT: %w", err)
		}
	}
	return nil
}

// hint adds the missing capability if an option was not permitted.
func hint(err error) error {
	if errors.Is(err, unix.EPERM) {
		return fmt.Errorf("%w: this needs CAP_NET_ADMIN or CAP_NET_RAW", err)
	}
	return err
}

func unspecified(like netip.Addr) netip.Addr {
	if like.Is4() {
		return netip.IPv4Unspecified()
	}
	return netip.IPv6Unspecified()
}

// bare removes the parts of an error of package net that repeat what was tried: "dial tcp 10.0.0.1:80:
// connect: connection refused" becomes "connection refused".
func bare(err error) error {
	var timeout net.Error
	if errors.Is(err, context.DeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout() {
		return errTimeout
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	var call *os.SyscallError
	if errors.As(err, &call) && call.Syscall != "bind" { // an error of bind concerns bindto
		err = call.Err
	}
	return err
}

// errTimeout means that an attempt has timed out.
var errTimeout = errors.New("no answer in time")
