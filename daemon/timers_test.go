package daemon

import (
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/background"
)

// TestTimers: the loop looks around in time whatever the node needs, and never makes the node wait for that.
func TestTimers(t *testing.T) {
	const ms = time.Millisecond
	at := func(d time.Duration) time.Time { return time.Unix(100, 0).Add(d) }
	w := timers{ticked: at(100 * ms), looked: at(0)}
	for _, c := range []struct {
		name           string
		deadline, want time.Time
	}{
		{"the node needs no timer", time.Time{}, at(background.BeatEvery)},
		{"the node is due first", at(300 * ms), at(300 * ms)},
		{"the node is due just after the look", at(background.BeatEvery + background.BeatSlack), at(background.BeatEvery + background.BeatSlack)},
		{"the node is due later", at(background.BeatEvery + background.BeatSlack + ms), at(background.BeatEvery)},
		{"the node has just had a Tick", at(101 * ms), at(120 * ms)},
	} {
		if got := w.next(c.deadline, 20*ms); !got.Equal(c.want) {
			t.Errorf("%s: woken after %v, want %v", c.name, got.Sub(at(0)), c.want.Sub(at(0)))
		}
	}
}
