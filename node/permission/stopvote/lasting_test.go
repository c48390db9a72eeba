package stopvote

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

func second(n int64) time.Time { return time.Unix(1000+n, 0) }

func TestAVoteIsLeftOnlyWhenItIsOnDisk(t *testing.T) {
	finish := func(at int64, awaitsSuccessor bool) func(*Shutdown) {
		return func(s *Shutdown) { s.FinishParting(second(at), second(1), awaitsSuccessor) }
	}
	for name, c := range map[string]struct {
		from Shutdown
		step func(*Shutdown)
		want Phase
	}{
		"stored":                  {Shutdown{StoringLasting, 1}, (*Shutdown).Written, LeftLasting},
		"an earlier write":        {Shutdown{StoringLasting, 2}, (*Shutdown).Written, StoringLasting},
		"a write while running":   {Shutdown{Running, 1}, (*Shutdown).Written, Running},
		"a failure while running": {Shutdown{Running, 1}, (*Shutdown).WriteFailed, Running},
		"lasting, failed":         {Shutdown{StoringLasting, 1}, (*Shutdown).WriteFailed, LeftNothing},
		"parting, failed":         {Shutdown{StoringParting, 1}, (*Shutdown).WriteFailed, LeftNothing},
		"parting, stored":         {Shutdown{StoringParting, 0}, finish(0, false), LeftParting},
		"waits for the disk":      {Shutdown{StoringParting, 1}, finish(0, false), StoringParting},
		"waits for the successor": {Shutdown{StoringParting, 0}, finish(0, true), StoringParting},
		"a slow disk":             {Shutdown{StoringParting, 1}, finish(1, false), LeftNothing},
		"a slow successor":        {Shutdown{StoringParting, 0}, finish(1, true), LeftParting},
	} {
		c.step(&c.from)
		got := c.from.Phase()
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestLastingVoteCounts(t *testing.T) {
	last := arbiter.Report{Leaving: true, Left: true}
	for name, c := range map[string]struct {
		report  arbiter.Report
		answers []int64
		want    bool
	}{
		"a stop without a vote":     {arbiter.Report{Leaving: true}, nil, false},
		"a node that runs":          {arbiter.Report{Left: true}, nil, false},
		"an answer before the vote": {last, []int64{-1}, true},
		"the witness is just back":  {last, []int64{9}, true},
		"it is back for a wait":     {last, []int64{8, 9}, false},
	} {
		v := LastingVoteIn(second(0), c.report)
		for _, at := range c.answers {
			v.WitnessAnswered(second(at))
		}
		got := v.Counts(second(10), 2*time.Second)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestWhoClearsADebt(t *testing.T) {
	n2 := arbiter.Member{Name: "n2"}
	for name, c := range map[string]struct {
		by              string
		members         []arbiter.Member
		start, renewing uint64
		want            bool
	}{
		"the member":              {"n2", []arbiter.Member{n2}, 0, 0, true},
		"another member":          {"n3", []arbiter.Member{n2}, 0, 0, false},
		"a namesake answers":      {"n2", nil, 0, 0, false},
		"a namesake renews":       {"n2", nil, 7, 8, false},
		"the removed node renews": {"n2", nil, 7, 7, true},
	} {
		d := Owing([]Debt{{n2, c.start}})
		d.Clear(c.by, c.members, c.renewing)
		got := !d.Any()
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestAdvance(t *testing.T) {
	for name, c := range map[string]struct {
		debts Debts
		at    int64
		want  Step
	}{
		"a node is owed":           {Debts{owed: []Debt{{}}}, 9, KeepWaiting},
		"the last debt is cleared": {Debts{}, 9, BeginQuiet},
		"in the quiet time":        {Debts{quiet: true}, 2, KeepWaiting},
		"after it":                 {Debts{quiet: true}, 3, EraseVote},
	} {
		got := c.debts.Advance(second(c.at), second(3))
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestDiskLoss(t *testing.T) {
	for name, c := range map[string]struct {
		disk    Disk
		voteOut bool
		want    Loss
	}{
		"intact":               {NewDisk(7, 6, 4000), false, NoLoss},
		"without a checkpoint": {NewDisk(7, 6, 0), false, NoLoss},
		"new":                  {NewDisk(7, 0, 0), false, Wiped},
		"lacks a run":          {NewDisk(7, 5, 4000), false, Restored},
		"lacks renewals":       {NewDisk(7, 6, 3999), false, Restored},
		"waits already":        {NewDisk(7, 0, 0), true, NoLoss},
		"this run has renewed": {Disk{run: 7, renewals: 1}, false, NoLoss},
	} {
		got := c.disk.Observe(6, 5000, c.voteOut)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// The number of renewals is stored periodically, so that a disk which was restored from an old copy can be recognised.
func TestRenewalsAreCountedOnDisk(t *testing.T) {
	d := NewDisk(7, 0, 0)
	var stored []uint64
	for i := range uint64(4 * CheckpointEvery) {
		d.Observe(7, i%(3*CheckpointEvery), false) // the witness is wiped once
		count, due := d.Checkpoint()
		if due {
			stored = append(stored, count)
		}
	}
	if want := []uint64{1, 1 + CheckpointEvery, 1 + 2*CheckpointEvery, 1}; !slices.Equal(stored, want) {
		t.Errorf("stored at %v, want %v", stored, want)
	}
}
