package holding

import (
	"fmt"
	"net/netip"
	"strconv"
	"time"
)

// Address is one virtual address with its settings in the kernel.
type Address struct {
	// Prefix is the address with its prefix length, as in 10.0.0.10/24 or 2001:db8::10/64.
	Prefix netip.Prefix
	// Interface is the name of the interface that carries it.
	Interface string
	// Label is the name that ifconfig shows, as in eth0:1, with at most 15 characters. Empty: the interface's name.
	// For IPv6, Label, Broadcast and Scope are ignored, because the kernel has none.
	Label string
	// Broadcast is the broadcast address; the zero Addr sets none, as keepalived does.
	Broadcast netip.Addr
	// Scope is global, site, link, host, nowhere or a number up to 255; empty means global.
	Scope string
	// Preferred is for how long an IPv6 address is not deprecated after it was added or extended, at most for its lifetime.
	// It is not stored, because an address is removed or adopted without it.
	Preferred time.Duration `json:"-"`
}

// String returns the address and its interface, as in "10.0.0.10/24 on eth0".
func (a Address) String() string {
	return fmt.Sprintf("%s on %s", a.Prefix, a.Interface)
}

// Place is an interface and an address on it. The kernel answers for the address there, whatever its prefix length.
type Place struct {
	Interface string
	Addr      netip.Addr
}

// Place returns the place of the address.
func (a Address) Place() Place { return Place{a.Interface, a.Prefix.Addr()} }

// Entry is an address as the kernel reports it.
type Entry struct {
	Address
	Lifetime time.Duration // remaining lifetime; 0: unlimited
	// Deprecated means that the host prefers its other addresses as source. This program adds IPv6 addresses that way by default.
	Deprecated bool
}

// maxLabel is the longest label that fits in IFNAMSIZ.
const maxLabel = 15

// Check returns an error for settings that the kernel would reject without a reason, or would silently interpret in
// another way.
func (a Address) Check() error {
	if !a.Prefix.IsValid() || a.Prefix.Addr().Is4In6() {
		return fmt.Errorf("%s is not an address with a prefix length, such as 10.0.0.10/24", a)
	}
	if a.Interface == "" {
		return fmt.Errorf("%s has no interface: specify one with dev", a.Prefix)
	}
	if len(a.Label) > maxLabel {
		return fmt.Errorf("%s: label %q is longer than %d characters", a, a.Label, maxLabel)
	}
	if a.Broadcast.IsValid() && !a.Broadcast.Is4() {
		return fmt.Errorf("%s: broadcast address %s is not IPv4", a, a.Broadcast)
	}
	if _, known := a.ScopeNumber(); !known {
		return fmt.Errorf("%s: scope %q is invalid: use global, site, link, host, nowhere, or a number up to 255", a, a.Scope)
	}
	return nil
}

// scopes are the names of iproute2's rt_scopes file, which keepalived accepts, too.
var scopes = map[string]int{"": 0, "global": 0, "site": 200, "link": 253, "host": 254, "nowhere": 255} //nolint:gochecknoglobals // a table

// ScopeNumber returns the kernel's number of the scope, and false if the scope is invalid.
func (a Address) ScopeNumber() (int, bool) {
	if n, known := scopes[a.Scope]; known {
		return n, true
	}
	n, err := strconv.ParseUint(a.Scope, 10, 8)
	return int(n), err == nil
}

// same reports whether both are the same for the kernel.
func (a Address) same(b Address) bool { return a.plain() == b.plain() }

// plain returns a in a normal form, so that equal settings compare equal.
func (a Address) plain() Address {
	if a.Prefix.Addr().Is6() {
		return Address{Prefix: a.Prefix, Interface: a.Interface, Scope: "0"}
	}
	if a.Label == a.Interface {
		a.Label = ""
	}
	if a.Broadcast == netip.IPv4Unspecified() {
		a.Broadcast = netip.Addr{}
	}
	n, _ := a.ScopeNumber()
	a.Scope = strconv.Itoa(n)
	return a
}
