package launch

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"syscall"

	sd "github.com/coreos/go-systemd/v22/daemon"
	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/guardian"
	"github.com/solovip/solovip/daemon/services/stoptime"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/internal/host/smallpages"
)

// runGuardian runs a node: this process becomes the guardian, and runs the same program again as its workers.
func runGuardian(c *cli.Context, opt Options) error {
	services := protectServices(c.Context, opt)
	err := EnterNetwork(opt)
	for err != nil && ServiceRests(opt.RunDir, opt.File) {
		err = EnterNetwork(opt)
	}
	if err != nil {
		services.abandon()
		return err
	}
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, nodeSignals()...) // whoever finds the pid file may send one at once
	defer signal.Stop(signals)
	removePID, err := writePID(c.String(pidFlag))
	if err != nil {
		services.abandon()
		return err
	}
	defer removePID()
	if c.Bool(snmpFlag) {
		opt.Logger.Warn("solovip has no SNMP agent, so --snmp is ignored: use a metrics exporter, " +
			"`solovip status --json` or a notify script")
	}
	workers := []guardian.Worker{services.protect(worker(c, opt, vrrpWorker))}
	if !c.Bool(onlyVRRPFlag) {
		workers = append(workers, worker(c, opt, lvsWorker))
	}
	runtime.GOMAXPROCS(1) // it mostly waits, and does one thing at a time
	own.SpareMemory()     // it no longer needs the memory that the configuration took
	keepCode(opt.Logger)
	watchdog, err := sd.SdWatchdogEnabled(false)
	if err != nil {
		opt.Logger.Warn("systemd's watchdog settings cannot be read, so solovip will not send watchdog keepalives to systemd",
			"err", err)
	}
	systemd := stoptime.New(notifySystemd(opt.Logger), opt.Logger)
	systemd.Restore(c.Context)
	for {
		signal.Notify(signals, nodeSignals()...)
		code := guardian.Run(guardian.Config{
			Workers:       workers,
			Signals:       signals,
			Notify:        systemd.Notify,
			Watchdog:      watchdog / 3,
			WatchdogLimit: watchdog,
			Logger:        opt.Logger,
			Output:        c.App.ErrWriter,
		})
		switch code {
		case 0:
			return nil
		case guardian.Again:
			Flush(c.App.ErrWriter)
			// execSelf returns only after an error. Then the present program continues.
			opt.Logger.Error("the installed solovip binary cannot be executed; continuing with the running version",
				"err", execSelf())
		default:
			signal.Stop(signals)
			if code == ExitUsage && ServiceRests(opt.RunDir, opt.File) {
				continue
			}
			return cli.Exit("", code) // the worker has logged the reason
		}
	}
}

// EnterNetwork moves this process into the network namespace that the configuration names. For that the program may
// have to be executed again. If the previous run died, the copy of its configuration is used, because what that run
// left is in its namespace.
func EnterNetwork(opt Options) error {
	by := config.Options{ConfigID: opt.ConfigID, Keepalived: opt.Keepalived}
	if former := control.ConfigCopy(opt.RunDir); exists(former) {
		by.FS = os.DirFS(former)
	}
	return config.ReadOutline(opt.File, by).Network.Enter()
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// worker returns the command line of a worker. The worker for balancing and checks is marked as Beside, so that its
// failures never affect an address.
func worker(c *cli.Context, opt Options, name string) guardian.Worker {
	args := slices.Clone(os.Args[1:])
	if opt.Keepalived != nil { // their defaults depend on the file, which may change
		for _, flag := range append([]string{"run-dir", "state-dir"}, workerPIDs[name]...) {
			args = append(args, "--"+flag+"="+c.String(flag))
		}
	}
	return guardian.Worker{Name: name, Args: append(args, "--"+WorkerFlag, name), Beside: name == lvsWorker}
}

// SigJSON is keepalived's signal for its JSON file: SIGRTMIN+2 in the numbering of the C library.
const SigJSON = syscall.Signal(36)

// SigStatsClear is keepalived's signal that writes the counters and clears them: SIGRTMAX-1.
const SigStatsClear = syscall.Signal(63)

// nodeSignals returns the signals that the guardian passes on to a node's worker.
func nodeSignals() []os.Signal {
	return []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, SigJSON, SigStatsClear, guardian.TakeOver}
}

// execSelf replaces this program with the present version of its file.
func execSelf() error {
	path, err := exec.LookPath(os.Args[0])
	if err != nil {
		return err
	}
	// The default action of these signals would end the new program before it handles them. It reads the
	// configuration anyway.
	signal.Ignore(syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, SigJSON, SigStatsClear, guardian.TakeOver)
	defer smallpages.Usual()()
	return syscall.Exec(path, os.Args, os.Environ())
}

// notifySystemd returns a function that reports a state to the service manager; outside systemd the function does
// nothing. It never blocks: systemd does not read messages while it is busy, for example when it reloads its units.
func notifySystemd(log *slog.Logger) func(state string) {
	states := make(chan string, 64)
	go func() {
		for state := range states {
			if _, err := sd.SdNotify(false, state); err != nil {
				log.Warn("systemd cannot be notified", "state", state, "err", err)
			}
		}
	}()
	return func(state string) {
		if state == "WATCHDOG=1" && len(states) > 0 {
			return // the waiting message has the same effect
		}
		select {
		case states <- state:
		default: // a state that old is worthless
		}
	}
}

// writePID writes the ID of this process to a file, and returns what removes it. Without a name it does nothing.
func writePID(file string) (remove func(), err error) {
	if file == "" {
		return func() {}, nil
	}
	if err := os.WriteFile(file, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
		return nil, err
	}
	return func() { _ = os.Remove(file) }, nil // whoever reads it finds a process that has ended
}
