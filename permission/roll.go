package permission

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// All members agree on a list of who may act at all: a permission excludes only nodes that are on it. The list
// changes by one member at a time. In mode lease it is a record at the witness (members.go); in mode quorum a
// majority of the members agrees on it (accord.go). Each member writes a list to disk before it uses it, and
// promises only to members that use the same list.

// Enrolled is what a member keeps on its disk about who belongs to the cluster.
type Enrolled struct {
	Revision uint64          `json:"revision"` // grows with each change of the fields below
	Settled  bool            `json:"settled"`  // nobody can act by the previous list any more
	Members  arbiter.Members `json:"members"`  // the list that the member uses
	File     arbiter.Members `json:"file"`     // what its configuration said last
	// Founding: in mode quorum, the member started with the list in its file, and has not heard all members on it yet.
	Founding bool `json:"founding,omitzero"`
	// Outlast is how long another node may go on after its last renewal at the witness, if that is longer than
	// this node's own Wait; else 0.
	Outlast time.Duration `json:"outlast_ns,omitzero"`
	// Next is the highest proposal for the next epoch that this member has pledged itself to, and Accepted the
	// last one that it has accepted a list with.
	Next     arbiter.Proposal `json:"next,omitzero"`
	Accepted arbiter.Proposal `json:"accepted,omitzero"`
	// Dropped has the members that were removed, until they are heard to know it. They remain in the mesh: when one
	// of them returns, it has to learn that the list is another one, or it would hold by the old one.
	Dropped []arbiter.Member `json:"dropped,omitempty"`
	// Apart has the nodes that took part in another cluster when they were last heard, and have not been heard in this one since.
	Apart []string `json:"apart,omitempty"`
	// Unmoved has the nodes that may still use the former witness: they have no record at the present one yet.
	Unmoved []string `json:"unmoved,omitempty"`
	// Bucket names the object and the list of members with which both nodes of a pair were seen to use the same; empty: none.
	Bucket string `json:"bucket,omitempty"`
}

// Roll is what one member knows about who belongs to the cluster.
type Roll struct {
	name  string          // of this member
	file  arbiter.Members // what its configuration says now
	emit  func(Action)
	id    func() uint64 // returns a new request ID
	mode  arbiter.Mode
	kept  Enrolled       // what is on disk
	draft Enrolled       // what is to be written
	sent  uint64         // the revision that was last given to the disk
	retry time.Time      // after a failed write: when to try again
	since time.Time      // when this member began to use the list
	left  time.Time      // when a node was last seen to have been removed; zero: never
	leans time.Time      // until when this member may hold by a bucket, which has no vote in the next list
	wait  time.Duration  // after a change: how long others may still act by the previous list at most
	sum   string         // Digest of the list
	bar   arbiter.Reason // what Bars returns. It is asked at each event, and changes only with the lists

	edits       []edit           // changes that an operator wants
	proposed    arbiter.Members  // the last list that the others were asked for
	behind      bool             // the file differs from the agreed list, and nobody has edited it
	notFollowed string           // why an edited file is not followed
	other       string           // a member that uses another list of the same epoch
	fresh       bool             // other has just started with its list and takes nothing by it yet
	asked       time.Time        // when another member was last asked for its list
	waits       string           // why a wanted change has to wait; empty: none does
	heard       map[string]heard // by member

	replies []held
	run     run
}

// heard says when and how a member was heard.
type heard struct {
	start       uint64        // incarnation of the member
	since, last time.Time     // it was heard without a gap from since to last. At first it promises nothing
	direct      time.Time     // when it was last heard without a relay
	via         string        // the last relay
	same        bool          // it uses the same list as this member
	stores      bool          // it can write its state to disk, so it can promise
	wait        time.Duration // how long it promises nothing after a start, by its own timing
}

// Hears notes that a member was heard. via is the relay, or empty if there was none.
func (r *Roll) Hears(now time.Time, said arbiter.Report, via string) {
	h := r.heard[said.Node]
	if h.start != said.Incarnation || now.Sub(h.last) > freshFor {
		h = heard{start: said.Incarnation, since: now}
	}
	h.last, h.stores, h.wait = now, said.Disk == "", min(said.Wait, LongestPromise)
	if via == "" {
		h.direct = now
	} else {
		h.via = via
	}
	r.heard[said.Node] = h
}

// HeardSince returns since when a member is heard without a gap; false: it is not heard.
func (r *Roll) HeardSince(now time.Time, name string) (since time.Time, ok bool) {
	h := r.heard[name]
	return h.since, h.start != 0 && now.Sub(h.last) <= freshFor
}

// held is an answer that may be sent when the revision is on disk.
type held struct {
	answer   arbiter.Answer
	revision uint64
}

// lost reports whether the file lacks a member that it had in the last run, and names no other in its place. It may be an old copy, so that
// alone does not remove anybody.
func lost(kept Enrolled, file arbiter.Members) bool {
	return len(file.List) < len(kept.File.List) && !file.Same(kept.Members)
}

// NewRoll returns the Roll of the named member. kept is what its disk has, file what its configuration says. If
// the file was edited since the last run, the operator wants that change. id returns a new request ID.
func NewRoll(name string, file arbiter.Members, kept Enrolled, id func() uint64, emit func(Action)) *Roll {
	r := &Roll{name: name, emit: emit, id: id, mode: file.Mode, kept: kept, draft: kept, heard: map[string]heard{}}
	if lost(kept, file) {
		r.draft.File = file // it is reported, as any file that differs
		r.draft.Revision++
	}
	r.Edited(file)
	if len(kept.Members.List) == 0 { // a new disk
		r.begin(file)
		r.kept.Members, r.kept.Settled, r.kept.Founding = file, true, r.draft.Founding
	}
	r.sum, r.bar = r.kept.Members.Digest(), r.bars()
	return r
}

// Start says that this member begins to act now. wait is how long an old promise may last.
func (r *Roll) Start(now time.Time, wait time.Duration) {
	r.since, r.wait = now, wait
	if len(r.kept.Members.Former) > 0 {
		r.left = now // the last change may have been just now
	}
}

// Departed reports whether a removed node may still have something of a claim: its permission may last, and
// letting go takes up to limit after that. Removed nodes are not asked, so only time tells.
func (r *Roll) Departed(now time.Time, limit time.Duration) bool {
	return !r.left.IsZero() && now.Sub(r.left) < r.wait+limit
}

// Binds notes how long a promise or a lease may last.
func (r *Roll) Binds(wait time.Duration) { r.wait = max(r.wait, wait) }

// Members returns the list that this member uses, and its digest.
func (r *Roll) Members() (m arbiter.Members, digest string) { return r.kept.Members, r.sum }

// apart notes that a node takes part in another cluster.
func (r *Roll) apart(name string) {
	if !slices.Contains(r.draft.Apart, name) {
		r.draft.Apart = append(slices.Clone(r.draft.Apart), name)
		r.draft.Revision++
	}
}

// together notes that a node has come to this cluster, or that an operator says that it is off.
func (r *Roll) together(name string) {
	if at := slices.Index(r.draft.Apart, name); at >= 0 {
		r.draft.Apart = slices.Delete(slices.Clone(r.draft.Apart), at, at+1)
		r.draft.Revision++
	}
}

// Settled reports whether enough time has passed that nobody can act by the previous list any more.
func (r *Roll) Settled(now time.Time) bool { return r.kept.Settled || !now.Before(r.since.Add(r.wait)) }

// Settle stores that the list is settled.
func (r *Roll) Settle(now time.Time) {
	if !r.draft.Settled && r.Settled(now) && r.kept.Members.Epoch == r.draft.Members.Epoch {
		r.draft.Settled = true
		r.draft.Revision++
	}
}

// Edited handles the list in this member's configuration. It returns why an edit is not followed; empty: it is
// followed, or there was none.
func (r *Roll) Edited(file arbiter.Members) string {
	before := r.draft.File
	r.file, r.behind, r.notFollowed = file, false, ""
	r.bar = r.bars()
	switch agreed := r.draft.Members; {
	case len(before.List) == 0:
	case file.Same(agreed):
		if len(r.edits) > 0 { // the operator may have taken back an edit that is still waiting
			r.Want(time.Time{}, before.Changes(file)...)
		}
	case file.Same(before):
		r.behind = true
		return ""
	case file.Mode != agreed.Mode:
		r.notFollowed = fmt.Sprintf("it sets the mode %v, but the members have agreed on %v: %s, or stop all other members and then run `solovip member reset` here", file.Mode, agreed.Mode, ModeBack(agreed.Mode, file.Mode))
	case file.Mode != before.Mode:
		r.behind = true // the members have agreed on the mode in the file, and the previous file was about another cluster
	default:
		steps := before.Changes(file)
		if len(steps) > 2 || len(steps) == 2 && (steps[0].Remove == "" || steps[1].Remove != "") {
			r.notFollowed = "it changes more than one member: change one, reload, and continue when `solovip member list` shows it"
			break
		}
		r.Want(time.Time{}, steps...)
	}
	if r.notFollowed == "" && !file.Same(before) {
		r.draft.File = file
		r.draft.Revision++
	}
	return r.notFollowed
}

// Begin uses the list in the file as at a first start, because this member has taken no part in anything by
// another list yet. So a mistake in the file of a new cluster can be corrected in the file.
func (r *Roll) Begin(file arbiter.Members) {
	if !file.Same(r.draft.Members) {
		r.begin(file)
		r.draft.File, r.edits = file, nil
		r.draft.Revision++
	}
}

// begin uses the list in the file; nobody has agreed on it yet.
func (r *Roll) begin(file arbiter.Members) {
	r.draft.Members, r.draft.Settled = file, true
	r.draft.Founding = file.Mode == arbiter.ModeQuorum
}

// found ends the founding when all members use the same list, or one of them does that has finished founding
// before. Without this rule, new nodes that are a majority of the list in their own files could hold beside the
// cluster that they are meant to join.
func (r *Roll) found(now time.Time, founding bool) {
	missing := len(r.Unfounded(now)) > 0
	if r.draft.Founding && (!founding || !missing) {
		r.draft.Founding = false
		r.draft.Revision++
	}
}

// Unfounded returns the members that are not heard to use the same list as this one.
func (r *Roll) Unfounded(now time.Time) (names []string) {
	for _, m := range r.kept.Members.List {
		if h := r.heard[m.Name]; m.Name != r.name && (!h.same || now.Sub(h.last) > freshFor) {
			names = append(names, m.Name)
		}
	}
	return names
}

// edit is a change that an operator wants. A change in the file is wanted until it is made or taken back. That of a command ends with
// the command, which says then that it was not done: until is zero, or that instant.
type edit struct {
	arbiter.Change
	until time.Time
}

// Want adds changes that an operator wants until that instant; zero: for as long as it takes. They are made one after the other.
func (r *Roll) Want(until time.Time, steps ...arbiter.Change) {
	for _, s := range steps {
		r.edits = append(r.edits, edit{s, until})
	}
}

// next returns the list with the first wanted change that can be made now; false: there is none. It drops
// changes that are impossible, and changes whose member is already as the newest wish for it says: the same
// wish may have come more than once, or to several members. A node that is not a member changes nothing.
//
// A change that an operator has taken back may still happen, because the others were asked for it. So the wish stays until another
// list has come in its place.
func (r *Roll) next(now time.Time) (arbiter.Members, bool) {
	mine := r.kept.Members
	if _, there := mine.Member(r.name); !there || r.Replaced() {
		r.edits = nil
	}
	if len(r.edits) > 0 {
		r.edits = slices.DeleteFunc(r.edits, func(e edit) bool { return !e.until.IsZero() && now.After(e.until) })
	}
	r.waits = ""
	for i := 0; i < len(r.edits); {
		last := r.edits[i]
		for _, s := range r.edits[i:] {
			if s.About() == last.About() {
				last = s
			}
		}
		m, err := mine.With(r.edits[i].Change)
		switch {
		case last.Done(mine) || err != nil:
			if i > 0 || r.proposed.Epoch > mine.Epoch && !last.Done(r.proposed) {
				i++ // it may become possible after the changes before it
			} else {
				if e := r.edits[0]; !last.Done(mine) && e.until.IsZero() && !r.file.Same(mine) {
					r.notFollowed = fmt.Sprintf("%v: %v", e.Change, err)
				}
				r.edits = r.edits[1:]
			}
		case r.strands(now, mine, m) == "":
			r.waits, r.proposed = "", m
			return m, true
		default:
			r.waits = cmp.Or(r.waits, "("+r.edits[i].String()+"): "+r.strands(now, mine, m))
			i++
		}
	}
	return arbiter.Members{}, false
}

// strands says why nobody could hold anything in mode quorum after a change of the members, because too few of
// the new members are heard for a majority. A new member has not been heard yet. Empty: there would be a
// majority, or all present members are heard and one is added, as when a single node becomes two.
func (r *Roll) strands(now time.Time, from, to arbiter.Members) string {
	silent := func(m arbiter.Member) bool {
		h := r.heard[m.Name]
		return m.Name != r.name && (h.start == 0 || !h.stores || now.Sub(h.last) > freshFor || now.Sub(h.since) < max(r.wait, h.wait) || !slices.Contains(r.kept.Members.List, m))
	}
	var missing []string
	for _, m := range to.List {
		h := r.heard[m.Name]
		_, stays := to.Member(h.via)
		switch {
		case silent(m):
			missing = append(missing, m.Name)
		case h.via != "" && !stays && now.Sub(h.direct) > freshFor && m.Name != r.name:
			missing = append(missing, m.Name+" (reachable only through "+h.via+")")
		}
	}
	if r.mode != arbiter.ModeQuorum || 2*len(missing) < len(to.List) || len(to.List) > len(from.List) && !slices.ContainsFunc(from.List, silent) {
		return ""
	}
	return fmt.Sprintf("no node could hold a VIP after that: of %d members these would be unreachable, have just started, or cannot store their state: %s; start the missing ones first, or replace a member that is permanently gone by the new one: "+
		"`solovip member replace`", len(to.List), strings.Join(missing, ", "))
}

// leap is how many epochs a Reset skips at least: the others may have agreed on lists that this member has not heard of.
const leap = 1000

// resetEpoch returns the epoch of a list that begins anew. Two members that are reset apart from each other get different epochs, so
// that the higher one counts when they meet.
func (r *Roll) resetEpoch() uint64 {
	self, _ := r.file.Member(r.name)
	ip := self.Address.As16() // hosts of one network differ in the last bytes
	return (r.draft.Members.Epoch/leap+2)*leap + (uint64(ip[14])<<8|uint64(ip[15]))%leap
}

// drop returns the members that are not in the next list any more, with those that were dropped before.
func (r *Roll) drop(next arbiter.Members) (all []arbiter.Member) {
	for _, m := range slices.Concat(r.draft.Members.List, r.draft.Dropped) {
		same := func(o arbiter.Member) bool { return o.Name == m.Name || o.Address == m.Address }
		if m.Name != r.name && !slices.ContainsFunc(next.List, same) && !slices.ContainsFunc(all, same) {
			all = append(all, m)
		}
	}
	return all
}

// told notes that a removed member knows the present list.
func (r *Roll) told(name string) {
	same := func(m arbiter.Member) bool { return m.Name == name }
	if slices.ContainsFunc(r.draft.Dropped, same) {
		r.draft.Dropped = slices.DeleteFunc(slices.Clone(r.draft.Dropped), same)
		r.draft.Revision++
	}
}

// Reset makes the list in the file the list of members, on an operator's word that all other members are off.
func (r *Roll) Reset() arbiter.Members {
	next := r.file
	next.Epoch, r.edits = r.resetEpoch(), nil
	r.draft.Dropped = r.drop(next)
	r.draft.File, r.notFollowed, r.behind = r.file, "", false
	r.adopt(next)
	return next
}

// Learn adopts a list that was agreed on, if it is newer than the known one.
func (r *Roll) Learn(m arbiter.Members) {
	if m.Epoch > r.draft.Members.Epoch && m.Check() == nil {
		r.draft.Dropped = r.drop(m)
		r.adopt(m)
	}
}

// adopt prepares the use of a list. It is used as soon as it is on disk.
func (r *Roll) adopt(m arbiter.Members) {
	r.draft.Members, r.draft.Settled, r.draft.Founding = m, len(m.Former) == 0, false
	r.draft.Next, r.draft.Accepted = arbiter.Proposal{}, arbiter.Proposal{}
	r.draft.Revision++
	r.run = run{}
}

// Store writes changes to disk. Stored has to be called with the result.
func (r *Roll) Store(now time.Time) {
	if r.sent != r.draft.Revision && !now.Before(r.retry) {
		r.sent = r.draft.Revision
		r.emit(StoreMembers{r.draft})
	}
}

// retryStore is the pause after a failed write.
const retryStore = time.Second

// Stored handles the result of a StoreMembers, sends the answers that waited for it, and reports whether this
// member uses another list from now on.
func (r *Roll) Stored(now time.Time, e Enrolled, err error) (changed bool) {
	if err != nil {
		r.sent, r.retry = r.kept.Revision, now.Add(retryStore)
		r.emit(Tell{Warning: true, Text: "cannot store the list of members: this member keeps using the previous one", Why: err.Error()})
		return false
	}
	before := r.kept.Members
	if changed = e.Members.Epoch != r.kept.Members.Epoch || !e.Members.Same(before); changed {
		r.since, r.other, r.sum = now, "", e.Members.Digest()
		// Between two lists that this member knows, a node may have been added or replaced and removed again.
		if lacks(e.Members, before) || e.Members.Epoch > before.Epoch+1 {
			r.left = now
		}
		for name, h := range r.heard {
			h.same = false
			r.heard[name] = h
		}
	}
	r.kept = e
	r.bar = r.bars()
	if r.file.Same(e.Members) && (r.behind || r.notFollowed != "") {
		r.Edited(r.file) // the members may have agreed on what the file says
	}
	replies := r.replies
	r.replies = nil
	for _, h := range replies {
		if h.revision <= e.Revision {
			r.reply(now, h.answer)
		} else {
			r.replies = append(r.replies, h)
		}
	}
	if changed && !e.Members.Same(before) {
		r.emit(Tell{Text: "the members of the cluster have changed", Why: e.Members.String()})
	}
	return changed
}

// lacks reports whether a node of the previous list, as this member knew it or as m.Former names it, is not in m.
func lacks(m, before arbiter.Members) bool {
	return slices.ContainsFunc(before.List, func(o arbiter.Member) bool { return !o.Witness && !slices.Contains(m.List, o) }) ||
		slices.ContainsFunc(m.Former, func(name string) bool { _, there := m.Member(name); return !there })
}

// Same reports whether the epoch and digest are those of this member's own list.
func (r *Roll) Same(epoch uint64, digest string) bool {
	return epoch == r.kept.Members.Epoch && digest == r.sum
}

// Refuses says why this member promises nothing to the sender of q, because it uses another list; empty: it
// uses the same.
func (r *Roll) Refuses(q arbiter.Request) string {
	mine := r.kept.Members
	switch {
	case r.mode != mine.Mode:
		return "this member's file sets the mode " + r.mode.String() + ", but the members have agreed on " + mine.Mode.String()
	case r.Same(q.Epoch, q.Members):
		return ""
	case q.Epoch < mine.Epoch:
		return fmt.Sprintf("the members have changed since: %v", mine)
	case q.Epoch > mine.Epoch:
		return fmt.Sprintf("this member does not know the members of epoch %d yet", q.Epoch)
	}
	return fmt.Sprintf("this member uses another list: %v: make the cluster blocks the same", mine)
}

// Heard handles which list another member uses, and asks for the list if it is newer. founding says that the
// other one has not heard all of its members yet.
func (r *Roll) Heard(now time.Time, name string, epoch uint64, digest string, founding bool) {
	if digest == "" {
		return // its mode has no agreed list
	}
	h := r.heard[name]
	if r.mode == arbiter.ModeQuorum && !h.same && !r.left.IsZero() {
		r.left = now // before it used this list, it may have promised something to a node that was removed
	}
	h.same = r.Same(epoch, digest)
	if r.heard[name] = h; h.same {
		r.found(now, founding)
	}
	switch {
	case epoch == r.kept.Members.Epoch && digest != r.sum && !r.ahead(digest):
		r.other, r.fresh = name, founding
		r.bar = r.bars()
	case r.other == name:
		r.other = ""
		r.bar = r.bars()
	}
	if epoch > r.draft.Members.Epoch && now.Sub(r.asked) >= askEvery {
		r.asked = now
		r.emit(Ask{arbiter.Request{ID: r.id(), Kind: arbiter.RequestMembers, To: name, Claim: arbiter.AboutMembers}})
	}
}

// ahead reports whether a member with that list has merely started with what this member's file says, too, and
// the members have yet to agree on it. That list differs in one member, so any two majorities of the two lists
// share a member.
func (r *Roll) ahead(digest string) bool {
	return r.mode == arbiter.ModeQuorum && digest == r.file.Digest() && len(r.kept.Members.Changes(r.file)) == 1
}

// askEvery is the time between two requests for a newer list.
const askEvery = 100 * time.Millisecond

// Replaced reports whether the list has another machine under this member's name.
func (r *Roll) Replaced() bool {
	self, there := r.kept.Members.Member(r.name)
	said, _ := r.file.Member(r.name)
	return there && said.Address.IsValid() && said.Address != self.Address
}

// Bars says why the list forbids this member to hold anything; empty: it does not.
func (r *Roll) Bars() string { return r.bar.Text }

func (r *Roll) bars() arbiter.Reason {
	mine := r.kept.Members
	self, there := mine.Member(r.name)
	said, _ := r.file.Member(r.name)
	switch {
	case r.mode != mine.Mode:
		return arbiter.Because(arbiter.ReasonManual, modesDiffer(mine, r.mode))
	case !there && r.other != "" && mine.Epoch > 0:
		return arbiter.Because(arbiter.ReasonOther, r.anew())
	case !there && mine.At(said.Address) != "":
		name := mine.At(said.Address)
		return arbiter.Reason{Code: arbiter.ReasonRenamed, Subject: name, Text: fmt.Sprintf("the members know this node by another name (%s), which it gets by `solovip join`; to keep its own, run `solovip member replace %[1]s %s %v` on another node", name, r.name, said.Address)}
	case !there || self.Witness:
		return arbiter.Reason{Code: arbiter.ReasonNotMember, Subject: said.Address.String(), Text: fmt.Sprintf("this node is not a member of the cluster (%v); run `solovip member add %s %v` on a node that is, or stop solovip here; if all of them are off permanently, run `solovip member reset` here", mine, r.name, said.Address)}
	case r.Replaced():
		return arbiter.Because(arbiter.ReasonManual, fmt.Sprintf("the members know this node by another address (%v); if it has that one now, write it into the cluster block here and restart solovip; else run `solovip member replace %s %s %v` on another node; if that one says the same, or is unreachable, stop solovip on all others and run `solovip member reset` here", self.Address, r.name, r.name, said.Address))
	case r.other != "" && mine.Epoch == 0 && (!r.fresh || r.kept.Founding):
		return arbiter.Because(arbiter.ReasonOther, fmt.Sprintf("%s has other members than this node (%v); make the cluster blocks the same, and reload", r.other, mine))
	}
	return arbiter.Reason{}
}

// anew says what to do about two lists of the same epoch. Members agree on one list for each epoch, so the
// cluster was reset, and some members missed that.
func (r *Roll) anew() string {
	return fmt.Sprintf("%s has other members than this node, and the epoch is the same (%v): the cluster has been reset since. On the node that missed it stop solovip, "+
		"move node.json in its state directory away, and start it", r.other, r.kept.Members)
}

// modesDiffer says why a node holds nothing while its file sets another mode than the members have agreed on:
// the others may hold by the agreed mode.
func modesDiffer(agreed arbiter.Members, file arbiter.Mode) string {
	return fmt.Sprintf("the members have agreed on mode %v (epoch %d), but this node's file sets %v: %s and restart solovip, "+
		"or stop all other members and then run `solovip member reset` here", agreed.Mode, agreed.Epoch, file, ModeBack(agreed.Mode, file))
}

// ModeBack says how to correct a file that sets another mode than the members have agreed on.
func ModeBack(agreed, file arbiter.Mode) string {
	switch {
	case file == arbiter.ModeVRRP && agreed == arbiter.ModeLease:
		return "put the cluster and witness blocks back"
	case file == arbiter.ModeVRRP:
		return "put the cluster block back"
	case file == arbiter.ModeVeto && agreed == arbiter.ModeQuorum:
		return "write `mode quorum` into the cluster block"
	case agreed == arbiter.ModeLease:
		return "put the witness block back"
	}
	return "remove the witness block"
}

// Trouble says what an operator should correct about the list although this member takes part; empty: nothing.
func (r *Roll) Trouble() string {
	mine := r.kept.Members
	switch {
	case r.notFollowed != "":
		return "the change of members in the cluster block is not applied (" + r.notFollowed + ")"
	case r.behind:
		return fmt.Sprintf("the cluster block here is not what the members have agreed on, and is ignored (%v); correct it in the configuration, or run `solovip join`, and reload", r.kept.Members)
	case r.other != "" && mine.Epoch > 0:
		return r.anew()
	case r.other != "":
		return r.other + " has other members"
	case r.waits != "":
		return "a change of the members waits " + r.waits
	}
	return ""
}
