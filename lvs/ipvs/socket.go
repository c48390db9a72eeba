package ipvs

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// socket exchanges our own messages with IPVS. It keeps its buffers: package nl clears 64 KiB for each answer, which takes longer
// than the kernel's work.
type socket struct {
	netlink *nl.NetlinkSocket
	family  uint16
	number  uint32 // of the last request
	out, in []byte
}

// largestDatagram is the most that netlink puts into one datagram.
const largestDatagram = 32 << 10

func openSocket(namespace netns.NsHandle, family int) (*socket, error) {
	s, err := nl.GetNetlinkSocketAt(namespace, netns.None(), unix.NETLINK_GENERIC)
	if err != nil {
		return nil, err
	}
	if err := unix.SetNonblock(s.GetFd(), true); err != nil {
		s.Close()
		return nil, err
	}
	return &socket{netlink: s, family: uint16(family), in: make([]byte, largestDatagram)}, nil
}

func (s *socket) close() { s.netlink.Close() }

// exchange sends a request, and passes each answer to take, which must not keep it. flags has NLM_F_ACK or NLM_F_DUMP. The kernel
// answers within the system calls, so an answer that is not there will not come.
func (s *socket) exchange(flags uint16, r message, take func([]byte) error) error {
	if err := s.send(flags, r); err != nil {
		return err
	}
	var refused error // a dump has to be read to its end all the same
	for {
		answers, err := s.receive()
		if err != nil {
			return err
		}
		for _, a := range answers {
			switch {
			case a.Header.Seq != s.number:
			case a.Header.Type == unix.NLMSG_DONE || a.Header.Type == unix.NLMSG_ERROR:
				return cmp.Or(result(a.Data), refused)
			case refused == nil:
				refused = take(a.Data)
			}
		}
	}
}

func (s *socket) send(flags uint16, r message) error {
	s.number++
	order := binary.NativeEndian
	s.out = order.AppendUint32(s.out[:0], uint32(unix.NLMSG_HDRLEN+len(r)))
	s.out = order.AppendUint16(order.AppendUint16(s.out, s.family), unix.NLM_F_REQUEST|flags)
	s.out = append(order.AppendUint32(order.AppendUint32(s.out, s.number), 0), r...)
	_, err := unix.Write(s.netlink.GetFd(), s.out)
	return err
}

func (s *socket) receive() ([]syscall.NetlinkMessage, error) {
	n, err := unix.Read(s.netlink.GetFd(), s.in)
	if errors.Is(err, unix.EAGAIN) {
		return nil, fmt.Errorf("the kernel does not answer an IPVS request: %w", os.ErrDeadlineExceeded)
	}
	if err != nil {
		return nil, err
	}
	return syscall.ParseNetlinkMessage(s.in[:n])
}

// result returns the error at the start of the last message of an answer.
func result(data []byte) error {
	if len(data) < 4 {
		return errGarbled
	}
	if code := int32(binary.NativeEndian.Uint32(data)); code < 0 {
		return syscall.Errno(-code)
	}
	return nil
}
