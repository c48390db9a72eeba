package lvs

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	// AuditEvery is the interval at which the kernel's table is read and corrected.
	AuditEvery = 10 * time.Second
	// RetryAfter is the delay before the table is read again after a failure.
	RetryAfter = time.Second
	// PromptWithin is how long the table waits for the first results of prompt checks: see Check.Prompt.
	PromptWithin = 500 * time.Millisecond
	// rampSteps is the number of steps of a slow start.
	rampSteps = 10
)

// Balancer decides what IPVS balances. It is controlled only by Step and is not safe for concurrent use.
type Balancer struct {
	cfg     Config
	started bool
	stopped bool

	servers   []*server                // in the order of the file
	byService map[ServiceKey][]*server // the virtual servers that have a service, in the order of the file
	checks    map[CheckID]*check
	here      map[netip.Addr]bool
	followed  map[netip.Addr]bool // the addresses of virtual servers with ha_suspend
	masters   map[string]bool
	overrides map[overrideKey]Override

	wanted State
	kernel kernel
	dirty  map[*server]bool // servers that this Step has to update
	// growing contains the real servers in a slow start.
	growing map[*real]bool
	// promptBy is until when the table waits for prompt checks; zero: it does not wait.
	promptBy time.Time

	held []Action // notifications that wait until the table is set up
	out  []Action // actions of the current Step
}

type overrideKey struct {
	server string
	real   netip.AddrPort
}

// check is the state of a check.
type check struct {
	users   []*real // none: the configuration no longer has it
	prompt  bool
	running bool
	known   bool // there was at least one result
	up      bool
	adjust  Adjust
	why     string
	unmade  string    // why the check cannot be made at the moment; empty: it can
	since   time.Time // of the last change of the state
	at      time.Time // of the last result
}

// New returns a balancer in its initial state. It returns an error if the configuration cannot be applied to a kernel.
func New(cfg Config) (*Balancer, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	b := &Balancer{
		checks:    make(map[CheckID]*check, cfg.reals()),
		here:      make(map[netip.Addr]bool),
		masters:   make(map[string]bool),
		overrides: make(map[overrideKey]Override),
		dirty:     make(map[*server]bool),
		wanted:    State{Table: make(Table)},
		kernel:    kernel{state: State{Table: make(Table)}, ours: make(map[ServiceKey]bool)},
	}
	for _, o := range cfg.Overrides {
		b.overrides[overrideKey{o.Server, o.Real}] = o.Override
	}
	b.configure(cfg)
	return b, nil
}

// configure replaces the configuration. Servers that existed before keep their state.
func (b *Balancer) configure(cfg Config) {
	before, verdicts := make(map[string]*server), verdictsBefore(b, cfg)
	for _, s := range b.servers {
		before[s.cfg.Name] = s
	}
	b.cfg, b.servers = cfg, nil
	b.cfg.Servers = nil // each server has its own part
	for _, c := range b.checks {
		clear(c.users)
		c.users = c.users[:0]
	}
	b.growing, b.byService = make(map[*real]bool), make(map[ServiceKey][]*server)
	b.followed = make(map[netip.Addr]bool)
	for _, v := range cfg.Servers {
		s := before[v.Name]
		if s == nil || !s.renew(v) {
			s = newServer(v, s)
		}
		s.cfg.Reals = nil // so has each real server
		for _, r := range s.reals {
			if former, has := verdicts[overrideKey{v.Name, r.cfg.Addr}]; has {
				r.inherit(former)
			} else {
				r.inherited = nil
			}
			for _, use := range r.cfg.Checks {
				c := b.checks[use.ID]
				if c == nil {
					c = &check{prompt: use.Prompt}
					b.checks[use.ID] = c
				}
				c.users = append(c.users, r)
			}
		}
		for _, k := range v.Keys {
			b.kernel.ours[k] = true
			b.byService[k] = append(b.byService[k], s)
			if v.Follows {
				b.followed[k.Addr.Addr()] = true
			}
		}
		b.servers = append(b.servers, s)
		b.dirty[s] = true
	}
}

// Step processes one event and returns the actions to carry out, in order. now is on the
// boot clock and never decreases.
func (b *Balancer) Step(now time.Time, ev Event) []Action {
	b.out = nil
	if b.stopped {
		return nil
	}
	b.apply(now, ev)
	if b.started && !b.stopped {
		b.settle(now)
	}
	clear(b.dirty)
	return b.out
}

// Deadline returns when the next Tick is due; zero: never.
func (b *Balancer) Deadline() time.Time {
	if !b.started || b.stopped {
		return time.Time{}
	}
	due := b.kernel.readAt
	if !b.promptBy.IsZero() && b.promptBy.Before(due) {
		due = b.promptBy
	}
	for r := range b.growing {
		if at := r.rampDue(); at.Before(due) {
			due = at
		}
	}
	return due
}

// apply processes an event and marks the servers that may be affected.
func (b *Balancer) apply(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Start:
		b.start(now)
	case Tick:
		b.tick(now)
	case Stop:
		b.stop()
	case Reconfigure:
		b.reconfigure(now, ev.Config)
	case Checked:
		for _, r := range ev.Results {
			b.checked(now, r)
		}
	case Kernel:
		b.kernelRead(now, ev)
	case KernelFailed:
		if ev.ID == b.kernel.asked {
			b.kernelFailed(now, &b.kernel.readErr, "the IPVS table cannot be read", ev.Err)
		}
	case Applied:
		b.applied(now, ev.Err)
	case Address:
		b.address(ev)
	case Instance:
		b.masters[ev.Name] = ev.Master
	case Operate:
		b.operate(now, ev)
	}
}

func (b *Balancer) start(now time.Time) {
	b.started = true
	b.forgetOverrides()
	for _, s := range b.servers {
		b.dirty[s] = true
		for _, r := range s.reals {
			b.judge(now, r)
		}
	}
	b.runChecks()
	b.promptBy = now.Add(PromptWithin)
	b.read(now)
}

// address notes that an address has come or gone. A failover brings a thousand of them, and most concern no check.
func (b *Balancer) address(ev Address) {
	b.here[ev.Addr] = ev.Here
	if b.followed[ev.Addr] {
		b.runChecks()
	}
}

func (b *Balancer) tick(now time.Time) {
	if due := b.kernel.readAt; !due.IsZero() && !now.Before(due) {
		b.read(now)
	}
	for r := range b.growing {
		if !now.Before(r.rampDue()) {
			b.dirty[r.server] = true
		}
	}
}

// reconfigure replaces the configuration of a running balancer.
func (b *Balancer) reconfigure(now time.Time, cfg Config) {
	if err := cfg.Validate(); err != nil {
		b.tell(true, "", "the new configuration of the virtual servers is invalid, and was not applied", err.Error())
		return
	}
	b.configure(cfg)
	if !b.started {
		return
	}
	b.forgetOverrides()
	for _, s := range b.servers {
		for _, r := range s.reals {
			b.judge(now, r)
		}
	}
	b.runChecks()
	for id, c := range b.checks {
		if len(c.users) == 0 {
			delete(b.checks, id) // runChecks has already stopped it
		}
	}
	b.kernel.all, b.promptBy = true, now.Add(PromptWithin)
}

// checked processes one result.
func (b *Balancer) checked(now time.Time, r Result) {
	c := b.checks[r.Check]
	if c == nil || !c.running {
		return
	}
	was := *c
	if c.unmade = ""; r.Unknown {
		c.unmade = "cannot be checked: " + r.Why
	} else {
		c.take(now, r)
	}
	if was.known == c.known && was.up == c.up && was.adjust == c.adjust && was.unmade == c.unmade {
		return
	}
	for _, u := range c.users {
		b.judge(now, u)
	}
}

// take stores a result.
func (c *check) take(now time.Time, r Result) {
	c.at, c.why = now, r.Why
	if !c.known || c.up != r.Up {
		c.since = now
	}
	c.known, c.up = true, r.Up
	if r.Adjust.Kind != Keep {
		c.adjust = r.Adjust
	}
}

// reason returns why the check has its state, and why it cannot be made at the moment.
func (c *check) reason() string {
	if c.why != "" && c.unmade != "" {
		return c.why + "; " + c.unmade
	}
	return c.why + c.unmade
}

// runChecks starts and stops checks. Only those of servers that are not suspended run.
func (b *Balancer) runChecks() {
	if !b.started {
		return
	}
	var stop, start []CheckID
	for id, c := range b.checks {
		want := slices.ContainsFunc(c.users, func(r *real) bool { return !b.suspended(r.server) })
		if c.running && !want {
			stop = append(stop, id)
		} else if want && !c.running {
			start = append(start, id)
		}
		c.running = want
	}
	slices.Sort(stop)
	slices.Sort(start)
	for _, id := range stop {
		b.emit(StopCheck{id})
	}
	for _, id := range start {
		b.emit(StartCheck{Check: id, Resumes: b.checks[id].resumes(id)})
	}
}

// suspended reports whether the checks of a server are suspended, because none of its addresses is on this host.
func (b *Balancer) suspended(s *server) bool {
	if !s.cfg.Follows {
		return false
	}
	return !slices.ContainsFunc(s.cfg.Keys, func(k ServiceKey) bool { return k.FWMark != 0 || b.here[k.Addr.Addr()] })
}

// settle updates the servers that may have changed: first the quorum, then the table, then the notifications.
func (b *Balancer) settle(now time.Time) {
	var notices []Action
	var changed []*server
	for _, s := range b.servers {
		if !b.dirty[s] {
			continue
		}
		changed = append(changed, s)
		notices = append(notices, s.notices...)
		s.notices = nil
		if n, turned := b.quorum(now, s); turned && (s.told || s.quorum) {
			notices = append(notices, n)
		}
		s.told = true
	}
	if !b.awaits(now) {
		b.promptBy = time.Time{}
	}
	b.want(now, changed)
	b.held = append(b.held, notices...)
	if b.kernel.answered && b.promptBy.IsZero() {
		// At startup, notifications wait until the table is set up or has failed to be.
		b.out = append(b.out, b.held...)
		b.held = nil
	}
}

// awaits reports whether the table has to wait for the first result of a prompt check. Otherwise a server that an
// operator has taken out by a file would get connections for a moment.
func (b *Balancer) awaits(now time.Time) bool {
	if !now.Before(b.promptBy) {
		return false
	}
	for _, c := range b.checks {
		if c.prompt && c.running && !c.known && c.unmade == "" {
			return true
		}
	}
	return false
}

// quorum updates whether a server has its quorum. If that has changed, it returns the notification and true.
func (b *Balancer) quorum(now time.Time, s *server) (Notify, bool) {
	weight, most := s.weigh(), 0
	for _, r := range s.reals {
		most += r.cfg.Weight
	}
	was := s.quorum
	if s.quorum {
		s.quorum = weight >= s.cfg.Quorum-s.cfg.Hysteresis && (weight > 0 || s.cfg.Quorum == 0)
	} else {
		// If the quorum plus hysteresis exceeds the total weight, the quorum could never be gained.
		s.quorum = weight >= min(s.cfg.Quorum+s.cfg.Hysteresis, max(most, s.cfg.Quorum))
	}
	if s.quorum == was && s.told {
		return Notify{}, false
	}
	s.since = now
	n := Notify{What: QuorumDown, Server: s.cfg.Name, Why: fmt.Sprintf("weight %d, quorum %d, hysteresis %d", weight, s.cfg.Quorum, s.cfg.Hysteresis)}
	text := "quorum lost"
	switch {
	case s.quorum:
		n.What, text = QuorumUp, "quorum gained"
	case !s.told:
		text = "no quorum yet"
	}
	b.tell(!s.quorum, s.cfg.Name, text, n.Why)
	return n, true
}

// stop shuts down and restores the kernel's state as configured.
func (b *Balancer) stop() {
	for _, id := range slices.Sorted(maps.Keys(b.checks)) {
		if b.checks[id].running {
			b.emit(StopCheck{id})
		}
	}
	if b.started {
		if steps := b.lastSteps(); len(steps) > 0 {
			b.emit(Apply{steps})
		}
		b.omega()
	}
	b.stopped = true
	b.emit(Stopped{})
}

// omega notifies scripts on shutdown that everything is down.
func (b *Balancer) omega() {
	for _, s := range b.servers {
		if !s.cfg.Omega {
			continue
		}
		for _, r := range s.reals {
			if r.alive {
				b.emit(Notify{What: RealDown, Server: s.cfg.Name, Real: r.cfg.Addr})
			}
		}
		if s.quorum {
			b.emit(Notify{What: QuorumDown, Server: s.cfg.Name})
		}
	}
}

func (b *Balancer) emit(a Action) { b.out = append(b.out, a) }

func (b *Balancer) tell(warning bool, name, text, why string) {
	b.emit(Tell{Warning: warning, Name: name, Text: text, Why: why})
}
