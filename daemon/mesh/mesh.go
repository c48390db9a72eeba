package mesh

import (
	"cmp"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/log/repeats"
	"github.com/solovip/solovip/node/loss"
)

const (
	defaultInterval = 200 * time.Millisecond
	minInterval     = 10 * time.Millisecond
	maxInterval     = fresh.Limit / 8 // otherwise an echo is too old when two consecutive reports are lost

	// relayIntervals is for how many intervals a report is passed on. After that time the next one has arrived,
	// even if two in a row are lost.
	relayIntervals = 3

	// The lengths of the queues. When one is full, further entries are dropped and counted, as if the network
	// had lost them: reports are sent again anyway, and the asker repeats its requests.
	maxInbox  = 512
	maxEvents = 2 * maxClaims // an answer for each claim, directly and by a relay
	maxUnsent = 4 * maxClaims // a request for each claim to two members, by two ways

	// leaveTimeout is how long a member goes on after it has told the others that it leaves, and then how
	// long unfinished messages to them may take.
	leaveTimeout = 150 * time.Millisecond
)

// Config configures a Mesh.
type Config struct {
	Name    string         // this member's name, as in the peers' configuration
	Cluster string         // name of the cluster, at most 64 bytes; members of other clusters drop our traffic because of it
	Bind    netip.AddrPort // this member's address, as in the peers' configuration, and mesh_port; UDP and TCP
	Peers   []Peer         // all other members, including witnesses; at most 63

	// Keys encrypt and authenticate all traffic. They are the same on all members. There may be none only if Insecure is
	// set; then a peer is identified by its address alone.
	Keys     Keys
	Insecure bool

	// Port is shared by the meshes of several clusters in one process, and has the address Bind. Nil: this mesh
	// opens its own.
	Port *Port

	// Interval is the time between two reports: 10 to 250 ms, default 200 ms.
	Interval time.Duration

	// Lasts is how long a published report is repeated; default: until the next one. With it, a member whose
	// own work hangs falls silent instead of repeating its last report.
	Lasts time.Duration

	Logger *slog.Logger

	// Deliver is called for each event, one at a time and in order, from one goroutine of Run. While it blocks,
	// up to 2048 events wait; further ones are dropped and counted.
	Deliver func(Event)
}

// Mesh is one member of a cluster. All methods are safe for concurrent use, and only Run blocks.
type Mesh struct {
	cfg    Config
	run    uint64 // random: identifies this run in its requests and stamps
	seal   *seal
	port   *Port // Config.Port, or the mesh's own
	counts counters
	often  *slog.Logger // for refusals: sums up repetitions

	running  atomic.Bool
	changes  sync.Mutex              // held by SetPeers
	peers    atomic.Pointer[[]*peer] // the slice is replaced, never changed
	members  *transport              // for memberlist; set before the port knows the mesh
	inbox    chan packet
	events   chan Event
	unsent   chan *letter
	announce chan struct{}  // reports have to be sent now
	rewired  chan struct{}  // the networks have changed
	work     sync.WaitGroup // joins and long messages in progress; added to while up

	shared  memberlist.Delegate                   // see Share; nil: nothing is shared
	carrier atomic.Pointer[memberlist.Memberlist] // unlike list it stays while this member leaves

	knocking   knocking
	unanswered unanswered

	kept     time.Time   // when insist last kept the neighbours
	keeping  atomic.Bool // that is still going on
	mu       sync.Mutex  // guards the fields below and those of peer that say so
	list     *memberlist.Memberlist
	up       bool                  // messages can be sent
	view     map[string]netip.Addr // the members that memberlist considers alive, peers or not
	book     *fresh.Book
	own      *passedOn             // as published; nil: nothing yet
	given    []arbiter.ClaimReport // its claims as Publish got them
	series   series                // of this member's long lists of claims
	ownAt    time.Time             // when it was published
	losses   loss.Meter
	seq      uint64 // of the last report that was sent
	floor    uint64 // the lowest incarnation that the peers will accept as new
	reports  *table
	requests *asked
	networks Networks
	links    []*link             // the slice is replaced, never changed
	adverts  map[place]time.Time // until when the latest advert counts
}

// packet is a received UDP packet.
type packet struct {
	from   netip.AddrPort
	sealed []byte
	at     time.Time
}

// letter is a request or an answer that is to be sent to one peer.
type letter struct {
	to    *peer
	msg   message
	said  time.Time // when its origin made it
	again bool      // it is a request that was not answered in time
}

// New checks cfg and returns a Mesh that does nothing yet.
func New(cfg Config) (*Mesh, error) {
	if err := cfg.complete(); err != nil {
		return nil, fmt.Errorf("mesh: %w", err)
	}
	m := &Mesh{
		cfg:      cfg,
		often:    repeats.New(cfg.Logger, "source", "member"),
		port:     cfg.Port,
		inbox:    make(chan packet, maxInbox),
		events:   make(chan Event, maxEvents),
		unsent:   make(chan *letter, maxUnsent),
		announce: make(chan struct{}, 1),
		rewired:  make(chan struct{}, 1),
		adverts:  make(map[place]time.Time),
		view:     make(map[string]netip.Addr),
		reports:  newTable(),
		requests: newAsked(),
	}
	m.run = randomNumber()
	m.book = fresh.NewBook(m.run)
	peers := make([]*peer, 0, len(cfg.Peers))
	for _, p := range cfg.Peers {
		peers = append(peers, m.newPeer(p))
	}
	m.peers.Store(&peers)
	var err error
	if m.seal, err = newSeal(cfg.Cluster, cfg.Keys); err != nil {
		return nil, err
	}
	if m.port == nil {
		m.port, err = NewPort(cfg.Bind, cfg.Logger)
	}
	return m, err
}

// randomNumber returns a number that nobody else has. It is not 0.
func randomNumber() uint64 {
	var random [8]byte
	_, _ = crand.Read(random[:]) // crypto/rand never returns an error
	return max(1, binary.NativeEndian.Uint64(random[:]))
}

// complete checks the configuration and sets the defaults.
func (c *Config) complete() error {
	if err := errors.Join(checkText("local member", c.Name, maxName), checkText("cluster", c.Cluster, maxName)); err != nil {
		return err
	}
	c.Bind = netip.AddrPortFrom(c.Bind.Addr().Unmap(), c.Bind.Port())
	if err := checkAddr(c.Bind.Addr()); err != nil {
		return fmt.Errorf("cannot use this member's own address for the mesh: %w", err)
	}
	if c.Bind.Port() == 0 {
		return errors.New("the port to listen on (mesh_port) is not set")
	}
	var err error
	if c.Peers, err = c.checkPeers(c.Peers); err != nil {
		return err
	}
	switch len(c.Keys.Seal) {
	case 16, 24, 32:
	case 0:
		if !c.Insecure {
			return errors.New("no mesh key is configured: set key_file (create the file with 'solovip keygen'), " +
				"or set 'insecure on' to run unencrypted")
		}
		c.Keys = Keys{}
	default:
		return fmt.Errorf("the mesh key is %d bytes long, but must be 16, 24 or 32 bytes", len(c.Keys.Seal))
	}
	c.Interval = cmp.Or(c.Interval, defaultInterval)
	if c.Interval < minInterval || c.Interval > maxInterval {
		return fmt.Errorf("the interval between mesh reports is %v, but must be between %v and %v", c.Interval, minInterval, maxInterval)
	}
	if c.Port != nil && c.Port.bind != c.Bind {
		return fmt.Errorf("internal error: the mesh is set up for the address %v, but its socket listens on %v", c.Bind, c.Port.bind)
	}
	if c.Deliver == nil || c.Logger == nil {
		return errors.New("internal error: Config.Deliver and Config.Logger must be set")
	}
	return nil
}

// Publish sets the report that this member sends, now and at each Interval. The mesh sets Node and Seq: each
// copy has its own Seq, which shows that the member is still alive. It raises Incarnation if a peer remembers a
// higher one. Nobody may change the report's claims afterwards. If the report exceeds a limit, Publish
// returns an error and keeps the previous report.
func (m *Mesh) Publish(r arbiter.Report) error {
	r.Node = m.cfg.Name
	next := &passedOn{Report: r}
	next.Blocked = cutText(r.Blocked, maxWhy)
	m.mu.Lock()
	last, given := m.own, m.given
	m.mu.Unlock()
	same := last != nil && arbiter.SameClaims(given, r.Claims)
	if same {
		next.Claims, next.List = nil, last.List
	} else {
		next.Claims = slices.Clone(r.Claims)
		for i := range next.Claims {
			next.Claims[i].Barred = cutText(next.Claims[i].Barred, maxWhy)
		}
	}
	if err := checkReport(next.Report); err != nil {
		return fmt.Errorf("cannot send this member's status report to the other members: %w", err)
	}
	isNewList := false
	if same {
		next.Claims = last.Claims // they were checked
	} else {
		const overhead = 1 << 14 // more than everything but the claims can need
		n := len(appendJSON(kindReports, next))
		if n > maxMessage-overhead {
			return fmt.Errorf("cannot send this member's status report to the other members: it is %d bytes long, and the limit is %d",
				n, maxMessage-overhead)
		}
		isNewList = n > maxPacket && len(next.Claims) > 0
	}
	m.mu.Lock()
	if isNewList {
		m.series = m.series.next(next.Claims)
		next.List = m.series.last
	}
	m.own, m.given, m.ownAt = next, r.Claims, boottime.Now()
	m.mu.Unlock()
	m.announceNow()
	return nil
}

// Use replaces the keys, while the mesh runs, too. It returns an error if they are of another cluster.
func (m *Mesh) Use(keys Keys) error {
	if keys.Seal == nil {
		return errors.New("internal error: cannot change the mesh key: no new key was given")
	}
	return m.seal.use(keys)
}

// announceNow makes announceLoop send the reports at once.
func (m *Mesh) announceNow() {
	wait.Wake(m.announce)
}

// Ask sends a request to its receiver, directly and through other members. It sets From. Ask repeats only requests
// for promises: to guard another one against loss, call it again with the same ID. The receiver delivers the request once, and
// answers each copy. If the mesh is not up, or r.To is not a member, the request is dropped and counted.
func (m *Mesh) Ask(r arbiter.Request) {
	r.From = m.cfg.Name
	msg := message{kind: kindRequest, From: m.cfg.Name, Run: m.run, Request: &r}
	if m.peer(r.To) == nil || msg.check() != nil {
		m.counts.unsent.Add(1)
		m.cfg.Logger.Debug("a mesh request cannot be sent", "peer", r.To, "claim", r.Claim)
		return
	}
	said := boottime.Now()
	send := func(again bool) {
		for _, p := range m.route(r.To, r.ID) {
			m.send(letter{p, msg, said, again && p.Name == r.To})
		}
	}
	m.unanswered.asked(r, func() { send(true) })
	send(false)
}

// Answer sends the answer to a request that arrived as Asked, directly and through the relays by which the
// request came. It sets From. If the request never arrived or is forgotten, the answer is dropped and counted.
func (m *Mesh) Answer(a arbiter.Answer) {
	a.From = m.cfg.Name
	a.Why = cutText(a.Why, maxWhy)
	m.mu.Lock()
	run, vias, ok := m.requests.answered(a)
	m.mu.Unlock()
	if !ok {
		m.counts.unsent.Add(1)
		m.cfg.Logger.Debug("received a mesh answer that matches no request", "peer", a.To, "claim", a.Claim)
		return
	}
	m.sendAnswer(a, run, append(vias, a.To))
}

// sendAnswer sends an answer to each of the named peers.
func (m *Mesh) sendAnswer(a arbiter.Answer, run uint64, to []string) {
	msg := message{kind: kindAnswer, From: m.cfg.Name, Run: run, Answer: &a}
	if msg.check() != nil {
		m.counts.unsent.Add(1) // the claim or a name is too long
		return
	}
	for _, name := range to {
		if p := m.peer(name); p != nil {
			m.send(letter{to: p, msg: msg, said: boottime.Now()})
		}
	}
}

// send queues a message for a peer. It never blocks.
func (m *Mesh) send(l letter) {
	m.mu.Lock()
	up := m.up
	m.mu.Unlock()
	if !up {
		m.counts.unsent.Add(1)
		return
	}
	select {
	case m.unsent <- &l:
	default:
		m.counts.unsent.Add(1)
	}
}

// deliver queues an event. It never blocks.
func (m *Mesh) deliver(e Event) {
	select {
	case m.events <- e:
	default:
		m.counts.undelivered.Add(1)
	}
}

// Counts returns how often something was dropped since New. Traffic on a shared port that belongs to none of
// its meshes is in Port.Counts.
func (m *Mesh) Counts() Counts {
	if m.cfg.Port != nil {
		return m.counts.snapshot()
	}
	return m.counts.snapshot().plus(m.port.Counts())
}
