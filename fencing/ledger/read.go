package ledger

import (
	"bytes"
	"fmt"

	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/disk/linelog"
)

// Damage describes a damaged line.
type Damage struct {
	File  string
	Line  int // counted from 1
	Saved int // how many records could be recovered from it
}

// String returns the place and what was lost.
func (d Damage) String() string {
	text := fmt.Sprintf("%s:%d: this line of the fencing history is damaged", d.File, d.Line)
	if d.Saved > 0 {
		return fmt.Sprintf("%s; %d of its records were recovered", text, d.Saved)
	}
	return text + " and was skipped"
}

// History is the content of a ledger.
type History struct {
	Records []fencing.Record // one for each fencing, in its latest version; oldest first
	Damaged []Damage
	// Refused names each line that is of a newer format, with the remedy.
	Refused []string

	lines map[string][]byte // by ID: the latest line of each record
}

// Open returns the latest record of each claim that the node still has to stay out of.
func (h *History) Open() map[string]fencing.Record {
	open := map[string]fencing.Record{}
	for _, r := range h.Records {
		delete(open, r.Claim) // a later fencing replaces all earlier ones of its claim
		if r.Open() {
			open[r.Claim] = r
		}
	}
	return open
}

// Read reads the ledger in a directory, even while a Ledger writes to it. If the directory does not exist,
// the history is empty. An error means that a file could not be read.
func Read(dir string) (*History, error) {
	files, err := linelog.Read(Path(dir))
	if err != nil {
		return nil, fmt.Errorf("cannot read the fencing history: %w", err)
	}
	h := &History{lines: map[string][]byte{}}
	at := map[string]int{}
	for _, f := range files {
		h.add(f.Name, f.Text, at)
	}
	return h, nil
}

// add adds the records of one file. at maps the ID of a fencing to its index in h.Records.
func (h *History) add(name string, text []byte, at map[string]int) {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		records := []fencing.Record{{}}
		var err error
		switch records[0], err = fencing.ParseLine(line); {
		case err == nil:
			h.lines[records[0].ID] = line
		case format.Refused(err):
			h.Refused = append(h.Refused, fmt.Sprintf("%s:%d: %v", name, number, err))
			continue
		default:
			records = fencing.Salvage(line)
			if len(bytes.TrimSpace(line)) > 0 {
				h.Damaged = append(h.Damaged, Damage{File: name, Line: number, Saved: len(records)})
			}
		}
		for _, r := range records {
			if i, ok := at[r.ID]; ok {
				r.Time = h.Records[i].Time // keep the first one: the wall clock may have been set since
				h.Records[i] = r
				continue
			}
			at[r.ID] = len(h.Records)
			h.Records = append(h.Records, r)
		}
	}
}
