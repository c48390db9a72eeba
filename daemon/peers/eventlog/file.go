package eventlog

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/solovip/solovip/daemon/state/history"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/disk/linelog"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// This file defines how entries are stored in the history files, and reads those files back.

// Path returns the path of the newest history file in a state directory.
func Path(stateDir string) string { return filepath.Join(history.Dir(stateDir), "cluster.jsonl") }

func encode(entries []timeline.Entry) []byte {
	var text bytes.Buffer
	for i := range entries {
		line, err := format.Encode(&entries[i], format.Current, nil)
		if err == nil { // only an invalid time can fail, and timeline.Log has already refused such entries
			text.Write(line)
			text.WriteByte('\n')
		}
	}
	return text.Bytes()
}

// stored is the content of the history files.
type stored struct {
	entries []timeline.Entry // in the order in which they were written
	damaged []string         // a message for each line that cannot be read, with its file and line number
	full    bool             // the next rotation of the files will drop the oldest entries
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
	// A file may be read twice while the files are rotated, so duplicates are removed.
	found.entries = new(timeline.Log).Add(found.entries)
	return found, nil
}

// identity distinguishes the events of one member from each other. Read uses it to recognise an event that is in both histories.
type identity struct {
	nanoseconds   int64
	what          status.What
	claim, member string
}

func identityOf(e status.Event) identity {
	return identity{e.Time.UnixNano(), e.What, e.Claim, e.Member}
}

// Read returns the history in a state directory, oldest event first, and a message for each line that it had to skip. It merges the
// cluster's history with the node's own, which package history keeps and which may go back further. It needs no running daemon.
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

// Cache keeps the result of [Read], so that an open status page does not cause unchanged files to be read again and again. It is safe for
// concurrent use.
type Cache struct {
	mu    sync.Mutex  // guards the fields below
	file  os.FileInfo // the newest file when story was read; nil if nothing is cached
	story []status.Event
}

// Read returns the merged history in a state directory. Callers share the result, and must not modify it.
func (c *Cache) Read(stateDir string) ([]status.Event, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// If this file is missing, the files of an earlier release may still exist, so Read is called anyway.
	file, _ := os.Stat(Path(stateDir))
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
