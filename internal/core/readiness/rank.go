package readiness

import (
	"cmp"
	"slices"
)

// Ranking has the nodes of a claim, the best first. Those that are barred come last.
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

// Rank orders the nodes, in place.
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
	return cmp.Or(cmp.Compare(r.class(b), r.class(a)), cmp.Compare(a.damage(), b.damage()))
}

// byPriority breaks a tie as the voters do.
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

// class returns the level by which a node is ranked. Within a class the priority decides.
//
// Nobody can tell whether a missing route is worse than a failing check. So an impairment counts only while some node has neither.
// That depends on all nodes, and not on a pair of them: otherwise three nodes could each be better than the next.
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

// Of returns a node by its name.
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

// Ahead returns how many nodes would take a claim without a holder before the named one. What blocked them beside a holder is out of date.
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

// MayPreempt reports whether a higher priority may move the claim from the holder to the taker. The taker asks only then, and the
// holder agrees only then.
func (r Ranking) MayPreempt(taker, holder Node) bool {
	if holder.Lowered() && !taker.Lowered() {
		taker = taker.Beside(holder.Checks)
	}
	if taker.Level == Broken { // the move would interrupt the service, and could not improve it
		return false
	}
	if taker.Level == Unproven { // it could never show that it is repaired. Package damping limits the attempts
		return true
	}
	// A taker of a worse class would hand the claim straight back.
	return r.class(taker) >= r.class(holder)
}

// Relief returns the node to which the holder offers the claim unasked, except for the named ones; its Name is empty if the holder
// keeps it.
//
// That node is of a better class, apart from the health checks that are down on both. So MayPreempt keeps the claim from coming back.
func (r Ranking) Relief(holder Node, except ...string) Node {
	return r.first(func(n Node) bool {
		n = n.Beside(holder.Checks)
		own := holder.Beside(n.Checks)
		// An older release would hand the claim back for its own impairment, or may have the same one without saying so.
		unsure := n.Untold || (n.Older && n.Level <= Impaired)
		// A fault that all nodes share shows on one of them first.
		unsure = unsure || n.Has(HealthDoubted)
		pair := Ranking{anyHealthy: r.anyHealthy || n.healthy()}
		better := pair.class(n) > pair.class(own) && !unsure
		return own.Unfit().Code != "" && n.Takes() && better && !slices.Contains(except, n.Name)
	})
}

// Offer is the best that the other nodes offer.
type Offer uint8

// The offers, the worst first.
const (
	Nobody  Offer = iota // no other node has the claim or would take it
	Failing              // one has it, and does not serve either
	Serving              // one serves, or would
)

// Offer returns the best that the nodes offer to another one that has failed. holds says that this other node has the claim.
func (r Ranking) Offer(holds bool) Offer {
	if r.Holder().Has(CheckFails) {
		return Failing // only a higher priority relieves it, which a willing backup may lack
	}
	best := Nobody
	for _, n := range r.Nodes {
		// Two backups that have both failed must not stay out for each other.
		failedToo := n.Level == Unproven && !holds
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
