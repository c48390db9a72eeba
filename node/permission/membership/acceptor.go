package membership

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// This file is the acceptor's side of changing the list of members. Each agreed list has a number, its epoch. Changes to this member's
// state go into a.draft first, and count only once they are stored, which makes them a.disk. Each change raises the draft's Revision.

// In mode quorum a majority chooses the next list by Lamport's Paxos, once for each epoch:
//
//  1. Prepare: a proposal without a list. An acceptor promises to ignore lower ones, and says which list it has accepted.
//  2. Accept: the same proposal with a list. The list that a majority accepts is the next one.
//
// Two neighbouring lists differ in one member. So every majority of one shares a member with every majority of the other, and that
// member votes for one holder only (Ongaro's single-server changes of Raft, dissertation, section 4.1).

// unsentAnswer is an answer that is held back until the draft with this revision is on disk.
type unsentAnswer struct {
	answer   arbiter.Answer
	revision uint64
}

// FreezeUntil makes this member refuse all proposals until the given time. Call it while a node may be holding its VIPs by the vote of an
// object-store bucket, or by a vote that its peer left at a shutdown. A majority of the next list would not know of that, and could give
// the same VIPs to a second node.
func (a *Agreement) FreezeUntil(until time.Time) { a.frozenUntil = until }

// Changing reports whether this member has accepted another list, or is about to use one.
func (a *Agreement) Changing() bool {
	return a.draft.Accepted.Members != nil || a.draft.Members.Epoch != a.disk.Members.Epoch
}

// Answer handles a request for the list of members, or a Paxos proposal. If ready is false, the caller must not send the answer: it
// commits this member, and [Agreement.Written] returns it once that commitment is on disk. Otherwise a restart could make this member
// agree to two different lists.
func (a *Agreement) Answer(now time.Time, q arbiter.Request) (answer arbiter.Answer, refusal Refusal, ready bool) {
	list := a.disk.Members
	answer = arbiter.Answer{ID: q.ID, From: a.self, To: q.From, Claim: q.Claim, Members: &list}
	if q.Proposal == nil { // the sender only fetches the list
		answer.Yes = true
		return answer, NotRefused, true
	}
	refusal = a.checkProposal(now, q)
	if refusal != NotRefused {
		promised := a.draft.Next
		answer.Proposal = &promised // the next attempt has to be higher
		return answer, refusal, true
	}
	accepted := a.draft.Accepted
	answer.Yes = true
	answer.Proposal = &accepted
	p := *q.Proposal
	a.draft.Next = arbiter.Proposal{Number: p.Number, By: p.By, ID: p.ID}
	if p.Members != nil { // the second phase
		a.draft.Accepted = p
	}
	a.draft.Revision++
	a.unsent = append(a.unsent, unsentAnswer{answer, a.draft.Revision})
	return answer, NotRefused, false
}

// checkProposal returns why the proposal in q is refused.
func (a *Agreement) checkProposal(now time.Time, q arbiter.Request) Refusal {
	switch {
	case !a.Uses(q.Epoch, q.Members): // the proposer counts its majority among other members
		return a.CheckSender(q.Epoch, q.Members)
	case a.disk.Members.Epoch != a.draft.Members.Epoch: // the draft has forgotten what was accepted for this epoch
		return Switching
	case !a.PreviousExpired(now): // lists that are two changes apart would count together, and their majorities need not overlap
		return NotInForce
	case now.Before(a.frozenUntil): // a node may hold by a vote that the next list does not know of
		return Frozen
	// Next is the highest proposal that this member has promised to honour.
	case q.Proposal.Before(a.draft.Next): // two proposers could each get a majority for their own list
		return Outbid
	// Only a proposal of the second phase has a list.
	case q.Proposal.Members != nil && !isSuccessor(a.disk.Members, *q.Proposal.Members):
		return InvalidList
	}
	return NotRefused
}

// isSuccessor reports whether next is a valid list of the next epoch that differs in one member. Only then do the majorities overlap.
func isSuccessor(list, next arbiter.Members) bool {
	return next.Epoch == list.Epoch+1 && next.Check() == nil && len(list.Changes(next)) == 1
}

// releaseAnswers removes and returns the answers whose commitments are in the stored revision.
func (a *Agreement) releaseAnswers(stored uint64) (ready []arbiter.Answer) {
	var waiting []unsentAnswer
	for _, u := range a.unsent {
		if u.revision <= stored {
			ready = append(ready, u.answer)
		} else {
			waiting = append(waiting, u)
		}
	}
	a.unsent = waiting
	return ready
}
