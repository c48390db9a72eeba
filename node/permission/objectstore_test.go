package permission_test

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness/bucket"
)

// This is the rig's bucket, with the steps that concern it.

var (
	bucketPair = site{mode: arbiter.ModeQuorum, members: "n1 n2", settings: withBucket}
	errStore   = errors.New("503 from the store")
	errLies    = errors.New("it ignores conditions")
)

func withBucket(set *permission.Settings) { set.Bucket = "s3://site/pair" }

type objectStore struct {
	object            bucket.Object
	versions          int
	readErr, writeErr error
	writeLag          time.Duration
	refuses           bool           // each swap has a conflict
	stalls            bucket.Purpose // writes with this purpose stay under way
}

func (s *objectStore) put(record bucket.Record) {
	s.versions++
	s.object = bucket.Object{Version: strconv.Itoa(s.versions), Record: record}
}

func (r *rig) serve(a permission.AskBucket) {
	s, op := &r.store, a.Operation
	result := bucket.Result{ID: op.ID}
	switch {
	case op.Write == nil && s.readErr != nil:
		result.Err = s.readErr
	case op.Write == nil:
		result.Object = s.object
	case op.Write.Purpose == s.stalls:
		r.pending = append(r.pending, a)
		return
	case s.writeErr != nil:
		result.Err = s.writeErr
	case s.refuses || op.If != s.object.Version:
		result.Conflict = true
	default:
		r.now = r.now.Add(s.writeLag)
		s.put(*op.Write)
		result.Object = s.object
	}
	r.Bucket.Done(r.now, result)
}

func storePasses(r *rig)   { r.Bucket.Tried(nil, false) }
func storeUntried(r *rig)  { r.Bucket.Tried(errStore, false) }
func storeLies(r *rig)     { r.Bucket.Tried(errLies, true) }
func storeRefuses(r *rig)  { r.store.refuses = true }
func readsFail(r *rig)     { r.store.readErr = errStore }
func writesFail(r *rig)    { r.store.writeErr = errStore }
func writesLag(r *rig)     { r.store.writeLag = bucket.Slow + tick }
func storeWorks(r *rig)    { r.store = objectStore{object: r.store.object, versions: r.store.versions} }
func objectDeleted(r *rig) { r.store.object = bucket.Object{} }

// peerSeesObject lets n2 report the newest record.
func peerSeesObject(r *rig) {
	if report := r.reports["n2"]; report != nil {
		report.Store = r.store.object.Record.Stamp
	}
}

// pairs starts a node whose peer uses the same object.
func pairs(r *rig) { do(joins, storePasses, fromNowOn(peerSeesObject))(r) }

// paired is pairs, and waits until the first write is too old to begin a series.
func paired(r *rig) { do(pairs, pass(7*second))(r) }

// alone is paired, with a peer that has stopped.
func alone(r *rig) { do(paired, stops("n2"))(r) }

// bids asks for "web" for less than a take needs.
func bids(r *rig) { during(2*second, obtains)(r) }

// written replaces the object by a probe of n2 with some changes.
func written(changes ...func(*bucket.Record)) step {
	return func(r *rig) {
		record := bucket.Record{
			Node: "n2", Incarnation: thisRun, Stamp: r.seq + 1, Purpose: bucket.Probe, Epoch: 3, Serial: 10, Whole: true,
			Claims: map[string]bucket.Claim{},
		}
		for _, change := range changes {
			change(&record)
		}
		r.store.put(record)
	}
}

// reads is written, and waits until this node has read the record.
func reads(changes ...func(*bucket.Record)) step { return do(written(changes...), nextOperation) }

func nextOperation(r *rig) {
	before := count[permission.AskBucket](r)
	r.until(2*bucket.ReadEvery, func() bool { return count[permission.AskBucket](r) > before })
}

func byNode(name string) func(*bucket.Record) {
	return func(record *bucket.Record) { record.Node = name }
}

func ofEpoch(epoch uint64) func(*bucket.Record) {
	return func(record *bucket.Record) { record.Epoch = epoch }
}

func numbered(serial uint64) func(*bucket.Record) {
	return func(record *bucket.Record) { record.Serial = serial }
}
func notWhole(record *bucket.Record)    { record.Whole = false }
func ofFormerRun(record *bucket.Record) { record.Incarnation = formerRun }

func holdingWeb(record *bucket.Record) {
	record.Purpose = bucket.Holds
	record.Claims["web"] = bucket.Claim{Token: 9, Held: true}
}

// underWay repeats a step until a write with the purpose is sent. That stays without an answer until it lands.
func underWay(purpose bucket.Purpose, s step) step {
	return func(r *rig) {
		mark(r)
		r.store.stalls = purpose
		r.until(3*bucket.Wait, func() bool {
			s(r)
			return lastWrite(r).Purpose == purpose
		})
		want(r, "the write under way", lastWrite(r).Purpose, purpose)
	}
}

func takeUnderWay(r *rig)    { underWay(bucket.Holds, obtains)(r) }
func renewalUnderWay(r *rig) { do(adopts, underWay(bucket.Holds, renews))(r) }

func lands(r *rig) {
	r.store.stalls = ""
	r.answer()
}

// lastWrite returns the newest record that this node has sent; zero: there is none.
func lastWrite(r *rig) bucket.Record {
	for _, a := range slices.Backward(emitted[permission.AskBucket](r)) {
		if a.Operation.Write != nil {
			return *a.Operation.Write
		}
	}
	return bucket.Record{}
}
