package node

import (
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

// guardState is how far guarded services are on their way up or down.
type guardState uint8

const (
	guardsOff guardState = iota
	guardsStarting
	guardsOn
	guardsStopping
	guardsFailed   // one did not start or has ended: all are stopped, and then started again
	guardsStuck    // they could not be verified to be stopped
	guardsPrepared // only those that come before the address run
)

// String returns the state as the status shows it.
func (s guardState) String() string {
	names := [...]string{"stopped", "starting", status.GuardsRunning, status.GuardsStopping, "failed", "cannot be shown to be stopped", "starting"}
	if int(s) < len(names) {
		return names[s]
	}
	return fmt.Sprintf("guardState(%d)", uint8(s))
}

// guards are a claim's guarded services of one kind. They start and stop together.
type guards struct {
	state  guardState
	retry  time.Time // when a failed start or stop is retried
	on     time.Time // when they were started
	failed int       // how many times in a row they failed to start, or ended by themselves
	why    string    // reason of the last failure; for services that run only where the claim is held, since it is held
	strays int       // how often they were found running although this node had not started them
	unseen string    // the guards that were started, but cannot see their services
	added  bool      // some may not run that should: a reload has added a guard, or a demotion may have stopped a service
	goesOn bool      // the start that is under way leaves them running: it only adds a guard, or adopts them
	doubt  string    // why their last health check has failed, while that does not count yet
	part   bool      // the start or stop that is under way ends in guardsPrepared
	grace  grace
}

// steady reports whether the services have run for so long that earlier failures no longer count.
func (g *guards) steady(now time.Time) bool {
	return g.state == guardsOn && now.Sub(g.on) >= steadyAfter
}

// course is what is wanted of guarded services.
type course struct {
	start StartGuards
	run   bool // they may run
	wait  bool // with run: none is started yet
	kill  bool // without run: they get no time to stop
}

// steer starts or stops the services as needed. A stop does not wait for a start that is under way: the daemon aborts
// the start. A restart on the holder leaves the guards alone that come before the address.
func (g *guards) steer(c *claim, now time.Time, to course) {
	always := to.start.Always
	start := func() {
		g.goesOn, g.doubt = g.state == guardsOn, ""
		g.state, g.added, g.part = guardsStarting, false, to.start.Before
		c.n.emit(to.start)
	}
	stop := func(kill bool) {
		g.part = to.run && !always && !c.prepares() && c.comesEarly()
		a := StopGuards{Claim: to.start.Claim, Always: always, Kill: kill, Permitted: !kill && (always || c.is(Adding, Held, Leaving)), After: g.part}
		if g.state, g.grace.began = guardsStopping, (time.Time{}); a.Permitted {
			g.grace.began = now
		}
		c.n.emit(a)
	}
	switch {
	case g.state == guardsStopping:
	case g.state == guardsStuck:
		if !c.early(now, g.retry) {
			stop(true)
		}
	case g.state == guardsFailed && (!to.run || !c.early(now, g.retry)), g.state != guardsOff && !to.run:
		g.grace = grace{}
		stop(to.kill && !to.run) // a restart may take its time
	case !to.run || to.wait:
	case g.state == guardsOn && g.added: // a start leaves alone what runs already
		start()
	case g.state == guardsOff, g.state == guardsPrepared && !to.start.Before:
		if !c.early(now, g.retry) {
			start()
		}
	}
}

// done handles the result of a start or stop, and returns a message if it has failed.
func (g *guards) done(now time.Time, ev GuardsDone) (text string) {
	g.goesOn = g.goesOn && ev.Stray
	switch {
	case ev.Stray && g.state == guardsOff:
		g.strays++
		g.state, g.retry = guardsFailed, now // stop them in an orderly way, and start them if they are to run here
	case ev.Stray:
	case ev.Err == nil && g.part && (ev.On && g.state == guardsStarting || !ev.On && g.state == guardsStopping):
		g.state = guardsPrepared
	case ev.On && g.state == guardsStarting && ev.Err == nil:
		g.state, g.on, g.unseen = guardsOn, now, ev.Unseen
	case ev.On && ev.Err != nil && (g.state == guardsOn || g.state == guardsPrepared):
		text = "a guarded service has ended by itself, or is not healthy"
		if g.steady(now) {
			g.failed = 0
		}
		g.failed++
		// The first time they are restarted at once, after that with a pause.
		g.state, g.retry, g.why = guardsFailed, now, ev.Err.Error()
		if g.failed > 1 {
			g.retry = now.Add(retryEvery)
		}
	case ev.On && ev.Err != nil && g.state == guardsStarting:
		text = "the guarded services cannot be started"
		g.failed++
		g.state, g.retry, g.why = guardsFailed, now.Add(retryEvery), ev.Err.Error()
	case !ev.On && g.state == guardsStopping && ev.Err == nil:
		g.state = guardsOff
	case !ev.On && g.state == guardsStopping:
		text = "the guarded services cannot be shown to be stopped"
		g.state, g.retry = guardsStuck, now.Add(retryEvery)
	}
	return text
}

// services are the guarded services of a claim.
type services struct {
	c *claim

	held   guards // run only where the claim is held
	always guards // run on every node, unless it is fenced

	doubt
	retimed time.Time // when a reload last changed how long they take to stop; zero: never

	told string // why they do not run although the claim is held here, as last logged

	ill    backoff // this node has given the claim up because the services failed
	illFor time.Duration
	retry  time.Time // from then on that counts only against a node whose services work

	pause      pause
	roles      roles
	succession line
}

// settle starts and stops the guarded services as the phase of the claim requires.
func (s *services) settle(now time.Time) {
	s.endPause(now)
	if s.held.steady(now) {
		s.illFor = 0
	}
	if _, why := s.c.at(now).servedElsewhere(); why != "" && s.c.is(Held) && s.held.state != guardsOff {
		s.c.letGo(now, farewell{to: s.c.at(now).successor(), why: why}, "") // possible if the nodes did not hear each other before
	}
	if s.c.serves() && s.held.state == guardsFailed && s.held.failed > 0 && s.pause.until.IsZero() && s.c.at(now).unfit().Code == "" {
		if s.failed(now, &s.held, false); s.held.failed == 0 { // another node has become ready since the failure
			s.c.again(now)
		}
	}
	if s.c.cfg.Guarded {
		s.settleHeld(now)
	}
	if s.c.cfg.GuardedAlways {
		run := s.c.n.fencings.open[s.c.cfg.Name] == nil
		if !run || !now.Before(s.pause.until) {
			s.always.steer(s.c, now, course{start: StartGuards{Claim: s.c.cfg.Name, Always: true, Token: s.c.token}, run: run, wait: s.c.cfg.Stateful.Roles && s.c.n.stopping, kill: true})
		}
		if g := &s.always; !run && g.state == guardsStopping && !g.grace.began.IsZero() { // a fencing does not wait for a restart
			g.grace = grace{}
			s.c.n.emit(HurryGuards{Claim: s.c.cfg.Name, Always: true})
		}
	}
}

// settleHeld starts and stops the services that run only where the claim is held.
func (s *services) settleHeld(now time.Time) {
	c := s.c
	// Once started they keep running, even if the answers that allowed an early start are no longer fresh.
	started, overlap := s.held.state != guardsOff, c.cfg.Overlap
	former := c.serves() && (!started || overlap) && s.wait(now)
	to := course{start: StartGuards{Claim: c.cfg.Name, Token: c.token, Until: c.verdict.Until, Before: c.prepares()}}
	if to.run = c.serves() && (started || (!former || overlap) && !s.elsewhere(now)); !to.run {
		s.held.why = "" // it says nothing about the next holding
	} else if !former {
		s.forgetFormer()
	}
	if c.prepares() {
		to.wait = !to.run || !s.succession.read(now)
	} else {
		to.wait = !to.run || !c.is(Held) || !s.succession.recorded(now)
	}
	l, leaves := c.phase.(*leaving)
	if to.kill = leaves && (l.forced || !c.permission.Permitted(now)); !to.run || !now.Before(s.pause.until) {
		s.held.steer(c, now, to)
	}
	s.watchGrace(now)
	if c.cfg.Stateful.Guard != "" {
		s.roles.settle(now)
		s.succession.settle(now)
	}
}

// tune follows a reload that adds guards or changes their times.
func (s *services) tune(now time.Time, next ClaimConfig) {
	cfg := s.c.cfg
	if s.held.state != guardsOff && (cfg.GuardLimit != next.GuardLimit || cfg.GuardKill != next.GuardKill) {
		s.retimed = now
	}
	if len(next.GuardVersions) > len(cfg.GuardVersions) {
		s.held.added, s.always.added = s.c.is(Held), true
	}
}

// elsewhere reports whether another node may be running the services for a claim of another name, and logs that once.
func (s *services) elsewhere(now time.Time) bool {
	may, why := s.c.at(now).servedElsewhere()
	if why != "" && why != s.told {
		s.c.n.tell(Warning, s.c.cfg.Name, "held without its guarded services", why)
	}
	s.told = why
	return may
}

// done handles the result of a start or stop, or the end of a service.
func (s *services) done(now time.Time, ev GuardsDone) {
	g, what := &s.held, stepGuards
	if ev.Always {
		g, what = &s.always, stepAlways
	}
	if ev.Doubt {
		if g.doubt = ""; ev.Err != nil {
			g.doubt = ev.Err.Error()
		}
		return
	}
	if s.pauses(now, g, ev) || ev.Stray && g.added && s.c.is(Held) { // the latter ran here before it got its guard
		return
	}
	if ev.Stray && s.roles.spares(s.c.at(now)) {
		return
	}
	switch {
	case !ev.On || ev.Err != nil || g.state != guardsStarting || g.part:
	case ev.Unseen != "":
		s.c.n.tell(Warning, s.c.cfg.Name, "the guarded services are started, but their end would not be noticed", unseenWhy(ev.Unseen))
	case !ev.Always:
		s.c.n.tell(Info, s.c.cfg.Name, "the guarded services are started", strings.Join(s.c.cfg.Guards, ", "))
	}
	strays := g.strays
	text := g.done(now, ev)
	switch {
	case text == "":
	case ev.On && g.failed == 1: // an outage begins: that is never summed up with an earlier one
		s.c.n.tell(Warning, s.c.cfg.Name, text, ev.Err.Error())
	default:
		tellFailure(s.c.n, s.c.cfg.Name, text, ev.Err)
	}
	if ev.Stray {
		if strays == 0 && g.strays == 1 { // log the first one only; the status has the count
			s.c.n.tell(Warning, s.c.cfg.Name, "somebody else has started the guarded services on this node: stopping them", "")
		}
		return
	}
	if !ev.On {
		s.stopped(now, g, what, ev.Err)
	}
	if ev.On && ev.Err != nil && s.c.serves() {
		s.failed(now, g, text != "" && ev.Before && s.c.is(Held) && s.c.comesEarly())
	}
}

// stopped handles the result of a stop.
func (s *services) stopped(now time.Time, g *guards, what string, err error) {
	if g.part {
		return // some still run
	}
	s.c.n.fencings.step(now, s.c, what, err)
	if g == &s.held && g.state == guardsOff && s.c.cfg.Stateful.Roles {
		s.always.added = true
		s.roles.see(now, arbiter.RoleStandby)
	}
}

// failed leaves the claim to another node if its services have failed too often. A guard that comes before the address (early) is not
// restarted while clients can reach this host, so its failure always ends the holding.
func (s *services) failed(now time.Time, g *guards, early bool) {
	if tries := s.c.cfg.GuardTries; tries > 0 && (early || g.failed >= tries) && s.c.at(now).elsewhere() {
		s.giveUp(now, g)
	}
	if early {
		s.c.failed.backoff = backoff{arbiter.Because(arbiter.ReasonOther, "a guard that comes before the address has failed ("+g.why+")"), now.Add(retryEvery)}
	}
}

// giveUp leaves the claim to a node that may run its services better. It bars this node from the claim, so that the
// settle that follows lets go in an orderly way. The time becomes much longer with each failure: otherwise a preferred node
// that cannot serve would interrupt the service again and again.
func (s *services) giveUp(now time.Time, g *guards) {
	s.c.n.tell(Warning, s.c.cfg.Name, "giving the claim up: its guarded services fail here", g.why)
	s.illFor = min(max(illAtLeast, 4*s.illFor), illAtMost)
	if !s.c.n.cfg.Mode.Consults() {
		s.illFor = illAtLeast // whether there is another node is not known
	}
	s.ill = backoff{arbiter.Because(arbiter.ReasonOther, g.why), now.Add(s.illFor)}
	s.held.failed, s.retry = 0, now.Add(min(s.illFor/retrySooner, illAtLeast))
}

const (
	// steadyAfter is how long guarded services have to run before earlier failures are forgotten.
	steadyAfter = 30 * time.Second
	// illAtLeast and illAtMost limit how long this node leaves a claim to others after the guarded services have
	// failed here.
	illAtLeast = 30 * time.Second
	illAtMost  = time.Hour
	// retrySooner is how many times sooner this node tries again if the services fail on the holder, too.
	retrySooner = 16
)

// unfit says why this node should not have the claim because its guarded services do not run here. Zero: they run,
// or no other node could have the claim; an address without its service is better than none.
func (s sight) unfit() arbiter.Reason {
	code, why, better := arbiter.ReasonOther, "", s.elsewhere
	switch a := &s.services.always; {
	case s.early(s.services.ill.until):
		if why = s.services.ill.why.Text; !s.early(s.services.retry) {
			better = s.servedWell
		}
	case s.cfg.GuardTries == 0 || a.failed < s.cfg.GuardTries:
	case a.state != guardsOn:
		why = a.why
	case s.early(a.on.Add(steadyAfter)):
		code, why, better = arbiter.ReasonRecovering, a.why+"; "+again, s.servedWell
	}
	if why == "" || !better() {
		return arbiter.Reason{}
	}
	return arbiter.Because(code, "its guarded services failed on this node ("+why+")")
}

// again is when a node takes a claim whose guarded services run on every node, and failed here.
const again = "again when they have run for 30s"

// elsewhere reports whether another node has the claim or would take it. In plain VRRP that is not known, and
// assumed.
func (s sight) elsewhere() bool {
	return !s.n.cfg.Mode.Consults() || s.peerThat(willing) != ""
}

func willing(r arbiter.ClaimReport) bool { return r.Holds || r.Barred == "" }

// servedWell is elsewhere without a holder that is letting go, or whose guarded services fail.
func (s sight) servedWell() bool {
	return !s.n.cfg.Mode.Consults() || s.peerThat(func(r arbiter.ClaimReport) bool { return r.Barred == "" && r.Services != arbiter.Failing }) != ""
}

// backsOff reports whether the guarded services have failed here lately.
func (s sight) backsOff() bool {
	a := &s.services.always
	return s.n.cfg.Mode.Consults() && (s.early(s.services.ill.until) || s.cfg.GuardTries > 0 && a.failed >= s.cfg.GuardTries && !a.steady(s.now))
}
