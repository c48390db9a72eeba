package readiness

import (
	"cmp"
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
)

// This file answers "what if the holder failed now?" from a ranking, for the status and for checks before a stop or a reload. The ranking
// lists the nodes for one claim, the best first.
//
// A node is "barred" if it would not take the claim at all, as in standby mode. It is "blocked" if it would accept a handover, but could
// not take over from a dead holder, for example because it would get no permission. A barred node is a "last resort" if its bar ends once
// no other node would take the claim.

// Failover predicts the result of losing the holder.
type Failover struct {
	Taker Node   // its Name is empty if nobody would take the claim
	Why   string // why clients would not be served; empty if they would
	Led   bool   // another program chooses the leader, so the ranking cannot tell
}

// Without returns a new ranking of all nodes except the named one.
func (r Ranking) Without(name string) Ranking {
	return Rank(slices.DeleteFunc(slices.Clone(r.Nodes), func(n Node) bool { return n.Name == name }))
}

// Failover predicts what would happen if the holder lost power. Remove the holder from the ranking first, with [Ranking.Without].
func (r Ranking) Failover() Failover {
	// taker is the best node that would really take over. next is the best node of all, and is used to explain why there is no taker.
	next := r.first(func(Node) bool { return true })
	taker := r.first(Node.TakesOver)
	lacksPermission := next.Takes() && next.Blocked.Code == arbiter.ReasonPermission
	switch {
	case taker.Name != "" && taker.Serves():
		return Failover{Taker: taker}
	case taker.Name != "":
		return Failover{Taker: taker, Why: quote.Reason(taker.Name, taker.Obstacle())}
	case slices.ContainsFunc(r.Nodes, Node.Follows): // another program, such as Patroni, chooses the leader
		return Failover{Led: true}
	case next.Name == "":
		return Failover{Why: "there is no other node"}
	case next.Unreachable:
		return Failover{Why: next.Name + " is unreachable"}
	case lacksPermission: // the reason names what is missing, which may be the witness
		return Failover{Why: next.Blocked.Text}
	}
	return Failover{Why: quote.Reason(next.Name, cmp.Or(next.Barred.Text, next.Blocked.Text, "it holds the VIP too"))}
}

// TakesOver reports whether the node would take the claim if the holder were lost and no better node took it.
func (n Node) TakesOver() bool { return (n.Takes() || n.LastResort) && n.Blocked.Code == "" }

// OnlyHope reports whether the holder does not serve in full, and the named backup is the only node that would.
func (r Ranking) OnlyHope(backup string) bool {
	another := r.first(func(n Node) bool { return n.Name != backup && n.healthy() })
	return r.Holder().Level != Ready && r.Of(backup).healthy() && another.Name == ""
}
