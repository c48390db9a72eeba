package guardian

import (
	"strconv"
	"strings"
	"time"
)

// stallState begins the state by which a worker asks for more patience. It is not passed on to the service manager.
const stallState = "X_SOLOVIP_STALL="

// Stall returns the state for [Link.Notify] by which a worker says for how long it may be silent without harm. A time below
// Config.Limit stands for that limit. It holds until the worker's process ends.
func Stall(d time.Duration) string { return stallState + d.String() }

// stallIn returns the time in a state that Stall has made.
func stallIn(state string) (time.Duration, bool) {
	text, is := strings.CutPrefix(state, stallState)
	d, err := time.ParseDuration(text)
	return d, is && err == nil
}

// bear sets for how long a worker may be silent. The service manager's watchdog gets as much longer as the guardian's own.
func (g *guardian) bear(w *worker, stall time.Duration) {
	extra := max(stall-g.Limit, 0)
	if extra != w.extra && g.WatchdogLimit > 0 {
		g.Notify("WATCHDOG_USEC=" + strconv.FormatInt((g.WatchdogLimit+extra).Microseconds(), 10))
	}
	w.extra = extra
}
