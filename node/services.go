package node

import (
	"errors"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/backoff"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/service"
)

// services connects a claim with the state machine of its guarded services. It turns the claim's phase and permission into the machine's
// goal, the machine's steps into actions, and their results into observations.
type services struct {
	c *claim
	service.Group

	doubt
	grace    grace     // of the stop of those that run only where the claim is held
	restarts bool      // those that run on every node are taking their time to stop
	retimed  time.Time // when a reload last changed how long they take to stop; zero: never

	told string // why they do not run although the claim is held here, as last logged

	pause      pause
	roles      roles
	succession line
}

func (s *services) rules() service.Rules {
	cfg := &s.c.cfg
	return service.Rules{Tries: cfg.GuardTries, Roles: cfg.Stateful.Roles, Early: s.c.comesEarly(), Timed: cfg.GuardTimed}
}

// hasBackup reports whether the services should run here, and a healthy node would take the claim.
func (s *services) hasBackup(now time.Time) bool {
	return s.c.serves() && s.c.at(now).others() == backoff.Serving
}

// settle starts and stops the guarded services as the phase of the claim requires.
func (s *services) settle(now time.Time) {
	c := s.c
	s.endPause(now)
	steady := s.Of(!c.cfg.Guarded).Steady(now)
	if steady && c.is(Held) && c.backoff.Until(backoff.Serving).Before(now) {
		c.backoff.Forget()
	}
	if _, why := c.at(now).servedElsewhere(); why != "" && c.is(Held) && s.Held.MayRun() {
		c.letGo(now, farewell{to: c.at(now).successor(), why: why}, "") // possible if the nodes did not hear each other before
	}
	if failures, _ := s.Held.Failures(); c.serves() && s.Held.State() == service.Failed && failures > 0 && s.PausedUntil.IsZero() && c.at(now).unfit().Code == "" {
		if s.failed(now, &s.Held, false) { // another node has become ready since the failure
			c.again(now)
		}
	}
	if c.cfg.Guarded {
		s.endWait(now, false)
		s.settleHeld(now)
	}
	if c.cfg.GuardedAlways {
		s.endWait(now, true)
		s.settleAlways(now)
	}
}

// endWait ends the wait for services that are up but not ready, if another node would do better.
func (s *services) endWait(now time.Time, always bool) {
	m := s.Of(always)
	if m.State() != service.Starting || s.Paused(now) {
		return
	}
	failure, at := m.Overdue(now, s.rules(), s.hasBackup(now))
	if s.c.again(at); failure != nil {
		s.observe(now, always, *failure, false)
		s.c.again(now)
	}
}

// settleHeld starts and stops the services that run only where the claim is held.
func (s *services) settleHeld(now time.Time) {
	c := s.c
	// Once started they keep running, even if the answers that allowed an early start are no longer fresh.
	started, overlap := s.Held.MayRun(), c.cfg.Overlap
	former := c.serves() && (!started || overlap) && s.wait(now)
	to := service.Goal{Before: c.prepares(), KeepEarly: !c.prepares() && c.comesEarly(), Permitted: c.is(Adding, Held, Leaving), Backup: s.hasBackup(now)}
	if to.Run = c.serves() && (started || (!former || overlap) && !s.elsewhere(now)); to.Run && !former {
		s.forgetFormer()
	}
	if c.prepares() {
		to.Wait = !to.Run || !s.succession.read(now)
	} else {
		to.Wait = !to.Run || !c.is(Held) || !s.succession.recorded(now)
	}
	l, leaves := c.phase.(*leaving)
	to.Kill = leaves && (l.forced || !c.permission.Permitted(now))
	repeats := s.Held.State() == service.Unstopped
	step, again := s.StepHeld(now, s.rules(), to)
	if c.again(again); step.Do == service.Stop {
		s.grace.begin(now, step.Permitted, repeats)
	}
	s.order(step, false)
	s.watchGrace(now)
	if c.cfg.Stateful.Guard != "" {
		s.roles.settle(now)
		s.succession.settle(now)
	}
}

// settleAlways keeps the services running that run on every node, and kills them while this one is fenced.
func (s *services) settleAlways(now time.Time) {
	c := s.c
	run := c.n.fencings.open[c.cfg.Name] == nil
	step, again := s.StepAlways(now, s.rules(), service.Goal{Run: run, Wait: c.cfg.Stateful.Roles && c.n.stopping, Kill: true, Permitted: true})
	if c.again(again); step.Do != service.Nothing {
		s.restarts = step.Permitted
	}
	s.order(step, true)
	if !run && s.restarts && s.Always.State() == service.Stopping { // a fencing does not wait for a restart
		s.restarts = false
		c.n.emit(HurryGuards{Claim: c.cfg.Name, Always: true})
	}
}

// order turns a step into an action.
func (s *services) order(step service.Step, always bool) {
	switch c := s.c; {
	case step.Do == service.Stop:
		c.n.emit(StopGuards{Claim: c.cfg.Name, Always: always, Kill: step.Kill, Permitted: step.Permitted, After: step.After})
	case step.Do == service.Start && always:
		c.n.emit(StartGuards{Claim: c.cfg.Name, Always: true, Token: c.token})
	case step.Do == service.Start:
		c.n.emit(StartGuards{Claim: c.cfg.Name, Token: c.token, Until: c.verdict.Until, Before: step.Before})
	}
}

// tune follows a reload that adds guards or changes their times.
func (s *services) tune(now time.Time, next ClaimConfig) {
	cfg := s.c.cfg
	if s.Held.MayRun() && (cfg.GuardLimit != next.GuardLimit || cfg.GuardKill != next.GuardKill) {
		s.retimed = now
	}
	if len(next.GuardVersions) > len(cfg.GuardVersions) {
		s.Held.Recheck(s.c.is(Held))
		s.Always.Recheck(true)
	}
}

// elsewhere reports whether another node may be running the services for a claim of another name, and logs that once.
func (s *services) elsewhere(now time.Time) bool {
	may, why := s.c.at(now).servedElsewhere()
	if why != "" && why != s.told {
		s.c.n.tell(Warning, s.c.cfg.Name, "this node has the VIP, but does not start its guarded services: they might still be running on another node", why)
	}
	s.told = why
	return may
}

// observation returns the event in the machine's terms.
func (ev GuardsDone) observation() service.Observation {
	o := service.Observation{Unseen: ev.Unseen}
	if ev.Err != nil {
		o.Why = ev.Err.Error()
	}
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

// done handles the result of a start or stop, or the end of a service.
func (s *services) done(now time.Time, ev GuardsDone) {
	m, o := s.Of(ev.Always), ev.observation()
	switch {
	case s.Excuses(now, m, o):
	case ev.Stray && m.Rechecks() && s.c.is(Held): // it ran here before it got its guard
	case ev.Stray && s.roles.spares(s.c.at(now)):
	case o.Sign == service.Down || o.Sign == service.NotDown:
		s.observe(now, ev.Always, o, false)
		s.stopped(now, ev)
	default:
		s.observe(now, ev.Always, o, ev.Before || ev.Always && s.c.cfg.Stateful.Roles && s.Held.MayRun())
	}
}

// observe passes an observation to the machine, and draws the consequences for the claim. early says that it is about a guard that
// comes before the address.
func (s *services) observe(now time.Time, always bool, o service.Observation, early bool) {
	c, m := s.c, s.Of(always)
	switch outcome := s.Observe(now, s.rules(), m, o); outcome {
	case service.Started:
		if o.Unseen != "" {
			c.n.tell(Warning, c.cfg.Name, "the guarded services have started, but solovip would not notice if they crashed", unseenWhy(o.Unseen))
		} else if !always {
			c.n.tell(Info, c.cfg.Name, "the guarded services have started", strings.Join(c.cfg.Guards, ", "))
		}
	case service.Ended, service.NotStarted:
		s.tellBroken(m, outcome)
		if c.serves() {
			s.failed(now, m, early && c.is(Held) && c.comesEarly())
		}
	case service.NotStopped:
		tellFailure(c.n, c.cfg.Name, "solovip cannot verify that the guarded services have stopped", errors.New(o.Why))
	case service.Lost:
		tellFailure(c.n, c.cfg.Name, "solovip cannot tell whether the guarded services run", errors.New(o.Why))
	case service.Abandoned:
		if c.serves() {
			s.giveUp(now, m)
		}
	case service.FirstStray: // the status has the count of the others
		c.n.tell(Warning, c.cfg.Name, "somebody else has started the guarded services on this node: stopping them", "")
	case service.Unchanged:
	}
}

// tellBroken logs a failure. The first one begins an outage, and is never summed up with an earlier one.
func (s *services) tellBroken(m *service.Machine, outcome service.Outcome) {
	text := "a guarded service has ended by itself, or is not healthy"
	if outcome == service.NotStarted {
		text = "the guarded services cannot be started"
	}
	if count, why := m.Failures(); count == 1 {
		s.c.n.tell(Warning, s.c.cfg.Name, text, why)
	} else {
		tellFailure(s.c.n, s.c.cfg.Name, text, errors.New(why))
	}
}

// stopped notes the result of a stop in a fencing that is under way.
func (s *services) stopped(now time.Time, ev GuardsDone) {
	switch {
	case ev.Always:
		s.c.n.fencings.step(now, s.c, stepAlways, ev.Err)
	case !s.Held.Partial(): // else some still run
		if s.c.n.fencings.step(now, s.c, stepGuards, ev.Err); !s.Held.MayRun() && s.c.cfg.Stateful.Roles {
			s.roles.see(now, arbiter.RoleStandby)
		}
	}
}

// failed leaves the claim to another node if its services have failed too often, and reports that. A guard that comes before the address
// (early) is not restarted while clients can reach this host, so its failure always ends the holding.
func (s *services) failed(now time.Time, m *service.Machine, early bool) (gaveUp bool) {
	failures, why := m.Failures()
	if early {
		why = "a guard that comes before the address has failed (" + why + ")"
		s.c.backoff.Fail(now, backoff.Failure{Cause: backoff.EarlyGuard, Why: why})
	}
	if tries := s.c.cfg.GuardTries; tries > 0 && (early || failures >= tries) && s.c.at(now).others() == backoff.Serving {
		s.giveUp(now, m)
		gaveUp = true
	}
	return gaveUp
}

// giveUp leaves the claim to a node that may run its services better. It bars this node from the claim, so that the settle that follows
// lets go in an orderly way. In plain VRRP the time does not grow, because it is not known whether there is another node.
func (s *services) giveUp(now time.Time, m *service.Machine) {
	s.c.n.tell(Warning, s.c.cfg.Name, "giving the VIP up: its guarded services fail here", m.Why())
	next := s.c.at(now).peerRanking().Successor()
	s.c.backoff.Fail(now, backoff.Failure{
		Cause: backoff.Service, Why: m.Why(), Everywhere: next.Has(readiness.ServiceFailed), Alone: !s.c.n.cfg.Mode.Consults(),
	})
	s.GiveUp()
}
