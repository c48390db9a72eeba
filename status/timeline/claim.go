package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/status"
)

// This file turns what all members have recorded about one claim into a single list of events, and measures each outage. A "take" is a node
// becoming the holder.
//
// For example, n1 records that nginx has failed and that it has released the claim, n2 records its take, and the witness records that it
// saw n2 take over. The result is one failure and one move, with the time from the failure until n2 served. An entry that a member writes
// about itself ("first-hand") is trusted over another member's observation, because the observer may just have been cut off.
//
// In an entry, By is the author, and Member is the node that it is about. GapMS is how long nobody held the claim before a take, or -1 if
// that is not known. The constant together (3 s) is how far apart two entries may be and still describe the same incident. A run is one
// start of a member's daemon.

// claimStory is the state of one claim while its entries are replayed in the order of time.
type claimStory struct {
	events []status.Event
	runs   spans

	holding *Entry  // the current holder's entry; nil if no holder is known
	vacancy *Entry  // the entry that ended the last holding; nil if the claim is held, or never was
	failure *Entry  // why the current or last holder does not serve; nil if no failure is known
	outage  *outage // nil unless the service is known to be down
}

// outage is a time without service.
type outage struct {
	since   time.Time
	cause   string
	atLeast bool // it may have begun earlier, because a check notices a failure with a delay
	unsure  bool // it is counted from the last sign of a holder, which may have served for longer
}

// tellOfClaim returns the merged events of one claim. The entries must be sorted by time, and are modified.
func tellOfClaim(entries []*Entry, runs spans) []status.Event {
	entries = oneEntryPerTake(entries)
	takesAfterReleases(entries)
	s := claimStory{runs: runs}
	// A release or a lost holder that is soon followed by a take is not shown by itself, because the event for the take describes the whole
	// move. A lost holder gets twice the time, because its entry is dated back to its last sign of life, and a failover takes seconds.
	for i, e := range entries {
		switch e.What { //nolint:exhaustive // the others are told as they are
		case status.Holds:
			s.take(e)
		case status.Released:
			s.release(e, takenWithin(entries[i:], together))
		case status.Nobody:
			s.vanish(e, takenWithin(entries[i:], 2*together))
		case status.Corrected:
			s.correct(e)
		case status.Fails, status.Serves:
			s.ownService(e)
		case status.ServiceFailed, status.ServiceRuns:
			s.observedService(e)
		case status.ProblemBegan, status.ProblemEnded:
			s.problem(e, around(entries, i, together))
		case status.Removed:
			s.remove(e)
		default:
			s.tell(e.Event)
		}
	}
	return s.events
}

func (s *claimStory) tell(e status.Event) { s.events = append(s.events, e) }

func (s *claimStory) heldBy(member string) bool {
	return s.holding != nil && s.holding.Member == member
}

// holderTells reports whether the current holder is known from its own entry, and not merely from another member's observation.
func (s *claimStory) holderTells() bool { return s.holding != nil && s.holding.firstHand() }

// begin notes an outage, unless one has begun earlier.
func (s *claimStory) begin(o outage) {
	if s.outage == nil || o.since.Before(s.outage.since) {
		s.outage = &o
	}
}

// end closes the current outage, if there is one, and returns e with the outage's length filled in.
func (s *claimStory) end(e status.Event) status.Event {
	if s.outage != nil {
		e.OutageMS = max(1, e.Time.Sub(s.outage.since).Milliseconds())
		e.AtLeast = s.outage.atLeast
		e.Unsure = s.outage.unsure
	}
	s.outage = nil
	s.failure = nil
	return e
}

// isNews reports whether another member's observation of a take adds anything to what is known about the holder.
func (s *claimStory) isNews(e *Entry) bool {
	if s.heldBy(e.Member) {
		// The observer names the known holder, which may have lost the claim and taken it again. A running daemon would have recorded that
		// take itself, so the observer is believed only if there is no sign that the holder's daemon was running.
		tookAgain := e.Former == e.Member && e.GapMS > 0 && e.Time.Sub(s.holding.Time) > together
		// outlived reports whether the member's daemon was running at that time, and went on writing entries afterwards.
		return tookAgain && !s.runs.outlived(e.Member, e.Time)
	}
	// An observer that knows a holder only from its VRRP adverts names it by its IP address. If the current holder has recorded its own
	// take, the address probably belongs to that holder. The exception is when that holder is itself the observer, and so saw another node.
	mayBeHolder := isAddress(e.Member) && s.holderTells() && !s.heldBy(e.By)
	return !mayBeHolder
}

// take handles an entry that names a new holder. The take ends the outage, unless the holder's services are still starting.
func (s *claimStory) take(e *Entry) {
	if !e.firstHand() && !s.isNews(e) {
		return
	}
	// An observer that was started after the claim became vacant cannot tell how long the holder has been serving, so no outage is
	// reported.
	unwatched := !e.firstHand() && s.vacancy != nil && s.runs[e.Run].first.After(s.vacancy.Time)
	released := s.vacancy != nil && s.vacancy.What == status.Released
	// Suppose that n1 is cut off at 0 s, and releases at 2 s when its permission expires, and that n2 takes over at 3 s. The clients
	// probably lost n1 when n2 did, so the outage lasted 3 s, and not 1 s. Both entries have Failover set in that case: n2's because it saw
	// no release, and n1's because it had lost its permission.
	lostEarlier := released && e.Failover && s.vacancy.Failover
	move := e.Event
	switch {
	case unwatched:
		s.outage = nil
	// The previous holder has recorded its release, so the outage is already being counted, from then or from an earlier failure.
	case released && !lostEarlier:
		move = s.afterRelease(e)
		s.outage.unsure = s.outage.unsure || move.Unsure
	// No release tells when the clients lost the service, so the outage is dated back by the gap that the author has measured.
	case e.GapMS >= 0:
		since := e.Time.Add(-time.Duration(e.GapMS) * time.Millisecond)
		s.begin(outage{since: since, cause: e.Why, atLeast: e.AtLeast, unsure: e.Unsure})
	}
	move.InOrder = move.InOrder && s.failure == nil // a move is not orderly if the holder had failed before it
	// The outage that this event reports began with the failure, and not with the handover or the power failure that has ended it.
	if s.failure != nil && s.outage != nil && !e.Pending {
		move.Why = causeOf(s.failure)
	}
	s.holding = e
	s.vacancy = nil
	s.failure = nil
	// Pending says that the new holder's services are still starting. A later entry ends the outage then.
	if !e.Pending {
		move = s.end(move)
	}
	s.tell(move)
}

// afterRelease returns the event for a take, with the time and the reason taken from the previous holder's own entry about its release.
func (s *claimStory) afterRelease(take *Entry) status.Event {
	release := s.vacancy
	move := take.Event
	move.Former = release.Member
	move.GapMS = take.Time.Sub(release.Time).Milliseconds()
	move.Why = release.Why
	move.AtLeast = false
	// Unsure says that an unreachable holder may have served during the gap. That doubt is gone if both nodes have told their part.
	bothTell := take.firstHand() && take.By != release.By
	move.Unsure = take.Unsure && !bothTell
	// If neither an operator nor a lost permission caused the move, the holder's failure is the real reason.
	byItself := !release.Failover && !release.InOrder
	if byItself && s.failure != nil {
		move.Why = causeOf(s.failure)
	}
	return move
}

func causeOf(failure *Entry) string { return quote.Problem("on ", failure.Member, failure.Why) }

// release handles a holder's own entry about its release. If taken is true, a take follows soon, and one event describes both.
func (s *claimStory) release(e *Entry, taken bool) {
	replaced := s.holding != nil && !s.heldBy(e.Member) // another node has taken over already, as when this one was frozen
	if !taken {
		s.tell(e.Event)
	}
	if replaced {
		return
	}
	s.holding = nil
	s.vacancy = e
	s.begin(outage{since: e.Time, cause: e.Why, atLeast: e.AtLeast})
}

// vanish handles an entry in which a member says that it knows of no holder. If taken is true, a take follows soon, and is shown instead.
func (s *claimStory) vanish(e *Entry, taken bool) {
	switch {
	case s.vacancy != nil: // the vacancy is already known
		return
	case s.holding == nil, s.heldBy(e.By): // no holder was known, or the holder itself says so
	case s.runs.outlived(s.holding.Member, e.Time): // the holder ran on and recorded no release, so the observer was cut off
		return
	}
	if s.holding != nil {
		s.begin(outage{since: e.Time, cause: e.Why, unsure: e.Unsure})
	}
	s.holding = nil
	s.vacancy = e
	if !taken {
		s.tell(e.Event)
	}
}

// correct handles an entry in which an observer retracts its report that nobody held the claim.
func (s *claimStory) correct(e *Entry) {
	if s.vacancy == nil || s.vacancy.What != status.Nobody {
		return
	}
	s.holding = e
	s.vacancy = nil
	s.outage = nil
	s.tell(e.Event)
}

// remove handles a reload that has removed the claim. If nobody holds it, the time from then on is not an outage.
func (s *claimStory) remove(e *Entry) {
	if s.holding == nil {
		s.outage = nil
		s.vacancy = nil
	}
	s.tell(e.Event)
}

// ownService handles an entry in which a holder says that its service fails or serves. If no holder is known, the author is taken to be the
// holder, because a daemon that inherits the claim in an upgrade records no take.
func (s *claimStory) ownService(e *Entry) {
	if s.holding == nil || s.heldBy(e.Member) {
		// The outage is dated back by EarlierMS, to when the check first failed. But the check may have been failing before the holder's
		// previous entry (s.holding), such as its take or its last recovery. That time is already accounted for, so the outage is dated
		// back no further than that entry.
		if s.holding != nil {
			e.EarlierMS = min(e.EarlierMS, e.Time.Sub(s.holding.Time).Milliseconds())
		}
		s.holding = e
		s.vacancy = nil
		s.service(e, e.What == status.Serves)
	}
}

// observedService handles another member's observation of the holder's services. It counts only if the holder records nothing itself.
func (s *claimStory) observedService(e *Entry) {
	if s.heldBy(e.Member) && !s.holderTells() {
		s.service(e, e.What == status.ServiceRuns)
	}
}

// service records that the holder has begun to serve, which ends an outage, or that it has failed, which begins one.
func (s *claimStory) service(e *Entry, serves bool) {
	told := status.Event{Time: e.Time, Claim: e.Claim, Member: e.Member, By: e.By, More: e.More, GapMS: -1}
	knownFailure := s.failure != nil && s.failure.Why == e.Why
	switch {
	case serves && s.outage != nil:
		told.What = status.Serves
		told.Why = s.outage.cause
		s.tell(s.end(told))
	case !serves && !knownFailure:
		told.What = status.Fails
		told.Why = e.Why
		s.failure = cmp.Or(s.failure, e)
		since := e.Time.Add(-time.Duration(max(0, e.EarlierMS)) * time.Millisecond)
		s.begin(outage{since: since, cause: causeOf(e), atLeast: true})
		s.tell(told)
	}
}

// problem handles an entry which says that a problem in the status has begun or ended. near has the entries from about the same time. Most
// problems are shown as they are, with two exceptions.
//
// If nginx fails on the holder n1, n1 writes both a Fails entry and an entry for the problem. The second would only repeat the first, and
// is dropped. If a backup finds that the VIP does not answer, the problem is the only sign that n1 does not serve. It is then shown as the
// beginning of an outage, and its end as the end of that outage.
func (s *claimStory) problem(e *Entry, near []*Entry) {
	// ofService is true if the author reports trouble on its own host with a service, a check or a VRRP instance.
	ofService := slices.Contains([]health.Kind{health.Service, health.CheckFails, health.Check, health.Fault}, e.Kind) && e.firstHand()
	counterpart := status.Fails
	if e.What == status.ProblemEnded {
		counterpart = status.Serves
	}
	toldByHolder := slices.ContainsFunc(near, func(o *Entry) bool { return o.What == counterpart && o.By == e.By })
	// A member's own problem with the level Down is assumed to have a Fails or Serves entry, even if none is near.
	repeats := toldByHolder || e.Level == health.Down
	beginsOutage := e.What == status.ProblemBegan && e.Level == health.Down && s.outage == nil
	endsOutage := e.What == status.ProblemEnded && s.failure != nil && s.failure.By == e.By && s.failure.Kind == e.Kind
	changesService := s.heldBy(e.Member) && (beginsOutage || endsOutage)
	switch {
	case ofService && repeats:
	case changesService:
		s.service(e, endsOutage)
	default:
		s.tell(e.Event)
	}
}
