package witness

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
)

// Config says whom a Lease belongs to.
type Config struct {
	Node        string
	Incarnation uint64 // grows with each start of the daemon
	Timing      Timing // must pass Check
	Trusted     uint64 // the etcd cluster that was the witness before this start; 0: not known
	// ByMembers says that the witness keeps a list of members. Until GoBy is called this node writes nothing
	// but that list.
	ByMembers bool
	// Held are the claims that the previous run of the daemon held by this witness and left in place. That run
	// is dead, so only this one can hold them now.
	Held map[string]Grant
	// Settled are the claims for which the previous run knew, from Settle, that no other node had anything of them.
	Settled map[string]bool
}

// Grant is the permission to hold a claim with a token until an instant.
type Grant struct {
	Token arbiter.Token
	Until time.Time
}

// Lease keeps what one node has seen at the witness, what it holds there and until when, and what it has to
// send next. Poll, Done and Observe drive it; Standing and Permission read it.
//
// At most one Swap is in flight, and each compares the node's own record. So they take effect in the order in
// which they were sent, or not at all: when a later answer shows a new version of the node's own record, an
// earlier Swap whose reply was lost can no longer take effect.
type Lease struct {
	cfg  Config
	pace pace

	trusted  uint64        // the trusted etcd cluster; 0: the first one that answers
	stranger uint64        // another cluster that answers in its place
	why      string        // why the store was last replaced
	replaced time.Time     // when that was
	took     time.Duration // how long the last answer took
	ended    time.Time     // when the last Swap was answered or given up
	strayed  time.Time     // when the last answer came that nobody was waiting for
	refuses  bool          // with err: the witness answers, but refuses

	clusterID uint64
	revision  int64
	since     time.Time     // since when this store has been watched; zero: nothing is known of it
	looked    time.Time     // when it was last observed
	stores    int           // how often the witness was replaced by another store
	term      uint64        // etcd's raft term in its last answer
	starts    int           // how often the term has changed
	longest   time.Duration // how long a node may go on by a record that only a previous store had
	members   Versioned[arbiter.Members]
	goBy      goBy
	agree     *arbiter.Members // the next list, which is to be written
	nodes     map[string]seenNode
	claims    map[string]seenClaim
	unchanged unchanged

	beat    uint64
	until   time.Time // when the last successful renewal ends
	held    map[string]arbiter.Token
	used    map[string]bool          // something of the claim may be on this node, whatever the records say
	former  map[string]Grant         // held by a witness that was replaced, or by the previous run: to be written again
	from    map[string]string        // by claim: the holder from which it was last taken without a release
	guards  map[string]time.Duration // by claim: see Guards
	things  things
	runs    succession.List // see TellRuns
	wishes  map[string]wish
	next    time.Time     // when the next renewal is due
	brisk   time.Duration // the time between renewals until one with a new timing has succeeded; zero: Timing.Renew
	rest    time.Time     // after an error: nothing is sent before
	flight  *flight
	doubts  []flight // swaps whose replies were lost and that may still take effect
	clashes int      // consecutive swaps whose conditions failed

	answered time.Time
	read     time.Time     // when the Swap was sent that was answered then
	slower   time.Duration // the Wait when it last answered, if Retime has shortened it since: see stale
	err      error
	nextID   uint64
}

// goBy describes the list of members that this node uses.
type goBy struct {
	on      bool
	outside bool   // the node is not on it
	epoch   uint64 // its epoch, which this node's record says
	version int64  // version of the record at the witness: if that has another one, every Swap fails
}

type seenNode struct {
	Versioned[NodeRecord]
	changed  time.Time     // when this Beat was first seen, or that the record is gone
	live     time.Time     // the same, for the last Beat that was seen when it happened; zero: none was
	before   time.Time     // when the previous Beat of the same Incarnation was first seen
	restarts time.Time     // when this Incarnation was first seen
	epoch    time.Time     // when this Epoch was first seen
	lasts    time.Duration // the record is gone: how long its node may go on by it
}

type seenClaim struct {
	Versioned[ClaimRecord]
	changed time.Time // when this version was first seen
	ended   time.Time // when the holder was first seen to have restarted since it took the claim; zero: it has not
}

// wish is something to do with a claim: take it, or release it in favour of the node to.
type wish struct {
	take  bool
	floor arbiter.Token // the new token must be higher
	to    string
}

type flight struct {
	id       uint64
	sent     time.Time
	due      time.Time     // when it should have been sent
	beat     uint64        // of the record that it writes
	hold     time.Duration // how long the renewal permits this node to serve, according to its record
	ownIf    int64         // version of the node's own record that the Swap compares
	revision int64         // the known revision when it was sent: an answer with a lower one comes from another store
	stores   int           // Lease.stores when it was sent
	starts   int           // Lease.starts when it was sent
	takes    map[string]arbiter.Token
	releases []string
	renews   bool
	first    bool // nothing was known before it
	more     bool // it was full, so the next one is due at once
}

// Operation is a Swap for the witness. Its result has to be passed to Done.
type Operation struct {
	ID      uint64
	Swap    Swap
	Timeout time.Duration // after this time the reply counts as lost
}

// NewLease returns a Lease that has seen nothing and holds nothing. It panics if the timing is unsafe: the
// configuration has to be checked before.
func NewLease(cfg Config) *Lease {
	if err := cfg.Timing.Check(); err != nil {
		panic("internal error: the lease was given an unsafe timing: " + err.Error())
	}
	l := &Lease{
		cfg: cfg, trusted: cfg.Trusted, pace: pace{set: cfg.Timing, late: cfg.Timing.Late},
		nodes:  map[string]seenNode{},
		claims: map[string]seenClaim{},
		held:   map[string]arbiter.Token{},
		used:   map[string]bool{},
		former: map[string]Grant{},
		from:   map[string]string{},
		guards: map[string]time.Duration{},
		wishes: map[string]wish{},
		things: newThings(),
	}
	for claim, g := range cfg.Held {
		l.former[claim], l.used[claim] = g, true // its addresses are on this host, also before the claim is adopted
	}
	return l
}

// Take takes the claim as soon as the records allow it, with a token above floor. Drop and Release cancel that.
func (l *Lease) Take(claim string, floor arbiter.Token) {
	l.unchanged.wishes = false
	l.wishes[claim] = wish{take: true, floor: floor}
}

// Use says that something of the claim may be on this node from now on, whatever permits it. Until Release the
// records do not say that the claim is free.
func (l *Lease) Use(claim string) { l.used[claim] = true }

// Guards sets how long this node's guarded services of the claim take to stop at most. The claim's record says so.
// If the claim is held, the next renewal updates the record, because a successor may have no other source.
func (l *Lease) Guards(claim string, limit time.Duration) {
	_, held := l.held[claim]
	changed := l.guards[claim] != limit
	l.guards[claim] = limit
	l.things.untold = l.things.untold || (held && changed)
}

// Release releases the claim in favour of the node to, or of any node if to is empty. Its record stays as a
// tombstone. The caller must have let go of the claim and verified that.
func (l *Lease) Release(claim, to string) {
	l.unchanged.wishes = false
	delete(l.former, claim)
	delete(l.used, claim)
	if _, held := l.held[claim]; held {
		delete(l.held, claim) // the permission ends here, whatever happens to the record
		l.wishes[claim] = wish{to: to}
	} else if l.wishes[claim].take {
		delete(l.wishes, claim)
	}
}

// Drop cancels a Take that has not been sent.
func (l *Lease) Drop(claim string) {
	if l.wishes[claim].take && !l.Unsettled(claim) {
		l.unchanged.wishes = false
		delete(l.wishes, claim)
	}
}

// Retime changes the configured timing. It panics if the new one is unsafe. From the next Swap on, the node's record says
// the new Hold, and the others wait no longer than for that. So nothing may be held for longer from now on,
// even if an earlier renewal permitted it.
func (l *Lease) Retime(now time.Time, t Timing) {
	outwaits := l.flight != nil && l.renew() > t.Hold/2 // if its reply is lost, no other Swap fits into the new permission
	l.pace = pace{set: t, late: l.pace.late, stored: l.pace.stored}
	if l.retime(now, t); outwaits {
		l.Done(now, l.flight.id, Outcome{}, errRetimed, false)
	}
}

var errRetimed = errors.New("this node stopped waiting for the witness's answer, because a reload has shortened the timing settings")

// retime changes the present timing.
func (l *Lease) retime(now time.Time, t Timing) {
	if err := t.Check(); err != nil {
		panic("internal error: the lease was given an unsafe timing: " + err.Error())
	}
	// What is held now was renewed with the old timing. Until it is renewed with the new one, a lost request
	// must not cost more than before.
	l.brisk = min(l.renew(), t.Renew)
	l.slower = max(l.slower, l.cfg.Timing.Wait)
	l.cfg.Timing = t
	l.Limit(now)
	l.Hasten(now) // the shortened permission may end before the next renewal of the old timing
}

// renew returns the time between two renewals, which is also how long a reply is waited for.
func (l *Lease) renew() time.Duration {
	if l.brisk > 0 {
		return l.brisk
	}
	return l.cfg.Timing.Renew
}

// Limit shortens all permissions to what a renewal that is sent now would permit. A previous run or another
// timing may have permitted more.
func (l *Lease) Limit(now time.Time) {
	end := now.Add(l.cfg.Timing.Hold)
	if l.until.After(end) {
		l.until = end
	}
	for claim, g := range l.former {
		if g.Until.After(end) {
			g.Until = end
			l.former[claim] = g
		}
	}
}

// Hasten makes the next Swap due at once, because a record is said to have changed.
func (l *Lease) Hasten(now time.Time) { l.next = now }

// Permission returns the claim's token and until when this node may hold the claim; false: the witness has not
// granted it.
func (l *Lease) Permission(claim string) (arbiter.Token, time.Time, bool) {
	if g, ok := l.former[claim]; ok {
		return g.Token, g.Until, true
	}
	token, ok := l.held[claim]
	return token, l.until, ok
}

// Unsettled reports whether a take of the claim may still take effect whose outcome is unknown. Until that is
// known, this node must not promise the claim to anybody.
func (l *Lease) Unsettled(claim string) bool {
	if l.flight != nil {
		if _, ok := l.flight.takes[claim]; ok {
			return true
		}
	}
	return slices.ContainsFunc(l.doubts, func(f flight) bool {
		_, ok := f.takes[claim]
		return ok
	})
}

// Releasing reports whether a release of the claim is not confirmed yet.
func (l *Lease) Releasing(claim string) bool {
	w, ok := l.wishes[claim]
	return ok && !w.take
}

// Deadline returns when Poll should be called next; zero while a Swap is in flight.
func (l *Lease) Deadline(now time.Time) time.Time {
	if l.flight != nil {
		return time.Time{}
	}
	due := l.next
	if l.muted() {
		return later(due, l.rest)
	}
	for claim, w := range l.wishes {
		at := now
		if w.take {
			if l.err != nil {
				continue
			}
			s := l.Standing(now, claim)
			if s.State == Unknown || s.State == Mine {
				continue
			}
			at = s.At
		}
		if at.Before(due) {
			due = at
		}
	}
	return later(due, l.rest)
}

// Poll returns the Swap that has to be sent now; false: none is due. Its renewal counts from now, so the caller
// should send it at once. A delay makes the holding shorter, never longer.
func (l *Lease) Poll(now time.Time) (Operation, bool) {
	if l.flight != nil || now.Before(l.Deadline(now)) {
		return Operation{}, false
	}
	if l.stale(now) {
		l.since = time.Time{}
	}
	l.nextID++
	f := flight{id: l.nextID, sent: now, hold: l.cfg.Timing.Hold, revision: l.revision, stores: l.stores, starts: l.starts}
	if f.due = later(later(l.next, l.rest), l.ended); f.due.After(now) || f.due.IsZero() {
		f.due = now
	}
	var s Swap
	if f.first = l.since.IsZero(); !f.first && l.stranger == 0 {
		s = l.build(now, &f)
	}
	l.flight = &f
	l.next = now.Add(l.every())
	return Operation{ID: f.id, Swap: s, Timeout: l.timeout(f)}, true
}

// build assembles the Swap from the renewal and the wishes that the records allow now, as far as they fit.
func (l *Lease) build(now time.Time, f *flight) Swap {
	if l.muted() {
		return l.writeMembers(Swap{})
	}
	me := l.nodes[l.cfg.Node]
	l.beat = max(l.beat, me.Record.Beat) + 1
	f.ownIf, f.beat, f.renews, f.takes = me.Version, l.beat, true, map[string]arbiter.Token{}
	s := Swap{
		IfNodes:  map[string]int64{l.cfg.Node: me.Version},
		IfClaims: map[string]int64{},
		Nodes: []NodeRecord{{
			Node: l.cfg.Node, Incarnation: l.cfg.Incarnation, Beat: l.beat,
			HoldMS: l.cfg.Timing.Hold.Milliseconds(), LateMS: l.cfg.Timing.Late.Milliseconds(),
			Taken: me.Record.Taken, Epoch: l.goBy.epoch, OutlastMS: l.pace.stored.Milliseconds(),
			Runs: cmp.Or(l.runs, me.Record.Runs), // a node with a new disk keeps what it has said before

		}},
	}
	if l.cfg.ByMembers {
		version := l.goBy.version
		s.IfMembers = &version
	}
	for _, claim := range slices.Sorted(maps.Keys(l.wishes)) {
		w, rec := l.wishes[claim], l.claims[claim]
		if s.full() {
			break
		}
		if !w.take && l.foreign(rec.Record) {
			delete(l.wishes, claim)
			continue
		}
		if w.take {
			// After a lost reply send a renewal only. If a take was lost as well, it would stay in doubt for as
			// long as the witness is silent, and this node could not promise the claim.
			if st := l.Standing(now, claim); st.State != Free || l.err != nil {
				continue
			}
			l.noteFormer(claim, rec.Record)
			if l.overtake(now, &s, claim); s.full() {
				break // more records may have to be ended first
			}
			token := max(rec.Record.Token, w.floor) + 1
			f.takes[claim] = token
			s.Claims = append(s.Claims, l.record(claim, token))
			l.evict(&s, rec.Record)
		} else {
			r := rec.Record
			r.Released, r.To = true, w.to
			_, r.Unsettled = l.from[claim]
			f.releases = append(f.releases, claim)
			s.Claims = append(s.Claims, r)
		}
		s.IfClaims[claim] = rec.Version
	}
	l.assert(now, &s, f)
	l.tellThings(&s)
	f.more = s.full()
	return l.writeMembers(s)
}

// record returns a record that names this node as the claim's holder.
func (l *Lease) record(claim string, token arbiter.Token) ClaimRecord {
	return ClaimRecord{
		Claim: claim, Holder: l.cfg.Node, Incarnation: l.cfg.Incarnation, Token: token,
		GuardMS: l.guards[claim].Milliseconds(), Has: l.things.has[claim],
	}
}

// assert adds to the Swap the claims that this node holds by a witness that was replaced. Nobody can have taken
// them since: a node that saw the new store first has to wait for longer than this holding can last.
func (l *Lease) assert(now time.Time, s *Swap, f *flight) {
	for _, claim := range slices.Sorted(maps.Keys(l.former)) {
		g, rec := l.former[claim], l.claims[claim]
		if _, wished := s.IfClaims[claim]; wished || !now.Before(g.Until) || s.full() {
			continue
		}
		f.takes[claim] = g.Token
		s.Claims = append(s.Claims, l.record(claim, g.Token))
		l.evict(s, rec.Record)
		s.IfClaims[claim] = rec.Version
	}
}

// noteFormer notes from whom the claim is being taken. If a take is sent again because its reply was lost, the
// record may name this node already; that changes nothing.
func (l *Lease) noteFormer(claim string, r ClaimRecord) {
	switch {
	case r.Holder == l.cfg.Node && !r.Unsettled: // also if released: it may have let go before Settle
	case r.Released && !r.Unsettled:
		delete(l.from, claim)
	default:
		l.from[claim] = r.Holder // empty if there is no record: the holder is unknown
	}
}

// TakenFrom reports whether the claim was taken from a node that had not released it, or had released it
// unsettled. It returns that node, or an empty name if it is unknown.
func (l *Lease) TakenFrom(claim string) (node string, unreleased bool) {
	node, unreleased = l.from[claim]
	return node, unreleased
}

// Forgotten reports whether the store may have lost the record of a holding that has ended less than limit ago. Then a record that
// says "released" does not show that the last holder's guarded services are off.
func Forgotten(l *Lease, now time.Time, limit time.Duration) bool {
	return l.stores+l.starts > 0 && now.Before(l.watched().Add(limit))
}

// Settle says that no other node has anything of the claim any more, whoever had it before.
func (l *Lease) Settle(claim string) { delete(l.from, claim) }

// Unsettle says that another node may still have something of the claim. If this node releases it now, the record says
// so.
func (l *Lease) Unsettle(claim string) {
	if _, known := l.from[claim]; !known {
		l.from[claim] = "" // by whom is not known
	}
}

// evict makes the next renewal of the previous holder fail, unless that node has released the claim: the Swap
// compares the version of the holder's node record, and writes the record.
func (l *Lease) evict(s *Swap, r ClaimRecord) {
	if r.Holder == "" || r.Holder == l.cfg.Node || r.Released {
		return
	}
	if _, done := s.IfNodes[r.Holder]; done {
		return
	}
	victim := l.nodes[r.Holder]
	s.IfNodes[r.Holder] = victim.Version
	if victim.Version != 0 {
		rec := victim.Record
		rec.Taken++
		s.Nodes = append(s.Nodes, rec)
	}
}

// Done handles the result of the Swap with the given ID. With an error the reply was lost, and the Swap may
// have taken effect; refused says that it certainly has not.
func (l *Lease) Done(now time.Time, id uint64, out Outcome, err error, refused bool) {
	if l.flight == nil || l.flight.id != id {
		l.strayed = now
		return
	}
	f := *l.flight
	l.took, l.ended = now.Sub(f.sent), now
	if err != nil {
		l.pace.failed(now, l.cfg.Timing.Renew)
		l.flight = nil
		l.err, l.refuses = err, refused
		if !now.Before(l.until) {
			l.brisk = 0 // the permission of the old timing is over, and the witness may need the time that the new one gives it
		}
		if !refused && f.renews {
			l.doubt(f)
		}
		// The next attempt is due one Renew after this one was sent, but there is always a pause.
		l.rest = now.Add(l.renew() / 4)
		return
	}
	if l.stores != f.stores && out.ClusterID != l.clusterID {
		l.flight, l.next = nil, now // a late answer of a store that was replaced
		return
	}
	if l.recognise(out.Observation); l.strange(out.ClusterID) {
		l.flight, l.rest = nil, now.Add(l.renew()/4)
		return
	}
	l.err, l.answered, l.read, l.slower = nil, now, f.sent, 0
	if out.Done && f.renews || f.first && l.took > l.renew() {
		l.pace.took(now, now.Sub(f.due))
	}
	if out.Revision < f.revision && l.stores == f.stores {
		l.replace(now, fmt.Sprintf("the witness was emptied or restored to an older state: its revision is now %d, "+
			"but was %d before", out.Revision, f.revision))
	}
	l.Observe(now, out.Observation) // while flight is set, so that the new takes do not look abandoned
	l.flight = nil
	switch {
	case l.stores != f.stores:
		// The Swap was based on the records of another store. Whatever it has done here counts for nothing.
		l.next = now
	case !f.renews: // the first reading, or a list of members: now the node can renew and take
		if f.first || out.Done && l.agree != nil {
			l.next = now
		}
	case out.Done:
		l.written(now, f)
	default:
		l.clashes++
		l.next = now
		if l.clashes > maxClashes {
			l.rest = now.Add(l.renew() / 4)
		}
	}
	l.settle(now) // flight is nil now: this releases takes that nobody wants any more
}

// written handles a renewal that has succeeded, with its takes and releases.
func (l *Lease) written(now time.Time, f flight) {
	l.clashes = 0
	l.until = later(l.until, f.sent.Add(l.permits(now, f.hold)))
	if f.hold == l.cfg.Timing.Hold {
		l.brisk = 0
	}
	if f.more {
		l.next = now
	}
	for claim, token := range f.takes {
		if l.starts == f.starts { // otherwise the take was based on records that may have been lost
			l.granted(claim, token)
			l.Busy(now) // addresses and services are about to be put on
		}
	}
	for _, claim := range f.releases {
		if w, ok := l.wishes[claim]; ok && !w.take {
			delete(l.wishes, claim)
		}
	}
}

// maxClashes is how often a Swap is sent again without a pause after its conditions have failed.
const maxClashes = 3

// maxDoubts limits the list of swaps whose replies were lost.
const maxDoubts = 64

func (l *Lease) doubt(f flight) {
	if len(l.doubts) >= maxDoubts {
		// Merge it into the newest entry: only the set of claims matters.
		last := &l.doubts[len(l.doubts)-1]
		maps.Copy(last.takes, f.takes)
		last.ownIf = max(last.ownIf, f.ownIf)
		return
	}
	l.doubts = append(l.doubts, f)
}

// granted notes a successful take, if the record still says so.
func (l *Lease) granted(claim string, token arbiter.Token) {
	if _, asserted := l.former[claim]; !asserted && !l.wishes[claim].take {
		return // cancelled while it was in flight: the claim is released again
	}
	l.unchanged.wishes = false
	r := l.claims[claim].Record
	if r.Holder == l.cfg.Node && r.Incarnation == l.cfg.Incarnation && r.Token == token && !r.Released {
		l.held[claim] = token
		changedInFlight := r.Has != l.things.has[claim] || r.GuardMS != l.guards[claim].Milliseconds()
		l.things.untold = l.things.untold || changedInFlight
		delete(l.former, claim)
		if l.wishes[claim].take {
			delete(l.wishes, claim)
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
