package node

import (
	"time"

	"github.com/solovip/solovip/internal/core/damping"
	"github.com/solovip/solovip/internal/core/service"
)

// A move is a trial of the guarded services. What their good starts have taken, here and elsewhere, limits the next one.

// onTrial returns the services by which a holding is judged.
func (s *services) onTrial() *service.Machine { return s.Of(!s.c.cfg.Guarded) }

// startLimit returns for how long their cold start may be up, but unhealthy; 0: as long as the driver allows.
func (c *claim) startLimit() time.Duration {
	data := c.cfg.Stateful
	mayRecover := data.Roles || data.Early || data.StayOut // that takes as long as it takes
	configuredToWait := c.cfg.GuardTimed || c.cfg.GuardTries == 0
	if mayRecover || configuredToWait || !c.n.cfg.Mode.Consults() {
		return 0
	}
	var elsewhere time.Duration
	for _, name := range c.n.peers.nodes {
		said, _ := c.n.peers.by[name].report.Claim(c.cfg.Name)
		elsewhere = max(elsewhere, said.GoodStart)
	}
	return c.damping.StartLimit(elsewhere)
}

// trialEnds returns when the start that is under way has used up that limit; zero: never.
func (c *claim) trialEnds() time.Time {
	since := c.services.onTrial().UnhealthySince()
	if since.IsZero() || !c.is(Held) || c.startLimit() == 0 {
		return time.Time{}
	}
	return since.Add(c.startLimit())
}

// trialHasFailed reports whether that time has come. The holder then reports a failure, for which other nodes end their waits.
func (s claimView) trialHasFailed() bool { return passed(s.now, s.trialEnds()) }

// endTrial cuts a start short that has used up its limit, if another node would take over.
func (s *services) endTrial(now time.Time) {
	c := s.c
	c.wakeAt(now, c.trialEnds())
	if !c.at(now).trialHasFailed() || s.Paused(now) || !s.hasBackup(now) {
		return
	}
	failure := s.onTrial().CutShort(s.rules(), c.startLimit())
	c.damping.Cut()
	s.observe(now, !c.cfg.Guarded, failure, false)
	c.again(now)
}

// StoreTrial keeps what the guarded services of a claim have shown, until the host is booted. Nobody waits for it.
type StoreTrial struct {
	Claim string
	Trial damping.Trial
}

func (StoreTrial) action() {}

// storeTrial has each change stored. Otherwise an upgrade or a crash of solovip would bring the claim back to a sick service.
func (c *claim) storeTrial() {
	trial := c.damping.Trial()
	if trial == c.n.trials[c.cfg.Name] || !c.n.cfg.Mode.Consults() {
		return
	}
	c.n.trials[c.cfg.Name] = trial
	c.n.emit(StoreTrial{Claim: c.cfg.Name, Trial: trial})
}
