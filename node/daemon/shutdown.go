package daemon

import (
	"fmt"
	"time"
)

// stopLimit is the longest time that an orderly stop may take, not counting guarded services that stop with permission. After that the
// daemon ends with whatever is still held.
const stopLimit = 90 * time.Second

// shutdown limits the time of the daemon's orderly stop.
type shutdown struct {
	look <-chan time.Time // when goOn has to be called; nil: the daemon is not stopping
	end  time.Time
}

func (s *shutdown) begin() { s.look, s.end = time.Tick(time.Second), time.Now().Add(stopLimit) }

// goOn returns an error if the time is over. While guarded services take their time it starts anew, and so does systemd's
// TimeoutStopSec=.
func (s *shutdown) goOn(services bool, notify func(state string)) error {
	if services {
		s.end = time.Now().Add(stopLimit)
		notify(moreTime(stopLimit))
	}
	if time.Now().After(s.end) {
		return fmt.Errorf("the clean shutdown took more than %v: ending while VIPs are still held; the kernel removes them when their lifetimes end", stopLimit)
	}
	return nil
}

// moreTime returns the state that asks systemd to wait for this long from now.
func moreTime(d time.Duration) string { return fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", d.Microseconds()) }

// lastWords is how long a stopping daemon waits for its STOP scripts.
const lastWords = 10 * time.Second

// finish lets the last scripts and messages complete after the node has stopped.
func (d *daemon) finish() {
	if script := d.claims.Settings().Config.Global.Shutdown; len(script.Args) > 0 {
		d.opt.Notify(moreTime(stopLimit + script.Timeout))
	}
	d.host.Tidy()
	d.watchdog.Close(d.node)
	d.prober.Close()
	d.guards.StopLooking()
	d.loader.DropCopy()
	d.bg.Heart.While(func() {
		d.host.DropStanding()
		d.bg.Lanes.Drain(lastWords)
		d.notifier.FIFOs.Close()
		d.notifier.ShutDown(d.bg.Ctx)
	})
	d.bg.Log.Info("stopped")
}
