package arbiter

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Member is a member of a cluster: a node, which may hold claims, or a witness.
type Member struct {
	Name    string     `json:"name"`
	Address netip.Addr `json:"address"`
	Witness bool       `json:"witness,omitempty"` // it votes and relays, and holds nothing
}

// String returns the member as in the cluster block: "node lb01 10.0.0.11".
func (m Member) String() string {
	what := "node"
	if m.Witness {
		what = "witness"
	}
	return fmt.Sprintf("%s %s %v", what, m.Name, m.Address)
}

// Members is the list of a cluster's members, with the mode. Two nodes that use different lists do not exclude each
// other, so the members have to agree on it.
type Members struct {
	// Epoch grows by one with each change that the members agree on; 0: a list from a configuration file, not agreed
	// on yet.
	Epoch uint64   `json:"epoch"`
	Mode  Mode     `json:"mode"`
	List  []Member `json:"list"` // sorted by name
	// Former has the names of the nodes in the epoch before.
	Former []string `json:"former,omitempty"`
}

// NewMembers returns the list of a configuration file: the members sorted by name, with epoch 0.
func NewMembers(mode Mode, list []Member) Members {
	list = slices.Clone(list)
	slices.SortFunc(list, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return Members{Mode: mode, List: list}
}

// Member returns the member of that name; false: there is none.
func (m Members) Member(name string) (Member, bool) {
	i := slices.IndexFunc(m.List, func(o Member) bool { return o.Name == name })
	if i < 0 {
		return Member{}, false
	}
	return m.List[i], true
}

// At returns the name of the member with that address; empty: there is none.
func (m Members) At(address netip.Addr) string {
	for _, o := range m.List {
		if o.Address == address {
			return o.Name
		}
	}
	return ""
}

// Others returns the names of all nodes and of all witnesses except self, sorted.
func (m Members) Others(self string) (nodes, witnesses []string) {
	for _, o := range m.List {
		switch {
		case o.Name == self:
		case o.Witness:
			witnesses = append(witnesses, o.Name)
		default:
			nodes = append(nodes, o.Name)
		}
	}
	return nodes, witnesses
}

// Same reports whether m and other have the same members and mode. Epochs may differ.
func (m Members) Same(other Members) bool {
	return m.Mode == other.Mode && slices.Equal(m.List, other.List)
}

// Digest returns a short hash of the epoch, mode and members.
func (m Members) Digest() string {
	sum := sha256.Sum256([]byte(fmt.Sprint(m.Epoch, m.Mode, m.List)))
	return hex.EncodeToString(sum[:6])
}

// String returns the list in one line, as in "epoch 3: node lb01 10.0.0.11, witness w1 10.0.0.13".
func (m Members) String() string {
	var parts []string
	for _, o := range m.List {
		parts = append(parts, o.String())
	}
	return fmt.Sprintf("epoch %d: %s", m.Epoch, strings.Join(parts, ", "))
}

// MaxMembers is the largest size of a cluster.
const MaxMembers = 64

// Check returns an error if m cannot be the members of a cluster.
func (m Members) Check() error {
	if len(m.List) == 0 || len(m.List) > MaxMembers {
		return fmt.Errorf("the cluster would have %d members, but it must have between 1 and %d", len(m.List), MaxMembers)
	}
	nodes := 0
	for i, o := range m.List {
		switch {
		case o.Name == "" || !o.Address.IsValid():
			return fmt.Errorf("entry %d of the member list is missing a name or an address", i+1)
		case i > 0 && m.List[i-1].Name >= o.Name:
			return fmt.Errorf("%s appears twice in the member list, or the list is not sorted by name", o.Name)
		}
		if j := slices.IndexFunc(m.List, func(p Member) bool { return p.Address == o.Address }); j != i {
			return fmt.Errorf("%s and %s have the same address %v", m.List[j].Name, o.Name, o.Address)
		}
		if !o.Witness {
			nodes++
		}
	}
	if nodes == 0 {
		return fmt.Errorf("the members would all be witnesses, so no host could hold a VIP")
	}
	return nil
}

// Change is one step from a list of members to the next: it adds or removes one member.
type Change struct {
	Add    Member `json:"add,omitzero"`
	Remove string `json:"remove,omitempty"`
}

// String returns the change in words, as in "remove lb02".
func (c Change) String() string {
	if c.Remove != "" {
		return "remove " + c.Remove
	}
	return "add " + c.Add.String()
}

// About returns the name of the member that is added or removed.
func (c Change) About() string {
	if c.Remove != "" {
		return c.Remove
	}
	return c.Add.Name
}

// Done reports whether m already has the result of the change.
func (c Change) Done(m Members) bool {
	if c.Remove != "" {
		_, there := m.Member(c.Remove)
		return !there
	}
	o, there := m.Member(c.Add.Name)
	return there && o == c.Add
}

// With returns the list after the change, with the next epoch.
func (m Members) With(c Change) (Members, error) {
	next := Members{Epoch: m.Epoch + 1, Mode: m.Mode}
	for _, o := range m.List {
		if o.Name != c.Remove {
			next.List = append(next.List, o)
		}
		if !o.Witness {
			next.Former = append(next.Former, o.Name)
		}
	}
	if c.Remove == "" {
		if o, there := m.Member(c.Add.Name); there && o.Address != c.Add.Address {
			return m, fmt.Errorf("%s is already a member, with the address %v; "+
				"if that host has been replaced or has a new address, "+
				"run `solovip member replace %[1]s %[1]s %[3]v`", o.Name, o.Address, c.Add.Address)
		} else if there {
			return m, fmt.Errorf("%s is already a member, with the address %v", o.Name, o.Address)
		}
		next.List = NewMembers(m.Mode, append(next.List, c.Add)).List
	} else if len(next.List) == len(m.List) {
		return m, fmt.Errorf("%s is not a member", c.Remove)
	}
	return next, next.Check()
}

// Changes returns the steps from m to other. Removals come first, because each step may need a majority: a dead member
// no longer counts then, and a new one that is not running yet does not count too early.
func (m Members) Changes(other Members) []Change {
	var steps []Change
	for _, o := range m.List {
		if p, there := other.Member(o.Name); !there || p != o {
			steps = append(steps, Change{Remove: o.Name})
		}
	}
	for _, o := range other.List {
		if p, there := m.Member(o.Name); !there || p != o {
			steps = append(steps, Change{Add: o})
		}
	}
	return steps
}

// AboutMembers is used instead of a claim's name in a RequestMembers and its answer.
const AboutMembers = "(members)"

// Proposal is one attempt to agree on the next list of members. Attempts are ordered by Number, By and ID. A member
// that has accepted a later one accepts no earlier one any more.
type Proposal struct {
	Number  uint64   `json:"number"`
	By      string   `json:"by"`                // the proposing member
	ID      uint64   `json:"id"`                // unique among its attempts, also across restarts
	Members *Members `json:"members,omitempty"` // nil: first phase, which asks for a promise; the list follows in the second
}

// Before reports whether p comes before other.
func (p Proposal) Before(other Proposal) bool {
	if p.Number != other.Number {
		return p.Number < other.Number
	}
	if p.By != other.By {
		return p.By < other.By
	}
	return p.ID < other.ID
}
