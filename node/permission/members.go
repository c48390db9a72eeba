package permission

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/membership"
)

// This file connects the list of members, on which package membership decides, to the Keeper.

// roster says who belongs to the cluster, and who runs in another one.
type roster struct {
	roll         *Roll
	agreement    *membership.Agreement // that of roll
	nodes        []string              // other nodes, sorted
	witnesses    []string              // members that only vote, sorted
	others       map[string]*other
	strangers    map[string]time.Time // members whose address speaks for another cluster: when that was heard last
	dismissed    []string             // nodes of another cluster that are off by an operator's word, whatever other members say
	agreedBefore arbiter.Members      // by which the others may hold, while this node's file has a mode without permission; empty: none
}

// updateMembers adopts the list that the members have agreed on, and gets the next change agreed on.
func (k *Keeper) updateMembers(now time.Time) {
	if !k.Needed() || k.started.IsZero() {
		return
	}
	k.roll.Binds(k.storedAnyRun)
	if k.lease != nil {
		k.lease.noteOutlasting(now)
		k.lease.reconcileMembers(now)
	} else if k.Voting() {
		k.roll.Propose(now)
	}
	if k.counts(now) {
		k.roll.Settle(now)
	}
	k.roll.Store(now)
}

// foundAfter is how long a first start listens for members of another cluster before it founds a cluster at an
// empty witness.
const foundAfter = time.Second

// Other notes that a member's address speaks for another cluster: it has another mesh key or another cluster
// name. The records of that member are elsewhere at the witness, so a lease would not exclude it. Anybody can
// forge this, so it matters only until that member has taken part at this witness once.
func (k *Keeper) Other(now time.Time, name string) {
	k.strangers[name] = now
	k.setApart(name)
}

// setApart notes that a node takes part in another cluster, unless it has taken part in this one.
func (k *Keeper) setApart(name string) {
	if k.lease != nil && slices.Contains(k.nodes, name) && !k.lease.Met(name) {
		k.agreement.AddApart(name)
	}
}

// Apart returns the nodes that take part in another cluster, and have never taken part in this one.
func (k *Keeper) Apart() []string {
	if k.lease == nil {
		return nil
	}
	var all []string
	for _, name := range k.agreement.Draft().Apart {
		if slices.Contains(k.nodes, name) && !k.lease.Met(name) {
			all = append(all, name)
		}
	}
	return all
}

// Outside returns the nodes that take no part in this cluster, as far as is known, and may hold elsewhere: those that have spoken for
// another cluster since they were heard here, and in mode lease those that have never taken part. There are none after an operator's
// word that they are off, nor while the witness is silent.
func (k *Keeper) Outside(now time.Time) (names []string) {
	if !k.Needed() || k.forcing.vouches(now, true) || (k.lease != nil && k.Silent(now)) {
		return nil
	}
	for _, name := range k.nodes {
		if o := k.others[name]; !o.seen.IsZero() && !o.leaving && now.Sub(o.seen) <= k.fresh {
			continue // it speaks here, and that cannot be forged
		}
		spoke, outside := k.strangers[name]
		if k.lease != nil {
			beat, met := k.lease.Beat(name)
			movedAway := outside && beat.Before(spoke)
			neverHere := !met && k.others[name].seen.IsZero()
			outside = movedAway || neverHere
		}
		if outside {
			names = append(names, name)
		}
	}
	return names
}

// Unmet returns a member that this node has not heard since its start, or the witness if that has not answered; empty: there is none. Such
// a member may know of a holder that this node's disk does not.
func (k *Keeper) Unmet() string {
	if !k.Needed() {
		return ""
	}
	for _, name := range k.nodes {
		if k.others[name].seen.IsZero() && Renewed(k, name).IsZero() {
			return name
		}
	}
	if k.lease != nil {
		if answered, _ := k.lease.Answered(); answered.IsZero() {
			return "the witness"
		}
		return ""
	}
	for _, name := range k.witnesses {
		if !k.agreement.EverReached(name) {
			return name
		}
	}
	return ""
}

// mayFound reports whether this node may found the cluster at an empty witness.
func (k *Keeper) mayFound(now time.Time) bool {
	return now.Sub(k.started) >= foundAfter && k.Stranger(now) == ""
}

// Stranger returns the first member whose address speaks for another cluster now; empty: there is none.
func (k *Keeper) Stranger(now time.Time) string {
	for _, name := range slices.Sorted(maps.Keys(k.strangers)) {
		if k.IsStranger(now, name) {
			return name
		}
	}
	return ""
}

// IsStranger reports whether a member's address speaks for another cluster now.
func (k *Keeper) IsStranger(now time.Time, name string) bool {
	at, heard := k.strangers[name]
	return heard && now.Sub(at) <= 2*foundAfter
}

const otherKey = " has a different mesh key or cluster name than this node, so both could take the same VIP: "

// separate says that a node takes part in another cluster and has never taken part in this one; empty: none does. It may hold
// there, for example by promises of machines that were installed anew since, and may do so for as long as it runs, whether it is
// heard or not. Only its arrival here ends that, or an operator's word that it is off.
func (k *Keeper) separate() string {
	if apart := k.Apart(); len(apart) > 0 {
		return apart[0] + otherKey + "run `solovip join` on that host. " +
			"If that host is permanently off, run `solovip member remove " + apart[0] + "` or `solovip take GROUP` here"
	}
	return ""
}

// counts reports whether the present list is in force: nobody can act by the previous one any more.
func (k *Keeper) counts(now time.Time) bool {
	if k.lease != nil && k.agreement.InTransition() {
		return k.agreement.TransitionOver(now, k.transition(now))
	}
	return k.agreement.PreviousExpired(now)
}

// transition returns what is known about the nodes of the previous list, in mode lease.
func (k *Keeper) transition(now time.Time) membership.Transition {
	mine, _ := k.agreement.Members()
	since, acknowledged := k.lease.Acknowledged(mine.Former, mine.Epoch)
	return membership.Transition{Acknowledged: acknowledged, Since: since, OwnVoteOut: k.earlierVoteOut(now)}
}

// uncounted says what the present list waits for before it is in force.
func (k *Keeper) uncounted(now time.Time) arbiter.Reason {
	return delayReason(k.agreement.TransitionDelay(k.transition(now)))
}

// Founding reports whether this member started with the list in its file and has not heard all members on it yet.
func (k *Keeper) Founding() bool { return k.Needed() && k.agreement.OnDisk().Founding }

// founding says what a first start waits for.
func (k *Keeper) founding(now time.Time) string {
	if len(k.agreement.OnDisk().Members.List) == 1 {
		return "this node is starting for the first time, and its cluster block lists no other member. To join an existing " +
			"cluster, run `solovip member add` on one of its nodes. If there are no other members, or all of them are off, run " +
			"`solovip member reset` here"
	}
	if !k.agreement.Draft().Founding {
		return "this node is starting for the first time, and is waiting until the list of members has been written to disk"
	}
	return fmt.Sprintf("this node is starting for the first time, and takes no VIP until all members are reachable and have the "+
		"same cluster block; missing: %s. To join an existing cluster, run `solovip member add` on one of its nodes ("+
		"or `solovip member replace`, if that cluster lists this node's name with a different address). "+
		"If a member is permanently gone, remove it from the cluster block and reload",
		strings.Join(k.roll.Unfounded(now), ", "))
}

// newMemberWaits is continued by the text of [delayReason].
const newMemberWaits = "this node is a new member, and is waiting "

// membersBar says why the list of members keeps this node from holding anything; empty: it does not.
func (k *Keeper) membersBar(now time.Time, held bool) arbiter.Reason {
	if !k.Needed() {
		return arbiter.Reason{}
	}
	mine, _ := k.roll.Members()
	switch why := k.roll.bar; {
	case why.Code != "":
		return why
	case k.forcing.vouches(now, held):
	case k.lease != nil && mine.Epoch == 0 && k.Stranger(now) != "":
		return arbiter.Because(arbiter.ReasonOther, k.Stranger(now)+otherKey+
			"copy the key file from that host, use the same cluster name, and restart solovip here")
	case k.lease != nil && mine.Epoch == 0:
		return arbiter.Because(arbiter.ReasonOther, "this node needs the list of members from the witness, "+
			"but the witness has never answered")
	case k.agreement.OnDisk().Founding:
		return arbiter.Because(arbiter.ReasonManual, k.founding(now))
	case !slices.Contains(mine.Former, k.set.Name) && !k.counts(now):
		if k.lease != nil && k.Silent(now) {
			return arbiter.Because(arbiter.ReasonOther, "this node is a new member, and cannot take a VIP until the witness has answered")
		}
		if k.lease == nil {
			return arbiter.Because(arbiter.ReasonOther, "this node is a new member, and has to wait a few seconds until the "+
				"permissions granted before it joined have expired")
		}
		why := k.uncounted(now)
		why.Text = newMemberWaits + why.Text
		return why
	}
	return arbiter.Reason{}
}

// membersDue returns when the list of members needs attention next; zero: no timer is needed.
func (k *Keeper) membersDue(now time.Time) time.Time {
	if !k.Needed() || k.started.IsZero() {
		return time.Time{}
	}
	due := k.roll.Due(now)
	if at := k.started.Add(foundAfter); k.lease != nil && k.agreement.OnDisk().Members.Epoch == 0 && now.Before(at) {
		due = earliest(due, at)
	}
	if at := k.agreement.ExpiryOfPrevious(); !k.agreement.OnDisk().Settled && now.Before(at) {
		due = earliest(due, at)
	}
	return due
}

// AskedMembers answers a RequestMembers.
func (k *Keeper) AskedMembers(now time.Time, q arbiter.Request) {
	if k.Needed() {
		k.roll.Asked(now, q)
		return
	}
	why := "this node runs in a mode that does not use an agreed list of members"
	k.emit(Reply{arbiter.Answer{ID: q.ID, From: k.set.Name, To: q.From, Claim: q.Claim, Why: why}})
}

// MembersStored handles the result of a StoreMembers. If the list is on disk, this node uses it from now on.
func (k *Keeper) MembersStored(now time.Time, e Enrolled, err error) {
	if !k.Needed() {
		if err != nil {
			k.tell(true, "", "cannot delete the agreed list of members: this node takes no VIP", err.Error())
		} else {
			k.agreedBefore = arbiter.Members{}
		}
		return
	}
	if !k.roll.Stored(now, e, err) {
		return
	}
	k.enrol()
	k.Remember() // a removed member may have been the only other one that knew these tokens
	names, needed := k.voters()
	for _, c := range k.claims {
		c.votes.ballot.Ask(names, needed)
	}
	k.emit(UseMembers{e.Members})
}

// beginRoll starts with the list in the file and the one on disk.
func (k *Keeper) beginRoll(file arbiter.Members, kept Enrolled) {
	k.roll = NewRoll(k.set.Name, file, kept, k.NewRequest, k.emit)
	k.agreement = k.roll.agreement
	k.enrol()
}

// enrol updates who the other members are.
func (k *Keeper) enrol() {
	members, _ := k.roll.Members()
	k.nodes, k.witnesses = members.Others(k.set.Name)
	k.pair.SetMembers(members)
	for name := range k.others {
		// A node that is owed may hold until it hears that it was removed.
		if !slices.Contains(k.nodes, name) && !k.debts.Owes(name) {
			delete(k.others, name)
		}
	}
	for _, name := range k.nodes {
		if k.others[name] == nil {
			k.others[name] = &other{}
		}
	}
}

// Edited handles a changed list of members in the configuration. It returns why this node does not follow it;
// empty: it does.
func (k *Keeper) Edited(m arbiter.Members) string {
	if k.Needed() {
		if k.untouched() {
			k.roll.Begin(m)
		}
		return k.roll.Edited(m)
	}
	if before, _ := k.roll.Members(); !before.Same(m) { // this mode needs no agreement
		k.beginRoll(m, Enrolled{})
		k.emit(UseMembers{m})
	}
	return ""
}

// Written says that the agreed list was written into the configuration. Changes that are still wanted stay so, such as the second
// half of a replacement.
func (k *Keeper) Written(m arbiter.Members) {
	k.roll.rewritten(m)
}

// Members returns the list that this node uses, and its digest.
func (k *Keeper) Members() (m arbiter.Members, digest string) { return k.roll.Members() }

// MembersTrouble says what an operator should repair about the list; empty: nothing. refused says that it is an edit of the
// cluster block which is not followed.
func (k *Keeper) MembersTrouble() (trouble string, refused bool) {
	refused = k.agreement.Exclusion() == membership.Included && k.agreement.Rejection().Code != membership.Followed
	return cmp.Or(k.roll.Bars(), k.roll.Trouble()), refused
}

// Excluded says why the list of members forbids this node to hold anything; empty: it does not.
func (k *Keeper) Excluded() string { return k.Exclusion().Text }

// Exclusion is Excluded with a code.
func (k *Keeper) Exclusion() arbiter.Reason {
	switch {
	case k.Needed():
		return k.roll.bar
	case len(k.agreedBefore.List) > 0:
		return arbiter.Because(arbiter.ReasonManual, modesDiffer(k.agreedBefore, k.set.Mode))
	}
	return arbiter.Reason{}
}

// AgreedBefore returns the list by which the others may hold while this node's file sets a mode without permission; empty: there is none.
func (k *Keeper) AgreedBefore() arbiter.Members { return k.agreedBefore }

// Reset makes the configured members the members of the cluster, on an operator's word that all others are off.
// In a mode without permission it forgets what the members had agreed on.
func (k *Keeper) Reset() string {
	if !k.Needed() {
		k.emit(StoreMembers{})
		return fmt.Sprintf("this node has discarded the agreed list of members, "+
			"and now uses the members and the mode (%v) from its configuration file", k.set.Mode)
	}
	for _, c := range k.claims {
		c.tokens.Reserve(c.leap())
	}
	next := k.roll.Reset()
	k.ownVote.EndBy(k.started) // the other node is off, so nothing rests on a parting vote
	k.forcing.vouched, k.forcing.vouchedFor = true, next.Epoch
	return "the cluster has been reset, and its list of members is now " + next.String()
}

// ChangeWithin is how long a node tries to get a change agreed on that an operator has commanded. After that it gives the change up:
// otherwise a member might be removed at any time later, when nobody thinks of it any more.
const ChangeWithin = 30 * time.Second

// Change asks for a change of the members. It returns a sentence on what happens next.
func (k *Keeper) Change(now time.Time, steps ...arbiter.Change) (string, error) {
	mine, _ := k.roll.Members()
	if why := k.roll.Bars(); why != "" {
		return "", fmt.Errorf("this node cannot change the members: %s", why)
	}
	if k.lease != nil && mine.Epoch == 0 {
		return "", errors.New("this node cannot change the members, because it has never had an answer from the witness: " +
			"run the command on another node")
	}
	if k.agreement.OnDisk().Founding {
		return "", errors.New("this node cannot change the members: " + k.founding(now))
	}
	to := mine
	for _, s := range steps {
		if said, there := k.agreement.File().Member(s.Add.Name); there && said.Witness && !s.Add.Witness {
			return "", fmt.Errorf("%s is a witness in the cluster block here, but would be added as a node: add it with --witness", s.Add.Name)
		}
		next, err := to.With(s)
		if err != nil {
			return "", err
		}
		missing, lost := k.agreement.LosesMajority(now, to, next)
		if lost {
			return "", errors.New(noMajorityText(next, missing))
		}
		to = next
	}
	k.roll.Want(now.Add(ChangeWithin), steps...)
	text := "asked for: " + to.String()
	if k.lease != nil && !k.counts(now) {
		text += "; the change is waiting " + k.uncounted(now).Text
	}
	return text, nil
}

// CanAgree says why the cluster cannot agree on other members now; nil: it can. silent are the members that are not heard.
func (k *Keeper) CanAgree(now time.Time, silent []string) error {
	all := 1 + len(k.nodes) + len(k.witnesses)
	switch {
	case k.lease != nil && k.Silent(now):
		return errors.New("the witness stores the list of members, but is not answering: try again when it is back. If the witness " +
			"is permanently gone, see docs/tasks/cluster.md")
	case k.Voting() && 2*len(silent) >= all:
		return fmt.Errorf("a majority of the %d members has to agree, but these are unreachable: %s. Start them. If they are "+
			"permanently gone, list only the remaining members in this node's cluster block, set `mode quorum`, reload, "+
			"and run `solovip member reset`", all, strings.Join(silent, ", "))
	}
	return nil
}
