package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// A forecast answers questions such as "who would hold this claim if n1 lost power now?" for the status.
//
// The forecast has no rules of its own, so it cannot drift apart from the real decision. It copies the evidence, removes what is lost,
// assumes that all waits are over, asks the sources of permission whether they could still give it, and lets package arbiter decide.
// About another node it knows only what that node reports.
//
// A claimView is a claim at one instant, and the keeper manages this node's permissions. A node is "barred" if it may not hold the claim
// for a reason of its own. It is a "last resort" if that bar ends once no other node would take the claim.

// forecast is the current state of a claim, from which losses are simulated.
type forecast struct {
	claimView
	present arbiter.Input
	holder  holderSign
	giver   string // without a holder: the node that has let go of the addresses, and waits for its guarded services to stop
}

func (s claimView) forecast() forecast {
	f := forecast{claimView: s, present: s.evidence(), holder: s.knownHolder()}
	if f.holder.name == "" {
		f.giver = s.lettingGo()
	}
	return f
}

// lettingGo returns the node that keeps the claim only until its guarded services have stopped; empty if there is none.
func (s claimView) lettingGo() string {
	// cfg.Guarded says that the claim has services that run only on the holder, and so have to stop before the release.
	if s.is(Leaving) && s.cfg.Guarded {
		return s.n.cfg.Name
	}
	// Such a peer reports that its services may still run (Guards), that its addresses are off (not Holds), and that it is still MASTER.
	return s.peerThat(func(r arbiter.ClaimReport) bool { return r.Guards && !r.Holds && r.State == vrrp.StateMaster.String() })
}

// lagStep is the unit to which the measured network delay is rounded down, so that the forecast does not jitter on a fast network.
const lagStep = 200 * time.Millisecond

// outcome is what one node would decide after a loss.
type outcome struct {
	grant.Chance
	blocked arbiter.Reason // why it would not hold the claim; zero if it would
	shoots  bool           // it would first have a fence agent switch the lost node off
	serves  time.Duration  // how long it would take at most until it starts the services; 0 if it would not, or that is not known
}

// after returns what the named node would decide if the members and sources in lost failed now. holds says that the node currently has the
// claim.
//
// A takeover has two waits. The node gets the VIP within the window o.After, which includes the network's delay o.Lag. It then delays its
// services by guardsWait, because the old holder may still be killing its own.
func (f forecast) after(node string, holds bool, lost ...string) outcome {
	o := f.ifAgentsWork(node, holds, lost...)
	if why := readiness.CannotFence(f.n.lastReportOf(node)); why != "" && o.shoots && o.blocked.Code == "" {
		o.blocked = arbiter.Because(arbiter.ReasonIsolated, status.Named(why, node))
	}
	return o
}

// ifAgentsWork is after, on the assumption that the node's fence agents would succeed.
func (f forecast) ifAgentsWork(node string, holds bool, lost ...string) outcome {
	n := f.n
	o := outcome{Chance: f.chance(node, holds, lost)}
	if p := n.peers.by[node]; p != nil {
		o.Lag = time.Duration(p.report.Rehearsal.LagMS) * time.Millisecond
		// If this node cannot reach the witness, for example, it sees no source that would give the peer permission (ByNothing), although
		// the peer may have one. The peer simulates the loss of the holder too, and reports how long it would need (FailoverMS), or 0 if it
		// could not take over. If the peer says that it could, the forecast believes the peer.
		itCould := p.report.FailoverMS > 0 && !holds && slices.Equal(lost, []string{f.holder.name})
		seemsCutOff := o.By == arbiter.ByNothing && n.cfg.Mode.Permits()
		if itCould && seemsCutOff {
			o.serves = time.Duration(p.report.FailoverMS) * time.Millisecond
			o.After = grant.TakeOver(n.cfg.Mode, n.cfg.Timing, f.advertInterval(), f.patience())
			// The peer's time includes the wait before the services start, while o.After covers only the VIP.
			o.After.Latest = max(o.After.Latest, o.serves-f.guardsWait())
			return o
		}
	}
	o.Lag = o.Lag.Truncate(lagStep)
	o.After.Latest += o.Lag
	in := f.evidenceAfter(node, o.By, lost)
	in.Holding = holds
	v := arbiter.Explain(in)
	// If the arbiter first wants the lost node powered off, it is asked again as if that had been done.
	o.shoots = v.Do == arbiter.Shoot
	if o.shoots {
		in.Off = arbiter.Yes
		v = arbiter.Explain(in)
	}
	switch {
	// The arbiter knows only that there is no permission. The sources' own text says what is missing.
	case v.Code == arbiter.ReasonPermission:
		o.blocked = arbiter.Because(v.Code, o.Text)
	case v.Do != arbiter.Hold:
		o.blocked = v.Reason()
	case !holds && node != n.cfg.Name: // the peer may have reported an obstacle that this node cannot see
		r := n.peers.by[node].report
		o.blocked = arbiter.Because(r.BlockedCode, status.Named(r.Blocked, node))
	}
	takes := o.blocked.Code == "" && !holds
	if takes && !o.shoots { // nobody knows how long a fence agent needs
		o.serves = o.After.Latest + f.guardsWait()
	}
	return o
}

// advertInterval returns the advertisement interval of the claim's first VRRP instance.
func (f forecast) advertInterval() (interval time.Duration) {
	for _, in := range f.instances {
		interval = cmp.Or(interval, in.cfg.VRRP.AdvertInterval)
	}
	return interval
}

// chance asks the sources whether they could give a node permission after a loss.
func (f forecast) chance(node string, holds bool, lost []string) grant.Chance {
	silent := append(f.unheardMembers(), lost...)
	return f.n.keeper.Could(f.now, grant.Outlook{
		Claim:  f.cfg.Name,
		Node:   node,
		Holds:  holds,
		Lost:   lost,
		Lacks:  func(member string) string { return f.n.cannotVote(f.now, member, node, silent) },
		Advert: f.advertInterval(),
		Down:   f.patience(), // VRRP's master-down interval
	})
}

// evidenceAfter returns what a node would know after a loss, once all waits are over. by is the permission that it would have.
func (f forecast) evidenceAfter(node string, by arbiter.By, lost []string) arbiter.Input {
	n := f.n
	in := f.present
	if node != n.cfg.Name { // a peer's own evidence is not known here, so it is assumed to have no local obstacle
		in = arbiter.Input{Now: f.now, Mode: in.Mode, Isolation: in.Isolation, Reference: arbiter.Yes}
	} else if n.cfg.Reference { // the reference is an address, such as the router, that has to answer before a take
		in.Reference = n.reference.last
	}
	if in.BarredCode != "" && f.lastResort(f.barred()) { // the loss would lift this bar, because no better node would be left
		in.Barred = ""
		in.BarredCode = ""
	}
	// The node is assumed to want the claim because it has no holder.
	in.Want = arbiter.WantVacant
	in.By = by
	in.Until = time.Time{}
	if by != arbiter.ByNothing {
		in.Until = f.now.Add(n.cfg.Timing.Hold)
	}

	// The lease and the votes of a lost holder have run out, and it answers no ARP. No fence agent has been asked yet.
	in.Lease = arbiter.Lease{}
	in.Bound = arbiter.Bond{}
	in.ARP = arbiter.No
	in.Advertised = false
	in.Unclaimed = arbiter.Yes
	in.Off = arbiter.Unknown

	// Reachable nodes are assumed not to compete for the claim, and are left out. The arbiter is told only of the lost nodes and of those
	// without a current report (Holds is Unknown). Both count as unreachable, so the arbiter has to allow that they may still hold it.
	in.Peers = nil
	self := arbiter.Peer{Name: n.cfg.Name, Alive: arbiter.Yes, Holds: arbiter.No}
	for _, p := range append(slices.Clip(f.present.Peers), self) {
		if p.Holds == arbiter.Unknown || slices.Contains(lost, p.Name) {
			in.Peers = append(in.Peers, arbiter.Peer{Name: p.Name, Alive: arbiter.No})
		}
	}
	return in
}

// ifHolderLost returns what this node would decide if a holder were lost now. Permission works alike for all claims, so it simulates
// only the first claim that this node could take.
func (n *Node) ifHolderLost(now time.Time) outcome {
	// c.said is what this node has last reported about the claim.
	couldTake := func(c *claim) bool { return c.is(Idle) && (c.said.BarredCode == "" || c.said.LastResort) }
	if i := slices.IndexFunc(n.inOrder(), couldTake); i >= 0 {
		if f := n.inOrder()[i].at(now).forecast(); f.holder.name != "" {
			// This result goes into the report, where it affects the ranking. The tests of fence agents must not do that.
			o := f.ifAgentsWork(n.cfg.Name, false, f.holder.name)
			if o.serves > 0 {
				o.serves = o.After.Latest + n.longestGuardsWait(now)
			}
			return o
		}
	}
	return outcome{}
}

// longestGuardsWait returns how long the slowest claim would wait after a takeover before it starts its services.
func (n *Node) longestGuardsWait(now time.Time) (longest time.Duration) {
	for _, c := range n.inOrder() {
		// Only a claim with services that run only on the holder (Guarded) has to wait, and only on a backup (Idle).
		if c.cfg.Guarded && c.is(Idle) {
			longest = max(longest, c.at(now).guardsWait())
		}
	}
	return longest
}

// candidates ranks the nodes other than the holder, with what would block each of them if the holder were lost.
func (f forecast) candidates() readiness.Ranking {
	holder := cmp.Or(f.holder.name, f.giver)
	nodes := f.ranking().Without(holder).Nodes
	for i, n := range nodes {
		nodes[i].Spoiled = readiness.Spoiled(f.cfg.Name, f.n.lastReportOf(n.Name), f.n.lastReportOf(holder))
		nodes[i].Blocked = arbiter.Reason{}
		if n.Barred.Code == "" || n.LastResort {
			nodes[i].Blocked = f.after(n.Name, false, holder).blocked
		}
	}
	return readiness.Rank(nodes)
}

// lastReportOf returns the latest report of this node or of a peer. It is empty for a holder that is known only by its address.
func (n *Node) lastReportOf(name string) *arbiter.Report {
	if name == n.cfg.Name {
		return &n.reports.last
	}
	if p := n.peers.by[name]; p != nil {
		return &p.report
	}
	return &arbiter.Report{}
}

// Window is the time within which something is expected.
type Window grant.Window

// String returns the window in milliseconds, as in "2.29s to 3s".
func (w Window) String() string {
	return wording.Between(w.Soonest.Round(time.Millisecond), w.Latest.Round(time.Millisecond)).String()
}
