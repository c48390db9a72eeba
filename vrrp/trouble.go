package vrrp

import (
	"fmt"
	"net/netip"
)

// Trouble is what a Signer finds wrong with the adverts of a source.
type Trouble struct {
	Source netip.Addr
	Flaw   Flaw
	Key    uint8 // the number in a dropped advert's trailer
}

// Flaw is a kind of Trouble. The zero Flaw is none.
type Flaw uint8

// The flaws. Adverts with FlawGains and FlawLoses are still accepted.
const (
	FlawUnsigned   Flaw = iota + 1 // no signature, in mode Enforce
	FlawSigned                     // a signature, and no Signing here
	FlawAlgorithm                  // another kind of trailer
	FlawStranger                   // signed, and not from one of Signing.Peers
	FlawUnknownKey                 // there is no key with that number
	FlawWrongKey                   // the signature does not fit
	FlawRepeated                   // the sequence is not later than the last one
	FlawAhead                      // the sender's clock is ahead by more than the window
	FlawBehind                     // it is behind by more than the window
	FlawGains                      // it is ahead by more than half the window
	FlawLoses                      // it is behind by more than half the window
)

// Why returns the flaw as a clause about the source's adverts.
func (t Trouble) Why() string {
	switch t.Flaw {
	case FlawUnsigned:
		return "the adverts are not signed, and auth_hmac is in mode enforce"
	case FlawSigned:
		return "the adverts are signed, but this node has no auth_hmac"
	case FlawAlgorithm:
		return "the adverts are signed with an unknown algorithm"
	case FlawStranger:
		return "the adverts are signed, but their source is not a unicast_peer"
	case FlawUnknownKey:
		return fmt.Sprintf("the adverts are signed with key %d, which is not configured on this node", t.Key)
	case FlawWrongKey:
		return fmt.Sprintf("the sender's key %d differs from this node's key with that number", t.Key)
	case FlawRepeated:
		return "the adverts are being replayed, or the sender's clock was set back"
	case FlawAhead:
		return "the sender's clock is ahead by more than time_window"
	case FlawBehind:
		return "the sender's clock is behind by more than time_window, or the adverts are being replayed"
	case FlawGains:
		return "the sender's clock is ahead by more than half of time_window"
	case FlawLoses:
		return "the sender's clock is behind by more than half of time_window"
	}
	return ""
}
