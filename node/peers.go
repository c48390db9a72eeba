package node

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/wording"
)

// peer is what is known about another member.
type peer struct {
	restarted time.Time // when it last released what a former run of it had held
	name      string
	addr      netip.Addr
	witness   bool // a mesh witness: it votes and holds nothing
	alive     arbiter.Tri
	report    arbiter.Report
	copied    bool      // the report's claims are this node's own copy
	seen      time.Time // when the latest report came, or a message that it has released a claim
	said      time.Time // the latest report was made after this instant
	path      arbiter.Path
	direct    time.Time // when it was last heard directly, not through a relay
	release   otherRelease
	shot      fencing.Shot
	missed    time.Time // when a shot at it last failed; zero if the last one succeeded
	power     power
	record    fencing.Record // of the last shot at it
	named     map[string]int // address or service -> index of the claim in the report that has it; nil: the report names none

	commonLayout string // the last layout that both it and this node had
}

// heard reports whether the peer was heard within that time and has not said goodbye.
func (p *peer) heard(now time.Time, within time.Duration) bool {
	return !p.seen.IsZero() && now.Sub(p.seen) <= within && !p.report.Leaving
}

// unmet reports whether some other node was not heard in this run.
func (p *peers) unmet() bool {
	return slices.ContainsFunc(p.nodes, func(name string) bool { return p.by[name].seen.IsZero() })
}

// unmetNodes returns those nodes.
func (p *peers) unmetNodes() []string {
	return slices.DeleteFunc(slices.Clone(p.nodes), func(name string) bool { return !p.by[name].seen.IsZero() })
}

// hear keeps the peer's report if it is newer than the last one.
func (p *peer) hear(now time.Time, ev PeerReport) (news bool) {
	if ev.Path.Via == "" {
		p.direct = now
	}
	if !ev.Report.Newer(p.report) {
		return false
	}
	if !arbiter.SameClaims(p.report.Claims, ev.Report.Claims) { // the new list is kept anyway: the next report may share it
		ev.Report = ev.Report.Sorted()
		p.named = byAddress(ev.Report.Claims)
	}
	p.report, p.seen, p.said, p.path = ev.Report, now, cmp.Or(ev.Said, now), ev.Path
	p.copied = false
	return true
}

// letGo notes that the peer has released a claim.
func (p *peer) letGo(now time.Time, claim string) {
	p.seen = now
	i, there := p.report.Find(claim)
	if !there || !p.report.Claims[i].Holds && !p.report.Claims[i].Guards {
		return
	}
	if !p.copied {
		p.report.Claims = slices.Clone(p.report.Claims) // the mesh uses the slice too
		p.copied = true
	}
	p.report.Claims[i].Holds, p.report.Claims[i].Guards = false, false
}

// peers are the other members.
type peers struct {
	nodes     []string // the other nodes, sorted
	witnesses []string // members that vote and hold nothing, sorted
	by        map[string]*peer

	removedUnmet string // the last node that was removed from the list without having been heard in this run; empty if there is none
}

// enrol replaces the list of members. What is known about members that stay is kept. The same name with another address
// may be another machine, whose reports are not newer than those of the first one.
func (p *peers) enrol(m arbiter.Members, self string) {
	p.nodes, p.witnesses = m.Others(self)
	if p.isNode(p.removedUnmet) {
		p.removedUnmet = "" // it counts as a member again
	}
	before := p.by
	p.by = map[string]*peer{}
	for _, o := range m.List {
		if o.Name == self {
			continue
		}
		q := before[o.Name]
		if q == nil || q.addr != o.Address {
			q = &peer{name: o.Name, addr: o.Address}
		}
		q.witness = o.Witness
		p.by[o.Name] = q
	}
}

// isNode reports whether the name is that of another node, not of a witness.
func (p *peers) isNode(name string) bool { return slices.Contains(p.nodes, name) }

// saidGoodbye reports whether a member has said that it is stopping, and has not been heard since.
func (p *peers) saidGoodbye(name string) bool { return p.by[name].report.Leaving }

// unheard returns the members that were not heard within that time.
func (p *peers) unheard(now time.Time, within time.Duration) []string {
	var names []string
	for _, name := range slices.Concat(p.nodes, p.witnesses) {
		if !p.by[name].heard(now, within) {
			names = append(names, name)
		}
	}
	return names
}

// oldNews is the age at which a report no longer says anything about its member. The mesh accepts none that is older.
const oldNews = 2 * time.Second

func (r PeerReport) isOld(now time.Time) bool { return !r.Said.IsZero() && now.Sub(r.Said) > oldNews }

// applyMesh handles an event of the mesh.
func (n *Node) applyMesh(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case PeerOther:
		n.keeper.Other(now, ev.Name)
	case PeerRelease:
		if p := n.peers.by[ev.Name]; p != nil {
			p.release = otherRelease{ev.Mismatch, now}
		}
	case PeerAlive:
		if p := n.peers.by[ev.Name]; p != nil {
			before, word := p.alive, wording.MemberUnreachable
			p.alive = arbiter.No
			if ev.Alive {
				p.alive, word = arbiter.Yes, wording.MemberReachable
			}
			if p.alive != before {
				n.emit(Tell{Level: Info, Text: word.String(), Member: ev.Name, Why: ev.Name}) // Why is the released field
			}
		}
	case PeerReport:
		if ev.isOld(now) {
			return // it waited in this process, which was frozen
		}
		if p := n.peers.by[ev.Report.Node]; p == nil {
			n.keeper.HeardDropped(now, ev.Report)
		} else if p.hear(now, ev) {
			n.keeper.Heard(now, ev.Report, ev.Path)
			n.reports.fallIn(now)
			if ev.Report.Layout == n.reports.layout {
				p.commonLayout = n.reports.layout
			}
		}
	case PeerAsked:
		if p := n.peers.by[ev.Request.From]; p != nil {
			n.keeper.Requested(now, ev.Request)
			n.answer(now, p, ev.Request)
		} else {
			n.answerRemoved(now, ev.Request)
		}
	case PeerAnswered:
		if p := n.peers.by[ev.Answer.From]; p != nil {
			n.answered(now, p, ev)
		} else if ev.Answer.Claim == arbiter.AboutMembers {
			n.keeper.Answered(now, ev.Answer)
		}
	default: // not an event of the mesh
	}
}

// answered handles a peer's answer.
func (n *Node) answered(now time.Time, p *peer, ev PeerAnswered) {
	n.former.answered(ev.Answer)
	n.keeper.Answered(now, ev.Answer)
	if c := n.claims[ev.Answer.Claim]; c != nil {
		c.answered(now, ev.Answer, ev.Path)
		if ev.Path.Via == "" {
			p.direct = now
		}
	}
}

// answerRemoved handles a request of a node that is no longer a member. It has to learn that it was removed, and a
// claim that it has released is free.
func (n *Node) answerRemoved(now time.Time, r arbiter.Request) {
	c := n.claims[r.Claim]
	switch {
	case r.Kind == arbiter.RequestMembers && r.Proposal == nil: // a removed member has no vote on the list of members
		n.keeper.AskedMembers(now, r)
	case r.Kind == arbiter.RequestReleased && c != nil:
		n.keeper.Learn(r.Claim, r.Token)
		c.permission.Released(now, r)
	}
}

// answer replies to a peer's request.
func (n *Node) answer(now time.Time, p *peer, r arbiter.Request) {
	if r.Kind == arbiter.RequestMembers {
		n.keeper.AskedMembers(now, r)
		return
	}
	if r.Kind == arbiter.RequestRuns {
		n.keeper.Runs.Asked(r)
		return
	}
	a := arbiter.Answer{ID: r.ID, From: n.cfg.Name, To: r.From, Claim: r.Claim}
	c := n.claims[r.Claim]
	switch {
	case c == nil:
		a.Why = wording.UnknownClaim.String()
		if r.Kind == arbiter.RequestReleased {
			permission.ReleasedFormer(n.keeper, r)
		}
	case r.Kind == arbiter.RequestHolds:
		a.Token, a.Yes, a.Guards = c.permission.Known(), c.holds(), c.services.Held.MayRun()
		a.Takes = c.is(Storing)
	case r.Kind == arbiter.RequestPromise:
		c.permission.Promise(now, r, c.priority()) // Promise sends the answer
		return
	case r.Kind == arbiter.RequestHandover:
		refusal := wording.NotHeldHere(c.phase.is().String())
		if h, holds := c.phase.(*held); holds {
			refusal = h.bid(now, c, r)
		}
		a.Yes = refusal.IsZero()
		a.Why = refusal.String()
	case r.Kind == arbiter.RequestReleased:
		if r.Restarted {
			p.restarted = now
		}
		a.Yes = true
		n.keeper.Learn(r.Claim, r.Token)
		c.offeredBy(now, p, r)
	default:
		a.Why = wording.UnknownRequest(r.Kind).String()
	}
	n.emit(Reply{a})
}

func (n *Node) question(r arbiter.Request) {
	r.From = n.cfg.Name
	n.emit(Question{r})
}

// callBack asks the peers that may rely on this node's absence, until each has answered.
func (n *Node) callBack(now time.Time) {
	if n.keeper.Awaited() {
		for _, c := range n.inOrder() {
			c.consult(now)
		}
	}
}

// outOfReach says why nobody could give this node permission now; empty: somebody could.
func (n *Node) outOfReach(now time.Time) string {
	return n.keeper.OutOfReach(now, func(name string) string { return n.cannotVote(now, name, n.cfg.Name, nil) })
}

// cannotVote returns the name of a member that could not promise anything to the node asker after a loss, with the reason if it is
// reachable; empty: it could.
func (n *Node) cannotVote(now time.Time, member, asker string, lost []string) string {
	p, disk := n.peers.by[asker], n.disk
	if member != n.cfg.Name {
		p = n.peers.by[member]
		disk = p.report.Disk
	}
	cutOff := p != nil && (p.alive == arbiter.No || !p.witness && (p.seen.IsZero() || now.Sub(p.seen) > n.keeper.Fresh()) ||
		slices.Contains(lost, p.path.Via) && p.path.Via != "" && now.Sub(p.direct) > n.keeper.Fresh())
	switch {
	case cutOff, slices.Contains(lost, member):
		return member
	case disk != "":
		return wording.VoterWithoutDisk(member).String()
	}
	return ""
}
