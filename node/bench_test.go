package node

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/pacing"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// BenchmarkEvents has a node with many claims receive and send adverts. The cost of one advert must not depend on the
// number of claims.
func BenchmarkEvents(b *testing.B) {
	for _, claims := range []int{1, 250, 1000, 4000} {
		b.Run(fmt.Sprintf("hear/claims=%d", claims), func(b *testing.B) {
			m := newMany(b, claims)
			adverts := m.adverts()
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				m.do(adverts[i%claims])
			}
		})
		b.Run(fmt.Sprintf("send/claims=%d", claims), func(b *testing.B) {
			m := newMany(b, claims)
			for m.sent < 2*claims { // until all are held
				m.tick()
			}
			b.ReportAllocs()
			for counted := m.sent; b.Loop(); counted++ {
				for m.sent <= counted { // many are due at the same instant
					m.tick()
				}
			}
		})
	}
}

// BenchmarkSecond has a node in mode lease go on for a second in which nothing changes, as the holder of all claims and as a
// backup. It prints how long the node itself took for that second.
func BenchmarkSecond(b *testing.B) {
	for _, holds := range []bool{true, false} {
		for _, claims := range []int{1, 1020} {
			b.Run(fmt.Sprintf("holds=%t/claims=%d", holds, claims), func(b *testing.B) {
				w := newSteady(b, claims, holds)
				w.spent, w.turn = 0, time.Duration(claims)*20*time.Microsecond
				for b.Loop() {
					w.run(w.now.Add(time.Second))
				}
				if w.problem != "" {
					b.Fatal(w.problem)
				}
				b.ReportMetric(float64(w.spent.Microseconds())/float64(b.N), "us/s")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// A change that comes right after a report waits for a moment. If nothing is left of it then, the node must not ask for that
// instant again and again.
func TestManyClaimsDoNotSpin(t *testing.T) {
	for _, holds := range []bool{true, false} {
		w := newSteady(t, 2*fewClaims, holds)
		w.run(w.now.Add(5 * time.Second))
		if w.problem != "" {
			t.Errorf("holds=%t: %s", holds, w.problem)
		}
	}
}

// newSteady returns the world of a node in mode lease that holds all claims, or that hears a peer which does.
func newSteady(tb testing.TB, claims int, holds bool) *world {
	tb.Helper()
	cfg := defaultConfig()
	cfg.Mode, cfg.Members, cfg.Claims, cfg.Pause = arbiter.ModeLease, members([]string{"n2"}, nil), nil, 500*time.Microsecond
	for i := range claims {
		in := testInstance(fmt.Sprintf("VI_%04d", i), 51)
		in.VRRP.Addresses = []netip.Addr{netip.AddrFrom4([4]byte{10, 1, byte(i / 250), byte(1 + i%250)})}
		cfg.Claims = append(cfg.Claims, ClaimConfig{Name: in.VRRP.Name, Instances: []InstanceConfig{in}})
	}
	w, err := newWorld(cfg)
	if err != nil {
		tb.Fatal(err)
	}
	p := w.peers["n2"]
	for _, c := range cfg.Claims {
		cr := p.claim(c.Name)
		if cr.Holds = !holds; cr.Holds {
			cr.State, cr.Priority = vrrp.StateMaster.String(), 200
			p.lease.Take(c.Name, 0)
		}
	}
	p.leasing = true
	w.serve(p)
	w.say(p)
	if !holds {
		w.run(w.now.Add(10 * time.Second))
		w.advertise(p, 200)
	}
	w.step(Start{})
	w.run(w.now.Add(20 * time.Second))
	for _, c := range w.node.inOrder() {
		if c.is(Held) != holds {
			tb.Fatalf("%s is %v: %+v %s", c.cfg.Name, c.phase.is(), c.verdict, w.problem)
		}
	}
	return w
}

// many is a node with many claims, on a host where every effect succeeds.
type many struct {
	cfg  Config
	node *Node
	now  time.Time
	sent int              // adverts
	done map[string]Event // the result of AddAddresses, by claim
}

func newMany(tb testing.TB, claims int) *many {
	tb.Helper()
	c := defaultConfig()
	c.Claims = nil
	for i := range claims {
		name := fmt.Sprintf("VI_%04d", i)
		c.Claims = append(c.Claims, ClaimConfig{Name: name, Instances: []InstanceConfig{testInstance(name, 51)}})
	}
	n, err := New(c.Config, c.Restored)
	if err != nil {
		tb.Fatal(err)
	}
	m := &many{cfg: c.Config, node: n, now: testStart, done: map[string]Event{}}
	m.do(Start{})
	return m
}

// tick moves on to the node's next deadline.
func (m *many) tick() {
	m.now = m.node.Deadline()
	m.do(Tick{})
}

// do gives the node an event, and at once the successful results of all actions that follow.
func (m *many) do(ev Event) {
	m.now = m.now.Add(time.Microsecond)
	actions := m.node.Step(m.now, ev)
	for _, a := range actions {
		switch a := a.(type) {
		case SendAdvert:
			m.sent++
		case AddAddresses:
			if m.done[a.Claim] == nil {
				m.done[a.Claim] = AddressesExtended{a.Claim}
			}
			m.do(m.done[a.Claim])
		default:
		}
	}
	Recycle(m.node, actions)
}

// adverts returns an advert of a higher priority for each claim.
func (m *many) adverts() (all []Event) {
	for _, c := range m.cfg.Claims {
		cfg := c.Instances[0].VRRP
		all = append(all, Advert{Instance: cfg.Name, Source: netip.MustParseAddr("10.0.0.12"), Packet: vrrp.Packet{
			Version: cfg.Version, VRID: cfg.VRID, Priority: 200, AdvertInterval: cfg.AdvertInterval, Addresses: cfg.Addresses,
		}})
	}
	return all
}

// In mode vrrp neither adverts nor the lifetimes of addresses keep the garbage collector busy.
func TestManyAdvertsAllocateNothing(t *testing.T) {
	const claims = 100
	backup, master := newMany(t, claims), newMany(t, claims)
	for master.sent < 10*claims { // until the last gratuitous ARP
		master.tick()
	}
	adverts := backup.adverts()
	for what, round := range map[string]func(){
		"received": func() {
			for _, a := range adverts {
				backup.do(a)
			}
		},
		"sent": func() {
			for until := master.sent + claims; master.sent < until; {
				master.tick()
			}
		},
	} {
		round()
		if n := testing.AllocsPerRun(5, round); n > 0 {
			t.Errorf("%v allocations for %d adverts that are %s", n, claims, what)
		}
	}
}

// An upgrade does not change since when a claim is said to be held.
func TestHoldingOutlastsItsProgram(t *testing.T) {
	m := newMany(t, 1)
	for m.sent < 10 {
		m.tick()
	}
	want := m.node.Snapshot(m.now).Claims[0].SinceMS
	holders := map[string]status.Event{}
	for _, e := range m.node.Events(m.now) {
		if e.What == status.Holds {
			holders[e.Claim] = e
		}
	}
	kept, err := m.node.Keep(m.now)
	if err == nil {
		m.node, err = New(m.cfg, Restored{Kept: kept, Holders: holders})
	}
	if err != nil {
		t.Fatal(err)
	}
	m.do(Start{})
	if c := m.node.Snapshot(m.now).Claims[0]; want < 8000 || c.SinceMS != want || c.HolderMS != want {
		t.Errorf("held for %d ms and %d ms, before for %d ms", c.SinceMS, c.HolderMS, want)
	}
}

// Extending all addresses may take longer than the interval at which that is due. Even then a Step and its results
// must come to an end, or the node could do nothing else.
func TestSlowHostHoldsNothingUp(t *testing.T) {
	m := newMany(t, 100)
	for range 20 {
		m.now = m.node.Deadline()
		results := []Event{Tick{}}
		for steps := 0; len(results) > 0; steps++ {
			if steps > 1000 {
				t.Fatalf("after %d steps the node still wants more", steps)
			}
			ev := results[0]
			results = results[1:]
			for _, a := range m.node.Step(m.now, ev) {
				if add, ok := a.(AddAddresses); ok {
					m.now = m.now.Add(20 * time.Millisecond)
					results = append(results, AddressesDone{Claim: add.Claim, On: true})
				}
			}
		}
	}
}

// A node that returns with a higher priority asks for a few of many claims at a time: all at once would keep the holder from
// renewing. This holder never lets go, and yet each claim has its turn.
func TestManyHandoversTakeTurns(t *testing.T) {
	t.Run("it refuses", func(t *testing.T) { handoversTakeTurns(t, true, 20*time.Second) })
	t.Run("it agrees", func(t *testing.T) { handoversTakeTurns(t, false, 13*pacing.SlotTimeout) })
}

func handoversTakeTurns(t *testing.T, refuses bool, within time.Duration) {
	t.Helper()
	const claims, window = 100, 100 * time.Millisecond
	w := newSteady(t, claims, false)
	p := w.peers["n2"]
	p.keeps = refuses
	for i := range p.report.Claims {
		p.report.Claims[i].Priority = 50
	}
	w.advertise(p, 50)
	asked, most := map[string]bool{}, 0
	for end := w.now.Add(within); w.now.Before(end); {
		from := w.now
		w.run(from.Add(window))
		count := 0
		for _, c := range w.node.inOrder() {
			if c.request.at.After(from) && !c.request.proven.IsZero() {
				asked[c.cfg.Name] = true
				count++
			}
		}
		most = max(most, count)
	}
	if len(asked) != claims || most > pacing.Smallest || w.problem != "" {
		t.Errorf("%d of %d claims were asked for, and up to %d in %v; want all, a window at a time. %s",
			len(asked), claims, most, window, w.problem)
	}
}

// A successor would add an address that the claim is held without.
func TestNoUpgradeWhileAnAddressIsLeftOut(t *testing.T) {
	m := newMany(t, 1)
	for m.sent < 10 {
		m.tick()
	}
	m.node.inOrder()[0].sharing.without = []string{"10.0.0.101"}
	if _, err := m.node.Keep(m.now); err == nil || !strings.Contains(err.Error(), "holds VI_0000, but without 10.0.0.101") {
		t.Errorf("got %v", err)
	}
}
