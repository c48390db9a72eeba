package witness_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// bench is a store, nodes with a common clock, and the messages between them.
type bench struct {
	t      *testing.T
	now    time.Time
	store  *store
	timing witness.Timing
	leases map[string]*witness.Lease
	wary   bool // another cluster is not trusted at once
}

func newBench(t *testing.T, nodes ...string) *bench {
	t.Helper()
	b := &bench{t: t, now: time.Unix(1000, 0).UTC(), store: newStore(7), timing: witness.Fast(), leases: map[string]*witness.Lease{}}
	for _, n := range nodes {
		b.start(n, 1)
	}
	return b
}

// start makes a new lease for a node and lets it read and write for the first time.
func (b *bench) start(node string, incarnation uint64) {
	b.t.Helper()
	b.leases[node] = witness.NewLease(witness.Config{Node: node, Incarnation: incarnation, Timing: b.timing})
	b.round(node)
}

// send polls a node, which must have something to send.
func (b *bench) send(node string) witness.Operation {
	b.t.Helper()
	op, due := b.leases[node].Poll(b.now)
	if !due {
		b.t.Fatalf("%s has nothing to send", node)
	}
	return op
}

// reply carries out what was sent and delivers the answer. It fails if etcd would refuse the transaction for its size.
func (b *bench) reply(node string, op witness.Operation) witness.Outcome {
	b.t.Helper()
	if s := op.Swap; max(len(s.IfNodes)+len(s.IfClaims)+1, len(s.Nodes)+len(s.Claims)+2) > 128 {
		b.t.Fatalf("%s sends %d conditions and %d records", node, len(s.IfNodes)+len(s.IfClaims), len(s.Nodes)+len(s.Claims))
	}
	out := b.store.do(op.Swap)
	b.leases[node].Done(b.now, op.ID, out, nil, false)
	b.vouch(node)
	return out
}

// vouch trusts another cluster at once, unless the test is about that.
func (b *bench) vouch(node string) {
	if !b.wary {
		b.leases[node].Trust(b.now)
	}
}

// lose tells the sender that no reply came.
func (b *bench) lose(node string, op witness.Operation) {
	b.leases[node].Done(b.now, op.ID, witness.Outcome{}, errors.New("no reply"), false)
}

// round lets a node send everything that is due now, with immediate replies.
func (b *bench) round(node string) {
	b.t.Helper()
	for range 8 {
		op, due := b.leases[node].Poll(b.now)
		if !due {
			return
		}
		b.reply(node, op)
	}
	b.t.Fatalf("%s never rests", node)
}

// pass lets time pass. The given nodes do what is due at their deadlines.
func (b *bench) pass(d time.Duration, nodes ...string) {
	b.t.Helper()
	for end := b.now.Add(d); ; {
		next := end
		for _, n := range nodes {
			if at := b.leases[n].Deadline(b.now); !at.IsZero() && at.Before(next) {
				next = at
			}
		}
		if next.After(b.now) {
			b.now = next
		}
		for _, n := range nodes {
			b.round(n)
		}
		if !b.now.Before(end) {
			return
		}
	}
}

// take lets a node take a claim, which must succeed within a wait.
func (b *bench) take(node, claim string) {
	b.t.Helper()
	b.leases[node].Take(claim, 0)
	b.pass(b.timing.Wait, node)
	b.holds(node, claim)
}

// holds fails unless the node may hold the claim now.
func (b *bench) holds(node, claim string) arbiter.Token {
	b.t.Helper()
	token, until, ok := b.leases[node].Permission(claim)
	if !ok || !until.After(b.now) {
		b.t.Fatalf("%s may not hold %s: granted %t, until %v; record %+v", node, claim, ok, until.Sub(b.now), b.store.claim(claim))
	}
	return token
}

// holdsNot fails if the node may hold the claim now.
func (b *bench) holdsNot(node, claim string) {
	b.t.Helper()
	if token, until, ok := b.leases[node].Permission(claim); ok && until.After(b.now) {
		b.t.Fatalf("%s may hold %s with token %d for another %v", node, claim, token, until.Sub(b.now))
	}
}

const whenever = -1 // any time

// standing fails unless the node sees the claim in this state, free after the given time.
func (b *bench) standing(node, claim string, state witness.State, at time.Duration) {
	b.t.Helper()
	s := b.leases[node].Standing(b.now, claim)
	if s.State != state || state == witness.Waiting && at != whenever && !s.At.Equal(b.now.Add(at)) {
		b.t.Fatalf("for %s %s is %v (at %v), want %v (at %v)", node, claim, s.State, s.At.Sub(b.now), state, at)
	}
}

// record fails unless the claim's record is as wanted.
func (b *bench) record(claim, want string) {
	b.t.Helper()
	r := b.store.claim(claim)
	got := fmt.Sprintf("%s %d", r.Holder, r.Token)
	if r.Released {
		got += " released"
		if r.To != "" {
			got += " to " + r.To
		}
	}
	if got != want {
		b.t.Fatalf("the record of %s is %q, want %q", claim, got, want)
	}
}

// observe delivers everything to a node through its watch.
func (b *bench) observe(node string) {
	b.leases[node].Observe(b.now, b.store.observe())
	b.vouch(node)
	b.leases[node].Observe(b.now, b.store.observe())
}

func TestFirstTakeWaits(t *testing.T) {
	b := newBench(t, "n1")
	b.leases["n1"].Take("web", 40)
	b.standing("n1", "web", witness.Waiting, b.timing.Wait)
	b.pass(b.timing.Wait-1, "n1")
	b.holdsNot("n1", "web")
	b.pass(1, "n1")
	if token := b.holds("n1", "web"); token != 41 {
		t.Errorf("token %d, want one above 40", token)
	}
	b.standing("n1", "web", witness.Mine, 0)
}

func TestPermissionCountsFromTheSending(t *testing.T) {
	b := newBench(t, "n1")
	b.take("n1", "web")
	b.pass(time.Second, "n1")
	b.now = b.leases["n1"].Deadline(b.now)
	sent, op := b.now, b.send("n1")
	b.now = b.now.Add(120 * ms)
	b.reply("n1", op)
	if _, until, _ := b.leases["n1"].Permission("web"); !until.Equal(sent.Add(b.timing.Hold)) {
		t.Errorf("until %v after the sending, want %v", until.Sub(sent), b.timing.Hold)
	}
	b.now = sent.Add(b.timing.Hold)
	b.holdsNot("n1", "web")
}

func TestReplyLostThatHadHappened(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.pass(b.timing.Wait, "n1", "n2")
	n1 := b.leases["n1"]
	n1.Take("web", 0)
	b.pass(b.timing.Renew, "n2")
	op := b.send("n1")
	b.store.do(op.Swap)
	b.now = b.now.Add(op.Timeout)
	b.lose("n1", op)
	b.record("web", "n1 1")
	b.holdsNot("n1", "web")
	if !n1.Unsettled("web") || n1.Unsettled("mail") {
		t.Error("a take whose reply was lost is settled, or another claim is not")
	}
	b.pass(b.timing.Renew, "n1")
	from, unreleased := n1.TakenFrom("web")
	if token := b.holds("n1", "web"); token != 2 || n1.Unsettled("web") || from != "" || !unreleased {
		t.Errorf("token %d, unsettled %t, taken from %q (unreleased %t): want it taken anew, from nobody known", token, n1.Unsettled("web"), from, unreleased)
	}
}

func TestReplyLostThatHadNotHappened(t *testing.T) {
	b := newBench(t, "n1")
	b.pass(b.timing.Wait, "n1")
	n1 := b.leases["n1"]
	n1.Take("web", 0)
	late := b.send("n1")
	b.now = b.now.Add(late.Timeout)
	b.lose("n1", late)
	b.pass(b.timing.Renew, "n1")
	if token := b.holds("n1", "web"); token != 1 || n1.Unsettled("web") {
		t.Errorf("token %d, unsettled %t", token, n1.Unsettled("web"))
	}
	if b.store.do(late.Swap).Done {
		t.Error("the swap that was given up took effect behind a newer one")
	}
}

// TestRefusedIsSettled: after a refusal it is certain that nothing has happened.
func TestRefusedIsSettled(t *testing.T) {
	b := newBench(t, "n1")
	b.pass(b.timing.Wait, "n1")
	b.leases["n1"].Take("web", 0)
	op := b.send("n1")
	b.leases["n1"].Done(b.now, op.ID, witness.Outcome{}, errors.New("connection refused"), true)
	if b.leases["n1"].Unsettled("web") {
		t.Error("a take that was refused is in doubt")
	}
	if at, err := b.leases["n1"].Answered(); err == nil || at.After(b.now) {
		t.Errorf("answered %v, error %v: want the error", at, err)
	}
}

// TestLateTakeAfterRelease: a take that arrives late must not undo a release.
func TestLateTakeAfterRelease(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.pass(b.timing.Wait, "n1", "n2")
	n1 := b.leases["n1"]
	n1.Take("web", 0)
	late := b.send("n1")
	b.now = b.now.Add(late.Timeout)
	b.lose("n1", late)
	b.pass(b.timing.Renew, "n1", "n2") // takes it
	n1.Release("web", "")
	b.round("n1")
	b.record("web", "n1 1 released")
	if b.store.do(late.Swap).Done {
		t.Error("the late take took effect")
	}
	b.record("web", "n1 1 released")
}

// TestTakeWithdrawnOnTheWay: a reload removes a claim while the node's take is in flight. The claim must not
// stay with a node that does not want it.
func TestTakeWithdrawnOnTheWay(t *testing.T) {
	b := newBench(t, "n1")
	b.pass(b.timing.Wait, "n1")
	n1 := b.leases["n1"]
	n1.Take("web", 0)
	op := b.send("n1")
	n1.Drop("web") // too late: it may have happened
	n1.Release("web", "")
	b.reply("n1", op)
	b.holdsNot("n1", "web")
	b.record("web", "n1 1")
	b.round("n1")
	b.record("web", "n1 1 released")
}

func TestDropBeforeSending(t *testing.T) {
	b := newBench(t, "n1")
	b.leases["n1"].Take("web", 0)
	b.leases["n1"].Drop("web")
	b.pass(2*b.timing.Wait, "n1")
	b.record("web", " 0")
}

func TestReleaseToOneAndToAnyone(t *testing.T) {
	for _, c := range []struct {
		to, record string
		n2, n3     witness.State
	}{
		{"", "n1 1 released", witness.Free, witness.Free},
		{"n2", "n1 1 released to n2", witness.Free, witness.Waiting},
		{"n9", "n1 1 released to n9", witness.Waiting, witness.Waiting},
	} {
		t.Run("to "+c.to, func(t *testing.T) {
			b := newBench(t, "n1", "n2", "n3")
			b.take("n1", "web")
			b.pass(time.Second, "n1", "n2", "n3")
			b.leases["n1"].Release("web", c.to)
			if !b.leases["n1"].Releasing("web") {
				t.Error("nothing to confirm")
			}
			b.holdsNot("n1", "web")
			b.round("n1")
			if b.leases["n1"].Releasing("web") {
				t.Error("confirmed, and still releasing")
			}
			b.record("web", c.record)
			b.observe("n2")
			b.observe("n3")
			b.standing("n2", "web", c.n2, b.timing.Wait)
			b.standing("n3", "web", c.n3, b.timing.Wait)
			b.pass(b.timing.Wait, "n1", "n2", "n3")
			b.standing("n3", "web", witness.Free, 0)
		})
	}
}

// TestPromisedClaimTakesNoTurn: a claim was released in favour of one node, and by now another node holds it by
// promises. That node takes the lease at once, because the promises may not last until its turn.
func TestPromisedClaimTakesNoTurn(t *testing.T) {
	b := newBench(t, "n1", "n2", "n3")
	b.take("n1", "web")
	b.leases["n1"].Release("web", "n2")
	b.round("n1")
	b.observe("n3")
	b.standing("n3", "web", witness.Waiting, b.timing.Wait)
	b.leases["n3"].Use("web")
	b.standing("n3", "web", witness.Free, 0)
	b.leases["n3"].Take("web", 1)
	b.round("n3")
	b.holds("n3", "web")
}

// TestReleaseSaidTwice: the second release must not undo the first.
func TestReleaseSaidTwice(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.take("n1", "web")
	b.leases["n1"].Release("web", "n2")
	b.leases["n1"].Release("web", "")
	b.round("n1")
	b.record("web", "n1 1 released to n2")
}

// TestReleaseLost: the release is sent again until it succeeds.
func TestReleaseLost(t *testing.T) {
	b := newBench(t, "n1")
	b.take("n1", "web")
	b.leases["n1"].Release("web", "")
	b.lose("n1", b.send("n1"))
	if !b.leases["n1"].Releasing("web") {
		t.Error("a release without a reply is forgotten")
	}
	b.pass(b.timing.Renew, "n1")
	b.record("web", "n1 1 released")
}

// TestReleaseOfWhatAnotherHasNow: while n1 was unreachable, n2 took the claim. The release that n1 still wants
// to send must not touch it.
func TestReleaseOfWhatAnotherHasNow(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.take("n1", "web")
	b.pass(time.Second, "n1", "n2")
	b.leases["n2"].Take("web", 0)
	b.pass(2*b.timing.Wait, "n2") // n1 is cut off
	b.holds("n2", "web")
	b.leases["n1"].Release("web", "")
	b.pass(time.Second, "n1", "n2")
	b.record("web", "n2 2")
	b.holds("n2", "web")
	if b.leases["n1"].Releasing("web") {
		t.Error("n1 still wants to release what n2 holds")
	}
}

// TestEviction: a holder that was too late learns it from the transaction with which it renews, even if it
// holds other claims.
func TestEviction(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.take("n1", "web")
	b.take("n1", "mail")
	b.pass(b.timing.Renew, "n1", "n2")
	b.leases["n2"].Take("web", 0)
	b.standing("n2", "web", witness.Waiting, b.timing.Wait)
	b.pass(b.timing.Wait, "n2")
	b.holds("n2", "web")
	if from, unreleased := b.leases["n2"].TakenFrom("web"); from != "n1" || !unreleased {
		t.Errorf("taken from %q, want n1", from)
	}
	if taken := b.store.node("n1").Taken; taken != 1 {
		t.Errorf("the victim's record says taken %d, want 1", taken)
	}
	// n1 is back. Its renewal is based on old records, so it must fail, and n1 must learn about the loss.
	op := b.send("n1")
	if len(op.Swap.Nodes) > 0 && b.store.backup(1).do(op.Swap).Done {
		t.Error("the victim's renewal would have succeeded")
	}
	b.reply("n1", op)
	b.holdsNot("n1", "web")
	b.pass(b.timing.Renew, "n1", "n2")
	b.holds("n1", "mail")
	b.holdsNot("n1", "web")
}

// TestEvictionLearntByRenewal evicts a holder while its renewal is in flight.
func TestEvictionLearntByRenewal(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.take("n1", "web")
	b.pass(b.timing.Renew, "n1", "n2")
	b.now = b.leases["n1"].Deadline(b.now)
	held := b.send("n1") // delayed in the network
	b.leases["n2"].Take("web", 0)
	b.pass(b.timing.Wait, "n2")
	b.holds("n2", "web")
	if out := b.reply("n1", held); out.Done {
		t.Error("the renewal took effect after the eviction")
	}
	b.holdsNot("n1", "web")
	b.standing("n1", "web", witness.Waiting, b.timing.Wait)
}

func TestTwoTakersRace(t *testing.T) {
	b := newBench(t, "n1", "n2", "n3")
	b.pass(b.timing.Wait, "n1", "n2", "n3")
	for _, n := range []string{"n2", "n3"} {
		b.leases[n].Take("web", 0)
	}
	second, third := b.send("n2"), b.send("n3")
	if !b.reply("n3", third).Done || b.reply("n2", second).Done {
		t.Error("want the first to arrive to have it, and only that")
	}
	b.holds("n3", "web")
	b.holdsNot("n2", "web")
	b.pass(time.Second, "n2", "n3")
	b.holds("n3", "web")
	b.standing("n2", "web", witness.Waiting, whenever)
}

func TestRenewalCostsOneRecord(t *testing.T) {
	b := newBench(t, "n1", "n2")
	for i := range 50 {
		b.leases["n1"].Take(fmt.Sprintf("claim%d", i), 0)
	}
	b.pass(b.timing.Wait, "n1")
	for i := range 50 {
		b.holds("n1", fmt.Sprintf("claim%d", i))
	}
	b.now = b.leases["n1"].Deadline(b.now)
	op := b.send("n1")
	if s := op.Swap; len(s.Nodes) != 1 || len(s.Claims) != 0 || len(s.IfNodes) != 1 || len(s.IfClaims) != 0 {
		t.Errorf("a renewal of 50 claims writes %d node records and %d claims on %d conditions", len(s.Nodes), len(s.Claims), len(s.IfNodes)+len(s.IfClaims))
	}
	if op.Timeout > b.timing.Renew {
		t.Errorf("a lost reply is waited for %v, longer than a renewal period", op.Timeout)
	}
}

// TestTwoMachinesWithOneName: a node was replaced and then removed, and both machines still run. Neither has
// the incarnation that held the claim. They write in turn, which must not keep others from taking the claim.
func TestTwoMachinesWithOneName(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.take("n1", "VI_1")
	b.pass(b.timing.Wait, "n1", "n2")
	revision := b.store.Revision
	b.leases["n2"].Take("VI_1", 0)
	for i := range 40 {
		b.store.do(witness.Swap{Nodes: []witness.NodeRecord{{Node: "n1", Incarnation: uint64(2 + i%2), Beat: uint64(100 + i), HoldMS: b.timing.Hold.Milliseconds()}}})
		b.pass(b.timing.Renew, "n2")
	}
	if b.holds("n2", "VI_1"); b.store.Revision == revision {
		t.Error("the machines wrote nothing")
	}
}

// TestTwoClaimsOfOneVictim: both are taken in one swap, which writes the victim's record once.
func TestTwoClaimsOfOneVictim(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.take("n1", "web")
	b.take("n1", "mail")
	b.pass(b.timing.Renew, "n1", "n2")
	b.leases["n2"].Take("web", 0)
	b.leases["n2"].Take("mail", 0)
	b.pass(b.timing.Wait, "n2")
	b.holds("n2", "web")
	b.holds("n2", "mail")
	if taken := b.store.node("n1").Taken; taken != 1 {
		t.Errorf("taken %d, want 1: one swap", taken)
	}
}

// TestUnsettledRelease: a node took the claim from a holder that had not released it, and lets go before that
// holder's guarded services are certainly gone. Its release says so, even after a restart.
func TestUnsettledRelease(t *testing.T) {
	for _, settled := range []bool{false, true} {
		for _, anew := range []bool{false, true} {
			b := newBench(t, "n1", "n2", "n3")
			b.take("n1", "web")
			b.pass(b.timing.Renew, "n1", "n2", "n3")
			b.leases["n2"].Take("web", 0)
			b.pass(2*b.timing.Wait, "n2", "n3") // n1 is cut off
			b.holds("n2", "web")
			if anew {
				b.leases["n2"] = witness.NewLease(witness.Config{Node: "n2", Incarnation: 9, Timing: b.timing, Settled: map[string]bool{"web": settled}})
			} else {
				if settled {
					b.leases["n2"].Settle("web")
				}
				b.leases["n2"].Release("web", "")
			}
			b.pass(2*b.timing.Wait, "n2", "n3")
			b.leases["n3"].Take("web", 0)
			b.pass(2*b.timing.Renew, "n2", "n3")
			b.holds("n3", "web")
			if _, unreleased := b.leases["n3"].TakenFrom("web"); unreleased == settled {
				t.Errorf("settled %t, started anew %t: n3 is told that it was released: %t", settled, anew, !unreleased)
			}
		}
	}
}

// TestLeftInPlaceIsNotReleased: the next program hears of the records before it has adopted anything, while it waits for the state of its
// interfaces. The record of the previous run then must not count as abandoned: the addresses are still served.
func TestLeftInPlaceIsNotReleased(t *testing.T) {
	b := newBench(t, "n1")
	b.take("n1", "web")
	token, until, _ := b.leases["n1"].Permission("web")
	b.leases["n1"] = witness.NewLease(witness.Config{
		Node: "n1", Incarnation: 2, Timing: b.timing, Held: map[string]witness.Grant{"web": {Token: token, Until: until}},
	})
	b.round("n1")
	b.leases["n1"].Use("web")
	b.pass(2*b.timing.Wait, "n1")
	if now := b.holds("n1", "web"); now != token || b.store.claim("web").Released {
		t.Errorf("token %d has become %d; the record is %+v", token, now, b.store.claim("web"))
	}
}
