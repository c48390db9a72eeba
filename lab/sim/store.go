package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/solovip/solovip/lab/tinyetcd"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// Store is an etcd as package witness sees it: versions, comparisons, one revision, and streams that report changes.
type Store struct {
	holds map[string]time.Duration // by node: when the bucket last got a record by which it holds or takes

	Up       bool
	ReadOnly bool          // full: it answers, but refuses to write
	Slow     time.Duration // the longest delay of a swap at the etcd, and again of its reply
	Loses    float64       // how likely a reply is lost

	Away    time.Duration // with Shape.Bucket: the time of a request and its answer
	Traffic Traffic

	world *World
	run   int // numbers the starts; connections and the messages on them do not survive a restart
	data  records
}

type records struct {
	tinyetcd.Records
	object bucket.Object
}

func newStore(w *World) *Store {
	return &Store{holds: map[string]time.Duration{}, Up: true, world: w, data: records{Records: tinyetcd.Empty(1)}}
}

// Switch starts or stops the etcd. Its data stay.
func (s *Store) Switch(up bool) {
	s.world.note("the witness is up: %t", up)
	switch {
	case s.Up && !up:
		s.hangUp()
	case up && !s.Up:
		s.data.Term++
	}
	s.Up = up
	s.world.look()
}

// Wipe replaces the data by a new, empty store, as when the witness's disk is replaced.
func (s *Store) Wipe() {
	s.world.note("the witness is wiped")
	// An etcd that is set up in the same way has the same ID, otherwise it has a new one.
	s.put(records{Records: tinyetcd.Empty(s.data.ClusterID + uint64(s.world.Rand.IntN(2)))})
}

// Replace puts an empty etcd of another cluster in the place of this one.
func (s *Store) Replace() { s.put(records{Records: tinyetcd.Empty(s.data.ClusterID + 1)}) }

// Backup copies the data. The returned function restores the copy.
func (s *Store) Backup() func() {
	old, made := s.data, s.world.Now // nobody writes to the maps in it
	return func() {
		if s.world.Shape.Bucket && s.world.Now-made < youngestBackup {
			return
		}
		s.world.note("the witness is restored from a backup, revision %d -> %d", s.data.Revision, old.Revision)
		old.Term++ // if the data directory was copied back
		if s.world.chance(2) {
			old.Term = tinyetcd.FirstTerm // if it was a snapshot
		}
		if s.world.Now-made <= s.world.most.Timing.Wait && old.Term == s.data.Term {
			old.Term++ // nobody makes a backup, stops the etcd and restores it that quickly
		}
		s.put(old)
	}
}

func (s *Store) put(r records) {
	for name, had := range s.data.Claims {
		if had.Record.Token > r.Claims[name].Record.Token {
			s.world.Check.Unrecorded(name, had.Record.Token)
		}
	}
	for name, had := range s.data.object.Record.Claims {
		if had.Token > r.object.Record.Claims[name].Token {
			s.world.Check.Unrecorded(name, had.Token)
		}
	}
	s.data = r
	s.world.Check.Forgot()
	s.hangUp()
	s.world.distrust()
}

// hangUp ends all connections. Messages that are still on their way do not arrive.
func (s *Store) hangUp() {
	s.run++
	for _, h := range s.world.Hosts {
		if h.daemon != nil {
			h.daemon.breakWatch()
		}
	}
}

// do carries out a swap.
func (s *Store) do(by *daemon, swap witness.Swap) witness.Outcome {
	done := s.data.Fits(swap)
	// A new machine cannot tell a wiped witness from that of a new cluster, and knows no token of the holdings since the wipe: see
	// "Lost disks" in docs/reference/limits.md.
	if done && swap.Members != nil && s.data.Members.Version == 0 && by.host.disk.Enrolled.Members.Epoch == 0 {
		s.world.Check.Forgot()
		if by.host.misled() {
			s.world.excuseFounder(by.host)
		}
	}
	// The list that the node followed when it sent the swap counts. It may have heard of a newer one since.
	own := slices.IndexFunc(swap.Nodes, func(r witness.NodeRecord) bool { return r.Node == by.host.Name && r.Epoch != 0 })
	if done && own >= 0 && swap.Members == nil && s.data.Members.Version != 0 {
		s.world.Check.Wrote(s.world.Now, by.host.Name, swap.Nodes[own].Epoch, s.data.Members.Record.Epoch)
		s.world.report()
	}
	if done && swap.Writes() {
		s.write(by.host, swap)
	}
	return witness.Outcome{Done: done, Observation: s.data.Observation}
}

func (s *Store) write(by *Host, swap witness.Swap) {
	news := s.data.Write(swap)
	if swap.Members != nil {
		s.world.note("the witness has the members %v", swap.Members)
	}
	for _, r := range swap.Claims {
		s.written(by, r)
	}
	for _, h := range s.world.Hosts {
		if h.daemon != nil {
			h.daemon.watched(news)
		}
	}
}

// written has the checker judge the record of a release: whoever reads it may take the claim at once.
func (s *Store) written(h *Host, r witness.ClaimRecord) {
	w := s.world
	w.minted[w.Shape.claim(r.Claim)][r.Token] = r.Holder
	w.note("the witness has %s: holder %s, token %d, released %t %s", r.Claim, r.Holder, r.Token, r.Released, r.To)
	present := h.disk.Tokens[r.Claim]
	if h.daemon != nil {
		present = h.daemon.token[w.Shape.claim(r.Claim)]
	}
	if r.Released && h.Name == r.Holder && r.Token >= present {
		// The release of an earlier holding lets nobody else take the claim: while the present one lasts by promises,
		// they bind all others.
		w.Check.Released(w.Now, r.Claim, h.sighting(w.Shape.claim(r.Claim)))
		w.report()
	}
}

var (
	errLost     = errors.Join(errors.New("no reply from the witness"), context.DeadlineExceeded)
	errRefused  = errors.New("connection refused")
	errReadOnly = errors.New("etcdserver: mvcc: database space exceeded")
)

// longDelay is the longest time that a swap can be under way. Nobody waits that long for the reply.
const longDelay = 4 * time.Second

// askWitness takes a swap to the witness and brings the result back. Each direction can fail separately.
func (d *daemon) askWitness(op witness.Operation) {
	w, i, etcd := d.host.world, d.host.number, len(d.host.world.Hosts)
	answered := false
	reply := func(ev node.WitnessDone) {
		if !answered {
			answered = true
			d.step(ev)
		}
	}
	d.after(op.Timeout, func() { reply(node.WitnessDone{ID: op.ID, Err: errLost}) })
	there := w.latency(i, etcd, Etcd)
	switch {
	case !w.Store.Up || !w.passes(i, etcd, Etcd) || !w.passes(etcd, i, Etcd):
		switch w.Rand.IntN(3) {
		case 0: // the swap was not even sent, and the client knows that
			d.after(there, func() { reply(node.WitnessDone{ID: op.ID, Err: errRefused, Refused: true}) })
			return
		case 1:
			return
		}
		there = w.upTo(longDelay) // the swap was under way when the link broke; it may still arrive
	case !w.Shape.Steady && w.chance(64) && w.Now >= d.smooth:
		there = w.upTo(longDelay)
		d.smooth = w.Now + 2*w.most.Timing.Hold
	case w.Store.Slow > 0:
		there += w.upTo(w.Store.Slow)
	}
	d.sent(op)
	run := w.Store.run
	w.After(there, func() {
		if w.Store.Up && w.Store.run == run && w.passes(i, etcd, Etcd) {
			d.arrives(op, reply)
		} else {
			d.failed(op)
			if w.Store.run != run {
				d.receive(traffic(Etcd), func() { reply(node.WitnessDone{ID: op.ID, Err: errLost}) })
			}
		}
	})
}

// arrives carries out a swap that has reached the witness.
func (d *daemon) arrives(op witness.Operation, reply func(node.WitnessDone)) {
	w, i, etcd := d.host.world, d.host.number, len(d.host.world.Hosts)
	ev := node.WitnessDone{ID: op.ID}
	if w.Store.ReadOnly && op.Swap.Writes() {
		ev.Err, ev.Refused = errReadOnly, true
		d.failed(op)
	} else {
		ev.Outcome = w.Store.do(d, op.Swap)
		d.landed(op, ev.Outcome)
	}
	back := w.latency(etcd, i, Etcd)
	if w.Store.Slow > 0 {
		back += w.upTo(w.Store.Slow)
	}
	if !w.passes(etcd, i, Etcd) || w.Store.Loses > 0 && w.Rand.Float64() < w.Store.Loses {
		return
	}
	run := w.Store.run
	w.After(back, func() {
		if w.Store.run != run { // the connection was reset, and the client notices that
			ev = node.WitnessDone{ID: op.ID, Err: errLost}
		}
		d.receiveUrgent(traffic(Etcd), func() { reply(ev) })
	})
	if w.chance(64) { // the reply arrives a second time, late
		w.After(back+w.upTo(longDelay), func() { d.receive(traffic(Etcd), func() { d.step(ev) }) })
	}
}

// watch is the stream on which a daemon learns of changes.
type watch struct {
	on   bool
	life int           // numbers the streams
	last time.Duration // when the last change arrives; later changes never overtake it
}

// watchPause is the pause between two attempts to watch.
const watchPause = 250 * time.Millisecond

// resync starts a stream with a complete reading, as soon as the witness can be reached.
func (d *daemon) resync() {
	if d.watch.on || d.host.daemon != d {
		return
	}
	w, i, etcd := d.host.world, d.host.number, len(d.host.world.Hosts)
	if d.runs() && w.Store.Up && w.reachable(i) {
		d.watch = watch{on: true, life: d.watch.life + 1, last: w.Now}
		d.stream(w.Store.data.Observation, w.latency(i, etcd, Etcd))
		return
	}
	d.host.after(watchPause, d.resync)
}

// reachable reports whether a stream between the host and the witness works.
func (w *World) reachable(i int) bool {
	return w.passes(i, len(w.Hosts), Etcd) && w.passes(len(w.Hosts), i, Etcd)
}

// watched sends a change on the stream. If the witness cannot be reached, the stream breaks.
func (d *daemon) watched(news witness.Observation) {
	switch {
	case !d.watch.on:
	case !d.host.world.reachable(d.host.number):
		d.breakWatch()
	default:
		d.stream(news, 0)
	}
}

func (d *daemon) stream(o witness.Observation, wait time.Duration) {
	w, life := d.host.world, d.watch.life
	wait += w.latency(len(w.Hosts), d.host.number, Etcd)
	if w.Store.Slow > 0 {
		wait += w.upTo(w.Store.Slow)
	}
	d.watch.last = max(d.watch.last, w.Now+wait)
	w.After(d.watch.last-w.Now, func() {
		d.receive(traffic(Etcd), func() {
			if d.watch.life == life {
				d.step(node.WitnessSeen{Observation: o})
			}
		})
	})
}

func (d *daemon) breakWatch() {
	if d.watch.on {
		d.watch.on = false
		d.host.after(watchPause, d.resync)
	}
}
