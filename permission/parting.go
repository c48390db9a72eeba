package permission

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/grant"
)

// A node of a pair leaves its vote with the other one when it stops cleanly, so that the witness may be rebooted, too. S35 in
// docs/safety.md has the rule, and docs/parting-vote.pml a model of it. This file has the side that counts such a vote, and the
// witness's. returning.go has the side of the node that leaves it.

// PartingFor is how long a parting vote counts: the time of a reboot.
const PartingFor = 5 * time.Minute

// parting follows the runs of the other members of a pair, and keeps the vote that the other node has left.
type parting struct {
	k    *Keeper
	pair []string        // the names of the two nodes, in their order; nil: the members are no pair
	last map[string]said // by each other member

	vote     keptVote
	usedTill time.Time // the permissions that rest on a vote have ended by then

	accepted uint64    // the run of the witness whose notice counts
	notice   uint64    // the run of the other node that this notice names; 0: there is none
	granted  time.Time // when the witness first granted something after a later run was heard; zero: it has not
}

// said is what counts here of a member's newest report.
type said struct {
	arbiter.Parting
	by      arbiter.Member // zero: it has not been heard
	start   uint64         // with seq: the order of its reports
	seq     uint64
	leaving bool
	accepts bool // for a witness: this node has accepted its run, in this report or before
}

// keptVote is a parting vote of the other node. The zero value is none.
type keptVote struct {
	arbiter.PartingVote
	run     uint64 // that has left it
	shown   uint64 // the run of that node that the witness's records showed then
	members string // the digest of the list for which it counts
	epoch   uint64
	until   time.Time
}

// follow notes a new list of members.
func (p *parting) follow(members arbiter.Members) {
	maps.DeleteFunc(p.last, func(_ string, s said) bool { return !slices.Contains(members.List, s.by) })
	if p.pair, _ = members.Others(""); len(p.pair) != 2 || !p.k.Needed() {
		p.pair = nil
	}
}

// peer returns the newest report of the other node of a pair; zero: there is none.
func (p *parting) peer() said {
	if len(p.k.nodes) != 1 || p.k.set.Witness {
		return said{}
	}
	return p.last[p.k.nodes[0]]
}

// witness returns the newest report of the only witness; zero: there is none.
func (p *parting) witness() said {
	if len(p.k.witnesses) != 1 {
		return said{}
	}
	return p.last[p.k.witnesses[0]]
}

// heard handles a report of any member.
func (p *parting) heard(now time.Time, r arbiter.Report) {
	k := p.k
	m, member := k.roll.kept.Members.Member(r.Node)
	last := p.last[r.Node]
	if !member || !r.Newer(arbiter.Report{Incarnation: last.start, Seq: last.seq}) {
		return
	}
	p.last[r.Node] = said{r.Parting, m, r.Incarnation, r.Seq, r.Leaving, last.accepts || r.Parting.Witness == k.disk.start}
	switch place := slices.Index(p.pair, r.Node); {
	case k.set.Witness:
	case m.Witness:
		if len(k.witnesses) == 1 && r.Leaving && r.Parting.Run == p.accepted {
			p.notice = p.named(r.Parting, p.peer().by.Name)
		}
	case place >= 0 && r.Leaving && r.Parting.Vote.For > 0:
		p.vote = keptVote{r.Parting.Vote, r.Parting.Run, k.starts[r.Node], r.Members, r.Epoch, now.Add(r.Parting.Vote.For)}
	}
}

// named returns the run that a report has for a node; 0: there is none.
func (p *parting) named(r arbiter.Parting, node string) uint64 {
	if place := slices.Index(p.pair, node); place >= 0 {
		return r.Nodes[place]
	}
	return 0
}

// requestsOfARun is how many request numbers a run has. They count up from its incarnation.
const requestsOfARun = 1 << 32

// Requested notes a request of another member. A node that is back may be answered before any of its reports is heard. But the last report
// of a run may also overtake that run's requests.
func (k *Keeper) Requested(now time.Time, r arbiter.Request) {
	p, o := &k.parting, k.others[r.From]
	if o == nil || o.leaving && now.Sub(o.seen) < overtakesFor && r.ID-p.last[r.From].start < requestsOfARun {
		return
	}
	if k.Back(r.From); p.vote.run != 0 {
		p.giveBack(now)
	}
}

// giveBack ends the vote, because its node is back. A holder keeps it for one Wait: for that long the node may give no new one.
func (p *parting) giveBack(now time.Time) {
	if p.inForce(now) && p.holds() {
		now = now.Add(p.k.set.Timing.Wait)
	}
	p.vote.until = earliest(p.vote.until, now)
}

// holds reports whether this node has any claim.
func (p *parting) holds() bool {
	for _, c := range p.k.claims {
		if c.busy {
			return true
		}
	}
	return false
}

// inForce reports whether the other node's vote counts now.
func (p *parting) inForce(now time.Time) bool {
	v, roll := p.vote, p.k.roll
	return now.Before(v.until) && (v.Always || p.notice == v.run) && roll.Same(v.epoch, v.members) && !roll.changing()
}

// covers reports whether a vote of this member stands in for its promise now. That only extends a holding: the vote has stored no token.
func (p *parting) covers(now time.Time, name string) bool {
	return p.inForce(now) && slices.Contains(p.k.nodes, name) && p.k.set.Timing.Wait <= p.vote.Bind
}

// use reports the same for a round that begins now, and notes that a permission may rest on the vote.
func (p *parting) use(now time.Time, name string) bool {
	if !p.covers(now, name) {
		return false
	}
	p.usedTill = later(p.usedTill, now.Add(p.vote.Bind))
	return true
}

// grantedBy notes that a member has promised something.
func (p *parting) grantedBy(now time.Time, name string) {
	if w := p.witness(); w.by.Name == name && w.Run != p.accepted && p.granted.IsZero() {
		p.granted = now
	}
}

// settle ends the vote when its node is back, and the notice when the witness is.
func (p *parting) settle(now time.Time) {
	k, peer, w := p.k, p.peer(), p.witness()
	if v := p.vote; v.run != 0 {
		shown := k.starts[peer.by.Name]
		if peer.Run != v.run || shown != v.shown && shown != v.run {
			p.giveBack(now)
		}
		if !now.Before(p.vote.until) {
			p.vote = keptVote{}
		}
	}
	if w.Run == p.accepted {
		return
	}
	if !k.Silent(now) {
		p.grantedBy(now, w.by.Name)
	}
	// It may take one Wait from the first grant until all claims have one.
	if p.notice == 0 || !p.holds() || !p.granted.IsZero() && now.Sub(p.granted) >= k.set.Timing.Wait {
		p.accepted, p.notice, p.granted = w.Run, 0, time.Time{}
	}
}

// Parting returns what this member's next report says about parting votes.
func (k *Keeper) Parting(now time.Time) arbiter.Parting {
	p := &k.parting
	relies := p.vote.run != 0 || now.Before(p.usedTill)
	if p.pair == nil && !relies {
		return arbiter.Parting{}
	}
	says := arbiter.Parting{Run: k.disk.start, Witness: p.accepted, Vote: k.returning.leaves()}
	for place, name := range p.pair {
		if k.set.Witness && p.last[p.pair[1-place]].accepts || !k.set.Witness && !relies {
			says.Nodes[place] = p.last[name].Run
		}
	}
	return says
}

// Parts changes the vote that this node leaves at a clean stop: see Settings.Parting.
func (k *Keeper) Parts(v arbiter.PartingVote) { k.set.Parting = v }

// PartingEnds returns the node whose parting vote is all that this one holds by, and how much longer it counts; empty: there is none.
func (k *Keeper) PartingEnds(now time.Time) (node string, left time.Duration) {
	p := &k.parting
	if !p.inForce(now) || !p.holds() || p.peer().Run != p.vote.run {
		return "", 0
	}
	away := p.notice != 0 && p.granted.IsZero()
	if !away && !slices.ContainsFunc(k.States(now), func(s grant.State) bool { return s.Out }) {
		return "", 0
	}
	return p.peer().by.Name, secondsUntil(now, p.vote.until)
}
