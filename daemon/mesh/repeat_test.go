package mesh

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/arbiter"
)

func TestRequestsForPromisesAreRepeated(t *testing.T) {
	promise := arbiter.Request{ID: 7, Kind: arbiter.RequestPromise, To: "lb02", Claim: "VI_1"}
	later := func(kind arbiter.RequestKind, claim string) func(*unanswered) {
		return func(u *unanswered) { u.asked(arbiter.Request{ID: 8, Kind: kind, To: "lb02", Claim: claim}, func() {}) }
	}
	answer := func(from string, id uint64) func(*unanswered) {
		return func(u *unanswered) { u.answered(arbiter.Answer{ID: id, From: from, Claim: "VI_1"}) }
	}
	for _, c := range []struct {
		name   string
		then   func(*unanswered) // after the first copy
		copies int64
	}{
		{"no answer", func(*unanswered) {}, repeatTimes},
		{"the answer", answer("lb02", 7), 1},
		{"the answer of another member", answer("lb03", 7), repeatTimes},
		{"the answer to an earlier request", answer("lb02", 6), repeatTimes},
		{"the next round", later(arbiter.RequestPromise, "VI_1"), 1},
		{"the claim is released", later(arbiter.RequestReleased, "VI_1"), 1},
		{"another claim is released", later(arbiter.RequestReleased, "VI_2"), repeatTimes},
	} {
		synctest.Test(t, func(t *testing.T) {
			var u unanswered
			var copies atomic.Int64
			u.asked(promise, func() { copies.Add(1) })
			<-time.After(repeatEvery * 3 / 2)
			c.then(&u)
			<-time.After(time.Minute)
			synctest.Wait() // the race detector learns from it that the timers have ended
			if copies.Load() != c.copies || len(u.ids) > 0 {
				t.Errorf("%s: %d copies, want %d; still open: %v", c.name, copies.Load(), c.copies, u.ids)
			}
		})
	}
}

func TestNoCopiesWhileEarlierRequestsAreAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var u unanswered
		var copies atomic.Int64
		const claims = 100
		for id := range uint64(claims) {
			u.asked(arbiter.Request{ID: id + 1, Kind: arbiter.RequestPromise, To: "lb02", Claim: fmt.Sprint(id)}, func() { copies.Add(1) })
		}
		for id := range uint64(claims - 1) { // the last one is lost
			<-time.After(repeatEvery / 7)
			u.answered(arbiter.Answer{ID: id + 1, From: "lb02", Claim: fmt.Sprint(id)})
		}
		<-time.After(time.Minute)
		synctest.Wait()
		if copies.Load() != repeatTimes {
			t.Errorf("%d copies, want %d", copies.Load(), repeatTimes)
		}
	})
}

func TestSlowMemberGetsFewCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var u unanswered
		var copies atomic.Int64
		const claims = 100
		for id := range uint64(claims) {
			u.asked(arbiter.Request{ID: id + 1, Kind: arbiter.RequestPromise, To: "lb02", Claim: fmt.Sprint(id)}, func() { copies.Add(1) })
		}
		<-time.After(repeatEvery * 3 / 2)
		whileSilent := copies.Swap(0)
		u.answered(arbiter.Answer{ID: claims, From: "lb02", Claim: fmt.Sprint(claims - 1)}) // so the others are lost
		<-time.After(repeatEvery)
		if whileSilent != repeatTail || copies.Load() != claims-1 {
			t.Errorf("%d copies and then %d, want %d and %d", whileSilent, copies.Load(), repeatTail, claims-1)
		}
		<-time.After(time.Minute)
	})
}
