package daemon

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/daemon/services/stoptime"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/quote"
)

// This file limits how long the daemon's orderly stop may take, and has the last steps before the exit. Guarded services are those that
// solovip starts and stops together with a VIP. The supervisor is the daemon's parent process, which expects regular heartbeats from the
// event loop.

// stopLimit is the longest time that an orderly stop may take. After that the daemon exits with whatever it still holds. A database may
// need longer, so the time starts anew for as long as guarded services are stopping and the node still has permission to hold their VIP.
const stopLimit = 90 * time.Second

// shutdown limits the time of the daemon's orderly stop.
type shutdown struct {
	look <-chan time.Time // when goOn has to be called; nil: the daemon is not stopping
	end  time.Time
}

func (s *shutdown) begin() { s.look, s.end = time.Tick(time.Second), time.Now().Add(stopLimit) }

// goOn returns an error if the stop has taken too long. The caller sets services to true while guarded services are still stopping and the
// node has permission to hold their VIP. goOn then restarts the time limit, and asks systemd to extend its TimeoutStopSec= as well.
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

// silentStop is how long the loop may hang during a stop before the daemon kills its guarded services. The supervisor has the same limit.
const silentStop = 2 * time.Second

// watchStop kills the guarded services if the event loop hangs during a stop, for example in a write to the run directory. Without that,
// the services could still be running when the next holder starts its own. Normally the supervisor kills them when the loop hangs, but the
// daemon may be stopping precisely because the supervisor has died.
//
// The watch begins when the given context is cancelled, and ends when the returned function is called. The daemon must use the returned
// Options in place of opt, because their Beat function is how the watch sees the loop's heartbeats.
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
		// The silence is counted in turns of this loop, and not by the clock, so that a suspended machine does not look like a hang.
		var last uint64
		for silent := time.Duration(0); wait.Pause(ctx, every); silent += every {
			if now := beats.Load(); now != last || now == 0 { // before its first heartbeat the daemon is still starting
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

// lastWords is how long a stopping daemon waits for its last background jobs, such as the notify scripts for the state STOP.
const lastWords = 10 * time.Second

// finish lets the last scripts and messages complete after the node has stopped.
func (d *daemon) finish() {
	if script := d.claims.Settings().Config.Global.Shutdown; len(script.Args) > 0 {
		d.opt.Notify(stoptime.Extend(stopLimit + script.Timeout))
	}
	d.host.Tidy() // drops the released claims from the state file
	d.watchdog.Close(d.node)
	d.prober.Close()
	d.guards.StopLooking() // ends the search for services that somebody else has started
	d.loader.DropCopy()    // removes the copy of the configuration that is kept for a restart after a crash
	// These steps may be slow, so heartbeats are sent meanwhile.
	d.bg.Heart.While(func() {
		d.host.DropStanding() // removes static addresses and routes, and the instances' interfaces
		d.bg.Lanes.Drain(lastWords)
		d.notifier.FIFOs.Close()
		d.notifier.ShutDown(d.bg.Ctx) // runs shutdown_script
	})
	d.bg.Log.Info("stopped")
}
