package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"
)

// ndSolicited is the flag of an advertisement that answers a question.
const ndSolicited = 0x40

// Solicit asks a neighbour once for its MAC address, and waits 200 ms at most. It returns the zero MAC if there was no answer.
// from is an address of this host on that link. The question goes to known alone, unless that is zero.
//
// Unlike [Kernel.Probe] it asks as the kernel does. A neighbour that is starting would take a probe for a sign that its address is in use.
func (k *Kernel) Solicit(iface string, from, neighbour netip.Addr, known MAC) (answerer MAC, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cannot send an ARP or neighbour discovery request for %s on %s: %w", neighbour, iface, err)
		}
	}()
	link, err := k.link(iface)
	if err != nil {
		return MAC{}, err
	}
	mac, speaksARP := macOf(link)
	if !speaksARP {
		return MAC{}, nil
	}
	conn, err := listenConflicts(link, []netip.Addr{neighbour})
	if err != nil {
		return MAC{}, err
	}
	defer func() { _ = conn.Close() }() // nothing was written that could be lost
	question := solicitation(mac, from, neighbour)
	if known != (MAC{}) {
		question.to = known
	}
	if err := k.send(link, question); err != nil {
		return MAC{}, err
	}
	return awaitAnswer(conn, from, neighbour)
}

func solicitation(mac MAC, from, target netip.Addr) message {
	if target.Is4() {
		return message{broadcastMAC, unix.ETH_P_ARP, arp{op: arpRequest, senderMAC: mac, senderIP: from, targetIP: target}.marshal()}
	}
	return overIPv6(neighbour{kind: ndSolicit, source: from, dest: solicited(target), target: target, mac: mac})
}

// awaitAnswer waits for an answer to this host. What the neighbour sends by itself also arrives at a port that can only receive.
func awaitAnswer(conn *packet.Conn, asker, target netip.Addr) (MAC, error) {
	if err := conn.SetReadDeadline(time.Now().Add(probeInterval)); err != nil {
		return MAC{}, err
	}
	for buffer := make([]byte, longest); ; {
		n, from, err := conn.ReadFrom(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return MAC{}, nil
		} else if err != nil {
			return MAC{}, explain(err)
		}
		if said, ok := heardOf(target, buffer[:n], from); ok && said.addr == target && answersTo(buffer[:n], asker) {
			return said.station, nil
		}
	}
}

func answersTo(b []byte, asker netip.Addr) bool {
	if asker.Is4() {
		p, err := parseARP(b)
		return err == nil && p.op == arpReply && p.targetIP == asker
	}
	n, err := parseND(b)
	return err == nil && n.kind == ndAdvertise && n.flags&ndSolicited != 0 && n.dest == asker
}
