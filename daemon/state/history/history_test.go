package history

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/status"
)

var night = time.Date(2026, 8, 1, 3, 0, 0, 0, time.UTC)

func holds(after time.Duration, claim, member string) status.Event {
	return status.Event{Time: night.Add(after), What: status.Holds, Claim: claim, Member: member, GapMS: -1}
}

func write(t *testing.T, s *Store, events ...status.Event) {
	t.Helper()
	s.Add(events...)
	if err := s.Write(); err != nil {
		t.Fatal(err)
	}
}

// The history goes on over restarts, has the fencings in their places, and survives a line that a power failure tore.
func TestHistoryOverRestarts(t *testing.T) {
	dir := t.TempDir()
	first := New(dir)
	write(t, first, holds(0, "web", "lb01"), holds(time.Second, "mail", "lb01"))
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(Path(dir), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString(`{"time":"2026-08-01T03:`); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	fencings := ledger.New(ledger.Config{Dir: filepath.Join(dir, "ledger")}, nil)
	if err := fencings.Append(fencing.Record{
		ID: "1-1", Time: night.Add(time.Minute), Node: "lb01", Claim: "web", Cause: fencing.Permission, Why: "the permission has ended",
		Token: 7, Result: fencing.Done, Cleared: &fencing.Clearing{AtMS: 30_000, By: "rule", Why: "clear_after is over"},
	}); err != nil {
		t.Fatal(err)
	}
	write(t, New(dir), holds(time.Hour, "web", "lb02"))

	got, damaged, err := Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	want := []status.Event{
		holds(0, "web", "lb01"), holds(time.Second, "mail", "lb01"),
		{Time: night.Add(time.Minute), What: status.WasFenced, Claim: "web", Member: "lb01", Token: 7, GapMS: -1, Why: "the permission has ended"},
		{Time: night.Add(90 * time.Second), What: status.WasCleared, Claim: "web", Member: "lb01", GapMS: -1, Why: "clear_after is over"},
		holds(time.Hour, "web", "lb02"),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if len(damaged) != 1 || !strings.Contains(damaged[0], "events.jsonl:3: this line of the cluster's event history is damaged") {
		t.Errorf("damaged: %q", damaged)
	}
	last, err := Holders(dir)
	if err != nil || last["web"].Member != "lb02" || last["mail"].Member != "lb01" {
		t.Errorf("holders: %v, %v", last, err)
	}
}

// A node that starts has to know since when nobody holds a claim, to say how long that was.
func TestHoldersThatHaveStopped(t *testing.T) {
	dir := t.TempDir()
	held := holds(0, "web", "lb01")
	held.Token = 7
	write(t, New(dir), held, holds(0, "mail", "lb02"), status.Event{Time: night.Add(time.Minute), What: status.Stopping, Member: "lb01", GapMS: -1})
	want := map[string]status.Event{
		"web":  {Time: night.Add(time.Minute), What: status.Nobody, Claim: "web", Former: "lb01", Token: 7, GapMS: -1, Why: "solovip was stopped on lb01"},
		"mail": holds(0, "mail", "lb02"),
	}
	got, err := Holders(dir)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

// What an operator ordered is no fencing.
func TestTakenOnWord(t *testing.T) {
	got := OfFencing(fencing.Record{
		Time: night, Node: "lb02", Claim: "web", Cause: fencing.Word, Why: "an operator says that these are off: lb01",
		Cleared: &fencing.Clearing{AtMS: 1},
	})
	if len(got) != 1 || got[0].What != status.TookOnWord || got[0].Member != "lb02" {
		t.Errorf("%+v", got)
	}
}

// While the disk cannot be written, events wait. Their number is limited, and Add never needs the disk.
func TestDiskThatCannotBeWritten(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(Dir(dir), nil, 0o600); err != nil { // a file where the directory has to be
		t.Fatal(err)
	}
	s := New(dir)
	s.Add(holds(0, "web", "lb01"))
	if err := s.Write(); err == nil {
		t.Fatal("written into a file as if it were a directory")
	}
	if err := os.Remove(Dir(dir)); err != nil {
		t.Fatal(err)
	}
	write(t, s, holds(time.Second, "web", "lb02"))
	if got, _, err := Read(dir); err != nil || len(got) != 2 {
		t.Errorf("%d events of 2 after the disk is back: %v", len(got), err)
	}
	many := make([]status.Event, maxWaiting+5)
	if !s.Add(many...) || s.Add(many...) || len(s.waiting) != maxWaiting {
		t.Errorf("%d events wait for the disk, want %d at most and one call of Write", len(s.waiting), maxWaiting)
	}
}
