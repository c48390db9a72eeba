package permission

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/stopvote"
	"github.com/solovip/solovip/witness"
)

// This file connects the shutdown and the lasting vote of package stopvote (S12) to the Keeper.

// Debt is a node that may rely on this node's absence.
type Debt struct {
	arbiter.Member
	// Start is the node's newest incarnation that the witness has shown. If the node was removed from the
	// members, another machine may use its name now. 0: not known.
	Start uint64 `json:"start,omitempty"`
}

// Leave reports whether this node may exit now. It may not while what it leaves behind is being stored.
func (k *Keeper) Leave(now time.Time) bool {
	if k.shutdown.Phase() == stopvote.Running {
		k.beginShutdown(now)
	}
	if k.shutdown.Phase() == stopvote.StoringParting {
		k.shutdown.FinishParting(now, k.ownVote.ExitBy(), k.awaitsSuccessor())
	}
	return !k.shutdown.Storing()
}

// beginShutdown chooses the vote that this node leaves.
func (k *Keeper) beginShutdown(now time.Time) {
	if k.lastingVoteHelps(now) {
		k.shutdown.Begin(stopvote.StoringLasting)
		// Reports are relayed, so the vote may reach a node that this one does not hear. Every node is owed.
		k.storeLastingVote(k.allDebts(k.debts.Owed()))
		return
	}
	k.shutdown.Begin(stopvote.LeftNothing)
	k.leavePartingVote(now)
}

// running reports whether this node has started, and has not begun its shutdown. Only then may an old vote be erased from the disk:
// during the shutdown that would erase the new one.
func (k *Keeper) running() bool {
	return !k.started.IsZero() && k.shutdown.Phase() == stopvote.Running
}

// lastingVoteHelps reports whether another node may need a lasting vote of this one, and is there to get it. A vote that
// nobody gets would only keep this node waiting after its return. Without a vote the disk stays as it is, with the debts of earlier runs.
func (k *Keeper) lastingVoteHelps(now time.Time) bool {
	if k.lease == nil {
		return false
	}
	votesNeeded := k.Silent(now) || k.releaseUnconfirmed()
	return votesNeeded && slices.ContainsFunc(k.nodes, func(name string) bool { return k.others[name].mayListen(now) })
}

// mayListen reports whether a node may still get this node's last report. A few lost reports must not cost it the vote. After a whole
// Wait without contact it has no vote of this node left to extend.
func (o *other) mayListen(now time.Time) bool {
	return !o.leaving && now.Sub(o.seen) <= max(freshFor, o.wait)
}

// LeftForGood reports whether this node has left a lasting vote, which covers every claim.
func (k *Keeper) LeftForGood() bool { return k.shutdown.Phase() == stopvote.LeftLasting }

// releaseUnconfirmed reports whether the witness may have missed a release. Then the next holder may have to live by
// promises after this node has exited.
func (k *Keeper) releaseUnconfirmed() bool {
	for name := range k.claims {
		if k.lease.Unsettled(name) || k.lease.Releasing(name) {
			return true
		}
	}
	return false
}

// LeftStored handles the result of a StoreLeft.
func (k *Keeper) LeftStored(err error) {
	if err != nil {
		k.tell(true, "", "cannot record this node's shutdown", err.Error())
		k.shutdown.WriteFailed()
		return
	}
	k.shutdown.Written()
}

// updateLastingVotes tells the votes of other nodes when the witness has answered.
func (k *Keeper) updateLastingVotes() {
	if k.lease == nil {
		return
	}
	at, _ := k.lease.Answered()
	for _, o := range k.others {
		o.vote.WitnessAnswered(at)
	}
}

// PromiseLeft reports whether another node has stopped and its lasting vote is valid. It is until the witness answers, and for
// one Wait more, which is how long it may take to get a lease then.
func (k *Keeper) PromiseLeft(now time.Time, name string) bool {
	if k.lease == nil {
		return false // without a witness nothing would end the vote
	}
	o := k.others[name]
	return o != nil && o.vote.Counts(now, k.set.Timing.Wait)
}

// leftVote reports whether a member has stopped, and its lasting vote or parting vote is valid.
func (k *Keeper) leftVote(now time.Time, name string) bool {
	return k.PromiseLeft(now, name) || k.pair.Covers(now, name, k.terms())
}

// absent returns a node that has stopped and whose lasting vote or parting vote is valid; empty: there is none.
func (k *Keeper) absent(now time.Time) string {
	for _, name := range k.nodes {
		if k.leftVote(now, name) {
			return name
		}
	}
	return ""
}

// owing names the first node that may still count this node's lasting vote, for a sentence; empty: there is none.
func (k *Keeper) owing() string {
	if !k.debts.Any() {
		return ""
	}
	debt := k.debts.Owed()[0]
	listed, member := k.agreement.OnDisk().Members.Member(debt.Name)
	replaced := member && listed != debt.Member
	if replaced {
		return fmt.Sprintf("the former %s (%v)", debt.Name, debt.Address)
	}
	return debt.Name
}

// clearDebt notes that a node has answered this run, and so knows that this node is back.
func (k *Keeper) clearDebt(name string) { k.debts.Clear(name, k.agreement.OnDisk().Members.List, 0) }

// waiveDebts stops waiting for the nodes that may rely on this node's absence, because an operator says that they are off.
// They may have held with tokens that nobody else knows: a lasting vote stores none. So all claims skip
// tokens, and a restart must not undo that. The claim named by taken is left out: it skips them when it is taken.
func (k *Keeper) waiveDebts(taken string) {
	if !k.debts.Any() {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(k.claims)) {
		if name != taken {
			c := k.claims[name]
			skipped := c.wordToken() - 1 // another node that does the same gets another token
			c.tokens.Reserve(skipped)
			c.Store(skipped)
		}
	}
	k.debts.ClearAll()
}

// earlierVoteOut reports whether another node may rely on a vote of a previous run, whatever this run says.
func (k *Keeper) earlierVoteOut(now time.Time) bool {
	return k.debts.VoteOut() || now.Before(k.quietUntil) || k.ownVote.Out()
}

// Awaited reports whether a node that may rely on this node's absence has not been heard yet. This node then
// has to send it requests until it answers.
func (k *Keeper) Awaited() bool { return !k.started.IsZero() && k.debts.Any() }

// updateDebts moves the lasting vote of a previous run towards its end.
func (k *Keeper) updateDebts(now time.Time) {
	if !k.debts.VoteOut() || !k.running() {
		return
	}
	for _, d := range k.debts.Owed() {
		renewsLease := k.lease != nil && k.lease.Alive(d.Name)
		if renewsLease { // the witness answers that node, which ends the vote there
			k.debts.Clear(d.Name, k.agreement.OnDisk().Members.List, k.starts[d.Name])
		}
	}
	step := k.debts.Advance(now, k.quietUntil)
	switch step {
	case stopvote.KeepWaiting:
	case stopvote.BeginQuiet:
		k.quietUntil = later(k.quietUntil, now.Add(stopvote.QuietWaits*k.slowestWait()))
	case stopvote.EraseVote:
		k.storeVote(StoreLeft{})
	}
}

// slowestWait returns the longest Wait of any node, by the witness's records and by the reports.
func (k *Keeper) slowestWait() time.Duration {
	longest := k.set.Timing.Wait
	if k.lease != nil {
		longest = k.lease.LongestWait()
	}
	for _, o := range k.others {
		longest = max(longest, o.wait)
	}
	return longest
}

// restoreVotes continues the wait for the vote that the previous run has left.
func (k *Keeper) restoreVotes(kept Restored) {
	owed := make([]stopvote.Debt, len(kept.Owed))
	for i, d := range kept.Owed {
		owed[i] = stopvote.Debt(d)
	}
	// A parting vote goes to one node. Anything else counts as a lasting vote, whose wait is the stricter one.
	partingOnly := kept.Parting.For > 0 && len(owed) == 1
	switch {
	case kept.Left && partingOnly:
		k.ownVote = stopvote.StoredVote(stopvote.Given{PartingVote: kept.Parting, To: owed[0]})
	case kept.Left:
		k.oweAll(owed)
	case k.diskLostVotes && k.Voting(): // no witness's records tell a first start from a lost disk, as they do in checkDisk
		k.ownVote = stopvote.UnknownVote()
	}
}

// oweAll notes that all other nodes, and the given ones, may count a lasting vote of this node.
func (k *Keeper) oweAll(earlier []stopvote.Debt) {
	k.debts = stopvote.Owing(k.allDebts(earlier))
	k.forgetOwnVote() // whatever ends this wait has ended a parting vote, too
}

// allDebts returns the earlier debts, the node that has a parting vote of this one, and all other nodes.
func (k *Keeper) allDebts(earlier []stopvote.Debt) []stopvote.Debt {
	if k.ownVote.Out() {
		earlier = append(slices.Clone(earlier), k.ownVote.Earlier().To)
	}
	return stopvote.Merge(earlier, k.otherNodes())
}

// otherNodes returns the other nodes that are members now, each with its run at the witness.
func (k *Keeper) otherNodes() (nodes []stopvote.Debt) {
	members, _ := k.agreement.Members()
	for _, name := range k.nodes {
		m, _ := members.Member(name)
		nodes = append(nodes, stopvote.Debt{Member: m, Start: k.starts[name]})
	}
	return nodes
}

// storeLastingVote writes to disk that this node has left a lasting vote, and who may count it.
func (k *Keeper) storeLastingVote(owed []stopvote.Debt) {
	store := StoreLeft{Left: true}
	for _, d := range owed {
		store.Owed = append(store.Owed, Debt(d))
	}
	k.storeVote(store)
}

// storeVote emits each StoreLeft, so that the shutdown knows how many are under way.
func (k *Keeper) storeVote(s StoreLeft) {
	k.shutdown.BeginWrite()
	k.emit(s)
}

// checkDisk assumes a lasting vote if the witness shows that the disk lacks what a previous run has stored.
func (k *Keeper) checkDisk(o witness.Observation) {
	own := o.Nodes[k.set.Name].Record
	loss := k.disk.Observe(own.Incarnation, own.Beat, k.debts.VoteOut())
	if loss == stopvote.NoLoss {
		return
	}
	k.oweAll(nil)
	for name, other := range k.others {
		if other.met {
			k.clearDebt(name)
		}
	}
	k.storeLastingVote(k.debts.Owed())
	text := "the state directory of this node is new, but the witness has records from an earlier run of this node"
	if loss == stopvote.Restored {
		text = "the state directory of this node was restored from an older copy: the witness has newer records of the node"
	}
	k.tell(true, "", text, "another node may still rely on an earlier vote of this node, "+
		"so this node takes no VIP until it has reached all other nodes")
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
