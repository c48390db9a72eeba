package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/vrrp"
)

// This file decides when VRRP adverts are believed although nothing else shows a holder (S11 in docs/internals/safety.md).
//
// Anybody on the link can forge an advert, so normally adverts alone do not keep a node from asking for permission. During a migration,
// however, the VIP's holder runs keepalived, which is not in the mesh and asks nobody for permission. Adverts are then the only thing that
// prevents two holders. The list of members cannot be trusted to name that host: its address may be mistyped, or it may have been removed.

// keepalived reports whether adverts keep arriving, and may come from a keepalived that holds the claim.
func (s sight) keepalived() bool {
	mayRun := s.n.peers.unmet() || s.rival.removed || s.link.outsiderMayAnswer(s.now)
	return mayRun && s.advertsArrive()
}

// advertsArrive reports whether the last advert of any instance is recent enough to show that its sender is there.
func (s sight) advertsArrive() bool {
	return slices.ContainsFunc(s.instances, func(in *instance) bool {
		return !in.machine.MasterHeard().IsZero() && s.early(in.believedUntil())
	})
}

// longestInterval is the longest advertisement interval of a keepalived that is believed. A forged advert can name 40 s,
// and would keep an address from everybody for two minutes.
const longestInterval = 5 * time.Second

// believedUntil returns until when the last advert shows that its sender is there.
func (in *instance) believedUntil() time.Time {
	m, v := in.machine, in.cfg.VRRP
	most := vrrp.MasterDownInterval(v.Version, v.Priority, max(longestInterval, v.AdvertInterval), v.DownAdverts)
	return m.MasterHeard().Add(min(most, m.MasterDownInterval()))
}

// keepalivedMayHold reports whether a keepalived may hold the claim although the cluster's own records show it as free. That is so if its
// adverts arrive, unless it has resigned with priority 0. It is also so while this node has not listened for long enough to hear one.
func (s sight) keepalivedMayHold() bool {
	resigned := func(in *instance) bool { return in.machine.MasterPriority() == vrrp.PriorityLeaving }
	speaks := slices.ContainsFunc(s.instances, func(in *instance) bool { return !resigned(in) })
	if speaks && s.keepalived() {
		return true
	}
	return s.n.peers.unmet() && slices.ContainsFunc(s.instances, func(in *instance) bool {
		listenedEnough := in.listening.since.Add(in.cfg.VRRP.AdvertInterval * 3 / 2)
		return in.machine.MasterHeard().Before(in.listening.since) && s.early(listenedEnough)
	})
}

// listening says since when an instance could have heard adverts.
type listening struct {
	since time.Time // its start, or the end of the last time in which it was deaf
	deaf  bool      // its interface is down, or its socket does not work
}

// noteDeafness updates in.listening after a change on this host.
func (in *instance) noteDeafness(now time.Time) {
	up, known := in.claim.n.tracked[Tracker{Interface, in.cfg.Interface}.id()]
	deaf := in.mute.Code != "" || (known && up == Up(false))
	if in.listening.deaf && !deaf {
		in.listening.since = now
	}
	in.listening.deaf = deaf
}

// useMembers switches to a new list of members. If that list lacks a node that was never heard, the node may still be running keepalived.
// For example, `member replace` corrects a mistyped address by removing the node, and adds it again some seconds later.
func (n *Node) useMembers(list arbiter.Members) {
	before := n.peers.unmetNodes()
	n.peers.enrol(list, n.cfg.Name)
	for _, name := range slices.DeleteFunc(before, n.peers.isNode) {
		n.peers.removedUnmet = name
		for _, c := range n.inOrder() {
			c.rival.removed = true
		}
	}
}

// forgetRemoved stops believing adverts for the sake of a removed node, once they have paused or a member holds the claim. Otherwise a
// forger could block every later failover.
func (s sight) forgetRemoved(peers []arbiter.Peer) {
	if !s.rival.removed {
		return
	}
	memberHolds := !s.is(Idle) || slices.ContainsFunc(peers, func(p arbiter.Peer) bool { return p.Holds == arbiter.Yes })
	firstMayFollow := slices.ContainsFunc(s.instances, func(in *instance) bool {
		return s.early(in.listening.since.Add(in.machine.MasterDownInterval()))
	})
	s.rival.removed = !memberHolds && (s.advertsArrive() || firstMayFollow)
}

// outsideAdvertiser returns the name or address of the host whose adverts arrive, unless that host is known to run solovip: it
// has been heard in the mesh, or is renewing its record at the witness.
func (c *claim) outsideAdvertiser(now time.Time) string {
	m := hearing(now, c.instances)
	if m == nil {
		return ""
	}
	name, listed := nodeWithAddress(c.at(now), m.MasterAddr())
	if !listed {
		return name
	}
	renews := now.Sub(permission.Renewed(c.n.keeper, name)) < c.n.cfg.Timing.Wait
	if renews || !c.n.peers.by[name].seen.IsZero() {
		return ""
	}
	return name
}

// outsiderMayAnswer reports whether a host outside the mesh may have held the claim since before this node started. Such a host need not
// be in the list of members at all. Unlike a forger of adverts, it also answers ARP for the VIP, so an unanswered probe rules it out.
func (l *link) outsiderMayAnswer(now time.Time) bool {
	unclaimed, _ := l.unclaimed(now)
	return l.unmet(now) != "" && unclaimed != arbiter.Yes
}
