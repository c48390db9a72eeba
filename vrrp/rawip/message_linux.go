package rawip

import (
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The system calls for adverts are made here, and not by package unix or net. Those allocate memory for each packet, and tell the
// Go runtime that the call may block, which wakes another thread. These calls never block.

// together is how many packets one system call receives.
const together = 16

// inbox has packets that were taken from the kernel together: recvmmsg(2).
type inbox struct {
	fill        func(fd uintptr) // replaces them by those that have arrived at a socket, if any, and sets err
	err         error
	next, count int

	headers [together]mmsghdr
	vectors [together]unix.Iovec
	senders [together]unix.RawSockaddrInet6 // only over IPv6
	extras  [together][128]byte             // control messages; only over IPv6
	memory  []byte
	longest int
}

// mmsghdr is the kernel's struct of that name.
type mmsghdr struct {
	unix.Msghdr
	length uint32
}

func newInbox(six bool) *inbox {
	in := &inbox{longest: longest4}
	if six {
		in.longest = longest6
	}
	in.memory, in.fill = make([]byte, together*in.longest), in.receive
	for i := range in.headers {
		h := &in.headers[i]
		in.vectors[i].Base = &in.memory[i*in.longest]
		in.vectors[i].SetLen(in.longest)
		h.Iov, h.Iovlen = &in.vectors[i], 1
		if six {
			h.Name, h.Control = (*byte)(unsafe.Pointer(&in.senders[i])), &in.extras[i][0]
		}
	}
	return in
}

func (in *inbox) receive(fd uintptr) {
	for i := range in.headers {
		if h := &in.headers[i]; h.Name != nil { // the kernel has written how much it used
			h.Namelen = unix.SizeofSockaddrInet6
			h.SetControllen(len(in.extras[i]))
		}
	}
	in.next, in.count, in.err = 0, 0, nil
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&in.headers)), together, unix.MSG_DONTWAIT, 0, 0)
	if errno == 0 {
		in.count = int(n)
	} else if errno != unix.EAGAIN {
		in.err = errno
	}
}

// take returns the next packet; empty: there is none. Its control messages and its sender are known only over IPv6.
func (in *inbox) take() (packet, extra []byte, from netip.Addr) {
	if in.next == in.count {
		return nil, nil, netip.Addr{}
	}
	i := in.next
	in.next++
	h := &in.headers[i]
	return in.memory[i*in.longest:][:h.length], in.extras[i][:h.Controllen], netip.AddrFrom16(in.senders[i].Addr)
}

// outbox is a packet that is about to be sent: sendmsg(2).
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
