package guardian

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/processes"
)

// BeatEvery is how often a worker's loop sends a heartbeat.
const BeatEvery = 400 * time.Millisecond

// How long a worker may be silent. Only ticks that the guardian has seen count: if the whole machine or all
// processes stood still, that counts as one tick. So a worker does not look hung on a busy or suspended machine.
// The next holder's wait for guarded services rests on these times: see guardLate in package settings.
const (
	tickEvery  = 100 * time.Millisecond
	defaultMax = 2 * time.Second  // without a beat: longer than a slow answer of the kernel, shorter than a hold at advert_int 1
	startMax   = 60 * time.Second // until the first beat: the clean-up stops guarded services

	// quiet is how many ticks are counted in one while no deadline is near, so that the guardian costs almost no
	// CPU time.
	quiet = 4
)

// Back-off: a worker that dies once is replaced at once. If its successors die too, each waits longer: after its
// clean-up, or before its start if no worker gets that far.
const (
	firstPause = 100 * time.Millisecond
	lastPause  = 5 * time.Second
	healthy    = 30 * time.Second // a worker that has lived this long resets the count
)

// leaveMax is how long a worker beside the others may take to end when this program is executed again. Until it has
// ended, nobody holds what the others have left in place.
const leaveMax = 300 * time.Millisecond

// timeToStop asks the service manager for a minute. The unit's own limit is short, because the service manager waits that long for a
// worker that cannot end before it runs the clean-up.
const timeToStop = "EXTEND_TIMEOUT_USEC=60000000"

// TakeOver is the signal that asks a worker to end with Again. keepalived, systemd and the C library do not use 40.
const TakeOver = syscall.Signal(40)

// Again is returned by Run when a worker has asked for this program to be executed again. The caller executes the
// program's file, which may be a newer version, in this process. The service manager sees the same process, and the
// new workers continue from what the old ones left in place.
const Again = -1

// Worker is a process to keep running: this program, with other arguments.
type Worker struct {
	Name string // for log messages
	Args []string
	// Beside marks a worker whose failures do not affect the others: it is always replaced, and its end never stops
	// anything else. It may rest, see [Link.Rest]. It is stopped after the others have ended. At a take-over it
	// receives TakeOver after the others have left, and has leaveMax to end.
	Beside bool
	// Stuck is called once, in a goroutine of its own, for a process that was killed or has exited but cannot be reaped, as when one
	// of its threads waits for a disk. Its successor has to wait for that. After [Link.Again] it is called only when the process has
	// been silent for Config.Limit. It may be nil.
	Stuck func(pid int)
	// Unattended is called, in a goroutine of its own, when a process that has sent heartbeats was killed or has died, and no successor has
	// sent one 0.8 s after the last of them. A successor gets at least 0.1 s. The context ends with the next heartbeat. It may be nil.
	Unattended func(context.Context)
	// Left is called, in a goroutine of its own, when a process has ended after [Link.Again]. Run returns only after it. It may be nil.
	Left func()
	// Abandoned is called in the same way when the last process has failed, and no other one will be started. It is not called after a
	// second signal. It may be nil.
	Abandoned func()
}

// Config configures the guardian.
type Config struct {
	Workers []Worker
	Program string // executed for the workers; empty: this program, even if its file has been replaced

	// Limit is how long a worker may be silent, in steps of 100 ms. Default: 2 s. A worker may ask for more: see Stall.
	Limit time.Duration

	// Signals receives the signals of this process. SIGTERM or SIGINT stops the workers in order, a second one
	// kills them. All other signals are passed on to the workers.
	Signals <-chan os.Signal

	// Notify reports a state to the service manager; nil: there is none. Watchdog is how often the service manager
	// expects WATCHDOG=1; 0: never.
	Notify   func(state string)
	Watchdog time.Duration
	// WatchdogLimit is how long the service manager waits for that by its own settings; 0: it is never asked to wait longer.
	WatchdogLimit time.Duration

	Logger *slog.Logger

	// Output receives the standard output and error of the workers, such as the stack of a panic, in whole lines.
	// It must not block. nil: the workers use those of this process.
	Output io.Writer
}

// guardian is the state of one Run.
type guardian struct {
	Config

	workers  []*worker
	into     chan heard
	starts   chan func() // start functions for startHere
	stopping bool
	cleaning bool // during the stop a worker died, and one more was started to clean up
	hurried  bool // a second signal has asked for an exit at once
	code     int
	pet      int // ticks since the last WATCHDOG=1

	calls    int           // how many calls of Left and Abandoned are under way
	returned chan struct{} // receives the end of each
}

// Run runs the workers until all have ended. It returns the exit code of the first one that ended by its own decision.
func Run(cfg Config) (code int) {
	cfg.Program = cmp.Or(cfg.Program, "/proc/self/exe")
	cfg.Limit = cmp.Or(cfg.Limit, defaultMax)
	if cfg.Notify == nil {
		cfg.Notify = func(string) {}
	}
	next, err := boottime.NewTimer() // a timer of package time wakes two threads, and each of them several times
	if err != nil {
		cfg.Logger.Error("the supervisor cannot start", "err", err)
		return 1
	}
	defer next.Close()
	after := func(ticks int) { _ = next.Set(boottime.Now().Add(time.Duration(ticks) * tickEvery)) } // it fails only when it is closed
	g := &guardian{Config: cfg, into: make(chan heard), starts: make(chan func())}
	g.returned = make(chan struct{}, len(cfg.Workers))
	defer close(g.starts)
	processes.AwaitProgram(cfg.Program) // other goroutines of this process may have to kill the services of its predecessor
	go g.startHere()
	for _, w := range cfg.Workers {
		g.workers = append(g.workers, &worker{Worker: w})
	}
	for _, w := range g.workers {
		g.start(w, 0)
		defer w.attendance.close()
	}
	pace := 1
	after(pace)
	for !g.over() {
		select {
		case h := <-g.into:
			g.hear(h)
		case s := <-cfg.Signals:
			g.signal(s)
		case <-g.returned:
			g.calls--
		case <-next.C:
			g.tick(pace)
			pace = 0
		}
		if p := g.pace(); p < pace || pace == 0 {
			pace = p
			after(pace)
		}
	}
	return g.code
}

// pace returns how many ticks can be counted in one without missing a deadline.
func (g *guardian) pace() int {
	for _, w := range g.workers {
		if w.wait > 0 || w.leaving > 0 || w.awaitsEnd() || w.awaitsSuccessor() {
			return 1
		}
	}
	pace := min(quiet, ticks(g.Limit)/quiet)
	if g.Watchdog > 0 {
		pace = min(pace, ticks(g.Watchdog))
	}
	return max(1, pace)
}

// startHere starts the processes. It has a thread of its own that lives as long as they do, because the kernel
// sends the parent-death signal when the thread that started the process ends. The rest of the guardian is not
// bound to a thread: that would cost two thread switches at each wake-up.
func (g *guardian) startHere() {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for start := range g.starts {
		start()
	}
}

// over reports whether no worker runs or waits to be started, and no call of Left or Abandoned has to be waited for.
func (g *guardian) over() bool {
	if g.calls > 0 && !g.hurried {
		return false
	}
	return !slices.ContainsFunc(g.workers, func(w *worker) bool { return w.cmd != nil || w.wait > 0 })
}

// start starts the next process of a worker. The previous one is dead and has been reaped.
func (g *guardian) start(w *worker, pause time.Duration) {
	w.wait = 0
	if w.awaitsSuccessor() {
		w.awaitProgram(g.Program)
	}
	done := make(chan error)
	g.starts <- func() { done <- w.start(g.Program, pause, g.Output, g.into) }
	if err := <-done; err != nil {
		g.Logger.Error("a worker process of solovip cannot be started", "worker", w.Name, "err", err)
		if g.stopping {
			g.code = 1
			return
		}
		w.wait = ticks(lastPause)
	}
}

// hear handles a message from a worker.
func (g *guardian) hear(h heard) {
	w := h.from
	w.missed = 0
	switch h.word {
	case "":
		g.ended(w)
		return
	case wordHere:
		w.here = true
	case wordBeat:
		w.up = true
		w.attendance.beat()
	case wordFinal:
		w.final = true
	case wordAgain:
		w.again = true
	case wordRest:
		w.rests = true
	case "STOPPING=1": // its limit begins now, unless it has sent the signal itself
		g.Notify(h.word)
		g.Notify(timeToStop)
	case "READY=1":
		w.ready, w.ever = true, true
		if !g.allReady() {
			return
		}
		g.Notify(h.word)
	default:
		if stall, is := stallIn(h.word); is {
			g.bear(w, stall)
		} else if strings.Contains(h.word, "=") {
			g.Notify(h.word)
		}
	}
	if g.stopping {
		g.halt(w)
	}
}

func (g *guardian) allReady() bool {
	return !slices.ContainsFunc(g.workers, func(w *worker) bool { return !w.ready && !w.Beside })
}

// signal passes a signal on, or begins the stop.
func (g *guardian) signal(s os.Signal) {
	if s != syscall.SIGTERM && s != syscall.SIGINT {
		for _, w := range g.workers {
			g.pass(w, s)
		}
		return
	}
	if !g.stopping {
		g.Notify(timeToStop)
		g.Logger.Info("received a signal: shutting down cleanly; a second signal exits at once", "signal", s.String())
		g.stop()
		return
	}
	g.Logger.Error("received a second signal: exiting without releasing the VIPs", "signal", s.String())
	g.cleaning, g.code = true, 1
	g.hurried = true
	for _, w := range g.workers {
		w.wait = 0
		w.kill(false)
	}
}

// pass passes a signal on to a worker. SIGHUP starts a resting worker: the configuration has changed.
func (g *guardian) pass(w *worker, s os.Signal) {
	switch {
	case s == TakeOver && w.Beside:
		return
	case s == syscall.SIGHUP && w.rests && w.cmd == nil && !g.stopping:
		g.start(w, 0)
	case s == syscall.SIGHUP:
		w.changed = true
	}
	w.signal(s)
}

// stop tells all workers to stop. A worker that waits for its restart is started at once, to clean up what its
// predecessor left.
func (g *guardian) stop() {
	g.stopping = true
	for _, w := range g.workers {
		w.wait = min(w.wait, 1)
		if w.Beside {
			w.wait = 0 // what it left stays
		}
		g.halt(w)
	}
}

// halt tells a worker to stop. A worker beside the others continues until they have released their claims, because
// its work may be needed until then.
func (g *guardian) halt(w *worker) {
	switch {
	case !w.Beside:
		w.stop()
	case slices.ContainsFunc(g.workers, func(o *worker) bool { return !o.Beside && (o.cmd != nil || o.wait > 0) }):
	case g.code == Again:
		w.leave()
	default:
		w.stop()
	}
}

// ended handles the end of a worker's process.
func (g *guardian) ended(w *worker) {
	how, code := w.cmd.ProcessState.String(), w.code()
	w.cmd = nil
	g.bear(w, 0) // its successor may have another configuration
	switch {
	case w.Beside:
		g.endedBeside(w, how)
	case g.stopping && !w.final && !g.cleaning:
		g.Logger.Error("a worker process died during shutdown; starting a new one to clean up", "worker", w.Name, "how", how)
		g.cleaning, g.code = true, max(g.code, 1)
		g.start(w, 0)
	case g.stopping:
		g.code = max(g.code, code)
	case w.again:
		g.code = Again
		g.stop()
	case w.final || !w.ever:
		// A restart would not help: the worker said so, or it never became ready.
		g.code = code
		g.stop()
	default:
		g.replace(w, how)
	}
	if g.stopping && w.cmd == nil && w.wait == 0 {
		g.afterLast(w, code)
	}
	if g.stopping {
		for _, o := range g.workers {
			g.halt(o)
		}
	}
}

// endedBeside handles the end of a worker beside the others.
func (g *guardian) endedBeside(w *worker, how string) {
	switch {
	case g.stopping && !w.final && !w.rests && g.code != Again:
		g.Logger.Error("a worker process died during shutdown; its VIPs and services were not cleaned up",
			"worker", w.Name, "how", how)
		g.code = max(g.code, 1)
	case g.stopping:
	case w.rests && w.changed:
		g.start(w, 0) // SIGHUP may have arrived too late for this process
	case w.rests:
		w.crashes = 0
	default:
		g.replace(w, how)
	}
}

// replace starts a new process for a worker, at once or after a back-off.
func (g *guardian) replace(w *worker, how string) {
	if w.lived >= ticks(healthy) {
		w.crashes = 0
	}
	pause := time.Duration(0)
	if w.crashes > 0 {
		pause = min(firstPause<<(min(w.crashes, 10)-1), lastPause)
	}
	w.crashes++
	g.Logger.Error("a worker process has exited; a new one is started to clean up", "worker", w.Name, "how", how, "pause", pause)
	if begun := w.ready || w.Beside && w.up; !begun && pause > 0 {
		w.wait = ticks(pause) // it died before it could pause after the clean-up
		return
	}
	g.start(w, pause)
}

// tick counts n ticks for all workers. Only time in which the guardian itself ran is counted.
func (g *guardian) tick(n int) {
	well := true
	for _, w := range g.workers {
		w.noticeUnattended(n)
		if w.cmd == nil {
			if w.wait == 1 {
				g.start(w, 0)
			} else if w.wait > 0 {
				w.wait--
			}
			continue
		}
		w.lived += n
		w.missed += n
		w.noticeStuck()
		limit := ticks(g.Limit + w.extra)
		if !w.up {
			limit = ticks(startMax)
		}
		if w.leaving > 0 {
			if w.leaving--; w.leaving == 0 {
				w.kill(false)
			}
		}
		if w.missed >= limit+n-1 { // the first tick may have come right after the last message
			well = well && w.Beside
			if !w.killed {
				g.Logger.Error("a worker process is not responding: killing it",
					"worker", w.Name, "silent", tickEvery*time.Duration(w.missed))
			}
			w.kill(true)
		}
		if g.stopping && !w.Beside && w.missed >= 2*limit { // it cannot end, and may wait in the kernel for a worker beside it
			for _, o := range g.workers {
				if o.Beside {
					o.stop()
				}
			}
		}
	}
	g.pet += n
	if g.Watchdog > 0 && well && g.pet >= max(1, ticks(g.Watchdog)) {
		g.pet = 0
		g.Notify("WATCHDOG=1")
	}
}

// ticks converts a duration to ticks.
func ticks(d time.Duration) int { return int(d / tickEvery) }
