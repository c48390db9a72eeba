package rawip

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"github.com/solovip/solovip/internal/host/descriptor"
)

// Membership is a multicast group on the interface with some index.
type Membership struct {
	index int
	group netip.Addr
}

// Membership returns what the interface needs to receive at the place; false: nothing, because the adverts are unicast.
func (p Place) Membership() (Membership, bool) {
	return Membership{p.index, p.local}, p.local.IsMulticast()
}

// Lost returns those of the memberships that their interfaces do not have. An interface forgets its groups when it leaves the
// namespace, or has too small an MTU for a while. It may keep its index, and the sockets are not told. If the kernel's lists cannot
// be read, nothing counts as lost.
func Lost(wanted map[Membership]bool) map[Membership]bool {
	lost := wanted
	for range 2 { // a list that changes while it is read may skip a line
		lists := map[bool]map[Membership]bool{}
		missing := map[Membership]bool{}
		for m := range lost {
			six := m.group.Is6()
			if _, read := lists[six]; !read {
				lists[six] = memberships(six)
			}
			if lists[six] != nil && !lists[six][m] {
				missing[m] = true
			}
		}
		lost = missing
	}
	return lost
}

// memberships returns those of one family in the calling thread's namespace; nil: they are not known. Older kernels do not
// list those of IPv4 by netlink.
func memberships(six bool) map[Membership]bool {
	name := "/proc/thread-self/net/igmp"
	if six {
		name += "6"
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return nil
	}
	all, index := map[Membership]bool{}, 0
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		var group []byte
		if line[0] != '\t' {
			index, _ = strconv.Atoi(fields[0]) // the heading gives 0, which no interface has
		}
		if six { // index, name, group
			group, _ = hex.DecodeString(fields[2]) // anything else is no address
		} else if n, err := strconv.ParseUint(fields[0], 16, 32); err == nil && line[0] == '\t' { // a group, below its interface
			group = binary.NativeEndian.AppendUint32(nil, uint32(n))
		}
		if addr, ok := netip.AddrFromSlice(group); ok {
			all[Membership{index, addr}] = true
		}
	}
	return all
}

// Rejoin renews a lost membership for all Listeners that had it. They all leave the group first: the kernel counts the members on
// an interface, and one that left later would be counted against one that has joined.
func Rejoin(listeners []*Listener) error {
	for _, l := range listeners {
		_ = l.member(false) // it has left already if an earlier attempt has failed
	}
	var errs []error
	for _, l := range listeners {
		if err := l.member(true); err != nil {
			errs = append(errs, fmt.Errorf("cannot join the multicast group %s on %s: %w", l.place.local, l.place.iface, err))
		}
	}
	return errors.Join(errs...)
}

func (l *Listener) member(join bool) error {
	return descriptor.UseRaw(l.raw, func(fd int) error {
		return familyOf(l.place.local.Is6()).member(fd, l.place.local, l.place.index, join)
	})
}
