package guardian

import (
	"log/slog"
	"slices"
	"testing"
	"time"
)

func TestWatchdogsBearWhatTheWorkerAsksFor(t *testing.T) {
	const stall = 20 * time.Second
	var told []string
	g := &guardian{Config: Config{
		Limit: defaultMax, Watchdog: tickEvery, WatchdogLimit: 3 * time.Second, Logger: slog.New(slog.DiscardHandler),
		Notify: func(state string) { told = append(told, state) },
	}}
	w := &worker{up: true, killed: true, cmd: child()}
	g.workers = []*worker{w}
	g.hear(heard{w, Stall(stall)})
	for range 2 * ticks(stall) {
		g.tick(1)
	}
	g.hear(heard{w, Stall(0)})
	want := slices.Concat([]string{"WATCHDOG_USEC=21000000"}, slices.Repeat([]string{"WATCHDOG=1"}, ticks(stall)-1), []string{"WATCHDOG_USEC=3000000"})
	if !slices.Equal(told, want) {
		t.Errorf("the service manager is told %d things: %q", len(told), slices.Compact(told))
	}
}
