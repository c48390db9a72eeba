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

	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/status/timeline"
)

// This file copies entries between the members, with the digests, fetches and pieces that doc.go describes.

const (
	// maxInbox limits the received messages that wait to be handled. Further ones are dropped, as if the network had lost them.
	maxInbox = 128
	// maxSends limits the messages that are being sent at one time. A member reads at most eight streams from another member at once, and
	// long reports need some of those.
	maxSends = 6

	// New entries are announced in rounds. In each round the digest goes to fanout members, and a round lasts roundEach for each member of
	// the cluster. So a large cluster causes no more traffic than a small one.
	fanout    = 2
	roundEach = 50 * time.Millisecond

	answerWithin = 2 * time.Second // how long a fetch waits for its piece
	maxTries     = 3               // after that many fruitless fetches, the other member has to send a new digest
	idleEvery    = 5 * time.Second // how often an idle log checks the wall clock and the members
	forgetAfter  = time.Minute     // if nobody fetches for that long, the entries are dropped from memory

	yieldFor    = 2 * time.Second  // how long sharing pauses after the daemon's loop was late: see Log.Yield
	yieldAtMost = 10 * time.Second // even if the loop stays late, the log announces and fetches that often
)

// Mesh is the part of [mesh.Mesh] that a Log needs.
type Mesh interface {
	Run(ctx context.Context) error
	Members() []mesh.Member
	Share(state func() []byte, receive func([]byte))
	SendReliable(to string, message []byte) error
}

// message is a digest, a fetch or a piece, depending on which field is set. A later release may add fields.
type message struct {
	From   string          `json:"from"`
	Digest []timeline.Head `json:"digest,omitempty"`
	Fetch  []timeline.Head `json:"fetch,omitempty"`
	Piece  *piece          `json:"piece,omitempty"`
	Asked  time.Time       `json:"asked,omitzero"` // when the fetch was sent; the piece repeats it, to show which fetch it answers

	Stopping bool `json:"stopping,omitempty"` // in a digest: the sender is shutting down, so fetch its entries now

	received time.Time
}

type piece struct {
	Entries []timeline.Entry `json:"entries"`
	More    bool             `json:"more,omitempty"` // the sender has further entries for this fetch
	Now     time.Time        `json:"now"`            // the sender's current time, on the same clock as the entries
}

// exchange copies entries between this member and the others. Only one goroutine uses it.
type exchange struct {
	*Log
	mesh  Mesh
	sends errgroup.Group

	offers   map[string]*offer        // by member: its last digest, for as long as that lists entries which are missing here
	skews    map[string]time.Duration // by member: what to add to a time on its clock to get the time on this host's clock
	told     map[string]uint64        // by member: the Log.version of the last digest that was sent to it
	fetching *fetch                   // the fetch that waits for its piece, or nil
	round    time.Time                // when the next round of announcements may begin
	used     time.Time                // when a member last asked for entries
	spoke    time.Time                // when announce and fetchMissing last ran
	whole    bool                     // Log.recent has all entries that are in the files
}

// offer is a digest that another member has sent.
type offer struct {
	digest []timeline.Head
	tries  int  // fetches since the last one that brought new entries
	urgent bool // the member is shutting down
}

// fetch is a request for entries that has not been answered yet.
type fetch struct {
	from    string
	offered []timeline.Head // the digest that led to the request
	asked   time.Time       // see message.Asked
	until   time.Time
}

// RunMesh runs the mesh, and shares the log through it. The sharing continues after ctx has ended, while the mesh says goodbye to the other
// members, so that they still learn why this member has released its claims.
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
	// Encoding fails only if the clock is beyond the year 9999. The message is then empty, and receivers ignore it.
	text, _ := json.Marshal(m)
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

// now returns the current time on the clock that the entries use.
func (l *Log) now() time.Time { return l.Wall(boottime.Now()) }

// run handles messages and shares entries until ended is closed. leaving is closed earlier, when the daemon begins to shut down. The next
// round of announcements may then start at once.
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

// Yield postpones the sharing of entries. Call it when the daemon's loop is running late: each message costs a TCP connection, and the
// renewal of permissions needs the CPU more urgently.
func (l *Log) Yield() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lateAt = time.Now()
}

// pause returns how much longer this member should neither announce nor fetch, because of [Log.Yield]. The member still answers the fetches
// of others meanwhile. There is no pause while this member is shutting down, or while a member that is shutting down has entries on offer.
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

// tidy checks whether the wall clock was set, and drops the entries from memory if nobody has asked for them for a while.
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

// send sends a message in the background. It returns false, and drops the message, if maxSends messages are already under way.
func (x *exchange) send(to string, text []byte) bool {
	return x.sends.TryGo(func() error {
		err := x.mesh.SendReliable(to, text)
		if err != nil {
			x.logger.Debug("cannot send the event history to another member", "peer", to, "err", err)
		}
		return nil
	})
}

// announce sends the digest to the members whose last digest is the most outdated. It returns how soon it should be called again.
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
	x.used = time.Now() // keep the entries in memory, because those members are about to fetch them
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

// fetchMissing asks one member for entries that are missing here, unless an earlier fetch still waits for its piece. It returns how soon it
// should be called again.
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
			return // an empty piece would tell the member that the entries no longer exist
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

// takePiece stores the entries of a piece, if it answers the current fetch. It converts their times to this host's clock.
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
		// The member has sent all that it has. It may have lost some of the entries that it offered, so stop asking for them.
		x.heads.Skip(f.offered)
	}
}
