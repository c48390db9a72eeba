package permission

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// A holder may live by the promises of all other nodes while the witness is silent. If one of these nodes is
// stopped then, it can no longer renew its promise, and the holder would have to let go although nothing is
// wrong. So the stopping node leaves an open-ended promise: it writes to disk that it has left, and then tells
// the others. When it is back, it takes nothing until no other node relies on its absence any more. It knows
// that of a node that
//
//   - has answered a request, and so knows that this node is back, or
//   - renews at the witness again, and so holds by its lease.
//
// Then it also waits until every holding by the old promise must have ended: the others rely on the promise for
// one Wait after the witness has answered them again, and a holding that began by it ends within another Wait.
// Until all of that is over, the disk says that this node has left, and names the nodes that may rely on it:
// this node may be restarted in between, and the others may have been removed from the members.

// quietWaits is how many Waits, by the slowest timing of all nodes, a node that is back takes nothing: two as
// explained above, and one more for clocks that run at different rates.
const quietWaits = 3

// absence keeps this node's open-ended promise, and knows those of the others.
type absence struct {
	k        *Keeper
	left     bool   // as Restored.Left, until that is settled
	owed     []Debt // with left: the nodes that may not know yet that this node is back
	returned bool   // with left: no node is owed anything any more; left ends after quietUntil
	storing  int    // StoreLeft actions that are not done yet
	leaving  leaving
	disk     age // tells whether the disk lacks something that this node has done
}

// leaving is how far this node is with its open-ended promise.
type leaving uint8

const (
	notLeft     leaving = iota
	leftStoring         // being written to disk
	leftStored          // on disk: the last report says so
	partingNow          // it leaves a parting vote instead, and has not exited yet: see returning.go
	parted              // that vote is on disk: the last report has it
	leftPlainly         // without the promise: the witness answers, or the disk failed
)

// Debt is a node that may rely on this node's absence.
type Debt struct {
	arbiter.Member
	// Start is the node's newest incarnation that the witness has shown. If the node was removed from the
	// members, another machine may use its name now. 0: not known.
	Start uint64 `json:"start,omitempty"`
}

// Leave reports whether this node may exit now. It may not while what it leaves behind is being stored.
func (a *absence) Leave(now time.Time) bool {
	if a.leaving == notLeft {
		a.leaving = leftPlainly
		if a.lastingVoteHelps(now) {
			a.leaving = leftStoring
			// Reports are relayed, so the vote may reach a node that this one does not hear. Every node is owed.
			a.storeLeft(a.nodesAnd(slices.Concat(a.owed, a.k.returning.debts())))
		} else if a.k.returning.part(now) {
			a.leaving = partingNow
		}
	}
	if a.leaving == partingNow && !a.k.returning.lingers(now) {
		if a.leaving = parted; a.storing > 0 {
			a.leaving = leftPlainly
		}
	}
	return a.leaving != leftStoring && a.leaving != partingNow
}

// lastingVoteHelps reports whether another node may need an open-ended promise of this one, and is there to get it. A vote that
// nobody gets would only keep this node waiting after its return. Without a vote the disk stays as it is, with the debts of earlier runs.
func (a *absence) lastingVoteHelps(now time.Time) bool {
	k := a.k
	if k.lease == nil {
		return false
	}
	votesNeeded := k.Silent(now) || a.unconfirmed()
	return votesNeeded && slices.ContainsFunc(k.nodes, func(name string) bool { return k.others[name].mayListen(now) })
}

// mayListen reports whether a node may still get this node's last report. A few lost reports must not cost it the vote. After a whole
// Wait without contact it has no vote of this node left to extend.
func (o *other) mayListen(now time.Time) bool {
	return !o.leaving && now.Sub(o.seen) <= max(freshFor, o.wait)
}

// LeftForGood reports whether this node has left an open-ended promise, which covers every claim.
func (a *absence) LeftForGood() bool { return a.leaving == leftStored }

// unconfirmed reports whether the witness may have missed a release. Then the next holder may have to live by
// promises after this node has exited.
func (a *absence) unconfirmed() bool {
	for name := range a.k.claims {
		if a.k.lease.Unsettled(name) || a.k.lease.Releasing(name) {
			return true
		}
	}
	return false
}

// LeftStored handles the result of a StoreLeft.
func (a *absence) LeftStored(err error) {
	a.storing--
	switch {
	case err != nil:
		a.k.tell(true, "", "cannot store that this node left", err.Error())
		if a.leaving == leftStoring || a.leaving == partingNow {
			a.leaving = leftPlainly
		}
	case a.leaving == leftStoring && a.storing == 0:
		a.leaving = leftStored
	}
}

// noteAnswers notes when the witness answered for the first time after a node had left.
func (a *absence) noteAnswers() {
	if a.k.lease == nil {
		return
	}
	at, _ := a.k.lease.Answered()
	for _, o := range a.k.others {
		if !o.left.IsZero() && o.heardOf.IsZero() && !at.Before(o.left) {
			o.heardOf = at
		}
	}
}

// PromiseLeft reports whether another node has stopped and its open-ended promise is valid. It is until the witness answers, and for
// one Wait more, which is how long it may take to get a lease then.
func (a *absence) PromiseLeft(now time.Time, name string) bool {
	o := a.k.others[name]
	if o == nil || o.left.IsZero() || a.k.lease == nil {
		return false
	}
	return o.heardOf.IsZero() || now.Before(o.heardOf.Add(a.k.set.Timing.Wait))
}

// absent returns a node that has stopped and whose open-ended promise or parting vote is valid; empty: there is none.
func (a *absence) absent(now time.Time) string {
	for _, name := range a.k.nodes {
		if a.PromiseLeft(now, name) || a.k.parting.covers(now, name) {
			return name
		}
	}
	return ""
}

// owing returns the first node that may still rely on this node's absence; empty: there is none.
func (a *absence) owing() string {
	if len(a.owed) == 0 {
		return ""
	}
	m := a.owed[0]
	if o, there := a.k.roll.kept.Members.Member(m.Name); there && o != m.Member {
		return fmt.Sprintf("the former %s (%v)", m.Name, m.Address)
	}
	return m.Name
}

// settleWith notes that the node with this name does not rely on this node's absence any more. If the node in
// question was removed from the members, another machine may have its name now. Then only the witness can tell:
// shown says that it has shown the node, and the incarnation must be the same.
func (a *absence) settleWith(name string, shown bool) {
	members := a.k.roll.kept.Members.List
	a.owed = slices.DeleteFunc(a.owed, func(d Debt) bool {
		same := slices.Contains(members, d.Member) || shown && d.Start != 0 && d.Start == a.k.starts[name]
		return d.Name == name && same
	})
}

// writeOff stops waiting for the nodes that may rely on this node's absence, because an operator says that they are off.
// They may have held with tokens that nobody else knows: an open-ended promise stores none. So all claims skip
// tokens, and a restart must not undo that. The claim named by taken is left out: it skips them when it is taken.
func (a *absence) writeOff(taken string) {
	if a.owing() != "" {
		for _, name := range slices.Sorted(maps.Keys(a.k.claims)) {
			if c := a.k.claims[name]; name != taken {
				c.tokens.bar = c.wordToken() - 1 // another node that does the same gets another token
				c.Store(c.tokens.bar)
			}
		}
	}
	a.owed = nil
}

// absentStill reports whether another node may rely on an open-ended promise of a previous run, whatever this run says.
func (a *absence) absentStill(now time.Time) bool {
	return a.left || now.Before(a.k.quietUntil) || a.k.returning.out.For > 0
}

// Awaited reports whether a node that may rely on this node's absence has not been heard yet. This node then
// has to send it requests until it answers.
func (a *absence) Awaited() bool { return !a.k.started.IsZero() && a.owing() != "" }

// settleReturn follows the return of this node after it had left an open-ended promise, and ends the promise.
func (a *absence) settleReturn(now time.Time) {
	k := a.k
	a.noteAnswers()
	if !a.left || k.started.IsZero() || a.leaving != notLeft {
		return
	}
	longest := k.set.Timing.Wait
	if k.lease != nil {
		longest = k.lease.LongestWait()
	}
	for _, d := range slices.Clone(a.owed) {
		if k.lease != nil && k.lease.Alive(d.Name) {
			a.settleWith(d.Name, true)
		}
	}
	for _, o := range k.others {
		longest = max(longest, o.wait)
	}
	switch {
	case a.owing() != "":
	case !a.returned:
		a.returned = true
		k.quietUntil = later(k.quietUntil, now.Add(quietWaits*longest))
	case !now.Before(k.quietUntil): // a restart before this point has to wait again
		a.left, a.returned = false, false
		a.storing++
		k.emit(StoreLeft{})
	}
}

// owe notes that all other nodes, and the given ones, may rely on an open-ended promise of this node.
func (a *absence) owe(former []Debt) {
	a.left, a.returned, a.owed = true, false, a.nodesAnd(slices.Concat(former, a.k.returning.debts()))
	a.k.returning.forget() // whatever ends this wait has ended a parting vote, too
}

// nodesAnd returns the given nodes and all other nodes that are members now.
func (a *absence) nodesAnd(named []Debt) []Debt {
	all := slices.Clone(named)
	for _, m := range a.k.roll.kept.Members.List {
		if !m.Witness && m.Name != a.k.set.Name && !slices.ContainsFunc(all, func(d Debt) bool { return d.Member == m }) {
			all = append(all, Debt{m, a.k.starts[m.Name]})
		}
	}
	return all
}

// storeLeft writes to disk that this node has left an open-ended promise, and who may rely on it.
func (a *absence) storeLeft(owed []Debt) {
	a.storing++
	a.k.emit(StoreLeft{Left: true, Owed: slices.Clone(owed)})
}

// age tells whether this node's disk is new or was put back to an older state: then the witness knows more
// about the node than its disk does.
type age struct {
	start  uint64 // incarnation of this run
	before uint64 // the last incarnation that the disk knows
	beat   uint64 // on disk: how many renewals of this node the witness had seen; 0: not known
	beats  uint64 // how many it has seen now; 0: none of this run
}

// beatsApart is the number of renewals after which the disk is updated, about every six minutes.
const beatsApart = 500

// note reports whether the number of renewals has to be written to disk now.
func (a *age) note() bool {
	if a.beats == 0 || a.beat != 0 && a.beat <= a.beats && a.beats < a.beat+beatsApart {
		return false
	}
	a.beat = a.beats
	return true
}

// lacks reports whether this node did something before this run that its disk does not know. r is the node's
// record at the witness.
func (a *age) lacks(r witness.NodeRecord) bool {
	return r.Incarnation > a.before || a.beat != 0 && r.Beat > a.beat+2*beatsApart
}

// missStore checks whether this node's disk lacks what a previous run has stored. That run may have left an
// open-ended promise.
func (a *absence) missStore(o witness.Observation) {
	r := o.Nodes[a.k.set.Name].Record
	if r.Incarnation == a.disk.start {
		a.disk.beats = r.Beat
		return
	}
	if a.left || a.disk.beats != 0 || !a.disk.lacks(r) { // only the first observation shows what was there before this run
		return
	}
	text := "the state directory of this node is new, but the witness knows the node"
	if a.disk.before != 0 {
		text = "the state directory of this node was restored from an older copy: the witness has newer records of the node"
	}
	a.disk.before, a.disk.beat = max(a.disk.before, r.Incarnation), r.Beat
	a.owe(nil)
	for name, other := range a.k.others {
		if other.met {
			a.settleWith(name, false)
		}
	}
	a.storeLeft(a.owed)
	a.k.tell(true, "", text, "another node may still rely on a vote of this node: it takes no VIP until it has reached each of them")
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// earliest returns the earlier of two instants. A zero one does not count.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
