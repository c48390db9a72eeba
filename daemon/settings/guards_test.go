package settings

import (
	"testing"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/guard"
)

// What the keywords of a guard give its service, and how long the next holder waits for two such guards.
func TestTimesOfAGuard(t *testing.T) {
	const s = time.Second
	for name, tt := range map[string]struct {
		stop, kill  time.Duration // 0: not in the file
		grace, wait time.Duration
	}{
		"none":         {0, 0, guard.NoLimit, 2*s + guardKill},
		"kill_timeout": {0, 5 * s, guard.NoLimit, 5*s + guardKill},
		"stop_timeout": {45 * s, 0, 0, 2 * (45*s + guardKill)},
		"both":         {45 * s, s, 45 * s, s + guardKill},
	} {
		g := config.Guard{Systemd: "db.service", StopTimeout: max(tt.stop, 2*s), KillTimeout: 2 * s}
		if g.Given.Stop, g.Given.Kill = tt.stop > 0, tt.kill > 0; g.Given.Kill {
			g.KillTimeout = tt.kill
		}
		c := service(g)
		if wait, _ := stopTimes([]guard.Config{c, c}); c.Grace != tt.grace || wait != tt.wait || c.StartTimeout != guard.NoLimit {
			t.Errorf("%s: a stop may take %v, a start %v, and the next holder waits %v", name, c.Grace, c.StartTimeout, wait)
		}
	}
}
