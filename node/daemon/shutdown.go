package daemon

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/core/quote"
	"github.com/solovip/solovip/internal/daemon/stoptime"
	"github.com/solovip/solovip/internal/wait"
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
		notify(stoptime.Extend(stopLimit))
	}
	if time.Now().After(s.end) {
		return fmt.Errorf("the clean shutdown took more than %s: exiting while VIPs are still held; "+
			"the kernel removes them when their address lifetimes expire", quote.Duration(stopLimit))
	}
	return nil
}

// silentStop is how long the loop may stand still during a stop before the worker kills its guarded services. The supervisor has the
// same limit.
const silentStop = 2 * time.Second

// watchStop kills the guarded services if the loop hangs after stopping has ended, as it does when the disk under the run directory
// hangs. The supervisor would do that, but its death may be the reason for the stop. watchStop returns the options with which the daemon
// has to run, and the function that ends the watch.
func watchStop(stopping context.Context, opt Options) (Options, context.CancelFunc) {
	const every = 100 * time.Millisecond
	var beats atomic.Uint64
	watched := opt
	watched.Beat = func() {
		beats.Add(1)
		opt.Beat()
	}
	ctx, end := context.WithCancel(context.WithoutCancel(stopping))
	context.AfterFunc(stopping, func() {
		// Only pauses that this goroutine has seen count, so that a machine that was suspended kills nothing.
		var last uint64
		for silent := time.Duration(0); wait.Pause(ctx, every); silent += every {
			if now := beats.Load(); now != last || now == 0 { // before its first heartbeat the worker is still cleaning up
				last, silent = now, 0
			}
			if silent >= silentStop {
				orphansOf(opt).KillOwn(ctx)
				return
			}
		}
	})
	return watched, end
}

// lastWords is how long a stopping daemon waits for its STOP scripts.
const lastWords = 10 * time.Second

// finish lets the last scripts and messages complete after the node has stopped.
func (d *daemon) finish() {
	if script := d.claims.Settings().Config.Global.Shutdown; len(script.Args) > 0 {
		d.opt.Notify(stoptime.Extend(stopLimit + script.Timeout))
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
