package membership

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// This file is the proposer's side of the Paxos round by which members in mode quorum choose their next list of members. Each list has a
// number, its epoch. A round has two phases. In the first (Prepare), a majority promises to ignore lower proposals, and tells which list it
// has already accepted, if any. In the second (Accept), the list that a majority accepts becomes the next one.

// attempt is one run of both phases by this member.
type attempt struct {
	request  uint64 // the ID of the present phase; 0 if no attempt is running
	began    time.Time
	proposal arbiter.Proposal // it has a list in the second phase
	yes      map[string]bool  // who has agreed in the present phase
	accepted arbiter.Proposal // the highest proposal with which one of them has accepted a list
	highest  uint64           // the highest proposal number in any answer
}

// attemptFor is how long an attempt may take before the next one is started.
const attemptFor = 500 * time.Millisecond

// MayPropose reports whether a new attempt may begin.
func (a *Agreement) MayPropose(now time.Time) bool {
	running := a.attempt.request != 0 && now.Sub(a.attempt.began) < attemptFor
	switch {
	case a.disk.Founding: // not all members have confirmed the first list, so its majority may be no majority of the real cluster
		return false
	case running: // a new attempt would outbid it
		return false
	case !a.PreviousExpired(now): // votes under the previous list may still count, and lists two changes apart need not overlap
		return false
	}
	return a.Synced() // the proposal's number and list come from the disk, which must not be out of date
}

// Prepare begins an attempt, with a number above all known ones. It returns the request for all members, including this one.
func (a *Agreement) Prepare(now time.Time, id uint64) arbiter.Request {
	// a.disk.Next is the highest proposal that this member has itself promised to honour.
	number := max(a.disk.Next.Number, a.attempt.highest) + 1
	a.attempt = attempt{began: now, proposal: arbiter.Proposal{Number: number, By: a.self, ID: id}}
	return a.beginPhase(id)
}

// Accept begins the second phase, with the list that Answered has returned. It returns the request as Prepare does.
func (a *Agreement) Accept(list arbiter.Members, id uint64) arbiter.Request {
	a.attempt.proposal.Members = &list
	return a.beginPhase(id)
}

// beginPhase starts a phase with no answers counted. The id has to be new, or a late answer to the first phase would count as an
// acceptance.
func (a *Agreement) beginPhase(id uint64) arbiter.Request {
	a.attempt.request = id
	a.attempt.yes = map[string]bool{}
	proposal := a.attempt.proposal
	return arbiter.Request{
		ID: id, Kind: arbiter.RequestMembers, Claim: arbiter.AboutMembers,
		Epoch: a.disk.Members.Epoch, Members: a.digest, Proposal: &proposal,
	}
}

// Answered counts an answer to the current proposal. If prepared is true, a majority has answered the first phase, and the caller has to
// call Accept with the returned list.
func (a *Agreement) Answered(now time.Time, answer arbiter.Answer) (list arbiter.Members, prepared bool) {
	if answer.Members != nil {
		a.Learn(*answer.Members) // Learn adopts the sender's list if it is newer, which also ends the attempt
	}
	if !a.belongsToPhase(answer) {
		return list, false
	}
	a.attempt.highest = max(a.attempt.highest, answer.Proposal.Number)
	if !answer.Yes {
		return list, false
	}
	// A yes carries the last proposal with which its sender has accepted a list, if there is one. Paxos has to go on with the list of the
	// highest such proposal.
	acceptedLater := answer.Proposal.Members != nil && a.attempt.accepted.Before(*answer.Proposal)
	if acceptedLater {
		a.attempt.accepted = *answer.Proposal
	}
	a.attempt.yes[answer.From] = true
	majority := len(a.attempt.yes) > len(a.disk.Members.List)/2
	switch {
	case !majority:
		return list, false
	case a.attempt.proposal.Members != nil: // the second phase is won, so the list is chosen
		a.Learn(*a.attempt.proposal.Members)
		return list, false
	case a.attempt.accepted.Members != nil: // that list may be chosen already, and another one would give the epoch two lists
		return *a.attempt.accepted.Members, true
	}
	// No member of this majority has accepted a list, so this one is free to propose the operator's next change, if that is still wanted.
	list, wanted := a.PlanNext(now)
	if !wanted {
		a.attempt = attempt{}
	}
	return list, wanted
}

// belongsToPhase reports whether the answer is from a member, and is to the current phase of the current attempt. Counting any other answer
// could produce a false majority.
func (a *Agreement) belongsToPhase(answer arbiter.Answer) bool {
	current := a.attempt.request != 0 && answer.ID == a.attempt.request
	return current && answer.Proposal != nil && isMember(a.disk.Members, answer.From)
}

// Due returns when this member can next repeat a write or begin an attempt, or the zero time if no timer is needed. wanted says that
// PlanNext has found a change to propose.
func (a *Agreement) Due(now time.Time, wanted bool) time.Time {
	switch {
	// A write to the disk has failed, and is repeated then.
	case now.Before(a.retryAt):
		return a.retryAt
	case !wanted:
		return time.Time{}
	case !a.PreviousExpired(now):
		return a.ExpiryOfPrevious() // no attempt may begin while votes under the previous list still count
	case a.attempt.request != 0:
		return a.attempt.began.Add(attemptFor)
	}
	return time.Time{}
}
