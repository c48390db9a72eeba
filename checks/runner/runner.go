package runner

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/checks"
	"github.com/solovip/solovip/checks/numberfile"
	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/lvs"
)

const (
	// defaultAttempts is the default limit for concurrent network attempts, if there are enough file descriptors.
	defaultAttempts = 8192
	// defaultScripts is the default limit for concurrent scripts.
	defaultScripts = 512
	// grain is the time for which messages are collected before they are processed. So the loop wakes up at
	// most two hundred times a second, even with ten thousand checks a second.
	grain = 5 * time.Millisecond
	// longest is the maximum time for which the loop sleeps. Its timer stops while the machine is suspended,
	// so this is also the maximum delay after a resume.
	longest = time.Second
	// Checks that are added together get their first attempts in slots, which have about as many as together and last longestSlot at
	// most. They stay together afterwards, and so wake this process less often.
	together    = 16
	longestSlot = 50 * time.Millisecond
	// mostBegun is how many attempts of a lane begin in one turn, so that results and timeouts do not wait for thousands.
	// The others begin in the next turn, which follows at once.
	mostBegun = 64
	// mostIdle is how many goroutines wait for another attempt at most. A new one would have to grow its stack again.
	mostIdle = 256
)

// Config contains the options of a Runner.
type Config struct {
	Log *slog.Logger
	// Attempts is the limit for concurrent network attempts. The default is 8192, or a quarter of the
	// available file descriptors if that is less. If they ran out, checks of good servers would fail.
	Attempts int
	Scripts  int            // the same for scripts; default 512, or a quarter of the file descriptors
	Sessions probe.Sessions // the BFD sessions for BFD_CHECK
}

// Runner runs checks. Add, Remove and Results are safe for concurrent use.
type Runner struct {
	cfg     Config
	options probe.Options
	results chan []lvs.Result
	wake    chan struct{}
	jobs    chan func()  // goroutines without an attempt wait here
	idle    atomic.Int32 // how many

	mu sync.Mutex // guards inbox
	// inbox contains the requests of Add and Remove and the outcomes of attempts, in order.
	// Each check has at most one outcome in it.
	inbox []message

	// The fields below are only used by Run.
	scheduler *checks.Scheduler
	poller    *probe.Poller
	polled    []ended // attempts that the poller has ended, and that are not processed yet
	checks    map[lvs.CheckID]*check
	network   lane
	scripts   lane
	pending   []lvs.Result        // results that have not been taken yet
	pendingAt map[lvs.CheckID]int // the index in pending
	running   sync.WaitGroup
}

// message is one of add, remove, ended and noticed.
type message interface{ message() }

type (
	add struct {
		id lvs.CheckID
		c  virtual.Checker
	}
	remove struct{ id lvs.CheckID }
	ended  struct {
		check   *check
		attempt checks.Attempt
		outcome probe.Outcome
	}
	noticed struct {
		check   *check
		outcome probe.Outcome
	}
)

func (add) message()     {}
func (remove) message()  {}
func (ended) message()   {}
func (noticed) message() {}

// check is a check that was added and not removed yet.
type check struct {
	id      lvs.CheckID
	logs    bool           // log_all_failures
	probers []probe.Prober // one for each page
	polled  *probe.Attempt // the attempt that the poller is making; nil: none
	lane    *lane
	limit   time.Duration
	cancel  context.CancelFunc // ends its watcher, or its attempt on a goroutine; nil: it has none
	removed bool
	down    bool // the last result
	unmade  bool // the last attempt could not be made
}

// lane limits how many attempts run at once.
type lane struct {
	most, running int
	waiting       []job
}

// canBegin reports whether an attempt waits although there is room for it.
func (l *lane) canBegin() bool { return len(l.waiting) > 0 && l.running < l.most }

type job struct {
	check   *check
	attempt checks.Attempt
}

// New returns a runner without checks.
func New(cfg Config) (*Runner, error) {
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err != nil {
		return nil, fmt.Errorf("cannot read the limit for open files: %w", err)
	}
	quarter := int(min(files.Cur/4, defaultAttempts))
	return &Runner{
		cfg:       cfg,
		options:   probe.Options{Log: cfg.Log, Files: new(numberfile.Files), Sessions: cfg.Sessions},
		results:   make(chan []lvs.Result),
		wake:      make(chan struct{}, 1),
		jobs:      make(chan func()),
		scheduler: checks.New(),
		checks:    make(map[lvs.CheckID]*check),
		network:   lane{most: cmp.Or(cfg.Attempts, quarter)},
		scripts:   lane{most: cmp.Or(cfg.Scripts, min(defaultScripts, quarter))},
		pendingAt: make(map[lvs.CheckID]int),
	}, nil
}

// Add starts a check. It replaces one with the same ID. If the check cannot be run, it fails, and its result says why.
func (r *Runner) Add(id lvs.CheckID, c virtual.Checker) { r.post(add{id, c}) }

// Remove stops a check and cancels its current attempt. One more result may still arrive.
func (r *Runner) Remove(id lvs.CheckID) { r.post(remove{id}) }

// Results returns the channel for results. Each read returns all available results, with only the latest one
// of each check. The channel is closed when Run returns.
func (r *Runner) Results() <-chan []lvs.Result { return r.results }

// post sends a message to Run.
func (r *Runner) post(m message) {
	r.mu.Lock()
	r.inbox = append(r.inbox, m)
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default: // it is awake already
	}
}

// Run runs the checks until ctx ends, and then returns nil. An error means that it could not begin. When Run
// returns, all attempts have ended.
func (r *Runner) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		close(r.jobs)
		r.running.Wait()
		close(r.results)
	}()
	var err error
	if r.poller, err = probe.NewPoller(); err != nil {
		return err
	}
	defer r.poller.Close()
	timer := time.NewTimer(grain)
	defer timer.Stop()
	var wake <-chan struct{} // nil: the next turn is as soon as it may be
	var turned time.Time
	for {
		var out chan<- []lvs.Result
		if len(r.pending) > 0 {
			out = r.results
		}
		select {
		case <-ctx.Done():
			return nil
		case out <- r.pending:
			r.pending = nil
			clear(r.pendingAt)
		case <-wake:
			wake = nil
			timer.Reset(grain - time.Since(turned))
		case <-timer.C:
			wake, turned = r.wake, time.Now()
			r.turn(ctx)
			if r.network.canBegin() || r.scripts.canBegin() {
				wake = nil
				timer.Reset(0)
			} else {
				timer.Reset(max(r.rest(), grain-time.Since(turned)))
			}
		}
	}
}

// rest returns how long the loop may sleep if no message arrives.
func (r *Runner) rest() time.Duration {
	rest, now := longest, time.Now()
	if due := r.scheduler.Deadline(); !due.IsZero() {
		rest = min(rest, due.Sub(boottime.Now()))
	}
	if due := r.poller.Due(now); !due.IsZero() {
		rest = min(rest, due.Sub(now))
	}
	return rest
}

// turn processes all messages and starts the attempts that are due.
func (r *Runner) turn(ctx context.Context) {
	select {
	case <-r.wake: // its messages are in the inbox
	default:
	}
	r.mu.Lock()
	inbox := r.inbox
	r.inbox = nil
	r.mu.Unlock()
	if ctx.Err() != nil {
		return // attempts that were cut short say nothing about their servers
	}
	now := boottime.Now()
	slot := min(longestSlot, together*time.Second/time.Duration(1+len(r.checks)+len(inbox)))
	for _, m := range inbox {
		switch m := m.(type) {
		case add:
			r.add(ctx, now, slot, m)
		case remove:
			r.remove(now, m.id)
		case ended:
			r.end(now, m)
		case noticed:
			if r.checks[m.check.id] == m.check {
				r.report(lvs.Result{Check: m.check.id, Up: m.outcome.OK, Unknown: m.outcome.Unknown, Adjust: m.outcome.Adjust, Why: m.outcome.Why})
			}
		}
	}
	r.act(r.scheduler.Step(now, checks.Tick{}))
	r.begin(ctx, &r.network)
	r.begin(ctx, &r.scripts)
	r.poller.Poll(time.Now())
	for _, m := range r.polled {
		r.end(now, m)
	}
	clear(r.polled)
	r.polled = r.polled[:0]
}

// end processes the outcome of an attempt.
func (r *Runner) end(now time.Time, m ended) {
	m.check.lane.running--
	m.check.polled = nil
	m.check.cancel = nil
	r.logFailure(m.check, m.outcome)
	r.act(r.scheduler.Step(now, checks.Done{
		Attempt: m.attempt, OK: m.outcome.OK, Unknown: m.outcome.Unknown, Adjust: m.outcome.Adjust, Why: m.outcome.Why,
	}))
}

// add starts a check. Its warmup is a multiple of slot.
func (r *Runner) add(ctx context.Context, now time.Time, slot time.Duration, m add) {
	r.remove(now, m.id)
	c := &check{id: m.id, logs: m.c.LogAllFailures, lane: &r.network, limit: probe.Limit(m.c)}
	if _, script := m.c.Check.(virtual.MiscCheck); script {
		c.lane = &r.scripts
	}
	r.checks[m.id] = c
	watcher, err := probe.NewWatcher(m.c, r.options)
	switch {
	case err != nil:
		r.report(lvs.Result{Check: m.id, Why: err.Error()})
		return
	case watcher != nil:
		watching, cancel := context.WithCancel(ctx)
		c.cancel = cancel
		r.running.Go(func() { watcher.Watch(watching, func(o probe.Outcome) { r.post(noticed{c, o}) }) })
		return
	}
	for _, page := range pages(m.c) {
		p, err := probe.New(page)
		if err != nil {
			r.report(lvs.Result{Check: m.id, Why: err.Error()})
			return
		}
		c.probers = append(c.probers, p)
	}
	first := now
	if m.c.Warmup > 0 {
		first = now.Add(rand.N(m.c.Warmup).Truncate(slot)) //nolint:gosec // not used for security
	}
	r.act(r.scheduler.Step(now, checks.Add{ID: m.id, First: first, Timing: timing(m.c)}))
}

// remove stops a check, if it exists.
func (r *Runner) remove(now time.Time, id lvs.CheckID) {
	c := r.checks[id]
	if c == nil {
		return
	}
	c.removed = true
	if c.cancel != nil {
		c.cancel()
	}
	if c.polled != nil {
		r.poller.Cancel(c.polled)
	}
	delete(r.checks, id)
	r.act(r.scheduler.Step(now, checks.Remove{ID: id}))
}

// act carries out the actions of the scheduler.
func (r *Runner) act(actions []checks.Action) {
	for _, a := range actions {
		switch a := a.(type) {
		case checks.Attempt:
			c := r.checks[a.ID]
			c.lane.waiting = append(c.lane.waiting, job{c, a})
		case checks.Report:
			r.report(a.Result)
		}
	}
}

// begin starts waiting attempts up to the limit of the lane.
func (r *Runner) begin(ctx context.Context, l *lane) {
	for n := 0; n < mostBegun && l.canBegin(); n++ {
		j := l.waiting[0]
		l.waiting = l.waiting[1:]
		if j.check.removed {
			continue
		}
		l.running++
		if p := probe.AsPolled(j.check.probers[j.attempt.Page]); p != nil {
			j.check.polled = r.poller.Start(time.Now(), p, func(o probe.Outcome) { r.polled = append(r.polled, ended{j.check, j.attempt, o}) })
			continue
		}
		r.beginOnGoroutine(ctx, j)
	}
	if len(l.waiting) == 0 {
		l.waiting = nil
	}
}

// beginOnGoroutine starts an attempt that the poller cannot make. Its time counts from when the goroutine runs.
func (r *Runner) beginOnGoroutine(ctx context.Context, j job) {
	ctx, cancel := context.WithCancel(ctx)
	j.check.cancel = cancel
	attempt := func() {
		defer cancel()
		limited, stop := context.WithTimeout(ctx, j.check.limit)
		defer stop()
		r.post(ended{j.check, j.attempt, j.check.probers[j.attempt.Page].Probe(limited)})
	}
	select {
	case r.jobs <- attempt:
	default:
		r.running.Go(func() { r.work(attempt) })
	}
}

// work makes an attempt, and more of them while it is needed.
func (r *Runner) work(attempt func()) {
	for more := true; more; {
		attempt()
		if more = r.idle.Add(1) <= mostIdle; more {
			attempt, more = <-r.jobs
		}
		r.idle.Add(-1)
	}
}

// report stores a result until it is taken. It replaces an older result of the same check.
func (r *Runner) report(result lvs.Result) {
	if c := r.checks[result.Check]; c != nil && !result.Unknown {
		c.down = !result.Up
	}
	if at, there := r.pendingAt[result.Check]; there {
		if result.Unknown && !r.pending[at].Unknown {
			return // a result is worth more than none
		}
		if result.Adjust.Kind == lvs.Keep {
			result.Adjust = r.pending[at].Adjust // keep the change that has not been passed on yet
		}
		r.pending[at] = result
		return
	}
	r.pendingAt[result.Check] = len(r.pending)
	r.pending = append(r.pending, result)
}

// logFailure logs a failed attempt if the checker asks for it, and a check that can no longer be made. It is silent about a
// server that is known to be down.
func (r *Runner) logFailure(c *check, o probe.Outcome) {
	was := c.unmade
	if c.unmade = o.Unknown; c.unmade {
		if !was {
			r.cfg.Log.Warn("a health check cannot be run: the state of its servers stays as it is", "check", c.id, "why", o.Why)
		}
		return
	}
	if !o.OK && !c.down && c.logs && !c.removed {
		r.cfg.Log.Warn("a check failed", "check", c.id, "why", o.Why)
	}
}

// timing returns the timing of a checker.
func timing(c virtual.Checker) checks.Timing {
	t := checks.Timing{Interval: c.Interval, Retry: c.Retry, DelayBeforeRetry: c.DelayBeforeRetry}
	if http, ok := c.Check.(virtual.HTTPCheck); ok {
		t.Pages, t.FastRecovery = len(http.URLs), http.FastRecovery
	}
	return t
}

// pages returns one checker for each page of a checker.
func pages(c virtual.Checker) []virtual.Checker {
	http, ok := c.Check.(virtual.HTTPCheck)
	if !ok {
		return []virtual.Checker{c}
	}
	out := make([]virtual.Checker, 0, len(http.URLs))
	for _, u := range http.URLs {
		one := http
		one.URLs = []virtual.URL{u}
		c.Check = one
		out = append(out, c)
	}
	return out
}
