package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness/bucket"
)

// With Shape.Bucket the World's Store is an object store, with the same faults: it is off, slow or read-only, loses its replies, and its
// object is deleted or restored.

// bucketName is the URL in all files.
const bucketName = "https://store.example/bucket/pair"

// youngestBackup is the age from which a backup of the object may be restored: see A8 in docs/reference/limits.md.
const youngestBackup = 2*bucket.Wait + time.Second

// PairOf returns the pair with a bucket that belongs to a seed. It may get more members for a while.
func PairOf(seed uint64) Shape {
	r := rand.New(rand.NewPCG(seed, 3))
	s := ShapeOf(seed)
	s.Mode, s.Nodes, s.Voter, s.Bucket, s.Spare = arbiter.ModeQuorum, 2, false, true, r.IntN(4)/3
	s.Isolation, s.Database = arbiter.IsolationClaim, s.Spare == 0 && r.IntN(5) == 0
	return s
}

// Traffic counts the operations that have reached the bucket.
type Traffic struct {
	Reads, Writes int
	Closest       time.Duration // the shortest time between two writes of one node

	last map[*daemon]time.Duration
}

func (t *Traffic) count(d *daemon, op bucket.Operation, sent time.Duration) {
	if op.Write == nil {
		t.Reads++
		return
	}
	if before, wrote := t.last[d]; wrote && sent > before && (t.Closest == 0 || sent-before < t.Closest) {
		t.Closest = sent - before
	}
	if t.last == nil {
		t.last = map[*daemon]time.Duration{}
	}
	t.Writes, t.last[d] = t.Writes+1, sent
}

// paired reports whether the members are two nodes that both know that they use the same object.
func (w *World) paired() bool {
	if !w.Shape.Bucket || len(w.plan.List) != 2 {
		return false
	}
	return !slices.ContainsFunc(w.Hosts, func(h *Host) bool {
		kept := h.disk.Enrolled
		return w.planned(h) && (kept.Bucket != fmt.Sprintf("%s %d %s", bucketName, kept.Members.Epoch, kept.Members.Digest()) || !kept.Members.Same(w.plan))
	})
}

// tryBucket is the race at the start. The simulated store never lies.
func tryBucket(d *daemon) {
	w := d.host.world
	d.after(w.upTo(time.Second), func() {
		if w.Store.Up && !w.Store.ReadOnly && w.reachable(d.host.number) {
			d.step(node.BucketTried{})
			return
		}
		d.step(node.BucketTried{Err: errRefused})
		d.after(bucket.ReadEvery, func() { tryBucket(d) })
	})
}

// askBucket takes an operation to the bucket and brings the result back. One that has timed out may still arrive.
func askBucket(d *daemon, op bucket.Operation) {
	w, s, i, store := d.host.world, d.host.world.Store, d.host.number, len(d.host.world.Hosts)
	answered, sent := false, w.Now
	reply := func(r bucket.Result) {
		if !answered {
			answered = true
			d.step(node.BucketDone{Result: r})
		}
	}
	d.after(bucket.Timeout, func() { reply(bucket.Result{ID: op.ID, Err: errLost}) })
	takes := func(from, to int) time.Duration { return s.Away/2 + w.latency(from, to, Etcd) + w.upTo(s.Slow+1) }
	there := takes(i, store)
	if !s.Up || !w.reachable(i) {
		if w.chance(2) {
			d.after(there, func() { reply(bucket.Result{ID: op.ID, Err: errRefused}) })
			return
		}
		there = w.upTo(longDelay) // it was under way when the link broke
	}
	w.After(there, func() {
		if !s.Up || !w.passes(i, store, Etcd) {
			return
		}
		s.Traffic.count(d, op, sent)
		r := s.operate(op)
		if w.passes(store, i, Etcd) && w.Rand.Float64() >= s.Loses {
			w.After(takes(store, i), func() { d.receive(traffic(Etcd), func() { reply(r) }) })
		}
	})
}

// operate carries out an operation. Equal records have equal versions, as in a real store.
func (s *Store) operate(op bucket.Operation) bucket.Result {
	switch {
	case op.Write == nil:
	case s.ReadOnly:
		return bucket.Result{ID: op.ID, Err: errReadOnly}
	case op.If != s.data.object.Version:
		s.world.note("the bucket refuses a swap of %s", op.Write.Node)
		return bucket.Result{ID: op.ID, Conflict: true}
	default:
		s.data.object = bucket.Object{Version: op.Write.Node + strconv.FormatUint(op.Write.Stamp, 10), Record: *op.Write}
		if op.Write.Purpose == bucket.Holds {
			s.holds[op.Write.Node] = s.world.Now
		}
		s.world.note("the bucket has a record of %s: %s, epoch %d, %v", op.Write.Node, op.Write.Purpose, op.Write.Epoch, op.Write.Claims)
	}
	return bucket.Result{ID: op.ID, Object: s.data.object}
}

// Writer returns the node whose record the bucket has.
func (s *Store) Writer() string { return s.data.object.Record.Node }

// Version returns the version of that record.
func (s *Store) Version() string { return s.data.object.Version }

// rivalRenews reports whether the other node may just have held another claim by the bucket. It tells of a write only when it has the answer.
func (w *World) rivalRenews(h *Host) bool {
	return len(w.Shape.Claims) > 1 && slices.ContainsFunc(w.Hosts, func(o *Host) bool {
		at, wrote := w.Store.holds[o.Name]
		return o.Name != h.Name && wrote && w.Now-at <= bucket.Timeout+bucket.Wait
	})
}

// twins reports whether two machines of a pair with a bucket have one name. If the other node then loses its disk, it makes a new cluster
// with one of them: docs/reference/limits.md has that case.
func (w *World) twins() bool {
	return w.Shape.Bucket && slices.ContainsFunc(w.Hosts, func(h *Host) bool {
		return slices.ContainsFunc(w.Hosts, func(o *Host) bool { return o != h && o.Name == h.Name })
	})
}
