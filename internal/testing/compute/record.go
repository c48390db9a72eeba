package compute

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"slices"
	"testing"
)

const recordFile = "testdata/planted.json"

//nolint:gochecknoglobals // a flag of the test binary
var recording = flag.Bool("record", false, "write the stories that find the planted bugs to "+recordFile)

// Record has the story that has found each planted bug, by the bug's name. A story is a seed, or the turns of an exploration.
type Record map[string]string

// OpenRecord reads what the package under test has recorded for these bugs. With -record it is written back when the test ends.
func OpenRecord(tb testing.TB, bugs []string) Record {
	tb.Helper()
	text, err := os.ReadFile(recordFile)
	if err != nil {
		tb.Fatal(err)
	}
	r := Record{}
	if err := json.Unmarshal(text, &r); err != nil {
		tb.Fatalf("read %s: %v", recordFile, err)
	}
	maps.DeleteFunc(r, func(bug, _ string) bool { return !slices.Contains(bugs, bug) })
	if *recording {
		tb.Cleanup(func() { r.write(tb) })
	}
	return r
}

func (r Record) write(tb testing.TB) {
	tb.Helper()
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		tb.Fatal(err)
	}
	if err := os.WriteFile(recordFile, append(text, '\n'), 0o644); err != nil {
		tb.Fatal(err)
	}
}

// Find returns a story that finds a bug: the recorded one if it still does, or else that of a search, which has to succeed or end the test.
func (r Record) Find(tb testing.TB, bug string, finds func(story string) bool, search func() string) string {
	tb.Helper()
	story, recorded := r[bug]
	if recorded && finds(story) {
		return story
	}
	story = search()
	r[bug] = story
	if !*recording {
		tb.Logf("this took a search: `make mutants` records %q in %s", story, recordFile)
	}
	return story
}
