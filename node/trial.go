package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/service"
)

// Guarded services that run only on the holder cannot be tested on a backup. So each start after a move of their claim is a trial, with a
// time limit that comes from earlier successful starts on any node.
//
// For example, nginx normally becomes healthy within 4 s, so it gets 12 s. If it is still unhealthy then and another node could take
// over, the holder skips its remaining restarts and hands over. Otherwise clients would wait for the full start timeout of each restart.
//
// Guarded services are those that solovip starts and stops, and a guard is the configuration block of one. c.damping remembers the start
// times and the failures. Mode.Consults is false only in plain VRRP, where a node knows nothing about the others, and so has no trials.

// onTrial returns the services whose start is judged: those that run only on the holder if there are any, and otherwise those that run
// on every node. cfg.Guarded says that the claim has services that run only on the holder, and Of(true) returns those that run on every
// node.
func (s *services) onTrial() *service.Machine { return s.Of(!s.c.cfg.Guarded) }

// usualLimit returns how long the services may be running but unhealthy after a start. It returns 0 if there is no trial, and only the
// guard's own timeout applies.
func (c *claim) usualLimit() time.Duration {
	data := c.cfg.Stateful
	// These settings mark a database: it is promoted on the holder (Roles), starts before the VIP (Early), or has stay_out.
	mayRecover := data.Roles || data.Early || data.StayOut        // a database may be recovering, and must not be interrupted
	configuredToWait := c.cfg.GuardTimed || c.cfg.GuardTries == 0 // the operator has set a start_timeout, or has ruled out giving up
	if mayRecover || configuredToWait || !c.n.cfg.Mode.Consults() {
		return 0
	}
	var elsewhere time.Duration
	for _, name := range c.n.peers.nodes {
		said, _ := c.n.peers.by[name].report.Claim(c.cfg.Name)
		// GoodStart is how long the services take to become healthy on that peer, or 0 if they have not started there yet.
		elsewhere = max(elsewhere, said.GoodStart)
	}
	return c.damping.UsualLimit(elsewhere)
}

// startLimit returns the time limit for the current start, which is normally usualLimit. If the services have failed on every other node,
// they may only have become slow, and another move would throw the progress of this start away. So the limit grows then.
func (s claimView) startLimit() time.Duration {
	// If no service runs only on the holder, a backup shows beforehand whether its services work, so the limit never grows.
	if !s.cfg.Guarded {
		return s.usualLimit()
	}
	return s.damping.StartLimit(s.usualLimit(), s.comparedPeers())
}

// trialEnds returns when the current start will have used up its limit, or the zero time if no limit applies.
func (s claimView) trialEnds() time.Time {
	// The time counts only while a service is up but fails its health check. A unit that is still starting has its own timeout.
	since := s.services.onTrial().UnhealthySince()
	if since.IsZero() || !s.is(Held) || s.usualLimit() == 0 {
		return time.Time{}
	}
	return since.Add(s.startLimit())
}

// inLongStart reports whether the current start has a longer limit than usual because the services have failed on another node, and has not
// used that limit up. `guard resume` on that node would shorten it.
func (s claimView) inLongStart() bool {
	longer := s.now.Before(s.trialEnds()) && s.startLimit() > s.usualLimit()
	return longer && slices.ContainsFunc(s.comparedPeers().Nodes, s.damping.FailedInOutage)
}

// watchServices tells the claim's damping.Record which node is the holder, and whether the guarded services run there. It also lets the
// Record see which of the peers that were offered the claim have since tried the services and failed.
func (s claimView) watchServices() {
	holder := s.n.cfg.Name
	if !s.is(Held) {
		holder = s.peerThat(func(r arbiter.ClaimReport) bool { return r.Holds })
	}
	condition, _ := s.conditionOn(holder)
	s.damping.WatchServices(s.now, holder, condition == arbiter.Serving)
	s.damping.WatchPeers(s.comparedPeers)
}

// restartIsTrial reports whether a restart should get the time limit of a trial. Normally, services that were healthy and have failed get
// only a short time to restart, because a backup can take over. If they have already failed on every node that could take over, a quick
// move would probably not help, so the longer limit applies.
func (s claimView) restartIsTrial() bool {
	hasNotFailed := func(n readiness.Node) bool {
		// The node would take the claim, knows of nothing that would keep it from serving anybody, and did not fail when it last held.
		return n.Willing && n.Level != readiness.Broken && !n.FailedTrial()
	}
	return s.usualLimit() > 0 && !slices.ContainsFunc(s.comparedPeers().Nodes, hasNotFailed)
}

// restartWithin limits the restarts after a failed start: once clients have waited this long for the services, the holder tries no more.
const restartWithin = 5 * time.Second

// tooLateToRestart reports whether a failure of the current start should use up the remaining restarts. Each restart gets a whole time
// limit, so a service that crashes 9 s into each 10 s limit would otherwise keep clients waiting three times that long.
func (s claimView) tooLateToRestart() bool {
	if s.trialEnds().IsZero() {
		return false
	}
	waited := s.now.Sub(s.services.onTrial().UnhealthySince())
	// Services that run only on the holder have been down for clients during all earlier attempts on this holder, too.
	if s.cfg.Guarded {
		waited = max(waited, s.damping.DownOnHolderFor(s.now))
	}
	return waited >= restartWithin
}

// trialHasFailed reports whether the current start has used up its limit. The holder then reports a failure, so that other nodes stop
// waiting and offer to take over.
func (s claimView) trialHasFailed() bool { return passed(s.now, s.trialEnds()) }

// endTrial cuts a start short that has used up its limit, if another node would take over.
func (s *services) endTrial(now time.Time) {
	c := s.c
	c.wakeAt(now, c.at(now).trialEnds())
	// Nothing is cut short while an operator has paused the supervision, or if no healthy node would take the claim (hasBackup).
	if !c.at(now).trialHasFailed() || s.Paused(now) || !s.hasBackup(now) {
		return
	}
	failure := s.onTrial().CutShort(s.rules(), c.at(now).startLimit())
	// The second argument selects the services that run on every node, as in onTrial.
	s.observe(now, !c.cfg.Guarded, failure, false)
	c.again(now)
}

// StoreTrial tells the daemon to store how a claim's guarded services have done on this node, until the next reboot. No event follows.
type StoreTrial struct {
	Claim string
	Trial damping.Trial
}

func (StoreTrial) action() {}

// storeTrial emits a StoreTrial if the trial's result has changed. Otherwise a restart of solovip would forget the failure, and bring
// the claim back to a broken service.
func (c *claim) storeTrial() {
	trial := c.damping.Trial()
	if trial == c.n.trials[c.cfg.Name] || !c.n.cfg.Mode.Consults() {
		return
	}
	c.n.trials[c.cfg.Name] = trial
	c.n.emit(StoreTrial{Claim: c.cfg.Name, Trial: trial})
}
