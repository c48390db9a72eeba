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

// leaving is how far this node is with its open-ended promise.
type leaving uint8

const (
	notLeft     leaving = iota
	leftStoring         // being written to disk
	leftStored          // on disk: the last report says so
	leftPlainly         // without the promise: the witness answers, or the disk failed
)

// Debt is a node that may rely on this node's absence.
type Debt struct {
	arbiter.Member
	// Start is the node's newest incarnation that the witness has shown. If the node was removed from the
	// members, another machine may use its name now. 0: not known.
	Start uint64 `json:"start,omitempty"`
}

// Leave reports whether this node may exit now. It may not while its open-ended promise is being stored.
func (k *Keeper) Leave(now time.Time) bool {
	if k.leaving == notLeft {
		k.leaving = leftPlainly
		if k.lease != nil && len(k.nodes) > 0 && (k.Silent(now) || k.unconfirmed()) {
			k.leaving = leftStoring
			k.storeLeft(k.nodesAnd(k.owed))
		}
	}
	return k.leaving != leftStoring
}

// LeftForGood reports whether this node has left an open-ended promise, which covers every claim.
func (k *Keeper) LeftForGood() bool { return k.leaving == leftStored }

// unconfirmed reports whether the witness may have missed a release. Then the next holder may have to live by
// promises after this node has exited.
func (k *Keeper) unconfirmed() bool {
	for name := range k.claims {
		if k.lease.Unsettled(name) || k.lease.Releasing(name) {
			return true
		}
	}
	return false
}

// LeftStored handles the result of a StoreLeft.
func (k *Keeper) LeftStored(err error) {
	k.storing--
	switch {
	case err != nil:
		k.tell(true, "", "cannot store that this node left", err.Error())
		if k.leaving == leftStoring {
			k.leaving = leftPlainly
		}
	case k.leaving == leftStoring && k.storing == 0:
		k.leaving = leftStored
	}
}

// noteAnswers notes when the witness answered for the first time after a node had left.
func (k *Keeper) noteAnswers() {
	if k.lease == nil {
		return
	}
	at, _ := k.lease.Answered()
	for _, o := range k.others {
		if !o.left.IsZero() && o.heardOf.IsZero() && !at.Before(o.left) {
			o.heardOf = at
		}
	}
}

// PromiseLeft reports whether another node has stopped and its open-ended promise is valid. It is until the witness answers, and for
// one Wait more, which is how long it may take to get a lease then.
func (k *Keeper) PromiseLeft(now time.Time, name string) bool {
	o := k.others[name]
	if o == nil || o.left.IsZero() || k.lease == nil {
		return false
	}
	return o.heardOf.IsZero() || now.Before(o.heardOf.Add(k.set.Timing.Wait))
}

// absent returns a node that has stopped and whose open-ended promise is valid; empty: there is none.
func (c *Claim) absent(now time.Time) string {
	for _, name := range c.k.nodes {
		if c.k.PromiseLeft(now, name) {
			return name
		}
	}
	return ""
}

// owing returns the first node that may still rely on this node's absence; empty: there is none.
func (k *Keeper) owing() string {
	if !k.left || len(k.owed) == 0 {
		return ""
	}
	m := k.owed[0]
	if o, there := k.roll.kept.Members.Member(m.Name); there && o != m.Member {
		return fmt.Sprintf("the former %s (%v)", m.Name, m.Address)
	}
	return m.Name
}

// settleWith notes that the node with this name does not rely on this node's absence any more. If the node in
// question was removed from the members, another machine may have its name now. Then only the witness can tell:
// shown says that it has shown the node, and the incarnation must be the same.
func (k *Keeper) settleWith(name string, shown bool) {
	members := k.roll.kept.Members.List
	k.owed = slices.DeleteFunc(k.owed, func(d Debt) bool {
		same := slices.Contains(members, d.Member) || shown && d.Start != 0 && d.Start == k.starts[name]
		return d.Name == name && same
	})
}

// writeOff stops waiting for the nodes that may rely on this node's absence, because an operator says that they are off.
// They may have held with tokens that nobody else knows: an open-ended promise stores none. So all claims skip
// tokens, and a restart must not undo that. The claim named by taken is left out: it skips them when it is taken.
func (k *Keeper) writeOff(taken string) {
	if k.owing() != "" {
		for _, name := range slices.Sorted(maps.Keys(k.claims)) {
			if c := k.claims[name]; name != taken {
				c.tokens.bar = c.wordToken() - 1 // another node that does the same gets another token
				c.Store(c.tokens.bar)
			}
		}
	}
	k.owed = nil
}

// absentStill reports whether another node may rely on an open-ended promise of a previous run, whatever this run says.
func (k *Keeper) absentStill(now time.Time) bool { return k.left || now.Before(k.quietUntil) }

// Awaited reports whether a node that may rely on this node's absence has not been heard yet. This node then
// has to send it requests until it answers.
func (k *Keeper) Awaited() bool { return !k.started.IsZero() && k.owing() != "" }

// settleReturn follows the return of this node after it had left an open-ended promise, and ends the promise.
func (k *Keeper) settleReturn(now time.Time) {
	k.noteAnswers()
	if !k.left || k.started.IsZero() || k.leaving != notLeft {
		return
	}
	longest := k.set.Timing.Wait
	if k.lease != nil {
		longest = k.lease.LongestWait()
	}
	for _, d := range slices.Clone(k.owed) {
		if k.lease != nil && k.lease.Alive(d.Name) {
			k.settleWith(d.Name, true)
		}
	}
	for _, o := range k.others {
		longest = max(longest, o.wait)
	}
	switch {
	case k.owing() != "":
	case !k.returned:
		k.returned = true
		k.quietUntil = later(k.quietUntil, now.Add(quietWaits*longest))
	case !now.Before(k.quietUntil): // a restart before this point has to wait again
		k.left, k.returned = false, false
		k.storing++
		k.emit(StoreLeft{})
	}
}

// owe notes that all other nodes, and the given ones, may rely on an open-ended promise of this node.
func (k *Keeper) owe(former []Debt) {
	k.left, k.returned, k.owed = true, false, k.nodesAnd(former)
}

// nodesAnd returns the given nodes and all other nodes that are members now.
func (k *Keeper) nodesAnd(named []Debt) []Debt {
	all := slices.Clone(named)
	for _, m := range k.roll.kept.Members.List {
		if !m.Witness && m.Name != k.set.Name && !slices.ContainsFunc(all, func(d Debt) bool { return d.Member == m }) {
			all = append(all, Debt{m, k.starts[m.Name]})
		}
	}
	return all
}

// storeLeft writes to disk that this node has left an open-ended promise, and who may rely on it.
func (k *Keeper) storeLeft(owed []Debt) {
	k.storing++
	k.emit(StoreLeft{Left: true, Owed: slices.Clone(owed)})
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
func (k *Keeper) missStore(o witness.Observation) {
	r := o.Nodes[k.set.Name].Record
	if r.Incarnation == k.disk.start {
		k.disk.beats = r.Beat
		return
	}
	if k.left || k.disk.beats != 0 || !k.disk.lacks(r) { // only the first observation shows what was there before this run
		return
	}
	text := "the state directory of this node is new, but the witness knows the node"
	if k.disk.before != 0 {
		text = "the state directory of this node was restored from an older copy: the witness has newer records of the node"
	}
	k.disk.before, k.disk.beat = max(k.disk.before, r.Incarnation), r.Beat
	k.owe(nil)
	for name, other := range k.others {
		if other.met {
			k.settleWith(name, false)
		}
	}
	k.storeLeft(k.owed)
	k.tell(true, "", text, "another node may still rely on a promise of this node: it takes nothing until it has heard each of them")
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func sooner(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
