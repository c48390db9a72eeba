package netns

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"
)

// ndVoice asks the client's network by neighbour discovery (RFC 4861) who has an IPv6 VIP. It works like arpVoice: the
// answer goes to the hardware address in the question, which contains the question's number.
type ndVoice struct {
	conn     *packet.Conn
	mac      net.HardwareAddr
	from     netip.Addr
	vip      netip.Addr
	nodeOf   func(net.HardwareAddr) string
	announce func(node string) // called for each unsolicited advertisement for the VIP
	buf      [256]byte
}

// Neighbour discovery over Ethernet: offsets in the frame.
const (
	ndSource    = 14 + 8 // the IPv6 addresses
	ndICMP      = 14 + 40
	ndTarget    = ndICMP + 8
	ndOption    = ndTarget + 16 // the sender's hardware address
	ndLen       = ndOption + 8
	ndSolicit   = 135
	ndAdvertise = 136
)

// newNDVoice opens the client's socket on an interface. Call it inside the client's namespace.
func newNDVoice(link string, from, vip netip.Addr) (*ndVoice, error) {
	ifi, err := net.InterfaceByName(link)
	if err != nil {
		return nil, fmt.Errorf("cannot find the client's interface %s: %w", link, err)
	}
	conn, err := packet.Listen(ifi, packet.Raw, unix.ETH_P_IPV6, nil)
	if err != nil {
		return nil, fmt.Errorf("cannot open a packet socket on the client: %w", err)
	}
	return &ndVoice{conn: conn, mac: ifi.HardwareAddr, from: from, vip: vip}, nil
}

func (v *ndVoice) ask(seq uint32) {
	frame := v.question(seq)
	// If this fails, the question counts as unanswered.
	_, _ = v.conn.WriteTo(frame, &packet.Addr{HardwareAddr: frame[:6]})
}

func (v *ndVoice) question(seq uint32) []byte {
	end := v.vip.As16()
	group := netip.AddrFrom16([16]byte{0xff, 2, 11: 1, 12: 0xff, 13: end[13], 14: end[14], 15: end[15]})
	frame := slices.Concat([]byte{0x33, 0x33, 0xff, end[13], end[14], end[15]}, v.mac, []byte{0x86, 0xdd},
		[]byte{0x60, 0, 0, 0, 0, ndLen - ndICMP, unix.IPPROTO_ICMPV6, 255}, v.from.AsSlice(), group.AsSlice(),
		[]byte{ndSolicit, 0, 0, 0, 0, 0, 0, 0}, v.vip.AsSlice(), []byte{1, 1})
	frame = binary.BigEndian.AppendUint16(frame, arpMark)
	frame = binary.BigEndian.AppendUint32(frame, seq)
	sum := uint32(ndLen-ndICMP) + unix.IPPROTO_ICMPV6 // the length and protocol in the pseudo-header
	for i := ndSource; i < ndLen; i += 2 {
		sum += uint32(binary.BigEndian.Uint16(frame[i:]))
	}
	sum = sum>>16 + sum&0xffff
	sum += sum >> 16
	binary.BigEndian.PutUint16(frame[ndICMP+2:], ^uint16(sum))
	return frame
}

func (v *ndVoice) listen(deadline time.Time) (seq uint32, node string, err error) {
	if err := v.conn.SetReadDeadline(deadline); err != nil {
		return 0, "", err
	}
	for {
		n, _, err := v.conn.ReadFrom(v.buf[:])
		if err != nil {
			return 0, "", err
		}
		seq, mac, what := readND(v.buf[:n], v.vip)
		switch what {
		case arpAnswer:
			return seq, v.nodeOf(mac), nil
		case arpAnnouncement:
			v.announce(v.nodeOf(mac))
		case arpOther:
		}
	}
}

// readND does for an IPv6 VIP what readARP does for an IPv4 one.
func readND(frame []byte, vip netip.Addr) (seq uint32, mac net.HardwareAddr, what int) {
	if len(frame) < ndLen || frame[14+6] != unix.IPPROTO_ICMPV6 || frame[ndICMP] != ndAdvertise || frame[ndOption] != 2 ||
		netip.AddrFrom16([16]byte(frame[ndTarget:ndOption])) != vip {
		return 0, nil, arpOther
	}
	mac = net.HardwareAddr(frame[ndOption+2 : ndLen])
	if binary.BigEndian.Uint16(frame) == arpMark {
		return binary.BigEndian.Uint32(frame[2:]), mac, arpAnswer
	}
	return 0, mac, arpAnnouncement
}
