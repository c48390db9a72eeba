package permission

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness/bucket"
)

// In a cluster of two nodes in mode quorum, one object in an object-store bucket can be the third voter. Nodes write that object by
// compare-and-swap, so only one of two competing writes succeeds.
//
// While the other node votes, the bucket is only monitored. If that vote is overdue, the holder renews its permission by writing the
// object. A node that wants to take over without a vote writes once, waits until the holder's permission must have expired, and writes
// again. It wins only if nobody else has written in between.
//
// This file schedules the reads and writes, and decides whether the bucket may vote at all. bucketpermit.go has the part for each claim. An
// epoch is the version number of the cluster's list of members.
//
// Each write has a unique number, its "stamp". The nodes are "paired" once both have seen the same stamp, which proves that they use the
// same object.
//
// The record in the object also says who last ran each stateful service. It is "whole" unless a deletion or a restore may have lost some of
// that.

// AskBucket sends an operation to the bucket. Bucket.Done has to be called with the result.
type AskBucket struct{ Operation bucket.Operation }

func (AskBucket) action() {}

// Bucket tracks this node's reads and writes of the object that serves as the third voter. A Keeper without a bucket has a nil Bucket, on
// which Done and Tried do nothing.
type Bucket struct {
	k         *Keeper
	name      string       // distinguishes this object from any other that could be configured
	pacer     bucket.Pacer // times the reads and writes, and remembers the object
	storeTest storeTest
	demand    demand

	answered time.Time
	took     time.Duration // how long that answer took
	reads    failures
	writes   failures
	refused  bool                        // the last write was rejected as a conflict, and no read has explained that yet
	slow     struct{ reads, writes int } // how many of each in a row were slow
	troubled bool                        // the operator has been told that the bucket cannot vote

	requests map[string]request // by claim: what the write under way asks for
	seen     observed
}

// theBucket is the bucket's name as a source of permission.
const theBucket = "bucket"

// bucketSource is the bucket as a source of permission.
type bucketSource struct{ *Bucket }

// Begin returns the object through which one claim gets and renews its permission from the bucket.
func (b bucketSource) Begin(claim string) grant.Permit {
	c := b.k.claims[claim]
	c.bucket = &bucketPermit{b: b.Bucket, c: c}
	return c.bucket
}

// Could forecasts for the status whether a node would get the bucket's vote if everything in o.Lost failed, and how soon. A result without
// By means that it would not.
func (b bucketSource) Could(_ time.Time, o grant.Outlook) grant.Chance {
	if slices.Contains(o.Lost, theBucket) || b.Trouble() != nil {
		return grant.Chance{Text: "the bucket cannot vote"}
	}
	// A takeover needs up to four round trips to the store: a read that is already under way, the request that starts the wait, a read
	// after the wait, and the final write.
	const trips = 4
	after := grant.TakeOver(b.k.set.Mode, b.k.set.Timing, o.Advert, o.Down).ByBucket()
	return grant.Chance{By: arbiter.ByBucket, Text: "by the vote of the bucket", After: after, Lag: trips * b.took}
}

// State returns whether the bucket has lost its vote (Out), the stamp by which the nodes compare their objects, and the event that the
// history records when Out changes.
func (b bucketSource) State(time.Time) grant.State {
	s := grant.State{Name: theBucket, Store: b.stamp(), Out: b.troubled, Event: status.Event{What: status.BucketBack}}
	if s.Out && b.Trouble() != nil {
		s.Event = status.Event{What: status.BucketOut, Why: b.Trouble().Error()}
	}
	return s
}

// Show fills in the bucket's part of the status.
func (b bucketSource) Show(now time.Time, s *status.Snapshot) {
	s.Bucket = &status.Bucket{AnsweredMS: status.Age(now, b.answered), Votes: true, Slow: b.Slow()}
	err := b.Trouble()
	if err != nil {
		s.Bucket.Votes = false
		s.Bucket.Why = err.Error()
	}
}

// storeTest is the result of a test at start-up, in which competing conditional writes show whether the store lets only one of them win.
type storeTest struct {
	passed bool
	err    error // why the store has not passed
	unsafe bool  // the store has accepted a write whose condition was false
}

// demand records when a claim last needed the bucket: to renew, to take over, or to make the first write of a takeover (a bid).
type demand struct{ renew, take, bid time.Time }

// A claim's demand for the bucket expires after demandFor, so the claim repeats it every demandEvery for as long as it needs the bucket.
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

// lasting returns the last error if at least two operations in a row have failed. Even a healthy store fails a single request now and then.
func (f *failures) lasting() error {
	if f.count < 2 {
		return nil
	}
	return f.last
}

// peer returns the other node. It returns nil if this node is not part of a cluster of exactly two, in which case the bucket has no vote.
func (b *Bucket) peer() *other {
	k := b.k
	// With more than two members, one node and the bucket would not be a majority.
	isPair := len(k.nodes) == 1 && len(k.witnesses) == 0
	excluded := k.roll.bar.Code != "" // the list of members rules this node out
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
	// The peer is reachable if its last report is recent (k.fresh), and did not announce a shutdown (leaving).
	reachable := !o.leaving && !o.seen.IsZero() && now.Sub(o.seen) <= b.k.fresh
	return reachable && b.k.agreement.SharesList(b.k.nodes[0])
}

// pairing returns the string that is stored on disk once both nodes, with the current list of members, are known to use the same object.
func (b *Bucket) pairing() string {
	members, digest := b.k.roll.Members()
	return fmt.Sprintf("%s %d %s", b.name, members.Epoch, digest)
}

// stamp returns the unique number of the newest write that this node has seen. The node reports it, and the peer pairs if it sees the same
// number. The result is 0, which prevents pairing, if no write has been seen or if the store is unsafe.
//
// The result is also 0 until an older pairing has been erased from this node's disk. Otherwise the peer could pair with the new bucket
// while this node restarts with its old configuration and uses the old one. Each node would then get a vote from its own bucket.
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
	// The draft is the state that this node is about to store, so it also shows a pairing that has not reached the disk yet.
	drafted := agreement.Draft().Bucket
	if drafted == b.pairing() {
		return
	}
	if drafted != "" { // the old pairing has to be erased first; until then this node reports no stamp
		agreement.SetBucket("")
		return
	}
	// If the nodes used different objects, each would get a vote from its own, and both could hold. Equal names prove nothing, because a
	// name may lead to different stores on the two hosts. Seeing the same stamp does.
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

// These are the reasons, other than errors of the store, why the bucket has no vote.
var (
	errNoPair = bucket.Trouble{
		Why:  "a bucket can only vote in a cluster of exactly two nodes and no witness",
		Next: "solovip member list; if that list is correct, remove the bucket block and restart solovip",
	}
	errUnpaired = bucket.Trouble{
		Why:  "the two nodes have not yet confirmed that they both use the same object in the bucket",
		Next: "solovip status --watch; if the problem persists, start both nodes with the same bucket block",
	}
	errChanging = bucket.Trouble{
		Why:  "a change of the members is in progress",
		Next: "solovip member list",
	}
	errSuperseded = bucket.Trouble{
		Why:  "the data in the bucket shows that the cluster's members have changed, and this node has missed the change",
		Next: "solovip member list, on the other node",
	}
	errShared = bucket.Trouble{
		Why:  "a node of a different cluster writes to the same object in the bucket",
		Next: "give each cluster its own path in the url of its bucket block, and restart solovip",
	}
	errUntried = bucket.Trouble{
		Why:  "solovip has not finished its test of the object store yet",
		Next: "solovip status --watch: this problem should clear by itself within seconds",
	}
)

// barred returns why a successful write must not count as a vote now, or nil if it may count.
func (b *Bucket) barred() error {
	switch {
	case b.storeTest.unsafe: // the store could let both nodes win the same compare-and-swap
		return b.storeTest.err
	case b.peer() == nil:
		return errNoPair
	case b.k.agreement.Changing(): // a majority of the next list of members would not consult the bucket
		return errChanging
	case b.object().Record.Epoch > b.epoch(): // likewise, after a change of the members that this node has missed
		return errSuperseded
	case !b.paired(): // the other node may write to another object
		return errUnpaired
	}
	return nil
}

// Trouble returns why this node could not count on the bucket's vote now, or nil if it could.
func (b *Bucket) Trouble() error {
	if b.storeTest.unsafe || b.peer() == nil {
		return b.barred()
	}
	r := b.object().Record
	foreignWriter := r.Node != "" && r.Node != b.k.set.Name && r.Node != b.k.nodes[0]
	if foreignWriter && r.Epoch == b.epoch() { // a writer from a different epoch may have been a member then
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

// Slow reports whether the store has repeatedly answered so late that a holder which renews through it could lose its claims.
func (b *Bucket) Slow() bool { return max(b.slow.reads, b.slow.writes) >= 2 }

// Tried records the result of the start-up test of the store's conditional writes. A non-nil err means that the store has not passed.
// unsafe means that it has accepted a write whose condition was false, so that it must never vote.
func (b *Bucket) Tried(err error, unsafe bool) {
	if b != nil {
		b.storeTest = storeTest{err == nil, err, unsafe}
	}
}

// need returns what this node wants of the bucket now: to renew, to take over, to make the first write of a takeover (Bid), or only to
// refresh the record and test that writes work (Probe).
func (b *Bucket) need(now time.Time) (need bucket.Need) {
	mayVote := b.barred() == nil
	if mayVote {
		// A takeover has two more conditions than a renewal. The store must have passed its test, or both nodes might win. And a node that
		// was just removed from the cluster must have run out of permission, because it may hold by votes that the object does not show.
		mayTake := b.storeTest.passed && !b.k.agreement.RemovedMayHold(now, 0)
		need.Renew = now.Sub(b.demand.renew) < demandFor
		need.Take = mayTake && now.Sub(b.demand.take) < demandFor
		need.Bid = mayTake && now.Sub(b.demand.bid) < demandFor
	}
	if b.peerInSync(now) && !b.storeTest.unsafe {
		r := b.object().Record
		outdated := !r.Whole || r.Epoch != b.epoch()
		// Probe allows a routine write, and Soon shortens the pauses between requests. An outdated record is rewritten soon. A valid record
		// is rewritten now and then, but only once the nodes are paired. Before that, they only read it, at short intervals: each write
		// changes the stamp, so they might otherwise never both see the same one.
		need.Probe = outdated || b.paired()
		need.Soon = outdated || !need.Probe
	}
	writesInDoubt := b.writes.count > 0 || b.slow.writes > 0
	if writesInDoubt && mayVote { // only another write can show that writes work again
		need.Probe = true
		need.Soon = true
	}
	return need
}

// object returns the object as it was last seen. If it was restored from a backup, its record is marked as incomplete (not Whole), because
// it may lack later writes, just as if it had been deleted.
func (b *Bucket) object() bucket.Object {
	o, _ := b.pacer.Object()
	o.Record.Whole = o.Record.Whole && !b.restored(o.Record)
	return o
}

// restored reports whether the record is older than one that this node has seen before, as after a restore from a backup.
func (b *Bucket) restored(r bucket.Record) bool {
	// The writes are numbered by Serial. Runs.known.Serial is the highest number that this node has seen, and is kept on its disk.
	return r.Serial != 0 && r.Serial < b.k.Runs.known.Serial
}

// Update stores the pairing, and tells the operator when the bucket loses its vote or has it again.
func (b bucketSource) Update(now time.Time) {
	// The start time is zero until the Keeper has been started, and nothing is known about the bucket before that.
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
		b.k.tell(true, "", "the bucket cannot vote: holding a VIP now requires the votes of both nodes", err.Error())
	}
}

// Send emits the next read or write of the object, if one is due.
func (b bucketSource) Send(now time.Time) {
	need := b.need(now)
	step, at := b.pacer.Next(now, need)
	// The pacer answers Rest while an earlier request is still under way, because there is only one at a time.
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

// Due returns when Send has to be called again, or the zero time if no timer is needed.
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
	case !out.Done: // the write has lost to another one
	case out.Write != nil:
		b.written(now, out)
	case r.Object.Version != before.Version:
		b.learn(now, r.Object, before)
	}
	b.k.Runs.count(b.object().Record.Serial)
}

// countFailures updates the counts of failed reads and writes. A rejected write is normal if the other node has written first, which the
// next read shows by a new version. If the version is unchanged, the store has rejected a valid write, and that counts as a failure.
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

// errRefused usually means that a proxy in front of the store answers writes itself, or serves reads from its cache.
var errRefused = bucket.Trouble{
	Why:  "the object store refuses a conditional write with the ETag that it has just returned",
	Next: "check the store, and any proxy or cache in front of it; then test them with `solovip witness setup`",
}

// learn handles a read that has found a new version of the object. It adopts the fencing tokens and the services' stop times in it, and
// notes whether the other node is renewing.
func (b *Bucket) learn(now time.Time, o, before bucket.Object) {
	k := b.k
	r := o.Record
	// The store gives each write a version, so an object without one does not exist.
	if o.Version == "" {
		k.tell(true, "", "the object in the bucket was deleted; solovip will write it again", "")
		return
	}
	if b.restored(r) {
		k.tell(true, "", "the object in the bucket is older than a version that this node has already seen, "+
			"so it is treated as deleted", "")
	}
	// A write for a takeover already contains the token that this node wants to use. Learning that token here would make it look
	// used by another holding, and the takeover would have to start again with a higher one.
	ownWrite := r.Node == k.set.Name && r.Incarnation == k.incarnation
	if ownWrite {
		return
	}
	for name, c := range r.Claims {
		k.Learn(name, c.Token)
		// GuardMS is how long the claim's services take to stop. After a takeover this node has to wait that long before it starts its own.
		if c.GuardMS != 0 {
			k.learnLimit(name, fromBucket, time.Duration(min(c.GuardMS, LongestPromise.Milliseconds()))*time.Millisecond)
		}
		if c.Held {
			k.tokens.SawHolder(name, c.Token)
		}
	}
	k.Runs.learn(r.Runs)
	b.seen.renewed = time.Time{}
	// The first record that is read may be of any age. Only a change shows that its writer is alive. The purpose Holds marks a write that
	// has renewed or taken a claim, as opposed to a bid or a mere test of the store.
	seenRenewing := before.Version != "" && r.Purpose == bucket.Holds
	if seenRenewing {
		// The renewal happened before this read. since is when this node first knew of the record, which is earlier than now if the peer
		// has already reported its stamp. The renewal is dated to since, or to half of WriteEvery ago if since is older than that.
		_, since := b.pacer.Object()
		b.seen.renewed = later(since, now.Add(-bucket.WriteEvery/2))
	}
}

// fromBucket is the source of what a record says about guarded services. No member can have this name.
const fromBucket = "the bucket"
