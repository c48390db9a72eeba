package launch

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/daemon/guardian"
	lvsdaemon "github.com/solovip/solovip/daemon/lvsd"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/own"
)

// The workers: vrrpWorker handles VRRP and claims, lvsWorker handles IPVS and checks.
const (
	vrrpWorker = "vrrp"
	lvsWorker  = "lvs"
)

// workerPIDs are keepalived's flags for the files with the IDs of its processes, by the worker that does their work here.
var workerPIDs = map[string][]string{vrrpWorker: {"vrrp_pid", "bfd_pid"}, lvsWorker: {"checkers_pid"}} //nolint:gochecknoglobals // a table

// Wishes are the guardian's requests to a worker. Several waiting requests of one kind count as one.
type Wishes struct {
	Reload, Leave chan struct{}
}

// Work runs this process as the worker that the command line names. The context of run ends when the worker has to stop or the
// guardian has died. dump receives the signals that ask for a file, and must not block.
func Work(c *cli.Context, log *slog.Logger, dump func(os.Signal), run func(context.Context, *guardian.Link, Wishes) error) error {
	for _, flag := range workerPIDs[c.String(WorkerFlag)] {
		remove, err := writePID(c.String(flag))
		if err != nil {
			log.Error("the PID file cannot be written", "flag", flag, "err", err) // the addresses matter more
			continue
		}
		defer remove()
		go touchAtReloads(c.String(flag))
	}
	link, err := guardian.Inherit()
	if err != nil {
		return cli.Exit(err, ExitUsage)
	}
	if c.String(WorkerFlag) == vrrpWorker {
		keepCode(log)
	}
	ctx, wants := listen(c.Context, link, log, dump)
	return run(ctx, link, wants)
}

// startOver is when a process has got past the code that only its start needs.
const startOver = 10 * time.Second

// keepCode locks the code of this process in memory after its start, where that is permitted.
func keepCode(log *slog.Logger) {
	time.AfterFunc(startOver, func() {
		if err := own.KeepCode(); err != nil {
			log.Debug("solovip's program code cannot be locked in memory, so a slow disk may stall this process", "err", err)
		}
	})
}

// touchAtReloads gives a pid file the time of each SIGHUP. Octavia compares it with that of the configuration.
func touchAtReloads(file string) {
	if file == "" {
		return
	}
	reloads := make(chan os.Signal, 1)
	signal.Notify(reloads, syscall.SIGHUP)
	for range reloads {
		_ = os.Chtimes(file, time.Now(), time.Now()) // somebody may have removed it
	}
}

// listen handles the signals of a worker, and the death of its guardian.
func listen(parent context.Context, link *guardian.Link, log *slog.Logger, dump func(os.Signal)) (context.Context, Wishes) {
	own.NoteSupervised()
	own.SpareMemory()
	ctx, cancel := context.WithCancel(parent)
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, nodeSignals()...)
	wants := Wishes{make(chan struct{}, 1), make(chan struct{}, 1)}
	go func() {
		for {
			select {
			case s := <-signals:
				switch s {
				case syscall.SIGTERM, syscall.SIGINT:
					cancel() // the guardian handles a second one
				case syscall.SIGHUP:
					wait.Wake(wants.Reload)
				case guardian.TakeOver:
					wait.Wake(wants.Leave)
				case syscall.SIGUSR1, syscall.SIGUSR2, SigJSON, SigStatsClear:
					dump(s)
				}
			case <-link.Gone():
				own.NoteOrphaned()
				log.Error("solovip's supervisor process has died: shutting down cleanly")
				cancel()
				return
			}
		}
	}()
	link.Here()
	return ctx, wants
}

// runLVSWorker runs the worker for IPVS and checks.
func runLVSWorker(c *cli.Context, opt Options) error {
	return Work(c, opt.Logger, func(os.Signal) {}, func(ctx context.Context, link *guardian.Link, wants Wishes) error {
		err := lvsdaemon.Run(ctx, lvsdaemon.Options{
			File: opt.File, RunDir: opt.RunDir, StateDir: opt.StateDir, ConfigID: opt.ConfigID, KeepTable: c.Bool(keepTableFlag), Keepalived: opt.Keepalived,
			Logger: opt.Logger, Reload: wants.Reload, Leave: wants.Leave, Beat: link.Beat, Pause: link.Pause,
		})
		switch {
		case errors.Is(err, lvsdaemon.ErrRest):
			link.Rest()
			return nil
		case err == nil:
			link.Final()
		}
		return err
	})
}
