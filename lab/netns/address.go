package netns

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lab/verify"
)

// sampler asks the kernels of the nodes whether they have the VIPs, that is, whether they would deliver a packet to a
// VIP locally. One goroutine asks all kernels, one after the other, so its samples are in the order of the events.
type sampler struct {
	nodes    []*host
	sockets  []int    // netlink sockets, one in each node's namespace
	requests [][]byte // one for each VIP
	buf      [4096]byte
}

// sampling is the normal interval between two questions to each kernel.
const sampling = time.Millisecond

// The layout of a route request and its answer: a struct nlmsghdr and a struct rtmsg.
const (
	routeFamily = unix.SizeofNlMsghdr
	routeBits   = unix.SizeofNlMsghdr + 1
	routeType   = unix.SizeofNlMsghdr + 7
	routeAttrs  = unix.SizeofNlMsghdr + unix.SizeofRtMsg
)

func newSampler(nodes []*host, vips []netip.Addr) (*sampler, error) {
	s := &sampler{}
	for _, vip := range vips {
		s.requests = append(s.requests, routeRequest(vip))
	}
	for _, h := range nodes {
		err := h.inside(func() error {
			fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
			if err != nil {
				return fmt.Errorf("cannot open a netlink socket on %s: %w", h.Name, err)
			}
			s.nodes, s.sockets = append(s.nodes, h), append(s.sockets, fd)
			return nil
		})
		if err != nil {
			s.close()
			return nil, err
		}
	}
	return s, nil
}

// routeRequest returns an RTM_GETROUTE message for one address, see rtnetlink(7).
func routeRequest(vip netip.Addr) []byte {
	size, family := vip.BitLen()/8, byte(unix.AF_INET)
	if vip.Is6() {
		family = unix.AF_INET6
	}
	b := make([]byte, routeAttrs+unix.SizeofRtAttr+size)
	binary.NativeEndian.PutUint32(b[0:], uint32(len(b)))
	binary.NativeEndian.PutUint16(b[4:], unix.RTM_GETROUTE)
	binary.NativeEndian.PutUint16(b[6:], unix.NLM_F_REQUEST)
	b[routeFamily], b[routeBits] = family, byte(vip.BitLen())
	binary.NativeEndian.PutUint16(b[routeAttrs:], uint16(unix.SizeofRtAttr+size))
	binary.NativeEndian.PutUint16(b[routeAttrs+2:], unix.RTA_DST)
	copy(b[routeAttrs+unix.SizeofRtAttr:], vip.AsSlice())
	return b
}

// run takes samples at this interval until ctx is done.
func (s *sampler) run(ctx context.Context, o *observer, every time.Duration) error {
	runtime.LockOSThread() // the kernel wakes a dedicated thread sooner
	defer runtime.UnlockOSThread()
	return steadily(ctx, every, func() error {
		for vip, request := range s.requests {
			for i, node := range s.nodes {
				at := o.now()
				held, err := s.local(s.sockets[i], request)
				if err != nil {
					return fmt.Errorf("cannot read the IP addresses of %s: %w", node.Name, err)
				}
				held = held && !node.off.Load() // the lab takes milliseconds to remove what a power failure ends at once
				o.recordOf(vip, func(r *verify.Recorder) { r.Sample(verify.Address, node.Name, at, held) })
			}
		}
		return nil
	})
}

// local asks one kernel. The answer is there as soon as the request is sent.
func (s *sampler) local(fd int, request []byte) (bool, error) {
	if err := unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return false, err
	}
	n, _, err := unix.Recvfrom(fd, s.buf[:], 0)
	if err != nil {
		return false, err
	}
	if n <= routeType || binary.NativeEndian.Uint16(s.buf[4:]) != unix.RTM_NEWROUTE {
		return false, nil // an error message: there is no route to the VIP
	}
	return s.buf[routeType] == unix.RTN_LOCAL, nil
}

func (s *sampler) close() {
	for _, fd := range s.sockets {
		_ = unix.Close(fd)
	}
}
