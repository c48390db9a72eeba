package history

import (
	"bytes"
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/disk/linelog"
	"github.com/solovip/solovip/status"
)

// maxText is the maximum length of a reason in the file, in bytes.
const maxText = 400

// maxWaiting limits the events that wait for a slow disk. Further ones are dropped.
const maxWaiting = 10_000

// Dir returns the directory in which a node with this state directory keeps its events.
func Dir(stateDir string) string { return filepath.Join(stateDir, "events") }

// Path returns the path of the newest file with events.
func Path(stateDir string) string { return filepath.Join(Dir(stateDir), "events.jsonl") }

// Store writes events. It is safe for concurrent use.
type Store struct {
	log *linelog.Log

	mu      sync.Mutex // guards the fields below; never held during disk I/O
	waiting []status.Event
}

// New returns a store for a state directory. It opens no file before the first Write.
func New(stateDir string) *Store {
	path := Path(stateDir)
	return &Store{log: linelog.New(linelog.Config{Dir: filepath.Dir(path), Name: filepath.Base(path)})}
}

// Add notes events for the next Write. It never waits for the disk. It reports whether Write has to be called: no
// other call is due that will write them.
func (s *Store) Add(events ...status.Event) (write bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	write = len(s.waiting) == 0
	s.waiting = append(s.waiting, events[:min(len(events), maxWaiting-len(s.waiting))]...)
	return write && len(s.waiting) > 0
}

// Write writes all noted events, and returns when they are on disk. After an error they are kept in memory until the
// next Write.
func (s *Store) Write() error {
	s.mu.Lock()
	events := s.waiting
	s.waiting = nil
	s.mu.Unlock()
	if len(events) == 0 {
		return explain(s.log.Retry())
	}
	var text bytes.Buffer
	for _, e := range events {
		if len(e.Why) > maxText {
			e.Why = strings.ToValidUTF8(e.Why[:maxText], "") + "..."
		}
		line, err := format.Encode(e, format.Current, nil)
		if err != nil {
			// Strings, numbers and times can always be encoded.
			panic("internal error: cannot encode an event for the history of the cluster: " + err.Error())
		}
		text.Write(append(line, '\n'))
	}
	return explain(s.log.Append(text.Bytes()))
}

func explain(err error) error {
	if err != nil {
		return fmt.Errorf("cannot write the history of the cluster: %w", err)
	}
	return nil
}

// Close writes what is waiting, and closes the file.
func (s *Store) Close() error {
	err := s.Write()
	return cmp.Or(s.log.Close(), err)
}

// Read returns the events of a state directory, oldest first, with the fencings from the ledger among them. damaged
// has the places of lines that cannot be read, and were skipped. An error means that a file could not be read.
func Read(stateDir string) (events []status.Event, damaged []string, err error) {
	if events, damaged, err = read(stateDir, linelog.KeepFiles+1); err != nil {
		return nil, nil, err
	}
	fenced, err := ledger.Read(filepath.Join(stateDir, "ledger"))
	if err != nil {
		return nil, nil, err
	}
	for _, d := range fenced.Damaged {
		damaged = append(damaged, d.String())
	}
	damaged = append(damaged, fenced.Refused...)
	for _, r := range fenced.Records {
		events = append(events, OfFencing(r)...)
	}
	slices.SortStableFunc(events, func(a, b status.Event) int { return a.Time.Compare(b.Time) })
	return events, damaged, nil
}

// Holders returns the latest event about the holder of each claim, as far as the newest file has one: Holds, or Nobody if the holder
// has let go since. A node reads it at its start, so it must not take long.
func Holders(stateDir string) (map[string]status.Event, error) {
	events, _, err := read(stateDir, 1)
	last := map[string]status.Event{}
	for _, e := range events {
		switch e.What { //nolint:exhaustive // the others say nothing about holders
		case status.Holds, status.Corrected:
			last[e.Claim] = e
		case status.Nobody:
			e.Token = last[e.Claim].Token
			last[e.Claim] = e
		case status.Stopping:
			for claim, l := range last {
				if l.What == status.Holds && l.Member == e.Member {
					last[claim] = status.Event{Time: e.Time, What: status.Nobody, Claim: claim, Former: l.Member, Token: l.Token, GapMS: -1, Why: "solovip was stopped on " + l.Member}
				}
			}
		}
	}
	return last, err
}

// read returns the events in that many of the newest files.
func read(stateDir string, newest int) (events []status.Event, damaged []string, err error) {
	files, err := linelog.Read(Path(stateDir))
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read the history of the cluster: %w", err)
	}
	for _, f := range files[max(0, len(files)-newest):] {
		number := 0
		for line := range bytes.Lines(f.Text) {
			number++
			var e status.Event
			switch err := format.Decode(line, &e); {
			case len(bytes.TrimSpace(line)) == 0:
			case format.Refused(err):
				damaged = append(damaged, fmt.Sprintf("%s:%d: %v", f.Name, number, err))
			case err != nil || e.What == "" || e.Time.IsZero():
				damaged = append(damaged, fmt.Sprintf("%s:%d: this line of the cluster's event history is damaged and was skipped",
					f.Name, number))
			default:
				events = append(events, e)
			}
		}
	}
	return events, damaged, nil
}

// OfFencing returns a fencing as events: its beginning and, if it is over, its end.
func OfFencing(r fencing.Record) []status.Event {
	began := status.Event{Time: r.Time, What: status.WasFenced, Claim: r.Claim, Member: r.Node, Token: r.Token, GapMS: -1, Why: status.Named(r.Why, r.Node)}
	if r.Cause == fencing.Word {
		began.What = status.TookOnWord
		return []status.Event{began}
	}
	if r.Target != "" {
		began.What, began.Member, began.Former = status.WasShot, r.Target, r.Node
	}
	all := []status.Event{began}
	if c := r.Cleared; c != nil && c.AtMS > 0 && r.Target == "" {
		all = append(all, status.Event{
			Time: r.Time.Add(time.Duration(c.AtMS) * time.Millisecond), What: status.WasCleared, Claim: r.Claim, Member: r.Node, GapMS: -1, Why: c.Why,
		})
	}
	return all
}
