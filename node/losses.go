package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// This file fills in the "what if" part of the status for a claim. It simulates the loss of each member in turn with forecast.after, and
// picks the phrase that describes the result. No decision depends on it.
//
// The holder is the node that has the claim. During a handover, the giver is the node that has removed the VIPs and is still stopping its
// services.

// candidateOf converts a possible next holder to the form that the status shows. A Barred node would not take the claim at all. A Blocked
// node would accept a handover, but could not take over from a lost holder, which is shown only if the node is not barred anyway.
func candidateOf(n readiness.Node) status.Candidate {
	c := status.Candidate{Name: n.Name, Priority: n.Priority, Barred: n.Barred.Text, Follower: n.Follows(), Finding: n.Obstacle()}
	blocked := n.Blocked
	// A node with a problem that would keep it from serving clients is shown as blocked too, even if it could take the claim.
	if !n.Serves() {
		blocked = cmp.Or(blocked, arbiter.Because(arbiter.ReasonRehearsal, c.Finding))
	}
	if n.Barred.Code == "" {
		c.Blocked = blocked.Text
		c.BlockedCode = blocked.Code
	}
	return c
}

// show fills in what would happen if the witness, the peers or any single member were lost. next ranks the possible next holders.
func (f forecast) show(c *status.Claim, next readiness.Ranking) {
	n := f.n
	// third lists the voters that are not nodes: the witnesses in the mesh, and external stores such as etcd or a bucket.
	third := slices.Clone(f.n.peers.witnesses)
	for _, source := range n.keeper.States(f.now) {
		// A store that runs on a member of the mesh is already in the list under that member's name.
		if !source.Member {
			third = append(third, source.Name)
		}
	}
	switch {
	case len(third) == 0:
		c.WitnessLost = wording.NoWitnessToLose.String()
	// present is the evidence before any loss, and Holding says that this node has the claim.
	case f.present.Holding:
		c.WitnessLost = f.ofThisNode(third).String()
	default:
		_, follows := f.ofCluster(next, third...)
		c.WitnessLost = follows.String()
	}
	c.PeersLost = f.ofThisNode(n.peers.nodes).String()
	if len(n.peers.by) == 0 {
		return
	}
	c.LettingGo = f.giver
	for _, candidate := range next.Nodes {
		shown := candidateOf(candidate)
		if candidate.Name == n.cfg.Name {
			shown.Waits = f.whyFailbackWaits().String()
		}
		c.Next = append(c.Next, shown)
	}
	nodes := append([]string{n.cfg.Name}, n.peers.nodes...)
	slices.Sort(nodes)
	for _, name := range slices.Concat(nodes, third) {
		holder, follows := f.ofCluster(next, name)
		c.IfLost = append(c.IfLost, status.Loss{Member: name, Holder: holder, Follows: follows.String()})
	}
}

// ofThisNode says what this node would do if it could no longer reach the members and external stores in lost.
//
// Like the functions below, it gets an outcome from f.after(node, holds, lost...), where holds says whether that node has the claim before
// the loss. The outcome's field blocked says why the node would not hold the claim afterwards. Its field shoots says that the node would
// first have a fence agent power the old holder off.
func (f forecast) ofThisNode(lost []string) wording.Phrase {
	self := wording.ThisNode.String()
	o := f.after(f.n.cfg.Name, f.present.Holding, lost...)
	mode := f.n.cfg.Mode
	switch {
	case !f.present.Holding && o.blocked.Code != "":
		return wording.WouldNotTake(self, o.blocked.Text)
	// Permits is true in the modes in which a node needs permission to hold. Without permissions or a fence agent, nothing ensures that an
	// unreachable holder has really let go.
	case !f.present.Holding && !o.shoots && !mode.Permits():
		return wording.EvenFromLiveHolder(f.takes(self, o))
	case !f.present.Holding && mode.Permits():
		return wording.UnlessStillPermitted(f.takes(self, o))
	case !f.present.Holding:
		return f.takes(self, o)
	case o.blocked.Code != "" || mode.Permits():
		return f.keeps(self, o)
	// This is mode veto, in which a node only asks its peers and the link whether the claim has a holder.
	case mode.ByEvidence():
		return wording.PeerIsolationDecides(f.keeps(self, o))
	}
	return wording.PeerTakesItToo(f.keeps(self, o))
}

// ofCluster returns who would hold the claim if the members and external stores in lost failed now, and says so in words. There are three
// main cases: the holder is among the lost, the holder survives but is handing the claim over, or the holder survives and wants to keep it.
func (f forecast) ofCluster(next readiness.Ranking, lost ...string) (holder string, follows wording.Phrase) {
	holder = cmp.Or(f.holder.name, f.giver)
	switch {
	case view{f.n, f.now}.unlisted(): // the members have agreed on a list without this node, and tell it nothing
		return "", wording.NotAMember
	case holder == "":
		return "", wording.NoHolderKnown
	case slices.Contains(lost, holder):
		taker, o := f.taker(next, lost)
		switch {
		case taker != "":
			if n := next.Of(taker); !n.Serves() {
				return taker, wording.ButWouldNotServe(f.takes(taker, o), quote.Reason(taker, n.Obstacle()))
			}
			return taker, f.takes(taker, o)
		// If there is no taker and nothing blocks one, then no node was willing to take the claim in the first place.
		case o.blocked.Code == "" && f.n.reports.differs(): // the nodes group their VIPs differently
			return "", wording.ReadyOnlyInOtherGroup
		case o.blocked.Code == "":
			return "", wording.NobodyReady
		}
		return "", wording.NobodyWouldHold(o.blocked.Text)
	case f.giver != "":
		if to := next.Successor(lost...).Name; to != "" {
			return to, wording.WouldTakeAfterStop(to, holder)
		}
		return "", wording.NobodyReadyAfterStop(holder)
	}
	var o outcome
	if f.holder.by != byAdvert { // a holder that is known only by its adverts may be keepalived, which needs no permission
		o = f.after(holder, true, lost...)
	}
	if o.blocked.Code != "" {
		taker, _ := f.taker(next, lost)
		return taker, f.keeps(holder, o)
	}
	if o.By == f.after(holder, true).By {
		o.Text = "" // the holder would have the same kind of permission (By) without the loss, so that is not worth mentioning
	}
	if taker, _ := f.taker(next, append(slices.Clip(lost), holder)); taker == "" {
		return holder, wording.ButNoBackup(f.keeps(holder, o))
	}
	return holder, f.keeps(holder, o)
}

// taker returns the first of the candidates that would take the claim after the loss. If none would, the outcome
// says what blocks the first.
func (f forecast) taker(next readiness.Ranking, lost []string) (name string, first outcome) {
	for _, c := range next.Nodes {
		// A LastResort node keeps away from the claim at present, but would take it if no other node did.
		willing := c.Takes() || c.LastResort
		if !willing || slices.Contains(lost, c.Name) {
			continue
		}
		o := f.after(c.Name, false, lost...)
		if o.blocked.Code == "" {
			return c.Name, o
		}
		first.blocked = cmp.Or(first.blocked, o.blocked)
	}
	return "", first
}

// takes describes the outcome for a node that would take the claim.
func (f forecast) takes(who string, o outcome) wording.Phrase {
	if o.shoots {
		return wording.WouldFenceHolder(who)
	}
	after := Window(o.After).String()
	// The new holder delays its services by guardsWait, because the old one may still be killing its own.
	if wait := f.guardsWait(); wait != 0 {
		return wording.WouldTakeThenStart(who, after, wait.Round(100*time.Millisecond))
	}
	return wording.WouldTake(who, after)
}

// keeps describes the outcome for the current holder, which would either keep the claim or have to release it.
func (f forecast) keeps(who string, o outcome) wording.Phrase {
	switch {
	case o.blocked.Code != "":
		return wording.WouldRelease(who, f.n.cfg.Timing.Hold, o.blocked.Text)
	// Text says by which permission the holder would go on, such as the votes of the other nodes.
	case o.Text != "":
		return wording.WouldKeepBy(who, o.Text)
	}
	return wording.WouldKeep(who)
}
