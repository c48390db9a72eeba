package lvsd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/checks/runner"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/report/fifo"
	"github.com/solovip/solovip/daemon/report/mail"
	"github.com/solovip/solovip/internal/async/lanes"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/internal/log/repeats"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/lvs/settings"
)

// Options contains the options of Run.
type Options struct {
	File     string // the configuration file
	RunDir   string // the run directory of the node
	StateDir string // for overrides; must survive a reboot
	ConfigID string // for @id lines; empty: the host name
	// KeepTable leaves the kernel's table unchanged on shutdown.
	KeepTable bool
	Logger    *slog.Logger
	Reload    <-chan struct{} // each value requests a reload

	// Beat is called at least every 400 ms while the loop runs. It tells the guardian that this process does not hang.
	Beat func()
	// Leave ends the worker at once and leaves everything in place for a successor.
	Leave <-chan struct{}
	// Pause is how long to wait before doing anything, because earlier workers have died.
	Pause time.Duration
	// Keepalived is set if the program runs under that name.
	Keepalived *config.Keepalived
}

// ErrRest is returned by Run if the configuration has no virtual servers, or no longer any. There is nothing
// to do until that changes.
var ErrRest = errors.New("no virtual servers are configured")

// daemon runs one balancer. Only the goroutine of the loop may use balancer, plan and the fields directly below them.
type daemon struct {
	opt Options
	log *slog.Logger
	// often sums up what comes again and again, and is no change of state.
	often *slog.Logger

	balancer *lvs.Balancer
	plan     settings.Settings
	known    map[lvs.CheckID]lvs.Result // the last results, for a successor
	unsaved  bool                       // known has changed since it was last saved
	saving   bool                       // known is being saved
	waiting  map[uint64]chan response   // operators who are waiting for an answer
	lastID   uint64
	follows  follows
	beaten   time.Time // when Beat was last called

	knowsAddresses bool // see followAddresses

	kernel *kernel
	checks *runner.Runner
	lanes  *lanes.Lanes
	fifos  *fifo.Pipes // which receive all notifications
	mails  *mail.Outbox

	events     chan lvs.Event
	plans      *latest.Reader[settings.Settings]
	saved      chan struct{} // known may be saved again
	operations chan operation
	questions  chan func()
	work       *errgroup.Group
	workCtx    context.Context //nolint:containedctx // ends when Run ends everything that it has started
}

// reloadLimit is the time limit for reading the configuration.
const reloadLimit = 30 * time.Second

// eventQueue is the number of events that may wait for the loop. If the queue is full, senders block.
const eventQueue = 256

// endWithin is how long the parts of a worker may take to end after its loop. It is shorter than the time
// after which the guardian considers the worker as hanging.
const endWithin = 1500 * time.Millisecond

// stopLimit is the time limit for each part of an orderly shutdown: clearing the table and running the last scripts.
const stopLimit = 10 * time.Second

// Run runs checks and balances connections until ctx ends. It then restores the kernel's state as configured.
// It returns nil after an orderly shutdown or after Leave, and [ErrRest] if there is nothing to do.
func Run(ctx context.Context, opt Options) error {
	d := &daemon{
		opt: opt, log: opt.Logger, often: repeats.New(opt.Logger, "why"),
		known:      map[lvs.CheckID]lvs.Result{},
		waiting:    map[uint64]chan response{},
		events:     make(chan lvs.Event, eventQueue),
		saved:      make(chan struct{}, 1),
		operations: make(chan operation),
		questions:  make(chan func()),
	}
	d.plans = latest.New(reloadLimit, d.read)
	if ready, err := d.firstPlan(ctx); err != nil || !ready {
		return err
	}
	// The lock of the socket prevents a second worker from managing the same table.
	socket, err := control.Listen(control.LVSDir(opt.RunDir))
	if err != nil {
		return err
	}
	defer socket.Close() // already closed by the server, if that was started
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	d.work, d.workCtx = errgroup.WithContext(work)
	if err := d.open(); err != nil {
		return err
	}
	d.startAdapters(socket)
	ended, end := make(chan struct{}), error(nil)
	d.work.Go(func() error {
		defer cancel() // when the loop ends, everything else has to end
		defer close(ended)
		end = d.loop(ctx)
		return nil
	})
	err = lanes.Wait(d.work, ended, endWithin)
	if errors.Is(err, lanes.ErrHangs) {
		d.log.Error("this process is exiting, although some of its tasks are still hanging", "err", err)
		err = nil
	}
	return errors.Join(err, end)
}

// firstPlan waits for a valid configuration. It returns false if the worker has to end before there is one.
// The worker for VRRP reads the same file and reports its errors.
func (d *daemon) firstPlan(ctx context.Context) (ready bool, err error) {
	beat := time.NewTicker(beatEvery)
	defer beat.Stop()
	rested := time.After(d.opt.Pause)
	d.opt.Beat()
	var wrong fileError
	for {
		select {
		case <-rested:
			d.plans.Ask()
		case l := <-d.plans.Results():
			switch {
			case l.Err == nil && len(l.Value.LVS.Servers) == 0, errors.As(l.Err, &wrong) && wrong.idle:
				return false, ErrRest
			case l.Err == nil:
				d.plan = l.Value
				return true, nil
			case errors.Is(l.Err, latest.ErrSlow): // a file that does not answer may do so later
				rested = time.After(readAgain)
			}
			d.log.Error("health checks and load balancing will not start until the configuration loads without errors", "err", l.Err)
		case <-d.opt.Reload:
			d.plans.Ask()
		case <-beat.C:
			d.opt.Beat()
		case <-d.opt.Leave:
			return false, nil
		case <-ctx.Done():
			return false, nil
		}
	}
}

// readAgain is the delay before the configuration is read again after a file did not answer.
const readAgain = 30 * time.Second

// fileError means that a configuration has errors.
type fileError struct {
	file string
	idle bool // no virtual server was found, so there is no need to wait for a valid configuration
}

func (e fileError) Error() string {
	return fmt.Sprintf("%s has errors: `solovip config check %[1]s` shows them", e.file)
}

// read reads the configuration. It runs beside the loop, because a configuration with
// thousands of servers takes a while.
func (d *daemon) read(context.Context) (settings.Settings, error) {
	defer own.Spree()()
	cfg, _ := config.Load(d.opt.File, config.Options{ConfigID: d.opt.ConfigID, Keepalived: d.opt.Keepalived})
	if cfg.Start() != nil {
		return settings.Settings{}, fileError{file: d.opt.File, idle: len(cfg.Virtual.Servers) == 0}
	}
	plan := settings.New(cfg)
	return plan, plan.LVS.Validate()
}

// open creates everything that the loop needs, but starts nothing.
func (d *daemon) open() error {
	overrides, err := readOverrides(d.opt.StateDir)
	if err != nil {
		d.log.Error("the operator's overrides of real servers are lost: their weights follow the configuration and the health checks", "err", err)
	}
	if err := d.plan.Process.Apply(d.plan.Process.Checks); err != nil {
		d.log.Warn("the settings for priority, CPUs or memory of this process cannot be applied", "err", err)
	}
	cfg := d.plan.LVS
	cfg.Overrides, cfg.Verdicts = overrides, readSaved(d.opt.RunDir).Verdicts
	if d.balancer, err = lvs.New(cfg); err != nil {
		return fmt.Errorf("%s: %w", d.opt.File, err)
	}
	d.kernel = newKernel(d.plan.Process.IPVS, d.post)
	d.lanes = lanes.New(d.workCtx, d.work)
	d.fifos = fifo.New(d.log)
	d.mails = mail.Open(filepath.Join(d.opt.StateDir, "mail-lvs.json"), d.log)
	d.useFIFOs()
	d.checks, err = runner.New(runner.Config{Log: d.log, Sessions: newSessions(d).watch})
	return err
}

// startAdapters starts everything that produces events.
func (d *daemon) startAdapters(socket net.Listener) {
	server := control.Server{LVS: d.snapshot, Outages: func() []lvs.Outage { return ask(d, d.balancer.Outages) }, Operate: d.operate, Logger: d.log}
	d.work.Go(func() error { return server.Serve(d.workCtx, socket) })
	d.work.Go(func() error { d.kernel.run(d.workCtx); return nil })
	d.work.Go(func() error { return d.checks.Run(d.workCtx) })
}

// post sends an event to the loop. It blocks while the queue is full.
func (d *daemon) post(ev lvs.Event) {
	select {
	case d.events <- ev:
	case <-d.workCtx.Done():
	}
}

// snapshot requests the state from the loop, and the numbers of connections from the kernel.
func (d *daemon) snapshot() lvs.Snapshot {
	count := d.kernel.connections(d.workCtx)
	return ask(d, func() lvs.Snapshot { return d.balancer.Snapshot(boottime.Now(), count) })
}

// ask lets the loop call a function, and returns the result; zero: the daemon is stopping.
func ask[A any](d *daemon, question func() A) A {
	answer := make(chan A, 1)
	select {
	case d.questions <- func() { answer <- question() }:
		return <-answer
	case <-d.workCtx.Done():
		var none A
		return none
	}
}
