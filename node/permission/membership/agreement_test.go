package membership

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

func second(n int64) time.Time { return time.Unix(1000+n, 0) }

func node(n byte) arbiter.Member {
	return arbiter.Member{Name: fmt.Sprint("n", n), Address: netip.AddrFrom4([4]byte{10, 0, 0, n})}
}

func list(epoch uint64, nodes ...byte) arbiter.Members {
	m := arbiter.Members{Epoch: epoch, Mode: arbiter.ModeQuorum}
	for _, n := range nodes {
		m.List = append(m.List, node(n))
	}
	return m
}

// healthy returns n1 of three nodes in epoch 3. At second 0 the others have been reachable for a whole wait.
func healthy() *Agreement {
	file := list(0, 1, 2, 3)
	a := New("n1", file, State{Settled: true, Members: list(3, 1, 2, 3), File: file})
	a.Start(second(0), time.Second)
	for _, name := range []string{"n2", "n3"} {
		a.NoteReport(second(-1), arbiter.Report{Node: name, Incarnation: 1}, "")
		a.NoteReport(second(0), arbiter.Report{Node: name, Incarnation: 1}, "")
	}
	return a
}

func TestExclusion(t *testing.T) {
	with := func(self arbiter.Member) State {
		s := State{Members: list(3, 1, 2, 3)}
		s.Members.List[0] = self
		return s
	}
	first := list(0, 1, 2, 3)
	for name, c := range map[string]struct {
		disk     State
		conflict conflict
		want     Exclusion
	}{
		"a member":                    {with(node(1)), conflict{}, Included},
		"a member despite a conflict": {with(node(1)), conflict{"n2", false}, Included},
		"another mode":                {State{}, conflict{}, WrongMode},
		"removed":                     {with(node(4)), conflict{}, NotANode},
		"never added":                 {State{Members: list(0, 2, 3)}, conflict{"n2", false}, NotANode},
		"a witness":                   {with(arbiter.Member{Name: "n1", Witness: true}), conflict{}, NotANode},
		"reset":                       {with(node(4)), conflict{"n2", false}, MissedReset},
		"renamed":                     {with(arbiter.Member{Name: "n0", Address: node(1).Address}), conflict{}, Renamed},
		"replaced":                    {with(arbiter.Member{Name: "n1", Address: node(4).Address}), conflict{}, WrongAddress},
		"two running clusters":        {State{Members: first}, conflict{"n2", false}, FilesDiffer},
		"a newcomer":                  {State{Members: first}, conflict{"n2", true}, Included},
		"two newcomers":               {State{Members: first, Founding: true}, conflict{"n2", true}, FilesDiffer},
	} {
		a := healthy()
		a.disk = c.disk
		a.conflict = c.conflict
		got := a.Exclusion()
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestFileChanged(t *testing.T) {
	type outcome struct {
		steps     int
		rejection RejectionCode
	}
	for name, c := range map[string]struct {
		file arbiter.Members
		want outcome
	}{
		"unchanged":           {list(0, 1, 2, 3), outcome{}},
		"one added":           {list(0, 1, 2, 3, 4), outcome{1, Followed}},
		"one replaced":        {list(0, 1, 2, 4), outcome{2, Followed}},
		"two added":           {list(0, 1, 2, 3, 4, 5), outcome{0, ChangesSeveral}},
		"two removed":         {list(0, 1), outcome{0, ChangesSeveral}},
		"one replaced by two": {list(0, 1, 2, 4, 5), outcome{0, ChangesSeveral}},
		"another mode":        {arbiter.Members{Mode: arbiter.ModeLease}, outcome{0, ChangesMode}},
	} {
		a := healthy()
		a.FileChanged(c.file)
		result := outcome{len(a.Wanted()), a.Rejection().Code}
		if result != c.want {
			t.Errorf("%s: got %v, want %v", name, result, c.want)
		}
	}
}

func TestRemovalNeedsTheRemainingVoter(t *testing.T) {
	usual := arbiter.Report{Incarnation: 1}
	for name, c := range map[string]struct {
		report arbiter.Report
		relay  string
		at     int64
		want   bool
	}{
		"healthy":                   {usual, "", 2, false},
		"unreachable":               {usual, "", 4, true},
		"behind the removed member": {usual, "n3", 2, true},
		"restarted, and slow":       {arbiter.Report{Incarnation: 2, Wait: 2 * time.Second}, "", 2, true},
		"a full disk":               {arbiter.Report{Incarnation: 1, Disk: "full"}, "", 2, true},
	} {
		a := healthy()
		c.report.Node = "n2"
		a.NoteReport(second(1), c.report, c.relay)
		a.NoteReport(second(2), c.report, c.relay)
		_, lost := a.LosesMajority(second(c.at), list(3, 1, 2, 3), list(4, 1, 2))
		if lost != c.want {
			t.Errorf("%s: got %v, want %v", name, lost, c.want)
		}
	}
}

func TestRemovedMayHold(t *testing.T) {
	for name, c := range map[string]struct {
		next arbiter.Members
		at   int64
		want bool
	}{
		"added":                     {list(4, 1, 2, 3, 4), 0, false},
		"an epoch was missed":       {list(5, 1, 2, 3), 0, true},
		"removed":                   {list(4, 1, 2), 1, true},
		"its services have stopped": {list(4, 1, 2), 2, false},
	} {
		a := healthy()
		a.Learn(c.next)
		a.Written(second(0), a.Draft())
		got := a.RemovedMayHold(second(c.at), time.Second)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestCompareWithWitness(t *testing.T) {
	type outcome struct {
		sync  Sync
		epoch uint64
	}
	for name, c := range map[string]struct {
		epoch    uint64
		recorded arbiter.Members
		want     outcome
	}{
		"a new cluster":           {0, list(0), outcome{Found, 1}},
		"a new node":              {0, list(3, 1, 2), outcome{Adopt, 3}},
		"wiped":                   {3, list(0), outcome{Repair, 3}},
		"restored":                {3, list(2, 1), outcome{Repair, 3}},
		"founded by another node": {1, list(1, 2), outcome{Repair, 2}},
		"the same":                {3, list(3, 1, 2), outcome{Proceed, 3}},
	} {
		a := New("n1", list(0, 1, 2), State{Members: list(c.epoch, 1, 2)})
		sync, with := a.CompareWithWitness(c.recorded, c.recorded.List != nil)
		result := outcome{sync, with.Epoch}
		if result != c.want {
			t.Errorf("%s: got %v, want %v", name, result, c.want)
		}
	}
}

func TestTransitionOver(t *testing.T) {
	for name, c := range map[string]struct {
		former string
		known  Transition
		at     int64
		want   bool
	}{
		"this node's votes last": {"n1", Transition{}, 0, false},
		"they have expired":      {"n1", Transition{}, 1, true},
		"it has left a vote":     {"n1", Transition{OwnVoteOut: true}, 1, false},
		"it is new":              {"n2", Transition{}, 1, false},
		"just acknowledged":      {"n2", Transition{Acknowledged: true, Since: second(1)}, 1, false},
		"a wait later":           {"n2", Transition{Acknowledged: true, Since: second(1)}, 2, true},
	} {
		a := healthy()
		a.disk.Settled = false
		a.disk.Members.Former = []string{c.former}
		got := a.TransitionOver(second(c.at), c.known)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestOutlastCountsOnlyWhatARestartFinds(t *testing.T) {
	for name, c := range map[string]struct {
		next      time.Duration
		mayShrink bool
		want      [2]time.Duration
	}{
		"longer":             {7, false, [2]time.Duration{5, 7}},
		"shorter, too early": {3, false, [2]time.Duration{5, 5}},
		"shorter":            {3, true, [2]time.Duration{3, 3}},
	} {
		a := New("n1", list(0, 1), State{File: list(0, 1), Outlast: 5})
		a.NoteOutlast(5, true)
		var aroundWrite [2]time.Duration
		aroundWrite[0] = a.NoteOutlast(c.next, c.mayShrink)
		a.Written(second(0), a.Draft())
		aroundWrite[1] = a.NoteOutlast(c.next, c.mayShrink)
		if aroundWrite != c.want {
			t.Errorf("%s: got %v, want %v", name, aroundWrite, c.want)
		}
	}
}

func TestANodeThatIsNotListedWasNotReplaced(t *testing.T) {
	file := list(0, 1, 2)
	if New("n1", file, State{Members: list(3, 2), File: file}).Replaced() {
		t.Error("n1 counts as replaced, although the list has no node of that name")
	}
}
