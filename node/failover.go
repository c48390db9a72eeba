package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/shellword"
	"github.com/solovip/solovip/status"
)

// These are the two answers that the forecasts are summed up to: would a failover work, and may this host be stopped.

// rehearsalOf returns a node's rehearsal, and how old it is in milliseconds; -1: the node makes none.
func (f forecast) rehearsalOf(name string) (r arbiter.Rehearsal, ageMS int64) {
	if p := f.n.peers.by[name]; p == nil {
		r, _ = f.n.rehearsed(f.now)
		ageMS = f.now.UnixMilli() - r.At
	} else {
		r = p.report.Rehearsal
		ageMS = max(0, p.report.Clock-r.At) + status.Age(f.now, p.seen)
	}
	if r.At == 0 {
		return r, -1
	}
	return r, ageMS
}

// failedCheck returns the worst check with a weight that fails on a node, if one lowers its priority for the claim.
// Its level is OK if the weight is positive, because such a check may pass on one node by design.
func (f forecast) failedCheck(name string) (check health.Problem, fails bool) {
	r := &f.n.reports.last
	if p := f.n.peers.by[name]; p != nil {
		r = &p.report
	}
	if c, _ := r.Claim(f.cfg.Name); !c.Lowered {
		return check, false
	}
	if i := slices.IndexFunc(r.Problems, func(p health.Problem) bool { return p.Kind == health.Check }); i >= 0 {
		return r.Problems[i], true
	}
	return health.Problem{Level: health.OK, Text: "a check fails"}, true // a report has only the worst problems
}

// failover says what would follow if the holder lost power now; nil: another program chooses the leader.
func (f forecast) failover(next []status.Candidate) *status.Failover {
	is, holder := &status.Failover{Claim: f.cfg.Name, InMS: -1, CheckedMS: -1}, cmp.Or(f.holder.name, f.giver)
	taker, o := f.taker(next, []string{holder})
	switch {
	case holder == "":
		is.Why = "no holder of " + f.cfg.Name + " is known"
	case taker == "" && slices.ContainsFunc(next, func(c status.Candidate) bool { return c.Follower }):
		return nil
	case len(next) == 0:
		is.Why = "there is no other node"
	case taker == "" && next[0].BlockedCode == arbiter.ReasonPermission: // that names the node, if it is about it
		is.Why = next[0].Blocked
	case taker == "" && f.unreachable(next[0].Name):
		is.Why = next[0].Name + " is unreachable"
	case taker == "":
		is.Why = about(next[0].Name, next[0].Refusal())
	default:
		r, age := f.rehearsalOf(taker)
		is.Node, is.CheckedMS, is.Unchecked = taker, age, r.Unchecked
		if check, fails := f.failedCheck(taker); fails && check.Level != health.OK {
			r.Failed = cmp.Or(r.Failed, check.Text)
		}
		if is.Ready = r.Failed == ""; !is.Ready {
			is.Why = about(taker, r.Failed)
		} else if !o.shoots {
			is.InMS = (o.After.Latest + f.guardsWait()).Milliseconds()
		}
	}
	return is
}

// unreachable reports whether name is a peer that is not heard, and has not said that it stops.
func (f forecast) unreachable(name string) bool {
	p := f.n.peers.by[name]
	return p != nil && !p.report.Leaving && !p.heard(f.now, f.n.keeper.Fresh())
}

// handoverFails says why this node could not leave the claim to another one for good; empty: it could, or does not have it.
func (f forecast) handoverFails(next []status.Candidate, failover *status.Failover) string {
	switch {
	case f.is(Idle) && f.holder.name != "":
		return ""
	case !f.is(Held):
		return "no node is known to serve " + f.cfg.Name
	case len(f.n.peers.nodes) == 0:
		return "this node holds " + f.cfg.Name + ", and knows of no backup"
	case failover == nil:
		return "this node holds " + f.cfg.Name + ": let the program that chooses the leader move it first"
	case failover.Ready && f.n.keeper.WarmsUp(f.now, failover.Node):
		return "the witness or " + failover.Node + " has just started, so a handover would take seconds"
	case failover.Ready:
		if check, fails := f.failedCheck(failover.Node); fails {
			return about(failover.Node, check.Text) + ". If that is normal on a backup, move the VIP first: solovip handover " + shellword.Quote(f.cfg.Name)
		}
		return ""
	case !f.n.keeper.Needed() && failover.Node == "" && slices.ContainsFunc(next, func(c status.Candidate) bool { return c.Barred == "" }):
		return ""
	}
	return "no other node would serve " + f.cfg.Name + ", because " + failover.Why
}

// needed returns the members without which this node would have to let go of what it holds.
func (n *Node) needed(now time.Time) (members []string) {
	i := slices.IndexFunc(n.inOrder(), func(c *claim) bool { return c.is(Held) })
	if i < 0 || !n.keeper.Needed() {
		return nil
	}
	f := n.inOrder()[i].at(now).forecast()
	return slices.DeleteFunc(slices.Concat(n.peers.nodes, n.peers.witnesses), func(name string) bool { return f.after(n.cfg.Name, true, name).blocked.Code == "" })
}
