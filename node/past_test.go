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

// The witness may grant a lease late, with the token of a holding that has already ended. Such a lease must not start a new holding.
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

// A live upgrade has to wait while a take may still succeed at the witness. The new program would not know of that take, and could vote
// for another node.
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

// The witness becomes unreachable during a take, and the node holds by its peer's vote. The node may not vote while the outcome of that
// take is unknown. So it must not hand the claim over, because the peer would get no permission.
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

// The slowest node changes its timing, which changes how long this node has to watch the witness. The claims of the current step were
// chosen before that was known, so the skipped claims have to be evaluated again.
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

// Tokens may repeat after the witness has lost its data. So an old release with the preceding token does not prove that the last
// holder's services have stopped.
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

// Another node has asked for the claim since it was offered to this one, and may have started its services. So the offer does not end
// the wait.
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

// The order to start services carries the end of the permission, so that a delayed daemon does not start them afterwards. The other
// nodes are also told to allow for a stop that begins late.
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
