package watchdog_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/node/watchdog"
	"github.com/solovip/solovip/witness"
)

const (
	s  = time.Second
	ms = time.Millisecond
)

var (
	start  = time.Unix(1000, 0)
	timing = witness.Timing{Renew: s, Hold: 3 * s, Late: 500 * ms}
	lease  = watchdog.Cluster{Permits: true, Timing: timing}
	plain  = watchdog.Cluster{Timing: timing}
)

// at returns an instant after the start; the zero time for 0.
func at(d time.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return start.Add(d)
}

func TestTimeouts(t *testing.T) {
	fast := watchdog.Cluster{Permits: true, Timing: witness.Timing{Renew: 100 * ms, Hold: 400 * ms}}
	for name, c := range map[string]struct {
		cluster    watchdog.Cluster
		limits     []time.Duration // 0: the claim has no guards
		want, most time.Duration
	}{
		"nobody relies on a deadline":     {plain, []time.Duration{s}, 10 * s, 0},
		"only addresses":                  {lease, []time.Duration{0}, 5 * s, 0},
		"services":                        {lease, []time.Duration{2 * s}, 4 * s, 4500 * ms},
		"the quickest services count":     {lease, []time.Duration{9 * s, s, 5 * s}, 3 * s, 3500 * ms},
		"slow services":                   {lease, []time.Duration{60 * s}, 10 * s, 62500 * ms},
		"no device counts below a second": {fast, []time.Duration{200 * ms}, s, 500 * ms},
	} {
		var claims []watchdog.Guards
		for _, limit := range c.limits {
			claims = append(claims, watchdog.Guards{Exist: limit > 0, Limit: limit})
		}
		if got := c.cluster.Timeouts(claims); got != (watchdog.Timeouts{Want: c.want, Most: c.most}) {
			t.Errorf("%s: %+v, want %v and at most %v", name, got, c.want, c.most)
		}
	}
}

func TestResetBy(t *testing.T) {
	for name, c := range map[string]struct {
		cluster      watchdog.Cluster
		held, mayRun bool
		grace, want  time.Duration
	}{
		"nothing is here":                    {lease, false, false, 0, 0},
		"services run":                       {lease, true, true, 0, 12500 * ms},
		"services stop with permission":      {lease, false, true, 30 * s, 32500 * ms},
		"only addresses":                     {lease, true, false, 0, 14 * s},
		"no permission: a holder":            {plain, true, true, 0, 0},
		"no permission: services do not end": {plain, false, true, 0, 5 * s},
		"no permission: an orderly stop":     {plain, false, true, 30 * s, 34 * s},
	} {
		claim := watchdog.Claim{
			Held: c.held, MayRun: c.mayRun, GuardLimit: 2 * s, Permitted: at(10 * s), Released: at(s), Grace: at(c.grace),
		}
		if got := c.cluster.ResetBy(claim, 4*s); !got.Equal(at(c.want)) {
			t.Errorf("%s: by %v, want %v", name, got, at(c.want))
		}
	}
}

var asked = watchdog.Timeouts{Want: 4 * s, Most: 4 * s}

func opened(d watchdog.Device) *watchdog.Machine {
	m := &watchdog.Machine{}
	m.Opening(start, asked)
	m.Opened(start, d)
	return m
}

func TestNeedsOpening(t *testing.T) {
	missing, works := watchdog.Device{Err: "no such device"}, watchdog.Device{Timeout: 4 * s}
	for name, c := range map[string]struct {
		device   watchdog.Device
		after    time.Duration
		timeouts watchdog.Timeouts
		want     bool
	}{
		"it works":           {works, 60 * s, asked, false},
		"another timing":     {works, s, watchdog.Timeouts{Want: 2 * s}, true},
		"it has just failed": {missing, 9 * s, asked, false},
		"the retry is due":   {missing, 10 * s, asked, true},
	} {
		if got := opened(c.device).NeedsOpening(at(c.after), c.timeouts); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestTrouble(t *testing.T) {
	for device, want := range map[watchdog.Device]watchdog.Trouble{
		{Timeout: 4 * s}: {},
		{Timeout: 5 * s}: {Timeout: 5 * s, Most: 4 * s},
		{Err: "busy"}:    {Err: "busy"},
	} {
		if got := opened(device).Trouble(); got != want {
			t.Errorf("%+v: %+v, want %+v", device, got, want)
		}
	}
}

func TestWhenItIsPetted(t *testing.T) {
	works := watchdog.Device{Timeout: 4 * s}
	for name, c := range map[string]struct {
		device            watchdog.Device
		resetBy           time.Duration
		deadline, promise time.Duration
	}{
		"no limit":              {works, 0, s, 0},
		"a far limit":           {works, 20 * s, s, 20 * s},
		"one last pet":          {works, 4500 * ms, 400 * ms, 4500 * ms},
		"that one was the last": {works, 4050 * ms, s, 4050 * ms},
		"it starves":            {works, 4 * s, 0, 4 * s},
		"a pretimeout":          {watchdog.Device{Timeout: 4 * s, Pretimeout: 2 * s}, 0, 500 * ms, 0},
		"too slow a device":     {watchdog.Device{Timeout: 60 * s}, 5 * s, 900 * ms, 61 * s},
		"no device":             {watchdog.Device{}, 0, 10 * s, 0},
	} {
		m := opened(c.device)
		m.Limit(at(c.resetBy))
		if got := m.Deadline(at(ms)); !got.Equal(at(c.deadline)) {
			t.Errorf("%s: due at %v, want %v", name, got, at(c.deadline))
		}
		promise := m.Pet(at(ms))
		if !promise.Equal(at(c.promise)) {
			t.Errorf("%s: a pet may lead to a reset at %v, want %v", name, promise, at(c.promise))
		}
	}
}
