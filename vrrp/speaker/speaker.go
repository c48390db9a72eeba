package speaker

import (
	"bytes"
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/rawip"
)

// State says whether the adverts of an instance can be sent and received.
type State struct {
	Source  netip.Addr // source address of the adverts; invalid: they cannot be sent
	Why     string     // why they cannot be sent; empty: they can
	Blocked bool       // with Why: the cause is a route or a firewall, not the interface
}

// Near lists the peers whose adverts are accepted, and the TTL with which they may arrive. Nil accepts all adverts.
type Near map[netip.Addr]TTL

// TTL is the range that the remaining time to live of a packet must be in.
type TTL struct{ Least, Most int }

// Config configures a Speaker. The functions are called from Ears.Run, except for Heard.
type Config struct {
	Socket rawip.Config
	Ears   *Ears // shared by all speakers of the host
	Near   Near
	Signer *Signer // nil: adverts are not signed
	// Conflict returns why the instance must not send, whatever the state of its interface; empty: it may.
	Conflict func() string
	// Yields says that the instance cannot send while it hears another master and its own adverts do not leave this host: there is
	// no route to any peer, or a firewall drops them. Set it if only adverts keep the peers from taking over.
	Yields bool
	// Known is the state that the owner assumes at first. Only differences are reported.
	Known State
	// Tell is called with each change of the state. While it blocks, no connection of this host is looked after.
	Tell func(State)
	// Heard is called with each advert. While it blocks, other instances do not hear anything either. It must not
	// change the addresses.
	Heard func(p vrrp.Packet, source netip.Addr)
	// Mended is called when a connection that had become useless was replaced or repaired, with the reason for that.
	Mended func(why string)
	Log    *slog.Logger
}

// Speaker sends and receives the adverts of one instance. Send, Look and Doubt may be called at any time.
type Speaker struct {
	Config
	failing time.Time // since when it could not be opened; only for Ears.Run
	lost    string    // why the last connection became useless, until there is another one; only for Ears.Run

	stuck atomic.Pointer[vrrp.Packet] // an advert that could not leave this host; nil: a way out was found since
	rival atomic.Pointer[time.Time]   // until when the master that was heard meanwhile counts as alive

	mu     sync.Mutex // guards the fields below
	conn   *conn      // nil: adverts cannot be sent
	last   *voice     // with conn nil: that of the previous connection, for a goodbye
	told   State
	missed int         // how many packets in a row could not be sent
	fails  error       // why not the last one
	again  *time.Timer // calls Look; nil: never needed
	closed bool

	packet []byte // the last one sent: its memory serves for the next one
}

// conn is what an open Speaker sends and hears by.
type conn struct {
	*voice
	listening *listening
}

const (
	// reopenAfter is the time between two attempts to open a connection if Look is not called.
	reopenAfter = 3 * time.Second
	// settleFor is how long an interface may be without an address before that is reported. With a new DHCP
	// lease the old address disappears first. Backups wait longer for an advert.
	settleFor = 300 * time.Millisecond
)

// Ready returns the state that a Speaker would have if it were opened now.
func (e *Ears) Ready(socket rawip.Config) State {
	socket.Used = &e.used
	source, err := socket.Ready()
	if err != nil {
		return State{Why: err.Error()}
	}
	return State{Source: source}
}

// Open returns a Speaker, which can send at once if the host allows it. Ears.Run keeps its connection up.
func Open(cfg Config) *Speaker {
	cfg.Socket.Used, cfg.Signer = &cfg.Ears.used, cmp.Or(cfg.Signer, &Signer{})
	s := &Speaker{Config: cfg, told: cfg.Known}
	if s.conn = s.join(func(v *voice) bool { return cfg.Known == State{Source: v.Source()} }); s.conn != nil {
		s.Look() // the host may have changed since the voice was last checked
		return s
	}
	s.conn, _ = s.open() // Ears.Run tries again and reports the error
	if s.conn == nil || cfg.Known != (State{Source: s.conn.Source()}) {
		s.Look()
	}
	return s
}

// join returns a connection by the voice of other instances, if there is one that fits; else nil. Unlike open it does not read
// the addresses of the host.
func (s *Speaker) join(fits func(*voice) bool) *conn {
	if s.Conflict() != "" {
		return nil
	}
	v := s.Ears.join(s.Socket, fits)
	if v == nil {
		return nil
	}
	l, err := s.Ears.listen(v.Place(), s.Socket.VRID, (&hearing{s: s}).hear)
	if err != nil {
		v.leave()
		return nil
	}
	return &conn{v, l}
}

func (s *Speaker) open() (*conn, error) {
	if why := s.Conflict(); why != "" {
		return nil, errors.New(why)
	}
	sender, err := rawip.OpenSender(s.Socket)
	if err != nil {
		return nil, err
	}
	l, err := s.Ears.listen(sender.Place(), s.Socket.VRID, (&hearing{s: s}).hear)
	if err != nil {
		_ = sender.Close() // nothing was sent by it
		return nil, err
	}
	return &conn{s.Ears.share(sender, s.Socket), l}, nil
}

// reopen is open for Ears.Run. It prefers a voice that was found to work in this round.
func (s *Speaker) reopen(voices checked) (*conn, error) {
	if c := s.join(voices.work); c != nil {
		return c, nil
	}
	c, err := s.open()
	if err == nil {
		voices[c.voice] = nil
	}
	return c, err
}

// tend checks the connection, or opens one if there is none. Only Ears.Run calls it.
func (s *Speaker) tend(voices checked) {
	s.mu.Lock()
	conn, closed := s.conn, s.closed
	if s.again != nil {
		s.again.Stop()
	}
	s.mu.Unlock()
	if closed {
		return
	}
	if conn != nil {
		why := s.fallen(voices, conn)
		if why == "" {
			s.tellStanding(conn)
			return
		}
		s.lost = why
		s.retire()
	}
	conn, err := s.reopen(voices) // without the lock, because Send would wait for it
	if err == nil {
		s.failing = time.Time{}
		s.use(conn)
		if s.lost != "" {
			s.Mended(s.lost)
			s.lost = ""
		}
		s.tellStanding(conn)
		return
	}
	if s.failing.IsZero() {
		s.failing = time.Now()
	}
	wait := reopenAfter
	if left := settleFor - time.Since(s.failing); left > 0 && s.mayReturn() {
		wait = left
	} else {
		s.tell(State{Why: err.Error()})
	}
	s.lookAfter(wait)
}

// tellStanding reports the state of a connection that stands. A way out is looked for only after adverts have failed: an instance
// may bring its own routes when it becomes master. And it matters only while another master is heard: a routing protocol
// withdraws the route to a peer that has died, and a master that is alone serves well without adverts.
func (s *Speaker) tellStanding(conn *conn) {
	if p := s.stuck.Load(); p != nil && s.hasRival() {
		if err := cmp.Or(conn.Routed(), conn.refused(*p)); err != nil {
			s.tell(State{Why: err.Error(), Blocked: true})
			s.lookAfter(reopenAfter)
			return
		}
		s.unstick()
	}
	s.tell(State{Source: conn.Source()})
}

// unstick forgets that adverts have failed.
func (s *Speaker) unstick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.missed = 0
	s.stuck.Store(nil)
}

func (s *Speaker) hasRival() bool {
	until := s.rival.Load()
	return until != nil && time.Now().Before(*until)
}

// competes reports whether an advert is about one of the instance's addresses. Another pair on the link may use the same VRID.
func competes(p, own vrrp.Packet) bool {
	ours := func(a netip.Addr) bool { return slices.Contains(own.Addresses, a) }
	return len(own.Addresses) == 0 || len(p.Addresses) == 0 || slices.ContainsFunc(p.Addresses, ours)
}

// noteRival notes an advert that arrives while this instance's own ones fail.
func (s *Speaker) noteRival(p vrrp.Packet) {
	had, until := s.hasRival(), time.Now()
	if p.Priority != vrrp.PriorityLeaving {
		until = until.Add(mostMissed * p.AdvertInterval)
	}
	if s.rival.Store(&until); had != s.hasRival() {
		s.Look()
	}
}

func (s *Speaker) lookAfter(wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.again = time.AfterFunc(wait, s.Look)
	}
}

// use sends and receives by a new connection.
func (s *Speaker) use(conn *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conn, s.missed = conn, 0
	s.forget()
	if s.closed {
		s.hangUp()
	}
}

// membership returns the multicast group by which the connection hears; false: there is none.
func (s *Speaker) membership() (rawip.Membership, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn == nil {
		return rawip.Membership{}, false
	}
	return s.conn.listening.place.Membership()
}

// mayReturn reports whether the interface exists, so that an address may appear on it at any moment.
func (s *Speaker) mayReturn() bool {
	_, err := net.InterfaceByName(s.Socket.Interface)
	return err == nil && s.Conflict() == ""
}

// tell reports the state if it has changed, unless the Speaker was closed.
func (s *Speaker) tell(now State) {
	s.mu.Lock()
	news := s.told != now && !s.closed
	s.told = now
	s.mu.Unlock()
	if news {
		s.Tell(now)
	}
}

// Doubt says that the owner was told another state in the meantime. The state is reported again, even if it has
// not changed.
func (s *Speaker) Doubt(told State) {
	s.mu.Lock()
	s.told = told
	s.mu.Unlock()
	s.Look()
}

// Look makes Ears.Run check soon whether the connection still works, or can be opened now.
func (s *Speaker) Look() { s.Ears.look(s) }

// hearing receives the adverts of one connection, one after the other.
type hearing struct {
	s      *Speaker
	last   rawip.Datagram // the next one is usually the same, and then is not parsed again
	packet vrrp.Packet    // what last contains
	counts bool           // last was accepted
}

func (h *hearing) parse(dg rawip.Datagram) (vrrp.Packet, error) {
	if dg.Source == h.last.Source && dg.Destination == h.last.Destination && bytes.Equal(dg.Payload, h.last.Payload) {
		return h.packet, nil
	}
	p, err := vrrp.ParseSigned(dg.Payload, dg.Source, dg.Destination)
	if err == nil {
		dg.Payload = append(h.last.Payload[:0], dg.Payload...)
		h.last, h.packet, h.counts = dg, p, false
	}
	return p, err
}

// hear passes on an advert that counts.
func (h *hearing) hear(dg rawip.Datagram) {
	s := h.s
	if !dg.TTLAllowed() {
		s.Log.Debug("advert dropped: its TTL shows that it was routed (RFC 9568 section 7.1)", "from", dg.Source, "ttl", dg.TTL)
		return
	}
	if ttl, is := s.Near[dg.Source]; s.Near != nil && (!is || dg.TTL < ttl.Least || dg.TTL > ttl.Most) {
		s.Log.Debug("advert dropped: it is not from a unicast_peer, or its TTL is outside the range allowed for that peer",
			"from", dg.Source, "ttl", dg.TTL)
		return
	}
	p, err := h.parse(dg)
	if err != nil {
		s.Log.Debug("advert dropped", "from", dg.Source, "err", err)
		return
	}
	if !s.Signer.accepts(dg) {
		return
	}
	if !h.counts {
		h.counts = true
		s.Socket.Reached(dg.Destination)
	}
	if dg.Forged {
		p.AuthData = [8]byte{1} // an invalid password: the node reports it once
	}
	if own := s.stuck.Load(); own != nil && competes(p, *own) {
		s.noteRival(p)
	}
	s.Heard(p, dg.Source)
}

// fallen returns why the connection does not work any more; empty: it works.
func (s *Speaker) fallen(voices checked, conn *conn) string {
	why := ""
	if err := voices.stands(conn.voice); err != nil {
		why = err.Error()
	}
	return cmp.Or(s.Conflict(), why)
}

// retire keeps the sender of a broken connection for a goodbye until there is another one.
func (s *Speaker) retire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget()
	if s.conn != nil {
		s.conn.listening.end()
		s.last, s.conn = s.conn.voice, nil
	}
}

// forget closes the sender of the previous connection. The caller holds the lock.
func (s *Speaker) forget() {
	if s.last != nil {
		s.last.leave()
		s.last = nil
	}
}

// Close ends the Speaker. Tell is not called afterwards, unless it is being called already.
func (s *Speaker) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.again != nil {
		s.again.Stop()
	}
	s.forget()
	s.hangUp()
}

// hangUp closes the connection. The caller holds the lock.
func (s *Speaker) hangUp() {
	if s.conn != nil {
		s.conn.listening.end()
		s.conn.leave()
		s.conn = nil
	}
}

// mostMissed is how many adverts in a row may be missing before other nodes take over.
const mostMissed = 3

// Unsent returns why the last adverts could not be sent, although the host allows it otherwise; nil: they could.
func (s *Speaker) Unsent() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.missed < mostMissed || s.conn == nil { // without a connection the state says why
		return nil
	}
	return s.fails
}

// Send sends a packet to the group or the peers. The error wraps rawip.ErrInterface while that is impossible. A
// goodbye may still be sent by the previous connection.
func (s *Speaker) Send(p vrrp.Packet) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var sender *voice
	switch {
	case s.conn != nil:
		sender = s.conn.voice
	case s.last != nil && p.Priority == vrrp.PriorityLeaving:
		sender = s.last
		sender.orphan()
	default:
		return rawip.ErrInterface
	}
	var errs []error
	seal := s.Signer.sign()
	for _, to := range sender.Destinations() {
		b, err := seal.Append(s.packet[:0], p, sender.Source(), to)
		if err == nil {
			err = sender.Send(b, to)
		}
		if err != nil {
			errs = append(errs, err)
		}
		s.packet = b
	}
	if s.fails, s.missed = nil, s.missed+1; len(errs) == 0 {
		s.missed = 0
	} else {
		s.fails = cmp.Or(errors.Unwrap(errs[0]), errs[0]) // without the addresses
	}
	s.noteStuck(p, len(errs) == len(sender.Destinations()))
	return errors.Join(errs...)
}

// noteStuck notes whether an advert has failed for all destinations in a way that may last. A firewall may drop only some packets, so it
// counts after as many as make others take over. The caller holds the lock.
func (s *Speaker) noteStuck(p vrrp.Packet, failed bool) {
	switch refused := errors.Is(s.fails, os.ErrPermission); {
	case !s.Yields || !failed:
		s.stuck.Store(nil)
	case refused && s.missed >= mostMissed, !refused && len(s.Socket.Peers) > 0:
		own := p // a copy, so that an advert that leaves needs no memory
		if s.stuck.Swap(&own) == nil {
			s.rival.Store(nil)
		}
	}
}
