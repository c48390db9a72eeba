package guard

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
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

// unit controls a systemd unit. All its processes are in the unit's control group. systemd may report the unit as
// inactive while some are left there, for example with KillMode=process. So after a stop the group is checked as well.
type unit struct {
	cfg  Config
	file string

	mu    sync.Mutex // guards the fields below
	given []string   // the environment of the last start; only commands get it, the unit does not
	main  string     // the unit's own pid file (PIDFile=)
	asked bool       // systemd was asked for it
}

func (u *unit) close() {}

func (u *unit) env() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return environment(&record{Name: u.cfg.Name, Env: append(slices.Clone(u.cfg.Env), u.given...)})
}

// watched returns false: the end of a unit is found by polling its state.
func (u *unit) watched() bool { return false }

func (u *unit) state(ctx context.Context) (State, error) {
	var s State
	err := u.with(ctx, func(c Units) (err error) {
		if s, err = u.look(ctx, c); s != Stopped {
			return err
		}
		p, err := u.outside(ctx, c)
		switch {
		case err != nil:
			s = Unknown
		case p.pid != 0:
			s, err = Running, errOutside
		}
		return err
	})
	return s, err
}

// with opens a connection for one operation, because systemd and the bus may be restarted between operations.
func (u *unit) with(ctx context.Context, do func(Units) error) error {
	c, err := u.cfg.Units(ctx)
	if err != nil {
		return fmt.Errorf("connect to systemd: %w", err)
	}
	defer c.Close()
	return do(c)
}

// look returns the unit's state.
func (u *unit) look(ctx context.Context, c Units) (State, error) {
	s, _, err := u.ask(ctx, c)
	return s, err
}

// ask returns the unit's state, and whether systemd reports the unit as failed.
func (u *unit) ask(ctx context.Context, c Units) (s State, failed bool, err error) {
	all, err := c.ListUnitsByNamesContext(ctx, []string{u.cfg.Systemd})
	if err == nil && len(all) != 1 {
		err = fmt.Errorf("systemd returned %d units for that name", len(all))
	}
	if err != nil {
		return Unknown, false, fmt.Errorf("ask for %s: %w", u.cfg.Systemd, err)
	}
	switch active := all[0].ActiveState; active {
	case "active", "reloading", "refreshing", "activating", "deactivating", "maintenance":
		return Running, false, nil
	case "inactive", "failed":
		if all[0].LoadState == "not-found" {
			return Unknown, false, fmt.Errorf("systemd has no unit %s: is its name right?", u.cfg.Systemd)
		}
		return Stopped, active == "failed", nil
	default:
		return Unknown, false, fmt.Errorf("%s is in the state %q", u.cfg.Systemd, active)
	}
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

// ended calls do, which stops the unit. If systemd then reports the unit as failed, for example because it ended by a
// signal, ended resets that, because the stop was intended. A unit that had failed before stays failed.
func (u *unit) ended(ctx context.Context, c Units, do func() error) error {
	before, _ := u.look(ctx, c)
	if err := do(); err != nil {
		return err
	}
	if _, failed, _ := u.ask(ctx, c); failed && before != Stopped {
		if err := c.ResetFailedUnitContext(ctx, u.cfg.Systemd); err != nil {
			u.cfg.Logger.Warn("the unit was stopped on purpose, but systemd shows it as failed", "unit", u.cfg.Systemd, "err", err)
		}
	}
	return nil
}

func (u *unit) start(ctx context.Context, env []string) error {
	u.mu.Lock()
	u.given = env
	u.mu.Unlock()
	rec, err := newRecord(u.cfg, nil)
	if err != nil {
		return err
	}
	if err := rec.save(u.file); err != nil {
		return err
	}
	began := time.Now()
	err = u.with(ctx, func(c Units) error {
		if s, _ := u.look(ctx, c); s == Stopped { // else its port may be in use
			if err := u.clear(ctx, c, false); err != nil {
				return fmt.Errorf("start %s: %w: %w", u.cfg.Systemd, errOutside, err)
			}
		}
		result := make(chan string, 1) // buffered, because a blocked send would block the whole connection
		if _, err := c.StartUnitContext(ctx, u.cfg.Systemd, replace, result); err != nil {
			return fmt.Errorf("start %s: %w", u.cfg.Systemd, err)
		}
		select {
		case r := <-result:
			if r != "done" {
				return fmt.Errorf("start %s: the job ended as %q", u.cfg.Systemd, r)
			}
		case <-ctx.Done():
			return fmt.Errorf("start %s: it is not up: %w", u.cfg.Systemd, ctx.Err())
		}
		if s, err := u.look(ctx, c); s != Running {
			return errors.Join(fmt.Errorf("start %s: it is %s after the start", u.cfg.Systemd, s), err)
		}
		return nil
	})
	if err != nil {
		killed := u.kill(context.WithoutCancel(ctx))
		return errors.Join(u.explain(err, began), killed)
	}
	return nil
}

func (u *unit) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, u.cfg.StopTimeout)
	defer cancel()
	asked := u.with(ctx, func(c Units) error {
		err := u.ended(ctx, c, func() error {
			if _, err := c.StopUnitContext(ctx, u.cfg.Systemd, replace, nil); err != nil {
				return fmt.Errorf("stop %s: %w", u.cfg.Systemd, err)
			}
			return u.await(ctx, c)
		})
		if err != nil {
			return err
		}
		return u.clear(ctx, c, false)
	})
	if asked == nil {
		return forget(u.file)
	}
	u.cfg.Logger.Warn("guarded unit does not stop; killing it", "unit", u.cfg.Systemd, "err", asked)
	return u.kill(ctx)
}

// kill sends SIGKILL to all processes of the unit. It also queues a stop job, so that
// Restart= does not start the unit again.
func (u *unit) kill(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), u.cfg.StopTimeout+killLimit)
	defer cancel()
	err := u.with(ctx, func(c Units) error {
		err := u.ended(ctx, c, func() error {
			c.KillUnitContext(ctx, u.cfg.Systemd, int32(syscall.SIGKILL)) // the effect is checked below
			if _, err := c.StopUnitContext(ctx, u.cfg.Systemd, replace, nil); err != nil {
				return err
			}
			c.KillUnitContext(ctx, u.cfg.Systemd, int32(syscall.SIGKILL)) // in case it was restarted in between
			return u.await(ctx, c)
		})
		if err != nil {
			return err
		}
		return u.clear(ctx, c, true)
	})
	if err != nil {
		return fmt.Errorf("it cannot be shown to be stopped: %w", err)
	}
	return forget(u.file)
}

// await waits until the unit is verified to be stopped. It kills processes that outlive the unit.
func (u *unit) await(ctx context.Context, c Units) error {
	told := false
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		var left []int
		s, err := u.look(ctx, c)
		if s == Stopped {
			if left, err = u.left(ctx, c); err == nil && len(left) == 0 {
				return nil
			}
		}
		if len(left) > 0 {
			if !told {
				u.cfg.Logger.Warn("guarded unit has left processes behind; killing them", "unit", u.cfg.Systemd, "pids", left)
				told = true
			}
			c.KillUnitContext(ctx, u.cfg.Systemd, int32(syscall.SIGKILL)) // the effect is checked in the next round
		}
		if !wait(ctx, pause) {
			return errors.Join(fmt.Errorf("%s is %s, and %d processes are left of it", u.cfg.Systemd, s, len(left)), err, ctx.Err())
		}
	}
}

// left returns the processes in the unit's control group.
func (u *unit) left(ctx context.Context, c Units) ([]int, error) {
	all, err := c.GetAllPropertiesContext(ctx, u.cfg.Systemd)
	if err != nil {
		return nil, fmt.Errorf("ask for the control group of %s: %w", u.cfg.Systemd, err)
	}
	path, _ := all["ControlGroup"].(string)
	if path == "" { // it has none, or none any more
		return nil, nil
	}
	var pids []int
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/systemd"} { // version 2, version 1
		more, err := cgroup(filepath.Join(root, path)).pids()
		if err != nil {
			return nil, fmt.Errorf("look for processes of %s: %w", u.cfg.Systemd, err)
		}
		pids = append(pids, more...)
	}
	return pids, nil
}
