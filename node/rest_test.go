package node

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// advertOf returns the event of an advert of n2 for the first claim.
func (w *world) advertOf(priority uint8) Event {
	in := w.cfg.Claims[0].Instances[0].VRRP
	return Advert{Instance: in.Name, Source: w.peers["n2"].addr, Packet: vrrp.Packet{
		Version: in.Version, VRID: in.VRID, Priority: priority, AdvertInterval: in.AdvertInterval, Addresses: in.Addresses,
	}}
}

// While one node holds a claim and the others hear that, ordinary news has no consequences. Anything else has.
func TestWhatEndsRest(t *testing.T) {
	for _, c := range []struct {
		name string
		news func(w *world, p *peerSim)
		ends bool
	}{
		{"nothing", func(*world, *peerSim) {}, false},
		{"an advert like the last one", func(w *world, _ *peerSim) { w.step(w.advertOf(200)) }, false},
		{"a report like the last one", func(w *world, p *peerSim) { w.tell(p) }, false},
		{"an advert of another priority", func(w *world, _ *peerSim) { w.step(w.advertOf(210)) }, true},
		{"the holder lets go", func(w *world, _ *peerSim) { w.step(w.advertOf(0)) }, true},
		{"a report without the claim", func(w *world, p *peerSim) { p.report.Claims = nil; w.tell(p) }, true},
		{"a report that nobody holds it", func(w *world, p *peerSim) { p.claim("VI_0000").Holds = false; w.tell(p) }, true},
		{"a report that the holder stops", func(w *world, p *peerSim) { p.report.Leaving = true; w.tell(p) }, true},
		{"a member is unreachable", func(w *world, _ *peerSim) { w.step(PeerAlive{Name: "n2"}) }, true},
		{"the disk is full", func(w *world, _ *peerSim) { w.step(StoreTried{errors.New("no space left")}) }, true},
		{"the reports stop", func(w *world, p *peerSim) { p.reports = false; w.run(w.now.Add(2 * time.Second)) }, true},
		{"the witness is silent", func(w *world, _ *peerSim) { w.up = false; w.run(w.now.Add(2 * time.Second)) }, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newSteady(t, 1, false)
			claim := w.node.claims["VI_0000"]
			w.step(WitnessSeen{w.store.observe()}) // ordinary news, after which the claim is at rest
			claim.verdict.Why = "not settled"
			if !rests(w.now, claim) {
				t.Fatal("the claim is not at rest while nothing happens")
			}
			c.news(w, w.peers["n2"])
			w.run(w.now.Add(2 * time.Millisecond))
			if ended := claim.verdict.Why != "not settled"; ended != c.ends {
				t.Errorf("the claim was settled: %t, want %t", ended, c.ends)
			}
		})
	}
}

// The daemon stalls until its peer's last report is too old. The first event afterwards is the result of an earlier action, which
// begins no round. The Tick that follows still has to notice that the peer has fallen silent.
func TestRoundThatIsOverdueIsNotLost(t *testing.T) {
	w := newSteady(t, 1, false)
	w.step(WitnessSeen{w.store.observe()})
	w.run(w.now.Add(2 * time.Millisecond))
	around := &w.node.agenda.around
	isHeard := func(member presence) bool { return member.heard }
	if !slices.ContainsFunc(around.members, isHeard) {
		t.Fatal("the peer is not heard before the stall")
	}
	awake := w.node.peers.by["n2"].seen.Add(w.node.keeper.Fresh() + time.Millisecond)
	w.node.Step(awake, FencingWritten{})
	w.node.Step(awake, Tick{})
	if slices.ContainsFunc(around.members, isHeard) {
		t.Error("the resting claims still assume that the peer is heard")
	}
}

// A report becomes too old at an instant at which nothing is due. The next event has to notice that, even if it says nothing new.
func TestOrdinaryNewsNoticesAnAgedReport(t *testing.T) {
	w := newSteady(t, 1, false)
	w.step(WitnessSeen{w.store.observe()})
	w.run(w.now.Add(2 * time.Millisecond))
	w.node.peers.by["n2"].seen = w.now.Add(-w.node.keeper.Fresh() - time.Millisecond)
	w.node.Step(w.now, w.advertOf(200))
	a := &w.node.agenda
	if !a.owes && slices.ContainsFunc(a.around.members, func(member presence) bool { return member.heard }) {
		t.Error("the resting claims still assume that the peer is heard, and no round is due")
	}
}

// A thousand adverts a second must not keep the garbage collector busy.
func TestAdvertsAllocateNothing(t *testing.T) {
	w := newSteady(t, 1, false)
	w.step(WitnessSeen{w.store.observe()})
	advert := w.advertOf(200)
	if n := testing.AllocsPerRun(100, func() { w.node.Step(w.now, advert) }); n > 0 {
		t.Errorf("an advert that says nothing new makes %v allocations", n)
	}
}

// A holder's gate is armed with each renewal, although the claim rests.
func TestRestingHolderProlongs(t *testing.T) {
	w := newSteady(t, 3, true)
	until := map[string]time.Time{}
	for range 20 {
		w.run(w.now.Add(w.cfg.Timing.Renew + 10*time.Millisecond))
		for name, c := range w.node.claims {
			if !c.armed.After(until[name]) || !c.armed.Equal(c.verdict.Until) || c.verdict.Do != arbiter.Hold {
				t.Fatalf("at %.3f the gate of %s is armed until %.3f, and was until %.3f", seconds(w.now), name, seconds(c.armed), seconds(until[name]))
			}
			until[name] = c.armed
		}
	}
}

// A holder that has once asked its peers, as after a take-over by the next program, comes to rest again.
func TestHolderRestsAfterAQuestion(t *testing.T) {
	w := newSteady(t, 1, true)
	w.step(w.advertOf(250))
	c := w.node.claims["VI_0000"]
	if c.asking.since.IsZero() {
		t.Fatal("an advert of a higher priority is no reason to ask")
	}
	w.run(w.now.Add(10 * time.Second))
	if !c.is(Held) || !rests(w.now, c) {
		t.Errorf("the claim is %v, and rests: %t", c.phase.is(), rests(w.now, c))
	}
}

// A resting holder's addresses do not expire, and it lets go when the renewals end, although nothing else happens.
func TestRestingHolderKeepsItsTimes(t *testing.T) {
	w := newSteady(t, 1, true)
	c := w.node.claims["VI_0000"]
	for range 50 {
		w.run(w.now.Add(130 * time.Millisecond))
		if left := c.extend.Sub(w.now); left <= 0 || left > extendEvery {
			t.Fatalf("at %.3f the next extension is due in %v", seconds(w.now), left)
		}
	}
	until := c.armed
	w.node.Step(until.Add(-time.Nanosecond), Tick{})
	if due := w.node.Deadline(); due.After(until) {
		t.Errorf("the permission ends at %.3f, and the node is due at %.3f", seconds(until), seconds(due))
	}
	if w.node.Step(until, Tick{}); c.is(Held) {
		t.Error("the claim is held after the end of its permission")
	}
}

// A standby does not settle a claim as long as its holder renews. When the holder dies, it still takes the claim at the end of the lease.
func TestRestingStandbyFollowsTheLease(t *testing.T) {
	w := newSteady(t, 1, false)
	c, p := w.node.claims["VI_0000"], w.peers["n2"]
	c.verdict.Why = "not settled"
	if w.run(w.now.Add(time.Minute)); c.verdict.Why != "not settled" {
		t.Errorf("the claim was settled while nothing happened: %s", c.verdict.Why)
	}
	p.leasing, p.reports, p.priority = false, false, 0
	w.run(w.now.Add(10 * time.Millisecond)) // a renewal may be on its way
	free := c.permission.Record(w.now).Free
	if w.run(free.Add(-time.Millisecond)); !c.is(Idle) {
		t.Errorf("the claim is %v before the lease has expired", c.phase.is())
	}
	if w.run(free.Add(50 * time.Millisecond)); !c.is(Held) {
		t.Errorf("the claim is %v after the lease has expired: %s", c.phase.is(), c.verdict.Why)
	}
}

// After a long rest, the history does not count that time as an outage.
func TestRestIsNoGap(t *testing.T) {
	w := newSteady(t, 1, false)
	p := w.peers["n2"]
	w.run(w.now.Add(time.Minute))
	w.node.Events(w.now)
	p.leasing, p.priority = false, 0 // its worker was replaced, and has found nothing to release
	p.report.Claims = nil
	w.run(w.now.Add(10 * time.Second))
	events := w.node.Events(w.now)
	i := slices.IndexFunc(events, func(e status.Event) bool { return e.What == status.Holds })
	if i < 0 || events[i].GapMS > 2*w.cfg.Timing.Wait.Milliseconds() {
		t.Errorf("want a take after a gap of some seconds, got %+v", events)
	}
}

// A node reports together with a peer whose report comes shortly before its own is due. A peer that reports all the time cannot make it
// report more than twice as often, and without a peer it keeps its pace.
func TestReportsFallIn(t *testing.T) {
	w := newSteady(t, 1, true)
	p, r := w.peers["n2"], &w.node.reports
	p.reports, w.node.cfg.Together = false, true
	w.run(r.next.Add(reportEvery - 30*time.Millisecond))
	before := r.seq
	if w.tell(p); r.seq != before+1 {
		t.Errorf("%d reports follow that of the peer, want 1", r.seq-before)
	}
	for every, want := range map[time.Duration]uint64{10 * time.Millisecond: 8, 4 * reportEvery: 4} {
		before = r.seq
		for range 4 * reportEvery / every {
			w.run(w.now.Add(every))
			w.tell(p)
		}
		if got := r.seq - before; got != want {
			t.Errorf("with a report of the peer each %v: %d reports in four intervals, want %d", every, got, want)
		}
	}
}

// Without the witness a claim is settled to ask for votes and to arm its gate, and for nothing else.
func TestClaimsRestBetweenVotes(t *testing.T) {
	w := newSteady(t, 2*batchFrom, true)
	w.up = false
	w.peers["n2"].promises = "yes"
	w.run(w.now.Add(10 * time.Second))
	first := w.node.inOrder()[0]
	asked := first.armed.Add(-w.cfg.Timing.Hold)
	w.run(asked.Add(w.cfg.Timing.Renew + 50*time.Millisecond))
	for _, c := range w.node.inOrder() {
		c.verdict.Why = "not settled"
	}
	w.run(w.now.Add(w.cfg.Timing.Renew * 3 / 4))
	for _, c := range w.node.inOrder() {
		if !c.is(Held) || c.verdict.Why != "not settled" || !c.armed.Equal(first.armed) {
			t.Fatalf("%s is %v until %.3f, want %.3f: %s", c.cfg.Name, c.phase.is(), seconds(c.armed), seconds(first.armed), c.verdict.Why)
		}
	}
}

func TestProblemsAreFoundEachSecondAndAfterAChange(t *testing.T) {
	w := newSteady(t, 1, true)
	looks := 0
	host := func() []health.Problem {
		looks++
		return nil
	}
	for range 5 * time.Second / reportEvery {
		w.run(w.now.Add(reportEvery))
		Seen(w.node, w.now, host)
		Problems(w.node, w.now, host)
	}
	if looks != 5 {
		t.Errorf("%d looks in 5 s, want 5", looks)
	}
	looks = 0
	w.step(PeerAlive{Name: "n2"})
	Seen(w.node, w.now, host)
	if looks != 1 {
		t.Errorf("%d looks after a change, want 1", looks)
	}
}

// One Step starts the services of one claim and releases another. The report about the release must not say that no service runs.
func TestReportOfAReleaseIsCurrentAboutOtherClaims(t *testing.T) {
	w := newSteady(t, 2, true)
	n := w.node
	changed, released := n.inOrder()[0], n.inOrder()[1]
	changed.said.Holds = false // as if the present Step had changed the claim since its last report
	n.reports.news = true
	n.agenda.turn = n.inOrder()
	n.reports.publishClaim(w.now, released)
	if said, _ := n.reports.last.Claim(changed.cfg.Name); !said.Holds {
		t.Errorf("the report says %+v", said)
	}
}
