package bfd

import (
	"cmp"
	"errors"
	"time"
)

// Config configures a session.
type Config struct {
	Discriminator uint32        // identifies this session on this host: not 0, and hard to guess
	MinTx         time.Duration // shortest time between our packets while Up
	MinRx         time.Duration // shortest time between packets that we accept from the neighbour
	IdleTx        time.Duration // like MinTx, while not Up; less than 1 s counts as 1 s (RFC 5880 section 6.8.3)
	Multiplier    uint8         // after so many lost packets in a row the neighbour considers the session Down
	Passive       bool          // sends nothing until the neighbour does (RFC 5880 section 6.1)
}

// Event is an input of a session: Heard, Tick, Retime or Stop.
//
//sumtype:decl
type Event interface{ event() }

type (
	// Heard is a packet from the neighbour for this session.
	Heard struct{ Packet Packet }
	// Tick says that time has passed.
	Tick struct{}
	// Retime changes the settings, except for the discriminator. The state stays. Settings that New refuses change nothing.
	Retime struct{ Config Config }
	// Stop ends the session, and tells the neighbour that this is intended.
	Stop struct{}
)

func (Heard) event()  {}
func (Tick) event()   {}
func (Retime) event() {}
func (Stop) event()   {}

// Action is something that a session wants done: Send or Changed.
//
//sumtype:decl
type Action interface{ action() }

type (
	// Send is a packet that has to be sent to the neighbour at once.
	Send struct{ Packet Packet }
	// Changed reports a new state, and why the session last left Up.
	Changed struct {
		State State
		Diag  Diag
	}
)

func (Send) action()    {}
func (Changed) action() {}

// slowest is the shortest interval of a session that is not Up (RFC 5880 section 6.8.3).
const slowest = time.Second

// Session is a session with one neighbour. It is not safe for concurrent use.
type Session struct {
	cfg    Config
	state  State
	diag   Diag
	began  time.Time
	polled bool // the neighbour has not confirmed the latest change of our interval yet
	again  bool // it was changed while polled: the next confirmation may be for the change before
	// While a Retime of a session that is Up is not confirmed, the neighbour may go by the intervals before it; otherwise they are 0.
	formerTx, formerRx time.Duration

	remote  Packet    // the neighbour's last packet; zero: none, or too long ago
	heardAt time.Time // when it arrived

	sentAt time.Time // when the last packet was sent; zero: never
	jitter int64     // by how many thousandths of the interval the next packet is sent earlier
	random uint32
}

// New returns a session that starts to look for its neighbour now.
func New(cfg Config, now time.Time) (*Session, error) {
	if cfg.Discriminator == 0 || cfg.Multiplier == 0 || cfg.MinTx <= 0 || cfg.MinRx <= 0 {
		return nil, errors.New("the discriminator, the multiplier and the intervals of a BFD session must all be above 0")
	}
	cfg.IdleTx = max(cfg.IdleTx, slowest)
	return &Session{cfg: cfg, state: Down, began: now, random: cfg.Discriminator}, nil
}

// State returns the state, and why the session last left Up.
func (s *Session) State() (State, Diag) { return s.state, s.diag }

// Deadline returns when the session needs a Tick at the latest; zero: it only waits for packets.
func (s *Session) Deadline() time.Time {
	send, lost := s.sendAt(), s.lostAt()
	if send.IsZero() || !lost.IsZero() && lost.Before(send) {
		return lost
	}
	return send
}

// Step handles an event and returns what to do, in order.
func (s *Session) Step(now time.Time, ev Event) []Action {
	if s.state == AdminDown {
		return nil
	}
	switch ev := ev.(type) {
	case Heard:
		return s.hear(now, ev.Packet)
	case Stop:
		if s.cfg.Passive && !s.hears() {
			return s.become(AdminDown, Disabled)
		}
		return append(s.become(AdminDown, Disabled), s.send(now, false))
	case Retime:
		return s.retime(now, ev.Config)
	case Tick:
	}
	var actions []Action
	if at := s.lostAt(); !at.IsZero() && !now.Before(at) {
		s.remote = Packet{}
		if s.state != Down {
			actions = append(s.become(Down, Expired), s.send(now, false))
		}
	}
	if at := s.sendAt(); !at.IsZero() && !now.Before(at) {
		actions = append(actions, s.send(now, false))
	}
	return actions
}

// hear handles a packet as RFC 5880 section 6.8.6 says.
func (s *Session) hear(now time.Time, p Packet) []Action {
	s.remote, s.heardAt = p, now
	if p.Final {
		if s.polled, s.again = s.again, false; !s.polled {
			s.formerTx, s.formerRx = 0, 0
		}
	}
	var actions []Action
	if next := s.next(p.State); next == Down && s.state != Down {
		actions = s.become(Down, Signaled)
	} else if next != s.state {
		actions = s.become(next, NoDiag)
	}
	// Report changes without waiting for the interval (section 6.8.7).
	if p.Poll || len(actions) > 0 {
		actions = append(actions, s.send(now, p.Poll))
	}
	return actions
}

// retime announces other intervals by a poll (RFC 5880 section 6.8.3). Until the neighbour confirms them, the session sends no
// slower, and gives up no sooner, than before.
func (s *Session) retime(now time.Time, cfg Config) []Action {
	cfg.Discriminator = s.cfg.Discriminator
	next, err := New(cfg, now)
	if err != nil || next.cfg == s.cfg {
		return nil
	}
	if s.state == Up {
		s.formerTx, s.formerRx = s.actualTx(), s.actualRx()
	}
	s.cfg, s.polled, s.again = next.cfg, true, s.polled
	if s.sendAt().IsZero() {
		return nil
	}
	return []Action{s.send(now, false)}
}

// Polling reports whether the neighbour has yet to confirm our intervals.
func (s *Session) Polling() bool { return s.polled }

// actualTx returns the interval at which we send, if the neighbour allows it.
func (s *Session) actualTx() time.Duration { return min(s.minTx(), cmp.Or(s.formerTx, s.minTx())) }

// actualRx returns the interval that we have to allow the neighbour.
func (s *Session) actualRx() time.Duration { return max(s.cfg.MinRx, s.formerRx) }

// next returns the new state for a given state of the neighbour (RFC 5880 section 6.2).
func (s *Session) next(remote State) State {
	switch {
	case remote == AdminDown:
		return Down
	case s.state == Down && remote == Down:
		return Init
	case s.state == Down && remote == Init, s.state == Init && remote >= Init:
		return Up
	case s.state == Up && remote == Down:
		return Down
	}
	return s.state
}

// become is the only place where the state changes. The interval may change with it, which the neighbour has to confirm.
func (s *Session) become(state State, diag Diag) []Action {
	before := s.minTx()
	s.state, s.diag, s.formerTx, s.formerRx = state, diag, 0, 0
	s.polled = s.polled || s.minTx() != before
	return []Action{Changed{state, diag}}
}

// minTx returns the interval that we announce to the neighbour.
func (s *Session) minTx() time.Duration {
	if s.state == Up {
		return s.cfg.MinTx
	}
	return max(s.cfg.IdleTx, s.cfg.MinTx)
}

// hears reports whether the neighbour was heard within its detection time.
func (s *Session) hears() bool { return s.remote.Mine != 0 }

// lostAt returns when the neighbour counts as lost (RFC 5880 section 6.8.4); zero: it is not heard now.
func (s *Session) lostAt() time.Time {
	if !s.hears() || s.state == AdminDown {
		return time.Time{}
	}
	return s.heardAt.Add(time.Duration(s.remote.Multiplier) * max(s.actualRx(), s.remote.MinTx))
}

// sendAt returns when the next periodic packet is due (RFC 5880 section 6.8.7); zero: there is none.
func (s *Session) sendAt() time.Time {
	both := s.state == Up && s.remote.State == Up
	switch {
	case s.state == AdminDown, s.cfg.Passive && !s.hears():
		return time.Time{}
	case s.hears() && (s.remote.MinRx == 0 || s.remote.Demand && both && !s.polled):
		return time.Time{}
	case s.sentAt.IsZero():
		return s.began
	}
	interval := max(s.actualTx(), s.remote.MinRx)
	return s.sentAt.Add(interval - time.Duration(int64(interval)*s.jitter/1000))
}

// send returns a packet with the present state. It also draws by how much the next packet is sent earlier than
// its interval: up to a quarter, and with a multiplier of 1 at least a tenth. This keeps sessions from sending in step.
func (s *Session) send(now time.Time, final bool) Action {
	s.sentAt = now
	s.random ^= s.random << 13 // xorshift (Marsaglia, 2003): it need not be secret
	s.random ^= s.random >> 17
	s.random ^= s.random << 5
	s.jitter = int64(s.random % 251)
	if s.cfg.Multiplier == 1 {
		s.jitter = 100 + int64(s.random%151)
	}
	return Send{Packet{
		State: s.state, Diag: s.diag, Poll: s.polled && !final, Final: final, Multiplier: s.cfg.Multiplier,
		Mine: s.cfg.Discriminator, Yours: s.remote.Mine, MinTx: s.minTx(), MinRx: s.cfg.MinRx,
	}}
}
