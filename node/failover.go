package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// This file condenses the forecasts of forecast.go into two answers for the operator. Would a failover of a claim work now? And can this
// host be stopped without an outage?
//
// A forecast is built on the present state of a claim. f.after(node, holds, lost) simulates what a node would decide if the member lost
// failed now, and holds says whether that node has the claim already. f.giver is a former holder that has removed the VIPs, and is still
// stopping its services.
//
// In the ranking of the nodes, a node is "barred" if it would not take the claim at all. It is "blocked" if it would accept a handover, but
// could not take over from a dead holder, for example because it would get no permission.

// rehearsalOf returns the result of a node's periodic takeover tests (see rehearsal.go), and its age in milliseconds. The age is -1 if
// the node runs no such tests.
func (f forecast) rehearsalOf(name string) (r arbiter.Rehearsal, ageMS int64) {
	// A name that is not among the peers is this node's own. A peer's times are on its own clock, so only their difference is used.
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

// failover predicts what would happen if the holder lost power now. next ranks the other nodes. It returns nil if another program, such
// as Patroni, chooses the leader, because solovip cannot predict that choice.
func (f forecast) failover(next readiness.Ranking) *status.Failover {
	is := &status.Failover{Claim: f.cfg.Name, InMS: -1, CheckedMS: -1}
	holder := cmp.Or(f.holder.name, f.giver)
	if holder == "" {
		is.Why = wording.NoHolderOf(f.cfg.Name).String()
		return is
	}
	outlook := next.Failover()
	// Led says that another program chooses the leader. Otherwise Why is empty if the taker would serve the clients.
	if outlook.Led {
		return nil
	}
	is.Node = outlook.Taker.Name
	is.Why = outlook.Why
	is.Ready = outlook.Why == ""
	if is.Node == "" {
		return is
	}
	rehearsal, age := f.rehearsalOf(is.Node)
	is.CheckedMS = age
	is.Unchecked = rehearsal.Unchecked
	if o := f.after(is.Node, false, holder); is.Ready && !o.shoots { // nobody knows how long it takes to power off ("shoot") the old holder
		is.InMS = o.serves.Milliseconds()
	}
	return is
}

// stopCosts explains why a clean stop of this node would be unsafe for the claim's clients. It returns the zero Phrase if the stop is
// fine. Even a backup may be needed, if the holder is unhealthy and no other node could serve.
func (f forecast) stopCosts(next readiness.Ranking) wording.Phrase {
	if f.is(Idle) && f.holder.name != "" {
		// OnlyHope says that the holder has a problem, and that this backup is the only fully healthy node.
		if all := f.ranking(); all.OnlyHope(f.n.cfg.Name) {
			holder := all.Holder()
			return wording.OnlyThisNodeServes(f.cfg.Name, quote.Reason(holder.Name, holder.Worst().String()))
		}
		return wording.Phrase{}
	}
	unserved := func(why string) wording.Phrase { return wording.NoOtherWouldServe(f.cfg.Name, why) }
	to := next.Successor()
	failover := next.Failover()
	switch {
	case !f.is(Held):
		return wording.NobodyServes(f.cfg.Name)
	case len(f.n.peers.nodes) == 0:
		return wording.NoBackupKnown(f.cfg.Name)
	// Another program, such as Patroni, chooses the leader, and the other nodes take nothing until that program has moved it.
	case failover.Led:
		return wording.MoveLeaderFirst(f.cfg.Name)
	case to.Name == "":
		return unserved(cmp.Or(failover.Why, quote.Reason(failover.Taker.Name, failover.Taker.Barred.Text)))
	case to.Blocked.Code != "" && f.n.keeper.Needed(): // the successor would get the claim by the handover, but could not renew it
		return unserved(cmp.Or(failover.Why, to.Blocked.Text))
	case !to.Serves():
		return unserved(quote.Reason(to.Name, to.Obstacle()))
	case f.n.keeper.WarmsUp(f.now, to.Name): // a voter that has just started gives no permission for a few seconds
		return wording.HandoverWouldBeSlow(to.Name)
	// The successor has a problem that may be harmless. That is good enough for a failover, but not for a planned stop.
	case to.Level == readiness.Doubtful:
		return wording.BackupDoubtful(quote.Reason(to.Name, to.Worst().String()), shellword.Quote(f.cfg.Name))
	}
	// The same goes for a successor whose port loses packets, unless this holder is no better.
	worse := readiness.Worsened(f.n.lastReportOf(to.Name))
	if worse != "" && f.judgeSelf().IsSound() && !f.n.portLoss.Doubted {
		return wording.BackupWorse(quote.Reason(to.Name, worse), shellword.Quote(f.cfg.Name))
	}
	return wording.Phrase{}
}

// needed returns the members whose loss would force this node to release what it holds. All claims have the same voters, so it is enough to
// simulate each loss for one held claim.
func (n *Node) needed(now time.Time) (members []string) {
	i := slices.IndexFunc(n.inOrder(), func(c *claim) bool { return c.is(Held) })
	// Only the modes lease and quorum need permission (Needed). In the others, a holder depends on no other member.
	if i < 0 || !n.keeper.Needed() {
		return nil
	}
	f := n.inOrder()[i].at(now).forecast()
	dispensable := func(name string) bool { return f.after(n.cfg.Name, true, name).blocked.Code == "" }
	return slices.DeleteFunc(slices.Concat(n.peers.nodes, n.peers.witnesses), dispensable)
}
