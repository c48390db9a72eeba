package stopvote

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// Suppose that the witness is unreachable and node B shuts down. B leaves a "lasting vote", so that node A can keep its claims. The vote
// has no time limit, and is valid until the witness answers again. When B comes back, A may not know that yet and may still rely on the
// vote. If B took a claim then, there would be two holders.
//
// So B keeps a "debt" to each node that may still rely on its vote. When the last debt is cleared, B waits out a quiet time in which the
// permissions based on the vote expire. Only then may B take a claim.
//
// A run is one start of a daemon, and is identified by a number, its incarnation.

// Debt names a node that may still rely on this node's lasting vote.
type Debt struct {
	arbiter.Member
	// Start is the node's newest known incarnation; 0 means not known. If the node was removed from the members, another machine may
	// use its name now.
	Start uint64
}

// QuietWaits is the length of the quiet time, in waits. A wait is the time after which an unrenewed permission has certainly expired, by
// the slowest timing of all nodes.
//
// The first wait is needed because the other nodes still count the vote for that long after the witness has answered them. The second lets
// the last permission based on the vote expire. The third allows for clocks that run at different rates.
const QuietWaits = 3

// Debts keeps a restarted node from taking a claim while another node may still hold one by the lasting vote that it left.
type Debts struct {
	voteOut bool   // the disk has a lasting vote of an earlier run
	owed    []Debt // the nodes that may not know yet that this node is back
	quiet   bool   // all of them know, and the quiet time has begun
}

// Owing returns the Debts of a node whose lasting vote these nodes may count.
func Owing(nodes []Debt) Debts { return Debts{voteOut: true, owed: nodes} }

// Merge returns the earlier debts, plus a debt for each present node that is not among them. An earlier debt stays even if its node was
// removed from the members, because that node may not know of its removal and may go on holding.
func Merge(earlier, present []Debt) []Debt {
	all := slices.Clone(earlier)
	for _, node := range present {
		sameMachine := func(d Debt) bool { return d.Member == node.Member }
		if !slices.ContainsFunc(all, sameMachine) {
			all = append(all, node)
		}
	}
	return all
}

// VoteOut reports whether a permission may still rest on the vote.
func (d *Debts) VoteOut() bool { return d.voteOut }

// Owed returns the nodes that may not know yet that this node is back.
func (d *Debts) Owed() []Debt { return slices.Clone(d.owed) }

// Any reports whether some node may not know yet that this node is back.
func (d *Debts) Any() bool { return len(d.owed) > 0 }

// Owes reports whether there is a debt to a node of this name.
func (d *Debts) Owes(name string) bool {
	return slices.ContainsFunc(d.owed, func(debt Debt) bool { return debt.Name == name })
}

// Clear ends the debt to the named node. Call it when that node stops relying on the vote, which shows in one of two ways. If the node has
// answered this node since the restart, pass 0 as renewing. If it is renewing its lease at the witness, pass its incarnation.
func (d *Debts) Clear(name string, members []arbiter.Member, renewing uint64) {
	d.owed = slices.DeleteFunc(d.owed, func(debt Debt) bool {
		// The name is not enough: a replacement machine may have it, while the removed machine still holds claims by the vote. So the
		// debt's node must still be a member at the same address, or be the very run that is renewing.
		stillMember := slices.Contains(members, debt.Member)
		sameRun := debt.Start != 0 && debt.Start == renewing
		return debt.Name == name && (stillMember || sameRun)
	})
}

// ClearAll ends all debts, because an operator confirms that their nodes are off.
func (d *Debts) ClearAll() { d.owed = nil }

// SkipQuiet lets the vote end without a quiet time, for a forced takeover.
func (d *Debts) SkipQuiet() { d.quiet = true }

// Step is what a node has to do next while its lasting vote is still on disk.
type Step uint8

// The steps.
const (
	KeepWaiting Step = iota
	BeginQuiet       // take nothing for QuietWaits from now
	EraseVote        // remove the vote from the disk
)

// Advance returns the next step towards withdrawing the lasting vote. quietUntil is the end of the quiet time, once that has begun.
func (d *Debts) Advance(now, quietUntil time.Time) Step {
	switch {
	case d.Any(): // that node may go on renewing by the vote, so no time is long enough
		return KeepWaiting
	case !d.quiet:
		d.quiet = true
		return BeginQuiet
	case now.Before(quietUntil): // the vote stays on disk, or a restart would cut the quiet time short
		return KeepWaiting
	}
	*d = Debts{}
	return EraseVote
}
