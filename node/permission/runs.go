package permission

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/witness"
)

// This file replicates the record of who last ran a stateful service, which keeps a node with outdated data from taking over.
//
// The record is kept by the same parties that give permission: the members, the witness, or the bucket (an object store that a pair of
// nodes can use as its third voter). After a new holder has got permission, it reads the record from enough of those parties. Its own
// record "counts" once enough of them have stored it while the permission lasts. "Enough" is chosen so that the parties that are read
// always include one that has stored the record. So every holder reads the last record that counted.
//
// A member passes on only what is on its disk. Otherwise it could confirm a record, crash, and come back without that record.
//
// A "run" is one holder's time with the service, and a mark identifies the record of that run. Each record is kept under the name of the
// service's guard, which is its configuration block.

// StoreRuns writes the records to disk. Runs.Stored has to be called with the result.
type StoreRuns struct{ Kept succession.Kept }

func (StoreRuns) action() {}

// Runs is this member's copy of the records of who last ran each guarded service. A holder calls Inquire until Unread is empty, then
// Write, and then Inquire again until Counts is true.
type Runs struct {
	k             *Keeper
	known, stored succession.Kept
	list          succession.List // stored, encoded for reports
	dirty         bool            // known has changed since the last StoreRuns
	counted       bool            // known.Serial has changed since the last StoreRuns
	storing       bool
	retry         time.Time                  // after a failed write, no write begins before this
	heard         map[string]succession.List // by member: the last report
	recorded      map[string]succession.List // by node: its last record at the witness
	answers       map[string]arbiter.Answer  // by member: its answer to the latest request
}

func newRuns(k *Keeper, kept succession.Kept) *Runs {
	return &Runs{
		k: k, known: kept, stored: kept, list: kept.Book.List(),
		heard: map[string]succession.List{}, recorded: map[string]succession.List{}, answers: map[string]arbiter.Answer{},
	}
}

// List returns the records that are on this member's disk, for its reports.
func (r *Runs) List() succession.List { return r.list }

// Last returns the newest record of a guard that is known here.
func (r *Runs) Last(guard string) succession.Run { return r.known.Book[guard] }

// Keeps reports whether the newest record of the guard forbids this node to run the service, because its data may be outdated.
func (r *Runs) Keeps(guard string) bool {
	// Cleared is the last run that this node has caught up with. Only a later run can keep the node out.
	return r.Last(guard).Keeps(r.k.set.Name, r.known.Cleared[guard])
}

// Clear records that this node has caught up with all runs up to the mark, so that they no longer keep it out.
func (r *Runs) Clear(guard string, upTo succession.Mark) {
	r.known = r.known.Clear(guard, upTo)
	r.dirty = true
}

// Write records that this node runs the guard's service, and returns the mark to pass to [Runs.Counts]. If alone is true, the record
// keeps all other nodes out until they have caught up.
func (r *Runs) Write(now time.Time, guard string, token arbiter.Token, alone bool) succession.Mark {
	next := r.Last(guard).Next(r.k.set.Name, uint64(token), alone)
	r.known.Book, _ = r.known.Book.With(succession.Book{guard: next})
	r.Clear(guard, next.At)
	r.flush(now)
	return next.At
}

// learn notes newer records.
func (r *Runs) learn(l succession.List) {
	b, _ := l.Book() // it was checked when it was decoded
	merged, news := r.known.Book.With(b)
	if news {
		r.known.Book = merged
		r.dirty = true
	}
}

// learnFrom is like learn, but skips the decoding if the source has sent the same list as last time.
func (r *Runs) learnFrom(sources map[string]succession.List, name string, l succession.List) {
	before, known := sources[name]
	if !known || before != l {
		sources[name] = l
		r.learn(l)
	}
}

// count remembers the highest serial number of the bucket's object, which grows with each write. If the bucket later shows a lower number,
// the object was restored from a backup, and may lack records. The number goes to disk only if there are records to lose, and nothing waits
// for that write. Despite their names, count and r.counted have nothing to do with [Runs.Counts].
func (r *Runs) count(serial uint64) {
	if serial > r.known.Serial {
		r.known.Serial = serial
		r.counted = len(r.known.Book) > 0
	}
}

// flush emits a StoreRuns if something has changed and no write is under way.
func (r *Runs) flush(now time.Time) {
	unreached := func(name string) bool {
		_, reported := r.heard[name]
		return !reported
	}
	// A member with a new disk may have lost records, so its copy is not "whole" at first. Each node keeps the records that it wrote
	// itself, so the copy becomes whole once all other nodes (r.k.nodes) have reported theirs.
	becomesWhole := !r.known.Whole && len(r.known.Book) > 0 && !slices.ContainsFunc(r.k.nodes, unreached)
	if becomesWhole {
		r.known.Whole = true
		r.dirty = true
	}
	changed := r.dirty || r.counted
	diskReady := !r.storing && !now.Before(r.retry)
	if changed && diskReady {
		r.dirty = false
		r.counted = false
		r.storing = true
		r.k.emit(StoreRuns{r.known})
	}
}

// Stored handles the result of a StoreRuns.
func (r *Runs) Stored(now time.Time, kept succession.Kept, err error) {
	r.storing = false
	if err != nil {
		r.dirty = true
		r.retry = now.Add(time.Second)
		return
	}
	r.stored = kept
	r.list = kept.Book.List()
	// In mode lease, the stored records also go into this node's record at the witness. Hasten sends that at once, because a new holder may
	// be waiting for its record to count.
	l := r.k.lease
	if l != nil {
		witness.TellRuns(l.Lease, r.list)
		l.Hasten(now)
	}
}

// Asked answers a member's request for the records.
func (r *Runs) Asked(req arbiter.Request) {
	r.learn(req.Runs)
	r.k.emit(Reply{arbiter.Answer{
		ID: req.ID, From: r.k.set.Name, To: req.From, Claim: req.Claim, Yes: true, Runs: r.list, Whole: r.stored.Whole,
	}})
}

func (r *Runs) answered(a arbiter.Answer) {
	r.learn(a.Runs)
	if a.Yes && a.ID > r.answers[a.From].ID { // a member whose solovip version is too old to keep the records says no
		r.answers[a.From] = a
	}
}

// Inquiry is the state of one holder's requests for the records. Pass a zero Inquiry to [Runs.Inquire] to begin.
type Inquiry struct {
	first        uint64 // the number of its first request
	began, asked time.Time
}

// The requests of an Inquiry follow each other quickly at first, because clients wait. The pause between two requests is a quarter of the
// time that the Inquiry has taken so far, within these limits.
const (
	inquireSoonest = 20 * time.Millisecond
	inquireLatest  = 200 * time.Millisecond
)

// Inquire sends this node's records to the members, and asks for theirs, if that is due. It returns when it is due again.
func (r *Runs) Inquire(now time.Time, q *Inquiry) time.Time {
	if q.first == 0 {
		*q = Inquiry{first: r.k.NewRequest(), began: now}
		if r.k.lease != nil {
			r.k.lease.Hasten(now)
		}
	}
	every := min(max(q.asked.Sub(q.began)/4, inquireSoonest), inquireLatest)
	if q.asked.IsZero() || now.Sub(q.asked) >= every {
		q.asked = now
		id := r.k.NewRequest()
		for _, name := range slices.Concat(r.k.nodes, r.k.witnesses) {
			r.k.emit(Ask{arbiter.Request{ID: id, Kind: arbiter.RequestRuns, To: name, Claim: arbiter.AboutRuns, Runs: r.list}})
		}
	}
	return q.asked.Add(every)
}

// Unread returns the nodes that may have written a newer record than this node knows. The result is empty once enough members have answered
// the Inquiry.
//
// In mode lease, each node also copies its records to the witness, so reading the witness replaces that node's answer. But a node of which
// the witness knows nothing still has to answer itself, because the witness may have lost its data.
func (r *Runs) Unread(q Inquiry) []string {
	// An answer from before the inquiry may lack what the previous holder wrote last.
	answered := func(name string) bool { return q.first != 0 && r.answers[name].ID > q.first }
	missing := slices.DeleteFunc(slices.Clone(r.k.nodes), answered)
	// Only members whose copy is whole count towards a majority. Suppose that n1 and n2 stored the last record, and n2 then got a new disk.
	// n2 and n3 would be a majority, although neither has that record.
	answeredWhole := func(name string) bool { return answered(name) && r.answers[name].Whole }
	// seen.read is when this node sent its last successful write to the bucket. Such a write has merged the object's complete records with
	// this node's own, so it counts as a read.
	readBucket := r.k.Bucket != nil && r.stored.Whole && r.k.Bucket.seen.read.After(q.began)
	l := r.k.lease
	switch {
	case q.first == 0: // nobody has been asked yet
	// The witness has been read since the inquiry began, and Met says whether it has a record of a node.
	case l != nil && witness.ReadSince(l.Lease, q.began):
		return slices.DeleteFunc(missing, l.Met)
	case readBucket, r.majority(r.stored.Whole, answeredWhole):
		return nil
	}
	return missing
}

// Counts reports whether the record with the mark at is stored widely enough that every later holder will read it. forced says that this
// node holds by a forced takeover, in which case its own disk is enough.
func (r *Runs) Counts(guard string, at succession.Mark, forced bool) bool {
	has := func(l succession.List) bool {
		b, _ := l.Book() // it was checked when it was decoded
		return b[guard].At == at
	}
	confirms := func(name string) bool { return has(r.answers[name].Runs) || has(r.heard[name]) }
	if r.stored.Book[guard].At != at {
		return false // each of the sets below includes this node's disk
	}
	// ToldRuns and seen.runs are the records that the witness and the bucket have confirmed to this node. Every later holder has to read
	// from there, or else ask this node.
	atWitness := r.k.lease != nil && has(witness.ToldRuns(r.k.lease.Lease))
	inBucket := r.k.Bucket != nil && has(r.k.Bucket.seen.runs)
	if forced || atWitness || inBucket {
		return true
	}
	onAllNodes := !slices.ContainsFunc(r.k.nodes, func(name string) bool { return !confirms(name) })
	return onAllNodes || r.majority(true, confirms)
}

// majority reports whether the cluster is in mode quorum, and counts is true for a majority of its members. self says whether this
// member is one of them.
func (r *Runs) majority(self bool, counts func(name string) bool) bool {
	if !r.k.Voting() {
		return false
	}
	names, needed := r.k.voters()
	if !self { // needed assumes that this member counts itself
		needed++
	}
	return len(slices.DeleteFunc(names, func(name string) bool { return !counts(name) })) >= needed
}
