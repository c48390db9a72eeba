package guard

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

// settle is how long a start command must keep running to count as a service in the
// foreground, if there is no status command.
const settle = 200 * time.Millisecond

var (
	// errNoStatus means that only a status command could tell the state.
	errNoStatus = errors.New("there is no status command that could tell whether the service is running")

	// errHangs wraps the error of a status command that has not ended in time.
	errHangs = errors.New("the status command timed out")

	// errNoStop is used as the result of the stop command if there is none.
	errNoStop = errors.New("the guard has no stop command")

	errEscaped = errors.New("solovip cannot stop the service, because it has detached from its start command and the guard has no " +
		"stop command: add a stop command, keep the service in the foreground, or make it a systemd unit")
)

// commands runs a service by start, stop and status commands.
type commands struct {
	cfg   tuned
	file  string
	out   *output
	cages *cages
	known knownProcesses

	ending atomic.Bool // a stop or kill is in progress, so the end of the service is expected

	// mu guards the fields below.
	mu         sync.Mutex
	rec        *record // nil: no service was started that is not verified to be stopped
	fam        *family // of the start command in rec
	pidFamily  *family // of the process that the pid file names or has named; nil: none
	child      *child  // the start command in rec; nil: started by an earlier daemon
	searched   bool    // processes without a run file were searched for
	pidFileErr error   // why the pid file was rejected; nil: it was not
	awaited    bool    // a goroutine waits for the end of the process in rec
	stopped    bool    // the last operation was a successful stop
	closing    chan struct{}
	closed     sync.Once
	ungrouped  sync.Once // warns that the service gets no control group
	wg         sync.WaitGroup
}

func newCommands(cfg tuned, file string, rec *record, cages *cages) *commands {
	c := &commands{cfg: cfg, file: file, cages: cages, out: newOutput(cfg.Logger), closing: make(chan struct{})}
	if rec != nil {
		c.remember(rec)
		if r, err := openOutput(outputOf(file)); err == nil { // else somebody else has started the service
			c.output(starts)(r)
		}
	}
	return c
}

// remember sets the record. The caller holds mu, or nobody else has access yet.
func (c *commands) remember(rec *record) {
	c.rec, c.fam = rec, &family{leader: rec.PID, ticks: rec.Ticks, mark: rec.Mark, group: rec.Cgroup, known: map[int]uint64{}}
	if rec.MainPID != 0 {
		c.pidFamily = &family{leader: rec.MainPID, ticks: rec.MainTicks, known: map[int]uint64{}}
	}
	c.publish()
}

// publish hands what the families know to the first signal of a kill, which cannot wait for mu. The caller holds mu.
func (c *commands) publish() {
	var group cgroup
	if c.fam != nil {
		group = c.fam.group
	}
	var listed []process
	for _, f := range c.families() {
		listed = append(listed, f.lastSeen()...)
	}
	c.known.set(group, listed)
}

func (c *commands) close() {
	c.closed.Do(func() {
		close(c.closing)
		c.wg.Wait()
		if r, err := openOutput(outputOf(c.file)); err == nil { // the service runs, and after a reload another guard reads on at once
			time.AfterFunc(time.Second, func() { _ = r.Close() })
		}
		c.out.close()
	})
}

// env returns the environment of a command: the daemon's and that of the last start.
func (c *commands) env() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rec != nil {
		return environment(c.rec)
	}
	return environment(&record{Name: c.cfg.Name, Env: c.cfg.Env})
}

func environment(rec *record) []string {
	return append(append(os.Environ(), rec.Env...), "SOLOVIP_GUARD="+rec.Name, markName+"="+rec.Mark)
}

// output returns the function that logs the output of a command. Status commands run often, so their output
// is logged at the debug level.
func (c *commands) output(what string) func(*os.File) {
	level := slog.LevelInfo
	if what == "status" {
		level = slog.LevelDebug
	}
	return func(r *os.File) { c.out.follow(r, what, level) }
}

// look returns the living processes of the service, those that may belong to it, and the phase of its start.
func (c *commands) look() (members, doubtful []process, at phase, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.recover(); err != nil {
		return nil, nil, "", err
	}
	c.follow()
	defer c.publish()
	for _, f := range c.families() {
		more, unsure, err := f.look()
		if err != nil {
			return nil, nil, "", err
		}
		members, doubtful = append(members, more...), append(doubtful, unsure...)
	}
	if len(members) == 0 {
		members = c.known.survivors()
	}
	if c.rec != nil {
		at = c.rec.Phase
	}
	return members, doubtful, at, nil
}

// families returns the families of the start command and of the pid file, if they exist. The caller holds mu.
func (c *commands) families() []*family {
	return slices.DeleteFunc([]*family{c.fam, c.pidFamily}, func(f *family) bool { return f == nil })
}

// contained reports whether all processes of the service are in its control group.
func (c *commands) contained() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rec != nil && c.rec.Contained
}

func (c *commands) unseen() bool {
	members, _, _, err := c.look()
	return !c.tellable() && err == nil && len(members) == 0
}

// hasProcesses reports whether processes of the service are seen to live.
func (c *commands) hasProcesses() bool {
	members, _, _, _ := c.look() // an error shows in the state
	return len(members) > 0
}

func (c *commands) state(ctx context.Context) (State, error) {
	state, err := c.ownState(ctx)
	running, unknown := c.cages.look(ctx)
	switch {
	case state == Running:
	case len(running) > 0 && state == Stopped:
		return Running, fmt.Errorf("%w: the container %s", errPartly, strings.Join(running, ", "))
	case len(running) > 0 && errors.Is(err, errNoStatus):
		return Running, nil
	case unknown != nil:
		return Unknown, unknown
	}
	return state, err
}

// ownState is state without the containers.
func (c *commands) ownState(ctx context.Context) (State, error) {
	members, doubtful, at, err := c.look()
	switch {
	case err != nil:
		return Unknown, fmt.Errorf("cannot list the service's processes: %w", err)
	case len(members) > 0:
		return Running, nil
	case len(doubtful) > 0:
		return Unknown, fmt.Errorf("process %d may belong to the service, but solovip is not sure and does not kill the process",
			doubtful[0].pid)
	case c.cfg.Status.isSet():
		return c.status(ctx)
	case c.unnamed() != nil:
		return Unknown, c.unnamed()
	case at == phaseEscaped:
		return Unknown, fmt.Errorf("%w; make sure that no part of the service is running, and remove %s", errEscaped, c.file)
	case !c.cfg.Stop.isSet(), c.cfg.PIDFile != "", c.contained(), at == phaseForeground, at == "" && c.wasStopped():
		return Stopped, nil // no process is left, and there is nothing else to ask
	}
	return Unknown, errNoStatus
}

func (c *commands) wasStopped() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stopped
}

// status runs the status command.
func (c *commands) status(ctx context.Context) (State, error) {
	ctx, cancel := c.cfg.times.Load().toAnswer().within(ctx)
	defer cancel()
	if c.cfg.isAgent() {
		return agent{c}.monitored(ctx)
	}
	return stateBy(run(ctx, c.cfg.Status.Args, c.env(), c.output("status")))
}

// stateBy returns what the result of a status command says.
func stateBy(err error) (State, error) {
	code, ok := exitCode(err)
	switch {
	case !ok && errors.Is(err, context.DeadlineExceeded):
		return Unknown, fmt.Errorf("%w: %w", errHangs, err)
	case !ok:
		return Unknown, fmt.Errorf("the status command failed: %w", err)
	case code == 0:
		return Running, nil
	case code == 4, cannotRun(code):
		return Unknown, fmt.Errorf("the status command exited with status %d", code)
	}
	return Stopped, nil
}

func (c *commands) start(ctx context.Context, env []string) error {
	c.ending.Store(false)
	rec, err := newRecord(c.cfg, env)
	if err != nil {
		return err
	}
	switch s, err := c.state(ctx); {
	case errors.Is(err, errPartly): // a stop has to clean up first
		return err
	case s == Running, errors.Is(err, errNoStatus) && c.startedBefore():
		c.watchAdopted()
		return c.take(rec)
	case s == Unknown && !errors.Is(err, errNoStatus):
		return fmt.Errorf("solovip cannot tell whether the service is already running (%w)", err)
	}
	if err := c.spawn(ctx, rec); err != nil {
		return err
	}
	if err := c.awaitUp(ctx); err != nil {
		killed := abort(ctx, c)
		look, cancel := context.WithTimeout(context.WithoutCancel(ctx), reasonLimit)
		defer cancel()
		return errors.Join(explain(look, err, c.out.lines(look)), killed)
	}
	return nil
}

func (c *commands) startedBefore() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rec != nil && c.rec.Phase != phaseStarting
}

// take takes over a service that somebody else has started, so that this guard will stop it.
func (c *commands) take(rec *record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rec != nil {
		return nil
	}
	rec.Phase = phaseBackground
	c.remember(rec)
	return rec.save(c.file)
}

// spawn runs the start command. The run file is written before the command takes effect. If spawn returns an
// error, the command was not run.
func (c *commands) spawn(ctx context.Context, rec *record) error {
	rec.Mark, rec.Phase = markOf(c.file)+rand.Text(), phaseStarting
	ch, err := startGated(ctx, c.cfg.Start.Args, c.cfg.timed(ctx, environment(rec), 0), outputOf(c.file), c.output(starts), func(pid int) error {
		p, err := stat(pid)
		if err != nil {
			return err
		}
		rec.PID, rec.Ticks, rec.Cgroup = pid, p.ticks, c.contain(rec, pid)
		return rec.save(c.file)
	})
	if err != nil {
		if rec.Cgroup != "" {
			c.wg.Go(rec.Cgroup.remove)
		}
		return errors.Join(fmt.Errorf("its start command has failed (%w)", err), forget(c.file))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pidFamily = nil
	c.remember(rec)
	c.child, c.awaited, c.stopped = ch, false, false
	return nil
}

// awaitUp waits until the service is up or has failed to start.
func (c *commands) awaitUp(ctx context.Context) error {
	if c.cfg.isAgent() {
		return agent{c}.awaitStart(ctx)
	}
	settled := time.NewTimer(settle)
	defer settled.Stop()
	done := c.child.done
	idle := time.NewTicker(defaultStart)
	defer idle.Stop()
	for pause := 10 * time.Millisecond; ; pause = c.nextLook(pause, 250*time.Millisecond) {
		if c.tells(ctx) {
			return c.up(ctx)
		}
		next := time.NewTimer(pause)
		select {
		case <-done:
			if c.child.err != nil {
				return unlessCancelled(ctx, fmt.Errorf("its start command has failed (%w)", c.child.err))
			}
			if !c.tellable() {
				return c.wentToBackground(ctx)
			}
			done = nil // exited with 0; now the status command or the pid file decides
		case <-settled.C:
			if !c.tellable() && !c.cfg.Stateful.Early { // the address must not come while a slow mount is under way
				return c.up(ctx)
			}
		case <-idle.C:
			if hasDied(c) {
				return errors.New("the service is not up, and all its processes have exited")
			}
		case <-ctx.Done():
			return fmt.Errorf("the service is not up, and %w", context.Cause(ctx))
		case <-next.C:
		}
		next.Stop()
	}
}

// unlessCancelled returns the failure of a start command, or the cancellation if the start was cancelled. Kill cancels a start and then
// kills its command, which is not that command's fault.
func unlessCancelled(ctx context.Context, failure error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("the service is not up, and %w", context.Cause(ctx))
	}
	return failure
}

// nextLook returns the pause after the next look at a service that starts or stops. Looks that run no command come at least so often.
func (c *commands) nextLook(last, longest time.Duration) time.Duration {
	if c.cfg.Status.isSet() {
		return c.cfg.paced(last)
	}
	return min(2*last, longest)
}

// hasDied reports whether nothing is left that could bring the service up. With a status command another program may do that.
func hasDied(c *commands) bool {
	members, doubtful, _, err := c.look()
	return !c.cfg.Status.isSet() && err == nil && len(members)+len(doubtful) == 0
}

// tellable reports whether a status command or a pid file can tell when the service is up.
func (c *commands) tellable() bool { return c.cfg.Status.isSet() || c.cfg.PIDFile != "" }

// tells reports whether the status command or the pid file shows the service as up.
func (c *commands) tells(ctx context.Context) bool {
	if c.cfg.Status.isSet() {
		s, _ := c.status(ctx)
		return s == Running
	}
	if c.cfg.PIDFile == "" {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.follow()
	return c.pidFamily != nil
}

// up records that the service is up. If the start command still runs, it is the service, in the foreground.
func (c *commands) up(ctx context.Context) error {
	select {
	case <-c.child.done:
		if c.child.err != nil {
			return unlessCancelled(ctx, fmt.Errorf("its start command has failed (%w)", c.child.err))
		}
		return c.enter(phaseBackground)
	default:
	}
	if err := c.enter(phaseForeground); err != nil {
		return err
	}
	upBy, _ := ctx.Deadline() // Guard.Start sets it
	c.watch(c.child, upBy)
	return nil
}

// wentToBackground handles a start command that has exited with 0 if there is neither a status command nor a
// pid file. A daemon may leave its session a moment later, so it waits before it looks.
func (c *commands) wentToBackground(ctx context.Context) error {
	if !c.cfg.Stop.isSet() {
		wait.Pause(ctx, settle)
	}
	members, _, _, err := c.look()
	if err != nil {
		return err
	}
	if len(members) == 0 && !c.cfg.Stop.isSet() {
		return errors.Join(errEscaped, c.enter(phaseEscaped))
	}
	return c.enter(phaseBackground)
}

func (c *commands) enter(p phase) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rec.Phase = p
	if c.pidFamily != nil {
		c.rec.MainPID, c.rec.MainTicks = c.pidFamily.leader, c.pidFamily.ticks
	}
	if p == phaseBackground {
		// If the start command asked an init system to start the service, the service is not in the control group.
		in, err := c.fam.grouped()
		c.rec.Contained = err == nil && len(in) > 0
	}
	return c.rec.save(c.file)
}

// watch waits in the background for the end of the start command. upBy is when the time for the start ends.
func (c *commands) watch(ch *child, upBy time.Time) {
	rec := c.rec
	c.wg.Go(func() {
		select {
		case <-ch.done:
			c.leaderEnded(rec, ch.err, time.Now().Before(upBy))
		case <-c.closing:
		}
	})
}

// leaderEnded is called when the start command has exited. It checks whether the service has ended too, and
// reports that by Exited. If the start command exits early with 0, it may just have been slow to put the
// service into the background.
func (c *commands) leaderEnded(rec *record, how error, early bool) {
	ctx, cancel := c.cfg.times.Load().toKill().within(context.Background())
	defer cancel()
	members, _, _, err := c.look()
	alive := len(members) > 0 || err != nil
	switch {
	case alive:
	case c.cfg.Status.isSet():
		s, _ := c.status(ctx)
		alive = s == Running || s == Unknown && how == nil && early // Watch asks again
	default:
		alive = how == nil && early && c.cfg.Stop.isSet()
	}
	c.mu.Lock()
	if c.ending.Load() || c.rec != rec {
		c.mu.Unlock()
		return // it was told to stop
	}
	if alive {
		rec.Phase = phaseBackground
		if err := rec.save(c.file); err != nil {
			c.cfg.Logger.Warn("cannot update the run file of a guard", "err", err)
		}
	}
	c.mu.Unlock()
	if !alive && c.cfg.Exited != nil {
		c.cfg.Exited(how)
	}
}
