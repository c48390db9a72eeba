package vip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/descriptor"
)

// Announce sends one gratuitous ARP for each address, or one unsolicited neighbour advertisement for an IPv6 address.
// The interface need not have the addresses yet. Announce never blocks. On an interface without ARP (loopback,
// dummy, tunnels) it does nothing and returns no error. The error wraps ErrInterface if the interface is
// missing or down; then the other addresses are not announced either.
//
// To look up the interface costs much more than to send, so announce many addresses in one call.
func (k *Kernel) Announce(iface string, addrs ...netip.Addr) error {
	link, err := k.link(iface)
	if err != nil {
		return fmt.Errorf("cannot announce %v: %w", addrs, err)
	}
	mac, speaksARP := macOf(link)
	if !speaksARP {
		return nil
	}
	router := slices.ContainsFunc(addrs, netip.Addr.Is6) && forwards(iface)
	for _, addr := range addrs {
		word := message{broadcastMAC, unix.ETH_P_ARP, nil}
		if addr.Is4() {
			word.body = gratuitousARP(mac, addr).marshal()
		} else {
			word = overIPv6(unsolicited(mac, addr, router))
		}
		if err := k.send(link, word); err != nil {
			return fmt.Errorf("cannot announce %s on %s: %w", addr, iface, err)
		}
	}
	return nil
}

// forwards reports whether the host forwards IPv6 packets that arrive by an interface.
func forwards(iface string) bool {
	b, err := os.ReadFile("/proc/sys/net/ipv6/conf/" + iface + "/forwarding")
	return err == nil && strings.TrimSpace(string(b)) != "0"
}

// message is a message to the stations on a link, without the Ethernet header.
type message struct {
	to       MAC
	protocol uint16
	body     []byte
}

func overIPv6(n neighbour) message {
	return message{groupMAC(n.dest), unix.ETH_P_IPV6, n.marshal()}
}

// send sends a message on an interface.
func (k *Kernel) send(link netlink.Link, m message) error {
	to := &unix.SockaddrLinklayer{
		Protocol: networkOrder(m.protocol),
		Ifindex:  link.Attrs().Index,
		Halen:    uint8(len(m.to)),
	}
	copy(to.Addr[:], m.to[:])
	return descriptor.Use(k.arp, func(fd int) error { return explain(unix.Sendto(fd, m.body, unix.MSG_DONTWAIT, to)) })
}

// probeInterval is the time between the probes of one Probe. RFC 5227 section 1.1 has seconds between them, for
// hosts that start; a candidate has only a master-down interval.
const probeInterval = 200 * time.Millisecond

// Ask asks the link once who has addr. Whoever answers is seen by Observe.
func (k *Kernel) Ask(iface string, addr netip.Addr) error {
	link, err := k.link(iface)
	if err != nil {
		return fmt.Errorf("cannot send an ARP or neighbour discovery request for %s: %w", addr, err)
	}
	mac, speaksARP := macOf(link)
	if !speaksARP {
		return nil
	}
	if err := k.send(link, questionAbout(mac, addr)); err != nil {
		return fmt.Errorf("cannot send an ARP or neighbour discovery request for %s on %s: %w", addr, iface, err)
	}
	return nil
}

func questionAbout(mac MAC, addr netip.Addr) message {
	if addr.Is4() {
		return message{broadcastMAC, unix.ETH_P_ARP, probeARP(mac, addr).marshal()}
	}
	return overIPv6(whoHas(addr))
}

// ProbeAtOnce is for how many addresses one Probe may ask. The socket has room for several answers about each.
const ProbeAtOnce = 64

// Probe asks the link who has addrs, which must all be of one family. When ctx ends, it returns by address the stations that
// have answered, sorted; the end of ctx is not an error. It sends the probe of RFC 5227 section 2.1.1, or that of RFC 4862
// section 5.4.2 for IPv6, at once and then every 200 ms. Every packet in which a station other than this host claims to have
// an address counts as an answer. The error wraps ErrInterface if the interface is missing or down. On an interface without ARP
// it returns no stations, at once. With an error it still returns the stations that were heard.
func (k *Kernel) Probe(ctx context.Context, iface string, addrs ...netip.Addr) (map[netip.Addr][]MAC, error) {
	owners, err := k.probe(ctx, iface, addrs)
	if err != nil {
		err = fmt.Errorf("cannot run an ARP or neighbour discovery probe on %s: %w", iface, err)
	}
	for _, macs := range owners {
		slices.SortFunc(macs, func(a, b MAC) int { return slices.Compare(a[:], b[:]) })
	}
	return owners, err
}

// probe is Probe without the order of the stations.
func (k *Kernel) probe(ctx context.Context, iface string, addrs []netip.Addr) (map[netip.Addr][]MAC, error) {
	owners, ours := map[netip.Addr][]MAC{}, map[MAC]bool{}
	link, err := k.link(iface)
	if err != nil {
		return nil, err
	}
	mac, speaksARP := macOf(link)
	if !speaksARP || len(addrs) == 0 {
		return owners, nil
	}
	conn, err := listenConflicts(link, addrs)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // nothing was written that could be lost
	var unasked error                   // why some were not asked even once
	for sent := 0; ctx.Err() == nil; {
		n, err := k.askAbout(link, mac, addrs[sent%len(addrs):])
		wait := probeInterval
		if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.ENOBUFS) {
			wait = queueDrains
		} else if err != nil {
			return owners, err
		}
		if sent, unasked = sent+n, nil; sent < len(addrs) {
			unasked = err
		}
		heard, err := listenFor(ctx, conn, addrs, wait)
		if err != nil {
			return owners, err
		}
		for _, said := range heard {
			if _, known := ours[said.station]; !known {
				if ours[said.station], err = k.isOurs(said.station); err != nil {
					return owners, err
				}
			}
			if !ours[said.station] && !slices.Contains(owners[said.addr], said.station) {
				owners[said.addr] = append(owners[said.addr], said.station)
			}
		}
	}
	return owners, unasked
}

// queueDrains is the pause before probes are sent for which the interface's queue had no room.
const queueDrains = 10 * time.Millisecond

// askAbout sends a probe for each address, and returns how many were sent.
func (k *Kernel) askAbout(link netlink.Link, mac MAC, addrs []netip.Addr) (sent int, err error) {
	for i, addr := range addrs {
		if err := k.send(link, questionAbout(mac, addr)); err != nil {
			return i, err
		}
	}
	return len(addrs), nil
}

// listenFor returns which stations claim to have one of addrs, heard during wait or until ctx ends.
func listenFor(ctx context.Context, conn *packet.Conn, addrs []netip.Addr, wait time.Duration) ([]sighting, error) {
	if err := conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() {
		_ = conn.SetReadDeadline(time.Unix(1, 0)) // ends the read; fails only on a closed socket
	})
	defer stop()
	var heard []sighting
	buffer := make([]byte, longest)
	for {
		n, from, err := conn.ReadFrom(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return heard, nil
		}
		if err != nil {
			return nil, explain(err)
		}
		said, ok := heardOf(addrs[0], buffer[:n], from)
		if ok && slices.Contains(addrs, said.addr) { // other packets, malformed or not, are not answers
			heard = append(heard, said)
		}
	}
}

// macOf returns the Ethernet address of an interface; false: it has no ARP.
func macOf(link netlink.Link) (MAC, bool) {
	attrs := link.Attrs()
	if attrs.RawFlags&(unix.IFF_NOARP|unix.IFF_LOOPBACK) != 0 || len(attrs.HardwareAddr) != len(MAC{}) {
		return MAC{}, false
	}
	return MAC(attrs.HardwareAddr), true
}

// networkOrder returns v with its bytes in network order, as packet(7) expects the protocol.
func networkOrder(v uint16) uint16 {
	return binary.NativeEndian.Uint16([]byte{byte(v >> 8), byte(v)})
}
