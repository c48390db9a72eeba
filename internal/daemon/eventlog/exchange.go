package eventlog

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/core/timeline"
	"github.com/solovip/solovip/mesh"
)

const (
	maxInbox = 128 // messages that wait; further ones are dropped, as if the network had lost them
	maxSends = 6   // messages under way; a member reads eight streams of another one at a time, and long reports need some

	// A round tells fanout members of news, and lasts roundEach for each member. So a large cluster makes no more traffic than a small one.
	fanout    = 2
	roundEach = 50 * time.Millisecond

	answerWithin = 2 * time.Second // for a fetch
	maxTries     = 3               // of a fetch; after that the member has to offer its entries again
	idleEvery    = 5 * time.Second // how often an idle log looks at the clock and the members
	forgetAfter  = time.Minute     // without a fetch, entries are only on the disk after that time

	yieldFor    = 2 * time.Second  // after the daemon was late
	yieldAtMost = 10 * time.Second // a daemon that stays late still announces, and fetches a piece, that often
)

// Mesh is the part of [mesh.Mesh] that a Log needs.
type Mesh interface {
	Run(ctx context.Context) error
	Members() []mesh.Member
	Share(state func() []byte, receive func([]byte))
	SendReliable(to string, message []byte) error
}

// message is a digest, a fetch or a piece. A later release may add fields.
type message struct {
	From   string          `json:"from"`
	Digest []timeline.Head `json:"digest,omitempty"`
	Fetch  []timeline.Head `json:"fetch,omitempty"`
	Piece  *piece          `json:"piece,omitempty"`
	Asked  time.Time       `json:"asked,omitzero"` // when the fetch was sent; its piece repeats that

	Stopping bool `json:"stopping,omitempty"` // with a digest: its entries cannot be fetched later

	received time.Time
}

type piece struct {
	Entries []timeline.Entry `json:"entries"`
	More    bool             `json:"more,omitempty"`
	Now     time.Time        `json:"now"` // by the clock that the entries have
}

// exchange copies entries between this member and the others. One goroutine uses it.
type exchange struct {
	*Log
	mesh  Mesh
	sends errgroup.Group

	offers   map[string]*offer        // by member: its last digest, while that has anything new
	skews    map[string]time.Duration // by member
	told     map[string]uint64        // by member: the version of the last digest that it was sent
	fetching *fetch                   // nil: none is under way
	round    time.Time                // when the next one may begin
	used     time.Time                // when a member last asked for entries
	spoke    time.Time                // when it last announced and fetched what was due
	whole    bool                     // memory has all that the files have
}

type offer struct {
	digest []timeline.Head
	tries  int
	urgent bool // the member stops
}

type fetch struct {
	from    string
	offered []timeline.Head
	asked   time.Time // as in the message
	until   time.Time
}

// RunMesh runs the mesh, and shares the log through it. That goes on while the mesh says goodbye, so that the others still learn
// why this member has released its claims.
func (l *Log) RunMesh(ctx context.Context, m Mesh) error {
	x := &exchange{Log: l, mesh: m, offers: map[string]*offer{}, skews: map[string]time.Duration{}, told: map[string]uint64{}}
	x.sends.SetLimit(maxSends)
	l.shared.Store(true)
	m.Share(l.digest, l.receive)
	ended := make(chan struct{})
	var sharing sync.WaitGroup
	sharing.Go(func() { x.run(ctx.Done(), ended) })
	err := m.Run(ctx)
	close(ended)
	sharing.Wait()
	_ = x.sends.Wait() // they return no error
	return err
}

func (l *Log) digest() []byte {
	l.mu.Lock()
	m := message{Digest: l.heads.Digest(l.run), Stopping: l.stopping}
	l.mu.Unlock()
	return l.encode(m)
}

func (l *Log) encode(m message) []byte {
	m.From = l.self
	text, _ := json.Marshal(m) // only a clock beyond the year 9999 fails, and receivers ignore an empty message
	return text
}

// receive is called by memberlist, and must not block.
func (l *Log) receive(text []byte) {
	m := message{received: l.now()}
	err := json.Unmarshal(text, &m)
	if err != nil || max(len(m.Digest), len(m.Fetch)) > timeline.MaxHeads {
		return
	}
	select {
	case l.inbox <- m:
	default:
	}
}

// now returns the present by the clock that the entries have.
func (l *Log) now() time.Time { return l.Wall(boottime.Now()) }

func (x *exchange) run(leaving, ended <-chan struct{}) {
	x.whole = x.load() == nil
	x.used = time.Now()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ended:
			return
		case <-leaving:
			leaving = nil
			x.round = time.Time{}
		case m := <-x.inbox:
			x.handle(m)
		case <-x.news:
		case <-timer.C:
			x.tidy()
		}
		if pause := x.pause(); pause > 0 {
			timer.Reset(pause)
			continue
		}
		x.spoke = time.Now()
		timer.Reset(min(x.fetchMissing(), x.announce()))
	}
}

// Yield puts off the sharing of entries, because the daemon is late. Each message is a TCP connection, and renewals need the CPU more.
func (l *Log) Yield() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lateAt = time.Now()
}

// pause returns for how long this member still announces and fetches nothing. It answers the others all the same.
func (x *exchange) pause() time.Duration {
	for _, o := range x.offers {
		if o.urgent {
			return 0
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.stopping {
		return 0
	}
	return min(time.Until(x.lateAt.Add(yieldFor)), time.Until(x.spoke.Add(yieldAtMost)))
}

// tidy looks at the clock, and frees the memory of entries that nobody asks for.
func (x *exchange) tidy() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.followClock()
	if time.Since(x.used) > forgetAfter && len(x.unwritten) == 0 {
		x.recent = nil
		x.whole = false
	}
}

func (x *exchange) handle(m message) {
	isMember := slices.ContainsFunc(x.mesh.Members(), func(peer mesh.Member) bool { return peer.Name == m.From })
	switch {
	case !isMember:
	case m.Piece != nil:
		x.takePiece(m)
	case len(m.Fetch) > 0:
		x.answer(m)
	default:
		x.offers[m.From] = &offer{digest: m.Digest, urgent: m.Stopping}
	}
}

// send reports whether the message is on its way.
func (x *exchange) send(to string, text []byte) bool {
	return x.sends.TryGo(func() error {
		err := x.mesh.SendReliable(to, text)
		if err != nil {
			x.logger.Debug("cannot send the event history to another member", "peer", to, "err", err)
		}
		return nil
	})
}

// announce sends the digest to the members that have waited longest for it. It returns when to call it again.
func (x *exchange) announce() time.Duration {
	x.mu.Lock()
	version := x.version
	x.mu.Unlock()
	members := x.mesh.Members()
	round := time.Duration(len(members)) * roundEach
	behind := slices.DeleteFunc(members, func(m mesh.Member) bool { return !m.Alive || x.told[m.Name] == version })
	if len(behind) == 0 {
		return idleEvery
	}
	x.used = time.Now() // they are going to ask
	if time.Now().Before(x.round) {
		return time.Until(x.round)
	}
	x.round = time.Now().Add(round)
	rand.Shuffle(len(behind), func(i, j int) { behind[i], behind[j] = behind[j], behind[i] })
	slices.SortStableFunc(behind, func(a, b mesh.Member) int { return cmp.Compare(x.told[a.Name], x.told[b.Name]) })
	digest := x.digest()
	for _, m := range behind[:min(len(behind), fanout)] {
		sent := x.send(m.Name, digest)
		if sent {
			x.told[m.Name] = version
		}
	}
	return round
}

// fetchMissing asks one member for a piece, unless one is awaited. It returns when to call it again.
func (x *exchange) fetchMissing() time.Duration {
	if x.fetching != nil && time.Now().Before(x.fetching.until) {
		return time.Until(x.fetching.until)
	}
	x.fetching = nil
	fewestTries := func(a, b string) int { return cmp.Compare(x.offers[a].tries, x.offers[b].tries) }
	for _, member := range slices.SortedFunc(maps.Keys(x.offers), fewestTries) {
		o := x.offers[member]
		x.mu.Lock()
		missing := x.heads.Missing(o.digest)
		x.mu.Unlock()
		if len(missing) == 0 || o.tries == maxTries {
			delete(x.offers, member)
			continue
		}
		o.tries++
		x.fetching = &fetch{from: member, offered: o.digest, asked: x.now(), until: time.Now().Add(answerWithin)}
		x.send(member, x.encode(message{Fetch: missing, Asked: x.fetching.asked}))
		return answerWithin
	}
	return idleEvery
}

// answer sends the piece that a member has asked for.
func (x *exchange) answer(m message) {
	x.used = time.Now()
	if !x.whole && !timeline.Continue(x.inMemory(), m.Fetch) {
		x.whole = x.load() == nil
		if !x.whole {
			return // an empty piece would say that the entries are gone
		}
	}
	p := piece{Now: x.now()}
	p.Entries, p.More = timeline.Piece(x.inMemory(), m.Fetch)
	x.send(m.From, x.encode(message{Piece: &p, Asked: m.Asked}))
}

func (x *exchange) inMemory() []timeline.Entry {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.recent
}

// takePiece keeps the entries of the awaited piece, with the times of this host's clock.
func (x *exchange) takePiece(m message) {
	f := x.fetching
	awaited := f != nil && f.from == m.From && f.asked.Equal(m.Asked)
	if !awaited {
		return
	}
	x.fetching = nil
	skew := timeline.Skew(timeline.Exchange{Asked: f.asked, Answered: m.Piece.Now, Received: m.received}, x.skews[m.From])
	x.skews[m.From] = skew
	entries := m.Piece.Entries
	for i := range entries {
		entries[i] = entries[i].Trimmed()
		entries[i].Time = entries[i].Time.Add(skew).UTC()
		entries[i].Own = false
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	fresh := x.heads.Add(entries)
	if len(fresh) > 0 {
		x.offers[m.From].tries = 0
	}
	x.keep(slices.DeleteFunc(fresh, func(e timeline.Entry) bool { return e.Time.Before(x.horizon) }))
	if !m.Piece.More {
		x.heads.Skip(f.offered)
	}
}
