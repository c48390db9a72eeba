package membership

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// This file queues the changes to the list of members that an operator has asked for, and picks the next one to propose. A change waits if
// it would leave the cluster without a working majority.
//
// An operator asks for a change with a command, or by editing this member's configuration file (a.file). The list that the members have
// agreed on is a.disk.Members. Each agreed list has a higher number, its epoch, than the one before.

// wantedChange is a change that an operator wants.
type wantedChange struct {
	arbiter.Change
	// until is when the command that asked for the change times out. It is zero for an edit of the file, which does not expire.
	until time.Time
}

func (c wantedChange) fromFile() bool { return c.until.IsZero() }

// Delay is the reason why a wanted change has to wait. The zero Delay means that nothing is waiting.
//
// A change also has to wait for the one before it. After the list has changed, a node may still hold VIPs with a permission that was
// granted under the previous list. The current list is "in force" only once all such permissions have expired.
type Delay struct {
	Code    DelayCode
	List    arbiter.Members // the current list, which is not in force yet; with NoMajority, the list that the change would produce
	Change  arbiter.Change  // with NoMajority
	Missing []MissingVoter  // with NoMajority
}

// DelayCode is the kind of a Delay.
type DelayCode uint8

// The kinds of delay.
const (
	NoDelay          DelayCode = iota
	NoMajority                 // too few members of the wanted list could vote
	AwaitsExpiry               // permissions under the previous list may still last
	AwaitsFormerNode           // no node of the previous list is known to have switched to the current list
)

// Delay returns why the last PlanNext has led to no change.
func (a *Agreement) Delay() Delay { return a.delay }

// Postpone records why the caller does not propose the list that PlanNext has just returned.
func (a *Agreement) Postpone(d Delay) { a.delay = d }

// Want queues changes that an operator has asked for. They are dropped if they have not been made by until. A zero until sets no limit.
func (a *Agreement) Want(until time.Time, steps ...arbiter.Change) {
	for _, s := range steps {
		a.wanted = append(a.wanted, wantedChange{s, until})
	}
}

// Wanted returns the queued changes.
func (a *Agreement) Wanted() (steps []arbiter.Change) {
	for _, c := range a.wanted {
		steps = append(steps, c.Change)
	}
	return steps
}

// PlanNext returns the next list to propose, which has the first queued change that can be made now. It returns false if there is none.
// It also drops changes that are already done or are impossible, and records the first reason for waiting, which [Agreement.Delay]
// returns.
func (a *Agreement) PlanNext(now time.Time) (arbiter.Members, bool) {
	a.dropVoidChanges(now)
	a.delay = Delay{}
	list := a.disk.Members
	for i := 0; i < len(a.wanted); {
		change := a.wanted[i]
		// The operator may have repeated the change, or taken it back. The last request about a member is the goal.
		goal := lastAbout(change.About(), a.wanted)
		// With fails if the change does not fit the list, and Done reports whether a list already has the result of a change.
		next, err := list.With(change.Change)
		if err == nil && !goal.Done(list) {
			missing, lost := a.LosesMajority(now, list, next)
			if !lost {
				a.delay = Delay{}
				a.proposed = next
				return next, true
			}
			if a.delay.Code == NoDelay {
				a.delay = Delay{Code: NoMajority, List: next, Change: change.Change, Missing: missing}
			}
			i++
			continue
		}
		// The change does not apply now, but it stays queued in two cases. First, an earlier change may still be waiting: in a replacement,
		// the new n3 can be added only after the old one has been removed. Second, the last proposal may still be accepted. If that adds n4
		// and the operator has since taken n4 back, the removal looks done now, but will be needed then.
		behindAnother := i > 0
		mayHaveToUndo := a.proposed.Epoch > list.Epoch && !goal.Done(a.proposed)
		if behindAnother || mayHaveToUndo {
			i++
			continue
		}
		// The change is dropped, because it is either done or impossible. A command reports its own failure to the operator. An impossible
		// edit that is still in the file would go unnoticed, so it is recorded as a rejection.
		failedEdit := !goal.Done(list) && change.fromFile() && !a.file.Same(list)
		if failedEdit {
			a.rejection = Rejection{Code: Impossible, Change: change.Change, Err: err}
		}
		a.wanted = a.wanted[1:]
	}
	return arbiter.Members{}, false
}

// dropVoidChanges empties the queue if this machine is not a member. It also drops the changes whose command has timed out: the operator
// has been told that they failed, and would not expect them to happen later.
func (a *Agreement) dropVoidChanges(now time.Time) {
	if !isMember(a.disk.Members, a.self) || a.Replaced() { // Replaced: the list has a different machine under this name
		a.wanted = nil
	}
	expired := func(c wantedChange) bool { return !c.fromFile() && now.After(c.until) }
	a.wanted = slices.DeleteFunc(a.wanted, expired)
}

// lastAbout returns the last change that adds or removes the member.
func lastAbout(member string, changes []wantedChange) (last arbiter.Change) {
	for _, c := range changes {
		if c.About() == member {
			last = c.Change
		}
	}
	return last
}

// MissingVoter is a member that could not vote after a change.
type MissingVoter struct {
	Name  string
	Relay string // the member that relays its messages, and that the change removes; empty if it cannot vote even now
}

// LosesMajority reports whether too few members could vote after a change, and which ones could not. Then no node could hold
// anything, and no majority could undo the change.
func (a *Agreement) LosesMajority(now time.Time, from, to arbiter.Members) (missing []MissingVoter, lost bool) {
	if a.mode != arbiter.ModeQuorum { // in mode lease the witness gives the permissions, so no majority is needed
		return nil, false
	}
	cannotVote := func(m arbiter.Member) bool { return !a.canVote(now, m) }
	for _, m := range to.List {
		c := a.contacts[m.Name]
		// A member whose reports have lately arrived only through another member (the relay) is cut off if the change removes that one.
		// c.direct is when its last report came without a relay.
		onlyRelayed := m.Name != a.self && c.relay != "" && now.Sub(c.direct) > FreshFor
		switch {
		case cannotVote(m):
			missing = append(missing, MissingVoter{Name: m.Name})
		case onlyRelayed && !isMember(to, c.relay):
			missing = append(missing, MissingVoter{Name: m.Name, Relay: c.relay})
		}
	}
	majorityLeft := 2*len(missing) < len(to.List)
	// A new member cannot vote yet, so a list that grows from one member to two would never have a majority. An addition is therefore
	// allowed whenever all current members can vote.
	healthyAndGrowing := len(to.List) > len(from.List) && !slices.ContainsFunc(from.List, cannotVote)
	return missing, !majorityLeft && !healthyAndGrowing
}

// canVote reports whether a machine could give a vote now.
func (a *Agreement) canVote(now time.Time, m arbiter.Member) bool {
	if m.Name == a.self {
		return true
	}
	// a.contacts is keyed by name. If m is a new machine that takes over a member's name, the entry describes the old machine, so m has to
	// be in the current list itself.
	listed := slices.Contains(a.disk.Members.List, m)
	c := a.contacts[m.Name]
	// A member that has just started does not vote until any vote from its previous run has expired. How long a vote lasts depends on the
	// timing settings, so the longer of this member's value (a.wait) and m's value (c.wait) is used. The time of m's start is not known
	// here. The wait is therefore counted from c.since, since when m's reports have arrived without a gap.
	warmedUp := now.Sub(c.since) >= max(a.wait, c.wait)
	return listed && a.Reachable(now, m.Name) && c.diskWorks && warmedUp
}
