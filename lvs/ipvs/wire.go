package ipvs

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lvs"
)

// This file contains the messages for destinations and sync daemons, which moby/ipvs supports only in part. The names follow the kernel's
// linux/ip_vs.h, which documents their meaning.

// Commands of the netlink family of IPVS.
const (
	cmdGetService = iota + 4
	cmdNewDest
	cmdSetDest
	cmdDelDest
	cmdGetDest
	cmdNewDaemon
	cmdDelDaemon
	cmdGetDaemon
)

// Attributes of a command.
const (
	attrService = iota + 1
	attrDest
	attrDaemon
)

// Attributes of a service.
const (
	svcFamily   = 1
	svcProtocol = 2
	svcAddr     = 3
	svcPort     = 4
	svcFWMark   = 5
	svcEngine   = 11
)

// Attributes of a destination.
const (
	destAddr       = 1
	destPort       = 2
	destMethod     = 3
	destWeight     = 4
	destUpper      = 5
	destLower      = 6
	destActive     = 7
	destInactive   = 8
	destPersistent = 9
	destFamily     = 11
	destStats      = 12
	destTunType    = 13
	destTunPort    = 14
	destTunFlags   = 15
)

// Attributes of the counters of a destination.
const (
	statsConnections = iota + 1
	statsPacketsIn
	statsPacketsOut
	statsBytesIn
	statsBytesOut
)

// Attributes of a sync daemon.
const (
	daemonState = iota + 1
	daemonInterface
	daemonID
	daemonMaxLen
	daemonGroup4
	daemonGroup6
	daemonPort
	daemonTTL
)

// message is a request to the kernel, to which attributes are appended.
type message []byte //nolint:recvcheck // whole parts are chained as with append; single attributes are added in place

// longestRequest is the size of one with a destination and its tunnel.
const longestRequest = 148

// request returns a message without attributes: the header of generic netlink, for version 1 of the family.
func request(command uint8) message {
	return append(make(message, 0, longestRequest), command, 1, 0, 0)
}

// key appends the attributes that identify a service.
func (m message) key(k lvs.ServiceKey) message {
	start := m.begin(attrService)
	m.short(svcFamily, family(k.IPv6))
	if k.FWMark != 0 {
		m.long(svcFWMark, k.FWMark)
	} else {
		m.short(svcProtocol, uint16(k.Protocol))
		m.address(svcAddr, k.Addr.Addr())
		m.port(svcPort, k.Addr.Port())
	}
	m.end(start)
	return m
}

// destination appends all attributes of a destination.
func (m message) destination(d lvs.Destination) message {
	start := m.begin(attrDest)
	m.short(destFamily, family(d.Addr.Addr().Is6()))
	m.address(destAddr, d.Addr.Addr())
	m.port(destPort, d.Addr.Port())
	m.long(destMethod, methods[d.Forwarding.Method])
	m.long(destWeight, uint32(d.Weight))
	m.long(destUpper, d.Upper)
	m.long(destLower, d.Lower)
	if d.Forwarding.Method == lvs.TUN {
		// Kernels before 5.2 only support IPIP and ignore these attributes.
		m.add(destTunType, uint8(d.Forwarding.Tunnel))
		m.port(destTunPort, d.Forwarding.Port)
		m.short(destTunFlags, uint16(d.Forwarding.Checksum))
	}
	m.end(start)
	return m
}

// daemon appends the attributes of a sync daemon. If d is nil, it appends only the role.
func (m message) daemon(role lvs.Role, d *lvs.Daemon) message {
	start := m.begin(attrDaemon)
	m.long(daemonState, uint32(role)+1)
	if d != nil {
		m.add(daemonInterface, nl.ZeroTerminated(d.Interface)...)
		m.long(daemonID, uint32(d.ID))
		if d.MaxLen != 0 {
			m.short(daemonMaxLen, d.MaxLen)
		}
		if d.Group.Is4() {
			m.add(daemonGroup4, d.Group.AsSlice()...)
		} else if d.Group.Is6() {
			m.add(daemonGroup6, d.Group.AsSlice()...)
		}
		m.short(daemonPort, d.Port)
		m.add(daemonTTL, d.TTL)
	}
	m.end(start)
	return m
}

// begin appends the header of an attribute, and returns its offset.
func (m *message) begin(typ uint16) (start int) {
	*m = binary.NativeEndian.AppendUint16(append(*m, 0, 0), typ)
	return len(*m) - unix.SizeofRtAttr
}

// end completes the attribute that begins at start.
func (m *message) end(start int) {
	binary.NativeEndian.PutUint16((*m)[start:], uint16(len(*m)-start))
	for len(*m)%unix.RTA_ALIGNTO != 0 {
		*m = append(*m, 0)
	}
}

func (m *message) add(typ uint16, value ...byte) {
	start := m.begin(typ)
	*m = append(*m, value...)
	m.end(start)
}

func (m *message) port(typ, port uint16) { m.add(typ, byte(port>>8), byte(port)) }

func (m *message) short(typ, n uint16) {
	m.add(typ, binary.NativeEndian.AppendUint16(make([]byte, 0, 2), n)...)
}

func (m *message) long(typ uint16, n uint32) {
	m.add(typ, binary.NativeEndian.AppendUint32(make([]byte, 0, 4), n)...)
}

// address appends an address in the kernel's format with 16 bytes.
func (m *message) address(typ uint16, a netip.Addr) {
	var value [16]byte
	copy(value[:], a.AsSlice())
	m.add(typ, value[:]...)
}

// Errors in answers.
var (
	errNothing = errors.New("the kernel's answer to an IPVS request is empty")
	errGarbled = errors.New("the kernel's answer to an IPVS request is garbled")
)

// attributes are the attributes of an answer, by type; nil: it is missing. Types that only newer kernels have are left out.
type attributes [destTunFlags + 1][]byte

// parse parses attributes.
func parse(b []byte) (attributes, error) {
	var out attributes
	for len(b) >= unix.SizeofRtAttr {
		n, typ := int(binary.NativeEndian.Uint16(b)), binary.NativeEndian.Uint16(b[2:])
		if n < unix.SizeofRtAttr || n > len(b) {
			return out, errGarbled
		}
		if typ &^= unix.NLA_F_NESTED; int(typ) < len(out) {
			out[typ] = b[unix.SizeofRtAttr:n]
		}
		const align = unix.RTA_ALIGNTO - 1
		b = b[min((n+align)&^align, len(b)):]
	}
	return out, nil
}

// nested parses the attributes inside an attribute of an answer.
func nested(answer []byte, typ uint16) (attributes, error) {
	outer, err := parse(answer[min(nl.SizeofGenlmsg, len(answer)):])
	if err != nil || outer[typ] == nil {
		return attributes{}, cmp.Or(err, errNothing)
	}
	return parse(outer[typ])
}

// number returns a number of one, two or four bytes, or 0 if the attribute is missing.
func (a *attributes) number(typ uint16) uint32 {
	switch b := a[typ]; len(b) {
	case 1:
		return uint32(b[0])
	case 2:
		return uint32(binary.NativeEndian.Uint16(b))
	case 4:
		return binary.NativeEndian.Uint32(b)
	}
	return 0
}

// port returns a port in network byte order, or 0 if the attribute is missing.
func (a *attributes) port(typ uint16) uint16 {
	if len(a[typ]) != 2 {
		return 0
	}
	return binary.BigEndian.Uint16(a[typ])
}

// counter returns a number of eight bytes, or 0 if the attribute is missing.
func (a *attributes) counter(typ uint16) uint64 {
	if len(a[typ]) != 8 {
		return 0
	}
	return binary.NativeEndian.Uint64(a[typ])
}

// getDestination parses a destination with its counters.
func getDestination(a attributes) (lvs.Destination, Connections, error) {
	n := 4
	if a.number(destFamily) == unix.AF_INET6 {
		n = 16
	}
	stats, err := parse(a[destStats])
	if err != nil || len(a[destAddr]) < n {
		return lvs.Destination{}, Connections{}, errGarbled
	}
	addr, _ := netip.AddrFromSlice(a[destAddr][:n]) // the length is always valid
	d := lvs.Destination{
		Addr: netip.AddrPortFrom(addr, a.port(destPort)), Weight: int(a.number(destWeight)), Upper: a.number(destUpper), Lower: a.number(destLower),
		Forwarding: lvs.Forwarding{Method: lvs.Local}, // also used for bypass, which cannot be configured
	}
	if method := slices.Index(methods[:], a.number(destMethod)); method >= 0 {
		d.Forwarding.Method = lvs.Method(method)
	}
	if f := &d.Forwarding; f.Method == lvs.TUN {
		f.Tunnel, f.Port, f.Checksum = lvs.Tunnel(a.number(destTunType)), a.port(destTunPort), lvs.Checksum(a.number(destTunFlags))
	}
	return d, Connections{
		Active: a.number(destActive), Inactive: a.number(destInactive), Persistent: a.number(destPersistent),
		Traffic: lvs.Traffic{
			Total: stats.counter(statsConnections), PacketsIn: stats.counter(statsPacketsIn), PacketsOut: stats.counter(statsPacketsOut),
			BytesIn: stats.counter(statsBytesIn), BytesOut: stats.counter(statsBytesOut),
		},
	}, nil
}

// getDaemon parses a sync daemon.
func getDaemon(a attributes) (lvs.Role, lvs.Daemon, error) {
	out := lvs.Daemon{
		Interface: unix.ByteSliceToString(a[daemonInterface]), ID: uint8(a.number(daemonID)), MaxLen: uint16(a.number(daemonMaxLen)),
		Port: uint16(a.number(daemonPort)), TTL: uint8(a.number(daemonTTL)),
	}
	for _, typ := range []uint16{daemonGroup4, daemonGroup6} {
		if group, ok := netip.AddrFromSlice(a[typ]); ok {
			out.Group = group
		}
	}
	state := a.number(daemonState)
	if state != 1 && state != 2 {
		return 0, out, fmt.Errorf("the kernel reports an IPVS sync daemon in the unknown state %d", state)
	}
	return lvs.Role(state - 1), out, nil
}
