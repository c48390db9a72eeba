package tokens

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

func TestOutdated(t *testing.T) {
	for name, c := range map[string]struct {
		record       Record
		leased, want bool
	}{
		"above all":                 {Record{known: 4, reserved: 4, spent: 4}, false, false},
		"known":                     {Record{known: 5}, false, true},
		"reserved":                  {Record{reserved: 5}, false, true},
		"known from its own lease":  {Record{known: 5}, true, false},
		"a lease that is overtaken": {Record{known: 6}, true, true},
		"a lease of a past holding": {Record{spent: 5}, true, true},
	} {
		got := c.record.Outdated(5, c.leased)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestSkip(t *testing.T) {
	for name, c := range map[string]struct{ floor, spent, want arbiter.Token }{
		"no token yet":                   {0, 0, 2000},
		"just below a multiple":          {1999, 0, 3000},
		"after a take that was given up": {5, 2001, 4000},
	} {
		var r Record
		r.Spend(c.spent)
		got := r.Skip(c.floor)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestAFailedWriteIsDueAgain(t *testing.T) {
	r := Record{known: 5}
	for _, c := range []struct {
		name string
		step func()
		want bool
	}{
		{"begun", func() { r.BeginWrite(5) }, false},
		{"failed", r.WriteFailed, true},
		{"written", func() { r.Written(5) }, false},
	} {
		c.step()
		if r.Volatile() != c.want {
			t.Errorf("%s: volatile is %t", c.name, !c.want)
		}
	}
}

func TestHighestUnconfigured(t *testing.T) {
	for name, c := range map[string]struct {
		step func(*Table)
		want arbiter.Token
	}{
		"from the disk":                  {func(*Table) {}, 3},
		"heard of":                       {func(t *Table) { t.Learn("new", 8) }, 8},
		"of a configured claim":          {func(t *Table) { t.Learn("web", 8) }, 3},
		"configured again":               {func(t *Table) { t.Configure("old") }, 0},
		"removed, with a reserved token": {func(t *Table) { t.Unconfigure("web") }, 6},
		"corrupt":                        {func(t *Table) { t.Learn("old", 1<<60) }, 3 + 1<<32},
	} {
		table := NewTable(map[string]arbiter.Token{"old": 3, "web": 5})
		table.Configure("web").Reserve(6)
		table.HighestUnconfigured()
		c.step(table)
		got := table.HighestUnconfigured()
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestWhichNamesAreKept(t *testing.T) {
	table := NewTable(nil)
	table.Learn("without a token", 0)
	table.SawHolder("without a token", 0)
	for i := range MaxNames {
		table.Learn(strconv.Itoa(i), 1)
	}
	table.Learn("one too many", 1)
	table.Configure("configured")
	for name, want := range map[string]bool{"0": true, "without a token": false, "one too many": false, "configured": true} {
		if slices.Contains(table.Names(), name) != want {
			t.Errorf("%s: kept is %t", name, !want)
		}
	}
}

func TestStopTime(t *testing.T) {
	var r Record
	r.NoteStopTime("n1", time.Second)
	r.NoteStopTime("n2", time.Minute)
	for ignored, want := range map[string]time.Duration{"n1": time.Minute, "n2": time.Second} {
		if got := r.StopTime(ignored); got != want {
			t.Errorf("without %s: got %v, want %v", ignored, got, want)
		}
	}
}
