package bucket

import (
	"fmt"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/internal/disk/format"
)

// Purpose says why a record was written. It tells the other node how long to leave the object alone. Safety does not rest on it.
type Purpose string

// The purposes. Treat one that is not listed as Probe.
const (
	Probe Purpose = "probe" // to show that the store accepts writes, and that both nodes use the same object
	Bid   Purpose = "bid"   // the writer will take claims if nobody writes for a Wait
	Holds Purpose = "holds" // the writer holds claims by this write, or takes them
)

// Record is the contents of the object.
type Record struct {
	Node        string  `json:"node"`
	Incarnation uint64  `json:"incarnation"`
	Stamp       uint64  `json:"stamp"` // differs in each write: a store keeps the version of equal bytes
	Purpose     Purpose `json:"purpose"`
	Epoch       uint64  `json:"epoch"` // of the writer's list of members
	// Serial is above that of all records that the writer knows; 0: its release does not count them.
	Serial uint64 `json:"serial,omitempty"`
	// Claims and Runs pass on what a voter has to remember.
	Claims map[string]Claim `json:"claims,omitempty"`
	Runs   succession.List  `json:"runs,omitempty"`
	Whole  bool             `json:"whole,omitempty"` // Runs cannot have lost a part together with a deleted object
}

// Claim is what a record says about one claim.
type Claim struct {
	Token   arbiter.Token `json:"token"`              // the highest that the writer knows, or with which it takes the claim
	Held    bool          `json:"held,omitempty"`     // by the writer
	GuardMS int64         `json:"guard_ms,omitempty"` // how long its guarded services take to stop, on any node
}

// MaxSize is more than the size of a record with the most claims and runs.
const MaxSize = 1 << 20

// ErrForeign means that the object has something else than a record.
var ErrForeign = Trouble{
	"the object in the bucket was not written by solovip",
	"delete the object, or set a different url in the bucket block",
}

// Trouble is why a bucket has no vote, with the remedy. It has no secret, and is the same for as long as its cause lasts.
type Trouble struct{ Why, Next string } //nolint:errname // the word of the status

// Error returns the reason.
func (t Trouble) Error() string { return t.Why }

// Encode returns the record as it is stored.
func (r Record) Encode() ([]byte, error) { return format.Encode(r, format.Current, nil) }

// Decode reads a stored record.
func Decode(text []byte) (Record, error) {
	var r Record
	switch err := format.Decode(text, &r); {
	case format.Refused(err):
		return Record{}, Trouble{fmt.Sprintf("the object in the bucket was written by a newer release of solovip (%v)",
			err), "upgrade solovip on this node: see upgrading.md"}
	case err != nil || r.Node == "" || r.Stamp == 0:
		return Record{}, ErrForeign
	}
	return r, nil
}

// Object is a record with the version that the store has given it. The zero Object says that there is none.
type Object struct {
	Version string
	Record  Record
}

// Operation is a read, or a swap. It has to end within [Timeout], and must not be repeated.
type Operation struct {
	ID uint64
	// Write replaces the object if that still has the version If, or creates it if If is empty and there is none. nil: read the object.
	Write *Record
	If    string
}

// Result is the end of an Operation.
type Result struct {
	ID       uint64
	Object   Object // what was read or written
	Conflict bool   // the condition of a swap did not hold, and nothing was written
	Err      error  // the store has not answered properly; a swap may take effect all the same
}
