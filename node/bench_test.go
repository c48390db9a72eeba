package node

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/vrrp"
)

// BenchmarkEvents has a node with many claims receive and send adverts. The cost of one advert must not depend on the
// number of claims.
func BenchmarkEvents(b *testing.B) {
	for _, claims := range []int{1, 250, 1000, 4000} {
		b.Run(fmt.Sprintf("hear/claims=%d", claims), func(b *testing.B) {
			m := newMany(b, claims)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				cfg := m.cfg.Claims[i%claims].Instances[0].VRRP
				m.now = m.now.Add(time.Microsecond)
				m.node.Step(m.now, Advert{Instance: cfg.Name, Source: netip.MustParseAddr("10.0.0.12"), Packet: vrrp.Packet{
					Version: cfg.Version, VRID: cfg.VRID, Priority: 200, AdvertInterval: cfg.AdvertInterval, Addresses: cfg.Addresses,
				}})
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
	sent int // adverts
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
	m := &many{cfg: c.Config, node: n, now: testStart}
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
	for _, a := range m.node.Step(m.now, ev) {
		switch a := a.(type) {
		case SendAdvert:
			m.sent++
		case AddAddresses:
			m.do(AddressesDone{Claim: a.Claim, On: true})
		default:
		}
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
	const claims, window = 300, 100 * time.Millisecond
	w := newSteady(t, claims, false)
	p := w.peers["n2"]
	for i := range p.report.Claims {
		p.report.Claims[i].Priority = 50
	}
	w.advertise(p, 50)
	asked, most := map[string]bool{}, 0
	for end := w.now.Add(10 * time.Second); w.now.Before(end); {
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
	if len(asked) != claims || most > 30 || w.problem != "" {
		t.Errorf("%d of %d claims were asked for, and up to %d in %v; want all, and at most 30. %s", len(asked), claims, most, window, w.problem)
	}
}
