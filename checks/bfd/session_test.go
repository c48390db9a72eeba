package bfd

import (
	"testing"
	"time"
)

// pair is two sessions and the path between them, in virtual time.
type pair struct {
	t        *testing.T
	now      time.Time
	ends     [2]*Session
	cut      [2]bool // packets from this side are lost
	underway []flying
	changes  [2][]Changed
	sent     [2][]sent
}

type flying struct {
	at time.Time
	to int
	p  Packet
}

type sent struct {
	at time.Time
	p  Packet
}

// delay is the transit time of a packet.
const delay = 2 * time.Millisecond

// usual is the default configuration of the tests: 100 ms and 3 packets.
var usual = Config{Discriminator: 1, MinTx: 100 * time.Millisecond, MinRx: 100 * time.Millisecond, IdleTx: time.Second, Multiplier: 3}

func newPair(t *testing.T, a, b Config) *pair {
	t.Helper()
	p := &pair{t: t, now: time.Unix(1000, 0)}
	a.Discriminator, b.Discriminator = 1, 2
	for i, cfg := range []Config{a, b} {
		s, err := New(cfg, p.now)
		if err != nil {
			t.Fatal(err)
		}
		p.ends[i] = s
	}
	return p
}

func (p *pair) step(i int, ev Event) {
	for _, a := range p.ends[i].Step(p.now, ev) {
		switch a := a.(type) {
		case Changed:
			p.changes[i] = append(p.changes[i], a)
		case Send:
			p.sent[i] = append(p.sent[i], sent{p.now, a.Packet})
			if got, err := Parse(a.Packet.Marshal()); err != nil || got != a.Packet {
				p.t.Fatalf("a packet that nobody would take: %+v, %v", a.Packet, err)
			}
			if !p.cut[i] {
				p.underway = append(p.underway, flying{p.now.Add(delay), 1 - i, a.Packet})
			}
		}
	}
}

// run lets time pass until the condition is true, but no longer than limit. It returns how long that took.
func (p *pair) run(limit time.Duration, until func() bool) time.Duration {
	p.t.Helper()
	begin := p.now
	for !until() {
		next, end := begin.Add(limit), begin.Add(limit)
		for _, s := range p.ends {
			if at := s.Deadline(); !at.IsZero() && at.Before(next) {
				next = at
			}
		}
		if len(p.underway) > 0 && !p.underway[0].at.After(next) {
			f := p.underway[0]
			p.underway, p.now = p.underway[1:], f.at
			p.step(f.to, Heard{f.p})
			continue
		}
		if !next.Before(end) {
			p.now = end
			return limit
		}
		p.now = next
		for i := range p.ends {
			p.step(i, Tick{})
		}
	}
	return p.now.Sub(begin)
}

func (p *pair) states() [2]State { return [2]State{p.ends[0].state, p.ends[1].state} }

func (p *pair) are(a, b State) func() bool {
	return func() bool { return p.states() == [2]State{a, b} }
}

func never() bool { return false }

// TestComesUp: two neighbours come up after an exchange of four packets, and then send as often as both want
// (RFC 5880 sections 6.2, 6.8.3 and 6.8.7).
func TestComesUp(t *testing.T) {
	slow := usual
	slow.MinRx = 300 * time.Millisecond
	p := newPair(t, usual, slow)
	if took := p.run(5*time.Second, p.are(Up, Up)); took > 4*delay {
		t.Errorf("%v after %v", p.states(), took)
	}
	p.run(time.Second, never) // polls are answered
	p.sent = [2][]sent{}
	p.run(10*time.Second, never)
	for i, want := range []time.Duration{300 * time.Millisecond, 100 * time.Millisecond} {
		for j := 1; j < len(p.sent[i]); j++ {
			if gap := p.sent[i][j].at.Sub(p.sent[i][j-1].at); gap > want || gap < want*3/4 || p.sent[i][j].p.Poll {
				t.Fatalf("end %d sends %+v after %v, want %v less up to a quarter", i, p.sent[i][j].p, gap, want)
			}
		}
	}
	if p.states() != [2]State{Up, Up} {
		t.Errorf("%v", p.states())
	}
}

// TestCut: if a path carries nothing, or works in one direction only, both sides notice it within the detection
// time of one side plus a packet (RFC 5880 section 6.8.4). The session comes back with the path.
func TestCut(t *testing.T) {
	for _, cut := range [][2]bool{{true, true}, {true, false}, {false, true}} {
		p := newPair(t, usual, usual)
		p.run(10*time.Second, func() bool { return len(p.sent[0]) > 50 })
		p.cut, p.changes = cut, [2][]Changed{}
		took := p.run(5*time.Second, func() bool { return len(p.changes[0]) > 0 && len(p.changes[1]) > 0 })
		if least, most := 200*time.Millisecond, 300*time.Millisecond+2*delay; took < least || took > most {
			t.Errorf("cut %v: noticed after %v: %v", cut, took, p.changes)
		}
		for i, changes := range p.changes {
			want := Changed{Down, Expired}
			if !cut[1-i] {
				want.Diag = Signaled // it still hears, and the other side reports the failure
			}
			if len(changes) == 0 || changes[0] != want {
				t.Errorf("cut %v: end %d: %v, want %v first", cut, i, changes, want)
			}
		}
		p.run(10*time.Second, never)
		p.sent = [2][]sent{}
		p.run(10*time.Second, never)
		unasked := 0
		for _, s := range p.sent[0] {
			if !s.p.Final {
				unasked++
			}
		}
		if unasked > 14 {
			t.Errorf("cut %v: %d packets in 10 s while it is not up (RFC 5880 section 6.8.3)", cut, unasked)
		}
		p.cut = [2]bool{}
		if took := p.run(5*time.Second, p.are(Up, Up)); took > time.Second+4*delay {
			t.Errorf("%v, %v after the path is whole", p.states(), took)
		}
	}
}

// TestStop: a side that ends the session says so, and the other side is Down at once (RFC 5880 section 6.8.16).
func TestStop(t *testing.T) {
	p := newPair(t, usual, usual)
	p.run(5*time.Second, p.are(Up, Up))
	p.step(0, Stop{})
	if took := p.run(5*time.Second, p.are(AdminDown, Down)); took > delay {
		t.Errorf("%v after %v", p.states(), took)
	}
	sent := len(p.sent[0])
	p.run(5*time.Second, never)
	if len(p.sent[0]) != sent {
		t.Error("it goes on to speak")
	}
}

// TestPassive: a passive side sends nothing until it receives a packet, so two passive sides never start (RFC
// 5880 section 6.1).
func TestPassive(t *testing.T) {
	quiet := usual
	quiet.Passive = true
	p := newPair(t, quiet, quiet)
	p.run(10*time.Second, never)
	if n := len(p.sent[0]) + len(p.sent[1]); n > 0 {
		t.Errorf("%d packets", n)
	}
	p = newPair(t, quiet, usual)
	if took := p.run(5*time.Second, p.are(Up, Up)); took > time.Second {
		t.Errorf("%v after %v", p.states(), took)
	}
}

// TestRestart: a neighbour that restarts with another discriminator is Down at first, and comes up again.
func TestRestart(t *testing.T) {
	p := newPair(t, usual, usual)
	p.run(5*time.Second, p.are(Up, Up))
	p.changes = [2][]Changed{}
	fresh := usual
	fresh.Discriminator = 77
	var err error
	if p.ends[1], err = New(fresh, p.now); err != nil {
		t.Fatal(err)
	}
	if took := p.run(5*time.Second, func() bool { return len(p.changes[0]) > 1 && p.are(Up, Up)() }); took > time.Second+6*delay {
		t.Errorf("%v after %v", p.states(), took)
	}
	if p.changes[0][0] != (Changed{Down, Signaled}) {
		t.Errorf("%v", p.changes[0])
	}
}

// FuzzSession: whatever arrives and whenever, a session is Up only while the neighbour is heard, and it sends
// valid packets. It always has a deadline, unless it has ended or is passive and has heard nothing.
func FuzzSession(f *testing.F) {
	f.Add([]byte{1, 2, 3, 0x40, 9, 9, 0x80, 200, 0xc0, 0, 255}, false)
	f.Fuzz(func(t *testing.T, script []byte, passive bool) {
		now := time.Unix(1000, 0)
		cfg := usual
		cfg.Passive = passive
		s, err := New(cfg, now)
		if err != nil {
			t.Fatal(err)
		}
		for len(script) >= 4 {
			do := script[:4]
			script = script[4:]
			now = now.Add(time.Duration(do[0]) * 3 * time.Millisecond)
			var ev Event = Tick{}
			if do[1]&1 == 0 {
				ev = Heard{Packet{
					State: State(do[1] >> 6), Poll: do[1]&2 != 0, Final: do[1]&4 != 0, Demand: do[1]&8 != 0, Mine: 5, Yours: 1,
					Multiplier: 1 + do[2]&7, MinTx: time.Duration(do[2]) * time.Millisecond, MinRx: time.Duration(do[3]) * time.Millisecond,
				}}
			}
			for _, a := range s.Step(now, ev) {
				if send, ok := a.(Send); ok {
					if got, err := Parse(send.Packet.Marshal()); err != nil || got != send.Packet {
						t.Fatalf("%+v: %v", send.Packet, err)
					}
				}
			}
			_, heard := ev.(Heard)
			switch at := s.Deadline(); {
			case s.state == Up && !s.hears():
				t.Fatal("up, and the neighbour is not heard")
			case at.IsZero() && !passive:
				t.Fatalf("%v, and it waits for nothing: %+v", s.state, s)
			case !heard && !at.IsZero() && at.Before(now):
				t.Fatalf("asked at %v, and it wants to be asked at %v", now, at)
			}
		}
	})
}
