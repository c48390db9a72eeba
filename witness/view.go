package witness

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// State is the state of a claim at the witness, for a node that would like to have it. The zero State is
// Unknown and permits nothing.
type State uint8

// The states of a claim at the witness, as one node sees it.
const (
	Unknown State = iota // the witness has not answered yet
	Waiting              // held, or not certainly free before Standing.At
	Free                 // may be taken now
	Mine                 // granted to this node
)

// String returns the state in lower case.
func (s State) String() string {
	switch s {
	case Unknown:
		return "unknown"
	case Waiting:
		return "waiting"
	case Free:
		return "free"
	case Mine:
		return "mine"
	}
	return fmt.Sprintf("State(%d)", uint8(s))
}

// Standing is what a node knows about a claim at the witness.
type Standing struct {
	State    State
	At       time.Time // with Waiting: when the claim becomes free, if nothing changes
	Holder   string    // the present or last holder; empty: there was none
	Token    arbiter.Token
	Released bool   // the holder has let go in order
	To       string // with Released: in favour of this node
}

// Standing returns the standing of the claim at the given time.
func (l *Lease) Standing(now time.Time, claim string) Standing {
	c := l.claims[claim]
	r := c.Record
	s := Standing{State: Waiting, Holder: r.Holder, Token: r.Token, Released: r.Released, To: r.To}
	unseen := l.since.IsZero() || l.stale(now)
	// A granted permission is valid until its end, even if the witness is silent now.
	if _, until, mine := l.Permission(claim); mine && (l.former[claim].Token == 0 && !unseen || now.Before(until)) {
		s.State = Mine
		return s
	}
	if unseen {
		return Standing{}
	}
	s.At = later(l.freeAt(now, c), l.watched())
	if !now.Before(s.At) {
		s.State = Free
	}
	return s
}

// Version returns the version of the claim's latest known record; 0: none is known.
func (l *Lease) Version(claim string) int64 { return l.claims[claim].Version }

// watched returns when this store will have been watched for long enough. Nothing is free before that, whatever
// the store says: it may be empty or an older backup, and the real holder may be known to a previous store
// only. That holder may go on for longer than this node's own timing says.
func (l *Lease) watched() time.Time { return l.since.Add(l.LongestWait()) }

// WatchedAt returns from when on the present store has been watched for long enough; zero: nothing is known of it.
// The instant moves when the slowest node gets another timing.
func (l *Lease) WatchedAt() time.Time {
	if l.since.IsZero() {
		return time.Time{}
	}
	return l.watched()
}

// Watched reports whether the present store has been watched for so long that nobody can hold a claim that is
// missing there.
func (l *Lease) Watched(now time.Time) bool { return !l.since.IsZero() && !now.Before(l.watched()) }

// stale reports whether the last answer is older than a Wait. In that time the store may have been restored to
// an older state or edited, and its records need not show that. So it has to be watched for another Wait.
// Permissions have expired by then. With a shorter Wait than at the last answer that answer is not older than it was.
func (l *Lease) stale(now time.Time) bool {
	return now.Sub(l.answered) > max(l.cfg.Timing.Wait, l.pace.set.Wait, l.slower)
}

// freeAt returns when no other node can hold the claim any more by the record c, if the record does not change
// and the store is the one that the holder knows.
func (l *Lease) freeAt(now time.Time, c seenClaim) time.Time {
	r, wait := c.Record, l.cfg.Timing.Wait
	switch {
	case c.Version == 0:
		// Never seen, or deleted by hand: a node may hold the claim by a record that is gone.
		return c.changed.Add(l.LongestWait())
	case r.Released && (r.To == "" || r.To == l.cfg.Node || l.used[r.Claim]):
		return now // a node that holds it by promises already does not overtake anybody
	case r.Released:
		return c.changed.Add(wait)
	case r.Holder == l.cfg.Node:
		// A take of this run whose reply was lost: nobody has taken the claim since. Or a take of a previous
		// run, which has been cleaned up.
		return now
	}
	n := l.nodes[r.Holder]
	switch {
	case n.Version == 0:
		return n.changed.Add(max(wait, n.lasts))
	case n.Record.Incarnation != r.Incarnation:
		// The holder has restarted since: the run that held the claim is gone.
		return c.ended.Add(n.Record.Wait(wait))
	}
	return n.changed.Add(n.Record.Wait(wait))
}

// Observe updates the Lease from an answer or a watch. It ignores older versions than the known ones, so
// observations may arrive in any order.
func (l *Lease) Observe(now time.Time, o Observation) {
	if l.recognise(o); l.strange(o.ClusterID) {
		return
	}
	if why := l.wentBack(o); why != "" {
		l.replace(now, why)
	}
	if !o.Complete && l.since.IsZero() {
		return // an incomplete observation does not show which records are missing
	}
	l.clusterID, l.trusted = o.ClusterID, o.ClusterID
	l.noteTerm(now, o.Term)
	l.revision = max(l.revision, o.Revision)
	if l.since.IsZero() {
		l.since = now
	}
	l.seeMembers(o)
	for name, v := range o.Nodes {
		l.seeNode(now, name, v, o.Revision)
	}
	l.looked = now
	l.seeClaims(now, o)
	if o.Complete {
		l.forgetAbsent(now, o)
	}
	l.noteEnds()
	l.settle(now)
}

// unchanged says what need not be looked at again, because it depends only on what has not changed since. With a thousand claims
// that is most of the work.
type unchanged struct {
	claims map[string]Versioned[ClaimRecord] // an observation with this very map says nothing new about claims; nil: any may
	ends   bool                              // see noteEnds
	wishes bool                              // see settle
}

// Knows reports whether the observation says nothing about claims that is not known already. It need not notice that.
func (l *Lease) Knows(o Observation) bool {
	if !o.Complete {
		return len(o.Claims) == 0
	}
	return l.unchanged.claims != nil && reflect.ValueOf(o.Claims).Pointer() == reflect.ValueOf(l.unchanged.claims).Pointer()
}

// seeClaims updates the records of the claims.
func (l *Lease) seeClaims(now time.Time, o Observation) {
	if l.Knows(o) {
		return
	}
	same, there := o.Complete && len(o.Claims) > 0, 0
	for name, v := range o.Claims {
		known := l.claims[name]
		if v.Version > known.Version || removed(v.Version, known.Version, o.Revision) {
			l.know(name, seenClaim{Versioned: v, changed: now})
		} else if v.Version != known.Version {
			same = false // it is older than what was seen by watching
		}
	}
	for _, known := range l.claims {
		if known.Version != 0 {
			there++
		}
	}
	if same && there == len(o.Claims) { // otherwise it lacks one that was seen by watching, or that is gone now
		l.unchanged.claims = o.Claims
	}
}

// noteEnds notes for which claims the run of the holder that took them has ended. That stays true when the node
// restarts again. Two machines with the same name, one of which has replaced the other, may write in turn for
// as long as both run.
func (l *Lease) noteEnds() {
	if l.unchanged.ends {
		return
	}
	l.unchanged.ends = true
	for name, c := range l.claims {
		n, was := l.nodes[c.Record.Holder], c.ended
		switch over := n.Version != 0 && n.Record.Incarnation != c.Record.Incarnation; {
		case !over:
			c.ended = time.Time{}
		case c.ended.IsZero():
			c.ended = n.restarts
		}
		if c.ended != was {
			l.claims[name] = c
		}
	}
}

// removed reports whether an observation at the revision shows that a known record was deleted.
func removed(version, known, revision int64) bool {
	return version == 0 && known != 0 && known <= revision
}

func (l *Lease) seeNode(now time.Time, name string, v Versioned[NodeRecord], revision int64) {
	known := l.nodes[name]
	if removed(v.Version, known.Version, revision) {
		l.nodes[name], l.unchanged.ends = known.gone(now), false
		return
	}
	if v.Version <= known.Version {
		return
	}
	l.unchanged.ends = l.unchanged.ends && known.Version != 0 && known.Record.Incarnation == v.Record.Incarnation
	seen := known
	seen.Versioned = v
	if known.Version == 0 || v.Record.Incarnation != known.Record.Incarnation {
		seen = seenNode{Versioned: v, changed: now, restarts: now, epoch: now}
	} else if v.Record.Beat != known.Record.Beat {
		seen.changed, seen.before = now, known.changed
	}
	if seen.changed.Equal(now) && now.Sub(l.looked) <= max(2*l.cfg.Timing.Renew, time.Second) {
		seen.live = now
	}
	if v.Record.Epoch != known.Record.Epoch {
		seen.epoch = now
	}
	l.nodes[name] = seen
}

// gone returns what is left of a node whose record was deleted.
func (n seenNode) gone(now time.Time) seenNode {
	return seenNode{changed: now, restarts: now, lasts: max(n.lasts, n.Record.Wait(0))}
}

// forgetAbsent handles records that are missing in a complete observation.
func (l *Lease) forgetAbsent(now time.Time, o Observation) {
	for name, known := range l.nodes {
		if _, ok := o.Nodes[name]; !ok && removed(0, known.Version, o.Revision) {
			l.nodes[name], l.unchanged.ends = known.gone(now), false
		}
	}
	if l.Knows(o) {
		return
	}
	for name, known := range l.claims {
		if _, ok := o.Claims[name]; !ok && removed(0, known.Version, o.Revision) {
			l.know(name, seenClaim{changed: now})
		}
	}
}

// settle updates the Lease after the records have changed: it removes what is no longer held and what is no
// longer in doubt, and releases claims that name this node as the holder although it does not hold them.
func (l *Lease) settle(now time.Time) {
	own := l.nodes[l.cfg.Node].Version
	l.doubts = slices.DeleteFunc(l.doubts, func(f flight) bool {
		if r := l.nodes[l.cfg.Node].Record; own > f.ownIf && r.Beat == f.beat && r.Incarnation == l.cfg.Incarnation {
			l.pace.took(now, now.Sub(f.sent)) // the witness is not silent: it was too slow
		}
		return own > f.ownIf || own != f.ownIf && f.stores != l.stores // another store may have lower versions
	})
	if l.longest > 0 && !now.Before(l.watched()) {
		l.longest = 0
	}
	if l.unchanged.wishes {
		return
	}
	for claim, token := range l.held {
		r := l.claims[claim].Record
		if r.Holder != l.cfg.Node || r.Incarnation != l.cfg.Incarnation || r.Token != token || r.Released {
			delete(l.held, claim)
			delete(l.wishes, claim)
		}
	}
	for claim, g := range l.former {
		if r := l.claims[claim].Record; r.Token > g.Token || r.Token == g.Token && r.Released {
			delete(l.former, claim) // another node has had it since
		}
	}
	for claim, w := range l.wishes {
		// Only a claim that still names this node can be released.
		if r := l.claims[claim].Record; !w.take && (r.Holder != l.cfg.Node || r.Released) {
			delete(l.wishes, claim)
		}
	}
	if l.stores+l.starts > 0 && now.Before(l.watched()) {
		return // its records may be outdated, and name this node although another one holds the claim
	}
	for _, claim := range slices.Sorted(maps.Keys(l.claims)) {
		r := l.claims[claim].Record
		_, held := l.held[claim]
		_, wished := l.wishes[claim]
		if r.Holder == l.cfg.Node && !r.Released && !held && !l.used[claim] && !wished && !l.Unsettled(claim) && !l.foreign(r) {
			// An abandoned take, or one of a previous run, which has been cleaned up: nobody holds this claim.
			if r.Incarnation != l.cfg.Incarnation && !l.cfg.Settled[claim] {
				l.from[claim] = "" // from whom the previous run took the claim is unknown
			}
			l.wishes[claim] = wish{}
		}
	}
	takes := l.flight != nil && len(l.flight.takes) > 0
	l.unchanged.wishes = !takes && len(l.wishes)+len(l.former)+len(l.doubts) == 0
}

// Beat returns when the node's record was last seen to change; false: the witness has shown no record of the node.
func (l *Lease) Beat(node string) (at time.Time, ok bool) {
	n := l.nodes[node]
	return n.changed, n.Version != 0
}

// Renewed returns when the node was last seen to renew; zero: never. Unlike Beat it leaves out a change that was found after a silence, as
// that may be as old as the silence.
func Renewed(l *Lease, node string) time.Time { return l.nodes[node].live }

// Alive reports whether the node has read an answer of the witness since this node began to watch. One renewal
// does not prove that, as its reply may have been lost. But the node's next renewal succeeds only if the node
// knows about the previous one.
func (l *Lease) Alive(node string) bool {
	n := l.nodes[node]
	return n.Version != 0 && n.before.After(l.since)
}

// Met reports whether the node has ever taken part at this witness.
func (l *Lease) Met(node string) bool { return l.nodes[node].Version != 0 }

// Answered returns when the witness last answered, and the error of the last attempt if it failed.
func (l *Lease) Answered() (time.Time, error) { return l.answered, l.err }

// Timing returns the timing of the lease.
func (l *Lease) Timing() Timing { return l.cfg.Timing }

// Took returns how long the last answer of the witness took.
func (l *Lease) Took() time.Duration { return l.took }
