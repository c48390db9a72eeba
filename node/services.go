package node

import (
	"time"

	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/service"
	"github.com/solovip/solovip/internal/core/wording"
)

// services connects a claim with the state machine of its guarded services. It turns the claim's phase and permission into the machine's
// goal, the machine's steps into actions, and their results into observations.
type services struct {
	c *claim
	service.Group

	formerWait
	grace    grace     // of the stop of those that run only where the claim is held
	restarts bool      // those that run on every node are taking their time to stop
	retimed  time.Time // when a reload last changed how long they take to stop; zero: never

	told wording.Phrase // why they do not run although the claim is held here, as last logged

	pause      pause
	roles      roles
	succession successionState
}

func (s *services) rules() service.Rules {
	cfg := &s.c.cfg
	return service.Rules{Tries: cfg.GuardTries, Roles: cfg.Stateful.Roles, Early: s.c.comesEarly(), Timed: cfg.GuardTimed}
}

// hasBackup reports whether the services should run here, and a healthy node would take the claim.
func (s *services) hasBackup(now time.Time) bool {
	return s.c.serves() && s.c.at(now).others() == readiness.Serving
}

// reconcile starts and stops the guarded services as the phase of the claim requires.
func (s *services) reconcile(now time.Time) {
	c := s.c
	s.endPause(now)
	proven := s.onTrial().Steady(now) && c.is(Held)
	if proven && c.damping.StaysOut(readiness.Serving).Before(now) {
		c.damping.Proven(now)
	}
	// Permission is for a name. Two nodes that did not hear each other may run one service under two names, and one has to stop.
	runHere := c.is(Held) && s.Held.MayRun()
	if _, why := c.at(now).servedElsewhere(); runHere && !why.IsZero() {
		c.letGo(now, releaseReason{to: c.at(now).successor(), why: why}, "")
	}
	if s.awaitsRestart(now) && s.shouldGiveUp(now, &s.Held, false) { // another node has become ready since the failure
		s.giveUp(now, &s.Held)
		c.again(now)
	}
	s.endTrial(now)
	if c.cfg.Guarded {
		s.endWait(now, false)
		s.reconcileHeld(now)
	}
	if c.cfg.GuardedAlways {
		s.endWait(now, true)
		s.reconcileAlways(now)
	}
}

// quiet reports whether the services are as they should be, and only an event about them or their claim can change that. What follows
// a failure depends on the time and on the other nodes, and so do roles.
func (s *services) quiet(now time.Time) bool {
	c := s.c
	if !c.hasGuards() {
		return true
	}
	well := func(m *service.Machine) bool {
		failures, _ := m.Failures()
		return m.State() == service.Running && (failures == 0 || m.Steady(now))
	}
	switch {
	case c.cfg.Stateful.Guard != "", !s.PausedUntil.IsZero(), s.Missed(), now.Before(s.from):
		return false
	case c.cfg.GuardedAlways && !well(&s.Always):
		return false
	case !c.is(Held):
		beingProven := !c.cfg.Guarded && c.at(now).unproven()
		return !s.Held.MayRun() && !beingProven && !now.Before(c.damping.StaysOut(readiness.Serving))
	}
	return !c.damping.HasFailed() && (!c.cfg.Guarded || well(&s.Held))
}

// awaitsRestart reports whether the holder's services have failed, and it has not given the claim up for that.
func (s *services) awaitsRestart(now time.Time) bool {
	failures, _ := s.Held.Failures()
	failed := s.Held.State() == service.Failed && failures > 0
	monitored := s.c.serves() && s.PausedUntil.IsZero()
	return failed && monitored && s.c.at(now).unfit().Code == ""
}

// endWait ends the wait for services that are up but not ready, if another node would do better.
func (s *services) endWait(now time.Time, always bool) {
	m := s.Of(always)
	if m.State() != service.Starting || s.Paused(now) {
		return
	}
	if !always && s.c.at(now).restartIsTrial() {
		return
	}
	failure, at := m.Overdue(now, s.rules(), s.hasBackup(now))
	s.c.again(at)
	if failure != nil {
		s.observe(now, always, *failure, false)
		s.c.again(now)
	}
}

// reconcileHeld starts and stops the services that run only where the claim is held.
func (s *services) reconcileHeld(now time.Time) {
	c := s.c
	run := false
	if c.serves() {
		run = s.clearToRun(now)
	}
	to := service.Goal{
		Run:       run,
		Before:    c.prepares(),
		KeepEarly: !c.prepares() && c.comesEarly(),
		Permitted: c.is(Adding, Held, Leaving),
		Backup:    s.hasBackup(now),
	}
	// A start without the record of who last ran the service could serve old data, or leave the next holder to do so.
	switch {
	case run && c.prepares():
		to.Wait = !s.succession.readRecord(now) // clients cannot reach the service yet, so the write may come later
	case run && c.is(Held):
		to.Wait = !s.succession.writeRecord(now)
	default:
		to.Wait = true
	}
	// Once the permission has ended, the next holder waits only for as long as a kill takes.
	l, leaves := c.phase.(*leaving)
	to.Kill = leaves && (l.forced || !c.permission.Permitted(now))
	repeats := s.Held.State() == service.Unstopped
	step, again := s.StepHeld(now, s.rules(), to)
	c.again(again)
	if step.Do == service.Stop {
		s.grace.begin(now, step.Permitted, repeats)
	}
	s.order(step, false)
	s.watchGrace(now)
	if c.cfg.Stateful.Guard != "" {
		s.roles.reconcile(now)
		s.succession.reconcile(now)
	}
}

// clearToRun makes sure that no other node runs the holder's services, and returns whether they may run here now.
func (s *services) clearToRun(now time.Time) (run bool) {
	started := s.Held.MayRun()
	overlap := s.c.cfg.Overlap
	formerMayRun := false
	// Once started they keep running, even if the answers that allowed an early start are no longer fresh. With overlap a start
	// proves nothing, so the wait goes on beside them.
	if !started || overlap {
		formerMayRun = s.pollFormer(now)
	}
	if !started {
		if formerMayRun && !overlap {
			return false // they would run on two nodes
		}
		underOtherName, why := s.c.at(now).servedElsewhere()
		s.tellElsewhere(why)
		if underOtherName {
			return false // the same: the permission for this claim does not exclude one of another name
		}
	}
	if !formerMayRun {
		s.forgetFormer()
	}
	return true
}

// reconcileAlways keeps the services running that run on every node, and kills them while this one is fenced.
func (s *services) reconcileAlways(now time.Time) {
	c := s.c
	run := !c.isFenced()
	to := service.Goal{Run: run, Wait: c.cfg.Stateful.Roles && c.n.stopping, Kill: true, Permitted: true}
	step, again := s.StepAlways(now, s.rules(), to)
	c.again(again)
	if step.Do != service.Nothing {
		s.restarts = step.Permitted
	}
	s.order(step, true)
	stopsInOrder := s.restarts && s.Always.State() == service.Stopping
	if !run && stopsInOrder { // a fencing does not wait for a restart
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
		// Without Until a daemon that is frozen now would start them after its permission has ended.
		c.n.emit(StartGuards{Claim: c.cfg.Name, Token: c.token, Until: c.verdict.Until, Before: step.Before})
	}
}

// tune follows a reload that adds guards or changes their times.
func (s *services) tune(now time.Time, next ClaimConfig) {
	cfg := s.c.cfg
	otherTimes := cfg.GuardLimit != next.GuardLimit || cfg.GuardKill != next.GuardKill
	if s.Held.MayRun() && otherTimes {
		s.retimed = now
	}
	if len(next.GuardVersions) > len(cfg.GuardVersions) {
		s.Held.Recheck(s.c.is(Held))
		s.Always.Recheck(true)
		s.c.damping.ForgetStarts()
	}
}

// tellElsewhere logs once that another node may be running the services for a claim of another name.
func (s *services) tellElsewhere(why wording.Phrase) {
	if !why.IsZero() && why != s.told {
		s.c.n.tell(Warning, s.c.cfg.Name, wording.MayRunElsewhere, why)
	}
	s.told = why
}
