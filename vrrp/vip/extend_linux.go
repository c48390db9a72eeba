package vip

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// Extension is an address that is on an interface, and its new lifetime.
type Extension struct {
	Address
	Lifetime time.Duration
}

// extendAtOnce is how many addresses one system call extends.
const extendAtOnce = 256

// extensions has the messages of Extend. A host with a thousand addresses extends a thousand of them each second, so
// they are made once.
type extensions struct {
	buffer []byte     // the last message that was sent
	answer [4096]byte // the last one that was received
	made   map[extended][]byte
}

// extended is what a message depends on.
type extended struct {
	Address
	index, seconds int
}

// Extend does for many IPv4 addresses what Add does for one, with one system call for hundreds of them. The
// error does not say which addresses could not be extended; Add does.
func (k *Kernel) Extend(all []Extension) error {
	indexes := map[string]int{}
	for portion := range slices.Chunk(all, extendAtOnce) {
		for i := range portion {
			if name := portion[i].Interface; indexes[name] == 0 {
				link, err := k.index(name)
				if err == nil {
					err = k.PromoteSecondaries(link)
				}
				if err != nil {
					return err
				}
				indexes[name] = link.Attrs().Index
			}
		}
		if err := k.extendAll(portion, indexes); err != nil {
			return fmt.Errorf("cannot extend the lifetime of %d addresses: %w", len(portion), explain(err))
		}
	}
	return nil
}

// message returns the message that extends an address. Its sequence number and flags have yet to be set.
func (k *Kernel) message(e Extension, index int) ([]byte, error) {
	seconds, err := validSeconds(e.Lifetime)
	if err != nil {
		return nil, err
	}
	key, m := extended{e.Address, index, seconds}, &k.messages
	message := m.made[key]
	if message == nil {
		if len(m.made) >= maxMessages { // of addresses that a reload has removed, or of other lifetimes
			m.made = nil
		}
		if m.made == nil {
			m.made = map[extended][]byte{}
		}
		message = k.request4(index, e.Address, seconds, unix.NLM_F_REPLACE).Serialize()
		m.made[key] = message
	}
	return message, nil
}

// maxMessages limits how many messages are kept.
const maxMessages = 32768

// request4 returns the request for an IPv4 address on an interface, with a lifetime in seconds; 0: for ever.
func (k *Kernel) request4(index int, a Address, seconds, flags int) *nl.NetlinkRequest {
	addr := a.Prefix.Addr().AsSlice()
	scope, _ := a.ScopeNumber() // Check has verified it
	message := nl.NewIfAddrmsg(unix.AF_INET)
	message.Index, message.Prefixlen, message.Scope = uint32(index), uint8(a.Prefix.Bits()), uint8(scope)
	request := k.request(unix.RTM_NEWADDR, flags|unix.NLM_F_CREATE)
	request.AddData(message)
	request.AddData(nl.NewRtAttr(unix.IFA_LOCAL, addr))
	request.AddData(nl.NewRtAttr(unix.IFA_ADDRESS, addr))
	if a.Broadcast.IsValid() && !a.Broadcast.IsUnspecified() {
		request.AddData(nl.NewRtAttr(unix.IFA_BROADCAST, a.Broadcast.AsSlice()))
	}
	if k.hasVirtualMAC(index) {
		request.AddData(nl.NewRtAttr(unix.IFA_RT_PRIORITY, nl.Uint32Attr(routeMetric)))
	}
	if a.Label != "" {
		request.AddData(nl.NewRtAttr(unix.IFA_LABEL, nl.ZeroTerminated(a.Label)))
	}
	if seconds > 0 {
		// The preferred lifetime must not exceed the valid one. If it were shorter, the address would become
		// "deprecated".
		life := nl.IfaCacheInfo{IfaCacheinfo: unix.IfaCacheinfo{Valid: uint32(seconds), Prefered: uint32(seconds)}} //nolint:misspell // the name is theirs
		request.AddData(nl.NewRtAttr(unix.IFA_CACHEINFO, life.Serialize()))
	}
	return request
}

// hasVirtualMAC reports whether the interface is a private macvlan on top of another interface of this host.
func (k *Kernel) hasVirtualMAC(index int) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if is, known := k.macvlans[index]; known {
		return is
	}
	link, err := k.routes.LinkByIndex(index)
	m, is := link.(*netlink.Macvlan)
	if is = is && m.Mode == netlink.MACVLAN_MODE_PRIVATE && m.NetNsID < 0; err == nil {
		k.macvlans[index] = is
	}
	return is
}

// extendAll extends several addresses with one message and returns the first error. The kernel replies to each
// request that fails, and always to the last one.
func (k *Kernel) extendAll(all []Extension, indexes map[string]int) error {
	socket := k.extend
	socket.Socket.Lock()
	defer socket.Socket.Unlock()
	first := socket.Seq + 1
	k.messages.buffer = k.messages.buffer[:0]
	for i, e := range all {
		message, err := k.message(e, indexes[e.Interface])
		if err != nil {
			return err
		}
		socket.Seq++
		header := len(k.messages.buffer) // linux/netlink.h: length, type, flags, sequence number, port
		k.messages.buffer = append(k.messages.buffer, message...)
		header6, header8 := k.messages.buffer[header+6:], k.messages.buffer[header+8:]
		if i == len(all)-1 {
			binary.NativeEndian.PutUint16(header6, binary.NativeEndian.Uint16(header6)|unix.NLM_F_ACK)
		}
		binary.NativeEndian.PutUint32(header8, socket.Seq)
	}
	fd, to := socket.Socket.GetFd(), &unix.SockaddrNetlink{Family: unix.AF_NETLINK}
	if err := unix.Sendto(fd, k.messages.buffer, 0, to); err != nil {
		return err
	}
	var failed error
	answers := k.messages.answer[:]
	for {
		n, _, err := unix.Recvfrom(fd, answers, unix.MSG_DONTWAIT) // the kernel has answered before Sendto returns
		if err != nil {
			return err
		}
		list, err := syscall.ParseNetlinkMessage(answers[:n])
		if err != nil {
			return err
		}
		for _, a := range list {
			if a.Header.Type != unix.NLMSG_ERROR || len(a.Data) < 4 || a.Header.Seq-first >= uint32(len(all)) {
				continue // left over from another request
			}
			if errno := -int32(binary.NativeEndian.Uint32(a.Data)); errno != 0 && failed == nil {
				failed = unix.Errno(errno)
			}
			if a.Header.Seq == socket.Seq {
				return failed
			}
		}
	}
}

// othersOnly is a socket filter that drops notifications of addresses that Extend has changed. This program extends lifetimes
// each second, possibly a thousand of them.
func (k *Kernel) othersOnly() ([]bpf.Instruction, error) {
	own, err := k.extend.Socket.GetPid()
	if err != nil {
		return nil, err
	}
	// A filter reads numbers as big-endian; a netlink header (linux/netlink.h) has them in host byte order.
	kind, port := make([]byte, 2), make([]byte, 4)
	binary.NativeEndian.PutUint16(kind, unix.RTM_NEWADDR)
	binary.NativeEndian.PutUint32(port, own)
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: 4, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(binary.BigEndian.Uint16(kind)), SkipTrue: 3},
		bpf.LoadAbsolute{Off: 12, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: binary.BigEndian.Uint32(port), SkipTrue: 1},
		bpf.RetConstant{Val: 0},
		bpf.RetConstant{Val: math.MaxUint32}, // all of it
	}, nil
}
