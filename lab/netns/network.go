package netns

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lab/scenario"
)

// iface is the name of every host's interface on the first network.
const iface = scenario.FirstLink

// network is the lab's wiring. Each network has a bridge in the stage's own namespace, with a port for each connected
// host.
type network struct {
	switches []*netlink.Bridge
	hosts    map[string]*host
	blocked  []blocked
	bits     int            // prefix length of its addresses
	six      []netip.Prefix // the networks of IPv6 claims, on the first switch; none: the hosts have no IPv6
}

// newNetwork creates the switches and the hosts.
func newNetwork(s scenario.Scenario) (*network, error) {
	hosts, claims := s.Hosts, s.Claims
	n := &network{hosts: make(map[string]*host), bits: claims[0].VIP.Bits()}
	for _, c := range claims {
		if p := c.VIP.Masked(); p.Addr().Is6() && !slices.Contains(n.six, p) {
			n.six = append(n.six, p)
		}
	}
	if err := n.addSwitch("switch"); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(hosts, func(h scenario.Host) bool { return h.Second.IsValid() }) {
		if err := n.addSwitch("switch2"); err != nil {
			return nil, err
		}
	}
	for _, h := range hosts {
		made, err := n.addHost(s, h)
		if err != nil {
			n.close()
			return nil, fmt.Errorf("cannot create the host %s: %w", h.Name, err)
		}
		n.hosts[h.Name] = made
	}
	return n, nil
}

func (n *network) addSwitch(name string) error {
	flood := false // nobody sends group queries here, so multicast has to reach every port
	bridge := &netlink.Bridge{LinkAttrs: netlink.LinkAttrs{Name: name}, MulticastSnooping: &flood}
	if err := netlink.LinkAdd(bridge); err != nil {
		return fmt.Errorf("cannot create the lab's switch (a Linux bridge): %w", err)
	}
	if err := netlink.LinkSetUp(bridge); err != nil {
		return fmt.Errorf("cannot bring up the lab's switch: %w", err)
	}
	n.switches = append(n.switches, bridge)
	return nil
}

// cable connects a host to a switch.
type cable struct {
	name string     // the host's interface
	port string     // the switch's end
	addr netip.Addr // of the interface
	mac  net.HardwareAddr

	network  int           // index of its switch
	delay    *atomic.Int64 // see lay; nil: it is never slow
	isolated bool          // see setIsolated
}

func (n *network) addHost(s scenario.Scenario, h scenario.Host) (*host, error) {
	ns, err := newNamespace()
	if err != nil {
		return nil, err
	}
	made := &host{Host: h, ns: ns}
	made.cables = []cable{{name: iface, port: "to-" + h.Name, addr: h.Addr, mac: hardwareAddr(h.Addr)}}
	if h.Second.IsValid() {
		made.cables = append(made.cables, cable{name: scenario.SecondLink, port: "to2-" + h.Name, addr: h.Second, mac: hardwareAddr(h.Second), network: 1})
	}
	if s.Apart(h) {
		made.cables[0].network = 1
	}
	if s.Does(scenario.SlowLink, h.Name) {
		for i := range made.cables {
			made.cables[i].delay = &made.delay
		}
	}
	err = made.inside(func() error {
		// If no claim uses IPv6, it only adds noise. If one does, the kernel does not need to check for duplicate
		// addresses, because there are none. Some containers mount /proc/sys read-only.
		setting, value := "all/disable_ipv6", "1"
		if len(n.six) > 0 {
			setting, value = "default/accept_dad", "0"
		}
		_ = os.WriteFile("/proc/sys/net/ipv6/conf/"+setting, []byte(value), 0)
		return setLink("lo", true)
	})
	for i := range made.cables {
		if err == nil {
			err = n.connect(made, i)
		}
	}
	return made, err
}

// connect creates a host's interface with its address, and the cable to the switch.
func (n *network) connect(h *host, number int) error {
	c := &h.cables[number]
	if err := c.lay(h, n.switches[c.network]); err != nil {
		return fmt.Errorf("cannot connect the host to the lab's switch: %w", err)
	}
	if err := errors.Join(c.isolate(), setLink(c.port, true)); err != nil {
		return err
	}
	return h.inside(func() error {
		if err := setLink(c.name, true); err != nil {
			return err
		}
		return n.addAddresses(*c)
	})
}

// addAddresses gives an interface its address, and one in each network of an IPv6 claim.
func (n *network) addAddresses(c cable) error {
	err := addAddress(c.name, c.addr, n.bits)
	for _, p := range n.six {
		if c.name == iface && err == nil {
			err = addAddress(c.name, within(p, c.addr), p.Bits())
		}
	}
	return err
}

// setSwitches makes the switch of a link, or each one, forward or not. The hosts keep their carrier.
func (n *network) setSwitches(on bool, link string) error {
	for i, bridge := range n.switches {
		if link == "" || (link == scenario.SecondLink) == (i > 0) {
			if err := setLink(bridge.Name, on); err != nil {
				return err
			}
		}
	}
	return nil
}

// within returns the address in an IPv6 network that ends with the bytes of the IPv4 address.
func within(p netip.Prefix, addr netip.Addr) netip.Addr {
	six, four := p.Masked().Addr().As16(), addr.As4()
	copy(six[12:], four[:])
	return netip.AddrFrom16(six)
}

// setIsolated cuts two hosts off from each other, but not from the others: the bridge forwards nothing between two
// isolated ports.
func (n *network) setIsolated(cut bool, names ...string) error {
	for _, name := range names {
		for i := range n.hosts[name].cables {
			c := &n.hosts[name].cables[i]
			c.isolated = cut
			if err := c.isolate(); err != nil {
				return fmt.Errorf("cannot isolate the switch port of %s: %w", name, err)
			}
		}
	}
	return nil
}

// isolate makes the switch's port as isolated as it should be. While the host's interface is deleted there is no port.
func (c *cable) isolate() error {
	link, err := netlink.LinkByName(c.port)
	if _, gone := errors.AsType[netlink.LinkNotFoundError](err); gone {
		return nil
	}
	if err != nil {
		return err
	}
	return netlink.LinkSetIsolated(link, c.isolated)
}

func (n *network) close() {
	for _, h := range n.hosts {
		_ = unix.Close(h.ns) // the namespace disappears with its last process
	}
}

// nodeOf returns the name of the host with this hardware address, or the address itself.
func (n *network) nodeOf(mac net.HardwareAddr) string {
	for name, h := range n.hosts {
		for i := range h.cables { // no copy: a step may change the cable's other fields meanwhile
			if h.cables[i].mac.String() == mac.String() {
				return name
			}
		}
	}
	return mac.String()
}

// hardwareAddr derives a locally administered address from an IPv4 address.
func hardwareAddr(addr netip.Addr) net.HardwareAddr {
	ip := addr.As4()
	return net.HardwareAddr{0x02, 0x4c, ip[0], ip[1], ip[2], ip[3]}
}

// newNamespace creates a network namespace and returns a file descriptor for it.
func newNamespace() (ns int, err error) {
	err = onThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("cannot create a network namespace: %w", err)
		}
		if ns, err = unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0); err != nil {
			return fmt.Errorf("cannot open the new network namespace: %w", err)
		}
		return nil
	})
	return ns, err
}

// inNamespace calls f on a thread in this network namespace. Sockets that f opens and processes that f starts stay in
// it. Goroutines that f starts do not run in it.
func inNamespace(ns int, f func() error) error {
	return onThread(func() error {
		if err := unix.Setns(ns, unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("cannot enter a network namespace: %w", err)
		}
		return f()
	})
}

// onThread calls f on a separate thread that ends afterwards. So changes that f makes to its thread do not affect
// others.
func onThread(f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked: the runtime ends the thread with the goroutine
		err := errors.New("internal error: a function that ran in a network namespace exited without returning a result")
		defer func() { done <- err }()
		err = f()
	}()
	return <-done
}
