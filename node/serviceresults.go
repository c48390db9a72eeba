package node

import (
	"errors"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/service"
	"github.com/solovip/solovip/node/wording"
)

// This file handles what the drivers of guarded services report: a finished start or stop, or a failure. It passes each report to the
// state machine in package service, logs the outcome, and decides whether the node should give up the claim, so that another node can try.
//
// Guarded services are those that solovip starts and stops, and a guard is the configuration block of one. The machine Held has those that
// run only on the holder, and Always those that run on every node. A service with roles is a database that Always runs and Held promotes to
// primary.

// observation translates the event into the terms of package service.
func (ev GuardsDone) observation() service.Observation {
	o := service.Observation{Unseen: ev.Unseen}
	if ev.Err != nil {
		o.Why = ev.Err.Error()
	}
	// The event is one of three kinds. Stray reports services that somebody else has started. Doubt reports a symptom that does not count
	// as a failure yet, or its end if there is no error: a promotion under way (Promotes), a status command that hangs (Hangs), a state
	// that the driver cannot tell (Unknown), or else a failed health check. Any other event is about a start or a running service if On is
	// set, and about a stop if it is not.
	switch good := ev.Err == nil; {
	case ev.Stray:
		o.Sign = service.Stray
	case ev.Doubt && good:
		o.Sign = service.Clear
	case ev.Doubt && ev.Promotes:
		o.Sign = service.Promoting
	case ev.Doubt && ev.Hangs:
		o.Sign = service.Mute
	case ev.Doubt && ev.Unknown:
		o.Sign = service.Blind
	case ev.Doubt:
		o.Sign = service.Doubt
	case ev.On && good:
		o.Sign = service.Up
	case ev.On:
		o.Sign = service.Broken
	case good:
		o.Sign = service.Down
	default:
		o.Sign = service.NotDown
	}
	return o
}

// done handles a driver's report: the result of a start or a stop, or a change in a service's health.
func (s *services) done(now time.Time, ev GuardsDone) {
	m := s.Of(ev.Always)
	o := ev.observation()
	// A failed service is normally restarted here a few times, but clients wait during each attempt. If they have already waited for
	// seconds, and another node could take over, the failure uses up all remaining restarts (Final). This applies only to the services
	// whose start has a time limit, which onTrial returns.
	if o.Sign == service.Broken && m == s.onTrial() && s.c.at(now).tooLateToRestart() && s.hasBackup(now) {
		o = o.Final(s.rules())
	}
	switch {
	case s.Excuses(now, m, o): // an operator has paused the supervision, so a failure does not count
		m.ObserveInPause(now, o)
	// A reload has just added a guard, and the start that puts its service under supervision is still due (Rechecks). The driver may find
	// that service running already, which is expected on the holder.
	case ev.Stray && m.Rechecks() && s.c.is(Held):
	case ev.Stray && s.roles.spares(s.c.at(now)): // not a stray: a primary that solovip has found running is left alone
	case o.Sign == service.Down || o.Sign == service.NotDown:
		s.observe(now, ev.Always, o, false)
		s.stopped(now, ev)
	default:
		// ev.Before says that the failed guard is one that starts before the VIP is added. A failure of a promoted database's server counts
		// the same, because the server restarts as a replica, and has to be promoted again before clients may reach it.
		ofPromotedServer := ev.Always && s.c.cfg.Stateful.Roles && s.Held.MayRun()
		s.observe(now, ev.Always, o, ev.Before || ofPromotedServer)
	}
}

// observe passes an observation to the machine, and draws the consequences for the claim. early says that it is about a guard that
// comes before the address.
func (s *services) observe(now time.Time, always bool, o service.Observation, early bool) {
	c := s.c
	m := s.Of(always)
	outcome := s.Observe(now, s.rules(), m, o)
	switch outcome {
	case service.Started:
		if took, cold := m.ColdStart(); cold && m == s.onTrial() { // a normal start sets the time limit of later ones
			c.damping.Started(took)
		}
		// Unseen names the guards that have been started, but cannot see whether their services run.
		if o.Unseen != "" {
			c.n.tell(Warning, c.cfg.Name, wording.StartedUnseen, wording.ServiceUnseen(o.Unseen))
		} else if !always {
			c.n.tell(Info, c.cfg.Name, wording.ServicesStarted, wording.Verbatim(strings.Join(c.cfg.Guards, ", ")))
		}
	case service.Ended, service.NotStarted:
		s.tellBroken(m, outcome)
		// Only a node that has the claim, and whose services should be running, has anything to give up.
		if c.serves() {
			s.failed(now, m, early && c.is(Held) && c.comesEarly())
		}
	case service.NotStopped:
		tellFailure(c.n, c.cfg.Name, wording.ServicesNotStopped, errors.New(o.Why))
	// The driver can no longer tell whether the services run. They may well be fine, so the claim stays for now.
	case service.Lost:
		tellFailure(c.n, c.cfg.Name, wording.ServicesUnknown, errors.New(o.Why))
	case service.Abandoned: // they were stopped because their status command hangs
		if c.serves() {
			s.giveUp(now, m)
		}
	case service.FirstStray: // only the first one is logged; the status counts the others
		c.n.tell(Warning, c.cfg.Name, wording.StrayServices, wording.Phrase{})
	case service.Unchanged:
	}
}

// tellBroken logs a failure of the services. The first failure in a row begins an outage, so it is always logged. Later ones go through
// tellFailure, which sums up repetitions.
func (s *services) tellBroken(m *service.Machine, outcome service.Outcome) {
	text := wording.ServiceFailed
	if outcome == service.NotStarted {
		text = wording.ServicesNotStarted
	}
	if count, why := m.Failures(); count == 1 {
		s.c.n.tell(Warning, s.c.cfg.Name, text, wording.Verbatim(why))
	} else {
		tellFailure(s.c.n, s.c.cfg.Name, text, errors.New(why))
	}
}

// stopped records the result of a stop in the fencing history, if this node is being forced to give the claim up. A database with roles is
// a replica (standby) after its demotion.
func (s *services) stopped(now time.Time, ev GuardsDone) {
	switch {
	case ev.Always:
		s.c.n.fencings.step(now, s.c, wording.StepAlwaysStopped, ev.Err)
	// A partial stop is part of a restart, and leaves the services running that come before the address.
	case !s.Held.Partial():
		s.c.n.fencings.step(now, s.c, wording.StepServicesStopped, ev.Err)
		if !s.Held.MayRun() && s.c.cfg.Stateful.Roles {
			s.roles.see(now, arbiter.RoleStandby)
		}
	}
}

// failed draws the consequences of a failure on the holder. early says that the failed guard starts before the VIP is added. Such a guard
// is never restarted while clients can reach this host, so its failure always ends the holding, although this node may take the claim
// again.
//
// After any failure, the node leaves the claim to others if shouldGiveUp says so.
func (s *services) failed(now time.Time, m *service.Machine, early bool) {
	if early {
		_, why := m.Failures()
		s.c.damping.Fail(now, damping.Failure{Cause: damping.EarlyGuard, Why: wording.EarlyGuardFailed(why).String()})
	}
	if s.shouldGiveUp(now, m, early) {
		s.giveUp(now, m)
	}
}

// shouldGiveUp reports whether the services have used up their restarts, and another node would serve. Without such a node the holder
// keeps trying, because a VIP whose service may come back is better than no VIP.
func (s *services) shouldGiveUp(now time.Time, m *service.Machine, early bool) bool {
	tries := s.c.cfg.GuardTries
	if tries <= 0 {
		return false // the configuration says never to
	}
	failures, _ := m.Failures()
	usedUp := early || failures >= tries
	// others returns the best that the other nodes offer, and Serving means that one of them is healthy and would take the claim.
	return usedUp && s.c.at(now).others() == readiness.Serving
}

// giveUp leaves the claim to a node that may run the services better. It only records the failure. That bars this node from the claim for a
// while, so the next evaluation of the claim releases it in an orderly way.
//
// The record includes the likely next holder. If the services keep failing on that node too, this node leaves it undisturbed for longer
// each time, so that the claim does not circle between them. In plain VRRP no next holder is known, so that time does not grow.
func (s *services) giveUp(now time.Time, m *service.Machine) {
	s.c.n.tell(Warning, s.c.cfg.Name, wording.GivingUp, wording.Verbatim(m.Why()))
	next := s.c.at(now).nextHolder()
	s.c.damping.Fail(now, damping.Failure{Cause: damping.Service, Why: m.Why(), Next: next})
	s.GiveUp()
}
