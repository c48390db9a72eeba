package stopvote

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// reboot is a test fixture for a reboot of both the backup and the witness. It has n1's state in run 10, and the last reports before the
// shutdown of n2 (run 20) and of w1 (run 30). A run is one start of a daemon.
type reboot struct {
	*Pair
	peer, witness arbiter.Report
	terms         Terms
}

func usualVote() arbiter.PartingVote {
	return arbiter.PartingVote{For: time.Minute, Bind: 2 * time.Second}
}

// play lets n1 accept the witness, applies the change, and delivers both reports.
func play(change func(*reboot)) *reboot {
	r := &reboot{Pair: NewPair(Self{Name: "n1", Run: 10, Votes: true}), terms: Terms{Wait: 2 * time.Second}}
	r.SetMembers(arbiter.Members{List: []arbiter.Member{{Name: "n1"}, {Name: "n2"}, {Name: "w1", Witness: true}}})
	r.NoteReport(second(0), arbiter.Report{Node: "w1", Seq: 1, Parting: arbiter.Parting{Run: 30}}, 0)
	r.AcceptWitness(second(0), r.terms.Wait, true)
	r.peer = arbiter.Report{Node: "n2", Seq: 2, Leaving: true, Parting: arbiter.Parting{Run: 20, Vote: usualVote()}}
	r.witness = arbiter.Report{Node: "w1", Seq: 2, Leaving: true, Parting: arbiter.Parting{Run: 30, Nodes: [2]uint64{10, 20}}}
	change(r)
	r.NoteReport(second(0), r.peer, 19)
	r.NoteReport(second(0), r.witness, 0)
	return r
}

func (r *reboot) add(m arbiter.Member) {
	r.SetMembers(arbiter.Members{List: append(r.members.List, m)})
}

func (r *reboot) restart(name string) {
	r.NoteReport(second(1), arbiter.Report{Node: name, Incarnation: 40, Parting: arbiter.Parting{Run: 40}}, 0)
}

func TestWhenAPartingVoteCounts(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*reboot)
		want   bool
	}{
		"vote and notice":          {func(*reboot) {}, true},
		"the node runs":            {func(r *reboot) { r.peer.Leaving = false }, false},
		"the witness runs":         {func(r *reboot) { r.witness.Leaving = false }, false},
		"an old report":            {func(r *reboot) { r.witness.Seq = 1 }, false},
		"an unaccepted witness":    {func(r *reboot) { r.witness.Parting.Run = 31 }, false},
		"a notice for another run": {func(r *reboot) { r.witness.Parting.Nodes[1] = 21 }, false},
		"expired":                  {func(r *reboot) { r.peer.Parting.Vote.For = time.Second }, false},
		"another epoch":            {func(r *reboot) { r.terms.Epoch++ }, false},
		"another list":             {func(r *reboot) { r.terms.Digest = "other" }, false},
		"a change of members":      {func(r *reboot) { r.terms.Changing = true }, false},
		"a slower timing":          {func(r *reboot) { r.terms.Wait++ }, false},
		"two witnesses":            {func(r *reboot) { r.add(arbiter.Member{Name: "w2", Witness: true}) }, false},
		"three nodes":              {func(r *reboot) { r.add(arbiter.Member{Name: "n3"}) }, false},
		"always, without a notice": {func(r *reboot) {
			r.peer.Parting.Vote.Always = true
			r.witness.Leaving = false
		}, true},
	} {
		r := play(c.change)
		got := r.Covers(second(1), "n2", r.terms)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		if r.Covers(second(1), "w1", r.terms) {
			t.Errorf("%s: the vote counts for the witness", name)
		}
	}
}

func TestWhenAPartingVoteEnds(t *testing.T) {
	for name, c := range map[string]struct {
		back     string
		recorded uint64
		holds    bool
		want     int64
	}{
		"nobody returns":                  {"", 19, true, 60},
		"the records catch up":            {"", 20, true, 60},
		"the records show a new run":      {"", 40, true, 3},
		"the node returns to a holder":    {"n2", 19, true, 3},
		"the node returns to a backup":    {"n2", 19, false, 1},
		"the witness returns to a holder": {"w1", 19, true, 3},
		"the witness returns to a backup": {"w1", 19, false, 1},
	} {
		r := play(func(*reboot) {})
		r.restart(c.back)
		var at int64
		for at < 99 && r.Covers(second(at), "n2", r.terms) {
			at++
			r.ExpireVote(second(at), r.terms, c.holds, c.recorded)
			r.NoteGrant(second(at), "w1")
			r.AcceptWitness(second(at), r.terms.Wait, c.holds)
		}
		if at != c.want {
			t.Errorf("%s: got %v, want %v", name, at, c.want)
		}
	}
}

func TestANodeIsReleasedWhenNothingRestsOnItsVote(t *testing.T) {
	r := play(func(*reboot) {})
	r.Rely(second(1))
	r.restart("n2")
	r.ExpireVote(second(1), r.terms, false, 19)
	for at, want := range map[int64]uint64{2: 0, 3: 40} {
		if got := r.Announce(second(at), arbiter.PartingVote{}).Nodes[1]; got != want {
			t.Errorf("after %d s: names run %d, want %d", at, got, want)
		}
	}
}

func TestWhoEndsTheOwnVote(t *testing.T) {
	const never = -1
	bind := usualVote().Bind
	releases := func(r *reboot) { r.peer.Parting.Nodes[0] = 10 }
	witnessRuns := func(r *reboot) { r.witness.Leaving = false }
	for name, c := range map[string]struct {
		change  func(*reboot)
		givenTo uint64
		always  bool
		want    time.Duration
	}{
		"a notice":                       {func(*reboot) {}, 20, false, never},
		"the run that got it":            {releases, 20, false, 0},
		"a later run":                    {releases, 19, false, bind},
		"an older release":               {func(r *reboot) { r.peer.Parting = arbiter.Parting{} }, 20, false, bind},
		"a running witness":              {witnessRuns, 20, false, bind},
		"a running witness, with always": {witnessRuns, 20, true, never},
	} {
		g := Given{usualVote(), Debt{arbiter.Member{Name: "n2"}, c.givenTo}}
		g.Always = c.always
		remaining, ended := play(c.change).Ended(g)
		if !ended {
			remaining = never
		}
		if remaining != c.want {
			t.Errorf("%s: got %v, want %v", name, remaining, c.want)
		}
	}
}

func TestTheDiskCoversBothVotes(t *testing.T) {
	n2 := arbiter.Member{Name: "n2"}
	long := arbiter.PartingVote{For: time.Hour, Bind: time.Minute, Always: true}
	for name, c := range map[string]struct {
		earlier Given
		vote    arbiter.PartingVote
		want    Given
	}{
		"the first vote":      {Given{}, long, Given{long, Debt{n2, 20}}},
		"after a longer one":  {Given{long, Debt{n2, 19}}, usualVote(), Given{long, Debt{n2, 0}}},
		"after a shorter one": {Given{usualVote(), Debt{n2, 19}}, long, Given{long, Debt{n2, 0}}},
		"to another machine":  {Given{long, Debt{}}, long, Given{}},
	} {
		own := StoredVote(c.earlier)
		stored, _ := own.Leave(second(0), c.vote, Report{From: n2, Parting: arbiter.Parting{Run: 20}})
		if stored != c.want {
			t.Errorf("%s: got %v, want %v", name, stored, c.want)
		}
	}
}

func TestTheWaitOnlyGetsShorter(t *testing.T) {
	for name, c := range map[string]struct{ freeAt, endBy, want time.Time }{
		"sooner":           {second(5), second(4), second(4)},
		"later":            {second(5), second(6), second(5)},
		"no instant":       {second(5), time.Time{}, second(5)},
		"before the start": {time.Time{}, second(6), second(6)},
	} {
		own := OwnVote{freeAt: c.freeAt}
		own.EndBy(c.endBy)
		if !own.FreeAt().Equal(c.want) {
			t.Errorf("%s: got %v, want %v", name, own.FreeAt(), c.want)
		}
	}
}

func TestIdle(t *testing.T) {
	for name, c := range map[string]struct{ vote, notice, want bool }{
		"all run":       {false, false, true},
		"only a vote":   {true, false, false},
		"only a notice": {false, true, false},
	} {
		r := play(func(r *reboot) {
			r.peer.Leaving = c.vote
			r.witness.Leaving = c.notice
		})
		if r.Idle() != c.want {
			t.Errorf("%s: idle is %t", name, !c.want)
		}
	}
}

func TestOnlyAModeWithVotesLeavesOne(t *testing.T) {
	for _, votes := range []bool{false, true} {
		r := play(func(r *reboot) { r.self.Votes = votes })
		if r.Allows(usualVote()) != votes {
			t.Errorf("the mode has votes: %t; one is allowed: %t", votes, !votes)
		}
	}
}
