package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/membership"
)

// Enrolled is what a member keeps on its disk about who belongs to the cluster.
type Enrolled membership.State

// Roll is what one member knows about who belongs to the cluster. Package membership decides. A Roll sends the messages and
// writes that follow, and rolltext.go has its sentences.
type Roll struct {
	agreement *membership.Agreement
	name      string       // of this member
	mode      arbiter.Mode // in which it runs
	emit      func(Action)
	id        func() uint64  // returns a new request ID
	bar       arbiter.Reason // what Bars returns. It is asked at each event, and changes only with the lists
}

// NewRoll returns the Roll of the named member. kept is what its disk has, file what its configuration says. If
// the file was edited since the last run, the operator wants that change. id returns a new request ID.
func NewRoll(name string, file arbiter.Members, kept Enrolled, id func() uint64, emit func(Action)) *Roll {
	r := &Roll{agreement: membership.New(name, file, membership.State(kept)), name: name, mode: file.Mode, emit: emit, id: id}
	r.bar = r.exclusionReason()
	return r
}

// Start says that this member begins to act now. wait is how long an old promise may last.
func (r *Roll) Start(now time.Time, wait time.Duration) { r.agreement.Start(now, wait) }

// Hears notes that a member was heard. via is the relay, or empty if there was none.
func (r *Roll) Hears(now time.Time, said arbiter.Report, via string) {
	said.Wait = min(said.Wait, LongestPromise)
	r.agreement.NoteReport(now, said, via)
}

// HeardSince returns since when a member is heard without a gap; false: it is not heard.
func (r *Roll) HeardSince(now time.Time, name string) (since time.Time, ok bool) {
	return r.agreement.ReachableSince(name), r.agreement.Reachable(now, name)
}

// Heard handles which list another member uses, and asks for the list if it is newer. founding says that the
// other one has not heard all of its members yet.
func (r *Roll) Heard(now time.Time, name string, epoch uint64, digest string, founding bool) {
	fetch := r.agreement.NoteList(now, membership.PeerList{Member: name, Epoch: epoch, Digest: digest, Founding: founding})
	r.bar = r.exclusionReason()
	if fetch {
		r.emit(Ask{arbiter.Request{ID: r.id(), Kind: arbiter.RequestMembers, To: name, Claim: arbiter.AboutMembers}})
	}
}

// Binds notes how long a promise or a lease may last.
func (r *Roll) Binds(wait time.Duration) { r.agreement.ExtendWait(wait) }

// Members returns the list that this member uses, and its digest.
func (r *Roll) Members() (m arbiter.Members, digest string) { return r.agreement.Members() }

// Same reports whether the epoch and digest are those of this member's own list.
func (r *Roll) Same(epoch uint64, digest string) bool { return r.agreement.Uses(epoch, digest) }

// Settle stores that the list is settled.
func (r *Roll) Settle(now time.Time) { r.agreement.MarkInForce(now) }

// Edited handles the list in this member's configuration. It returns why an edit is not followed; empty: it is
// followed, or there was none.
func (r *Roll) Edited(file arbiter.Members) string {
	r.agreement.FileChanged(file)
	r.bar = r.exclusionReason()
	return rejectionText(r.agreement.Rejection())
}

// rewritten handles a configuration into which the agreed list was written.
func (r *Roll) rewritten(file arbiter.Members) {
	r.agreement.FileRewritten(file)
	r.bar = r.exclusionReason()
}

// Begin uses the list in the file as at a first start, because this member has taken no part in anything by
// another list yet. So a mistake in the file of a new cluster can be corrected in the file.
func (r *Roll) Begin(file arbiter.Members) { r.agreement.Bootstrap(file) }

// Unfounded returns the members that are not heard to use the same list as this one.
func (r *Roll) Unfounded(now time.Time) (names []string) { return r.agreement.Unconfirmed(now) }

// Want adds changes that an operator wants until that instant; zero: for as long as it takes. They are made one after the other.
func (r *Roll) Want(until time.Time, steps ...arbiter.Change) { r.agreement.Want(until, steps...) }

// Reset makes the list in the file the list of members, on an operator's word that all other members are off.
func (r *Roll) Reset() arbiter.Members { return r.agreement.Reset() }

// Store writes changes to disk. Stored has to be called with the result.
func (r *Roll) Store(now time.Time) {
	draft, due := r.agreement.BeginWrite(now)
	if due {
		r.emit(StoreMembers{Enrolled(draft)})
	}
}

// Stored handles the result of a StoreMembers, sends the answers that waited for it, and reports whether this
// member uses another list from now on.
func (r *Roll) Stored(now time.Time, e Enrolled, err error) (changed bool) {
	if err != nil {
		r.agreement.WriteFailed(now)
		r.emit(Tell{Warning: true, Text: "cannot store the list of members: this member keeps using the previous one", Why: err.Error()})
		return false
	}
	before, _ := r.Members()
	answers, changed := r.agreement.Written(now, membership.State(e))
	r.bar = r.exclusionReason()
	for _, a := range answers {
		r.reply(now, a)
	}
	if !e.Members.Same(before) {
		r.emit(Tell{Text: "the members of the cluster have changed", Why: e.Members.String()})
	}
	return changed
}

// Propose starts an attempt to agree on the next wanted change, if there is one and no attempt is running.
func (r *Roll) Propose(now time.Time) {
	if !r.agreement.MayPropose(now) {
		return
	}
	_, wanted := r.agreement.PlanNext(now)
	if wanted {
		r.askAll(now, r.agreement.Prepare(now, r.id()))
	}
}

// Due returns when Propose or Store should be called next; zero: no timer is needed.
func (r *Roll) Due(now time.Time) time.Time {
	_, wanted := r.agreement.PlanNext(now)
	return r.agreement.Due(now, wanted)
}

// Asked answers a RequestMembers. An answer that commits this member leaves only after the commitment is on disk.
func (r *Roll) Asked(now time.Time, q arbiter.Request) {
	a, refusal, ready := r.agreement.Answer(now, q)
	if ready {
		a.Why = r.refusalText(now, refusal, q)
		r.reply(now, a)
	}
}

// Answered handles an answer to a RequestMembers.
func (r *Roll) Answered(now time.Time, a arbiter.Answer) {
	list, prepared := r.agreement.Answered(now, a)
	if prepared {
		r.askAll(now, r.agreement.Accept(list, r.id()))
	}
}

// askAll sends the request to every member, and last to this one.
func (r *Roll) askAll(now time.Time, q arbiter.Request) {
	members, _ := r.Members()
	for _, m := range members.List {
		if m.Name != r.name {
			q.To = m.Name
			r.emit(Ask{q})
		}
	}
	q.From = r.name
	q.To = r.name
	r.Asked(now, q)
}

// reply sends an answer; an answer to this member itself is handled at once.
func (r *Roll) reply(now time.Time, a arbiter.Answer) {
	if a.To == r.name {
		r.Answered(now, a)
	} else {
		r.emit(Reply{a})
	}
}
