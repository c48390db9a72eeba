package permission

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/bucket"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/status"
)

// A pair in mode quorum may have a bucket as its third voter. While the other node votes, the bucket is only looked at. When a
// vote is overdue, the holder renews by a write. A node that gets no vote takes by a write that follows its own after a whole wait.
// bucketpermit.go has the part of each claim.

// AskBucket sends an operation to the bucket. Bucket.Done has to be called with the result.
type AskBucket struct{ Operation bucket.Operation }

func (AskBucket) action() {}

// Bucket is this node's use of the bucket. A Keeper without one has a nil Bucket, which ignores results.
type Bucket struct {
	k         *Keeper
	name      string // tells this object from others
	pacer     bucket.Pacer
	storeTest storeTest
	demand    demand

	answered time.Time
	took     time.Duration // how long that answer took
	reads    failures
	writes   failures
	refused  bool                        // the last swap has had a conflict, and no read has shown why yet
	slow     struct{ reads, writes int } // how many of each in a row were slow
	troubled bool                        // the operator was told that it cannot vote

	requests map[string]request // by claim: what the write under way asks for
	seen     observed
}

// theBucket is its name as a source of permission.
const theBucket = "bucket"

// bucketSource is the bucket as a source of permission.
type bucketSource struct{ *Bucket }

func (b bucketSource) Begin(claim string) grant.Permit {
	c := b.k.claims[claim]
	c.bucket = &bucketPermit{b: b.Bucket, c: c}
	return c.bucket
}

func (b bucketSource) Could(_ time.Time, o grant.Outlook) grant.Chance {
	if slices.Contains(o.Lost, theBucket) || b.Trouble() != nil {
		return grant.Chance{Text: "the bucket cannot vote"}
	}
	const trips = 4 // a read that is under way, the one from which the wait counts, one after it, and the write
	after := grant.TakeOver(b.k.set.Mode, b.k.set.Timing, o.Advert, o.Down).ByBucket()
	return grant.Chance{By: arbiter.ByBucket, Text: "by the vote of the bucket", After: after, Lag: trips * b.took}
}

func (b bucketSource) State(time.Time) grant.State {
	s := grant.State{Name: theBucket, Store: b.stamp(), Out: b.troubled, Event: status.Event{What: status.BucketBack}}
	if s.Out && b.Trouble() != nil {
		s.Event = status.Event{What: status.BucketOut, Why: b.Trouble().Error()}
	}
	return s
}

func (b bucketSource) Show(now time.Time, s *status.Snapshot) {
	s.Bucket = &status.Bucket{AnsweredMS: status.Age(now, b.answered), Votes: true, Slow: b.Slow()}
	err := b.Trouble()
	if err != nil {
		s.Bucket.Votes = false
		s.Bucket.Why = err.Error()
	}
}

// storeTest is the result of the race at the start, by which a store shows that it keeps conditions.
type storeTest struct {
	passed bool
	err    error // why it has not passed
	unsafe bool  // it has ignored a condition
}

// demand says when a claim last needed the bucket, for each kind of need.
type demand struct{ renew, take, bid time.Time }

// demandFor is how long a demand counts. A claim that needs the bucket says so each demandEvery.
const (
	demandFor   = 400 * time.Millisecond
	demandEvery = 200 * time.Millisecond
)

// failures counts the errors of one kind of operation in a row.
type failures struct {
	count int
	last  error
}

func (f *failures) note(err error) {
	f.count++
	f.last = err
	if err == nil {
		f.count = 0
	}
}

// lasting returns the last error, unless it was the first one: a healthy store has some.
func (f *failures) lasting() error {
	if f.count < 2 {
		return nil
	}
	return f.last
}

// peer returns the other node; nil: the members are no pair, so the bucket has no vote.
func (b *Bucket) peer() *other {
	k := b.k
	// Among more members a node and the bucket are no majority.
	isPair := len(k.nodes) == 1 && len(k.witnesses) == 0
	excluded := k.roll.bar.Code != ""
	if !isPair || excluded {
		return nil
	}
	return k.others[k.nodes[0]]
}

// peerInSync reports whether the other node is reachable, and follows the same list of members.
func (b *Bucket) peerInSync(now time.Time) bool {
	o := b.peer()
	if o == nil {
		return false
	}
	reachable := !o.leaving && !o.seen.IsZero() && now.Sub(o.seen) <= b.k.fresh
	return reachable && b.k.agreement.SharesList(b.k.nodes[0])
}

// pairing returns what the disk has when this pair is known to use the same object.
func (b *Bucket) pairing() string {
	members, digest := b.k.roll.Members()
	return fmt.Sprintf("%s %d %s", b.name, members.Epoch, digest)
}

// stamp returns the stamp of the newest record, for reports; 0: there is none. A node whose disk names another bucket gives none: after a
// restart it could vote there.
func (b *Bucket) stamp() uint64 {
	object, _ := b.pacer.Object()
	pairedElsewhere := b.k.agreement.OnDisk().Bucket != "" && !b.paired()
	if pairedElsewhere || b.storeTest.unsafe {
		return 0
	}
	return object.Record.Stamp
}

// pair notes on the disk that both nodes have seen the same record with the present list of members, and forgets any other pairing.
func (b *Bucket) pair(now time.Time) {
	agreement := b.k.agreement
	drafted := agreement.Draft().Bucket
	if drafted == b.pairing() {
		return
	}
	if drafted != "" {
		agreement.SetBucket("")
		return
	}
	// Two nodes with different objects would each get a vote. Equal names prove nothing, but a stamp is unique.
	sameRecord := b.peerInSync(now) && b.stamp() != 0 && b.peer().store == b.stamp()
	if sameRecord && b.object().Record.Epoch == b.epoch() {
		agreement.SetBucket(b.pairing())
	}
}

// paired reports whether the disk says that both nodes use this object, with the present list of members.
func (b *Bucket) paired() bool { return b.k.agreement.OnDisk().Bucket == b.pairing() }

// epoch returns the epoch of the list of members in use.
func (b *Bucket) epoch() uint64 {
	return b.k.agreement.OnDisk().Members.Epoch
}

// The reasons why the bucket has no vote that are no error of the store.
var (
	errNoPair = bucket.Trouble{
		Why:  "the members are not two nodes without a witness",
		Next: "solovip member list; if that is intended, remove the bucket block and restart solovip",
	}
	errUnpaired = bucket.Trouble{
		Why:  "the two nodes have not seen the same object there yet",
		Next: "solovip status --watch; if it lasts, start both nodes with the same bucket block",
	}
	errChanging = bucket.Trouble{
		Why:  "a change of the members is under way",
		Next: "solovip member list",
	}
	errSuperseded = bucket.Trouble{
		Why:  "the object shows that the members have changed",
		Next: "solovip member list, on the other node",
	}
	errShared = bucket.Trouble{
		Why:  "a node of another cluster writes to the same object",
		Next: "give each pair its own path in the url of its bucket block, and restart solovip",
	}
	errUntried = bucket.Trouble{
		Why:  "solovip has not finished its test of the object store yet",
		Next: "solovip status --watch: this problem should clear by itself within seconds",
	}
)

// barred returns why no write may permit anything now; nil: one may.
func (b *Bucket) barred() error {
	switch {
	case b.storeTest.unsafe: // the store could let both nodes win a swap
		return b.storeTest.err
	case b.peer() == nil:
		return errNoPair
	case b.k.agreement.Changing(): // a majority of the next list does not ask the bucket
		return errChanging
	case b.object().Record.Epoch > b.epoch(): // the same, for a change that this node has missed
		return errSuperseded
	case !b.paired(): // the other node may write to another object
		return errUnpaired
	}
	return nil
}

// Trouble returns why this node could not count on the bucket's vote now; nil: it could.
func (b *Bucket) Trouble() error {
	if b.storeTest.unsafe || b.peer() == nil {
		return b.barred()
	}
	r := b.object().Record
	foreignWriter := r.Node != "" && r.Node != b.k.set.Name && r.Node != b.k.nodes[0]
	if foreignWriter && r.Epoch == b.epoch() { // in another epoch it may have been a member
		return errShared
	}
	err := cmp.Or(b.reads.lasting(), b.writes.lasting(), b.storeTest.err, b.barred())
	if err != nil {
		return err
	}
	if !b.storeTest.passed || b.answered.IsZero() {
		return errUntried
	}
	return nil
}

// Troubled reports whether the operator has been told of a Trouble that lasts.
func (b *Bucket) Troubled() bool { return b.troubled }

// Slow reports whether the store's last answers came so late that a holder could lose its claims while it renews by them.
func (b *Bucket) Slow() bool { return max(b.slow.reads, b.slow.writes) >= 2 }

// Answered returns when the store last answered; zero: never.
func (b *Bucket) Answered() time.Time { return b.answered }

// Tried handles the result of the race. With an error the store has not passed; unsafe says that it has ignored a condition.
func (b *Bucket) Tried(err error, unsafe bool) {
	if b != nil {
		b.storeTest = storeTest{err == nil, err, unsafe}
	}
}

// need returns what this node wants of the bucket now.
func (b *Bucket) need(now time.Time) (need bucket.Need) {
	mayVote := b.barred() == nil
	if mayVote {
		// An untested store may ignore conditions. And a removed node may hold by votes, which the object does not show.
		mayTake := b.storeTest.passed && !b.k.agreement.RemovedMayHold(now, 0)
		need.Renew = now.Sub(b.demand.renew) < demandFor
		need.Take = mayTake && now.Sub(b.demand.take) < demandFor
		need.Bid = mayTake && now.Sub(b.demand.bid) < demandFor
	}
	if b.peerInSync(now) && !b.storeTest.unsafe {
		r := b.object().Record
		outdated := !r.Whole || r.Epoch != b.epoch()
		// Until they are paired the nodes only read a good record, so that both get to see the same stamp.
		need.Probe = outdated || b.paired()
		need.Soon = outdated || !need.Probe
	}
	writesInDoubt := b.writes.count > 0 || b.slow.writes > 0
	if writesInDoubt && mayVote { // only a write shows that they work again
		need.Probe = true
		need.Soon = true
	}
	return need
}

// object returns the object as it was last seen. A restored one proves no more than a deleted one.
func (b *Bucket) object() bucket.Object {
	o, _ := b.pacer.Object()
	o.Record.Whole = o.Record.Whole && !b.restored(o.Record)
	return o
}

// restored reports whether this node has seen a newer record.
func (b *Bucket) restored(r bucket.Record) bool {
	return r.Serial != 0 && r.Serial < b.k.Runs.known.Serial
}

// Update stores the pairing, and tells the operator when the bucket loses its vote or has it again.
func (b bucketSource) Update(now time.Time) {
	if b.k.started.IsZero() {
		return
	}
	b.pair(now)
	err := b.Trouble()
	hadTimeToAnswer := now.Sub(b.k.started) >= bucket.ReadEvery
	switch {
	case err == nil && b.troubled:
		b.troubled = false
		b.k.tell(false, "", "the bucket can vote", "")
	case err != nil && !b.troubled && hadTimeToAnswer:
		b.troubled = true
		b.k.tell(true, "", "the bucket cannot vote: both nodes are needed", err.Error())
	}
}

func (b bucketSource) Send(now time.Time) {
	need := b.need(now)
	step, at := b.pacer.Next(now, need)
	if step == bucket.Rest || now.Before(at) {
		return
	}
	var write *bucket.Record
	id := b.k.NewRequest()
	if step == bucket.Write {
		write = b.prepareWrite(now, id, need)
	}
	b.k.emit(AskBucket{b.pacer.Send(now, id, write)})
}

func (b bucketSource) Due(now time.Time) time.Time {
	_, at := b.pacer.Next(now, b.need(now))
	if now.Before(at) && !b.k.started.IsZero() {
		return at
	}
	return time.Time{}
}

// Done handles the result of an AskBucket.
func (b *Bucket) Done(now time.Time, r bucket.Result) {
	if b == nil {
		return
	}
	before := b.object()
	out, expected := b.pacer.Done(now, r)
	if !expected {
		return
	}
	b.countFailures(r, out, before)
	if r.Err != nil {
		return
	}
	slow := &b.slow.reads
	if out.Write != nil { // a quick read says nothing about writes
		slow = &b.slow.writes
	}
	b.answered = now
	b.took = now.Sub(out.Sent)
	*slow++
	if b.took <= bucket.Slow {
		*slow = 0
	}
	switch {
	case !out.Done:
	case out.Write != nil:
		b.written(now, out)
	case r.Object.Version != before.Version:
		b.learn(now, r.Object, before)
	}
	b.k.Runs.count(b.object().Record.Serial)
}

// countFailures counts the failures. A swap that was refused has only lost a race if the next read shows another version.
func (b *Bucket) countFailures(r bucket.Result, out bucket.Outcome, before bucket.Object) {
	switch {
	case r.Conflict:
		b.refused = true
	case out.Write != nil:
		b.writes.note(r.Err)
	default:
		b.reads.note(r.Err)
		if r.Err != nil || !b.refused {
			return
		}
		b.refused = false
		if r.Object.Version == before.Version {
			b.writes.note(errRefused)
		} else {
			b.writes.note(nil)
		}
	}
}

// errRefused is what a proxy looks like that answers writes itself, or reads from its cache.
var errRefused = bucket.Trouble{
	Why:  "the object store refuses a conditional write with the ETag that it has just returned",
	Next: "check the store, and any proxy or cache in front of it; then test them with `solovip witness setup`",
}

// learn notes what a record says that this node has not written just now.
func (b *Bucket) learn(now time.Time, o, before bucket.Object) {
	k := b.k
	r := o.Record
	if o.Version == "" {
		k.tell(true, "", "the object in the bucket was deleted: it is written again", "")
		return
	}
	if b.restored(r) {
		k.tell(true, "", "the object in the bucket is older than one that this node has seen: it counts as deleted", "")
	}
	ownWrite := r.Node == k.set.Name && r.Incarnation == k.incarnation
	if ownWrite {
		return // its tokens may be of a take that this node goes on with
	}
	for name, c := range r.Claims {
		k.Learn(name, c.Token)
		if c.GuardMS != 0 {
			k.learnLimit(name, fromBucket, time.Duration(min(c.GuardMS, LongestPromise.Milliseconds()))*time.Millisecond)
		}
		if c.Held {
			k.tokens.SawHolder(name, c.Token)
		}
	}
	k.Runs.learn(r.Runs)
	b.seen.renewed = time.Time{}
	// The first record that is read may be of any age. Only a change shows that its writer is alive.
	seenRenewing := before.Version != "" && r.Purpose == bucket.Holds
	if seenRenewing {
		_, since := b.pacer.Object()
		b.seen.renewed = later(since, now.Add(-bucket.WriteEvery/2))
	}
}

// fromBucket is the source of what a record says about guarded services. No member can have this name.
const fromBucket = "the bucket"
