package node

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// A forecast has no rules of its own. It copies the evidence, takes out what is lost, lets all waits end, asks the sources whether they
// could still give permission, and has the arbiter decide. Of another node it knows only what that node reports.

// forecast is a claim as it is now, from which losses are played.
type forecast struct {
	sight
	present arbiter.Input
	holder  occupant
	giver   string // without a holder: the node that has let go of the addresses, and waits for its guarded services to stop
}

func (s sight) forecast() forecast {
	f := forecast{sight: s, present: s.evidence(), holder: tenant(s)}
	if f.holder.name == "" {
		f.giver = s.lettingGo()
	}
	return f
}

// lettingGo returns the node that keeps the claim only until its guarded services have stopped; empty: there is none.
func (s sight) lettingGo() string {
	if s.is(Leaving) && s.cfg.Guarded {
		return s.n.cfg.Name
	}
	return s.peerThat(func(r arbiter.ClaimReport) bool { return r.Guards && !r.Holds && r.State == vrrp.StateMaster.String() })
}

// lagStep keeps the forecast steady while the voters are near.
const lagStep = 200 * time.Millisecond

// outcome is what one node would decide after a loss.
type outcome struct {
	grant.Chance
	blocked arbiter.Reason // why it would not hold the claim; zero: it would
	shoots  bool           // it would first have a fence agent switch the lost node off
	serves  time.Duration  // how long it would take at most until it starts the services; 0: it would not, or that is not known
}

// after returns what a node would decide if those members and sources were lost. holds says that it has the claim now.
func (f forecast) after(node string, holds bool, lost ...string) outcome {
	n, in := f.n, f.present
	if node != n.cfg.Name {
		in = arbiter.Input{Now: f.now, Mode: in.Mode, Isolation: in.Isolation, Reference: arbiter.Yes}
	} else if n.cfg.Reference {
		in.Reference = n.reference.last
	}
	if in.Barred != "" && f.lastResort(f.barred()) {
		in.Barred, in.BarredCode = "", ""
	}
	var advert time.Duration
	for _, one := range f.instances {
		advert = cmp.Or(advert, one.cfg.VRRP.AdvertInterval)
	}
	silent := append(n.peers.unheard(f.now, n.keeper.Fresh()), lost...)
	o := outcome{Chance: n.keeper.Could(f.now, grant.Outlook{
		Claim: f.cfg.Name, Node: node, Holds: holds, Lost: lost, Lacks: func(member string) string { return n.cannotVote(f.now, member, node, silent) },
		Advert: advert, Down: f.patience(),
	})}
	if p := n.peers.by[node]; p != nil {
		o.Lag = time.Duration(p.report.Rehearsal.LagMS) * time.Millisecond
		// This node's own links say nothing about those of its peer, which has played the loss of the holder itself.
		itCould := p.report.FailoverMS > 0 && !holds && slices.Equal(lost, []string{f.holder.name})
		if itCould && o.By == arbiter.ByNothing && in.Mode.Permits() {
			o.serves = time.Duration(p.report.FailoverMS) * time.Millisecond
			o.After = grant.TakeOver(in.Mode, n.cfg.Timing, advert, f.patience())
			o.After.Latest = max(o.After.Latest, o.serves-f.guardsWait())
			return o
		}
	}
	o.Lag = o.Lag.Truncate(lagStep)
	o.After.Latest += o.Lag
	in.Holding, in.Want, in.By, in.Until = holds, arbiter.WantVacant, o.By, time.Time{}
	if o.By != arbiter.ByNothing {
		in.Until = f.now.Add(n.cfg.Timing.Hold)
	}
	in.Lease, in.Bound, in.ARP, in.Unclaimed, in.Off = arbiter.Lease{}, arbiter.Bond{}, arbiter.No, arbiter.Yes, arbiter.Unknown
	in.Peers = nil
	for _, p := range append(slices.Clip(f.present.Peers), arbiter.Peer{Name: n.cfg.Name, Alive: arbiter.Yes, Holds: arbiter.No}) {
		if p.Holds == arbiter.Unknown || slices.Contains(lost, p.Name) {
			in.Peers = append(in.Peers, arbiter.Peer{Name: p.Name, Alive: arbiter.No})
		}
	}
	v := arbiter.Explain(in)
	if o.shoots = v.Do == arbiter.Shoot; o.shoots {
		in.Off = arbiter.Yes
		v = arbiter.Explain(in)
	}
	switch {
	case v.Code == arbiter.ReasonPermission:
		o.blocked = arbiter.Because(v.Code, o.Text)
	case v.Do != arbiter.Hold:
		o.blocked = v.Reason()
	case !holds && node != n.cfg.Name:
		r := n.peers.by[node].report
		o.blocked = arbiter.Because(r.BlockedCode, status.Named(r.Blocked, node))
	}
	if o.blocked.Code == "" && !o.shoots && !holds {
		o.serves = o.After.Latest + f.guardsWait()
	}
	return o
}

// ifHolderLost returns what this node would decide if a holder were lost now, unless it is barred. That is the same for all claims.
func (n *Node) ifHolderLost(now time.Time) outcome {
	couldTake := func(c *claim) bool { return c.is(Idle) && (c.said.Barred == "" || c.said.LastResort) }
	if i := slices.IndexFunc(n.inOrder(), couldTake); i >= 0 {
		if f := n.inOrder()[i].at(now).forecast(); f.holder.name != "" {
			o := f.after(n.cfg.Name, false, f.holder.name)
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
		if c.cfg.Guarded && c.is(Idle) {
			longest = max(longest, c.at(now).guardsWait())
		}
	}
	return longest
}

// line ranks the nodes other than the holder, with what would block each of them if the holder were lost.
func (f forecast) line() readiness.Ranking {
	holder := cmp.Or(f.holder.name, f.giver)
	nodes := f.ranking().Without(holder).Nodes
	for i, n := range nodes {
		nodes[i].Blocked = arbiter.Reason{}
		if n.Barred.Code == "" || n.LastResort {
			nodes[i].Blocked = f.after(n.Name, false, holder).blocked
		}
	}
	return readiness.Rank(nodes)
}

// candidateOf returns a node of the line as the status shows it.
func candidateOf(n readiness.Node) status.Candidate {
	c := status.Candidate{Name: n.Name, Priority: n.Priority, Barred: n.Barred.Text, Follower: n.Follows(), Finding: n.Worst().String()}
	blocked := n.Blocked
	if !n.Serves() {
		blocked = cmp.Or(blocked, arbiter.Because(arbiter.ReasonRehearsal, c.Finding))
	}
	if n.Barred.Code == "" {
		c.Blocked, c.BlockedCode = blocked.Text, blocked.Code
	}
	return c
}

// show fills in the part of the status that is about the future. next is the line.
func (f forecast) show(c *status.Claim, next readiness.Ranking) {
	n, third := f.n, slices.Clone(f.n.peers.witnesses)
	for _, source := range n.keeper.States(f.now) {
		if !source.Member {
			third = append(third, source.Name)
		}
	}
	switch {
	case len(third) == 0:
		c.WitnessLost = "no witness is configured: nothing would change"
	case f.present.Holding:
		c.WitnessLost = f.ofThisNode(third)
	default:
		_, c.WitnessLost = f.ofCluster(next, third...)
	}
	if c.PeersLost = f.ofThisNode(n.peers.nodes); len(n.peers.by) == 0 {
		return
	}
	c.LettingGo = f.giver
	for _, candidate := range next.Nodes {
		c.Next = append(c.Next, candidateOf(candidate))
	}
	for _, name := range append(slices.Sorted(slices.Values(append([]string{n.cfg.Name}, n.peers.nodes...))), third...) {
		l := status.Loss{Member: name}
		l.Holder, l.Follows = f.ofCluster(next, name)
		c.IfLost = append(c.IfLost, l)
	}
}

// ofThisNode says what this node would do if those members and sources could not be reached any more.
func (f forecast) ofThisNode(lost []string) string {
	const self = "this node"
	o, mode := f.after(f.n.cfg.Name, f.present.Holding, lost...), f.n.cfg.Mode
	switch {
	case !f.present.Holding && o.blocked.Code != "":
		return self + " takes no VIP: " + o.blocked.Text
	case !f.present.Holding && !o.shoots && !mode.Permits():
		return f.takes(self, o) + ", even if the peer lives and holds it: two holders"
	case !f.present.Holding && mode.Permits():
		return f.takes(self, o) + ", unless the holder still has permission"
	case !f.present.Holding:
		return f.takes(self, o)
	case o.blocked.Code != "" || mode.Permits():
		return f.keeps(self, o)
	case mode.ByEvidence():
		return f.keeps(self, o) + "; on_isolation of the peer decides whether there are two holders"
	}
	return f.keeps(self, o) + "; a peer that is only cut off takes it too: two holders"
}

// ofCluster returns who would hold the claim if those members and sources lost power now, and says so in words.
func (f forecast) ofCluster(next readiness.Ranking, lost ...string) (holder, follows string) {
	holder = cmp.Or(f.holder.name, f.giver)
	switch {
	case view{f.n, f.now}.unlisted():
		return "", "this node is not a member, and cannot tell: ask a member"
	case holder == "":
		return "", "no holder of the VIP is known"
	case slices.Contains(lost, holder):
		taker, o := f.taker(next, lost)
		switch {
		case taker != "":
			if n := next.Of(taker); !n.Serves() {
				return taker, f.takes(taker, o) + ", but " + readiness.About(taker, n.Worst().String())
			}
			return taker, f.takes(taker, o)
		case o.blocked.Code == "" && f.n.reports.differs():
			return "", "no other node is ready for this resource group; a node that has the VIPs in another one would take them"
		}
		return "", "nobody would hold the VIP: " + cmp.Or(o.blocked.Text, "no other node is ready to take it")
	case f.giver != "":
		if to := next.Successor(lost...).Name; to != "" {
			return to, to + " takes the VIP when the guarded services have stopped on " + holder
		}
		return "", "no other node would be ready to take the VIP from " + holder
	}
	var o outcome
	if f.holder.by != byAdvert { // else it may run keepalived, which needs no permission
		o = f.after(holder, true, lost...)
	}
	if o.blocked.Code != "" {
		taker, _ := f.taker(next, lost)
		return taker, f.keeps(holder, o)
	}
	if o.By == f.after(holder, true).By {
		o.Text = "" // that does not change
	}
	if taker, _ := f.taker(next, append(slices.Clip(lost), holder)); taker == "" {
		return holder, f.keeps(holder, o) + ", but nobody could take over from it"
	}
	return holder, f.keeps(holder, o)
}

// taker returns the first of the candidates that would take the claim after the loss. If none would, the outcome says what blocks the first.
func (f forecast) taker(next readiness.Ranking, lost []string) (name string, first outcome) {
	for _, c := range next.Nodes {
		if (!c.Takes() && !c.LastResort) || slices.Contains(lost, c.Name) {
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

// takes puts the outcome of a node that would take the claim into words.
func (f forecast) takes(who string, o outcome) string {
	if o.shoots {
		return who + " has a fence agent switch the holder off, and takes the VIP when that is verified (on_isolation fence)"
	}
	return fmt.Sprintf("%s takes the VIP after %v", who, Window(o.After)) + f.servicesLater()
}

// keeps does so for a node that holds it.
func (f forecast) keeps(who string, o outcome) string {
	switch {
	case o.blocked.Code != "":
		return fmt.Sprintf("%s releases the VIP within %v: %s", who, f.n.cfg.Timing.Hold, o.blocked.Text)
	case o.Text != "":
		return who + " keeps the VIP " + o.Text
	}
	return who + " keeps the VIP"
}

// Window is the time within which something is expected.
type Window grant.Window

// String returns the window in milliseconds, as in "2.29s to 3s".
func (w Window) String() string {
	return fmt.Sprintf("%v to %v", w.Soonest.Round(time.Millisecond), w.Latest.Round(time.Millisecond))
}
