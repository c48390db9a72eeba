package bfd

import (
	"testing"
	"time"
)

// steady returns a pair that has been Up for a while, and has forgotten how it got there.
func steady(t *testing.T, a, b Config) *pair {
	t.Helper()
	p := newPair(t, a, b)
	if p.run(10*time.Second, never); !p.are(Up, Up)() {
		t.Fatal(p.states())
	}
	p.changes, p.sent = [2][]Changed{}, [2][]sent{}
	return p
}

func (p *pair) undisturbed() bool { return len(p.changes[0])+len(p.changes[1]) == 0 }

func timed(tx, rx int) Config {
	return Config{MinTx: time.Duration(tx) * time.Millisecond, MinRx: time.Duration(rx) * time.Millisecond, IdleTx: time.Second, Multiplier: 3}
}

// TestRetime: the session stays Up although the first poll is lost, and then both sides go by the new intervals (RFC 5880 section 6.8.3).
func TestRetime(t *testing.T) {
	for name, next := range map[string]Config{"slower": timed(900, 900), "faster": timed(10, 10), "sends slower, hears faster": timed(900, 10)} {
		p := steady(t, usual, timed(10, 10))
		p.cut[0] = true
		p.step(0, Retime{next})
		p.cut[0] = false
		if p.run(10*time.Second, never); !p.undisturbed() || p.ends[0].Polling() || !p.sent[0][0].p.Poll {
			t.Errorf("%s: changes %v, polling %v", name, p.changes, p.ends[0].Polling())
		}
		for end, want := range []time.Duration{next.MinTx, next.MinRx} {
			last := p.sent[end][len(p.sent[end])-2:]
			if gap := last[1].at.Sub(last[0].at); gap > want || gap < want*3/4 {
				t.Errorf("%s: end %d sends after %v, want %v", name, end, gap, want)
			}
		}
		p.cut[1] = true
		if took := p.run(time.Minute, func() bool { return p.states()[0] == Down }); took > 3*next.MinRx+delay {
			t.Errorf("%s: a silent neighbour is noticed after %v", name, took)
		}
	}
}

// TestRetimeTwice: the confirmation of one change does not count for the next one, whose poll is lost.
func TestRetimeTwice(t *testing.T) {
	p := steady(t, usual, timed(10, 10))
	p.step(0, Retime{timed(110, 100)})
	p.cut[0] = true
	p.step(0, Retime{timed(900, 100)})
	p.cut[0] = false
	if p.run(10*time.Second, never); !p.undisturbed() || p.ends[0].Polling() {
		t.Errorf("changes %v, polling %v", p.changes, p.ends[0].Polling())
	}
}

// TestResume: the neighbour waits for a successor that takes 2 s, and then notices a failure as soon as before.
func TestResume(t *testing.T) {
	p := steady(t, usual, usual)
	kept, up := p.ends[0].Keep()
	p.step(0, Retime{usual.Patient()})
	p.cut[0] = true
	p.run(2*time.Second, never)
	next, err := Resume(usual, kept, p.now)
	if err != nil || !up {
		t.Fatal(up, err)
	}
	p.ends[0], p.cut[0] = next, false
	if p.run(10*time.Second, never); !p.undisturbed() || !p.are(Up, Up)() {
		t.Errorf("changes %v, states %v", p.changes, p.states())
	}
	p.cut[0] = true
	if took := p.run(time.Minute, func() bool { return p.states()[1] == Down }); took > 3*usual.MinTx+delay {
		t.Errorf("a failure is noticed after %v", took)
	}
}

// TestResumeWithoutNeighbour: what was kept is no proof that the path still works.
func TestResumeWithoutNeighbour(t *testing.T) {
	p := steady(t, usual, usual)
	kept, _ := p.ends[0].Keep()
	next, err := Resume(usual, kept, p.now)
	if err != nil {
		t.Fatal(err)
	}
	p.ends[0], p.cut[1], p.underway = next, true, nil
	if took := p.run(time.Minute, func() bool { return p.states()[0] == Down }); took != 3*usual.MinRx {
		t.Errorf("Down after %v", took)
	}
}
