package node

import (
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/service"
	"github.com/solovip/solovip/node/wording"
)

// This file decides when the guarded services of a claim should run. A guarded service is one that solovip starts and stops, and a guard is
// its block in the configuration.
//
// The main rule is that the holder's services never run on two nodes at once. They start only after the previous holder's have stopped, and
// they are killed when this node's permission to hold the claim ends.
//
// Each claim has two state machines. s.Held controls the services that run only on the holder, and s.Always those that run on every node. A
// service with roles, such as a database, uses both: s.Always runs the server, and s.Held promotes that server to primary.
//
// "Early" guards start before the VIP is added. While they start, the claim is said to "prepare".

// services connects a claim with the state machines in package service. It derives their goal from the claim's phase and permission, and
// turns their steps into actions. serviceresults.go handles the results.
type services struct {
	c *claim
	service.Group

	// formerWait is the wait for the previous holder's services, which ends at the time in its field from.
	formerWait
	grace    grace     // the time that the holder's services get for an orderly stop before they are killed
	restarts bool      // the last step of Always was an orderly stop, which is the first half of a restart
	retimed  time.Time // when a reload last changed the stop times of the holder's running services; zero if none has

	told wording.Phrase // the last logged reason why the services do not run although this node holds the claim
	// seenElsewhere says that another node had one of the services in a claim of another name, and is not known to have given it up.
	seenElsewhere bool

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
	// c.damping remembers this node's recent failures, and keeps the node away from the claim for a while after them. The failures are
	// forgotten once the services have run steadily on this holder, but not before the longest of those waits (StaysOut) has ended. onTrial
	// picks the services that count: those that run only on the holder if there are any, and otherwise those that run everywhere.
	proven := s.onTrial().Steady(now) && c.is(Held)
	if proven && c.damping.StaysOut(readiness.Serving).Before(now) {
		c.damping.Proven(now)
	}
	// A permission covers one claim name. If two nodes have the same service in differently named claims, and could not reach each
	// other, both may have started it. One of them then has to stop.
	runHere := c.is(Held) && s.Held.MayRun()
	// servedElsewhere gives a reason only on the node that has to give way.
	if _, why := c.at(now).servedElsewhere(); runHere && !why.IsZero() {
		c.letGo(now, releaseReason{to: c.at(now).successor(), why: why}, "")
	}
	// A holder that is waiting to restart failed services may give the claim up instead. c.again(t) has the claim evaluated again at t.
	if s.awaitsRestart(now) && s.shouldGiveUp(now, &s.Held, false) { // another node has become ready since the failure
		s.giveUp(now, &s.Held)
		c.again(now)
	}
	s.endTrial(now) // abandons a first start that has used up its time limit
	// cfg.Guarded says that some services run only on the holder, and cfg.GuardedAlways that some run on every node.
	if c.cfg.Guarded {
		s.endWait(now, false)
		s.reconcileHeld(now)
	}
	if c.cfg.GuardedAlways {
		s.endWait(now, true)
		s.reconcileAlways(now)
	}
}

// quiet reports whether the services are in their intended state, so that the claim need not be evaluated again until an event concerns
// it. That is not so after a failure or with roles, because the next step then depends on the time and on the other nodes.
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
	// The claim has to be watched if the cluster records who last ran its service (Stateful.Guard), if an operator has paused supervision,
	// if a service has failed during such a pause (Missed), or if the previous holder's services may still be running (s.from).
	case c.cfg.Stateful.Guard != "", !s.PausedUntil.IsZero(), s.Missed(), now.Before(s.from):
		return false
	case c.cfg.GuardedAlways && !well(&s.Always):
		return false
	case !c.is(Held):
		return !s.Held.MayRun() && !c.at(now).isBeingProven() && !now.Before(c.damping.StaysOut(readiness.Serving))
	}
	// A holder with a failure on record is not quiet. reconcile has to clear that failure once the services have run steadily, and no event
	// announces that moment.
	return !c.damping.HasFailed() && (!c.cfg.Guarded || well(&s.Held))
}

// awaitsRestart reports whether the holder's services have failed and are waiting for a restart, without the claim having been given up.
func (s *services) awaitsRestart(now time.Time) bool {
	failures, _ := s.Held.Failures()
	failed := s.Held.State() == service.Failed && failures > 0
	monitored := s.c.serves() && s.PausedUntil.IsZero()
	// unfit gives a reason once this node has decided to leave the claim to others.
	return failed && monitored && s.c.at(now).unfit().Code == ""
}

// endWait fails a start that is running but has not become ready in time, provided that another node would do better. always selects the
// services that run on every node.
func (s *services) endWait(now time.Time, always bool) {
	m := s.Of(always)
	if m.State() != service.Starting || s.Paused(now) {
		return
	}
	if !always && s.c.at(now).restartIsTrial() { // the other nodes have failed too, so endTrial's longer limit applies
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
	// serves is true from the start of the early guards until this node begins to release the claim.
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
	// For a service with data, the cluster records which node ran it last (see succession.go). This node reads the record before a start,
	// or it might serve outdated data. It also writes the record before clients can reach the service, or the next holder would not know
	// that its own data is outdated.
	switch {
	case run && c.prepares():
		to.Wait = !s.succession.readRecord(now) // clients cannot reach the service yet, so the write may come later
	case run && c.is(Held):
		to.Wait = !s.succession.writeRecord(now)
	default:
		to.Wait = true
	}
	// Once the permission has ended, the next holder waits only for as long as a kill takes, so there is no time for an orderly stop.
	l, leaves := c.phase.(*leaving)
	// A release is forced if the permission had already ended when it began. The permission may also end during an orderly release.
	to.Kill = leaves && (l.forced || !c.permission.Permitted(now))
	// Unstopped means that an earlier stop could not be verified, so a stop that begins now is a repetition.
	repeats := s.Held.State() == service.Unstopped
	step, again := s.StepHeld(now, s.rules(), to)
	c.again(again)
	if step.Do == service.Stop {
		s.grace.begin(now, step.Permitted, repeats)
	}
	s.order(step, false)
	// An orderly stop may take long. watchGrace keeps the permission alive meanwhile, and has the services killed when their time is up.
	s.watchGrace(now)
	// Stateful.Guard is set if the members keep a record of who last ran the service, which they do with roles or stay_out.
	if c.cfg.Stateful.Guard != "" {
		s.roles.reconcile(now)
		s.succession.reconcile(now)
	}
}

// clearToRun reports whether the holder's services may run here now, because no other node can still be running them.
func (s *services) clearToRun(now time.Time) (run bool) {
	// MayRun is true from the beginning of a start until a verified stop.
	started := s.Held.MayRun()
	overlap := s.c.cfg.Overlap // the configuration says that running on two nodes for a moment does no harm
	formerMayRun := false
	// pollFormer asks whether the previous holder's services may still be running. Normally that matters only before the start: services
	// that have started keep running, even if the peers' answers become stale later. With overlap the services start without waiting for
	// the answer, so the polling goes on until the previous holder's are known to have stopped.
	if !started || overlap {
		formerMayRun = s.pollFormer(now)
	}
	if !started {
		underOtherName, why := s.c.at(now).servedElsewhere()
		// The other node's record may be gone only because the witness has lost it.
		mayBeLost := s.seenElsewhere && s.c.at(now).mayOverlookHolder()
		s.seenElsewhere = !why.IsZero() || mayBeLost
		if formerMayRun && !overlap {
			return false // they would run on two nodes
		}
		s.tellElsewhere(why)
		if underOtherName || s.seenElsewhere {
			return false // the permission for this claim does not exclude a claim of a different name with the same service
		}
	}
	if !formerMayRun {
		s.forgetFormer()
	}
	return true
}

// reconcileAlways keeps the services running that run on every node, and kills them while this one is fenced. A node is fenced after it has
// been forced to give the claim up.
func (s *services) reconcileAlways(now time.Time) {
	c := s.c
	run := !c.isFenced()
	// Wait keeps a database's server from being started while the daemon is shutting down. Kill takes effect only when run is false, so it
	// makes a fenced node kill the services. Permitted lets a restart stop them in an orderly way.
	to := service.Goal{Run: run, Wait: c.cfg.Stateful.Roles && c.n.stopping, Kill: true, Permitted: true}
	step, again := s.StepAlways(now, s.rules(), to)
	c.again(again)
	if step.Do != service.Nothing {
		s.restarts = step.Permitted
	}
	s.order(step, true)
	stopsInOrder := s.restarts && s.Always.State() == service.Stopping
	if !run && stopsInOrder { // the node was fenced during the orderly stop of a restart, so the services are killed now
		s.restarts = false
		c.n.emit(HurryGuards{Claim: c.cfg.Name, Always: true})
	}
}

// order emits the action that carries out a step.
func (s *services) order(step service.Step, always bool) {
	switch c := s.c; {
	case step.Do == service.Stop:
		c.n.emit(StopGuards{Claim: c.cfg.Name, Always: always, Kill: step.Kill, Permitted: step.Permitted, After: step.After})
	case step.Do == service.Start && always:
		c.n.emit(StartGuards{Claim: c.cfg.Name, Always: true, Token: c.token})
	case step.Do == service.Start:
		// Until is when the permission ends. Without it, a daemon that freezes now and wakes up later would start the services too late.
		c.n.emit(StartGuards{Claim: c.cfg.Name, Token: c.token, Until: c.verdict.Until, Before: step.Before})
	}
}

// tune adapts the running services to a reload that adds guards or changes their stop times.
func (s *services) tune(now time.Time, next ClaimConfig) {
	cfg := s.c.cfg
	otherTimes := cfg.GuardLimit != next.GuardLimit || cfg.GuardKill != next.GuardKill
	// The other nodes derive their wait from the stop times, and learn the new ones only a little later. watchGrace therefore supervises a
	// stop that begins soon after the change, and kills the services if the permission ends.
	if s.Held.MayRun() && otherTimes {
		s.retimed = now
	}
	if len(next.GuardVersions) > len(cfg.GuardVersions) { // the reload has added a guard, which has to start, and may make starts slower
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
