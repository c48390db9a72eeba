package rpfilter

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"

	"github.com/solovip/solovip/vrrp/holding"
)

// Filtered is an interface with a virtual MAC whose packets of one family have to pass a Filter.
type Filtered struct {
	Link    string
	IPv6    bool
	Filter  Filter
	Path    Path
	Err     error // why there is no Path
	Routing bool  // the host forwards what arrives there. No Path helps those packets
}

// Survey returns the links that the filters concern.
func Survey(filters []Filter, links []holding.Link) (all []Filtered) {
	for _, six := range []bool{false, true} {
		i := slices.IndexFunc(filters, func(f Filter) bool { return six && f.IPv6 || !six && f.IPv4 })
		ours := slices.DeleteFunc(slices.Clone(links), func(l holding.Link) bool { return l.MAC == "" || six && !l.IPv6 || !six && !l.IPv4 })
		if i < 0 || len(ours) == 0 {
			continue
		}
		main, err := Main(six)
		for _, l := range ours {
			f := Filtered{Link: l.Name, IPv6: six, Filter: filters[i], Err: err, Routing: forwards(l.Name, six)}
			if err == nil {
				f.Path, f.Err = PathOf(l, main)
			}
			if !errors.As(f.Err, new(netlink.LinkNotFoundError)) { // that is told as a fault
				all = append(all, f)
			}
		}
	}
	return all
}

// forwards reports whether the host is a router for the packets that arrive on an interface.
func forwards(iface string, six bool) bool {
	path := "/proc/sys/net/ipv4/conf/" + iface + "/forwarding"
	if six {
		path = "/proc/sys/net/ipv6/conf/all/forwarding"
	}
	text, err := os.ReadFile(path)
	return err == nil && strings.TrimSpace(string(text)) != "0"
}
