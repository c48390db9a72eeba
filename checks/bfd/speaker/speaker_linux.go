package speaker

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/checks/bfd"
)

// The destination ports.
const (
	Port         = 3784 // one hop away (RFC 5881 section 4)
	PortMultihop = 4784 // further away (RFC 5883 section 5)
)

// Config configures a session with one neighbour.
type Config struct {
	Name     string     // for people
	Session  bfd.Config // a discriminator of 0 is replaced by a random one
	Neighbor netip.Addr
	Source   netip.Addr // source address of our packets; invalid: the kernel chooses
	Port     uint16
	TTL      int // of our packets
	LeastTTL int // packets with a lower TTL come from too far away and are dropped
}

// State is the state of a session.
type State struct {
	Up  bool
	New bool   // it has never been up, but is still within the time for that; an owner that knew it as up may keep that state
	Why string // why it is not up
}

// Standing is a session with its state, for lists of all sessions.
type Standing struct {
	Name     string
	Neighbor netip.Addr
	State    State
	Since    time.Time // when Up last changed
}

// Speaker runs all BFD sessions of a host. Its methods may be called from several goroutines at once.
type Speaker struct {
	log *slog.Logger

	mu        sync.Mutex // guards the fields below, and the sessions
	sessions  []*session
	kept      []Kept // of the previous process
	receivers map[receiverAt]*receiver
}

// New returns a Speaker without sessions. It has open sockets only while there are sessions.
func New(log *slog.Logger) *Speaker { return &Speaker{log: log, receivers: map[receiverAt]*receiver{}} }

const (
	// tryAgain is the pause before a session tries again to open its sockets. An address may be missing yet, or
	// a previous process may still use the port.
	tryAgain = 500 * time.Millisecond
	// newFor is how long a session may take to come up for the first time. A neighbour that sends once a
	// second, and still considers the old session up, needs two seconds.
	newFor = 3 * time.Second
)

// Run runs a session until ctx ends, and then tells the neighbour that it has ended. It calls tell from this
// goroutine: first with the initial state, then when Up or New changes, but not when only the reason does.
func (s *Speaker) Run(ctx context.Context, cfg Config, tell func(State)) {
	s.Add(cfg)(ctx, tell)
}

// Add is Run in two steps: the caller has to call the result, once. If there is a session with the same addresses and port, the new one goes
// on in its state with the new settings, and the Run of the former one returns.
func (s *Speaker) Add(cfg Config) (run func(context.Context, func(State))) {
	one := s.add(cfg)
	return func(ctx context.Context, tell func(State)) { s.carry(ctx, one, tell) }
}

// add adds a session. Its first tick opens the sockets.
func (s *Speaker) add(cfg Config) *session {
	one := &session{Config: cfg, since: time.Now(), fresh: true, wake: make(chan struct{}, 1)}
	one.freshUntil = one.since.Add(newFor)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inherit(one)
	s.sessions = append(s.sessions, one)
	return one
}

func (s *Speaker) carry(ctx context.Context, one *session, tell func(State)) {
	defer s.end(one)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for told := (State{}); ; {
		select {
		case <-timer.C:
			s.tick(one)
		case <-one.wake:
		case <-ctx.Done():
			return
		}
		is, wait, runs := s.look(one)
		if !runs {
			return
		}
		if told == (State{}) || is.Up != told.Up || is.New != told.New {
			told = is
			tell(is)
		}
		timer.Reset(wait)
	}
}

// Sessions returns the state of all sessions, sorted by name.
func (s *Speaker) Sessions() []Standing {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]Standing, 0, len(s.sessions))
	for _, one := range s.sessions {
		all = append(all, Standing{one.Name, one.Neighbor, one.stands(time.Now()), one.since})
	}
	slices.SortFunc(all, func(a, b Standing) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
