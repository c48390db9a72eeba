package vip

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"time"

	"github.com/solovip/solovip/vrrp/holding"
)

// ErrInterface marks errors that are caused by an interface which is missing, is down, or has no address of its
// own yet. Try again when Watch reports a change.
var ErrInterface = errors.New("interface not ready")

// ScopeError says that the kernel rejects the scope of an address, because all addresses of one subnet on an interface must
// have the same.
type ScopeError struct {
	Scope string // that of the others
}

// Error names the scope of the others.
func (e *ScopeError) Error() string {
	return "the other addresses in the VIP's subnet have scope " + e.Scope
}

// Address is a virtual address as the kernel should have it.
type Address = holding.Address

// LifetimeLate is how late the kernel may be when it removes an address whose lifetime has ended. It checks at
// most once a second, and combines what is due within a quarter of a second.
const LifetimeLate = 1300 * time.Millisecond

// Forever is a lifetime without an end, for those to whom 0 means something else.
const Forever time.Duration = math.MaxInt64 - 1

// validSeconds converts a lifetime to the kernel's valid_lft in whole seconds. It rounds up, because an address
// must not disappear before its permission ends: the gate is exact, and the lifetime is only the safety net
// below it. 0 means for ever. Lifetimes above 68 years are cut.
func validSeconds(lifetime time.Duration) (int, error) {
	if lifetime < 0 {
		return 0, fmt.Errorf("the VIP cannot be added or renewed, because its lifetime (%s) has already expired", lifetime)
	}
	if lifetime == Forever {
		return 0, nil
	}
	seconds := lifetime / time.Second
	if lifetime%time.Second != 0 {
		seconds++
	}
	return int(min(seconds, math.MaxInt32)), nil
}

// Event is what Watch reports.
//
//sumtype:decl
type Event interface{ isEvent() }

// LinkEvent says that an interface was created or deleted, went up or down, became a port of another one or is no longer
// one, or has another MAC address.
type LinkEvent struct {
	Interface string
	// Index is the kernel's number of the interface; 0: no interface has that name any more. An interface that
	// is created again has a new index, and sockets that are bound to the old one receive nothing: open them again.
	Index int
	// Up is true if the interface is set up, has a carrier, and its operational state lets packets through.
	Up bool
	// Readdressed says that its MAC address has changed: the neighbours have to be told.
	Readdressed bool
}

// AddressEvent says that an address was added to an interface or removed from it, by whomever: changes of
// Kernel itself are reported, too. An IPv6 address that needs duplicate address detection is reported twice,
// the second time when it can be used.
type AddressEvent struct {
	Interface string
	Prefix    netip.Prefix
	Added     bool
}

// LifetimeEvent says that the lifetime of an address has grown by more than lengthened, or has become
// unlimited. Regular smaller extensions are not reported.
type LifetimeEvent struct {
	Interface string
	Prefix    netip.Prefix
}

// lengthened is by how many seconds a lifetime may grow without a LifetimeEvent.
const lengthened = 10

func (LinkEvent) isEvent()     {}
func (AddressEvent) isEvent()  {}
func (LifetimeEvent) isEvent() {}
