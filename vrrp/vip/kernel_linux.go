package vip

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/descriptor"
	"github.com/solovip/solovip/vrrp/holding"
)

// Kernel has the sockets to the kernel of one network namespace: that of the thread that called Open. Its
// methods may be called from several goroutines.
type Kernel struct {
	routes   *netlink.Handle          // for requests that the netlink package supports
	requests map[int]*nl.SocketHandle // for the few that it does not, by netlink family
	extend   *nl.SocketHandle         // for Extend: Watch does not report what this socket changes
	messages extensions
	stations stations
	arp      *os.File // packet socket that only sends, on any interface

	mu sync.Mutex
	// promoting has the indexes of the interfaces whose promote_secondaries is on; guarded by mu.
	promoting map[int]bool
	macvlans  map[int]bool // by index: the answers of hasVirtualMAC; guarded by mu
}

// Open opens the sockets. It needs CAP_NET_ADMIN and CAP_NET_RAW.
func Open() (*Kernel, error) {
	routes, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("cannot open netlink socket: %w", err)
	}
	socket, err := requestSocket()
	if err != nil {
		routes.Close()
		return nil, fmt.Errorf("cannot open netlink socket: %w", err)
	}
	extend, err := nl.Subscribe(unix.NETLINK_ROUTE)
	if err != nil {
		routes.Close()
		socket.Close()
		return nil, fmt.Errorf("cannot open netlink socket: %w", err)
	}
	// With protocol 0 the kernel queues no received packets on this socket, which is never read.
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		routes.Close()
		socket.Close()
		extend.Close()
		return nil, fmt.Errorf("cannot open packet socket for ARP: %w", explain(err))
	}
	return &Kernel{
		routes:   routes,
		requests: map[int]*nl.SocketHandle{unix.NETLINK_ROUTE: socket},
		extend:   &nl.SocketHandle{Socket: extend},
		arp:      os.NewFile(uintptr(fd), "arp"),
		macvlans: map[int]bool{}, promoting: map[int]bool{},
	}, nil
}

// Close closes the sockets. Addresses stay as they are.
func (k *Kernel) Close() error {
	k.routes.Close()
	k.requests[unix.NETLINK_ROUTE].Close()
	k.extend.Close()
	return k.arp.Close()
}

// Add adds the address to its interface, or gives an existing one a new lifetime. The kernel removes the
// address when the lifetime has passed and Add was not called again. The lifetime is rounded up to whole
// seconds, and the kernel may be up to 1.3 s late: see LifetimeLate. 0 means for ever, even if the address had
// a lifetime before.
//
// The error wraps ErrInterface if the interface is missing, and ErrIPv6Off if it accepts no IPv6 addresses. An
// interface that is down accepts addresses.
func (k *Kernel) Add(a Address, lifetime time.Duration) error {
	if err := k.put(a, lifetime, unix.NLM_F_REPLACE); err != nil {
		return fmt.Errorf("cannot add %s: %w", a, err)
	}
	return nil
}

// Restore adds the address if it is missing, and reports whether it was. An existing address may have any label
// or lifetime. The errors are those of Add.
func (k *Kernel) Restore(a Address, lifetime time.Duration) (gone bool, err error) {
	err = k.put(a, lifetime, unix.NLM_F_EXCL)
	if errors.Is(err, unix.EEXIST) {
		// Extend may have put it back a moment ago, which Watch does not report. This request it does.
		return false, k.put(a, lifetime, unix.NLM_F_REPLACE)
	}
	if err != nil {
		return false, fmt.Errorf("cannot add %s: %w", a, err)
	}
	return true, nil
}

// put sends the address to the kernel. flag is NLM_F_REPLACE, or NLM_F_EXCL for an address that must not exist yet.
func (k *Kernel) put(a Address, lifetime time.Duration, flag int) error {
	if err := a.Check(); err != nil {
		return err
	}
	seconds, err := validSeconds(lifetime)
	if err != nil {
		return err
	}
	link, err := k.index(a.Interface)
	if err != nil {
		return err
	}
	if a.Prefix.Addr().Is6() {
		return k.put6(link.Attrs().Index, a, seconds, flag)
	}
	if err := k.PromoteSecondaries(link); err != nil {
		return err
	}
	_, err = k.request4(link.Attrs().Index, a, seconds, flag|unix.NLM_F_ACK).Execute(unix.NETLINK_ROUTE, 0)
	if errors.Is(err, unix.EINVAL) {
		return cmp.Or[error](k.otherScope(a), explain(err))
	}
	return explain(err)
}

// otherScope returns a [ScopeError] if another address of the subnet has another scope.
func (k *Kernel) otherScope(a Address) error {
	on, err := k.Entries(a.Interface)
	if err != nil {
		return err
	}
	scope, _ := a.ScopeNumber()
	for _, e := range on {
		if e.Prefix.Masked() == a.Prefix.Masked() && e.Scope != strconv.Itoa(scope) {
			return &ScopeError{e.Scope}
		}
	}
	return nil
}

// Remove removes the address with exactly this prefix length; with another length it stays. It is no error if
// the address or the interface does not exist.
func (k *Kernel) Remove(a Address) error {
	link, err := k.index(a.Interface)
	if errors.Is(err, ErrInterface) {
		return nil
	}
	if err == nil {
		err = k.PromoteSecondaries(link)
	}
	if err == nil {
		err = k.deleteAddress(link.Attrs().Index, a.Prefix, true)
	}
	if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) && !errors.Is(err, unix.ENODEV) {
		return fmt.Errorf("cannot remove %s: %w", a, explain(err))
	}
	return nil
}

// maxPrefixLengths limits the loop of Delete. An interface can have the same IPv4 address once for each prefix
// length, and an IPv6 address only once.
const maxPrefixLengths = 33

// Delete removes the address from its interface with any prefix length: the kernel would also answer for an
// address that somebody has added with another mask. Other addresses are not affected. It is no error if the
// address or the interface does not exist.
func (k *Kernel) Delete(a Address) error {
	if err := a.Check(); err != nil {
		return fmt.Errorf("cannot delete address %w", err)
	}
	link, err := k.index(a.Interface)
	if errors.Is(err, ErrInterface) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot delete %s: %w", a, err)
	}
	// If this fails, which happens only if deleting fails, too, the VIP is deleted all the same: it is less
	// harmful to lose an address of the host than to have two holders.
	others := k.PromoteSecondaries(link)
	for range maxPrefixLengths {
		if a.Prefix.Addr().Is6() {
			err = k.delete6(link.Attrs().Index, a.Prefix.Addr())
		} else {
			err = k.deleteAddress(link.Attrs().Index, a.Prefix, false)
		}
		if err != nil {
			break
		}
	}
	switch {
	case errors.Is(err, unix.EADDRNOTAVAIL), errors.Is(err, unix.ENODEV):
		err = nil // none is left, as intended
	case err != nil:
		err = explain(err)
	}
	if err := errors.Join(err, others); err != nil {
		return fmt.Errorf("cannot delete %s: %w", a, err)
	}
	return nil
}

// deleteAddress deletes one entry for the address: with exact the one with the same prefix length, otherwise
// the first one with any length, which works only for IPv4. It returns EADDRNOTAVAIL if there is none.
func (k *Kernel) deleteAddress(index int, p netip.Prefix, exact bool) error {
	family := unix.AF_INET
	if p.Addr().Is6() {
		family = unix.AF_INET6
	}
	message := nl.NewIfAddrmsg(family)
	message.Index = uint32(index)
	message.Prefixlen = uint8(p.Bits())
	request := k.request(unix.RTM_DELADDR, unix.NLM_F_ACK)
	request.AddData(message)
	request.AddData(nl.NewRtAttr(unix.IFA_LOCAL, p.Addr().AsSlice()))
	if exact { // the kernel compares the length only if IFA_ADDRESS is given
		request.AddData(nl.NewRtAttr(unix.IFA_ADDRESS, p.Addr().AsSlice()))
	}
	_, err := request.Execute(unix.NETLINK_ROUTE, 0)
	return err
}

// Entries returns the addresses of an interface in the kernel's order, IPv4 first. The error wraps ErrInterface
// if the interface is missing.
func (k *Kernel) Entries(iface string) ([]holding.Entry, error) {
	link, err := k.index(iface)
	if err != nil {
		return nil, fmt.Errorf("cannot list addresses: %w", err)
	}
	four, err4 := addressesOn(k.requests[unix.NETLINK_ROUTE], link.Attrs().Index, unix.AF_INET)
	six, err6 := addressesOn(k.requests[unix.NETLINK_ROUTE], link.Attrs().Index, unix.AF_INET6)
	if err := errors.Join(err4, err6); err != nil {
		return nil, fmt.Errorf("cannot list addresses of %s: %w", iface, err)
	}
	entries := make([]holding.Entry, 0, len(four)+len(six))
	for _, a := range append(four, six...) {
		e := holding.Entry{
			Address:    Address{Prefix: a.prefix, Interface: iface, Label: a.label, Scope: strconv.Itoa(a.scope), Broadcast: a.broadcast},
			Deprecated: a.flags&unix.IFA_F_DEPRECATED != 0,
		}
		if a.peer.IsValid() {
			e.Prefix = netip.PrefixFrom(a.prefix.Addr(), a.peer.BitLen())
		}
		if a.valid != math.MaxUint32 {
			e.Lifetime = max(time.Duration(a.valid)*time.Second, time.Nanosecond) // never 0, which means for ever
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// maxDumps is how often whole tries.
const maxDumps = 10

// whole repeats a dump that was interrupted by a change. The kernel marks a dump in several parts if something
// changed in between; entries may be missing then.
func whole(dump func() error) error {
	var err error
	for range maxDumps {
		if err = dump(); !errors.Is(err, netlink.ErrDumpInterrupted) {
			break
		}
	}
	return err
}

// devconfPromoteSecondaries is the index of promote_secondaries in an interface's IFLA_INET_CONF: see
// linux/ip.h.
const devconfPromoteSecondaries = 20

// PromoteSecondaries turns on net.ipv4.conf.<interface>.promote_secondaries, once for each interface. With it,
// when the first address of a subnet is removed, the kernel makes the next one the first instead of deleting
// all. This matters if a VIP is the first address of its subnet, and has to be on before a lifetime can end
// without the daemon. It uses netlink because /proc/sys is read-only in containers.
func (k *Kernel) PromoteSecondaries(link netlink.Link) error {
	index := link.Attrs().Index
	k.mu.Lock()
	done := k.promoting[index]
	k.mu.Unlock()
	if done {
		return nil
	}
	message := nl.NewIfInfomsg(unix.AF_UNSPEC)
	message.Index = int32(index)
	spec := nl.NewRtAttr(unix.IFLA_AF_SPEC, nil)
	conf := spec.AddRtAttr(unix.AF_INET, nil).AddRtAttr(unix.IFLA_INET_CONF, nil)
	conf.AddRtAttr(devconfPromoteSecondaries, nl.Uint32Attr(1))
	request := k.request(unix.RTM_SETLINK, unix.NLM_F_ACK)
	request.AddData(message)
	request.AddData(spec)
	if _, err := request.Execute(unix.NETLINK_ROUTE, 0); err != nil {
		return fmt.Errorf("cannot set promote_secondaries of %s: %w", link.Attrs().Name, explain(err))
	}
	k.mu.Lock()
	k.promoting[index] = true
	k.mu.Unlock()
	return nil
}

// request returns a netlink request for the socket of Open.
func (k *Kernel) request(kind, flags int) *nl.NetlinkRequest {
	request := nl.NewNetlinkRequest(kind, flags)
	request.Sockets = k.requests
	return request
}

// index returns a link of which only the name and the index are set. That needs one small system call, while
// link reads everything that the kernel knows about the interface; each held address is extended once a second.
// The index is never cached, because an interface that is created again has a new one. The error wraps
// ErrInterface if the interface does not exist.
func (k *Kernel) index(iface string) (netlink.Link, error) {
	request, err := unix.NewIfreq(iface)
	if err != nil {
		return k.link(iface) // an alternative name, which may be longer
	}
	err = descriptor.Use(k.arp, func(fd int) error { return unix.IoctlIfreq(fd, unix.SIOCGIFINDEX, request) })
	if errors.Is(err, unix.ENODEV) {
		err = netlink.LinkNotFoundError{}
	}
	if err != nil {
		return nil, linkError(iface, err)
	}
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: iface, Index: int(request.Uint32())}}, nil
}

// link looks up an interface. The error wraps ErrInterface if it does not exist.
func (k *Kernel) link(iface string) (netlink.Link, error) {
	link, err := k.routes.LinkByName(iface)
	return link, linkError(iface, err)
}

// linkError explains why an interface could not be looked up.
func linkError(iface string, err error) error {
	var missing netlink.LinkNotFoundError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &missing):
		return fmt.Errorf("interface %s does not exist (`ip link` lists the existing interfaces): %w", iface, ErrInterface)
	default:
		return fmt.Errorf("cannot look up interface %s: %w", iface, err)
	}
}

// explain adds to an error of the kernel what the operator can do, and ErrInterface if a later change of the
// interface may solve the problem.
func explain(err error) error {
	switch {
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EACCES):
		return fmt.Errorf("%w: this needs CAP_NET_ADMIN and CAP_NET_RAW: run as root, or give the unit "+
			"AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW", err)
	case errors.Is(err, unix.ENETDOWN), errors.Is(err, unix.ENXIO), errors.Is(err, unix.ENODEV):
		return fmt.Errorf("%w: %w", err, ErrInterface)
	default:
		return err
	}
}
