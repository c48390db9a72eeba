package node

import (
	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/service"
)

// In mode veto there is no permission that a holder could keep while its guarded services stop. So the holder reports that they are
// stopping, and the backup waits for as long as it hears that. Only the holder knows the services' stop timeouts, which may be those of
// their units. It kills the services when that time is over, and ends the report even if the kill cannot be verified.

// excludesByVeto reports whether only that wait keeps the claim's services from running on two nodes.
func (c *claim) excludesByVeto() bool {
	return c.n.cfg.Mode == arbiter.ModeVeto && c.cfg.Guarded && !c.cfg.Overlap
}

// stopsInTime reports whether this node is releasing the claim, and the first attempt to stop its services is under way.
func (c *claim) stopsInTime() bool {
	return c.excludesByVeto() && c.is(Leaving) && c.services.Held.State() == service.Stopping && !c.services.grace.repeated
}

// awaitsStopOf reports whether this node has to wait for the services of a peer.
func (s sight) awaitsStopOf(p *peer) bool {
	if !s.excludesByVeto() || !p.heard(s.now, s.n.keeper.Fresh()) {
		return false
	}
	report, _ := p.report.Claim(s.cfg.Name)
	if a := s.asking.answers[p.name]; a.at.After(p.seen) {
		// The answer may have overtaken the first report of the stop.
		return a.guards && !a.yes && (report.Stopping || report.Holds)
	}
	return report.Stopping
}
