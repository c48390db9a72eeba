package listeners

import (
	"bufio"
	"encoding/binary"
	"io"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Transport is the protocol of a port, as the kernel names its table of sockets.
type Transport string

// The transports.
const (
	TCP Transport = "tcp"
	UDP Transport = "udp"
)

// The states of a socket that waits for clients, from the kernel's tcp_states.h.
const (
	stateListening   = "0A"
	stateUnconnected = "07"
)

// OnlyOnLoopback reports whether something listens on the port in this network namespace, and only on loopback addresses.
// It returns false if nothing listens, or if the kernel's tables cannot be read.
func OnlyOnLoopback(transport Transport, port uint16) bool {
	addrs := On(transport, port)
	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(addr netip.Addr) bool { return !addr.IsLoopback() })
}

// On returns the addresses on which something listens on the port in this network namespace. It returns none if the kernel's tables cannot
// be read.
func On(transport Transport, port uint16) (addrs []netip.Addr) {
	for _, family := range []string{"", "6"} {
		table, err := os.Open("/proc/thread-self/net/" + string(transport) + family)
		if err != nil {
			continue // IPv6 may be switched off
		}
		addrs = append(addrs, listenersIn(table, transport, port)...)
		_ = table.Close() // it was only read
	}
	return addrs
}

// listenersIn returns the local addresses of the sockets that wait for clients on the port.
func listenersIn(table io.Reader, transport Transport, port uint16) (addrs []netip.Addr) {
	lines := bufio.NewScanner(table)
	lines.Scan() // the heading
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 4 {
			continue
		}
		local := fields[1]
		state := fields[3]
		if transport == TCP && state != stateListening {
			break // the kernel lists all listeners first, and a busy host may have a million connections after them
		}
		waits := state == stateListening || state == stateUnconnected
		if at := socketAddress(local); waits && at.Port() == port {
			addrs = append(addrs, at.Addr())
		}
	}
	return addrs
}

// socketAddress reads ADDRESS:PORT in hexadecimal. The kernel prints the address as 32-bit words in the byte order of the host.
func socketAddress(text string) netip.AddrPort {
	const wordDigits = 8
	digits, portDigits, _ := strings.Cut(text, ":")
	var bytes []byte
	for ; len(digits) >= wordDigits; digits = digits[wordDigits:] {
		word, _ := strconv.ParseUint(digits[:wordDigits], 16, 32) // the kernel prints only digits
		bytes = binary.NativeEndian.AppendUint32(bytes, uint32(word))
	}
	addr, _ := netip.AddrFromSlice(bytes)
	port, _ := strconv.ParseUint(portDigits, 16, 16)
	return netip.AddrPortFrom(addr.Unmap(), uint16(port))
}
