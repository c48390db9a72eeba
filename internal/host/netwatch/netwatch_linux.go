package netwatch

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/descriptor"
)

// ErrLost means that the kernel has dropped notifications, because the queue was full.
var ErrLost error = unix.ENOBUFS

// queueBytes is the size of the kernel's queue. About 3000 notifications fit.
const queueBytes = 2 << 20

// Subscription says which notifications are wanted.
type Subscription struct {
	Groups []uint            // unix.RTNLGRP_LINK and the like
	Filter []bpf.Instruction // a socket filter; empty: all messages of the groups pass
	// Wait is called before each subscribing, and blocks while no notifications are needed; nil: they always are. It has to return
	// when the context ends.
	Wait func(context.Context)
}

// Follow subscribes in the network namespace of this thread, and calls session. That has to read the whole state first, and then
// the stream until it fails; a change in between is in both. If session returns ErrLost, Follow begins again. It returns nil when
// ctx ends, or the error that has ended a session.
func (s Subscription) Follow(ctx context.Context, session func(*Stream) error) error {
	for {
		if s.Wait != nil {
			s.Wait(ctx)
		}
		// Each session gets a new socket. What is still queued on the old one is older than the state, and would undo parts of it.
		err := s.once(ctx, session)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the caller has ended it
		}
		if !errors.Is(err, ErrLost) {
			return err
		}
	}
}

// once runs one session.
func (s Subscription) once(ctx context.Context, session func(*Stream) error) error {
	socket, err := nl.Subscribe(unix.NETLINK_ROUTE, s.Groups...)
	if err != nil {
		return err
	}
	defer socket.Close()
	_ = socket.SetReceiveBufferSize(queueBytes, true) // a smaller queue only means more sessions
	if err := attach(socket.GetFd(), s.Filter); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, socket.Close)()
	return session(&Stream{socket})
}

// attach sets the filter of a socket, if there is one.
func attach(fd int, filter []bpf.Instruction) error {
	raw, err := bpf.Assemble(filter)
	if err != nil || len(raw) == 0 {
		return err
	}
	return descriptor.Filter(fd, raw)
}

// Stream has the notifications of one session, in the kernel's order. Only one goroutine may read it.
type Stream struct{ socket *nl.NetlinkSocket }

// Receive waits for the next messages. It fails when the context of Follow ends.
func (s *Stream) Receive() ([]syscall.NetlinkMessage, error) { return s.receive(0) }

// ReceiveUntil is Receive, but returns no messages if the deadline comes first.
func (s *Stream) ReceiveUntil(deadline time.Time) ([]syscall.NetlinkMessage, error) {
	return s.receive(max(time.Until(deadline), time.Millisecond))
}

// receive waits for the limit at most; 0: there is none.
func (s *Stream) receive(limit time.Duration) ([]syscall.NetlinkMessage, error) {
	timeout := unix.NsecToTimeval(limit.Nanoseconds())
	if err := s.socket.SetReceiveTimeout(&timeout); err != nil {
		return nil, err
	}
	messages, _, err := s.socket.Receive()
	if errors.Is(err, unix.EAGAIN) {
		return nil, nil
	}
	return messages, err
}
