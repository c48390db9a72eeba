package rawip

import (
	"errors"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// inbox is the packet that was received last: recvmsg(2).
//
// Package x/net/ipv4 would need a socket that the Go runtime polls: see Listener.
type inbox struct {
	fill func(fd uintptr) // sets the fields below from the next packet at a socket
	err  error

	packet []byte     // empty: there was none
	extra  []byte     // control messages; only over IPv6
	from   netip.Addr // only over IPv6
}

func newInbox(six bool) *inbox {
	longest := longest4
	if six {
		longest = longest6
	}
	in, packet, extra := &inbox{}, make([]byte, longest), make([]byte, 128)
	in.fill = func(fd uintptr) {
		n, extras, _, from, err := unix.Recvmsg(int(fd), packet, extra, unix.MSG_DONTWAIT)
		if err != nil {
			n, extras = 0, 0
		}
		if errors.Is(err, unix.EAGAIN) {
			err = nil
		}
		in.packet, in.extra, in.err = packet[:n], extra[:extras], err
		if from, is := from.(*unix.SockaddrInet6); is {
			in.from = netip.AddrFrom16(from.Addr)
		}
	}
	return in
}

// outbox is a packet that is about to be sent: sendmsg(2). The system call is a raw one, because it never blocks, and the usual way
// would wake another thread.
type outbox struct {
	send func(fd uintptr) // sends it by a socket, and sets err
	err  error

	header unix.Msghdr
	vector unix.Iovec
	to4    unix.RawSockaddrInet4
	to6    unix.RawSockaddrInet6
}

// newOutbox returns an outbox for packets that have this control message, and leave by the interface with this index.
func newOutbox(control []byte, index int) *outbox {
	out := &outbox{to4: unix.RawSockaddrInet4{Family: unix.AF_INET}, to6: unix.RawSockaddrInet6{Family: unix.AF_INET6, Scope_id: uint32(index)}}
	out.header.Iov, out.header.Iovlen, out.header.Control = &out.vector, 1, unsafe.SliceData(control)
	out.header.SetControllen(len(control))
	out.send = func(fd uintptr) {
		out.err = nil
		if _, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&out.header)), unix.MSG_DONTWAIT); errno != 0 {
			out.err = errno
		}
	}
	return out
}

// put replaces the packet and its destination.
func (out *outbox) put(packet []byte, dst netip.Addr) {
	out.vector.Base = unsafe.SliceData(packet)
	out.vector.SetLen(len(packet))
	if dst.Is4() {
		out.to4.Addr = dst.As4()
		out.header.Name, out.header.Namelen = (*byte)(unsafe.Pointer(&out.to4)), unix.SizeofSockaddrInet4
	} else {
		out.to6.Addr = dst.As16()
		out.header.Name, out.header.Namelen = (*byte)(unsafe.Pointer(&out.to6)), unix.SizeofSockaddrInet6
	}
}
