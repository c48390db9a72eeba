package hostcheck

import (
	"bytes"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// This file asks the kernel the two questions that [Director] has about a real server: how the host would reach the server, and whether the
// host would forward the server's replies.

// way says how the kernel would reach an address.
type way uint8

const (
	unknownWay way = iota
	noWay
	ownAddress
	byLink
	byRouter
)

// anyLink stands for the index of an interface that is not known.
const anyLink = 0

// wayTo looks up the route to an address, and the index of its interface.
func wayTo(a netip.Addr) (way, int) {
	routes, err := netlink.RouteGet(a.AsSlice())
	refusals := []error{unix.ENETUNREACH, unix.EHOSTUNREACH, unix.EACCES, unix.EINVAL} // none, unreachable, prohibit, blackhole
	if slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) }) {
		return noWay, anyLink
	}
	if len(routes) == 0 {
		return unknownWay, anyLink
	}
	r := routes[0]
	otherGateway := r.Gw != nil && !r.Gw.Equal(a.AsSlice())
	switch {
	case r.Type == unix.RTN_LOCAL:
		return ownAddress, r.LinkIndex
	case otherGateway:
		return byRouter, r.LinkIndex
	}
	return byLink, r.LinkIndex
}

// inlet is an interface and an address family by which packets arrive.
type inlet struct {
	link int
	six  bool
}

// forwarding caches the result of settingOff for each inlet.
type forwarding map[inlet]string

// off returns the sysctl that keeps the host from forwarding packets from the inlet, or "" if there is none.
func (f forwarding) off(in inlet) string {
	if _, asked := f[in]; !asked {
		f[in] = in.settingOff()
	}
	return f[in]
}

func (in inlet) settingOff() string {
	if in.six {
		if allOff("net/ipv6/conf/all/forwarding", "net/ipv6/conf/*/force_forwarding") {
			return "net.ipv6.conf.all.forwarding"
		}
		return ""
	}
	name := "*"
	if link, err := netlink.LinkByIndex(in.link); err == nil {
		name = link.Attrs().Name
	}
	ofLink := "net/ipv4/conf/" + name + "/forwarding" // with slashes, because the name may have a dot
	switch {
	case !allOff(ofLink):
		return ""
	case allOff("net/ipv4/ip_forward"):
		return "net.ipv4.ip_forward"
	}
	return ofLink
}

// allOff reports whether at least one sysctl matches the patterns, and all that match are known to be 0.
func allOff(patterns ...string) bool {
	var paths []string
	for _, p := range patterns {
		found, _ := filepath.Glob("/proc/sys/" + p) // a bad pattern matches nothing
		paths = append(paths, found...)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil || string(bytes.TrimSpace(text)) != "0" {
			return false
		}
	}
	return len(paths) > 0
}
