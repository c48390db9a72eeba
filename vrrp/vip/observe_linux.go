package vip

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// Observe reports other stations that claim to have one of addrs, which must all be of one family. It looks for
// the conflict of RFC 5227 section 2.4: an ARP packet, or a message of neighbour discovery, whose sender has
// one of addrs and a hardware address that belongs to no interface of this host. Observe sends nothing, so it
// sees only broadcasts and packets to this host. It reports a station once a second for each address, however
// often the station sends. emit is called from this goroutine and should not block for long: packets that the
// socket cannot queue are lost.
//
// Observe returns nil when ctx ends. The error wraps ErrInterface if the interface is missing, is down, or
// disappears: call Observe again when it is back. On an interface without ARP, Observe only waits for ctx.
func (k *Kernel) Observe(ctx context.Context, iface string, addrs []netip.Addr, emit func(addr netip.Addr, station MAC)) error {
	link, err := k.link(iface)
	if err != nil {
		return fmt.Errorf("cannot listen for address conflicts: %w", err)
	}
	if _, speaksARP := macOf(link); !speaksARP {
		<-ctx.Done()
		return nil
	}
	conn, err := listenConflicts(link, addrs)
	if err != nil {
		return fmt.Errorf("cannot listen for address conflicts on %s: %w", iface, err)
	}
	defer func() { _ = conn.Close() }() // nothing was written that could be lost
	stop := context.AfterFunc(ctx, func() {
		_ = conn.SetReadDeadline(time.Unix(1, 0)) // ends the read; fails only on a closed socket
	})
	defer stop()
	seen := sightings{}
	buffer := make([]byte, longest)
	for {
		n, from, err := conn.ReadFrom(buffer)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("cannot listen for address conflicts on %s: %w", iface, explain(err))
		}
		said, ok := heardOf(addrs[0], buffer[:n], from)
		if !ok || !slices.Contains(addrs, said.addr) || !seen.fresh(time.Now(), said) {
			continue
		}
		ours, err := k.isOurs(said.station)
		if err != nil {
			return fmt.Errorf("cannot listen for address conflicts on %s: %w", iface, err)
		}
		if !ours {
			emit(said.addr, said.station)
		}
	}
}

// longest is the size of the read buffer. ARP packets and messages of neighbour discovery are shorter, even
// with all options.
const longest = 512

// heardOf returns which station claims which address in a packet: of ARP, or of neighbour discovery if like is
// an IPv6 address. from is the source of the frame.
func heardOf(like netip.Addr, b []byte, from net.Addr) (sighting, bool) {
	if like.Is4() {
		p, err := parseARP(b)
		return sighting{p.senderIP, p.senderMAC}, err == nil
	}
	n, err := parseND(b)
	if err != nil {
		return sighting{}, false
	}
	if link, ok := from.(*packet.Addr); ok && n.mac == (MAC{}) && len(link.HardwareAddr) == len(n.mac) {
		n.mac = MAC(link.HardwareAddr)
	}
	return sighting{n.speaksFor(), n.mac}, n.mac != MAC{}
}

// listenConflicts opens a socket for packets on a link in which somebody claims one of addrs.
func listenConflicts(link netlink.Link, addrs []netip.Addr) (*packet.Conn, error) {
	filter, err := conflictFilter(addrs)
	if err != nil {
		return nil, err
	}
	protocol := unix.ETH_P_ARP
	if addrs[0].Is6() {
		protocol = unix.ETH_P_IPV6
	}
	conn, err := packet.Listen(&net.Interface{Index: link.Attrs().Index}, packet.Datagram, protocol, &packet.Config{Filter: filter})
	return conn, explain(err)
}

// conflictFilter accepts packets in which somebody claims one of addrs, so that other packets on a busy link
// wake nobody. It drops packets that this host sends, and packets for other hosts. The kernel counts among the
// latter those of VLANs without an interface here: they are another link, where the same addresses may exist.
// The filter sees packets without the Ethernet header. It compares only the last four bytes of IPv6 addresses.
func conflictFilter(addrs []netip.Addr) ([]bpf.RawInstruction, error) {
	const senderIP = 14 // see arp.marshal
	program := []bpf.Instruction{
		bpf.LoadExtension{Num: bpf.ExtType},
		bpf.JumpIf{Cond: bpf.JumpLessThan, Val: unix.PACKET_OTHERHOST, SkipTrue: 1},
		bpf.RetConstant{Val: 0},
	}
	if len(addrs) > 0 && addrs[0].Is6() {
		program = append(program,
			bpf.LoadAbsolute{Off: 6, Size: 1}, // the next header
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: icmpv6, SkipTrue: 1},
			bpf.RetConstant{Val: 0},
			bpf.LoadAbsolute{Off: ip6Header, Size: 1},
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: uint32(ndAdvertise), SkipTrue: 4},
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: uint32(ndSolicit), SkipTrue: 1},
			bpf.RetConstant{Val: 0},
			bpf.LoadAbsolute{Off: 20, Size: 4}, // the last bytes of the source
			bpf.Jump{Skip: 1},
			bpf.LoadAbsolute{Off: ip6Header + ndBody - 4, Size: 4}) // the last bytes of the target
	} else {
		program = append(program, bpf.LoadAbsolute{Off: senderIP, Size: 4})
	}
	for _, addr := range addrs {
		if addr.Is6() != addrs[0].Is6() || !addr.IsValid() {
			return nil, fmt.Errorf("the VIP %s does not have the same IP version as the VIP %s", addr, addrs[0])
		}
		b := addr.AsSlice()
		program = append(program,
			bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: binary.BigEndian.Uint32(b[len(b)-4:]), SkipTrue: 1},
			bpf.RetConstant{Val: longest})
	}
	return bpf.Assemble(append(program, bpf.RetConstant{Val: 0}))
}

// isOurs reports whether an interface of this host has the hardware address.
//
// All nodes of a virtual router have its hardware address (RFC 9568 section 7.3). A packet from such an address
// was received, so it came from another node.
func (k *Kernel) isOurs(mac MAC) (bool, error) {
	if bytes.HasPrefix(mac[:], []byte{0, 0, 0x5e, 0}) {
		return false, nil
	}
	s := &k.stations
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.changed.Swap(false) && time.Since(s.listed) < sightingEvery {
		return s.own[mac], nil
	}
	s.listed = time.Time{}
	var links []netlink.Link
	err := whole(func() (err error) {
		links, err = k.routes.LinkList()
		return err
	})
	if err != nil {
		return false, fmt.Errorf("cannot list interfaces: %w", explain(err))
	}
	s.own, s.listed = map[MAC]bool{}, time.Now()
	for _, l := range links {
		if hw := l.Attrs().HardwareAddr; len(hw) == len(mac) {
			s.own[MAC(hw)] = true
		}
	}
	return s.own[mac], nil
}

// stations has the hardware addresses of this host, for all observers. A new master announces hundreds of addresses at once, and
// listing hundreds of interfaces for each of them would keep the sockets busy for many seconds.
type stations struct {
	changed atomic.Bool // Watch has seen an interface change

	mu     sync.Mutex // guards the fields below
	own    map[MAC]bool
	listed time.Time
}

// sighting is a station that claims an address.
type sighting struct {
	addr    netip.Addr
	station MAC
}

// sightings has the time at which each sighting was last reported.
type sightings map[sighting]time.Time

const (
	// sightingEvery is the shortest time between two reports of a station for the same address.
	sightingEvery = time.Second
	// maxSightings limits the remembered sightings. If more stations appear in a second, probably with invented
	// hardware addresses, the others are not reported.
	maxSightings = 4096
)

// fresh reports whether a sighting should be reported, and remembers it.
func (s sightings) fresh(now time.Time, what sighting) bool {
	if at, known := s[what]; known && now.Sub(at) < sightingEvery {
		return false
	}
	if len(s) >= maxSightings {
		maps.DeleteFunc(s, func(_ sighting, at time.Time) bool { return now.Sub(at) >= sightingEvery })
	}
	if len(s) >= maxSightings {
		return false
	}
	s[what] = now
	return true
}
