package stopvote

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// A node that shuts down while the witness is unreachable leaves a lasting vote, by which the other nodes can keep holding. When the
// node comes back, they may not know that yet. If it took a claim then, there would be two holders. So it keeps a debt to each node
// until that node is known to have stopped counting the vote, and then waits out a quiet time.
//
// A lasting vote has no time limit, and is valid until the witness answers again. A claim is a group of VIPs and services that move
// together. A run is one start of a daemon, and is identified by a number, its incarnation. A "wait" is the time after which an unrenewed
// permission has certainly expired.

// Debt is a node that may count a vote which this node has left.
type Debt struct {
	arbiter.Member
	// Start is the node's newest known incarnation; 0 means not known. If the node was removed from the members, another machine may
	// use its name now.
	Start uint64
}

// QuietWaits is how many waits, by the slowest timing of all nodes, a node takes nothing after its last debt is cleared. The others
// count its vote for one wait after the witness has answered them, and a permission by that vote ends within a second one. The third
// is for clocks that run at different rates.
const QuietWaits = 3

// Debts keeps a node that is back from taking anything while another one may hold by its lasting vote.
type Debts struct {
	voteOut bool   // the disk has a lasting vote of an earlier run
	owed    []Debt // the nodes that may not know yet that this node is back
	quiet   bool   // all of them know, and the quiet time has begun
}

// Owing returns the Debts of a node whose lasting vote these nodes may count.
func Owing(nodes []Debt) Debts { return Debts{voteOut: true, owed: nodes} }

// Merge returns the earlier debts, and those of the present nodes that they lack. An earlier debt stays even if its node was removed
// from the members: that node may not know, and go on holding.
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

// Any reports whether there is such a node.
func (d *Debts) Any() bool { return len(d.owed) > 0 }

// Owes reports whether one of them has this name.
func (d *Debts) Owes(name string) bool {
	return slices.ContainsFunc(d.owed, func(debt Debt) bool { return debt.Name == name })
}

// Clear ends the debt to a node that stops counting the vote: it has answered this run, or it renews at the witness. In the second
// case renewing is its incarnation there, and otherwise 0.
func (d *Debts) Clear(name string, members []arbiter.Member, renewing uint64) {
	d.owed = slices.DeleteFunc(d.owed, func(debt Debt) bool {
		// The name is not enough. A new machine may have it, while the removed one still holds by the vote.
		stillMember := slices.Contains(members, debt.Member)
		sameRun := debt.Start != 0 && debt.Start == renewing
		return debt.Name == name && (stillMember || sameRun)
	})
}

// ClearAll ends all debts, because an operator confirms that their nodes are off.
func (d *Debts) ClearAll() { d.owed = nil }

// SkipQuiet lets the vote end without a quiet time, for a forced takeover.
func (d *Debts) SkipQuiet() { d.quiet = true }

// Step is what a node with a vote out has to do next.
type Step uint8

// The steps.
const (
	KeepWaiting Step = iota
	BeginQuiet       // take nothing for QuietWaits from now
	EraseVote        // remove the vote from the disk
)

// Advance moves a vote that is out towards its end. quietUntil is the end of the quiet time, once that has begun.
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
