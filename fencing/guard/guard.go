package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

// State is what is known about whether a service runs.
type State uint8

// The states of a service.
const (
	Unknown State = iota // it may run or not
	Running              // at least a part of it runs
	Stopped              // verified: no part of it runs
)

// String returns the state in lower case.
func (s State) String() string {
	switch s {
	case Running:
		return "running"
	case Stopped:
		return "stopped"
	case Unknown:
	}
	return "unknown"
}

// Command is a command line that is executed without a shell: the program and its arguments.
type Command struct {
	Args []string
}

func (c Command) isSet() bool { return len(c.Args) > 0 }

// Config describes one guarded service.
type Config struct {
	Name string // of the guard, used for its run file and in log messages

	// A service without Systemd needs Start. Stop and Status are optional. A unit may have Status, too.
	Start, Stop, Status Command

	// PIDFile is the file in which the service stores the ID of its main process. With a pid file, neither
	// Stop nor Status is needed. It is optional.
	PIDFile string

	// HealthProbe checks the service in place of Health, without a process. Its value has to be comparable.
	HealthProbe healthProbe

	// Health checks a running service: exit status 0 means healthy. If it is empty, the service is always
	// healthy. It runs every HealthInterval (default 1 s) and fails after HealthTimeout (default:
	// HealthInterval). After HealthFall failures in a row (default 2) the service is unhealthy.
	Health         Command
	HealthInterval time.Duration
	HealthTimeout  time.Duration
	HealthFall     int

	// Systemd is the name of the unit, if the service is a systemd unit. Units opens a connection to systemd
	// for each operation. The result of go-systemd's dbus.NewWithContext can be used.
	Systemd string
	Units   func(context.Context) (Units, error)

	// Always means that the service runs on every node, whether the claim is held or not. A clean-up that
	// does not know what was held leaves it running.
	Always bool

	Env          []string      // "KEY=value", in addition to the daemon's environment; not for units
	StopTimeout  time.Duration // how long the service gets before SIGKILL; also the limit for the stop command and for the final check; default 2 s
	StartTimeout time.Duration // a service that is not up in time is killed; default 10 s

	// Grace is how long a stop may take while the service is permitted to run: see [Set.StopWhile]. With 0 that is StopTimeout.
	Grace time.Duration

	// RunDir is the directory of the run files. It must survive a restart of the daemon, but
	// not a reboot: /run/solovip.
	RunDir string

	Logger *slog.Logger // receives the output of the commands, line by line; default: discarded

	// Exited is called when a service in the foreground has ended by itself. It is called from a goroutine of
	// the guard and must neither block nor call the guard. It may be nil.
	Exited func(error)

	// Doubted is called when the health check fails before that counts, also during a start, and with nil when it passes again. Watch
	// calls it with an [UnknownError] if it cannot tell whether the service runs. It may be nil.
	Doubted func(error)

	// Surveyed is called after systemd's first description of a unit, and when a later one changes the result of
	// [Set.EndingByKill]. It must not block, and may be nil.
	Surveyed func()
	// EndsByKill says that [UnitEndsByKill] has just returned true for the unit. That counts until the guard has asked systemd itself.
	EndsByKill bool

	Stateful Stateful

	noCgroup bool // for tests of the case without control groups
}

// Defaults and limits.
const (
	defaultStop  = 2 * time.Second
	defaultStart = 10 * time.Second
	killLimit    = time.Second // how long processes may take to disappear after SIGKILL

	defaultHealth = time.Second
	defaultFall   = 2
)

// driver is a way to run a service. Only state and signalKnown may be called concurrently with other methods. When the
// context ends, a method has to finish quickly but still in an orderly way.
type driver interface { //nolint:interfacebloat // everything that differs between the two kinds of services
	start(ctx context.Context, env []string) error
	stop(ctx context.Context, l limit) error
	kill(ctx context.Context) error
	signalKnown() // sends SIGKILL to what is known of the service, without waiting for anything: see signal_linux.go
	state(ctx context.Context) (State, error)
	env() []string // the environment for commands of this service
	watched() bool // Exited reports the end of the service
	unseen() bool  // the service was started, but nothing shows whether it runs
	close()
}

// prober is a driver with a health check of its own, which is repeated at that interval.
type prober interface {
	probe(ctx context.Context, interval time.Duration) error
}

// rank is the priority of an operation. An operation interrupts those of a lower rank.
type rank int

const (
	idle rank = iota
	starting
	stopping
	killing
)

// Guard controls one guarded service. Its methods are safe for concurrent use. Stop
// interrupts a Start, and Kill interrupts both.
type Guard struct {
	name   string
	cfg    tuned
	driver driver
	out    *output // for the health command
	cages  *cages
	glance glance

	health atomic.Pointer[healthCheck] // counts instead of the same fields of cfg

	turn chan struct{} // holds one token; its owner may operate the driver

	byHand atomic.Bool // Await has found the service outside of its unit, and it may stay there until the next start

	standing atomic.Uint32 // a standing
	left     string        // from Adopt: the promotedMark, which a kill removes

	// mu guards the fields below.
	mu      sync.Mutex
	current rank
	cut     context.CancelFunc // interrupts the current operation
}

// New returns a guard and reads its run file in RunDir, if there is one. If the run file is missing or damaged, the
// first operation searches for processes of an earlier start by other marks. New does not start or stop anything.
func New(cfg Config) (*Guard, error) {
	if err := cfg.complete(); err != nil {
		return nil, fmt.Errorf("guard %q: %w", cfg.Name, err)
	}
	rec, err := loadRecord(runFile(cfg.RunDir, cfg.Name))
	switch {
	case errors.Is(err, errDamaged):
		cfg.Logger.Error("solovip's record of a guarded service in the run directory is damaged; searching for its processes", "err", err)
	case err != nil && !errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("guard %s: cannot read solovip's record of the service: %w", cfg.Name, err)
	case rec != nil && rec.Systemd != cfg.Systemd:
		return nil, fmt.Errorf("guard %s: the service was started with a different systemd setting than the configuration now has "+
			"(another unit, or commands instead of a unit, or the reverse): stop the service first", cfg.Name)
	}
	return adopt(cfg, rec)
}

// adopt returns the guard for a record. The record may be all that is known about the
// service. rec is nil if there is none.
func adopt(given Config, rec *record) (*Guard, error) {
	if given.Systemd != "" && given.Units == nil {
		return nil, fmt.Errorf("guard %s: there is no connection to systemd", given.Name)
	}
	g, file := blank(given), runFile(given.RunDir, given.Name)
	g.cages = newCages(file, given.containers())
	switch {
	case given.Systemd != "":
		u := &unit{cfg: g.cfg, file: file, out: g.out, cages: g.cages}
		u.endsByKill.Store(given.EndsByKill)
		if g.driver = u; rec != nil {
			u.ran.Store(true)
			u.groups.recall(given.Systemd, file)
		}
	case given.isAgent():
		g.driver = agent{newCommands(g.cfg, file, rec, g.cages)}
	default:
		g.driver = newCommands(g.cfg, file, rec, g.cages)
	}
	return g, nil
}

// blank returns a guard that has no driver yet.
func blank(given Config) *Guard {
	cfg := tuned{given, new(atomic.Pointer[times])}
	cfg.fill()
	cfg.Logger = cfg.Logger.With("guard", cfg.Name)
	cfg.times.Store(timesOf(given))
	g := &Guard{name: cfg.Name, out: newOutput(cfg.Logger), cages: new(cages), turn: make(chan struct{}, 1)}
	if given.Exited != nil {
		cfg.Exited = func(how error) {
			if !g.excused() {
				given.Exited(how)
			}
		}
	}
	g.cfg = cfg
	g.health.Store(healthOf(given))
	g.turn <- struct{}{}
	return g
}

// Check returns the error with which New would reject the configuration. RunDir and Units are not checked.
func Check(c Config) error {
	c.RunDir = cmp.Or(c.RunDir, "/run")
	c.Units = func(context.Context) (Units, error) { return nil, errors.ErrUnsupported }
	return c.complete()
}

// complete checks the configuration and fills in defaults.
func (c *Config) complete() error {
	switch {
	case c.Name == "":
		return errors.New("internal error: the guard has no name")
	case c.RunDir == "":
		return errors.New("internal error: no run directory is set for the guard")
	case c.Systemd == "" && !c.Start.isSet():
		return errors.New("the guard needs a start command or a systemd unit")
	case c.Systemd != "" && (c.Start.isSet() || c.Stop.isSet() || c.PIDFile != ""):
		return errors.New("the guard has both a systemd unit and commands: choose one")
	case c.Systemd != "" && c.Units == nil:
		return errors.New("the guard has a systemd unit, but there is no connection to systemd")
	case c.StopTimeout < 0 || c.Grace < 0 || c.StartTimeout < 0 || c.HealthInterval < 0 || c.HealthTimeout < 0:
		return errors.New("the guard's timeouts and intervals must not be negative")
	}
	c.fill()
	return nil
}

// fill fills in defaults.
func (c *Config) fill() {
	c.StopTimeout = cmp.Or(c.StopTimeout, defaultStop)
	c.StartTimeout = cmp.Or(c.StartTimeout, defaultStart)
	c.HealthInterval = cmp.Or(c.HealthInterval, defaultHealth)
	c.HealthTimeout = cmp.Or(c.HealthTimeout, c.HealthInterval)
	c.HealthFall = cmp.Or(c.HealthFall, defaultFall)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
}

// Name returns the guard's name.
func (g *Guard) Name() string { return g.name }

// Always reports whether the service runs on every node.
func (g *Guard) Always() bool { return g.cfg.Always }

// Early reports whether the guard comes before the address.
func (g *Guard) Early() bool { return g.cfg.Stateful.Early }

// IsRole reports whether the guard is from NewRole.
func (g *Guard) IsRole() bool {
	_, is := g.driver.(*role)
	return is
}

// Start starts the service and returns when it is up. The service is up when the status command or systemd
// says so. Without a status command, it is up when the start command has exited with 0 or has kept running
// for a moment. If there is a health command, it must succeed as well. A service that already runs is left
// alone. env is added to the environment of the start command, and to that of all later commands.
//
// After an error the service was stopped again, unless the cause was [ErrStopFollows]; if that could not be verified, the
// error says so. Start blocks for up to StartTimeout, and after a failure for as long as Kill.
func (g *Guard) Start(ctx context.Context, env []string) error {
	ctx, done, err := g.begin(ctx, starting)
	if err != nil {
		return fmt.Errorf("guard %s did not start, because %w", g.name, err)
	}
	defer done()
	ctx, cancel := g.cfg.times.Load().toStart().within(ctx)
	defer cancel()
	g.byHand.Store(false)
	g.cages.rest()
	if err := g.driver.start(ctx, env); err != nil {
		return fmt.Errorf("guard %s did not start, because %w", g.name, err)
	}
	g.follow(ctx)
	if err := g.awaitHealth(ctx); err != nil {
		return errors.Join(fmt.Errorf("guard %s did not start, because %w", g.name, err), abort(ctx, g.driver))
	}
	g.standing.Store(uint32(isUpAndWatched))
	return nil
}

// Stop stops the service and returns nil only if it was verified to be stopped. It uses the stop command, or
// SIGTERM if there is none. Processes that are left after StopTimeout, or when ctx ends, are killed. Stop
// blocks for up to twice StopTimeout plus one second.
func (g *Guard) Stop(ctx context.Context) error { return g.stop(ctx, g.cfg.times.Load().toKill()) }

func (g *Guard) stop(ctx context.Context, l limit) error {
	ctx, done, _ := g.begin(ctx, stopping)
	defer done()
	g.standing.CompareAndSwap(uint32(isUpAndWatched), uint32(isNew))
	if err := g.driver.stop(ctx, l); err != nil {
		return fmt.Errorf("cannot stop guard %s: %w", g.name, err)
	}
	return nil
}

// Kill stops the service at once. It kills the service's processes, then runs the stop command for processes
// that cannot be tracked. Errors and duration are the same as for Stop.
func (g *Guard) Kill(ctx context.Context) error {
	ctx, done, _ := g.begin(ctx, killing)
	defer done()
	g.standing.CompareAndSwap(uint32(isUpAndWatched), uint32(isNew))
	if err := g.driver.kill(ctx); err != nil {
		return fmt.Errorf("cannot kill guard %s: %w", g.name, err)
	}
	if g.left != "" {
		return unmark(g.left)
	}
	return nil
}

// Running returns the current state of the service. If the state is unknown, the error says why. It may run
// the status command, until ctx ends.
func (g *Guard) Running(ctx context.Context) (State, error) {
	s, err := g.driver.state(ctx)
	if err != nil {
		err = fmt.Errorf("guard %s: %w", g.name, err)
	}
	return s, err
}

// Close ends the goroutines of the guard and leaves the service as it is. The pipe for the service's output is closed.
func (g *Guard) Close() {
	g.driver.close()
	g.cages.rest()
	g.out.close()
}

// interrupt cancels a running operation of a lower rank. Before a kill it also sends the first signal, because that operation may be
// waiting for a scan or for a disk.
func (g *Guard) interrupt(r rank) {
	g.mu.Lock()
	before := g.current
	if before != idle && before < r {
		g.cut()
	}
	g.mu.Unlock()
	if r == killing && before != killing { // a kill that is under way has sent the signal, and may be running the unit's stop commands
		g.driver.signalKnown()
	}
}

// begin waits until no other operation runs, and returns a context that an operation of a higher rank can
// cancel. It interrupts a running operation of a lower rank. Only a start stops waiting when ctx ends. The
// others have to be carried out, and the time of the operations before them is limited.
func (g *Guard) begin(ctx context.Context, r rank) (context.Context, func(), error) {
	g.interrupt(r)
	if r == starting {
		select {
		case <-g.turn:
		case <-ctx.Done():
			return nil, nil, wait.Named(ctx, ctx.Err())
		}
	} else {
		<-g.turn
	}
	ctx, cut := context.WithCancel(ctx)
	g.mu.Lock()
	g.current, g.cut = r, cut
	g.mu.Unlock()
	return ctx, func() {
		g.glance.forget()
		g.mu.Lock()
		g.current, g.cut = idle, nil
		g.mu.Unlock()
		cut()
		g.turn <- struct{}{}
	}, nil
}
