package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/damping"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/service"
)

// A move is a trial of the guarded services. What their good starts have taken, here and elsewhere, limits the next one.

// onTrial returns the services by which a holding is judged.
func (s *services) onTrial() *service.Machine { return s.Of(!s.c.cfg.Guarded) }

// usualLimit returns for how long their start may be up, but unhealthy; 0: as long as the driver allows.
func (c *claim) usualLimit() time.Duration {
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
	return c.damping.UsualLimit(elsewhere)
}

// startLimit returns that limit for the present start. It is longer once the services have failed on every node.
func (s claimView) startLimit() time.Duration {
	if !s.cfg.Guarded { // services that run on every node show on a backup whether they work
		return s.usualLimit()
	}
	return s.damping.StartLimit(s.usualLimit(), s.comparedPeers())
}

// trialEnds returns when the start that is under way has used up that limit; zero: never.
func (s claimView) trialEnds() time.Time {
	since := s.services.onTrial().UnhealthySince()
	if since.IsZero() || !s.is(Held) || s.usualLimit() == 0 {
		return time.Time{}
	}
	return since.Add(s.startLimit())
}

// watchServices tells the record of moves on which node the guarded services run, or should run.
func (s claimView) watchServices() {
	holder := s.n.cfg.Name
	if !s.is(Held) {
		holder = s.peerThat(func(r arbiter.ClaimReport) bool { return r.Holds })
	}
	condition, _ := s.conditionOn(holder)
	s.damping.WatchServices(s.now, holder, condition == arbiter.Serving)
	s.damping.WatchPeers(s.comparedPeers)
}

// restartIsTrial reports whether a restart gets the limit of a trial instead of its own, which is much shorter. That is so if the services
// have failed on each node that would take over: a move there will probably not help.
func (s claimView) restartIsTrial() bool {
	hasNotFailed := func(n readiness.Node) bool {
		return n.Willing && n.Level != readiness.Broken && !n.Has(readiness.ServiceFailed)
	}
	return s.usualLimit() > 0 && !slices.ContainsFunc(s.comparedPeers().Nodes, hasNotFailed)
}

// outlastedTrial reports whether the start that is under way has been unhealthy for longer than the usual limit. If the driver then gives
// it up, further starts on this node would only keep the clients waiting as long again.
func (s claimView) outlastedTrial() bool {
	since := s.services.onTrial().UnhealthySince()
	return !s.trialEnds().IsZero() && s.now.Sub(since) >= s.usualLimit()
}

// trialHasFailed reports whether that time has come. The holder then reports a failure, for which other nodes end their waits.
func (s claimView) trialHasFailed() bool { return passed(s.now, s.trialEnds()) }

// endTrial cuts a start short that has used up its limit, if another node would take over.
func (s *services) endTrial(now time.Time) {
	c := s.c
	c.wakeAt(now, c.at(now).trialEnds())
	if !c.at(now).trialHasFailed() || s.Paused(now) || !s.hasBackup(now) {
		return
	}
	failure := s.onTrial().CutShort(s.rules(), c.at(now).startLimit())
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
