package permission

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/node/permission/stopvote"
	"github.com/solovip/solovip/node/permission/tokens"
	"github.com/solovip/solovip/witness"
)

func leaseKeeper(t *testing.T, kept Restored, names ...string) *Keeper {
	t.Helper()
	members := cluster(arbiter.ModeLease, names...)
	members.Epoch = 3
	if len(kept.Enrolled.Members.List) == 0 && kept.Left {
		kept.Enrolled.Members = members
	}
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeLease, Members: members, Timing: fast()}, kept, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// TestNewDiskOfAKnownNode: a node left an open-ended promise and then got a new disk. The witness has a record
// of its name, so another node may hold by that promise, and this node takes nothing until it has heard the
// other one. A completely new node waits for nobody.
func TestNewDiskOfAKnownNode(t *testing.T) {
	for _, known := range []bool{true, false} {
		k := leaseKeeper(t, Restored{Incarnation: 7}, "n1", "n2")
		s := newStore(cluster(arbiter.ModeLease, "n1", "n2"))
		s.members.Record.Epoch = 3
		if known {
			s.nodes["n1"] = witness.Versioned[witness.NodeRecord]{Version: 5, Record: witness.NodeRecord{Node: "n1", Incarnation: 3}}
		}
		s.play(k, tableNow, 5*time.Second)
		if why := k.Bar(tableNow.Add(5*time.Second), false).Text; strings.Contains(why,
			"waiting until n2 is reachable. That node may still hold the VIP") != known {
			t.Errorf("the witness knows it: %t; it is barred by %q", known, why)
		}
	}
}

// TestOldDiskOfAKnownNode: a disk that was restored to an older state may not know that the node has left an
// open-ended promise. The sign is a later incarnation at the witness, or many more renewals. After a crash
// there is neither.
func TestOldDiskOfAKnownNode(t *testing.T) {
	for _, c := range []struct {
		name         string
		before, beat uint64 // on the disk
		old          bool
	}{
		{"a crash", 3, 4000, false},
		{"an earlier start", 2, 4000, true},
		{"long before in the same start", 3, 2000, true},
		{"by a version that did not count renewals", 3, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			members := cluster(arbiter.ModeLease, "n1", "n2")
			members.Epoch = 3
			k := leaseKeeper(t, Restored{Incarnation: 7, Before: c.before, Beat: c.beat, Trusted: 1, Enrolled: Enrolled{Members: members, File: members, Settled: true}}, "n1", "n2")
			s := newStore(members)
			s.nodes["n1"] = witness.Versioned[witness.NodeRecord]{
				Version: 5, Record: witness.NodeRecord{Node: "n1", Incarnation: 3, Beat: 4000 + stopvote.CheckpointEvery - 1},
			}
			s.play(k, tableNow, 5*time.Second)
			if why := k.Bar(tableNow.Add(5*time.Second), false).Text; strings.Contains(why,
				"waiting until n2 is reachable. That node may still hold the VIP") != c.old {
				t.Errorf("it is barred by %q", why)
			}
		})
	}
}

// TestRemovedPeerMayCountOnAPromise: a removed member may hold by this node's promise until it hears of its removal.
func TestRemovedPeerMayCountOnAPromise(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7, Left: true}, "n1", "n2", "n3")
	k.Start(tableNow)
	next := cluster(arbiter.ModeLease, "n1", "n3")
	next.Epoch = 4
	k.agreement.Learn(next)
	k.MembersStored(tableNow, Enrolled(k.roll.agreement.Draft()), nil)
	for _, name := range k.nodes {
		k.clearDebt(name)
	}
	if why := k.Bar(tableNow, false).Text; !strings.Contains(why, "waiting until n2 is reachable. That node may still hold the VIP") {
		t.Errorf("n2 was removed, and this node is barred by %q", why)
	}
	k.Trust(tableNow)
	if why := k.owing(); why != "" {
		t.Errorf("an operator vouches for n2, and it is still waited for: %s", why)
	}
}

// TestNodeThatIsOffMayHaveUsedTokens: a peer held by this node's open-ended promise, with tokens that only it knows. An operator
// says that it is off. The next token is far above, also after a restart.
func TestNodeThatIsOffMayHaveUsedTokens(t *testing.T) {
	for name, say := range map[string]func(*Keeper){
		"trust-witness":         func(k *Keeper) { k.Trust(tableNow) },
		"take of another claim": func(k *Keeper) { k.Vouch(tableNow, "VI_2") },
	} {
		for _, left := range []bool{true, false} {
			k := leaseKeeper(t, Restored{Incarnation: 7, Left: left, Tokens: map[string]arbiter.Token{"VI_1": 5}}, "n1", "n2")
			stored := arbiter.Token(5)
			k.emit = func(a Action) {
				if s, ok := a.(StoreToken); ok && s.Claim == "VI_1" {
					stored = s.Token
				}
			}
			c := k.Begin("VI_1")
			k.Begin("VI_2")
			k.Start(tableNow)
			say(k)
			if c.floor() > 5+tokens.Gap != left || stored != c.floor() {
				t.Errorf("%s, the node had left: %t: the next token is above %d, and the disk has %d", name, left, c.floor(), stored)
			}
		}
	}
}

// TestReturnWaitsByTheSlowestTiming: what a peer holds by this node's promise lasts as long as the peer's own
// timing says.
func TestReturnWaitsByTheSlowestTiming(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7, Left: true}, "n1", "n2")
	k.Begin("web")
	k.Start(tableNow)
	k.Answered(tableNow, arbiter.Answer{From: "n2", Claim: "web"})
	if k.Settle(tableNow); k.owing() == "" {
		t.Error("an answer counts before n2 has said how long it may hold")
	}
	k.Heard(tableNow, arbiter.Report{Node: "n2", Wait: 30 * time.Second}, arbiter.Path{})
	k.Answered(tableNow, arbiter.Answer{From: "n2", Claim: "web"})
	k.Settle(tableNow)
	if why := k.Bar(tableNow.Add(59*time.Second), false).Text; !strings.Contains(why, "has restarted, and has to wait") {
		t.Errorf("n2 may hold for a minute, and this node is barred by %q", why)
	}
}

// TestStoppedNodeIsNotOff: a node that was stopped in order may be starting again, and renew at the previous witness.
func TestStoppedNodeIsNotOff(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7}, "n1", "n2")
	for _, leaving := range []bool{false, true} {
		k.Heard(tableNow, arbiter.Report{Node: "n2", Store: 2, Leaving: leaving}, arbiter.Path{})
		if k.lease.switchFacts(tableNow, 2).Peers[0].Sees(2) == leaving {
			t.Errorf("n2 sees the new witness, leaving: %t; it is trusted: %t", leaving, !leaving)
		}
	}
}

// TestNewDiskOfAVoter: a voter whose disk knows of no promise may have given one. It refuses for as long as
// the slowest node needs, and for a minute while it has not heard all nodes.
func TestNewDiskOfAVoter(t *testing.T) {
	for _, c := range []struct {
		name   string
		before uint64        // the last incarnation that its disk knows
		bind   time.Duration // the longest promise that its disk knows
		heard  []string
		free   time.Duration
	}{
		{"its disk knows", 6, time.Second, nil, time.Second},
		{"it has promised nothing before", 6, 0, nil, fast().Wait},
		{"a new disk", 0, 0, nil, LostBind},
		{"a new disk, one node is not heard", 0, 0, []string{"n1"}, LostBind},
		{"a new disk, all nodes are heard", 0, 0, []string{"n1", "n2"}, 9 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			k, err := New(Settings{Name: "w1", Witness: true, Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "w1"), Timing: fast()},
				Restored{Incarnation: 7, Before: c.before, Bind: c.bind}, func(Action) {})
			if err != nil {
				t.Fatal(err)
			}
			k.Start(tableNow)
			waits := []time.Duration{9 * time.Second}
			if len(c.heard) == 2 {
				waits = append(waits, time.Hour) // they are reloaded with another timing
			}
			for _, wait := range waits {
				for _, name := range c.heard {
					k.Heard(tableNow, arbiter.Report{Node: name, Wait: wait}, arbiter.Path{})
				}
				k.Settle(tableNow)
			}
			q := arbiter.Request{ID: 1, From: "n1", Claim: "web", Bind: time.Hour}
			if why := k.promises.Grant(tableNow.Add(c.free-1), q); why == "" {
				t.Errorf("it promises before %v are over", c.free)
			}
			if why := k.promises.Grant(tableNow.Add(c.free), q); why != "" {
				t.Errorf("after %v it refuses: %s", c.free, why)
			}
		})
	}
}

// TestAbsentNodesPromiseIsNotLeftToASuccessor: only the program that heard it knows that a node has left an
// open-ended promise.
func TestAbsentNodesPromiseIsNotLeftToASuccessor(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7}, "n1", "n2")
	c := k.Begin("web")
	k.Start(tableNow)
	k.Heard(tableNow, arbiter.Report{Node: "n2", Leaving: true, Left: true}, arbiter.Path{})
	c.Renew(tableNow, 1, 100)
	if g := c.Grant(tableNow); g.By != arbiter.ByPromises || !g.Until.After(tableNow) {
		t.Fatalf("it holds until %v by %v", g.Until, g.By)
	}
	if _, _, err := c.Kept(tableNow, 1); err == nil || !strings.Contains(err.Error(), "n2") {
		t.Errorf("the claim is left for a successor: %v", err)
	}
}

// TestLeaseWithAnotherToken: a lease may be granted after the claim was taken by promises. With a higher token a live upgrade has to wait
// until that is stored. A lower one stays for the whole holding, so it must not refuse the upgrade.
func TestLeaseWithAnotherToken(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7}, "n1", "n2")
	s := newStore(cluster(arbiter.ModeLease, "n1", "n2"))
	s.members.Record.Epoch, s.claims = 3, map[string]witness.Versioned[witness.ClaimRecord]{}
	c := k.Begin("web")
	k.Start(tableNow)
	k.lease.Take("web", 4)
	s.play(k, tableNow, 10*time.Second)
	now := tableNow.Add(10 * time.Second)
	for token, refused := range map[arbiter.Token]bool{4: true, 5: false, 6: false} {
		if leased, _, err := c.Kept(now, token); (err != nil) != refused || leased.After(now) == refused {
			t.Errorf("held with token %d and leased with 5: kept until %v, error %v", token, leased, err)
		}
	}
}

// TestAClaimThatWasNotTakenIsReleased: this node wanted the claim again while the witness was silent, and did not get it. The witness still
// shows it as the holder, by an earlier holding. It has to release the claim there, or nobody else can ever lease it.
func TestAClaimThatWasNotTakenIsReleased(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7}, "n1", "n2")
	s := newStore(cluster(arbiter.ModeLease, "n1", "n2"))
	s.members.Record.Epoch = 3
	c := k.Begin("web")
	k.Start(tableNow)
	if _, taken := c.Take(tableNow, Wish{}); taken {
		t.Fatal("it is taken without permission")
	}
	s.claims = map[string]witness.Versioned[witness.ClaimRecord]{
		"web": {Version: 5, Record: witness.ClaimRecord{Claim: "web", Holder: "n1", Incarnation: 7, Token: 4}},
	}
	s.play(k, tableNow, 10*time.Second)
	if !s.claims["web"].Record.Released {
		t.Errorf("the witness still has %+v", s.claims["web"].Record)
	}
}

// TestElsewhereAndSilent: a node that was last seen at another witness may still hold there when it falls silent. It
// counts until it has stopped in order, or an operator says that it is off.
func TestElsewhereAndSilent(t *testing.T) {
	for _, c := range []struct {
		name  string
		then  func(k *Keeper, now time.Time)
		there string
	}{
		{"it falls silent", func(*Keeper, time.Time) {}, "n2"},
		{"it stops in order", func(k *Keeper, now time.Time) {
			k.Heard(now, arbiter.Report{Node: "n2", Store: 2, Leaving: true}, arbiter.Path{})
		}, ""},
		{"it comes to this witness", func(k *Keeper, now time.Time) { k.Heard(now, arbiter.Report{Node: "n2", Store: 1}, arbiter.Path{}) }, ""},
		{"an operator says that it is off", func(k *Keeper, now time.Time) { k.Trust(now) }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := leaseKeeper(t, Restored{Incarnation: 7, Trusted: 1}, "n1", "n2")
			k.Heard(tableNow, arbiter.Report{Node: "n2", Store: 2}, arbiter.Path{})
			c.then(k, tableNow.Add(time.Minute))
			if got := k.Elsewhere(); got != c.there {
				t.Errorf("%q uses another witness, want %q", got, c.there)
			}
		})
	}
}

// TestTrustWhileAnotherIsHeard: an operator's word does not cover a node that is still heard, even if it was switched off a
// moment ago. The answer says so.
func TestTrustWhileAnotherIsHeard(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7, Trusted: 1}, "n1", "n2")
	k.Heard(tableNow, arbiter.Report{Node: "n2", Store: 2}, arbiter.Path{})
	if text := k.Trust(tableNow.Add(time.Millisecond)); !strings.Contains(text, SayAgain) || !strings.Contains(text, "n2") {
		t.Errorf("it answers %q", text)
	}
	if text := k.Trust(tableNow.Add(time.Minute)); strings.Contains(text, SayAgain) {
		t.Errorf("a minute later it answers %q", text)
	}
}

// TestWordOutlastsOldRecords: the witness returns with the records of a holder that is off. To see them for the first time is no
// renewal, so the operator's word stands. It ends if that holder does renew.
func TestWordOutlastsOldRecords(t *testing.T) {
	for _, alive := range []bool{false, true} {
		members := cluster(arbiter.ModeLease, "n1", "n2")
		members.Epoch = 3
		k := leaseKeeper(t, Restored{Incarnation: 7, Trusted: 1, Enrolled: Enrolled{Members: members, File: members, Settled: true}}, "n1", "n2")
		s := newStore(members)
		s.claims = map[string]witness.Versioned[witness.ClaimRecord]{"web": {Version: 5, Record: witness.ClaimRecord{Claim: "web", Holder: "n2", Incarnation: 3, Token: 4}}}
		beat := func(n uint64) {
			s.revision++
			s.nodes["n2"] = witness.Versioned[witness.NodeRecord]{Version: s.revision, Record: witness.NodeRecord{Node: "n2", Incarnation: 3, Beat: n}}
		}
		beat(1)
		c := k.Begin("web")
		k.Start(tableNow)
		now := tableNow.Add(time.Minute)
		k.Vouch(now, "web")
		const step = 10 * time.Millisecond
		now = now.Add(10 * step)
		for i := range uint64(3 * k.set.Timing.Wait / step) {
			if alive {
				beat(2 + i)
			}
			s.play(k, now, step)
			now = now.Add(step)
			c.word.Renew(now, grant.Holding{})
		}
		if c.Vouched(now) == alive {
			t.Errorf("the holder renews: %t; the word stands: %t", alive, c.Vouched(now))
		}
	}
}

// TestWordIsAboutOneClaim: an operator's word for one claim does not end what a new disk may have promised for another
// one, to a node that is heard.
func TestWordIsAboutOneClaim(t *testing.T) {
	var disk Bound
	disk.Begin(true)
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "n3"), Timing: fast()},
		Restored{Incarnation: 7}, func(a Action) {
			if store, ok := a.(StoreToken); ok {
				disk.Promise(store.Bind)
			}
		})
	if err != nil {
		t.Fatal(err)
	}
	c := k.Begin("web")
	k.Begin("db")
	k.Start(tableNow)
	k.Settle(tableNow)
	k.Vouch(tableNow, "web")
	if c.Store(2001); !disk.Lost || disk.Next() > time.Second {
		t.Errorf("the next run is to find out what was lost, and not to wait for %v: %t", disk.Next(), disk.Lost)
	}
	if why := k.promises.Grant(tableNow.Add(LostBind-1), arbiter.Request{ID: 1, From: "n3", Claim: "db", Bind: time.Second}); why == "" {
		t.Error("it promises db, which n2 may hold by a promise that the disk has lost")
	}
}

// A node has left a parting vote, and comes back alone. It need not wait if the operator begins the cluster anew, or has taken the node out of it.
func TestPartingVoteEndsWithItsCluster(t *testing.T) {
	for _, c := range []struct {
		mode         arbiter.Mode
		reset, waits bool
	}{{arbiter.ModeLease, false, true}, {arbiter.ModeLease, true, false}, {arbiter.ModeVRRP, false, false}} {
		members := cluster(c.mode, "n1", "n2")
		kept := Restored{Incarnation: 2, Before: 1, Left: true, Owed: []Debt{{Member: members.List[1]}}, Parting: arbiter.PartingVote{For: PartingFor, Bind: time.Second}}
		k, err := New(Settings{Name: "n1", Mode: c.mode, Members: members, Timing: fast()}, kept, func(Action) {})
		if err != nil {
			t.Fatal(err)
		}
		if k.Start(tableNow); c.reset {
			k.Reset()
		}
		if why := k.ownVoteBar(tableNow.Add(time.Minute)).Text; strings.Contains(why, "solovip take") != c.waits {
			t.Errorf("%+v: it is barred by %q", c, why)
		}
	}
}

// A node that is back stops again before it has reached anybody. It leaves no new vote, and the old one has to stay on disk.
func TestAStopWithoutAVoteErasesNoDebt(t *testing.T) {
	k := leaseKeeper(t, Restored{Incarnation: 7, Left: true}, "n1", "n2")
	k.Start(tableNow)
	k.emit = func(a Action) { t.Errorf("the stop emits %#v", a) }
	if !k.Leave(tableNow) {
		t.Error("the node may not exit")
	}
}
