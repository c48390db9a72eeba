package rawip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/descriptor"
	"github.com/solovip/solovip/vrrp/vip"
)

// Sender sends the adverts of one instance. Its methods may be called at the same time.
//
// A Sender survives when its interface goes down and up, but not when it is deleted. An interface that is created
// again has a new index, and only a new Sender reaches it. The kernel does not report that: call Stands after a
// change of interfaces or addresses.
type Sender struct {
	config       Config // with Source filled in
	given        bool   // Source was configured
	index        int    // of the interface; 0: any
	socket       *os.File
	out          syscall.RawConn // the same socket
	destinations []netip.Addr

	mu     sync.Mutex // guards the fields below
	outbox *outbox
	ahLast map[netip.Addr]uint32 // sequence numbers by destination
}

// OpenSender opens the socket, even if the interface is down. It needs CAP_NET_RAW. The error wraps ErrInterface if
// the interface is missing or lacks the source address; other errors are final.
func OpenSender(config Config) (*Sender, error) {
	s, err := openSender(config)
	if err != nil {
		return nil, explained(config, err)
	}
	return s, nil
}

func openSender(config Config) (*Sender, error) {
	config, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	index, err := lookUp(config.Interface)
	if err != nil {
		return nil, err
	}
	given := config.Source.IsValid()
	sources, err := config.sources()
	if err != nil {
		return nil, err
	}
	if config.remembers() {
		config.Used.note(config, sources[0])
	}
	config.Source = sources[0]
	s := &Sender{
		config:       config,
		given:        given,
		index:        index,
		outbox:       newOutbox(familyOf(config.is6()).from(config.Source, index), index),
		ahLast:       make(map[netip.Addr]uint32),
		destinations: config.destinations(),
	}
	if err := s.open(); err != nil {
		if s.socket != nil {
			_ = s.socket.Close() // report the first error
		}
		return nil, err
	}
	return s, nil
}

// open opens the socket. A socket that also receives would do, but the Go runtime would poll it, and the kernel tells the
// poller after each packet that there is room for the next one: with a thousand instances that is a thousand wake-ups a second.
func (s *Sender) open() error {
	domain := unix.AF_INET
	if s.config.is6() {
		domain = unix.AF_INET6
	}
	fd, err := unix.Socket(domain, unix.SOCK_RAW|unix.SOCK_CLOEXEC, s.config.protocol()) // blocking, so that the runtime does not poll it
	if err != nil {
		return err
	}
	s.socket = os.NewFile(uintptr(fd), "vrrp sender")
	if s.out, err = s.socket.SyscallConn(); err != nil {
		return err
	}
	nothing := unix.SockFilter{Code: unix.BPF_RET} // returns 0: this socket receives nothing
	errs := []error{unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &nothing})}
	if !s.config.is6() {
		// The kernel copies each advert that arrives for the filter, unless the socket is bound to another destination. This one is
		// reserved (RFC 5771 section 4), and a group never becomes the source.
		errs = append(errs, unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{224, 0, 0, 0}}))
	}
	if s.config.Interface != "" {
		errs = append(errs, unix.BindToDevice(fd, s.config.Interface))
	}
	for _, o := range marks(s.config.is6(), s.config.TTL) {
		errs = append(errs, unix.SetsockoptInt(fd, o.level, o.name, o.value))
	}
	if len(s.config.AHKey) > 0 { // the checksum of AH covers the IP header
		errs = append(errs, unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_HDRINCL, 1))
	}
	return errors.Join(errs...)
}

// lookUp returns the index of the interface. Without a name it is 0. The error wraps ErrInterface if no adverts can be sent and
// received there.
func lookUp(name string) (index int, err error) {
	if name == "" {
		return 0, nil
	}
	return vip.Port(name)
}

// sources returns the possible source addresses of adverts, the best one first: the configured one, if this
// host has it, or those of the interface. keepalived also sends from an address that the host lacks. If it is another
// node's, that node's kernel drops the adverts, and both hold the virtual addresses (measured).
func (c Config) sources() ([]netip.Addr, error) {
	sources, err := c.hostSources()
	if err != nil || c.Base == "" || c.Base == c.Interface {
		return sources, err
	}
	return vip.Lent(c.Interface, sources)
}

// hostSources is sources, without regard to an interface that lies on top of Base.
func (c Config) hostSources() ([]netip.Addr, error) {
	if !c.Source.IsValid() {
		on := c.ground()
		own, err := vip.Own(on.iface, on.six, on.far, c.Virtual)
		if c.remembers() {
			c.Used.prefer(on, own)
		}
		return own, err
	}
	addrs, err := vip.LocalAddresses()
	if err != nil {
		return nil, err
	}
	if !slices.Contains(addrs, c.Source) {
		return nil, fmt.Errorf("source address %s is not on this host: add it, or correct "+
			"unicast_src_ip or mcast_src_ip: %w", c.Source, ErrInterface)
	}
	return []netip.Addr{c.Source}, nil
}

// Ready returns the source address that a Conn would have if it were opened now, or the error that Open would
// return because of the interface.
func (c Config) Ready() (netip.Addr, error) {
	if _, err := lookUp(c.Interface); err != nil {
		return netip.Addr{}, err
	}
	sources, err := c.sources()
	if err != nil {
		return netip.Addr{}, err
	}
	return sources[0], nil
}

// Stands returns why the Sender cannot send or receive any more: its interface was deleted, even if another one
// has the same name now, or the source address is gone, or the one to which peers send is back (see Used). The error
// wraps ErrInterface. Close the Sender then and open another one.
func (s *Sender) Stands() error {
	index, err := lookUp(s.config.Interface)
	if err != nil {
		return err
	}
	if index != s.index {
		return fmt.Errorf("interface %s was deleted and created again: %w", s.config.Interface, ErrInterface)
	}
	config := s.config
	if !s.given {
		config.Source = netip.Addr{}
	}
	sources, err := config.sources()
	switch {
	case err != nil:
		return err
	case !slices.Contains(sources, s.config.Source):
		return fmt.Errorf("interface %s has lost the address %s: %w", s.config.Interface, s.config.Source, ErrInterface)
	case config.remembers() && sources[0] != s.config.Source:
		return fmt.Errorf("interface %s now has the preferred source address %s, so adverts will no longer be sent from %s: %w",
			s.config.Interface, sources[0], s.config.Source, ErrInterface)
	}
	return nil
}

// Routed returns an error if this host has no route to any of the peers. An interface that is down has no routes at all, which is
// not reported here.
func (s *Sender) Routed() error {
	if link, err := net.InterfaceByIndex(s.index); err == nil && link.Flags&net.FlagRunning == 0 {
		return nil
	}
	dialer := net.Dialer{LocalAddr: &net.UDPAddr{IP: s.config.Source.AsSlice()}, Control: func(_, _ string, c syscall.RawConn) error {
		return descriptor.UseRaw(c, func(fd int) error { return unix.BindToDevice(fd, s.config.Interface) })
	}}
	var none error
	for _, peer := range s.config.Peers {
		conn, err := dialer.Dial("udp", netip.AddrPortFrom(peer, 9).String()) // looks for the route, and sends nothing
		if err == nil {
			_ = conn.Close() // nothing was sent by it
		}
		if !errors.Is(err, unix.ENETUNREACH) && !errors.Is(err, unix.EHOSTUNREACH) {
			return nil
		}
		none = fmt.Errorf("this host has no route to unicast_peer %s: add one", peer)
	}
	return none
}

// Place returns where the adverts of the other nodes for this instance arrive.
func (s *Sender) Place() Place {
	local := s.config.Group
	if len(s.config.Peers) > 0 {
		local = s.config.Source
	}
	return Place{iface: s.config.Interface, index: s.index, local: local, ahKey: string(s.config.AHKey)}
}

// Source returns the source address of the adverts.
func (s *Sender) Source() netip.Addr { return s.config.Source }

// Destinations returns where adverts are sent: the group or the peers. The caller must not change the slice.
func (s *Sender) Destinations() []netip.Addr { return s.destinations }

// Send sends one VRRP packet to dst. It never blocks: if the kernel's queue is full, the packet is dropped with
// an error, as the network might drop it. The error wraps ErrInterface if the interface is missing or down, or
// lacks the source address.
func (s *Sender) Send(payload []byte, dst netip.Addr) error {
	if dst.Is6() != s.config.is6() || !dst.IsValid() {
		return fmt.Errorf("cannot send an advert to %s: its IP version differs from that of the source address %s", dst, s.config.Source)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.config.AHKey) > 0 {
		payload = s.seal(payload, dst)
	}
	s.outbox.put(payload, dst)
	closed := s.out.Control(s.outbox.send)
	sent := s.outbox.err
	switch {
	case sent == nil:
	case errors.Is(sent, unix.EPERM): // sending needs no capability, so this is a firewall
		sent = fmt.Errorf("%w: a firewall rule on this host drops the advert", sent)
	case errors.Is(sent, unix.EINVAL) && dst.Is6(): // IPv6 returns this if there is no route, unlike IPv4
		sent = fmt.Errorf("%w: the source address is not on this host: %w", sent, ErrInterface)
	default:
		sent = explain(sent)
	}
	if closed != nil {
		sent = net.ErrClosed
	}
	if sent != nil {
		return fmt.Errorf("cannot send advert from %s to %s: %w", s.config.Source, dst, sent)
	}
	return nil
}

// Orphan allows the Sender to send from its source address after the host has lost that address. This is needed
// to say goodbye; otherwise backups would wait for adverts that cannot come. It works only for multicast, and
// only while the interface exists.
func (s *Sender) Orphan() error {
	level, option := unix.SOL_IP, unix.IP_TRANSPARENT
	if s.config.is6() {
		level, option = unix.SOL_IPV6, unix.IPV6_TRANSPARENT
	}
	err := descriptor.UseRaw(s.out, func(fd int) error { return unix.SetsockoptInt(fd, level, option, 1) })
	if err != nil {
		return fmt.Errorf("the source address of the adverts has been removed, and the socket cannot be set up to keep using it: %w", err)
	}
	return nil
}

// Close closes the socket.
func (s *Sender) Close() error { return s.socket.Close() }

// explain adds to an error of the kernel what the operator can do, and ErrInterface if a later change of the
// interface may solve the problem.
func explain(err error) error {
	switch {
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w: this needs CAP_NET_RAW: run as root, or give the unit "+
			"AmbientCapabilities=CAP_NET_RAW", err)
	case errors.Is(err, unix.ENODEV), errors.Is(err, unix.ENXIO), errors.Is(err, unix.ENETDOWN),
		errors.Is(err, unix.ENETUNREACH), errors.Is(err, unix.EADDRNOTAVAIL):
		return fmt.Errorf("%w: %w", err, ErrInterface)
	default:
		return err
	}
}

// explained adds to the error of opening a socket whose socket it is.
func explained(config Config, err error) error {
	return fmt.Errorf("cannot open vrrp socket (interface %q, vrid %d): %w", config.Interface, config.VRID, explain(err))
}
