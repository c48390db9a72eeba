package permission

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/tokens"
	"github.com/solovip/solovip/witness"
)

// TestWishesAboutMembers: a wish about a member is carried out once, however often it was expressed and on
// whichever node.
func TestWishesAboutMembers(t *testing.T) {
	moved := arbiter.Change{Add: arbiter.Member{Name: "n2", Address: member("n9").Address}}
	gone, back := arbiter.Change{Remove: "n2"}, arbiter.Change{Add: member("n2")}
	agreed := func(names ...string) arbiter.Members {
		m := cluster(arbiter.ModeQuorum, names...)
		m.Epoch = 4
		return m
	}
	replaced := agreed("n1", "n2", "w1")
	replaced.List[1] = moved.Add
	for _, c := range []struct {
		name   string
		agreed arbiter.Members
		wishes []arbiter.Change
		want   string // the next change; empty: none
	}{
		{"a removal", agreed("n1", "n2", "w1"), []arbiter.Change{gone}, "[remove n2]"},
		{"a removal that was done", agreed("n1", "w1"), []arbiter.Change{gone, gone}, ""},
		{"another address", agreed("n1", "n2", "w1"), []arbiter.Change{gone, moved}, "[remove n2]"},
		{"another address, half done", agreed("n1", "w1"), []arbiter.Change{gone, moved, gone, moved}, "[add node n2 10.0.0.57]"},
		{"another address, said again when it was done", replaced, []arbiter.Change{gone, moved, gone, moved}, ""},
		{"out and in again, seen after both", agreed("n1", "n2", "w1"), []arbiter.Change{gone, back}, ""},
		{"by one who is no member", agreed("n2", "n3", "w1"), []arbiter.Change{gone}, ""},
		{"by one whose name another machine has", func() arbiter.Members {
			m := agreed("n1", "n2", "w1")
			m.List[0].Address = moved.Add.Address
			return m
		}(), []arbiter.Change{gone}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := cluster(arbiter.ModeQuorum, "n1", "n2", "w1")
			r := NewRoll("n1", file, Enrolled{Members: c.agreed, File: file}, func() uint64 { return 1 }, func(Action) {})
			r.Want(time.Time{}, c.wishes...)
			for _, m := range c.agreed.List {
				r.Hears(tableNow, arbiter.Report{Node: m.Name, Incarnation: 1}, "")
			}
			got := ""
			if next, wanted := r.agreement.PlanNext(tableNow); wanted {
				got = fmt.Sprint(c.agreed.Changes(next))
			}
			if got != c.want {
				t.Errorf("the next change is %q, want %q", got, c.want)
			}
		})
	}
}

// TestResetLeavesEpochsOut: a node that is behind and resets the cluster must not use an epoch that the others
// have used for another list.
func TestResetLeavesEpochsOut(t *testing.T) {
	kept := cluster(arbiter.ModeQuorum, "n1", "n2", "w1")
	kept.Epoch = 2
	r := NewRoll("n1", cluster(arbiter.ModeQuorum, "n1", "n3", "w1"), Enrolled{Members: kept}, func() uint64 { return 1 }, func(Action) {})
	if next := r.Reset(); next.Epoch < kept.Epoch+100 {
		t.Errorf("it begins anew with epoch %d, and the others may have agreed on that", next.Epoch)
	}
}

// TestWordsGiveDifferentTokens: two nodes that do not hear each other are both told that the other one is off.
// When they hear each other again, the one with the lower token lets go, so the tokens must differ.
func TestWordsGiveDifferentTokens(t *testing.T) {
	given := map[arbiter.Token]string{}
	for _, name := range []string{"n1", "n2", "n3"} {
		k, err := New(Settings{Name: name, Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "n3"), Timing: fast()},
			Restored{Tokens: map[string]arbiter.Token{"web": 13}}, func(Action) {})
		if err != nil {
			t.Fatal(err)
		}
		k.Start(tableNow)
		c := k.Begin("web")
		k.Vouch(tableNow, "web")
		token, ok := c.Take(tableNow, Wish{})
		if !ok || token < 13+tokens.Gap || given[token] != "" {
			t.Errorf("%s holds with token %d (%v), and %s as well", name, token, ok, given[token])
		}
		given[token] = name
		c.Spend(token) // the take was given up
		k.Vouch(tableNow, "web")
		if next, ok := c.Take(tableNow, Wish{}); !ok || next <= token || c.Outdated(tableNow, next) {
			t.Errorf("%s asks again, and cannot take with token %d (%v) after %d", name, next, ok, token)
		}
	}
}

// TestWordIsNotLeftToASuccessor: an operator's word ends with the program to which it was given. The next run
// would have to let go at once, so the claim is not left in place for it.
func TestWordIsNotLeftToASuccessor(t *testing.T) {
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "n3"), Timing: fast()}, Restored{}, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	k.Start(tableNow)
	c := k.Begin("web")
	k.Vouch(tableNow, "web")
	if _, _, err := c.Kept(tableNow, 1); err == nil {
		t.Error("a claim that is held by an operator's word is left in place for a successor, which has no permission")
	}
}

// TestFileThatTheOthersCameToIsNoTrouble: the mode was changed on all hosts, and one of them was reset. The
// files of the others were not followed until they heard of that. Now nobody must be told to change them back.
func TestFileThatTheOthersCameToIsNoTrouble(t *testing.T) {
	before, after := cluster(arbiter.ModeLease, "n1", "n2", "n3"), cluster(arbiter.ModeQuorum, "n1", "n2", "n3")
	agreed := before
	agreed.Epoch = 4
	var stored Enrolled
	r := NewRoll("n1", after, Enrolled{Members: agreed, File: before}, func() uint64 { return 1 }, func(a Action) {
		if s, ok := a.(StoreMembers); ok {
			stored = s.Enrolled
		}
	})
	if r.Trouble() == "" {
		t.Fatal("a file with another mode is no trouble")
	}
	anew := after
	anew.Epoch = 1004
	r.agreement.Learn(anew)
	r.Store(tableNow)
	r.Stored(tableNow, stored, nil)
	if why := r.Trouble() + r.Bars(); why != "" {
		t.Errorf("all members go by what the file says, and an operator is told: %s", why)
	}
	anew.Epoch, anew.List = 1005, anew.List[:2] // this node was off, and the first that it hears is a later list
	r = NewRoll("n1", after, Enrolled{Members: anew, File: before}, func() uint64 { return 1 }, func(Action) {})
	if why := r.Trouble(); !strings.Contains(why, "differs from the list that the members have agreed on") {
		t.Errorf("the file has the right mode and a member too many, and an operator is told: %q", why)
	}
	if next, wanted := r.agreement.PlanNext(tableNow); wanted {
		t.Errorf("a file from before the change of the mode asks for %v", next)
	}
}

// TestDepartedNodeIsNotAsked: when all members say that they have nothing of a claim, a node that was removed
// just now may still be stopping its services.
func TestDepartedNodeIsNotAsked(t *testing.T) {
	const limit = 2 * time.Second
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "n3", "w1"), Timing: fast()}, Restored{}, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	k.Start(tableNow)
	c := k.Begin("web")
	if !c.AllAnswer(tableNow, limit) {
		t.Error("nobody was ever removed, and the members' word does not do")
	}
	next := cluster(arbiter.ModeQuorum, "n1", "n2", "w1")
	next.Epoch, next.Former = 1, []string{"n1", "n2", "n3"}
	now := tableNow.Add(time.Minute)
	k.MembersStored(now, Enrolled{Revision: 9, Members: next}, nil)
	for _, s := range []struct {
		after time.Duration
		want  bool
	}{{0, false}, {waitFor + limit - 1, false}, {waitFor + limit, true}} {
		if got := c.AllAnswer(now.Add(s.after), limit); got != s.want {
			t.Errorf("%v after n3 was removed the word of the others does: %t", s.after, got)
		}
	}
	now = now.Add(time.Minute) // w1 was cut off, and may have promised something to n3 until just now
	k.Heard(now, arbiter.Report{Node: "w1", Witness: true, Epoch: 1, Members: next.Digest()}, arbiter.Path{})
	if c.AllAnswer(now, limit) {
		t.Error("w1 goes by the new list only now, and the word of the others does")
	}
	if k, err = New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: next, Timing: fast()}, Restored{Enrolled: Enrolled{Members: next}}, func(Action) {}); err != nil {
		t.Fatal(err)
	}
	if k.Start(now); k.Begin("web").AllAnswer(now, limit) {
		t.Error("a start forgets that a node was removed")
	}
}

// TestReplacementWaitsForTheFormerMachine: a new machine with the name of a former one joins when the members have removed
// that one already. It never knew the former machine, whose services may still be stopping.
func TestReplacementWaitsForTheFormerMachine(t *testing.T) {
	const limit = 2 * time.Second
	first := cluster(arbiter.ModeQuorum, "n1", "n2", "w1")
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: first, Timing: fast()}, Restored{}, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	k.Start(tableNow)
	c := k.Begin("web")
	next := first
	next.Epoch, next.Former = 2, []string{"n2"} // epoch 1 was without n1
	k.MembersStored(tableNow, Enrolled{Revision: 9, Members: next}, nil)
	if c.AllAnswer(tableNow.Add(waitFor+limit-1), limit) {
		t.Error("the word of the others does, and the former n1 may still run its services")
	}
	if !c.AllAnswer(tableNow.Add(waitFor+limit), limit) {
		t.Error("the former n1 is waited for for ever")
	}
}

// TestReplacedMachineWritesNothing: a machine whose name now belongs to another one must not touch the records
// at the witness: they belong to the new machine.
func TestReplacedMachineWritesNothing(t *testing.T) {
	agreed := cluster(arbiter.ModeLease, "n1", "n2")
	agreed.Epoch = 3
	var writes []string
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeLease, Members: cluster(arbiter.ModeLease, "n1", "n2"), Timing: fast()},
		Restored{Enrolled: Enrolled{Members: agreed}}, func(a Action) {
			if ask, ok := a.(AskWitness); ok && ask.Operation.Swap.Writes() {
				writes = append(writes, fmt.Sprintf("%+v", ask.Operation.Swap))
			}
		})
	if err != nil {
		t.Fatal(err)
	}
	s := newStore(agreed)
	s.play(k, tableNow, 5*time.Second)
	if len(writes) == 0 {
		t.Fatal("a member does not renew: the rest proves nothing")
	}
	replaced := agreed
	replaced.Epoch, replaced.List = 5, slices.Clone(agreed.List)
	replaced.List[0].Address = member("n9").Address
	s.members.Version, s.members.Record = 100, replaced
	k.WitnessSeen(tableNow.Add(5*time.Second), s.observe())
	k.Settle(tableNow.Add(5 * time.Second))
	k.MembersStored(tableNow.Add(5*time.Second), Enrolled{Revision: 99, Members: replaced}, nil)
	writes = nil
	if asked := s.play(k, tableNow.Add(5*time.Second), 5*time.Second); len(writes) > 0 || asked == 0 || asked > 100 {
		t.Errorf("it has asked the witness %d times, and written %v", asked, writes)
	}
}

// TestListHeardOfAWitness: a newer list is requested from whoever has it, even if only a witness does.
func TestListHeardOfAWitness(t *testing.T) {
	var asked []string
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "w1"), Timing: fast()}, Restored{}, func(a Action) {
		if ask, ok := a.(Ask); ok && ask.Request.Kind == arbiter.RequestMembers {
			asked = append(asked, ask.Request.To)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	k.Start(tableNow)
	k.Heard(tableNow, arbiter.Report{Node: "w1", Witness: true, Epoch: 1, Members: "another"}, arbiter.Path{})
	if !slices.Equal(asked, []string{"w1"}) {
		t.Errorf("asked %v for the newer list, want w1", asked)
	}
}

// TestMistakeInANewCluster: a file with a wrong list of members can simply be corrected as long as the member
// has taken no part in the cluster. Later the correction would be a change that nobody has agreed on.
func TestMistakeInANewCluster(t *testing.T) {
	wrong, right := cluster(arbiter.ModeQuorum, "n1", "n3", "w1"), cluster(arbiter.ModeQuorum, "n1", "n2", "w1")
	for _, c := range []struct {
		name     string
		promised bool
		want     arbiter.Members
	}{{"new", false, right}, {"it has promised something", true, wrong}} {
		t.Run(c.name, func(t *testing.T) {
			later := tableNow.Add(LostBind + time.Second) // before that a member with a new disk promises nothing
			var k *Keeper
			var kept Restored
			do := func(a Action) {
				switch a := a.(type) {
				case StoreMembers:
					kept.Enrolled = a.Enrolled
				case StoreToken:
					kept.Bind, kept.Tokens = a.Bind, map[string]arbiter.Token{a.Claim: a.Token}
				default: // nothing is stored
				}
			}
			start := func(file arbiter.Members) {
				var err error
				if k, err = New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: file, Timing: fast()}, kept, do); err != nil {
					t.Fatal(err)
				}
				k.Start(tableNow)
				k.Settle(tableNow)
				k.MembersStored(tableNow, kept.Enrolled, nil)
			}
			start(wrong)
			if c.promised {
				m, digest := k.roll.Members()
				q := ask(1, "n3")
				q.Token, q.Epoch, q.Members = 1, m.Epoch, digest
				k.Begin("web").Promise(later, q, 0)
			}
			before := kept
			k.Edited(right)
			k.Settle(later)
			k.MembersStored(later, kept.Enrolled, nil)
			if got, _ := k.Members(); !got.Same(c.want) {
				t.Errorf("after a reload it goes by %v, want %v", got, c.want)
			}
			kept = before
			start(right)
			if got, _ := k.Members(); !got.Same(c.want) {
				t.Errorf("after a restart it goes by %v, want %v", got, c.want)
			}
		})
	}
}

// TestNewMachineReleasesNothing: a machine that is to replace another one has the same name. Until it is a
// member, it must not take the claims of the old machine for those of its own previous run, and release them.
func TestNewMachineReleasesNothing(t *testing.T) {
	for _, c := range []struct {
		name     string
		list     []string
		releases bool
	}{{"it is no member yet", []string{"n2", "n3"}, false}, {"a member that was started anew", []string{"n1", "n2"}, true}} {
		t.Run(c.name, func(t *testing.T) {
			agreed := cluster(arbiter.ModeLease, c.list...)
			agreed.Epoch = 3
			released := false
			k, err := New(Settings{Name: "n1", Mode: arbiter.ModeLease, Members: cluster(arbiter.ModeLease, "n1", "n2"), Timing: fast()},
				Restored{Incarnation: 7, Enrolled: Enrolled{Members: agreed}}, func(a Action) {
					if ask, ok := a.(AskWitness); ok {
						released = released || slices.ContainsFunc(ask.Operation.Swap.Claims, func(r witness.ClaimRecord) bool { return r.Released })
					}
				})
			if err != nil {
				t.Fatal(err)
			}
			s := newStore(agreed)
			s.claims = map[string]witness.Versioned[witness.ClaimRecord]{
				"web": {Version: 5, Record: witness.ClaimRecord{Claim: "web", Holder: "n1", Incarnation: 3, Token: 4}},
			}
			if asked := s.play(k, tableNow, 5*time.Second); released != c.releases || asked > 100 {
				t.Errorf("released: %t, want %t; it has asked the witness %d times", released, c.releases, asked)
			}
		})
	}
}

// TestSlowerTimingAsksAtOnce: a reload makes the timing slower. Promises by the old timing end before the new
// timing would ask again, so the node asks at once.
func TestSlowerTimingAsksAtOnce(t *testing.T) {
	asked := 0
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "w1"), Timing: fast()}, Restored{}, func(a Action) {
		if ask, ok := a.(Ask); ok && ask.Request.Kind == arbiter.RequestPromise {
			asked++
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	k.Start(tableNow)
	c := k.Begin("web")
	c.Renew(tableNow, 1, 100)
	k.Retime(tableNow, witness.WAN())
	if asked = 0; c.Renew(tableNow.Add(fast().Renew), 1, 100) != 1 || asked == 0 {
		t.Errorf("after %v it has not asked again, and what it has lasts for %v", fast().Renew, fast().Hold)
	}
}

// TestWitnessIsAddedAsOne: if a mesh witness were added as a node, it would have to promise, use the etcd
// witness and be ready to hold, and it never does.
func TestWitnessIsAddedAsOne(t *testing.T) {
	agreed := cluster(arbiter.ModeQuorum, "n1", "n2")
	agreed.Epoch = 3
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "w1"), Timing: fast()},
		Restored{Enrolled: Enrolled{Members: agreed}}, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	k.roll.Hears(tableNow, arbiter.Report{Node: "n2", Incarnation: 1}, "")
	asked := arbiter.Change{Add: member("w1")}
	asked.Add.Witness = false
	if said, err := k.Change(tableNow, asked); err == nil || !strings.Contains(err.Error(), "--witness") {
		t.Errorf("%q, %v", said, err)
	}
	asked.Add.Witness = true
	if _, err := k.Change(tableNow, asked); err != nil {
		t.Error(err)
	}
}

// TestEditTakenBack: a member is removed from the file by mistake, and put back before the change is made. It
// must stay a member.
func TestEditTakenBack(t *testing.T) {
	right, wrong := cluster(arbiter.ModeQuorum, "n1", "n2", "w1"), cluster(arbiter.ModeQuorum, "n1", "w1")
	r := NewRoll("n1", right, Enrolled{Members: right, File: right, Settled: true}, func() uint64 { return 1 }, func(Action) {})
	r.Hears(tableNow, arbiter.Report{Node: "n2", Incarnation: 1}, "")
	r.Hears(tableNow, arbiter.Report{Node: "w1", Incarnation: 1}, "")
	r.Edited(wrong)
	if next, wanted := r.agreement.PlanNext(tableNow); !wanted || next.Same(right) {
		t.Fatalf("the edit is no change that is wanted: %v", next)
	}
	r.Edited(right)
	if next, wanted := r.agreement.PlanNext(tableNow); wanted {
		t.Errorf("the file is right again, and wanted is %v", next)
	}
}

// TestCommandIsGivenUp: `solovip member remove` has failed, because nobody could agree. When they can again, the member stays.
func TestCommandIsGivenUp(t *testing.T) {
	all := cluster(arbiter.ModeQuorum, "n1", "n2", "n3")
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: all, Timing: fast()}, Restored{Enrolled: Enrolled{Members: all}}, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"n2", "n3"} {
		k.roll.Hears(tableNow, arbiter.Report{Node: name, Incarnation: 1}, "")
	}
	if _, err := k.Change(tableNow, arbiter.Change{Remove: "n3"}); err != nil {
		t.Fatal(err)
	}
	if _, wanted := k.roll.agreement.PlanNext(tableNow.Add(time.Second)); !wanted {
		t.Error("nothing comes of the command")
	}
	if next, wanted := k.roll.agreement.PlanNext(tableNow.Add(ChangeWithin + time.Second)); wanted {
		t.Errorf("long after the command has failed, the next list is %v", next)
	}
}

// TestOldFileRemovesNobody: a host is started with a file from before n3 was added. That is reported, and n3 stays until somebody edits
// the file and reloads it.
func TestOldFileRemovesNobody(t *testing.T) {
	all, old := cluster(arbiter.ModeQuorum, "n1", "n2", "n3"), cluster(arbiter.ModeQuorum, "n1", "n2")
	r := NewRoll("n1", old, Enrolled{Members: all, File: all, Settled: true}, func() uint64 { return 1 }, func(Action) {})
	for _, name := range []string{"n2", "n3"} {
		r.Hears(tableNow, arbiter.Report{Node: name, Incarnation: 1}, "")
	}
	r.Edited(old) // a reload because of something else
	if next, wanted := r.agreement.PlanNext(tableNow); wanted || r.Trouble() == "" {
		t.Errorf("the next list is %v; told: %q", next, r.Trouble())
	}
	r.Edited(all)
	r.Edited(old)
	if _, wanted := r.agreement.PlanNext(tableNow); !wanted {
		t.Error("nothing comes of an edit")
	}
}

// TestRelayStays: two nodes that hear each other only through the witness could hold nothing without it.
func TestRelayStays(t *testing.T) {
	all := cluster(arbiter.ModeQuorum, "n1", "n2", "w1")
	for via, refused := range map[string]bool{"": false, "w1": true} {
		k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: all, Timing: fast()}, Restored{Enrolled: Enrolled{Members: all}}, func(Action) {})
		if err != nil {
			t.Fatal(err)
		}
		k.roll.Hears(tableNow, arbiter.Report{Node: "w1", Incarnation: 1}, "")
		k.roll.Hears(tableNow, arbiter.Report{Node: "n2", Incarnation: 1}, via)
		_, err = k.Change(tableNow, arbiter.Change{Remove: "w1"})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "n2 (reachable only through w1)") {
			t.Errorf("n2 is heard via %q: %v", via, err)
		}
	}
}

// TestSlowMemberHasJustStarted: n2 promises nothing yet, by its own timing. Without w1 this node could hold nothing.
func TestSlowMemberHasJustStarted(t *testing.T) {
	all := cluster(arbiter.ModeQuorum, "n1", "n2", "w1")
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: all, Timing: fast()}, Restored{Enrolled: Enrolled{Members: all}}, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	const wait = 15 * time.Second
	for after, refused := range map[time.Duration]bool{wait - time.Second: true, wait: false} {
		k.beginRoll(all, Enrolled{Members: all})
		for at := time.Duration(0); at <= after; at += time.Second {
			k.roll.Hears(tableNow.Add(at), arbiter.Report{Node: "n2", Incarnation: 1, Wait: wait}, "")
		}
		if _, err := k.Change(tableNow.Add(after), arbiter.Change{Remove: "w1"}); err != nil != refused {
			t.Errorf("after %v: %v", after, err)
		}
	}
}

// TestTwoResetsApart: an operator resets the list on two nodes, each of which was alone at that time. When they meet, the list with the
// higher epoch counts: the other node asks for it, and then knows that it does not belong to it.
func TestTwoResetsApart(t *testing.T) {
	rolls, asked := map[string]*Roll{}, map[string]string{}
	for _, name := range []string{"n1", "n2"} {
		kept := cluster(arbiter.ModeQuorum, "n1", "n2", "w1")
		r := NewRoll(name, cluster(arbiter.ModeQuorum, name), Enrolled{Members: kept}, func() uint64 { return 1 }, func(a Action) {
			if ask, ok := a.(Ask); ok {
				asked[name] = ask.Request.To
			}
		})
		r.Reset()
		if len(r.agreement.Draft().Dropped) != 2 {
			t.Errorf("%s has dropped %v, want the other node and the witness", name, r.agreement.Draft().Dropped)
		}
		r.Stored(tableNow, Enrolled(r.agreement.Draft()), nil)
		rolls[name] = r
	}
	higher, lower := "n1", "n2"
	if rolls["n2"].agreement.OnDisk().Members.Epoch > rolls["n1"].agreement.OnDisk().Members.Epoch {
		higher, lower = lower, higher
	}
	m, digest := rolls[higher].Members()
	rolls[lower].Heard(tableNow, higher, m.Epoch, digest, false)
	if asked[lower] != higher {
		t.Errorf("%s does not ask %s for its list: %v", lower, higher, asked)
	}
	rolls[lower].agreement.Learn(m)
	rolls[lower].Stored(tableNow, Enrolled(rolls[lower].agreement.Draft()), nil)
	if why := rolls[lower].Bars(); !strings.Contains(why, "not a member") {
		t.Errorf("%s may go on: %q", lower, why)
	}
	if why := rolls[higher].Bars(); why != "" {
		t.Errorf("%s may not go on: %s", higher, why)
	}
}
