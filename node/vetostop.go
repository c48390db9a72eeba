package node

import (
	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/service"
)

// This file keeps the guarded services of a claim from overlapping during a handover in mode veto. In other modes, the old holder keeps its
// permission until its services have stopped. Mode veto has no permission. So the holder reports that its services are stopping, and the
// backup waits for as long as it hears that.
//
// The backup sets no limit of its own, because only the holder knows the stop timeouts, which may come from systemd units. When those
// timeouts have expired, the holder kills the services. It then stops reporting the stop even if the kill cannot be verified, so that the
// backup does not wait forever.
//
// Guarded services are those that solovip starts and stops. cfg.Overlap says that they may safely run on two nodes for a moment. A sight is
// a claim at one instant.

// excludesByVeto reports whether the backup's wait for the holder's stop is all that keeps the claim's services from running on two
// nodes.
func (c *claim) excludesByVeto() bool {
	return c.n.cfg.Mode == arbiter.ModeVeto && c.cfg.Guarded && !c.cfg.Overlap
}

// stopsInTime reports whether this node is releasing the claim, and the first attempt to stop its services is under way. The result is the
// field Stopping of this node's report. Later attempts do not count, because they may go on forever.
func (c *claim) stopsInTime() bool {
	return c.excludesByVeto() && c.is(Leaving) && c.services.Held.State() == service.Stopping && !c.services.grace.repeated
}

// awaitsStopOf reports whether this node has to wait because the peer is still stopping the claim's services.
func (s sight) awaitsStopOf(p *peer) bool {
	if !s.excludesByVeto() || !p.heard(s.now, s.n.keeper.Fresh()) {
		return false
	}
	report, _ := p.report.Claim(s.cfg.Name)
	if a := s.asking.answers[p.name]; a.at.After(p.seen) {
		// The peer sends periodic reports, and also answers this node's question whether it holds the claim. Here the answer is the newer
		// of the two, but an answer has no field Stopping. It only says whether the peer holds the claim (a.yes), and whether its services
		// may still run (a.guards).
		//
		// Suppose that the peer reports that it holds, begins to stop, and answers before its next report arrives. The last report then
		// still says Holds, although the stop is under way, so Holds counts like Stopping.
		return a.guards && !a.yes && (report.Stopping || report.Holds)
	}
	return report.Stopping
}
