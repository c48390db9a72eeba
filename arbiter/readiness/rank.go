package readiness

import (
	"cmp"
	"slices"
)

// This file orders the nodes for one claim, and derives from that order whether the claim should move. Handing over and taking back use the
// same comparison, so that two nodes cannot pass a claim back and forth.
//
// Each node has a level, which comes from its worst problem (finding). From worst to best, the levels are:
//
//   - Broken: the node would serve nobody.
//   - Impaired: it might serve only some clients.
//   - Unproven: it failed when it last held the claim.
//   - Weak and Doubtful: it has a problem, such as a failing tracker, that is left to the VRRP priority.
//   - Ready: it has no finding.
//
// Apart from its level, a node is "barred" if it would not take the claim at all, and "blocked" if it could not take over from a dead
// holder.

// Ranking lists the nodes for one claim, the best first. Nodes that would not take the claim come last.
type Ranking struct {
	Nodes      []Node
	anyHealthy bool // some node serves in full, or would
}

// RankMembers judges the members for a claim, and ranks them. It leaves out witnesses, which hold nothing.
func RankMembers(members []Member, claim string) Ranking {
	var nodes []Node
	for _, m := range members {
		if !m.Report.Witness {
			nodes = append(nodes, Judge(m, claim))
		}
	}
	return Rank(nodes)
}

// Rank sorts the nodes in place and returns them as a Ranking. It compares, in this order: whether a node is barred, its health, whether
// it could take over from a lost holder, and its priority.
func Rank(nodes []Node) Ranking {
	r := Ranking{Nodes: nodes}
	r.anyHealthy = slices.ContainsFunc(nodes, Node.healthy)
	slices.SortFunc(nodes, func(a, b Node) int {
		return cmp.Or(
			falseFirst(a.Barred.Code != "", b.Barred.Code != ""),
			r.byClass(a, b),
			falseFirst(a.Blocked.Code != "", b.Blocked.Code != ""),
			byPriority(a, b),
		)
	})
	return r
}

func (r Ranking) byClass(a, b Node) int {
	// damage is 0 unless a node is Broken. Among broken nodes, the one with fewer failing health checks goes first.
	return cmp.Or(cmp.Compare(r.class(b), r.class(a)), cmp.Compare(a.damage(), b.damage()))
}

// byPriority puts the higher priority first, and among equals the greater name, which is how the voters break a tie too.
func byPriority(a, b Node) int {
	return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(b.Name, a.Name))
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// class returns the level by which a node is ranked. Within a class, the priority decides. Weak and Doubtful nodes are in the class Ready,
// so that the weights in a keepalived configuration keep their meaning.
//
// A Broken node is always in the lowest class. An Impaired or Unproven node is in a class below Ready only while some node is fully
// healthy. If every node has a problem, such as a missing route on one and a failing weighted check on another, solovip cannot tell which
// problem is worse, and leaves the choice to the priority.
//
// The search for a healthy node covers all nodes, not just the two being compared. Otherwise the order would not be transitive, and the
// claim could circle between three nodes that are each better than the last.
func (r Ranking) class(n Node) Level {
	demoted := n.Level == Broken || (n.Level < Weak && r.anyHealthy)
	if demoted {
		return n.Level
	}
	return Ready
}

// first returns the best node of some kind; its Name is empty if there is none.
func (r Ranking) first(match func(Node) bool) Node {
	i := slices.IndexFunc(r.Nodes, match)
	if i >= 0 {
		return r.Nodes[i]
	}
	return Node{Level: Ready}
}

// Of returns the named node. If there is none, the Name of the result is empty.
func (r Ranking) Of(name string) Node { return r.first(func(n Node) bool { return n.Name == name }) }

// Holder returns the node that says that it holds the claim; its Name is empty if there is none.
func (r Ranking) Holder() Node { return r.first(func(n Node) bool { return n.Holds }) }

// Successor returns the best node that would take the claim, except for the named ones; its Name is empty if there is none.
func (r Ranking) Successor(except ...string) Node {
	return r.first(func(n Node) bool { return n.Takes() && !slices.Contains(except, n.Name) })
}

// AnyWilling reports whether any node has the claim or would take it, however well it would serve.
func (r Ranking) AnyWilling() bool {
	return slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.Holds || n.Willing })
}

// Ahead returns how many nodes would take a vacant claim before the named one. It ignores Node.Blocked, which the nodes computed while
// there was still a holder.
func (r Ranking) Ahead(name string) (count int) {
	self := r.Of(name)
	for _, n := range r.Nodes {
		outranks := cmp.Or(r.byClass(n, self), byPriority(n, self)) < 0
		if n.Takes() && outranks {
			count++
		}
	}
	return count
}

// MayPreempt reports whether the taker is healthy enough to get the claim from the holder on account of its higher priority. Both sides
// apply it: the taker before it asks, and the holder before it agrees.
func (r Ranking) MayPreempt(taker, holder Node) bool {
	// Suppose that the same health check fails on both nodes, which makes both Broken, and that a failing tracker has also lowered the
	// priority of the holder alone. The taker is then the better node. Beside removes the shared failure from the taker's findings, so that
	// this failure does not prevent the move.
	if holder.Lowered() && !taker.Lowered() {
		taker = taker.Beside(holder.Checks)
	}
	if taker.Level == Broken { // the move would interrupt the service, and could not improve it
		return false
	}
	if taker.Level == Unproven { // only holding the claim can show that it is repaired; package damping limits the attempts
		return true
	}
	// A taker of a worse class would hand the claim straight back.
	return r.class(taker) >= r.class(holder)
}

// Relief returns the node to which an unfit holder should hand the claim, skipping the names in except. The Name of the result is empty
// if the holder should keep the claim.
//
// The node has to be of a better class, ignoring health checks that are down on both. [Ranking.MayPreempt] then keeps the old holder
// from taking the claim straight back.
func (r Ranking) Relief(holder Node, except ...string) Node {
	return r.first(func(n Node) bool {
		// Beside returns a node without its failing health checks, if all of them are down on the other node too.
		n = n.Beside(holder.Checks)
		own := holder.Beside(n.Checks)
		// A node whose check has just begun to fail is skipped. It may have the holder's fault, which merely showed there first.
		unsure := n.Has(HealthDoubted)
		// class demotes an impaired node only if some node is healthy, and n may count as healthy now that the shared failures are ignored.
		// For example, one check is down on all nodes, and the holder also lacks a route. The claim should then move to n.
		pair := Ranking{anyHealthy: r.anyHealthy || n.healthy()}
		better := pair.class(n) > pair.class(own) && !unsure
		// Unfit returns a finding for which a holder hands over. If none is left once the shared failures are ignored, a move would not
		// help. Takes says that the other node would accept the claim.
		return own.Unfit().Code != "" && n.Takes() && better && !slices.Contains(except, n.Name)
	})
}

// Offer says how well the other nodes could serve a claim, from the view of a node that has failed.
type Offer uint8

// The offers, the worst first.
const (
	Nobody  Offer = iota // no other node has the claim or would take it
	Failing              // one has it, and does not serve either
	Serving              // one serves, or would
)

// Offer returns the best service that the ranked nodes can give. A node that has failed with the claim calls it on a ranking of its peers.
// The better their offer, the longer that node waits before it takes the claim again. holds says that the calling node has the claim.
func (r Ranking) Offer(holds bool) Offer {
	// A holder whose tracked script or process fails (CheckFails) does not hand over by itself, and yields only to a higher priority. A
	// healthy backup may have a lower priority, and would then never take over. So the offer is Failing even if there is such a backup.
	if r.Holder().Has(CheckFails) {
		return Failing
	}
	best := Nobody
	for _, n := range r.Nodes {
		// An Unproven peer has failed too, but may have been repaired since, so a failing holder counts on it. A backup does not, or two
		// backups that have both failed would each leave the claim to the other.
		failedToo := n.Level == Unproven && !holds
		// A holder needs relief if it serves nobody (Outage), or has a problem for which it would hand over (Unfit).
		needsRelief := n.Holds && (n.Outage().Code != "" || n.Unfit().Code != "")
		wouldServe := n.Willing && n.Level != Broken && !failedToo && !needsRelief
		switch {
		case wouldServe:
			return Serving
		case n.Holds:
			best = Failing
		}
	}
	return best
}
