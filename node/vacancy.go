package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// When a permission ends in a short outage of the network, nobody releases the claim in order, and no advert says goodbye. Waiting for
// VRRP's timer or for the witness would only make the outage longer. The node still needs permission, so none of this concerns safety.

// vacancy has the signs that a claim has lost its holder.
type vacancy struct {
	from    time.Time     // from when on all other nodes have said for long enough that they do not hold it; zero: one may hold it
	dropped arbiter.Token // with which this node held it until its permission ended; 0: it did not, or another node has held it since
}

// desertedAfter is how long all nodes have to say that they hold nothing. A release that names a successor arrives within that time.
const desertedAfter = reportEvery / 2

// watch notes what the other nodes say of a claim.
func (v *vacancy) watch(now time.Time, c *claim, peers []arbiter.Peer) {
	if v.dropped < c.permission.Known() {
		v.dropped = 0
	}
	mayHold := func(p arbiter.Peer) bool {
		r, _ := c.n.peers.by[p.Name].report.Claim(c.cfg.Name)
		return p.Holds != arbiter.No || r.Guards
	}
	switch {
	case !c.hadHolder() || !c.is(Idle, Storing) || slices.ContainsFunc(peers, mayHold):
		v.from = time.Time{}
	case v.from.IsZero():
		v.from = now.Add(desertedAfter)
	}
}

// hadHolder reports whether a node has held the claim by permission since this one started. Until then VRRP's timer lets the priorities count.
func (c *claim) hadHolder() bool {
	return c.n.keeper.Needed() && (c.link.settled || !c.link.Word().IsZero())
}

// deserted reports whether the claim has had a holder, and the nodes themselves say that it has none now.
func (s claimView) deserted() bool {
	if s.vacancy.dropped != 0 {
		return true
	}
	return !s.vacancy.from.IsZero() && !s.early(s.vacancy.from)
}
