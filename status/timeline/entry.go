package timeline

import (
	"strings"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// This file defines the entries of the cluster's history. Each member records what it does and sees, and copies the entries of the others.
// The member that wrote an entry (By) is its author, and may differ from the member that the entry is about (Member).

// Run identifies one start of a member's daemon. It is random, so it is not repeated even if the disk is wiped or restored.
type Run uint64

// Entry is an event as its author, the member By, has recorded it. Members send and store entries, so fields may only be added.
type Entry struct {
	status.Event
	Run Run    `json:"run"`
	Seq uint64 `json:"seq"` // counts the entries of the run, from 1

	// Failover says that the previous holding ended by force. With status.Holds, the author saw no release by the previous holder. With
	// status.Released, the holder had lost its permission.
	Failover  bool           `json:"failover,omitempty"`
	Pending   bool           `json:"pending,omitempty"`    // for status.Holds: the services are still starting
	Level     health.Verdict `json:"level,omitzero"`       // of a problem
	About     string         `json:"about,omitempty"`      // what has failed, such as "script web"
	EarlierMS int64          `json:"earlier_ms,omitempty"` // for status.Fails: how much earlier the check first failed
	StepMS    int64          `json:"step_ms,omitempty"`    // for status.ClockSet: the size of the step
	Own       bool           `json:"own,omitempty"`        // the host that has this copy is the author
}

// New returns an entry about a member. The caller has to fill in the time, the author, the run and the sequence number.
func New(what status.What, member, why string) Entry {
	return Entry{Event: status.Event{What: what, Member: member, GapMS: -1, Why: why}}
}

// firstHand reports whether the entry is about its own author.
func (e *Entry) firstHand() bool { return e.By == e.Member }

// maxText limits each text of an entry, in bytes.
const maxText = 400

// Trimmed returns a copy of the entry with each long text cut short, so that a script's output cannot make it too large to send.
func (e *Entry) Trimmed() Entry {
	short := *e
	for _, text := range short.texts() {
		if len(*text) > maxText {
			*text = strings.ToValidUTF8((*text)[:maxText-len("...")], "") + "..."
		}
	}
	return short
}

func (e *Entry) texts() []*string {
	return []*string{(*string)(&e.What), (*string)(&e.Kind), &e.Claim, &e.Member, &e.Former, &e.By, &e.Why, &e.About}
}

// size returns about how many bytes the entry takes in JSON.
func (e *Entry) size() int {
	size := 200 // the names of the fields, the numbers and the time
	for _, text := range e.texts() {
		size += len(*text)
	}
	return size
}

// Valid reports whether the entry has an author, a run, a sequence number, a kind of event, and a time that JSON can express.
func (e *Entry) Valid() bool {
	numbered := e.By != "" && e.Run != 0 && e.Seq != 0
	dated := e.Time.Year() > 1900 && e.Time.Year() < 9000
	return numbered && dated && e.What != ""
}
