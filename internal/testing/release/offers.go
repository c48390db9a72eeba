package release

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Offers has things that other programs use, each with its traits: what they may rely on. A thing may gain traits,
// and must lose none.
type Offers map[string][]string

// separator stands between the name and the traits in a line of a record.
const separator = " | "

// Add notes a thing, or more traits of it.
func (o Offers) Add(name string, traits ...string) {
	all := slices.Concat(o[name], traits)
	slices.Sort(all)
	o[name] = slices.Compact(all)
}

// Check fails the test for each thing of this kind that the last release has offered and that is gone or has lost a trait.
// With SOLOVIP_RECORD set, a missing record is written.
func (o Offers) Check(tb testing.TB, kind string) {
	tb.Helper()
	losses, err := o.check(kind)
	if err != nil {
		tb.Fatal(err)
	}
	for _, loss := range losses {
		tb.Error(loss)
	}
}

func (o Offers) check(kind string) (losses []string, err error) {
	last, err := Newest()
	if err != nil {
		return nil, err
	}
	dir, err := root()
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "internal", "testing", "release", "testdata", last.Commit, kind+".txt")
	record, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if os.Getenv("SOLOVIP_RECORD") == "" {
			return nil, fmt.Errorf("release %s has no record of %s: internal/testing/release/doc.go says how to make it",
				last.Short(), kind)
		}
		record, err = o.write(path)
	}
	if err != nil {
		return nil, err
	}
	for _, loss := range o.lost(string(record)) {
		losses = append(losses, fmt.Sprintf("%s of release %s: %s", kind, last.Short(), loss))
	}
	return losses, nil
}

// write makes a record, a sorted line for each thing, and returns its text.
func (o Offers) write(path string) ([]byte, error) {
	if len(o) == 0 {
		return nil, fmt.Errorf("write %s: nothing was found to record", path)
	}
	var text []byte
	for _, name := range slices.Sorted(maps.Keys(o)) {
		text = fmt.Appendln(text, strings.Join(append([]string{name}, o[name]...), separator))
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	return text, os.WriteFile(path, text, 0o644)
}

// lost says what a record has and o lacks.
func (o Offers) lost(record string) []string {
	var losses []string
	for line := range strings.Lines(record) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Split(strings.TrimSuffix(line, "\n"), separator)
		name, then := fields[0], fields[1:]
		now, offered := o[name]
		if !offered {
			losses = append(losses, fmt.Sprintf("%q is gone", name))
		} else if gone := slices.DeleteFunc(then, func(trait string) bool { return slices.Contains(now, trait) }); len(gone) > 0 {
			losses = append(losses, fmt.Sprintf("%q has lost %q, and now has %q", name, gone, now))
		}
	}
	return losses
}
