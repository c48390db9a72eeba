package guard

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	godbus "github.com/godbus/dbus/v5"

	"github.com/solovip/solovip/internal/async/wait"
)

// errOutside means that the service runs, but not as its unit.
var errOutside = errors.New("the service is running outside its unit, because somebody started it by hand")

// outside returns the main process of a service that somebody has started without its unit, for example by typing `nginx`.
// The process is zero if there is none. The caller has seen that the units are stopped.
//
// The pid file of a member (PIDFile=) names the process. A file that another user than root could have written does not
// count, because that user could have any process killed by it.
func (u *unit) outside(ctx context.Context, c Units, s *service) (process, error) {
	for _, m := range s.members {
		file := property[string](m.properties, "PIDFile")
		if file == "" {
			continue
		}
		p, sure, err := readPIDFile(file)
		if err != nil || !sure || p.pid == 0 {
			continue // nobody can tell which process it would be
		}
		if another, err := ofAnother(ctx, c, s, p); !another || err != nil {
			return p, err
		}
	}
	return process{}, nil
}

// ofAnother reports whether the process is the main process of another unit. It is healthy, and only uses the same pid file.
func ofAnother(ctx context.Context, c Units, s *service, p process) (bool, error) {
	name, err := c.GetUnitNameByPID(ctx, uint32(p.pid))
	if e := new(godbus.Error); errors.As(err, e) && e.Name == "org.freedesktop.systemd1.NoUnitForPID" {
		return false, nil
	}
	if err != nil || !strings.HasSuffix(name, ".service") || slices.Contains(s.names(), name) {
		return false, err
	}
	all, err := c.GetAllPropertiesContext(ctx, name)
	main, _ := all["MainPID"].(uint32)
	return int(main) == p.pid, err
}

// clear ends a service that runs outside of its unit, so that the unit can take its place: by SIGTERM, and by SIGKILL if that does
// not help within the time of a stop.
func (u *unit) clear(ctx context.Context, c Units, s *service) error {
	p, err := u.outside(ctx, c, s)
	if p.pid == 0 || err != nil {
		return err
	}
	u.cfg.Logger.Warn("the service runs outside of its unit; stopping it", "unit", u.cfg.Systemd, "pid", p.pid)
	longest := min(u.cfg.times.Load().toStop().time, s.root().timeout("TimeoutStopUSec"))
	ctx, cancel := limit{"the time limit for stopping the service", longest}.within(ctx)
	defer cancel()
	terminate(p)
	for pause := 5 * time.Millisecond; wait.Pause(ctx, pause); pause = min(2*pause, 100*time.Millisecond) {
		if p.ended() {
			return nil
		}
	}
	return (&family{leader: p.pid, ticks: p.ticks, known: map[int]uint64{}}).kill()
}
