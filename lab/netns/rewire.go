package netns

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"

	"github.com/solovip/solovip/lab/scenario"
)

// rewire changes a host's interfaces while daemons run, as its network configuration or an operator would.
func (n *network) rewire(h *host, step scenario.Step) error {
	for i := range h.cables {
		c := &h.cables[i]
		if step.Link != "" && step.Link != c.name || step.Do == scenario.ChangeAddress && step.Link == "" && i > 0 {
			continue
		}
		if step.Do == scenario.MakeInterface {
			if err := n.connect(h, i); err != nil {
				return fmt.Errorf("cannot recreate the interface %s on %s: %w", c.name, h.Name, err)
			}
			continue
		}
		err := h.inside(func() error {
			switch step.Do { //nolint:exhaustive // the rest gives it its address
			case scenario.DeleteInterface:
				return deleteLink(c.name)
			case scenario.RenameInterface:
				return renameLink(c.name, renamed+c.name)
			case scenario.RegainName:
				return renameLink(renamed+c.name, c.name)
			case scenario.LoseAddresses:
				return flushAddresses(c.name)
			case scenario.ChangeAddress:
				if err := deleteAddress(c.name, c.addr, n.bits); err != nil {
					return err
				}
				c.addr = step.Addr
			}
			return n.addAddresses(*c)
		})
		if err != nil {
			return fmt.Errorf("cannot %s: %w", step, err)
		}
	}
	return nil
}

// renamed is what the name of an interface begins with after a RenameInterface.
const renamed = "was-"

// renameLink gives an interface another name. It has to be down for that moment.
func renameLink(from, to string) error {
	link, err := netlink.LinkByName(from)
	if err == nil {
		err = netlink.LinkSetDown(link)
	}
	if err == nil {
		err = netlink.LinkSetName(link, to)
	}
	if err == nil {
		err = netlink.LinkSetUp(link)
	}
	if err != nil {
		return fmt.Errorf("cannot rename %s to %s: %w", from, to, err)
	}
	return nil
}

func deleteLink(name string) error {
	link, err := netlink.LinkByName(name)
	if err == nil {
		err = netlink.LinkDel(link)
	}
	if err != nil {
		return fmt.Errorf("cannot delete %s: %w", name, err)
	}
	return nil
}

// flushAddresses removes all IPv4 addresses from an interface, as ip address flush does. It starts with the last one,
// so that none disappears together with another.
func flushAddresses(name string) error {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return fmt.Errorf("cannot find the interface %s: %w", name, err)
	}
	addrs, err := netlink.AddrList(link, netlink.FAMILY_V4) // not IPv6: the kernel's own address would not return
	if err != nil {
		return fmt.Errorf("cannot list the addresses of %s: %w", name, err)
	}
	for i := len(addrs) - 1; i >= 0; i-- {
		if err := netlink.AddrDel(link, &addrs[i]); err != nil {
			return fmt.Errorf("cannot remove %v from %s: %w", addrs[i].IP, name, err)
		}
	}
	return nil
}

func addAddress(name string, addr netip.Addr, bits int) error {
	return changeAddress(name, addr, bits, netlink.AddrAdd)
}

func deleteAddress(name string, addr netip.Addr, bits int) error {
	return changeAddress(name, addr, bits, netlink.AddrDel)
}

func changeAddress(name string, addr netip.Addr, bits int, change func(netlink.Link, *netlink.Addr) error) error {
	link, err := netlink.LinkByName(name)
	if err == nil {
		err = change(link, &netlink.Addr{IPNet: &net.IPNet{IP: addr.AsSlice(), Mask: net.CIDRMask(bits, addr.BitLen())}})
	}
	if err != nil {
		return fmt.Errorf("cannot add or remove the address %v on %s: %w", addr, name, err)
	}
	return nil
}
