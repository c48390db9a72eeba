package witness_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/witness"
)

// following returns a bench on which n1 holds web, with the automatic timing for an advertisement interval.
func following(t *testing.T, advert time.Duration) *bench {
	t.Helper()
	b := newBench(t)
	b.timing = witness.Auto(advert, 3)
	b.timing.Follow = 3 * advert
	b.start("n1", 1)
	b.leases["n1"].Measured(-10 * time.Millisecond)
	b.take("n1", "web")
	return b
}

// answerAfter lets n1 renew for some time at a witness that takes latency for each request. A request that n1 has given up is
// carried out all the same, and n1 sees that by watching. It returns the timing at the end.
func (b *bench) answerAfter(latency, lasts time.Duration) witness.Timing {
	l := b.leases["n1"]
	for end := b.now.Add(lasts); b.now.Before(end); {
		b.now = later(b.now, l.Deadline(b.now))
		op := b.send("n1")
		if b.now = b.now.Add(min(latency, op.Timeout)); latency <= op.Timeout {
			b.reply("n1", op)
		} else {
			b.lose("n1", op)
			b.now = b.now.Add(latency - op.Timeout)
			b.store.do(op.Swap)
			b.observe("n1")
		}
		l.Follow(b.now)
		if err := l.Timing().Check(); err != nil {
			b.t.Fatal(err)
		}
	}
	return l.Timing()
}

func TestTimingComesDownToVRRP(t *testing.T) {
	for _, advert := range []time.Duration{20 * time.Millisecond, 100 * time.Millisecond, 230 * time.Millisecond, time.Second} {
		b := following(t, advert)
		if got := b.answerAfter(time.Millisecond, 5*time.Second); got.Wait != 3*advert {
			t.Errorf("advert_int %v: the timing is %v, want a wait of three adverts", advert, got)
		}
		b.holds("n1", "web")
	}
}

func TestTimingAllowsForALateGate(t *testing.T) {
	b := following(t, 20*time.Millisecond)
	b.leases["n1"].Measured(30 * time.Millisecond)
	got := b.answerAfter(time.Millisecond, 5*time.Second)
	if r := b.store.node("n1"); got.Late <= 30*time.Millisecond || r.Wait(0) < got.Hold+30*time.Millisecond {
		t.Errorf("the timing is %v, late by %v, and others wait for %v", got, got.Late, r.Wait(0))
	}
}

func TestTimingFollowsTheWitness(t *testing.T) {
	for _, c := range []struct{ advert, latency time.Duration }{
		{20 * time.Millisecond, 30 * time.Millisecond}, {20 * time.Millisecond, 400 * time.Millisecond}, {time.Second, 2 * time.Second},
	} {
		b := following(t, c.advert)
		quick := b.answerAfter(time.Millisecond, time.Minute)
		if slow := b.answerAfter(c.latency, 30*time.Second); slow.Renew < c.latency || slow.Renew > 3*c.latency {
			t.Errorf("%+v: the timing is %v", c, slow)
		}
		b.holds("n1", "web")
		if again := b.answerAfter(time.Millisecond, 30*time.Second); again != quick {
			t.Errorf("%+v: half a minute after the witness is fast again the timing is %v, want %v", c, again, quick)
		}
	}
}

// TestTimingStaysForNothing: a slower timing delays each take-over, so it has to help.
func TestTimingStaysForNothing(t *testing.T) {
	for what, play := range map[string]func(b *bench) witness.Timing{
		"one slow answer":             func(b *bench) witness.Timing { return b.answerAfter(2*time.Second, time.Millisecond) },
		"slow, and still in time":     func(b *bench) witness.Timing { return b.answerAfter(650*time.Millisecond, time.Minute) },
		"slower than any timing fits": func(b *bench) witness.Timing { return b.answerAfter(10*time.Second, time.Minute) },
	} {
		b := following(t, time.Second)
		if got := play(b); got != b.timing {
			t.Errorf("%s: the timing is %v, want %v", what, got, b.timing)
		}
	}
}

// TestFasterTimingEndsThePermissionFirst: the others wait for as long as the record says, so no permission may last longer than that
// when the record is written.
func TestFasterTimingEndsThePermissionFirst(t *testing.T) {
	b := following(t, 20*time.Millisecond)
	for end := b.now.Add(5 * time.Second); b.now.Before(end); {
		b.answerAfter(time.Millisecond, 1)
		_, until, _ := b.leases["n1"].Permission("web")
		if left, hold := until.Sub(b.now), b.leases["n1"].Timing().Hold; left > hold {
			t.Fatalf("it may hold for another %v, and its next record says %v", left, hold)
		}
	}
}

func TestBusyNodeSlowsDown(t *testing.T) {
	b := following(t, 20*time.Millisecond)
	b.answerAfter(time.Millisecond, 5*time.Second)
	b.leases["n1"].Busy(b.now)
	if got := b.answerAfter(time.Millisecond, time.Second); got != b.timing {
		t.Errorf("the timing is %v, want %v", got, b.timing)
	}
}

// TestSlowHoldWaitsForTheOthers: a store may lose the record that says how long to wait. So a node holds for longer than configured
// only when the other one has that on its disk.
func TestSlowHoldWaitsForTheOthers(t *testing.T) {
	b := following(t, time.Second)
	b.start("n2", 1)
	left := func() time.Duration {
		_, until, _ := b.leases["n1"].Permission("web")
		return until.Sub(b.now)
	}
	if slow := b.answerAfter(time.Second, 15*time.Second); slow.Hold < 2*b.timing.Hold || left() > b.timing.Hold {
		t.Fatalf("while n2 is silent the timing is %v, and n1 may hold for another %v", slow, left())
	}
	renew := func() {
		for range 3 {
			b.round("n2")
			b.answerAfter(time.Second, time.Second)
		}
	}
	if renew(); left() > b.timing.Hold || !strings.Contains(b.leases["n1"].Condition(b.now), "configure a slower") {
		t.Errorf("n2 has stored nothing, and n1 may hold for another %v: %s", left(), b.leases["n1"].Condition(b.now))
	}
	b.leases["n2"].Outlasts(b.leases["n2"].LongestWait())
	if renew(); left() <= b.timing.Hold {
		t.Errorf("n2 has stored the timing, and n1 may hold for only %v", left())
	}
}

// TestEmptiedStoreIsWaitedForAsConfigured: the holder may have slowed down just before the store lost its records.
func TestEmptiedStoreIsWaitedForAsConfigured(t *testing.T) {
	b := following(t, 20*time.Millisecond)
	b.answerAfter(time.Millisecond, 5*time.Second)
	b.emptyStore(b.store.Term + 1)
	b.observe("n1")
	b.standing("n1", "mail", witness.Waiting, b.timing.Wait)
}

// TestAloneAfterASlowWitness: the other node is off, so the permission stays as short as configured. It has to be renewed in
// time, though the timing is still slow.
func TestAloneAfterASlowWitness(t *testing.T) {
	b := following(t, time.Second)
	b.start("n2", 1)
	b.answerAfter(2100*time.Millisecond, 25*time.Second)
	b.answerAfter(time.Millisecond, 5*time.Second)
	n1 := b.leases["n1"]
	_, until, _ := n1.Permission("web")
	if next := n1.Deadline(b.now); n1.Timing().Renew <= b.timing.Renew || until.Sub(next) < 2*b.timing.Renew {
		t.Errorf("with the timing %v the next renewal is due %v before the permission ends", n1.Timing(), until.Sub(next))
	}
}

// TestSlowerTimingHelpsAtOnce: an operator reloads with a slower timing because the witness is too slow for the present one.
func TestSlowerTimingHelpsAtOnce(t *testing.T) {
	b := newBench(t)
	b.timing = witness.Fast()
	b.start("n1", 1)
	b.take("n1", "web")
	latency := 2 * b.timing.Renew
	b.answerAfter(latency, 5*time.Second)
	b.leases["n1"].Retime(b.now, witness.WAN())
	b.answerAfter(latency, 5*time.Second)
	if _, until, _ := b.leases["n1"].Permission("web"); !until.After(b.now) {
		t.Errorf("no renewal has succeeded for %v", b.now.Sub(until))
	}
}

// TestMuchSlowerTimingRetriesInTime: the first renewal after the reload is lost. The pause after it must fit the old permission.
func TestMuchSlowerTimingRetriesInTime(t *testing.T) {
	b := newBench(t)
	b.timing = witness.Fast()
	b.start("n1", 1)
	b.take("n1", "web")
	n1 := b.leases["n1"]
	n1.Retime(b.now, witness.Timing{Renew: 3 * time.Second, Hold: 12 * time.Second, Wait: 13 * time.Second, Late: b.timing.Late})
	op := b.send("n1")
	b.now = b.now.Add(op.Timeout)
	b.lose("n1", op)
	if _, until, _ := n1.Permission("web"); !n1.Deadline(b.now).Before(until) {
		t.Errorf("the next attempt is due %v after the permission has ended", n1.Deadline(b.now).Sub(until))
	}
}

// TestStartBesideASlowWitness: no answer has ever come within the configured timing.
func TestStartBesideASlowWitness(t *testing.T) {
	const latency = 1800 * time.Millisecond
	b := newBench(t)
	b.timing = witness.Auto(time.Second, 3)
	b.timing.Follow = 3 * time.Second
	b.start("n1", 1)
	n1 := b.leases["n1"]
	for end := b.now.Add(30 * time.Second); b.now.Before(end); n1.Follow(b.now) { // it cannot watch either
		b.now = later(b.now, n1.Deadline(b.now))
		op := b.send("n1")
		if b.now = b.now.Add(min(latency, op.Timeout)); latency <= op.Timeout {
			b.reply("n1", op)
		} else {
			b.lose("n1", op)
		}
	}
	if _, err := n1.Answered(); err != nil || n1.Timing().Renew < latency || !n1.Watched(b.now) {
		t.Errorf("the timing is %v, and the witness: %s", n1.Timing(), n1.Condition(b.now))
	}
}

// TestLostRenewalFitsAHoldThatIsNotStored: the witness was slow and is fast again. n2 is off, so a renewal lasts only as long as configured.
func TestLostRenewalFitsAHoldThatIsNotStored(t *testing.T) {
	b := following(t, time.Second)
	b.start("n2", 1)
	b.answerAfter(2*time.Second, 15*time.Second)
	if slow := b.answerAfter(time.Millisecond, time.Second); slow.Renew < 2*time.Second {
		t.Fatalf("the timing is %v", slow)
	}
	n1 := b.leases["n1"]
	b.now = n1.Deadline(b.now)
	op := b.send("n1")
	b.now = b.now.Add(op.Timeout)
	b.lose("n1", op)
	if _, until, _ := n1.Permission("web"); !n1.Deadline(b.now).Before(until) {
		t.Errorf("the next attempt is due %v after the permission has ended", n1.Deadline(b.now).Sub(until))
	}
}

// TestFasterTimingWaitsForNoOldRequest: a reload shortens the permission while a request is under way, which gets lost.
func TestFasterTimingWaitsForNoOldRequest(t *testing.T) {
	b := following(t, time.Second)
	n1 := b.leases["n1"]
	b.now = n1.Deadline(b.now)
	b.send("n1")
	n1.Retime(b.now, witness.Fast())
	if _, until, _ := n1.Permission("web"); n1.Deadline(b.now).IsZero() || !n1.Deadline(b.now).Before(until) {
		t.Errorf("no renewal is due in the %v that the permission lasts", until.Sub(b.now))
	}
}
