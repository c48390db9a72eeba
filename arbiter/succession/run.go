package succession

import (
	"cmp"
	"maps"
)

// Mark orders the records of a service. The zero Mark is before all of them.
type Mark struct {
	Token uint64 `json:"token"` // of the holding that wrote the record
	N     uint64 `json:"n"`     // orders the records of one holding
}

// Before reports whether m is older than other.
func (m Mark) Before(other Mark) bool {
	return cmp.Or(cmp.Compare(m.Token, other.Token), cmp.Compare(m.N, other.N)) < 0
}

// Run is the record of one service. The zero Run says that nobody is known to have run it. Nobody changes Out.
type Run struct {
	Node string          `json:"node"` // who last ran the service
	At   Mark            `json:"at"`
	Out  map[string]Mark `json:"out,omitempty"` // by node: when another one succeeded it
	All  Mark            `json:"all,omitzero"`  // when a holder last put all other nodes out
}

// Next returns the record that a holder writes. It puts the node out that ran the service before, or with alone all other nodes.
func (r Run) Next(node string, token uint64, alone bool) Run {
	next := Run{Node: node, At: Mark{max(token, r.At.Token), r.At.N + 1}}
	if alone {
		next.All = next.At
		return next
	}
	next.All, next.Out = r.All, map[string]Mark{}
	maps.Copy(next.Out, r.Out)
	if r.Node != "" {
		next.Out[r.Node] = next.At
	}
	delete(next.Out, node)
	return next
}

// Keeps reports whether the record keeps a node out, which was last cleared at that mark. A node clears itself with each record that it
// writes. So its own record keeps it out only if it has lost its disk.
func (r Run) Keeps(node string, cleared Mark) bool {
	return cleared.Before(r.Out[node]) || cleared.Before(r.All) || r.Node == node && cleared.Before(r.At)
}

// Book has the records by the names of their guards.
type Book map[string]Run

// maxRuns limits a Book, because each report carries it. The record of a guard that was removed stays.
const maxRuns = 256

// With returns the newer record of each service, and whether other had one. It leaves both books as they are.
func (b Book) With(other Book) (merged Book, news bool) {
	merged = b
	for guard, r := range other {
		mine, known := merged[guard]
		if !mine.At.Before(r.At) || !known && len(merged) >= maxRuns {
			continue
		}
		if !news {
			merged, news = Book{}, true
			maps.Copy(merged, b)
		}
		merged[guard] = r
	}
	return merged, news
}

// Kept is what a member has on its disk. Nobody changes its maps.
type Kept struct {
	Book    Book            `json:"book,omitempty"`
	Cleared map[string]Mark `json:"cleared,omitempty"` // by guard: up to which record this node is known to have the data
	// Whole says that the member has heard every node since its disk was new. Until then it may have lost a record that it has confirmed.
	Whole bool `json:"whole,omitempty"`
	// Serial is that of the newest record that the member has seen in its bucket. An object with a lower one was restored.
	Serial uint64 `json:"serial,omitempty"`
}

// Clear returns k with this node cleared up to the present record of a guard, or up to an earlier one.
func (k Kept) Clear(guard string, upTo Mark) Kept {
	if k.Cleared[guard].Before(upTo) {
		cleared := map[string]Mark{}
		maps.Copy(cleared, k.Cleared)
		cleared[guard], k.Cleared = upTo, cleared
	}
	return k
}
