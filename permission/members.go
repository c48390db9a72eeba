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
)

// In mode lease the list of members is a record at the witness, and every write there has the condition that
// the writer uses that list. So whoever takes or renews by the witness uses the newest list. A node that holds
// by promises while the witness is silent may use an older one. It needs the promises of all other nodes on its
// list. So a new list is in force only when a node of the previous list uses it, and therefore refuses everyone
// who does not, and when that node's earlier promises have expired. Before that a new node takes nothing, and
// no further change is made.

// membership knows who belongs to the cluster, and who runs in another one.
type membership struct {
	k            *Keeper
	roll         *Roll
	nodes        []string // other nodes, sorted
	witnesses    []string // members that only vote, sorted
	others       map[string]*other
	strangers    map[string]time.Time // members whose address speaks for another cluster: when that was heard last
	dismissed    []string             // nodes of another cluster that are off by an operator's word, whatever other members say
	agreedBefore arbiter.Members      // by which the others may hold, while this node's file has a mode without permission; empty: none
}

// settleMembers adopts the list that the members have agreed on, and gets the next change agreed on.
func (ms *membership) settleMembers(now time.Time) {
	k := ms.k
	if !k.Needed() || k.started.IsZero() {
		return
	}
	ms.roll.Binds(k.bind)
	if k.lease != nil {
		k.lease.noteOutlasting(now)
		k.lease.settleRecord(now)
	} else if k.Voting() {
		ms.roll.Propose(now)
	}
	if ms.counts(now) {
		ms.roll.Settle(now)
	}
	ms.roll.Store(now)
}

// foundAfter is how long a first start listens for members of another cluster before it founds a cluster at an
// empty witness.
const foundAfter = time.Second

// Other notes that a member's address speaks for another cluster: it has another mesh key or another cluster
// name. The records of that member are elsewhere at the witness, so a lease would not exclude it. Anybody can
// forge this, so it matters only until that member has taken part at this witness once.
func (ms *membership) Other(now time.Time, name string) {
	ms.strangers[name] = now
	ms.setApart(name)
}

// setApart notes that a node takes part in another cluster, unless it has taken part in this one.
func (ms *membership) setApart(name string) {
	if ms.k.lease != nil && slices.Contains(ms.nodes, name) && !ms.k.lease.Met(name) {
		ms.roll.apart(name)
	}
}

// Apart returns the nodes that take part in another cluster, and have never taken part in this one.
func (ms *membership) Apart() []string {
	if ms.k.lease == nil {
		return nil
	}
	var all []string
	for _, name := range ms.roll.draft.Apart {
		if slices.Contains(ms.nodes, name) && !ms.k.lease.Met(name) {
			all = append(all, name)
		}
	}
	return all
}

// Outside returns the nodes that take no part in this cluster, as far as is known, and may hold elsewhere: those that have spoken for
// another cluster since they were heard here, and in mode lease those that have never taken part. There are none after an operator's
// word that they are off, nor while the witness is silent.
func (ms *membership) Outside(now time.Time) (names []string) {
	k := ms.k
	if !k.Needed() || k.forcing.vouches(now, true) || k.lease != nil && k.Silent(now) {
		return nil
	}
	for _, name := range ms.nodes {
		if o := ms.others[name]; !o.seen.IsZero() && !o.leaving && now.Sub(o.seen) <= k.fresh {
			continue // it speaks here, and that cannot be forged
		}
		spoke, outside := ms.strangers[name]
		if k.lease != nil {
			beat, met := k.lease.Beat(name)
			outside = outside && beat.Before(spoke) || !met && ms.others[name].seen.IsZero()
		}
		if outside {
			names = append(names, name)
		}
	}
	return names
}

// Unmet returns a member that this node has not heard since its start, or the witness if that has not answered; empty: there is none. Such
// a member may know of a holder that this node's disk does not.
func (ms *membership) Unmet() string {
	k := ms.k
	if !k.Needed() {
		return ""
	}
	for _, name := range ms.nodes {
		if ms.others[name].seen.IsZero() && Renewed(k, name).IsZero() {
			return name
		}
	}
	if k.lease != nil {
		if answered, _ := k.lease.Answered(); answered.IsZero() {
			return "the witness"
		}
		return ""
	}
	for _, name := range ms.witnesses {
		if ms.roll.heard[name].start == 0 {
			return name
		}
	}
	return ""
}

// mayFound reports whether this node may found the cluster at an empty witness.
func (ms *membership) mayFound(now time.Time) bool {
	return now.Sub(ms.k.started) >= foundAfter && ms.Stranger(now) == ""
}

// Stranger returns the first member whose address speaks for another cluster now; empty: there is none.
func (ms *membership) Stranger(now time.Time) string {
	for _, name := range slices.Sorted(maps.Keys(ms.strangers)) {
		if ms.IsStranger(now, name) {
			return name
		}
	}
	return ""
}

// IsStranger reports whether a member's address speaks for another cluster now.
func (ms *membership) IsStranger(now time.Time, name string) bool {
	at, heard := ms.strangers[name]
	return heard && now.Sub(at) <= 2*foundAfter
}

const otherKey = " has another mesh key than this node, or another name of the cluster, so the two could not exclude each other: "

// separate says that a node takes part in another cluster and has never taken part in this one; empty: none does. It may hold
// there, for example by promises of machines that were installed anew since, and may do so for as long as it runs, whether it is
// heard or not. Only its arrival here ends that, or an operator's word that it is off.
func (ms *membership) separate() string {
	if apart := ms.Apart(); len(apart) > 0 {
		return apart[0] + otherKey + "run `solovip join` there; if it is off permanently: `solovip member remove " + apart[0] + "`, or `solovip take CLAIM` here"
	}
	return ""
}

// counts reports whether the present list is in force: nobody can act by the previous one any more.
func (ms *membership) counts(now time.Time) bool {
	k := ms.k
	mine, _ := ms.roll.Members()
	if k.lease == nil || ms.roll.kept.Settled || len(mine.Former) == 0 {
		return ms.roll.Settled(now)
	}
	if slices.Contains(mine.Former, k.set.Name) && ms.roll.Settled(now) && !k.absentStill(now) {
		return true // this node refuses everyone who uses the previous list
	}
	since, ok := k.lease.Acknowledged(mine.Former, mine.Epoch)
	return ok && now.Sub(since) >= ms.roll.wait
}

// uncounted says what the present list waits for before it is in force.
func (ms *membership) uncounted() arbiter.Reason {
	mine, _ := ms.roll.Members()
	if _, ok := ms.k.lease.Acknowledged(mine.Former, mine.Epoch); ok || slices.Contains(mine.Former, ms.k.set.Name) {
		return arbiter.Because(arbiter.ReasonOther, "until the permissions under the previous list of members have expired")
	}
	return arbiter.Because(arbiter.ReasonManual, fmt.Sprintf("until a node of the previous list uses the present one (%v), and none does; start one of them (%s) with the address that it has there; if that cannot be, "+
		"stop solovip on all others and run `solovip member reset` here", mine, strings.Join(mine.Former, ", ")))
}

// Founding reports whether this member started with the list in its file and has not heard all members on it yet.
func (ms *membership) Founding() bool { return ms.k.Needed() && ms.roll.kept.Founding }

// founding says what a first start waits for.
func (ms *membership) founding(now time.Time) string {
	if len(ms.roll.kept.Members.List) == 1 {
		return "this is the first start of this node, and the cluster block names no other: if the others are a cluster already, run `solovip member add` there; " +
			"if there are none, or all are off, run `solovip member reset` here"
	}
	if !ms.roll.draft.Founding {
		return "this is the first start of this node: it waits until its disk has stored the list of members"
	}
	return fmt.Sprintf("this is the first start of this node: it takes no VIP until it has reached every member, and all have the same cluster block; missing: %s; "+
		"if the others are a cluster already, run `solovip member add` there, or `solovip member replace` if they know this name by another address; if one of them is permanently gone, leave it out of the cluster block and reload",
		strings.Join(ms.roll.Unfounded(now), ", "))
}

// membersBar says why the list of members keeps this node from holding anything; empty: it does not.
func (ms *membership) membersBar(now time.Time, held bool) arbiter.Reason {
	k := ms.k
	if !k.Needed() {
		return arbiter.Reason{}
	}
	mine, _ := ms.roll.Members()
	switch why := ms.roll.bar; {
	case why.Code != "":
		return why
	case k.forcing.vouches(now, held):
	case k.lease != nil && mine.Epoch == 0 && ms.Stranger(now) != "":
		return arbiter.Because(arbiter.ReasonOther, ms.Stranger(now)+otherKey+"copy the key file from there, make the name the same, and restart solovip here")
	case k.lease != nil && mine.Epoch == 0:
		return arbiter.Because(arbiter.ReasonOther, "the witness has never answered this node, which needs the list of members from it")
	case ms.roll.kept.Founding:
		return arbiter.Because(arbiter.ReasonManual, ms.founding(now))
	case !slices.Contains(mine.Former, k.set.Name) && !ms.counts(now):
		if k.lease != nil && k.Silent(now) {
			return arbiter.Because(arbiter.ReasonOther, "this node is a new member, and the witness has to answer it before it takes anything")
		}
		if k.lease == nil {
			return arbiter.Because(arbiter.ReasonOther, "this node is a new member, and waits a few seconds until the permissions under the previous list of members have expired")
		}
		why := ms.uncounted()
		why.Text = "this node is a new member: it waits " + why.Text
		return why
	}
	return arbiter.Reason{}
}

// membersDue returns when the list of members needs attention next; zero: no timer is needed.
func (ms *membership) membersDue(now time.Time) time.Time {
	k := ms.k
	if !k.Needed() || k.started.IsZero() {
		return time.Time{}
	}
	due := ms.roll.Due(now)
	if at := k.started.Add(foundAfter); k.lease != nil && ms.roll.kept.Members.Epoch == 0 && now.Before(at) {
		due = earliest(due, at)
	}
	if at := ms.roll.since.Add(ms.roll.wait); !ms.roll.kept.Settled && now.Before(at) {
		due = earliest(due, at)
	}
	return due
}

// AskedMembers answers a RequestMembers.
func (ms *membership) AskedMembers(now time.Time, q arbiter.Request) {
	if ms.k.Needed() {
		ms.roll.Asked(now, q)
		return
	}
	ms.k.emit(Reply{arbiter.Answer{ID: q.ID, From: ms.k.set.Name, To: q.From, Claim: q.Claim, Why: "this node's mode has no agreed list of members"}})
}

// MembersStored handles the result of a StoreMembers. If the list is on disk, this node uses it from now on.
func (ms *membership) MembersStored(now time.Time, e Enrolled, err error) {
	k := ms.k
	if !k.Needed() {
		if err != nil {
			k.tell(true, "", "cannot delete the agreed list of members: this node takes no VIP", err.Error())
		} else {
			ms.agreedBefore = arbiter.Members{}
		}
		return
	}
	if !ms.roll.Stored(now, e, err) {
		return
	}
	ms.enrol()
	k.Remember() // a removed member may have been the only other one that knew these tokens
	names, needed := k.voters()
	for _, c := range k.claims {
		c.votes.ballot.Ask(names, needed)
	}
	k.emit(UseMembers{e.Members})
}

// enrol updates who the other members are.
func (ms *membership) enrol() {
	members, _ := ms.roll.Members()
	ms.nodes, ms.witnesses = members.Others(ms.k.set.Name)
	ms.k.parting.follow(members)
	for name := range ms.others {
		// A node in owed may hold until it hears that it was removed.
		if !slices.Contains(ms.nodes, name) && !slices.ContainsFunc(ms.k.owed, func(d Debt) bool { return d.Name == name }) {
			delete(ms.others, name)
		}
	}
	for _, name := range ms.nodes {
		if ms.others[name] == nil {
			ms.others[name] = &other{}
		}
	}
}

// Edited handles a changed list of members in the configuration. It returns why this node does not follow it;
// empty: it does.
func (ms *membership) Edited(m arbiter.Members) string {
	k := ms.k
	if k.Needed() {
		if k.untouched() {
			ms.roll.Begin(m)
		}
		return ms.roll.Edited(m)
	}
	if before, _ := ms.roll.Members(); !before.Same(m) { // this mode needs no agreement
		ms.roll = NewRoll(k.set.Name, m, Enrolled{}, k.NewRequest, k.emit)
		ms.enrol()
		k.emit(UseMembers{m})
	}
	return ""
}

// Written says that the agreed list was written into the configuration. Changes that are still wanted stay so, such as the second
// half of a replacement.
func (ms *membership) Written(m arbiter.Members) {
	wanted := ms.roll.edits
	ms.roll.edits = nil
	ms.roll.Edited(m)
	ms.roll.edits = wanted
}

// Members returns the list that this node uses, and its digest.
func (ms *membership) Members() (m arbiter.Members, digest string) { return ms.roll.Members() }

// MembersTrouble says what an operator should repair about the list; empty: nothing. refused says that it is an edit of the
// cluster block which is not followed.
func (ms *membership) MembersTrouble() (trouble string, refused bool) {
	return cmp.Or(ms.roll.Bars(), ms.roll.Trouble()), ms.roll.Bars() == "" && ms.roll.notFollowed != ""
}

// Excluded says why the list of members forbids this node to hold anything; empty: it does not.
func (ms *membership) Excluded() string { return ms.Exclusion().Text }

// Exclusion is Excluded with a code.
func (ms *membership) Exclusion() arbiter.Reason {
	switch {
	case ms.k.Needed():
		return ms.roll.bar
	case len(ms.agreedBefore.List) > 0:
		return arbiter.Because(arbiter.ReasonManual, modesDiffer(ms.agreedBefore, ms.k.set.Mode))
	}
	return arbiter.Reason{}
}

// AgreedBefore returns the list by which the others may hold while this node's file sets a mode without permission; empty: there is none.
func (ms *membership) AgreedBefore() arbiter.Members { return ms.agreedBefore }

// Reset makes the configured members the members of the cluster, on an operator's word that all others are off.
// In a mode without permission it forgets what the members had agreed on.
func (ms *membership) Reset() string {
	k := ms.k
	if !k.Needed() {
		k.emit(StoreMembers{})
		return fmt.Sprintf("this node has forgotten the agreed members, and now takes them and the mode %v from its configuration file", k.set.Mode)
	}
	for _, c := range k.claims {
		c.tokens.bar = c.leap()
	}
	next := ms.roll.Reset()
	k.returning.free = earliest(k.returning.free, k.started) // the other node is off, so nothing rests on a parting vote
	k.forcing.vouched, k.forcing.vouchedFor = true, next.Epoch
	return "the cluster starts again with " + next.String()
}

// ChangeWithin is how long a node tries to get a change agreed on that an operator has commanded. After that it gives the change up:
// otherwise a member might be removed at any time later, when nobody thinks of it any more.
const ChangeWithin = 30 * time.Second

// Change asks for a change of the members. It returns a sentence on what happens next.
func (ms *membership) Change(now time.Time, steps ...arbiter.Change) (string, error) {
	mine, _ := ms.roll.Members()
	if why := ms.roll.Bars(); why != "" {
		return "", fmt.Errorf("this node cannot change the members: %s", why)
	}
	if ms.k.lease != nil && mine.Epoch == 0 {
		return "", errors.New("this node cannot change the members: the witness has never answered it: run the command on another node")
	}
	if ms.roll.kept.Founding {
		return "", errors.New("this node cannot change the members: " + ms.founding(now))
	}
	to := mine
	for _, s := range steps {
		if said, there := ms.roll.file.Member(s.Add.Name); there && said.Witness && !s.Add.Witness {
			return "", fmt.Errorf("%s is a witness in the cluster block here, but would be added as a node: add it with --witness", s.Add.Name)
		}
		next, err := to.With(s)
		if err != nil {
			return "", err
		}
		if why := ms.roll.strands(now, to, next); why != "" {
			return "", errors.New(why)
		}
		to = next
	}
	ms.roll.Want(now.Add(ChangeWithin), steps...)
	text := "asked for: " + to.String()
	if ms.k.lease != nil && !ms.counts(now) {
		text += "; it waits " + ms.uncounted().Text
	}
	return text, nil
}

// CanAgree says why the cluster cannot agree on other members now; nil: it can. silent are the members that are not heard.
func (ms *membership) CanAgree(now time.Time, silent []string) error {
	all := 1 + len(ms.nodes) + len(ms.witnesses)
	switch {
	case ms.k.lease != nil && ms.k.Silent(now):
		return errors.New("the witness keeps the list of members, and does not answer: try again when it does. If it is permanently gone, see docs/cluster.md")
	case ms.k.Voting() && 2*len(silent) >= all:
		return fmt.Errorf("a majority of the %d members has to agree, and these are unreachable: %s; start them, or, if they are permanently gone, "+
			"let the cluster block here name only the members that are left, with `mode quorum`, reload, and run `solovip member reset`", all, strings.Join(silent, ", "))
	}
	return nil
}
