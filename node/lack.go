package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/format"
)

// Lacking says what this host lacks of a claim: an address, route or rule that is missing while the claim is held here, or that would be.
type Lacking struct {
	Claim string
	What  string // one of them; empty: the host can serve all
}

func (Lacking) event() {}

// lackGrace is how long a holder may lack something before it hands over. A link that is down for a moment moves nothing.
const lackGrace = 5 * time.Second

// lack is what this host cannot serve of a claim. A claim moves for it only to a node that lacks nothing, so it does not go back and forth.
type lack struct {
	what   string    // empty: nothing
	since  time.Time // since when something is lacking
	handed bool      // this node has handed the claim over because of it
}

// noteLack handles a Lacking.
func (n *Node) noteLack(now time.Time, ev Lacking) {
	switch c := n.claims[ev.Claim]; {
	case c == nil:
	case ev.What == "":
		c.failed.lack = lack{}
	case c.failed.lack.what == "":
		c.failed.lack = lack{what: ev.What, since: now}
	default:
		c.failed.lack.what = ev.What
	}
}

// LackOf returns the last Lacking that the node has got about a claim since that began.
func LackOf(n *Node, claim string) Lacking {
	is := Lacking{Claim: claim}
	if c := n.claims[claim]; c != nil {
		is.What = c.failed.lack.what
	}
	return is
}

// lacks reports whether this host cannot serve all of the claim.
func (c *claim) lacks() bool { return c.failed.lack.what != "" }

// lowered reports whether a tracker lowers the priority of one of the claim's instances.
func (c *claim) lowered() bool {
	return slices.ContainsFunc(c.instances, func(in *instance) bool {
		return slices.ContainsFunc(in.cfg.Tracks, func(t Track) bool {
			value, known := c.n.tracked[t.Tracker]
			return (known || t.Kind == Interface) && t.lowers(value)
		})
	})
}

// fitter returns the node of the highest priority among those that are ready for the claim, lack nothing of it and pass their checks;
// empty: there is none. A node is not among them if its release does not say what it lacks, or its file has other addresses.
func (s sight) fitter() (name string) {
	var best arbiter.ClaimReport
	for _, other := range s.n.peers.nodes {
		theirs := s.n.peers.by[other].report
		r, _ := theirs.Claim(s.cfg.Name)
		alike := theirs.Format > format.Unnumbered && theirs.Layout == s.n.reports.layout
		if alike && !r.Lacks && !r.Lowered && r.Priority > best.Priority && s.cannotTake(other).Code == "" {
			best, name = r, other
		}
	}
	return name
}

// handsOverForLack lets go of a held claim if something of it has been missing for lackGrace, and another node could serve all.
func (c *claim) handsOverForLack(now time.Time) bool {
	l := &c.failed.lack
	if !c.lacks() || c.early(now, later(l.since, c.since).Add(lackGrace)) {
		return false
	}
	to := c.at(now).fitter()
	if to == "" || !c.mayHandOver(now) {
		return false // a part of the claim is better than none
	}
	l.handed = true
	c.letGo(now, farewell{to: to, why: l.what + " is missing here, and " + to + " can serve all"}, "")
	return true
}

// mayHandOver reports whether the holder may move the claim on its own, and the successor would get it.
func (c *claim) mayHandOver(now time.Time) bool {
	return c.services.PausedUntil.IsZero() && c.unstoppable() == "" && !c.permission.Doubtful() && !c.permission.Behind(now)
}

// leavesForLack returns the holder that this node does not preempt because of what it lacks itself; empty: there is none. It does
// preempt a holder whose checks fail, and one that lacks something too, unless the claim was handed over from here.
func (s sight) leavesForLack() (holder string) {
	if !s.lacks() {
		return ""
	}
	return s.peerThat(func(r arbiter.ClaimReport) bool { return r.Holds && !r.Lowered && (!r.Lacks || s.failed.lack.handed) })
}
