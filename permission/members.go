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

// settleMembers adopts the list that the members have agreed on, and gets the next change agreed on.
func (k *Keeper) settleMembers(now time.Time) {
	if !k.Needed() || k.started.IsZero() {
		return
	}
	k.roll.Binds(k.bind)
	if k.lease != nil {
		k.noteOutlasting(now)
		k.settleRecord(now)
	} else if k.Voting() {
		k.roll.Propose(now)
	}
	if k.counts(now) {
		k.roll.Settle(now)
	}
	k.roll.Store(now)
}

// noteOutlasting stores how long another node may go on after its last renewal, if that is longer than this
// node's own Wait. The witness may have lost the records that say so when this node starts again.
func (k *Keeper) noteOutlasting(now time.Time) {
	longest := k.lease.LongestWait()
	k.roll.Binds(longest)
	if longest <= k.configured().Wait {
		longest = 0
	}
	if longest > k.roll.draft.Outlast || longest < k.roll.draft.Outlast && k.lease.Watched(now) && !now.Before(k.quietUntil) {
		k.roll.draft.Outlast = longest
		k.roll.draft.Revision++
	}
	// While a write is under way, the disk may have any value that was drafted since the last one.
	if k.outlast = min(k.outlast, k.roll.draft.Outlast); k.roll.kept.Revision == k.roll.draft.Revision {
		k.outlast = k.roll.kept.Outlast
	}
	k.lease.Outlasts(max(k.outlast, k.configured().Wait))
}

// settleRecord compares this node's list with the one at the witness.
func (k *Keeper) settleRecord(now time.Time) {
	theirs, version, known := k.lease.Members()
	mine, _ := k.roll.Members()
	switch {
	case !known || k.roll.mode != mine.Mode:
	case version == 0 && mine.Epoch == 0 && !k.mayFound(now):
	case version == 0:
		mine.Epoch = max(1, mine.Epoch) // the first node of a cluster, or of a witness that has lost its data
		k.lease.Agree(now, mine)
	case theirs.Epoch > mine.Epoch:
		k.roll.Learn(theirs)
	case theirs.Epoch < mine.Epoch: // the witness was restored from an older backup
		k.lease.Agree(now, mine)
	case !theirs.Same(mine): // written by a node without a list, at a witness that had lost its data
		mine.Epoch++
		k.lease.Agree(now, mine)
	case k.roll.Replaced():
		k.lease.Mute() // the records with this node's name belong to another machine
	default:
		epoch := mine.Epoch
		if k.absentStill(now) {
			epoch = 0 // a node may rely on this one's absence, and is not refused yet
		}
		_, member := mine.Member(k.set.Name)
		k.lease.GoBy(now, epoch, version, member)
		next, wanted := k.roll.next(now)
		switch {
		case !wanted:
			k.lease.Retract() // the command that wanted it has failed
		case wanted && k.counts(now):
			k.lease.Agree(now, next)
		case wanted:
			k.roll.waits = k.uncounted().Text
		}
	}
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
		k.roll.apart(name)
	}
}

// Apart returns the nodes that take part in another cluster, and have never taken part in this one.
func (k *Keeper) Apart() []string {
	if k.lease == nil {
		return nil
	}
	var all []string
	for _, name := range k.roll.draft.Apart {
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
	if !k.Needed() || k.vouches(now, true) || k.lease != nil && k.Silent(now) {
		return nil
	}
	for _, name := range k.nodes {
		if o := k.others[name]; !o.seen.IsZero() && !o.leaving && now.Sub(o.seen) <= k.fresh {
			continue // it speaks here, and that cannot be forged
		}
		spoke, outside := k.strangers[name]
		if k.lease != nil {
			beat, met := k.lease.Beat(name)
			outside = outside && beat.Before(spoke) || !met && k.others[name].seen.IsZero()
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
		if k.roll.heard[name].start == 0 {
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

const otherKey = " has another mesh key than this node, or another name of the cluster, so the two could not exclude each other: "

// separate says that a node takes part in another cluster and has never taken part in this one; empty: none does. It may hold
// there, for example by promises of machines that were installed anew since, and may do so for as long as it runs, whether it is
// heard or not. Only its arrival here ends that, or an operator's word that it is off.
func (k *Keeper) separate() string {
	if apart := k.Apart(); len(apart) > 0 {
		return apart[0] + otherKey + "run `solovip join` there; if it is off for good: `solovip member remove " + apart[0] + "`, or `solovip take CLAIM` here"
	}
	return ""
}

// counts reports whether the present list is in force: nobody can act by the previous one any more.
func (k *Keeper) counts(now time.Time) bool {
	mine, _ := k.roll.Members()
	if k.lease == nil || k.roll.kept.Settled || len(mine.Former) == 0 {
		return k.roll.Settled(now)
	}
	if slices.Contains(mine.Former, k.set.Name) && k.roll.Settled(now) && !k.absentStill(now) {
		return true // this node refuses everyone who uses the previous list
	}
	since, ok := k.lease.Acknowledged(mine.Former, mine.Epoch)
	return ok && now.Sub(since) >= k.roll.wait
}

// uncounted says what the present list waits for before it is in force.
func (k *Keeper) uncounted() arbiter.Reason {
	mine, _ := k.roll.Members()
	if _, ok := k.lease.Acknowledged(mine.Former, mine.Epoch); ok || slices.Contains(mine.Former, k.set.Name) {
		return arbiter.Because(arbiter.ReasonOther, "until the previous list has expired")
	}
	return arbiter.Because(arbiter.ReasonManual, fmt.Sprintf("until a node of the previous list uses the present one (%v), and none does; start one of them (%s) with the address that it has there; if that cannot be, "+
		"stop solovip on all others and run `solovip member reset` here", mine, strings.Join(mine.Former, ", ")))
}

// Founding reports whether this member started with the list in its file and has not heard all members on it yet.
func (k *Keeper) Founding() bool { return k.Needed() && k.roll.kept.Founding }

// founding says what a first start waits for.
func (k *Keeper) founding(now time.Time) string {
	if len(k.roll.kept.Members.List) == 1 {
		return "this is the first start of this node, and the cluster block names no other: if the others are a cluster already, run `solovip member add` there; " +
			"if there are none, or all are off, run `solovip member reset` here"
	}
	return fmt.Sprintf("this is the first start of this node: it takes nothing until every member was heard with the same cluster block; missing: %s; "+
		"if the others are a cluster already, run `solovip member add` there, or `solovip member replace` if they know this name by another address; if one of them is gone for good, leave it out of the cluster block and reload",
		strings.Join(k.roll.Unfounded(now), ", "))
}

// membersBar says why the list of members keeps this node from holding anything; empty: it does not.
func (k *Keeper) membersBar(now time.Time, held bool) arbiter.Reason {
	if !k.Needed() {
		return arbiter.Reason{}
	}
	mine, _ := k.roll.Members()
	switch why := k.roll.bar; {
	case why.Code != "":
		return why
	case k.vouches(now, held):
	case k.lease != nil && mine.Epoch == 0 && k.Stranger(now) != "":
		return arbiter.Because(arbiter.ReasonOther, k.Stranger(now)+otherKey+"copy the key file from there, make the name the same, and restart solovip here")
	case k.lease != nil && mine.Epoch == 0:
		return arbiter.Because(arbiter.ReasonOther, "the witness has never answered this node, which needs the list of members from it")
	case k.roll.kept.Founding:
		return arbiter.Because(arbiter.ReasonManual, k.founding(now))
	case !slices.Contains(mine.Former, k.set.Name) && !k.counts(now):
		if k.lease != nil && k.Silent(now) {
			return arbiter.Because(arbiter.ReasonOther, "this node is a new member, and the witness has to answer it before it takes anything")
		}
		if k.lease == nil {
			return arbiter.Because(arbiter.ReasonOther, "this node is a new member, and waits until the previous list has expired")
		}
		why := k.uncounted()
		why.Text = "this node is a new member: it waits " + why.Text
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
	if at := k.started.Add(foundAfter); k.lease != nil && k.roll.kept.Members.Epoch == 0 && now.Before(at) && (due.IsZero() || at.Before(due)) {
		due = at
	}
	if !k.roll.kept.Settled {
		if at := k.roll.since.Add(k.roll.wait); now.Before(at) && (due.IsZero() || at.Before(due)) {
			due = at
		}
	}
	return due
}

// AskedMembers answers a RequestMembers.
func (k *Keeper) AskedMembers(now time.Time, q arbiter.Request) {
	if k.Needed() {
		k.roll.Asked(now, q)
		return
	}
	k.emit(Reply{arbiter.Answer{ID: q.ID, From: k.set.Name, To: q.From, Claim: q.Claim, Why: "this node's mode has no agreed list of members"}})
}

// MembersStored handles the result of a StoreMembers. If the list is on disk, this node uses it from now on.
func (k *Keeper) MembersStored(now time.Time, e Enrolled, err error) {
	if !k.Needed() {
		if err != nil {
			k.tell(true, "", "cannot delete the agreed list of members: this node takes nothing", err.Error())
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
		if c.ballot != nil {
			c.ballot.Ask(names, needed)
		}
	}
	k.emit(UseMembers{e.Members})
}

// enrol updates who the other members are.
func (k *Keeper) enrol() {
	members, _ := k.roll.Members()
	k.nodes, k.witnesses = members.Others(k.set.Name)
	for name := range k.others {
		// A node in owed may hold until it hears that it was removed.
		if !slices.Contains(k.nodes, name) && !slices.ContainsFunc(k.owed, func(d Debt) bool { return d.Name == name }) {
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
		k.roll = NewRoll(k.set.Name, m, Enrolled{}, k.NewRequest, k.emit)
		k.enrol()
		k.emit(UseMembers{m})
	}
	return ""
}

// Written says that the agreed list was written into the configuration. Changes that are still wanted stay so, such as the second
// half of a replacement.
func (k *Keeper) Written(m arbiter.Members) {
	wanted := k.roll.edits
	k.roll.edits = nil
	k.roll.Edited(m)
	k.roll.edits = wanted
}

// Members returns the list that this node uses, and its digest.
func (k *Keeper) Members() (m arbiter.Members, digest string) { return k.roll.Members() }

// MembersTrouble says what an operator should repair about the list; empty: nothing. refused says that it is an edit of the
// cluster block which is not followed.
func (k *Keeper) MembersTrouble() (trouble string, refused bool) {
	return cmp.Or(k.roll.Bars(), k.roll.Trouble()), k.roll.Bars() == "" && k.roll.notFollowed != ""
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
		return fmt.Sprintf("this node uses its configuration file, in mode %v", k.set.Mode)
	}
	for _, c := range k.claims {
		c.tokens.bar = c.leap()
	}
	next := k.roll.Reset()
	k.vouched, k.vouchedFor = true, next.Epoch
	return "the cluster begins anew with " + next.String()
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
		return "", errors.New("this node cannot change the members: the witness has never answered it: run the command on a node that holds, or stands by")
	}
	if k.roll.kept.Founding {
		return "", errors.New("this node cannot change the members: " + k.founding(now))
	}
	to := mine
	for _, s := range steps {
		if said, there := k.roll.file.Member(s.Add.Name); there && said.Witness && !s.Add.Witness {
			return "", fmt.Errorf("%s is a witness in the cluster block here, but would be added as a node: add it with --witness", s.Add.Name)
		}
		next, err := to.With(s)
		if err != nil {
			return "", err
		}
		if why := k.roll.strands(now, to, next); why != "" {
			return "", errors.New(why)
		}
		to = next
	}
	k.roll.Want(now.Add(ChangeWithin), steps...)
	text := "asked for: " + to.String()
	if k.lease != nil && !k.counts(now) {
		text += "; it waits " + k.uncounted().Text
	}
	return text, nil
}
