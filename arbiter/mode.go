package arbiter

import (
	"cmp"
	"fmt"
)

// Mode is the kind of permission that a node needs before it may hold a claim. The zero Mode permits nothing.
type Mode uint8

// The modes, from the weakest to the strongest guarantee.
const (
	ModeNone   Mode = iota // not known yet: nothing may be held
	ModeVRRP               // plain VRRP: no permission is needed; two holders are possible
	ModeVeto               // two nodes without a third party: nothing is taken while any path shows a live holder
	ModeQuorum             // promises of a majority of all members
	ModeLease              // the lease of the etcd witness; while etcd is silent, promises of all other nodes
)

// conduct is what a node does in a mode. Package node asks for that, and names no mode.
type conduct struct {
	name, inWords                        string
	consults, byEvidence, permits, rests bool
}

// conduct returns the row of the mode in the table of what each mode means.
func (m Mode) conduct() conduct {
	switch m {
	case ModeNone:
		return conduct{name: "none", consults: true, inWords: "not known yet"}
	case ModeVRRP:
		return conduct{name: "vrrp", rests: true, inWords: "plain VRRP, as in keepalived: two nodes can hold a VIP at once when " +
			"adverts are lost"}
	case ModeVeto:
		return conduct{name: "veto", consults: true, byEvidence: true, inWords: "two nodes without a witness: a backup does not " +
			"take over while it sees a live holder, but after a complete network split two nodes can hold a VIP at once"}
	case ModeQuorum:
		return conduct{name: "quorum", consults: true, permits: true, rests: true, inWords: "the holder needs the votes of a " +
			"majority, so there are never two holders"}
	case ModeLease:
		return conduct{name: "lease", consults: true, permits: true, rests: true, inWords: "the holder needs a lease from the " +
			"witness, or the votes of all other nodes while the witness is unreachable, so there are never two holders"}
	}
	return conduct{consults: true}
}

// Consults reports whether a node asks its peers and the link before it takes a claim. Otherwise adverts alone decide, as in
// keepalived.
func (m Mode) Consults() bool { return m.conduct().consults }

// ByEvidence reports whether only the answers of the peers and of the link keep two nodes from holding at once.
func (m Mode) ByEvidence() bool { return m.conduct().byEvidence }

// Permits reports whether a claim is held by a permission in this mode, so that there are never two holders.
func (m Mode) Permits() bool { return m.conduct().permits }

// Rests reports whether a verdict stays valid until an event or a deadline. Otherwise it depends on evidence that grows old.
func (m Mode) Rests() bool { return m.conduct().rests }

// InWords says what the mode guarantees.
func (m Mode) InWords() string { return cmp.Or(m.conduct().inWords, m.String()) }

// String returns the mode as it is written in the configuration and the status.
func (m Mode) String() string {
	if name := m.conduct().name; name != "" {
		return name
	}
	return fmt.Sprintf("Mode(%d)", uint8(m))
}
