package cluster

import (
	"errors"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
)

// Has reports whether eth0 has the address.
func (h *Host) Has(addr string) bool {
	h.tb.Helper()
	has, err := HasAddress(h.NamespacePath(), addr, "")
	if err != nil {
		h.tb.Fatalf("addresses of %s: %v", h.Name, err)
	}
	await.Note(h.tb, h.Name+" has "+addr, has)
	return has
}

// NamespacePath returns the file of the host's network namespace.
func (h *Host) NamespacePath() string { return "/run/netns/" + h.network.Namespace(h.Name) }

// HasAddress reports whether eth0 in a network namespace has the address, with a label that contains the given one.
func HasAddress(namespacePath, addr, label string) (bool, error) {
	namespace, err := netns.GetFromPath(namespacePath)
	if err != nil {
		return false, err
	}
	defer namespace.Close()
	kernel, err := netlink.NewHandleAt(namespace, unix.NETLINK_ROUTE)
	if err != nil {
		return false, err
	}
	defer kernel.Close()
	link, err := kernel.LinkByName("eth0")
	if err != nil {
		return false, err
	}
	all, err := kernel.AddrList(link, netlink.FAMILY_ALL)
	for errors.Is(err, netlink.ErrDumpInterrupted) { // an address has changed meanwhile
		all, err = kernel.AddrList(link, netlink.FAMILY_ALL)
	}
	matches := func(a netlink.Addr) bool { return a.IP.String() == addr && strings.Contains(a.Label, label) }
	return slices.ContainsFunc(all, matches), err
}
