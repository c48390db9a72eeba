package permission

import (
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// agreed returns a keeper that has long been a member, with the given timing.
func agreed(t *testing.T, set Settings, emit func(Action)) *Keeper {
	t.Helper()
	set.Members.Epoch = 3
	k, err := New(set, Restored{Incarnation: 7, Before: 6, Trusted: 1, Enrolled: Enrolled{Members: set.Members, File: set.Members, Settled: true}}, emit)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// distance is n1 in mode quorum. n2 is off, and n3 is far away.
type distance struct {
	now     time.Time
	claim   *Claim
	token   arbiter.Token // with which n1 holds
	flights []flight
}

type flight struct {
	at     time.Time
	arrive func()
}

func atDistance(t *testing.T, trip time.Duration) *distance {
	t.Helper()
	d := &distance{now: tableNow.Add(time.Minute)}
	set := Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "n3"), Timing: witness.Auto(time.Second, 3)}
	send := func(arrive func()) { d.flights = append(d.flights, flight{d.now.Add(trip / 2), arrive}) }
	var asker, voter *Keeper
	asker = agreed(t, set, func(a Action) {
		if ask, is := a.(Ask); is && ask.Request.To == "n3" {
			ask.Request.From = "n1"
			send(func() { voter.Vote(d.now, ask.Request) })
		}
	})
	set.Name = "n3"
	voter = agreed(t, set, func(a Action) {
		if store, is := a.(StoreToken); is {
			voter.Stored(d.now, store, nil)
		} else if reply, is := a.(Reply); is {
			send(func() { asker.Answered(d.now, reply.Answer) })
		}
	})
	asker.Start(tableNow)
	voter.Start(tableNow)
	d.claim = asker.Begin("VI_1")
	return d
}

// pass lets a moment pass.
func (d *distance) pass() {
	d.now = d.now.Add(10 * time.Millisecond)
	for len(d.flights) > 0 && !d.now.Before(d.flights[0].at) {
		next := d.flights[0]
		d.flights = d.flights[1:]
		next.arrive()
	}
}

// want lets a moment pass, and does what a node does that wants the claim.
func (d *distance) want() {
	d.pass()
	c := d.claim
	switch {
	case d.token != 0:
		c.Renew(d.now, d.token, 100)
	case c.Permitted(d.now):
		d.token, _ = c.Take(d.now, Wish{})
	default:
		c.Review(d.now, arbiter.WantVacant, arbiter.Obtain, Wish{}, func(string) bool { return false })
		c.Obtain(d.now, Wish{})
	}
}

// The hold time is 2.84 s, and a renewal is due every 0.71 s.
func TestAFarVoterCounts(t *testing.T) {
	for _, trip := range []time.Duration{200 * time.Millisecond, 600 * time.Millisecond, time.Second, 1400 * time.Millisecond} {
		d := atDistance(t, trip)
		for end := d.now.Add(4 * trip); d.token == 0 && d.now.Before(end); {
			d.want()
		}
		for began := d.now; d.now.Sub(began) < time.Minute; d.want() {
			if d.token == 0 || !d.claim.Permitted(d.now) {
				t.Fatalf("with a round trip of %v: token %d, and no permission after %v", trip, d.token, d.now.Sub(began))
			}
		}
	}
}

// A release frees the voter, which may promise the claim to another node at once.
func TestNoPromiseCountsAfterItsRelease(t *testing.T) {
	d := atDistance(t, 1400*time.Millisecond)
	for range 1000 {
		d.want()
	}
	if len(d.claim.votes.ballot.earlier) == 0 {
		t.Fatal("no answer to an earlier renewal is on its way")
	}
	d.claim.GiveBack(d.now, "")
	for len(d.flights) > 0 {
		if d.pass(); d.claim.Permitted(d.now) {
			t.Fatal("a late answer has counted")
		}
	}
}

func TestALateAnswerCountsForItsOwnRound(t *testing.T) {
	yes := func(id uint64, from string) arbiter.Answer {
		return arbiter.Answer{ID: id, From: from, Yes: true, Bind: waitFor}
	}
	b := NewBallot(fast(), []string{"n2", "n3"}, 2)
	b.Open(tableNow, 7)
	b.renew(tableNow.Add(fast().Renew), 8)
	b.Answered(yes(7, "n2"))
	if b.Answered(yes(8, "n3")); !b.Until().IsZero() {
		t.Error("answers to two rounds were added up")
	}
	if b.Answered(yes(7, "n3")); !b.Until().Equal(tableNow.Add(fast().Hold)) {
		t.Errorf("the permission ends %v after the first request", b.Until().Sub(tableNow))
	}
}

// All disks stall, so the witness is silent, and the holder asks for its first promise.
func TestAPromiseToTheHolderNeedsNoWrite(t *testing.T) {
	own := witness.Auto(time.Second, 3)
	for name, holders := range map[string]time.Duration{"the same timing": own.Wait, "a slower holder": witness.WAN().Wait} {
		var k *Keeper
		var answers []arbiter.Answer
		stalled := false
		k = agreed(t, Settings{Name: "n1", Mode: arbiter.ModeLease, Members: cluster(arbiter.ModeLease, "n1", "n2"), Timing: own}, func(a Action) {
			if store, is := a.(StoreToken); is && !stalled {
				k.Stored(tableNow, store, nil)
			} else if reply, is := a.(Reply); is {
				answers = append(answers, reply.Answer)
			}
		})
		c := k.Begin("VI_1")
		members, digest := k.roll.Members()
		s := newStore(members)
		k.Learn("VI_1", 5)
		s.play(k, tableNow, 5*time.Second)
		k.Heard(tableNow.Add(5*time.Second), arbiter.Report{Node: "n2", Epoch: members.Epoch, Members: digest, Wait: holders}, arbiter.Path{})
		s.play(k, tableNow.Add(5*time.Second), 5*time.Second)

		stalled = true
		c.Promise(tableNow.Add(10*time.Second), arbiter.Request{ID: 1, From: "n2", Claim: "VI_1", Token: 5, Bind: holders, Epoch: members.Epoch, Members: digest}, 100)
		if !slices.ContainsFunc(answers, func(a arbiter.Answer) bool { return a.Yes }) {
			t.Errorf("%s: the answers are %+v", name, answers)
		}
	}
}

// A proxy answers each write with 409 or 412. A race that another writer has won looks the same, but changes the version.
func TestABucketThatRefusesEachSwapHasNoVote(t *testing.T) {
	for _, raced := range []bool{false, true} {
		set := Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2"), Timing: witness.Auto(time.Second, 3), Bucket: "votes"}
		b := agreed(t, set, func(Action) {}).Bucket
		object := bucket.Object{Version: "first"}
		for id := uint64(1); id < 10; id += 2 {
			b.pacer.Send(tableNow, id, nil)
			b.Done(tableNow, bucket.Result{ID: id, Object: object})
			b.pacer.Send(tableNow, id+1, &bucket.Record{})
			b.Done(tableNow, bucket.Result{ID: id + 1, Conflict: true})
			if raced {
				object.Version = strconv.FormatUint(id, 10)
			}
		}
		if err := b.Trouble(); errors.Is(err, errRefused) == raced {
			t.Errorf("another writer has won: %t; the trouble is %v", raced, err)
		}
	}
}
