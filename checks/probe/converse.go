package probe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/host/descriptor"
)

// converse connects to the target and calls talk. It returns no later than ctx ends. The reason of a failure
// starts with the protocol's name and the target.
func converse(ctx context.Context, c virtual.Checker, network, name string, talk func(net.Conn) error) Outcome {
	err := dialAndTalk(ctx, c, network, name, talk)
	if err != nil {
		return failed(err)
	}
	return Outcome{OK: true}
}

// dialAndTalk is converse with the error itself.
func dialAndTalk(ctx context.Context, c virtual.Checker, network, name string, talk func(net.Conn) error) error {
	conn, err := dial(ctx, c, network)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // everything needed has been read
	defer endWith(ctx, conn)()
	if network == "udp" {
		err = reportErrors(conn, c)
	}
	if err == nil {
		err = talk(conn)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", name, c.Target, err)
	}
	return nil
}

// endWith makes all reads and writes of a connection fail when ctx ends, until stop is called.
func endWith(ctx context.Context, conn net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
}

// reportErrors makes the socket report all ICMP errors. By default the kernel hides those that may be
// temporary: host unreachable, or no route to the network.
func reportErrors(conn net.Conn, c virtual.Checker) error {
	level, option := unix.IPPROTO_IP, unix.IP_RECVERR
	if c.Target.Addr().Is6() {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_RECVERR
	}
	return descriptor.Use(conn.(syscall.Conn), func(fd int) error { return unix.SetsockoptInt(fd, level, option, 1) }) //nolint:forcetypeassert // all of package net have it
}

// readable returns the error of a read or write in a readable form.
func readable(err error) error {
	if errors.Is(err, io.EOF) {
		return errClosed
	}
	return bare(err)
}

var errClosed = errors.New("connection closed by the server")

// quoted returns a server's answer, quoted and shortened to fit into a line.
func quoted(said string) string {
	const most = 80
	if len(said) > most {
		said = said[:most] + "..."
	}
	return strconv.Quote(said)
}
