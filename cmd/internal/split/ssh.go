package split

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
)

// SSH says how people are connected to this host. A cut must not drop that.
type SSH struct {
	Ports   []uint16     // TCP: 22, the ports of sshd on this host, and those of the sessions
	Remotes []netip.Addr // the other sides of the sessions
}

// sshPort is the port of SSH (RFC 4253 section 4.1).
const sshPort = 22

// FindSSH finds the SSH sessions of this host. One is the session in the environment variable SSH_CONNECTION, which the
// caller passes and which may be empty. The others are those of every process whose name begins with ssh. These are
// necessary because sudo hides the variable. Only root sees which connection belongs to which process.
func FindSSH(connection string) (SSH, error) {
	s := SSH{Ports: []uint16{sshPort}}
	if words := strings.Fields(connection); len(words) == 4 { // the client's address and port, then the server's
		remote, err := netip.ParseAddr(words[0])
		port, err2 := strconv.ParseUint(words[3], 10, 16)
		if err := errors.Join(err, err2); err != nil {
			return SSH{}, fmt.Errorf("cannot read SSH_CONNECTION (%q): %w", connection, err)
		}
		s.add(remote, uint16(port))
	}
	conns, err := connections()
	if err != nil {
		return SSH{}, err
	}
	server, client, err := sshSockets()
	if err != nil {
		return SSH{}, err
	}
	for _, c := range conns {
		switch {
		case server[c.inode]:
			s.add(c.remote.Addr(), c.local.Port())
		case client[c.inode]:
			s.add(c.remote.Addr(), c.remote.Port())
		}
	}
	slices.Sort(s.Ports)
	s.Ports = slices.Compact(s.Ports)
	return s, nil
}

func (s *SSH) add(remote netip.Addr, port uint16) {
	s.Ports = append(s.Ports, port)
	// A listener has no other side.
	if remote = remote.Unmap().WithZone(""); !remote.IsUnspecified() && !remote.IsLoopback() {
		s.Remotes = append(s.Remotes, remote)
	}
}

// sshSockets returns the inodes of the sockets of SSH servers and of SSH clients.
func sshSockets() (server, client map[uint64]bool, err error) {
	server, client = map[uint64]bool{}, map[uint64]bool{}
	names, err := filepath.Glob("/proc/[0-9]*/comm")
	if err != nil {
		return nil, nil, fmt.Errorf("cannot list processes: %w", err)
	}
	for _, name := range names {
		comm, err := os.ReadFile(name)
		if err != nil || !strings.HasPrefix(string(comm), "ssh") {
			continue // the process may have ended
		}
		of := client
		if strings.HasPrefix(string(comm), "sshd") {
			of = server
		}
		fds, _ := filepath.Glob(filepath.Join(filepath.Dir(name), "fd", "*")) // the pattern is valid
		for _, fd := range fds {
			target, err := os.Readlink(fd)
			number, ok := strings.CutPrefix(target, "socket:[")
			if err != nil || !ok {
				continue
			}
			if inode, err := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 64); err == nil {
				of[inode] = true
			}
		}
	}
	return server, client, nil
}

// connection is a TCP socket, as listed in /proc.
type connection struct {
	local, remote netip.AddrPort
	inode         uint64
}

// connections returns the TCP sockets in the calling thread's network namespace.
func connections() ([]connection, error) {
	var all []connection
	for _, name := range []string{"/proc/thread-self/net/tcp", "/proc/thread-self/net/tcp6"} {
		text, err := os.ReadFile(name)
		if errors.Is(err, os.ErrNotExist) {
			continue // there is no IPv6
		}
		if err != nil {
			return nil, fmt.Errorf("cannot list connections: %w", err)
		}
		for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
			words := strings.Fields(line)
			const inodeAt = 9
			if i == 0 || len(words) <= inodeAt { // the first line is the heading
				continue
			}
			c := connection{}
			var err1, err2, err3 error
			c.local, err1 = hexAddrPort(words[1])
			c.remote, err2 = hexAddrPort(words[2])
			c.inode, err3 = strconv.ParseUint(words[inodeAt], 10, 64)
			if err := errors.Join(err1, err2, err3); err != nil {
				return nil, fmt.Errorf("cannot read %s, line %d: %w", name, i+1, err)
			}
			all = append(all, c)
		}
	}
	return all, nil
}

// hexAddrPort reads an address in the format of /proc: 32-bit words in this machine's byte order, a colon, and the
// port.
func hexAddrPort(word string) (netip.AddrPort, error) {
	addr, port, _ := strings.Cut(word, ":")
	b, err := hex.DecodeString(addr)
	if err != nil || len(b) != 4 && len(b) != 16 {
		return netip.AddrPort{}, fmt.Errorf("%q is not a hexadecimal IP address and port", word)
	}
	for i := 0; i < len(b); i += 4 {
		binary.NativeEndian.PutUint32(b[i:], binary.BigEndian.Uint32(b[i:]))
	}
	n, err := strconv.ParseUint(port, 16, 16)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("%q does not contain a valid port: %w", word, err)
	}
	a, _ := netip.AddrFromSlice(b)
	return netip.AddrPortFrom(a, uint16(n)), nil
}

// Survives returns an error if a cut would end a session: it drops ARP, and the session's next hop is a peer. The cut
// never drops a session's ports, but it can drop its neighbour.
func (s *SSH) Survives(c Cut) error {
	if !c.drops(ARP) {
		return nil
	}
	for _, remote := range s.Remotes {
		hop, _, err := nextHop(remote)
		if err != nil {
			return err
		}
		mac, err := MACOf(hop)
		if err != nil {
			return err
		}
		hasPeersMAC := slices.ContainsFunc(c.MACs, func(m net.HardwareAddr) bool { return slices.Equal(m, mac) })
		if hasPeersMAC || slices.Contains(c.Peers, hop) {
			return fmt.Errorf("the SSH session from %s reaches this host through %s, so dropping ARP would end that session. "+
				"Run this command from the console, or change --block: omit arp, and use ip instead of all", remote, hop)
		}
	}
	return nil
}

// LinksTo returns the interfaces on which this host reaches the addresses without a router. The zone of an address
// names its interface.
func LinksTo(addrs []netip.Addr) ([]string, error) {
	var links []string
	for _, a := range addrs {
		hop, link := a, a.Zone()
		if link == "" {
			var err error
			if hop, link, err = nextHop(a); err != nil {
				return nil, err
			}
		}
		if hop == a && !slices.Contains(links, link) {
			links = append(links, link)
		}
	}
	return links, nil
}

// nextHop returns the next hop to an address, and the interface.
func nextHop(to netip.Addr) (hop netip.Addr, link string, err error) {
	routes, err := netlink.RouteGet(to.AsSlice())
	if err != nil {
		return netip.Addr{}, "", fmt.Errorf("cannot find the route to %s: %w", to, err)
	}
	if len(routes) == 0 {
		return netip.Addr{}, "", fmt.Errorf("there is no route to %s", to)
	}
	found, err := netlink.LinkByIndex(routes[0].LinkIndex)
	if err != nil {
		return netip.Addr{}, "", fmt.Errorf("cannot find the interface that leads to %s: %w", to, err)
	}
	hop = to
	if gateway, ok := netip.AddrFromSlice(routes[0].Gw); ok {
		hop = gateway.Unmap()
	}
	return hop, found.Attrs().Name, nil
}
