package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/service"
	"github.com/solovip/solovip/internal/core/wording"
)

// grace is the time that a holder gives its guarded services to stop in order. It lasts as long as the permission, which the holder
// goes on renewing. When that ends they are killed, so the next holder has to wait only for a kill.
type grace struct {
	began time.Time // zero: no such stop is under way
	until time.Time // when it ends unless the permission is renewed; zero: the services have no use for it
	cut   time.Time // when it ends at the latest, because this node must not hold the claim any more; zero: it may

	repeated bool // an earlier stop has failed
}

// begin notes a stop. One that repeats a stop that has failed keeps the end of that one's grace, which the watchdog goes by.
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

// slowAfter is how long a stop takes before the status calls it an outage.
const slowAfter = time.Second

// watchGrace renews the permission for an orderly stop that is under way, and hurries the stop when that has ended.
func (s *services) watchGrace(now time.Time) {
	g, c := &s.grace, s.c
	if s.Held.State() != service.Stopping || g.began.IsZero() {
		return
	}
	// The other nodes may not know the times that a reload has just set, or the stop may still go by longer ones.
	retimed := !s.retimed.IsZero() && g.began.Sub(s.retimed) <= c.n.cfg.Timing.Wait
	if c.cfg.GuardKill == 0 && !retimed {
		return // the stop ends within the time that the next holder waits anyway
	}
	// Without this limit a fenced or outranked node would keep the rightful holder waiting for its whole orderly stop.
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
	c.n.emit(HurryGuards{Claim: c.cfg.Name, All: retimed && c.n.keeper.Needed()})
}

// extendGrace sets the end of the grace to that of the permission, which it renews.
func (s *services) extendGrace(now time.Time) {
	g, c := &s.grace, s.c
	end := earliest{g.cut}
	switch {
	case c.n.keeper.Needed():
		// No phase renews for a node that lets go. Its services would be killed in the middle of their stop.
		if c.is(Leaving) && g.cut.IsZero() {
			c.permission.Renew(now, c.token, c.priority())
		}
		until := c.permission.Grant(now).Until
		end.add(later(until, g.began)) // a zero until would count as no limit
		c.again(c.permission.RenewAt(now, until))
	case g.cut.IsZero():
		// This mode has no permission. The end moves on while the daemon runs, so the watchdog resets only a machine that hangs.
		end.add(now.Add(2 * retryEvery))
		c.again(now.Add(retryEvery))
	}
	g.until = end.at
}

// undisputed reports whether this node could still hold the claim if it wanted to.
func (s claimView) undisputed() bool {
	in := s.evidence()
	in.Holding = true
	in.Barred = s.n.keeper.Bar(s.now, true).Text // its own reasons, such as standby mode, are no dispute
	outranked := !s.n.cfg.Mode.Consults() && hearing(s.now, s.instances) != nil
	return arbiter.Decide(in).Do == arbiter.Hold && !outranked && !s.isFenced()
}
