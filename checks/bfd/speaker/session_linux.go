package speaker

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/checks/bfd"
	"github.com/solovip/solovip/internal/async/wait"
)

// session is a running session. The speaker's lock guards it.
type session struct {
	Config
	machine    *bfd.Session // nil: the sockets are not open
	kept       *Kept        // what the machine goes on with when they are opened; nil: it begins anew
	replaced   bool         // another session has taken its place
	receiver   *receiver
	sender     *sender
	trouble    error         // why they cannot be opened, or why the last packet was not sent
	far        int           // TTL of the last packet if it came from too far away; otherwise 0
	fresh      bool          // it has never been up
	freshUntil time.Time     // end of the time to come up first
	since      time.Time     // when Up last changed
	wakeAt     time.Time     // when its goroutine will look at it next
	wake       chan struct{} // makes its goroutine look at it now; has room for one signal
}

// open opens the sockets of a session and starts it.
func (s *Speaker) open(one *session) error {
	cfg := one.Session
	taken := func(o *session) bool { return o.Session.Discriminator == cfg.Discriminator }
	for cfg.Discriminator == 0 || slices.ContainsFunc(s.sessions, taken) {
		cfg.Discriminator = rand.Uint32() //nolint:gosec // who guesses it still has to send from the neighbour's address
	}
	var kept Kept
	if one.kept != nil && time.Now().Before(one.freshUntil) { // later the neighbour has given it up
		kept = *one.kept
	}
	kept.Session.Mine = cmp.Or(kept.Session.Mine, cfg.Discriminator)
	cfg.Discriminator = kept.Session.Mine
	machine, err := bfd.Resume(cfg, kept.Session, time.Now())
	if err != nil {
		return err
	}
	sender, err := openSender(one.Config, kept.SourcePort)
	if err != nil {
		return err
	}
	receiver, err := s.listen(one.Port, one.Neighbor.Is6())
	if err != nil {
		sender.close()
		return err
	}
	one.Session, one.machine, one.receiver, one.sender = cfg, machine, receiver, sender
	return nil
}

// end ends a session and tells the neighbour.
func (s *Speaker) end(one *session) {
	s.mu.Lock()
	s.sessions = slices.DeleteFunc(s.sessions, func(o *session) bool { return o == one })
	last := false
	if one.machine != nil {
		s.act(one, bfd.Stop{})
		one.sender.close()
		last = s.leave(one.receiver)
	}
	s.mu.Unlock()
	if last { // without the lock: closing waits for the reader, which may wait for the lock
		_ = one.receiver.conn.Close() // nothing was written to it
	}
}

// tick opens a session that is not open yet. Otherwise it first handles the packets that have arrived, and then
// the time that has passed.
func (s *Speaker) tick(one *session) {
	if one.receiver != nil { // only this goroutine changes it
		one.receiver.read()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if one.replaced {
		return
	}
	if one.machine == nil {
		before := one.trouble
		if one.trouble = s.open(one); one.trouble != nil {
			if before == nil || before.Error() != one.trouble.Error() {
				s.log.Warn("cannot open a BFD session; retrying", "bfd_instance", one.Name, "err", one.trouble)
			}
			return
		}
	}
	s.act(one, bfd.Tick{})
}

// look returns the state of a session, and how long its goroutine may sleep unless it is woken; false: it was replaced.
func (s *Speaker) look(one *session) (State, time.Duration, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	next := now.Add(time.Minute)
	if one.machine == nil {
		next = now.Add(tryAgain)
	} else if at := one.machine.Deadline(); !at.IsZero() {
		next = at
	}
	if one.fresh && now.Before(one.freshUntil) && one.freshUntil.Before(next) {
		next = one.freshUntil
	}
	one.wakeAt = next
	return one.stands(now), max(next.Sub(now), 0), !one.replaced
}

// stands returns the state of a session, with the most likely reason if it is not up.
func (one *session) stands(now time.Time) State {
	var state bfd.State
	var diag bfd.Diag
	if one.machine != nil {
		if state, diag = one.machine.State(); state == bfd.Up {
			return State{Up: true}
		}
	}
	is := State{New: one.fresh && now.Before(one.freshUntil), Why: fmt.Sprintf("%v is unreachable", one.Neighbor)}
	switch {
	case one.trouble != nil:
		is.Why = one.trouble.Error()
	case one.far != 0:
		is.Why = fmt.Sprintf("packets from %v arrive with a TTL of %d, but at least %d is required: raise max_hops",
			one.Neighbor, one.far, one.LeastTTL)
	case state == bfd.Init:
		is.Why = fmt.Sprintf("%v does not receive this host's packets", one.Neighbor)
	case diag == bfd.Signaled:
		is.Why = diag.String()
	}
	return is
}

// heard passes a packet to the session to which it belongs (RFC 5880 section 6.3), if there is one.
func (s *Speaker) heard(p bfd.Packet, from netip.Addr, port uint16, ttl int) {
	i := slices.IndexFunc(s.sessions, func(one *session) bool {
		return one.machine != nil && one.Port == port && one.from(from) && (p.Yours == 0 || p.Yours == one.Session.Discriminator)
	})
	if i < 0 {
		return
	}
	one := s.sessions[i]
	if one.far = 0; ttl < one.LeastTTL {
		one.far = max(ttl, 1)
		return
	}
	s.act(one, bfd.Heard{Packet: p})
}

// from reports whether an address is that of the neighbour. A link-local address arrives with its interface,
// which may be missing in the configuration.
func (one *session) from(a netip.Addr) bool {
	return a == one.Neighbor || one.Neighbor.Zone() == "" && a.WithZone("") == one.Neighbor
}

// act passes an event to a session, sends its packets, and wakes its goroutine if something has changed for it.
func (s *Speaker) act(one *session, ev bfd.Event) {
	before, _ := one.machine.State()
	for _, a := range one.machine.Step(time.Now(), ev) {
		switch a := a.(type) {
		case bfd.Send:
			one.trouble = one.sender.send(a.Packet)
		case bfd.Changed:
			if up := a.State == bfd.Up; up != (before == bfd.Up) {
				one.since = time.Now()
				one.fresh = one.fresh && !up
			}
			before = a.State
			one.wakeAt = time.Time{} // wake it in any case
			one.rouse()
		}
	}
	if next := one.machine.Deadline(); !next.IsZero() && next.Before(one.wakeAt) {
		one.rouse()
	}
}

// rouse makes the session's goroutine look at it.
func (one *session) rouse() {
	wait.Wake(one.wake)
}
