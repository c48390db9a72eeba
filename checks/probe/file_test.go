package probe

import (
	"context"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/checks/numberfile"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/lvs"
)

func TestFileOutcome(t *testing.T) {
	add := func(n int) Outcome { return Outcome{OK: true, Adjust: lvs.Adjust{Kind: lvs.Add, Value: n}} }
	down := func(why string) Outcome { return Outcome{Why: "file /w contains " + why} }
	for _, row := range []struct {
		weight  int
		reverse bool
		number  int64
		want    Outcome
	}{
		{1, false, 5, add(5)},
		{1, false, 0, add(0)},
		{-3, false, 5, add(-15)},
		{-3, true, 5, add(15)},
		{1, true, 5, add(-5)},
		{1, false, math.MinInt32 + 1, add(math.MinInt32 + 1)},
		{1, false, math.MinInt32, down("-2147483648, which fails the check at weight 1")},
		{-2, false, math.MaxInt32, down("2147483647, which fails the check at weight -2")},
		{math.MaxInt32, false, math.MaxInt32, add(math.MaxInt32)},
		{0, false, 0, Outcome{OK: true}},
		{0, false, 1, down("1, which fails the check at weight 0")},
		{0, true, 0, down("0, which fails the check at weight 0")},
		{0, true, 1, Outcome{OK: true}},
	} {
		check := virtual.FileCheck{File: reading.TrackFile{Path: "/w"}, Weight: row.weight, Reverse: row.reverse}
		if got := fileOutcome(check, row.number); got != row.want {
			t.Errorf("weight %d, reverse %v, %d: %+v, want %+v", row.weight, row.reverse, row.number, got, row.want)
		}
	}
}

// reports runs a FILE_CHECK and returns the outcomes that it reports.
func reports(t *testing.T, check virtual.FileCheck, o Options) <-chan Outcome {
	t.Helper()
	w, err := NewWatcher(virtual.Checker{Check: check}, o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	out, ended := make(chan Outcome), make(chan struct{})
	go func() {
		defer close(ended)
		w.Watch(ctx, func(got Outcome) {
			select {
			case out <- got:
			case <-ctx.Done():
			}
		})
	}()
	t.Cleanup(func() { cancel(); <-ended })
	return out
}

// put replaces the file atomically.
func put(t *testing.T, path, text string) {
	t.Helper()
	write(t, path+".new", text)
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

// TestFileReports: the initial number is reported, and then each change. Invalid content is
// logged and changes nothing.
func TestFileReports(t *testing.T) {
	var log await.Log
	path := filepath.Join(t.TempDir(), "weight")
	out := reports(t, virtual.FileCheck{File: reading.TrackFile{Path: path}, Weight: 2}, Options{Log: log.Logger()})
	next := func(want int) {
		t.Helper()
		if got := <-out; got != (Outcome{OK: true, Adjust: lvs.Adjust{Kind: lvs.Add, Value: want}}) {
			t.Errorf("%+v, want %d", got, want)
		}
	}
	next(0) // the file does not exist
	put(t, path, "5\n")
	next(10)
	put(t, path, "99999999999\n")
	await.That(t, "a word about it", func() bool { return len(log.String()) > 0 })
	put(t, path, "5") // the same as before: no report
	put(t, path, "-3")
	next(-6)
	put(t, path, "no number")
	await.That(t, "a word about it", func() bool { return strings.Contains(await.Seen(t, log.String()), "is not a number") })
	put(t, path, "1")
	next(2)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	next(0)
}

// TestFileWithoutNumber: a file that has never had a number says nothing about the server.
func TestFileWithoutNumber(t *testing.T) {
	path := filepath.Join(t.TempDir(), "health")
	put(t, path, "timed out\n")
	out := reports(t, virtual.FileCheck{File: reading.TrackFile{Path: path}}, Options{})
	if got := <-out; got.OK || !got.Unknown || !strings.Contains(got.Why, `"timed out" is not a number`) {
		t.Errorf("%+v", got)
	}
	put(t, path, "0\n")
	if got := <-out; got != (Outcome{OK: true}) {
		t.Errorf("with a number: %+v", got)
	}
}

// TestFileInit: init_file creates the file once in the lifetime of a daemon.
func TestFileInit(t *testing.T) {
	dir := t.TempDir()
	seven := 7
	for _, row := range []struct {
		name      string
		before    string // empty: the file does not exist
		overwrite bool
		want      string
	}{
		{"made", "", false, "7\n"},
		{"kept", "1\n", false, "1\n"},
		{"overwritten", "1\n", true, "7\n"},
	} {
		path := filepath.Join(dir, row.name)
		if row.before != "" {
			put(t, path, row.before)
		}
		o := Options{Files: new(numberfile.Files)}
		check := virtual.FileCheck{File: reading.TrackFile{Path: path, Init: &seven, Overwrite: row.overwrite}, Weight: 1}
		<-reports(t, check, o)
		if got, err := os.ReadFile(path); string(got) != row.want || err != nil {
			t.Errorf("%s: %q, %v", row.name, got, err)
		}
		put(t, path, "3")
		if got := <-reports(t, check, o); got.Adjust.Value != 3 {
			t.Errorf("%s: made again at a reload: %+v", row.name, got)
		}
	}
}

// TestFileIsNone: a path that is not a regular file, such as a pipe without a writer, counts as 0 and blocks nothing.
func TestFileIsNone(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{pipe, t.TempDir()} {
		check := virtual.FileCheck{File: reading.TrackFile{Path: path}, Weight: 1}
		if got := <-reports(t, check, Options{}); got != (Outcome{OK: true, Adjust: lvs.Adjust{Kind: lvs.Add}}) {
			t.Errorf("%s: %+v", path, got)
		}
	}
}
