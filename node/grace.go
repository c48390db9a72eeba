package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/service"
	"github.com/solovip/solovip/node/wording"
)

// This file supervises the orderly stop of a holder's guarded services. A database may need a minute to stop cleanly, but the next
// holder must not wait that long after every crash. So the old holder keeps renewing its permission while the services stop, which keeps
// the next holder waiting. If the permission ends, it kills them. After a crash or a partition, the next holder therefore only has to
// wait for as long as a kill takes.
//
// A claim's guarded services are those that solovip starts and stops. keeper.Needed is true in the modes that have permissions. c.again(t)
// has the claim evaluated again at t.
//
// cfg.GuardKill is how long the services may still take to stop once this node has lost the right to the claim. It is 0 if their whole stop
// is no slower than a kill. If even the kill fails, a watchdog device, where there is one, resets the host. The time of that reset is
// counted from the end of the grace period.

// grace is the period in which guarded services may stop in an orderly way before they are killed.
type grace struct {
	began time.Time // when the stop began; zero if no orderly stop is under way
	until time.Time // when the period ends unless the permission is renewed; zero if the stop needs no such period
	cut   time.Time // the latest end, set once this node has lost the right to the claim; zero until then

	repeated bool // an earlier stop has failed
}

// begin records the start of a stop. permitted says that the stop may take its time, and repeats that an earlier attempt has failed. A
// repeated stop keeps the deadlines of that attempt, because the watchdog's reset is counted from them.
func (g *grace) begin(now time.Time, permitted, repeats bool) {
	g.began = time.Time{}
	if !repeats {
		*g = grace{}
	}
	g.repeated = repeats
	if permitted {
		g.began = now
	}
}

// slowAfter is how long a stop, or a wait before a start, may take before it is reported to the operator.
const slowAfter = time.Second

// watchGrace keeps the permission alive during an orderly stop, and has the services killed when the grace period ends.
func (s *services) watchGrace(now time.Time) {
	g, c := &s.grace, s.c
	// s.Held is the set of services that run only on the holder.
	if s.Held.State() != service.Stopping || g.began.IsZero() {
		return
	}
	// s.retimed is when a reload last changed the services' stop times, from which the next holder derives its wait. Just after such a
	// reload, the other nodes may not know the new times yet, or this stop may still use the old, longer ones. The stop could then outlast
	// the next holder's wait, so it is supervised even if GuardKill is 0.
	retimed := !s.retimed.IsZero() && g.began.Sub(s.retimed) <= c.n.cfg.Timing.Wait
	if c.cfg.GuardKill == 0 && !retimed {
		return // the stop ends within the time that the next holder waits anyway
	}
	// Without this limit, a node that is fenced or has been replaced would keep the rightful holder waiting for its whole orderly stop.
	if g.cut.IsZero() && !c.at(now).undisputed() {
		g.cut = now.Add(c.cfg.GuardKill)
	}
	s.extendGrace(now)
	if now.Before(g.until) {
		c.again(g.until)
		return
	}
	// The next holder waits only for as long as a kill takes. A longer stop would overlap with its start.
	g.began = time.Time{}
	why := wording.PermissionExpired
	if g.until.Equal(g.cut) {
		why = wording.KillTimeoutOver
	}
	c.n.tell(Warning, c.cfg.Name, wording.KillingServices, why)
	// HurryGuards kills only the services that are configured for a slow stop. After a change of the stop times that choice may be out of
	// date, so All kills every one.
	c.n.emit(HurryGuards{Claim: c.cfg.Name, All: retimed && c.n.keeper.Needed()})
}

// extendGrace renews the permission, and moves the end of the grace period to the new end of the permission.
func (s *services) extendGrace(now time.Time) {
	g, c := &s.grace, s.c
	end := earliest{g.cut}
	switch {
	case c.n.keeper.Needed():
		// The phase Leaving does not renew the permission itself. Without this renewal the services would be killed halfway through
		// their stop.
		if c.is(Leaving) && g.cut.IsZero() {
			c.permission.Renew(now, c.token, c.priority())
		}
		until := c.permission.Grant(now).Until
		end.add(later(until, g.began)) // a zero until would count as no limit
		c.again(c.permission.RenewAt(now, until))
	case g.cut.IsZero():
		// In a mode without permissions the stop may take as long as it needs, but the watchdog must not reset the host meanwhile. So the
		// end of the period is postponed once per retryEvery, by twice that interval to allow for a late timer. The end is then reached
		// only if the machine hangs.
		end.add(now.Add(2 * retryEvery))
		c.again(now.Add(retryEvery))
	}
	g.until = end.at
}

// undisputed reports whether this node could still hold the claim if it wanted to: it is not fenced, and no other node has a better
// right.
func (s claimView) undisputed() bool {
	// The arbiter is asked what it would decide if this node were still the holder. keeper.Bar has only the cluster's reasons against that,
	// such as this node's removal from the members.
	in := s.evidence()
	in.Holding = true
	in.Barred = s.n.keeper.Bar(s.now, true).Text // its own reasons, such as standby mode, are no dispute
	// Plain VRRP has no permissions, so there the adverts of another master are what disputes the claim.
	outranked := !s.n.cfg.Mode.Consults() && hearing(s.now, s.instances) != nil
	return arbiter.Decide(in).Do == arbiter.Hold && !outranked && !s.isFenced()
}
