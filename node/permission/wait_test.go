package permission

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// TestWaitCoversASlowerTiming holds a claim by promises, and then gets a faster timing, by a reload or by a new run. The
// node may go on by the older, longer promises, so it has to tell the others how long those bind: a member that loses
// its disk refuses for that long.
func TestWaitCoversASlowerTiming(t *testing.T) {
	now := tableNow
	slow, quick := witness.Auto(10*time.Second, 3), witness.Auto(time.Second, 3)
	keeper := func(timing witness.Timing) (*Keeper, *Claim) {
		var asked []arbiter.Request
		k, err := New(Settings{Name: "n1", Mode: arbiter.ModeQuorum, Members: cluster(arbiter.ModeQuorum, "n1", "n2", "n3"), Timing: timing},
			Restored{Incarnation: 2, Before: 1}, func(a Action) {
				if ask, ok := a.(Ask); ok {
					asked = append(asked, ask.Request)
				}
			})
		if err != nil {
			t.Fatal(err)
		}
		k.Start(now)
		c := k.Begin("VI_1")
		c.votes.ask(now, 1, 100)
		for _, r := range asked {
			k.Answered(now, arbiter.Answer{ID: r.ID, From: r.To, To: "n1", Claim: "VI_1", Yes: true, Bind: r.Bind})
		}
		return k, c
	}

	k, c := keeper(slow)
	until := c.Grant(now).Until
	if !until.After(now) {
		t.Fatal("no permission")
	}
	k.Retime(now, quick)
	if wait := k.Wait(now); wait != slow.Wait {
		t.Errorf("after a reload: %v, want %v", wait, slow.Wait)
	}
	if wait := k.Wait(until); wait != quick.Wait {
		t.Errorf("after the older promises have ended: %v, want %v", wait, quick.Wait)
	}

	next, adopted := keeper(quick)
	adopted.Adopt(1, until, c.Lasts())
	if wait := next.Wait(now); wait != slow.Wait {
		t.Errorf("in the next run: %v, want %v", wait, slow.Wait)
	}
}

// TestReloadKeepsAnOldPromise restarts a node whose previous run has promised for as long as its own Wait, and then shortens that Wait.
// Another node may still hold by the promise.
func TestReloadKeepsAnOldPromise(t *testing.T) {
	now, slow := tableNow, witness.WAN()
	k, err := New(Settings{Name: "n1", Mode: arbiter.ModeLease, Members: cluster(arbiter.ModeLease, "n1", "n2"), Timing: slow},
		Restored{Incarnation: 2, Before: 1, Bind: slow.Wait}, func(Action) {})
	if err != nil {
		t.Fatal(err)
	}
	k.Start(now)
	k.Retime(now.Add(time.Millisecond), witness.Fast())
	for after, bound := range map[time.Duration]bool{slow.Wait - time.Millisecond: true, slow.Wait: false} {
		if why := k.Bar(now.Add(after), false).Text; strings.Contains(why, "has restarted, and has to wait") != bound {
			t.Errorf("%v after the start: %q", after, why)
		}
	}
}
