package fresh_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/mesh/fresh"
)

func at(ms int) time.Time { return time.UnixMilli(int64(ms)).UTC() }

func TestJudge(t *testing.T) {
	const run, now = 7, 100_000
	for _, row := range []struct {
		name   string
		echo   fresh.Stamp
		proven bool
	}{
		{"nothing known of us", fresh.Stamp{}, false},
		{"said just now", fresh.Stamp{Run: run, At: now}, true},
		{"as old as it may be", fresh.Stamp{Run: run, At: now - 2000}, true},
		{"older", fresh.Stamp{Run: run, At: now - 2001}, false},
		{"another run of ours", fresh.Stamp{Run: run + 1, At: now}, false},
		{"not said yet", fresh.Stamp{Run: run, At: now + 1}, false},
		{"absurd", fresh.Stamp{Run: run, At: 1<<64 - 1}, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			b := fresh.NewBook(run)
			v := b.Judge("lb02", fresh.Proof{Made: fresh.Stamp{Run: 9, At: 5}, Echo: row.echo}, at(now))
			if v.Proven != row.proven || v.News != row.proven || v.Greet == row.proven {
				t.Errorf("verdict %+v, want it proven and news: %v, else greeted", v, row.proven)
			}
			if want := at(int(row.echo.At)); row.proven && !v.Said.Equal(want) {
				t.Errorf("said after %v, want %v", v.Said, want)
			}
			// Learn only from proven messages: otherwise a recorded stamp would make this member echo nonsense.
			if learned := b.Prove("lb02", at(now)).Echo.Run == 9; learned != row.proven {
				t.Errorf("its stamp was learned: %v, want %v", learned, row.proven)
			}
		})
	}
}

func TestAStartTakesOneRoundTrip(t *testing.T) {
	old, young := fresh.NewBook(1), fresh.NewBook(2)
	first := young.Prove("old", at(10))
	if v := old.Judge("young", first, at(90_000)); v.Proven || !v.Greet {
		t.Fatalf("the first word of a run is %+v, want it greeted", v)
	}
	if v := young.Judge("old", old.Greeting(first, at(90_000)), at(11)); !v.Proven || !v.News {
		t.Fatalf("the greeting is %+v, want it proven", v)
	}
	if v := old.Judge("young", young.Prove("old", at(11)), at(90_001)); !v.Proven || !v.News {
		t.Fatalf("the second word is %+v, want it proven", v)
	}
}

func TestRelayed(t *testing.T) {
	relay := fresh.Verdict{Proven: true, Said: at(9000)}
	for _, row := range []struct {
		name  string
		relay fresh.Verdict
		age   uint64
		now   int
		ok    bool
	}{
		{"passed on at once", relay, 0, 9100, true},
		{"both ages together are as old as it may be", relay, 1000, 10_000, true},
		{"and older", relay, 1001, 10_000, false},
		{"an absurd age", relay, 1<<64 - 1, 9000, false},
		{"by who is not proven", fresh.Verdict{}, 0, 9000, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			b := fresh.NewBook(7)
			said, ok := b.Relayed("lb02", fresh.Stamp{Run: 9, At: 5}, row.relay, row.age, at(row.now))
			if ok != row.ok || ok && at(9000).Sub(said) != time.Duration(row.age)*time.Millisecond {
				t.Errorf("said after %v, %v; want %v", said, ok, row.ok)
			}
			if learned := b.Prove("lb02", at(row.now)).Echo.Run == 9; learned != row.ok {
				t.Errorf("its stamp was learned: %v, want %v", learned, row.ok)
			}
		})
	}
}

func TestGreetingsAreFew(t *testing.T) {
	b, greeted := fresh.NewBook(1), 0
	for ms := range 10_000 { // somebody replays a packet each millisecond
		if b.Judge("lb02", fresh.Proof{Echo: fresh.Stamp{Run: 9}}, at(ms)).Greet {
			greeted++
		}
	}
	if greeted < 1000 || greeted > 1020 {
		t.Errorf("%d greetings in 10 s, want one each 10 ms and a few at the start", greeted)
	}
}

// Three members lose, delay and repeat messages, and are restarted and rebooted, while somebody replays
// everything that was ever sent to anybody. Whatever is accepted was sent within Limit to the present run, and
// members that can hear each other soon do.
func TestNothingOldIsEverTaken(t *testing.T) {
	for seed := range uint64(200) {
		w := newWorld(seed)
		for range 3000 {
			w.step(t)
		}
		w.stranger, w.loss = 0, 0
		quiet := w.now
		for w.now.Sub(quiet) < time.Second {
			w.step(t)
		}
		for i, m := range w.members {
			for j := range w.members {
				if i != j && w.now.Sub(m.took[j]) > 500*time.Millisecond {
					t.Errorf("seed %d: a second after all is well %d does not take what %d says", seed, i, j)
				}
			}
		}
	}
}

type world struct {
	*rand.Rand
	now            time.Time // no member knows this clock
	members        [3]*member
	tape           []said
	wires          []said
	loss, stranger float64
	runs           uint64
}

type member struct {
	book *fresh.Book
	run  uint64
	boot time.Time // the zero of its clock
	next time.Time // when it speaks next
	took [3]time.Time
}

// said is a message in transit.
type said struct {
	from, to int
	run      uint64 // of the sender
	at, due  time.Time
	proof    fresh.Proof
}

func newWorld(seed uint64) *world {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 1)), now: at(1_000_000), loss: 0.2, stranger: 0.3}
	for i := range w.members {
		w.restart(i, true)
	}
	return w
}

func (w *world) restart(i int, reboot bool) {
	w.runs++
	m := &member{run: w.runs, next: w.now}
	if old := w.members[i]; old != nil && !reboot {
		m.boot = old.boot
	} else {
		m.boot = w.now.Add(-time.Duration(w.IntN(3000)) * time.Millisecond)
	}
	m.book = fresh.NewBook(m.run)
	w.members[i] = m
}

// clock is what a member's own clock shows.
func (w *world) clock(m *member) time.Time { return at(0).Add(w.now.Sub(m.boot)) }

func (w *world) say(from, to int, proof fresh.Proof) {
	s := said{from: from, to: to, run: w.members[from].run, at: w.now, proof: proof}
	w.tape = append(w.tape, s)
	for w.Float64() >= w.loss {
		s.due = w.now.Add(time.Duration(w.IntN(20)) * time.Millisecond)
		w.wires = append(w.wires, s)
		if w.Float64() > 0.1 {
			break
		}
	}
}

func (w *world) step(t *testing.T) {
	t.Helper()
	w.now = w.now.Add(10 * time.Millisecond)
	if w.loss > 0 && w.IntN(300) == 0 {
		w.restart(w.IntN(3), w.IntN(2) == 0)
	}
	for i, m := range w.members {
		if w.now.Before(m.next) {
			continue
		}
		m.next = w.now.Add(200 * time.Millisecond)
		for j := range w.members {
			if i != j {
				w.say(i, j, m.book.Prove(fmt.Sprint(j), w.clock(m)))
			}
		}
	}
	if w.Float64() < w.stranger {
		s := w.tape[w.IntN(len(w.tape))]
		s.due = w.now
		if w.IntN(4) == 0 {
			s.to = w.IntN(3)
		}
		w.wires = append(w.wires, s)
	}
	var later []said
	arriving := w.wires
	w.wires = nil
	for _, s := range arriving {
		if s.due.After(w.now) {
			later = append(later, s)
		} else if s.from != s.to {
			w.arrive(t, s)
		}
	}
	w.wires = append(w.wires, later...)
}

func (w *world) arrive(t *testing.T, s said) {
	t.Helper()
	m := w.members[s.to]
	v := m.book.Judge(fmt.Sprint(s.from), s.proof, w.clock(m))
	switch {
	case v.Greet:
		w.say(s.to, s.from, m.book.Greeting(s.proof, w.clock(m)))
	case !v.Proven:
	case w.now.Sub(s.at) > fresh.Limit:
		t.Errorf("%d took at %v what %d had said %v before", s.to, w.now, s.from, w.now.Sub(s.at))
	default:
		if s.run == w.members[s.from].run {
			m.took[s.from] = w.now
		}
	}
}

func TestCanProveEndsBeforeTheReceiverRejects(t *testing.T) {
	sender := fresh.NewBook(7)
	receiver := fresh.NewBook(9)
	if sender.CanProve("lb02", at(1000)) {
		t.Error("the sender expects to be believed by a member that it has never heard")
	}
	sender.Judge("lb02", receiver.Greeting(sender.Prove("lb02", at(1000)), at(1000)), at(1000))
	if !sender.CanProve("lb02", at(2000)) {
		t.Error("the sender has given up after a silence of one second")
	}
	for now := 1000; now < 4000; now += 100 {
		const travel = 500
		if sender.CanProve("lb02", at(now)) && !receiver.Judge("lb01", sender.Prove("lb02", at(now)), at(now+travel)).Proven {
			t.Errorf("the receiver rejects the message of %d ms, which the sender expected to be accepted", now)
		}
	}
}
