package vrrp

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"github.com/solovip/solovip/internal/text/quote"
)

// Cause says why a well-formed advert was dropped: it does not match the configuration. The zero Cause means
// that it was not dropped.
type Cause uint8

// The causes, in the order in which they are checked. The priority does not matter: an advert that does not
// match is dropped even if it is a goodbye.
const (
	// CauseOwnAddress: it came from our own address. It was looped back, or another host has the same address.
	// To answer it, as a master answers an advert that loses the tie, would start a storm.
	CauseOwnAddress Cause = iota + 1
	CauseVersion          // another VRRP version
	CauseVRID             // another virtual router
	CauseAuthType         // V2: authentication on one side only
	CauseAuthPass         // V2: another password
	CauseInterval         // V2: another advertisement interval (V3 learns it instead)
	CauseAddresses        // another list of virtual addresses
	causeEnd
)

// String returns the cause as a short fixed phrase, fit for a metric's label.
func (c Cause) String() string {
	switch c {
	case CauseOwnAddress:
		return "own address"
	case CauseVersion:
		return "version"
	case CauseVRID:
		return "vrid"
	case CauseAuthType:
		return "authentication type"
	case CauseAuthPass:
		return "password"
	case CauseInterval:
		return "interval"
	case CauseAddresses:
		return "addresses"
	case causeEnd: // the end of the list, not a cause
	}
	return "Cause(" + strconv.Itoa(int(c)) + ")"
}

// Causes returns all causes.
func Causes() []Cause {
	all := make([]Cause, 0, causeEnd-1)
	for c := CauseOwnAddress; c < causeEnd; c++ {
		all = append(all, c)
	}
	return all
}

// maxToldSources limits the sources that are remembered as reported. Adverts from further, probably forged,
// sources are counted but not reported.
const maxToldSources = 64

// Refused returns the sources whose latest advert was discarded, in order.
func (m *Machine) Refused() []Discarded {
	if len(m.told) == 0 {
		return nil
	}
	return slices.SortedFunc(maps.Values(m.told), func(a, b Discarded) int { return a.Source.Compare(b.Source) })
}

// accepts checks an advert against the configuration (RFC 9568 and RFC 3768 sections 7.1) and counts it. It
// emits Discarded if the cause is new for this source.
func (m *Machine) accepts(ev Received) bool {
	cause, why := m.mismatch(ev.Packet, ev.Source)
	if cause == 0 {
		delete(m.told, ev.Source)
		m.counters.Received++
		if ev.Packet.Priority == PriorityLeaving {
			m.counters.GoodbyesReceived++
		}
		return true
	}
	m.counters.discarded[cause]++
	if old, known := m.told[ev.Source]; old.Cause != cause && (known || len(m.told) < maxToldSources) {
		m.told[ev.Source] = Discarded{Cause: cause, Source: ev.Source, Why: why}
		m.emit(m.told[ev.Source])
	}
	return false
}

// mismatch returns the first difference between an advert and the configuration.
func (m *Machine) mismatch(p Packet, source netip.Addr) (Cause, string) {
	ours := &m.cfg
	switch {
	case source == ours.Source:
		return CauseOwnAddress, fmt.Sprintf("the advert comes from this node's own address %v: either it was looped back, or "+
			"another host uses that address", source)
	case p.Version != ours.Version:
		return CauseVersion, fmt.Sprintf("the advert has version %d, but this node uses %d", p.Version, ours.Version)
	case p.VRID != ours.VRID:
		return CauseVRID, fmt.Sprintf("the advert has VRID %d, but this node uses %d", p.VRID, ours.VRID)
	}
	if p.Version == V2 {
		authType, authData := m.auth()
		switch {
		case p.AuthType != authType:
			// RFC 2338 and RFC 3768 section 7.1.
			return CauseAuthType, fmt.Sprintf("the advert has authentication type %d, but this node uses %d", p.AuthType, authType)
		case authType != AuthNone && p.AuthData != authData:
			return CauseAuthPass, "the advert's password differs from this node's auth_pass"
		case p.AdvertInterval != ours.AdvertInterval:
			// RFC 3768 section 7.1; keepalived drops even a priority 0 for it (measured).
			return CauseInterval, fmt.Sprintf("the advert has an advertisement interval of %v, but this node uses %v",
				quote.Duration(p.AdvertInterval), quote.Duration(ours.AdvertInterval))
		}
	}
	if ours.AnyAddresses {
		return 0, ""
	}
	if len(p.Addresses) == 0 && len(ours.Addresses) > 0 {
		// RFC 9568 section 5.2.5, erratum 8299. keepalived sends such adverts if it has no addresses
		// configured.
		return CauseAddresses, "the advert lists no virtual addresses"
	}
	if ours.SkipAddressCheck && source == m.heard.addr {
		return 0, ""
	}
	// RFC 3768 section 7.1 accepts such an advert from the address owner, and RFC 9568 leaves it open.
	// keepalived drops it in any case (measured), and so do we. The order of the list does not matter.
	if slices.Equal(p.Addresses, ours.Addresses) {
		return 0, ""
	}
	if theirs := sortedAddrs(p.Addresses); !slices.Equal(theirs, m.sorted) {
		return CauseAddresses, fmt.Sprintf("the advert lists the virtual addresses %v, but this node has %v", theirs, m.sorted)
	}
	return 0, ""
}

// auth returns the authentication fields of our own adverts.
func (m *Machine) auth() (authType uint8, data [authLen]byte) {
	switch {
	case m.cfg.Version != V2:
		return AuthNone, data
	case m.cfg.AuthAH:
		return AuthAH, data
	case m.cfg.AuthPass == "":
		return AuthNone, data
	}
	copy(data[:], m.cfg.AuthPass)
	return AuthPass, data
}

func sortedAddrs(addrs []netip.Addr) []netip.Addr {
	return slices.SortedFunc(slices.Values(addrs), netip.Addr.Compare)
}

// Counters is what a machine has counted since New.
type Counters struct {
	Sent, Received                 uint64 // adverts; Received has only the accepted ones
	GoodbyesSent, GoodbyesReceived uint64 // of these, with priority 0
	BecameMaster, LeftMaster       uint64
	Challenges                     uint64 // adverts that outranked a MASTER by permission
	discarded                      [causeEnd]uint64
}

// Discarded returns how many adverts were dropped for the cause.
func (c Counters) Discarded(cause Cause) uint64 {
	if cause >= causeEnd {
		return 0
	}
	return c.discarded[cause]
}
