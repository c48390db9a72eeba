package vrrp

import (
	"fmt"
	"net/netip"
	"time"
)

// Signing is how an instance signs and verifies adverts: keepalived's auth_hmac. It must not change once a Signer uses it.
type Signing struct {
	Mode   SigningMode
	Keys   map[uint8]Key // by their numbers, 1 to 255. Adverts that are signed with any of them are accepted
	Active uint8         // number of the key that signs; it has to be in Keys
	// Window is by how many whole seconds the time in an advert may differ from the receiver's clock.
	Window time.Duration
	// Monotonic says that only the order of a sender's adverts counts, and not Window.
	Monotonic bool
	Peers     []netip.Addr // with unicast: from whom signed adverts are accepted
}

// SigningMode says which adverts are signed. Nodes whose modes are next to each other work together, and so does ReceiveOnly with no Signing.
type SigningMode uint8

// The modes. All of them drop an advert with a bad signature.
const (
	Enforce     SigningMode = iota // signs, and drops unsigned adverts
	Permissive                     // signs, and accepts unsigned adverts
	ReceiveOnly                    // does not sign, and accepts unsigned adverts
)

// Key is a secret for signing adverts. It is printed and encoded as stars.
type Key string

// The lengths of a Key, in bytes.
const (
	ShortestKey = 32
	LongestKey  = 64
)

const hiddenKey = "********"

// Format implements [fmt.Formatter].
func (Key) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(hiddenKey)) } // fmt writes to memory

// MarshalText implements [encoding.TextMarshaler].
func (Key) MarshalText() ([]byte, error) { return []byte(hiddenKey), nil }
