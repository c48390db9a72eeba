package eventlog

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/solovip/solovip/internal/core/timeline"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/internal/linelog"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/history"
)

// Path returns the path of the newest file in a state directory.
func Path(stateDir string) string { return filepath.Join(history.Dir(stateDir), "cluster.jsonl") }

func encode(entries []timeline.Entry) []byte {
	var text bytes.Buffer
	for i := range entries {
		line, err := format.Encode(&entries[i], format.Current, nil)
		if err == nil { // only a time can fail, and timeline.Log has refused such entries
			text.Write(line)
			text.WriteByte('\n')
		}
	}
	return text.Bytes()
}

// stored is what the files have.
type stored struct {
	entries []timeline.Entry // as they were written
	damaged []string         // the places of lines that cannot be read
	full    bool             // the next rotation drops entries
}

func readFiles(stateDir string) (stored, error) {
	files, err := linelog.Read(Path(stateDir))
	if err != nil {
		return stored{}, fmt.Errorf("cannot read the cluster's event history: %w", err)
	}
	found := stored{full: len(files) > linelog.KeepFiles}
	for _, file := range files {
		number := 0
		for line := range bytes.Lines(file.Text) {
			number++
			var e timeline.Entry
			err := format.Decode(line, &e)
			switch {
			case len(bytes.TrimSpace(line)) == 0:
			case format.Refused(err):
				found.damaged = append(found.damaged, fmt.Sprintf("%s:%d: %v", file.Name, number, err))
			case err != nil || !e.Valid():
				found.damaged = append(found.damaged,
					fmt.Sprintf("%s:%d: this line of the cluster's event history is damaged and was skipped", file.Name, number))
			default:
				found.entries = append(found.entries, e.Trimmed())
			}
		}
	}
	found.entries = new(timeline.Log).Add(found.entries) // during a rotation a file may be read twice
	return found, nil
}

// identity tells the events of one author apart.
type identity struct {
	nanoseconds   int64
	what          status.What
	claim, member string
}

func identityOf(e status.Event) identity {
	return identity{e.Time.UnixNano(), e.What, e.Claim, e.Member}
}

// Read returns the merged history in a state directory, oldest first, and the places of lines that were skipped. It needs no daemon.
func Read(stateDir string) (story []status.Event, damaged []string, err error) {
	own, damaged, err := history.Read(stateDir)
	if err != nil {
		return nil, nil, err
	}
	found, err := readFiles(stateDir)
	if err != nil {
		return nil, nil, err
	}
	entered := map[identity]bool{}
	for i := range found.entries {
		entered[identityOf(found.entries[i].Event)] = true
	}
	earlier := slices.DeleteFunc(own, func(e status.Event) bool { return entered[identityOf(e)] })
	timeline.Replay(found.entries)
	return timeline.Merge(found.entries, earlier), append(damaged, found.damaged...), nil
}

// Cache spares an open page the reading of files that have not changed. It is safe for concurrent use.
type Cache struct {
	mu    sync.Mutex  // guards the fields below
	file  os.FileInfo // nil: nothing is kept
	story []status.Event
}

// Read returns the merged history in a state directory. Nobody may change it.
func (c *Cache) Read(stateDir string) ([]status.Event, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	file, _ := os.Stat(Path(stateDir)) // without it there may still be the files of an earlier release
	unchanged := os.SameFile(file, c.file) && file.Size() == c.file.Size()
	if unchanged {
		return c.story, nil
	}
	story, _, err := Read(stateDir)
	if err == nil {
		c.file = file
		c.story = story
	}
	return story, err
}
