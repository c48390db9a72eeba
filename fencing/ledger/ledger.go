package ledger

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/disk/linelog"
)

// fileName is the name of the newest file. Older files have a number appended.
const fileName = "fencings.jsonl"

// Config says where a ledger is stored.
type Config struct {
	Dir  string // created if it does not exist
	Size int64  // the size at which the newest file is rotated, in bytes; 0: 1 MiB, which is about a thousand fencings
}

// Ledger writes fencings. It is safe for concurrent use. Calls are serialised and block on disk I/O.
type Ledger struct {
	log   *linelog.Log
	found map[string][]byte // by ID: the lines of the records that were open at the start. A newer release may have written them

	mu   sync.Mutex // guards open
	open map[string]fencing.Record
}

// New returns a ledger. It opens no file before the first Append, so that a broken disk does not prevent the
// daemon from starting. history is the result of Read for the same directory, or nil.
func New(cfg Config, history *History) *Ledger {
	l := &Ledger{open: map[string]fencing.Record{}, found: map[string][]byte{}}
	if history != nil {
		l.open = history.Open()
		for _, r := range l.open {
			l.found[r.ID] = bytes.Clone(history.lines[r.ID])
		}
	}
	l.log = linelog.New(linelog.Config{Dir: cfg.Dir, Name: fileName, Size: cfg.Size, Carry: l.carried})
	return l
}

// Append writes the records after all lines that are still waiting, and returns when they are on disk. If that
// fails, they stay in memory until the next Append or Retry.
func (l *Ledger) Append(records ...fencing.Record) error {
	var lines []byte
	l.mu.Lock()
	for _, r := range records {
		if r.Open() {
			l.open[r.Claim] = r
		} else {
			delete(l.open, r.Claim)
		}
		lines = append(lines, r.LineAfter(l.found[r.ID])...)
	}
	l.mu.Unlock()
	return explain(l.log.Append(lines))
}

// Retry writes the waiting lines. It returns an error if lines are still waiting.
func (l *Ledger) Retry() error { return explain(l.log.Retry()) }

// Close tries once more to write the waiting lines, then closes the file.
func (l *Ledger) Close() error { return explain(l.log.Close()) }

func explain(err error) error {
	if err != nil {
		return fmt.Errorf("cannot write the fencing history: %w", err)
	}
	return nil
}

// carried returns the lines of the open records.
func (l *Ledger) carried() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lines []byte
	for _, claim := range slices.Sorted(maps.Keys(l.open)) {
		r := l.open[claim]
		lines = append(lines, r.LineAfter(l.found[r.ID])...)
	}
	return lines
}

// Path returns the path of the newest file of the ledger in a directory.
func Path(dir string) string { return filepath.Join(dir, fileName) }
