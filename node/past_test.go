package node

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// A lease with the token of a holding that has ended, as one that is granted late, starts no new holding.
func TestTokenOfAnEndedHoldingIsSpent(t *testing.T) {
	w := newSteady(t, 1, true)
	c := w.node.claims["VI_0000"]
	token := c.token
	if c.permission.Outdated(w.now, token) {
		t.Fatal("the token is outdated while the claim is held with it")
	}
	c.letGo(w.now, releaseReason{planned: true}, "")
	if !c.permission.Outdated(w.now, token) {
		t.Error("the token can be used again")
	}
}

// A reload shortens the timing while the addresses are being added. The gate has to shut by the new timing, as the others wait less.
func TestFasterTimingWhileAddressesAreAdded(t *testing.T) {
	w := newSteady(t, 1, true)
	c := w.node.claims["VI_0000"]
	c.add(w.now)
	end := w.now.Add(witness.Fast().Hold)
	if !c.armed.After(end) {
		t.Fatal("the timing is no slower than the new one")
	}
	actions := w.node.Step(w.now, Reconfigure{Claims: w.cfg.Claims, Members: w.cfg.Members, Timing: witness.Fast()})
	if !slices.ContainsFunc(actions, func(a Action) bool { arm, is := a.(ArmGate); return is && !arm.Until.After(end) }) {
		t.Errorf("the gate is not armed anew: %v", actions)
	}
}

// A program is not replaced while its take may still succeed at the witness. The next one would not know, and could promise the claim away.
func TestNoUpgradeWhileATakeIsInDoubt(t *testing.T) {
	cfg := defaultConfig()
	cfg.Mode, cfg.Members = arbiter.ModeLease, members([]string{"n2"}, nil)
	w, err := newWorld(cfg)
	if err != nil {
		t.Fatal(err)
	}
	w.trace = func(text string) {
		if text == "ask the witness: take VI_1, token 1" {
			w.after(time.Millisecond/2, func() { _, err = w.node.Keep(w.now) })
		}
	}
	w.step(Start{})
	if w.run(testStart.Add(5 * time.Second)); err == nil {
		t.Error("the program may leave")
	}
}

// The witness falls silent during a take, and the node holds by its peer's vote. It may not vote while that take is in doubt, so the peer
// could not take a claim that it hands over.
func TestNoHandoverWhileATakeIsInDoubt(t *testing.T) {
	for name, handover := range map[string]Event{
		"by an operator": Handover{Claim: "VI_1"},
		"by preemption":  PeerAsked{Request: arbiter.Request{ID: 1, Kind: arbiter.RequestHandover, From: "n2", To: "n1", Claim: "VI_1", Priority: 254}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := defaultConfig()
			cfg.Mode, cfg.Members = arbiter.ModeLease, members([]string{"n2"}, nil)
			w, err := newWorld(cfg)
			if err != nil {
				t.Fatal(err)
			}
			w.trace = func(text string) { w.up = w.up && !strings.HasPrefix(text, "ask the witness: take") }
			w.step(Start{})
			w.peers["n2"].claim("VI_1")
			w.say(w.peers["n2"])
			w.run(testStart.Add(20 * time.Second))
			c := w.node.claims["VI_1"]
			if !c.is(Held) || !c.permission.Doubtful() {
				t.Fatalf("the claim is %v, in doubt: %t", c.phase.is(), c.permission.Doubtful())
			}
			if w.step(handover); !c.is(Held) {
				t.Errorf("the claim is %v", c.phase.is())
			}
		})
	}
}

// The slowest node gets another timing, so the witness has to be watched for another time. The claims of that round were chosen before
// the node knew.
func TestAnotherSlowestTimingEndsRest(t *testing.T) {
	w := newSteady(t, 1, false)
	c, o := w.node.claims["VI_0000"], w.store.observe()
	if w.step(WitnessSeen{o}); !rests(w.now, c) {
		t.Fatal("the claim is not at rest while nothing happens")
	}
	slowest := o.Nodes["n2"]
	slowest.Version, slowest.Record.HoldMS = o.Revision+1, 10*slowest.Record.HoldMS
	o.Revision, o.Nodes = o.Revision+1, maps.Clone(o.Nodes)
	o.Nodes["n2"], c.verdict.Why = slowest, "not settled"
	now := w.now.Add(time.Millisecond)
	if w.node.Step(now, WitnessSeen{o}); rests(now, c) && c.verdict.Why == "not settled" {
		t.Error("the claim goes on resting")
	}
}

// forgetful returns a holder whose witness has just been restarted, and so may have lost the record of the holding before.
func forgetful(t *testing.T) (*world, *claim) {
	t.Helper()
	w := newSteady(t, 1, true)
	o := w.store.observe()
	for o.Term = 100; o.Term < 102; o.Term++ {
		w.node.Step(w.now, WitnessSeen{o})
	}
	c := w.node.claims["VI_0000"]
	c.permission.Settled()
	return w, c
}

// Tokens may repeat after the witness has lost them. So an old release with the token before says nothing of the last holder's services.
func TestOldReleaseDoesNotEndTheWaitForServices(t *testing.T) {
	w, c := forgetful(t)
	c.token, c.services.from, c.services.waiting = 5, w.now.Add(time.Minute), w.now
	for age, starts := range map[time.Duration]bool{time.Millisecond: true, time.Minute: false} {
		c.services.release = offer{at: w.now.Add(-age), from: "n2", token: 4}
		if got := c.at(w.now).guardsMayStart(); got != starts {
			t.Errorf("%v after the release the services may start: %t", age, got)
		}
	}
}

// Another node has bid for the claim since it was offered, and may have started its services.
func TestOfferDoesNotCountAfterAHigherBid(t *testing.T) {
	for _, bid := range []bool{false, true} {
		w, c := forgetful(t)
		if bid {
			w.node.Step(w.now, PeerAnswered{Answer: arbiter.Answer{From: "n2", Claim: c.cfg.Name, Token: 9}})
		}
		c.cfg.Guarded, c.offer = true, offer{at: w.now, from: "n2", token: c.permission.Known()}
		if c.services.awaitFormer(w.now); c.services.waiting.Equal(w.now) != bid {
			t.Errorf("another bid: %t, and the services wait: %t", bid, !bid)
		}
	}
}

// A start of services carries the end of the permission, so that a daemon that was held up does not begin it later. The others are
// told to wait for a stop that begins late, too.
func TestServicesKnowTheirTimes(t *testing.T) {
	w := newSteady(t, 1, true)
	c := w.node.claims["VI_0000"]
	c.cfg.Guarded = true
	actions := w.node.Step(w.now, Reconfigure{Claims: []ClaimConfig{c.cfg}, Members: w.cfg.Members, Timing: w.cfg.Timing})
	if !slices.ContainsFunc(actions, func(a Action) bool { start, is := a.(StartGuards); return is && start.Until.Equal(c.armed) }) {
		t.Errorf("no start is limited to the permission: %v", actions)
	}
	next := c.cfg
	next.GuardLimit, next.GuardLate = time.Minute, time.Second
	w.node.Step(w.now, Reconfigure{Claims: []ClaimConfig{next}, Members: w.cfg.Members, Timing: w.cfg.Timing})
	if got := c.permission.GuardLimit(); got != witness.WaitFor(time.Minute+time.Second, 0) {
		t.Errorf("the services are said to stop within %v", got)
	}
}
