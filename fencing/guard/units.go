package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"github.com/solovip/solovip/internal/async/wait"
)

// Units is the part of a connection to systemd that a guard uses. It is implemented by the connection of
// github.com/coreos/go-systemd/v22/dbus.
type Units interface { //nolint:interfacebloat // everything that is needed from systemd
	StartUnitContext(ctx context.Context, unit, mode string, result chan<- string) (int, error)
	StopUnitContext(ctx context.Context, unit, mode string, result chan<- string) (int, error)
	KillUnitContext(ctx context.Context, unit string, signal int32)
	ListUnitsByNamesContext(ctx context.Context, units []string) ([]dbus.UnitStatus, error)
	GetAllPropertiesContext(ctx context.Context, unit string) (map[string]any, error)
	GetUnitNameByPID(ctx context.Context, pid uint32) (string, error)
	ResetFailedUnitContext(ctx context.Context, unit string) error
	Close()
}

// replace is the job mode: a new job replaces a queued one.
const replace = "replace"

// surveyEvery is how often the members of a service are looked up anew while it is only watched.
// calmSurveyEvery is the same for a single unit in which nothing has changed.
const surveyEvery, calmSurveyEvery = 5 * time.Second, time.Minute

// errPartly means that something of the service runs, but not the service as it was started.
var errPartly = errors.New("only a part of the service is running")

// unit controls a systemd unit with all that belongs to it: see [survey] and [offspring]. systemd may report a unit as inactive
// while some of that is left, for example with KillMode=process. So its word alone never counts as a stop.
type unit struct {
	cfg       tuned
	file      string
	out       *output // for the status command
	offspring offspring
	groups    unitGroups
	cages     *cages
	sweeper   sweeper
	unstopped []string // members whose stop has failed, if nothing else can show whether it has worked

	ran atomic.Bool // it may have run since its last verified stop

	surveyed   atomic.Bool // systemd has described the unit at least once
	endsByKill atomic.Bool // the last survey has shown that SIGKILL alone ends the service

	mu      sync.Mutex // guards the fields below
	given   []string   // the environment of the last start; only commands get it, the unit does not
	service *service   // nil: systemd has not been asked yet
	signs   signs
	calm    calm
}

// signs are what has shown after the start that the service runs, beside the state of a guarded unit that needs no process.
type signs struct {
	members    []string
	containers []string
	processes  bool
	unseen     bool // nothing has
}

func (u *unit) close() { u.sweeper.rest() }

func (u *unit) env() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return environment(&record{Name: u.cfg.Name, Env: append(slices.Clone(u.cfg.Env), u.given...)})
}

// watched returns false: the end of a unit is found by polling its state.
func (u *unit) watched() bool { return false }

func (u *unit) unseen() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.signs.unseen
}

// members returns the names of the units that the service was last seen to consist of.
func (u *unit) members() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.service == nil {
		return []string{u.cfg.Systemd}
	}
	return u.service.names()
}

// toStart returns how long the service may take to be shown as up and healthy after systemd has started it.
func (u *unit) toStart() limit {
	if l := u.cfg.times.Load().toStart(); l.time != NoLimit {
		return l
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	longest := time.Duration(0)
	for _, m := range u.service.members {
		longest = max(longest, m.timeout("TimeoutStartUSec"))
	}
	return limit{"start_timeout", longest}
}

// with opens a connection for one operation, because systemd and the bus may be restarted between operations.
func (u *unit) with(ctx context.Context, do func(Units) error) error {
	c, err := u.cfg.Units(ctx)
	if err != nil {
		return fmt.Errorf("cannot connect to systemd: %w", wait.Named(ctx, err))
	}
	defer c.Close()
	return wait.Named(ctx, do(c))
}

// survey returns what the service consists of. It asks systemd unless the last answer is younger than age.
func (u *unit) survey(ctx context.Context, c Units, age time.Duration) (s *service, fresh bool, err error) {
	u.mu.Lock()
	s = u.service
	u.mu.Unlock()
	if s != nil && time.Since(s.asked) < age {
		return s, false, nil
	}
	if s, err = survey(ctx, c, u.cfg.Systemd); err != nil {
		return nil, false, err
	}
	u.noteStopNeed(s)
	u.groups.note(s)
	// A kill is under way while the sweeper runs. If the disk hangs, a write would keep that kill from reaching the unit's ExecStop=.
	if !u.sweeper.sweeps() {
		if err := u.groups.save(u.cfg.Systemd, u.file); err != nil {
			u.cfg.Logger.Warn("cannot save the cgroups of a guarded unit: after a crash, "+
				"solovip would depend on systemd to find the unit's processes", "unit", u.cfg.Systemd, "err", err)
		}
	}
	u.cages.use(s.containers)
	u.mu.Lock()
	defer u.mu.Unlock()
	u.service = s
	return s, true, nil
}

func (u *unit) state(ctx context.Context) (State, error) {
	state, age := Unknown, surveyEvery
	var next calm
	u.mu.Lock()
	if u.calm.state == Running && u.calm.disturbed() {
		age = 0 // a member may have been restarted
	} else if !u.calm.at.IsZero() && len(u.calm.of.members) == 1 {
		age = calmSurveyEvery
	}
	u.mu.Unlock()
	defer func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.calm = next
	}()
	err := u.with(ctx, func(c Units) error {
		s, fresh, err := u.survey(ctx, c, age)
		if err != nil {
			return err
		}
		all, err := u.look(ctx, c, s)
		switch {
		case err != nil:
		case isUp(all[0]):
			if fresh {
				u.offspring.follow(s)
			}
			state, err = Running, u.whole(ctx, s, all)
		case len(all.up()) > 0:
			state, err = Running, fmt.Errorf("%w: %s", errPartly, strings.Join(all.up(), ", "))
		default:
			state, err = u.remains(ctx, c, s)
		}
		if err == nil {
			next = u.calmOf(s, all, state)
		}
		return err
	})
	return state, err
}

// whole returns errPartly if the guarded unit is active, but what showed after the start that the service runs is gone. Any other error
// means that this is unknown.
func (u *unit) whole(ctx context.Context, s *service, all states) error {
	u.mu.Lock()
	signs := u.signs
	u.mu.Unlock()
	gone := without(signs.members, all.up())
	if signs.processes && !u.offspring.alive() {
		if left, err := u.offspring.look(s); err == nil && len(left) == 0 {
			gone = append(gone, "its last process")
		}
	}
	var unknown error
	if len(gone) == 0 && all[0].ActiveState == "active" {
		var state State
		if state, unknown = u.status(ctx); state == Stopped && u.cfg.Status.isSet() {
			return fmt.Errorf("%w: %s is active, but the status command says that the service has stopped", errPartly, u.cfg.Systemd)
		}
		ended, err := u.endedContainers(ctx, s)
		gone, unknown = ended, errors.Join(unknown, err)
	}
	if len(gone) > 0 {
		return fmt.Errorf("%w: %s is still active, but %s has ended", errPartly, u.cfg.Systemd, strings.Join(gone, ", "))
	}
	return unknown
}

// endedContainers returns the containers that have run since the start, and should still. A unit that has a main process and no project
// ends with its container.
func (u *unit) endedContainers(ctx context.Context, s *service) ([]string, error) {
	running, unknown := u.cages.look(ctx)
	if u.cfg.Status.isSet() || !s.root().hollow() && !slices.ContainsFunc(s.containers, containers.project) {
		return nil, nil
	}
	u.mu.Lock()
	u.signs.containers = append(without(u.signs.containers, running), running...)
	ran := u.signs.containers
	u.mu.Unlock()
	if unknown != nil && len(u.cages.groups()) == 0 {
		return nil, unknown // only the engine's word could tell
	}
	return u.cages.ended(ctx, ran, running)
}

// without returns the names that are not among others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// remains returns the state of a service all of whose units are stopped.
func (u *unit) remains(ctx context.Context, c Units, s *service) (State, error) {
	left, err := s.grouped()
	if err != nil {
		return Unknown, err
	}
	if len(left) > 0 || u.offspring.alive() {
		return Running, fmt.Errorf("%w: some processes are still running although %s has stopped", errPartly, u.cfg.Systemd)
	}
	if p, err := u.outside(ctx, c, s); err != nil {
		return Unknown, err
	} else if p.pid != 0 {
		return Running, errOutside
	}
	if running, err := u.cages.look(ctx); len(running) > 0 {
		return Running, fmt.Errorf("%w: the container %s", errPartly, strings.Join(running, ", "))
	} else if err != nil {
		return Unknown, err
	}
	state, err := u.status(ctx)
	if state == Running {
		err = errOutside
	}
	return state, err
}

// status runs the status command. Without one, the result is Stopped: there is no sign of the service.
func (u *unit) status(ctx context.Context) (State, error) {
	if !u.cfg.Status.isSet() {
		return Stopped, nil
	}
	ctx, cancel := u.cfg.times.Load().toAnswer().within(ctx)
	defer cancel()
	return stateBy(run(ctx, u.cfg.Status.Args, u.env(), func(r *os.File) { u.out.follow(r, "status", slog.LevelDebug) }))
}

// awaited is status for a start or stop that waits. Between two runs of the command it returns the last result.
func (u *unit) awaited(ctx context.Context, last *pacedAnswer) (State, error) {
	if !u.cfg.Status.isSet() || time.Since(last.at) >= last.pause {
		last.state, last.err = u.status(ctx)
		last.at, last.pause = time.Now(), u.cfg.paced(last.pause)
	}
	return last.state, last.err
}

// pacedAnswer is the last result of a status command, and how long it counts.
type pacedAnswer struct {
	state State
	err   error
	at    time.Time
	pause time.Duration
}

// UnitName returns what systemd itself calls a unit that may have been given by an alias.
func UnitName(ctx context.Context, connect func(context.Context) (Units, error), name string) (string, error) {
	c, err := connect(ctx)
	if err != nil {
		return name, err
	}
	defer c.Close()
	all, err := c.ListUnitsByNamesContext(ctx, []string{name})
	if err != nil || len(all) != 1 || all[0].Name == "" {
		return name, err
	}
	return all[0].Name, nil
}

// silentAtMost is how long systemd may fail to answer while a start or stop is awaited. It does not answer while it is upgraded.
const silentAtMost = 30 * time.Second

// errNotYet wraps what a start or stop is still waiting for.
var errNotYet = errors.New("still waiting")

// poll calls look until it returns an error that is not errNotYet, or nil. Each call gets a new connection and the present states.
func (u *unit) poll(ctx context.Context, s *service, look func(Units, states) error) error {
	answered, last := time.Now(), errNotYet
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		asked := false
		err := u.with(ctx, func(c Units) error {
			all, err := u.look(ctx, c, s)
			if err != nil {
				return err
			}
			asked, answered = true, time.Now()
			return look(c, all)
		})
		switch {
		case err == nil:
			return nil
		case errors.Is(err, errNotYet):
			last = err
		case ctx.Err() != nil:
		case asked, time.Since(answered) > silentAtMost:
			return err
		default:
			last = err
		}
		if !wait.Pause(ctx, pause) {
			return fmt.Errorf("%w, and %w", last, context.Cause(ctx))
		}
	}
}
