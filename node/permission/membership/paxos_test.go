package membership

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

func TestAcceptor(t *testing.T) {
	valid := list(4, 1, 2)
	nothing := func(*Agreement) {}
	for name, c := range map[string]struct {
		change func(*Agreement)
		next   arbiter.Members
		want   Refusal
	}{
		"accepted":             {nothing, valid, NotRefused},
		"an epoch is skipped":  {nothing, list(5, 1, 2), InvalidList},
		"two changes":          {nothing, list(4, 1), InvalidList},
		"a member twice":       {nothing, list(4, 1, 2, 2), InvalidList},
		"the sender is behind": {func(a *Agreement) { a.disk.Members.Epoch++ }, valid, OlderList},
		"the sender is ahead":  {func(a *Agreement) { a.disk.Members.Epoch-- }, valid, NewerList},
		"other members":        {func(a *Agreement) { a.digest = "other" }, valid, OtherList},
		"chosen already":       {func(a *Agreement) { a.Learn(valid) }, valid, Switching},
		"just changed":         {func(a *Agreement) { a.disk.Settled = false }, valid, NotInForce},
		"frozen":               {func(a *Agreement) { a.FreezeUntil(second(1)) }, valid, Frozen},
		"outbid":               {func(a *Agreement) { a.draft.Next.Number = 2 }, valid, Outbid},
	} {
		a := healthy()
		q := arbiter.Request{Epoch: 3, Members: a.digest, Proposal: &arbiter.Proposal{Number: 1, Members: &c.next}}
		c.change(a)
		answer, refusal, ready := a.Answer(second(0), q)
		if refusal != c.want {
			t.Errorf("%s: got %v, want %v", name, refusal, c.want)
		}
		early, _ := a.Written(second(0), a.OnDisk())
		stored, _ := a.Written(second(0), a.Draft())
		waitsForDisk := !ready && len(early) == 0 && len(stored) == 1
		if waitsForDisk != answer.Yes {
			t.Errorf("%s: yes is %t, and waiting for the disk is %t", name, answer.Yes, waitsForDisk)
		}
	}
}

func TestMayPropose(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Agreement)
		want   bool
	}{
		"idle":             {func(*Agreement) {}, true},
		"founding":         {func(a *Agreement) { a.disk.Founding = true }, false},
		"an attempt runs":  {func(a *Agreement) { a.Prepare(second(0), 7) }, false},
		"it has timed out": {func(a *Agreement) { a.Prepare(second(-1), 7) }, true},
		"just changed":     {func(a *Agreement) { a.disk.Settled = false }, false},
		"a write is due":   {func(a *Agreement) { a.AddApart("n2") }, false},
	} {
		a := healthy()
		c.change(a)
		got := a.MayPropose(second(0))
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// The proposer wants to remove n3, and has already answered its own first phase. Each row has the second member's answer, and the size
// of the list that the proposer then proposes.
func TestFirstPhase(t *testing.T) {
	four := list(4, 1, 2, 3, 4)
	for name, c := range map[string]struct {
		change func(*arbiter.Answer)
		want   int
	}{
		"a majority":                {func(*arbiter.Answer) {}, 2},
		"another list was accepted": {func(a *arbiter.Answer) { a.Proposal = &arbiter.Proposal{Number: 1, Members: &four} }, 4},
		"another list was chosen":   {func(a *arbiter.Answer) { a.Members = &four }, 0},
		"refused":                   {func(a *arbiter.Answer) { a.Yes = false }, 0},
		"the same member again":     {func(a *arbiter.Answer) { a.From = "n1" }, 0},
		"no member":                 {func(a *arbiter.Answer) { a.From = "n9" }, 0},
		"another request":           {func(a *arbiter.Answer) { a.ID = 6 }, 0},
		"no proposal":               {func(a *arbiter.Answer) { a.Proposal = nil }, 0},
	} {
		a := healthy()
		a.Want(time.Time{}, arbiter.Change{Remove: "n3"})
		a.Prepare(second(0), 7)
		answer := arbiter.Answer{ID: 7, From: "n1", Yes: true, Proposal: &arbiter.Proposal{}}
		a.Answered(second(0), answer)
		answer.From = "n2"
		c.change(&answer)
		proposed, _ := a.Answered(second(0), answer)
		got := len(proposed.List)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
