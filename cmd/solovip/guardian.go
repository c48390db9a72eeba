package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"
	"github.com/prometheus/procfs"
	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon"
	"github.com/solovip/solovip/daemon/guardian"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/services/stoptime"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
)

// cleanUpLimit is the time limit of a clean-up, which has to kill guarded services.
const cleanUpLimit = 30 * time.Second

// runNode runs the command node.
func runNode(c *cli.Context, opt launch.Options) error {
	switch {
	case launch.Handles(c):
		return launch.Run(c, opt)
	case c.IsSet(launch.WorkerFlag):
		return runVRRPWorker(c, daemonOptions(opt))
	case c.Bool(launch.TakeOverFlag):
		return takeOver(c)
	case c.IsSet(launch.SignumFlag):
		return signum(c)
	case c.Bool(launch.ReloadFlag):
		return reload(c)
	}
	return cleanUp(c, opt)
}

// cleanUp removes what a dead node has left behind.
func cleanUp(c *cli.Context, opt launch.Options) error {
	serviceOver := os.Getenv("SERVICE_RESULT") != "" // systemd sets it for ExecStopPost= commands
	if serviceOver {
		systemd := stoptime.New(func(state string) {
			go func() { // the kill must not wait for a systemd that hangs
				if _, err := sd.SdNotify(false, state); err != nil {
					opt.Logger.Warn("systemd cannot be notified", "state", state, "err", err)
				}
			}()
		}, opt.Logger)
		defer systemd.Close()
		systemd.Notify(stoptime.Extend(2 * cleanUpLimit))
	}
	if err := launch.EnterNetwork(opt); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context, cleanUpLimit)
	defer cancel()
	return daemon.CleanUp(ctx, daemonOptions(opt), serviceOver)
}

// runVRRPWorker runs the worker for VRRP and claims under its guardian.
func runVRRPWorker(c *cli.Context, opt daemon.Options) error {
	asked := make(chan daemon.Dump, 4)
	dump := func(s os.Signal) {
		select {
		case asked <- dumps[s]:
		default: // there are enough requests waiting already
		}
	}
	return launch.Work(c, opt.Logger, dump, func(ctx context.Context, link *guardian.Link, wants launch.Wishes) error {
		opt.Reload, opt.TakeOver, opt.Dump = wants.Reload, wants.Leave, asked
		opt.Notify, opt.Beat, opt.Pause = link.Notify, link.Beat, link.Pause
		opt.AskReload = reloadBy(os.Getppid())
		err := daemon.Run(ctx, opt)
		switch {
		case errors.Is(err, daemon.ErrLeft):
			link.Again()
			return nil
		case err == nil, errors.Is(err, member.ErrConfig):
			link.Final()
		}
		return err
	})
}

// dumps has the file that each signal requests.
var dumps = map[os.Signal]daemon.Dump{ //nolint:gochecknoglobals // a table
	syscall.SIGUSR1: daemon.DumpState, syscall.SIGUSR2: daemon.DumpStats, launch.SigJSON: daemon.DumpJSON, launch.SigStatsClear: daemon.DumpStatsAndClear,
}

// signum prints the number of a signal, given keepalived's name for it.
func signum(c *cli.Context) error {
	number, known := map[string]syscall.Signal{
		"STOP": syscall.SIGTERM, "RELOAD": syscall.SIGHUP, "DATA": syscall.SIGUSR1, "STATS": syscall.SIGUSR2, "STATS_CLEAR": launch.SigStatsClear, "JSON": launch.SigJSON,
	}[c.String(launch.SignumFlag)]
	if !known {
		return cli.Exit(fmt.Sprintf("unknown signal %q: use STOP, RELOAD, DATA, STATS, STATS_CLEAR or JSON",
			c.String(launch.SignumFlag)), exitUsage)
	}
	_, err := fmt.Fprintln(c.App.Writer, int(number))
	return err
}

// takenOver is the time limit of a take-over, from the end of the node's checks.
const takenOver = 10 * time.Second

// upgradeChecked is how long the node may take to try the next program, the files and the disk.
const upgradeChecked = time.Minute

// takeOver makes the running node restart its program, and waits until it has. The error has the reason if the node
// refuses. It names the claims that the new program could not keep.
func takeOver(c *cli.Context) error {
	dir := c.String("run-dir")
	before, err := snapshotAt(c.Context, dir)
	if err != nil {
		return err
	}
	if err := diagnose.RefuseTooOld(before); err != nil {
		return fmt.Errorf("live upgrade refused: %w", err)
	}
	old, err := signalNode(dir, guardian.TakeOver)
	if err != nil {
		return err
	}
	began := time.Now()
	for end := began.Add(takenOver); ; {
		if !wait.Pause(c.Context, lookPause(before)) {
			return c.Err()
		}
		late := time.Now().After(end)
		now, gone := control.Owner(dir)
		after, silent := snapshotAt(c.Context, dir)
		switch lost, known := released(before, after); {
		case gone != nil || silent != nil: // the old worker has ended and the new one has not started yet
		case now != old && (known || late):
			text := fmt.Sprintf("live upgrade complete: solovip is now running as process %d (previously %d)\n", now, old)
			if len(lost) > 0 {
				text += fmt.Sprintf("this node lost %s during the upgrade: the log says why, and `solovip status` shows the current "+
					"holder\n", someOf(lost))
			}
			_, err = fmt.Fprint(c.App.Writer, text+loadedWarnings(c))
			return err
		case now == old && refusals(after) > refusals(before):
			return fmt.Errorf("live upgrade refused; the node keeps running the previous program: %s", after.TakeOver.Error)
		case now == old && time.Since(began) < upgradeChecked:
			end = time.Now().Add(takenOver)
			continue
		}
		if late {
			return fmt.Errorf("the live upgrade timed out: process %d has not been replaced within %s; see its log",
				old, quote.Duration(time.Since(began)))
		}
	}
}

// lookPause returns the pause between two looks at a node that is busy with a take-over or a reload. Each look costs the node time
// for each of its claims.
func lookPause(s status.Snapshot) time.Duration {
	return 10*time.Millisecond + time.Duration(len(s.Claims))*time.Millisecond
}

// released returns the claims that a node held before a take-over and not afterwards. known is false while the new program has not
// decided about all of them.
func released(before, after status.Snapshot) (lost []string, known bool) {
	now := map[string]status.Claim{}
	for _, c := range after.Claims {
		now[c.Name] = c
	}
	known = true
	for _, c := range before.Claims {
		if c.Phase == status.Held && now[c.Name].Phase != status.Held { // it may have left the configuration, too
			lost, known = append(lost, c.Name), known && now[c.Name].State != status.Init
		}
	}
	return lost, known
}

// someOf returns the first names of a list, and how many more there are.
func someOf(names []string) string {
	const most = 8
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// refusals returns how often the node has refused to restart its program.
func refusals(s status.Snapshot) int {
	if s.TakeOver == nil {
		return 0
	}
	return s.TakeOver.Refused
}

// snapshotAt asks the node with this run directory how it stands.
func snapshotAt(ctx context.Context, dir string) (status.Snapshot, error) {
	client, err := control.Dial(dir)
	if err != nil {
		return status.Snapshot{}, err
	}
	return client.Snapshot(ctx)
}

// reloaded is how long to wait for a reload. It is longer than the node's own limit.
const reloaded = 40 * time.Second

// reload makes the running node reload its configuration, and waits for the result. If the node refuses, the error
// has the reason, and the node keeps its old configuration.
func reload(c *cli.Context) error {
	ctx, cancel := context.WithTimeout(c.Context, reloaded)
	defer cancel()
	dir := c.String("run-dir")
	client, err := control.Dial(dir)
	if err != nil {
		return err
	}
	before, err := client.Snapshot(ctx)
	waits := control.Excused(err)
	if err != nil && waits == nil {
		return err
	}
	if _, err := signalNode(dir, syscall.SIGHUP); err != nil {
		return err
	}
	asked := cmp.Or(waits, before.Reload, &status.Reload{}).Asked
	for {
		if !wait.Pause(ctx, lookPause(before)) {
			return fmt.Errorf("the node has not finished the reload within %s: see its log", quote.Duration(reloaded))
		}
		now, err := client.Snapshot(ctx)
		switch r := cmp.Or(control.Excused(err), now.Reload); {
		case waits != nil && err == nil && r == nil: // it takes part now, and has read the file for that
		case r == nil || r.Asked <= asked && (waits == nil || err != nil) || r.Done < r.Asked:
			continue // a worker that died in the meantime is replaced, and reads the file anyway
		case r.Error != "":
			return fmt.Errorf("reload refused, the node keeps its old configuration: %s", r.Error)
		}
		if m := now.Members; m != nil && m.Refused {
			return fmt.Errorf("%s. The rest of the configuration is in effect", m.Trouble)
		} else if m != nil && m.Trouble != "" {
			_, err = fmt.Fprintln(c.App.Writer, "configuration reloaded, except for the following:", m.Trouble)
			return err
		}
		_, err = fmt.Fprintln(c.App.Writer, "configuration reloaded")
		return err
	}
}

// signalNode sends a signal to the guardian of the running node, and returns the process ID of its worker.
func signalNode(dir string, sig syscall.Signal) (worker int, err error) {
	if worker, err = control.Owner(dir); err != nil {
		return 0, err
	}
	parent, err := guardianOf(worker)
	if err != nil {
		return 0, err
	}
	if err := syscall.Kill(parent, sig); err != nil {
		return 0, fmt.Errorf("cannot signal solovip's supervisor (process %d): %w", parent, err)
	}
	return worker, nil
}

// guardianOf returns the parent process of a worker.
func guardianOf(worker int) (int, error) {
	process, err := procfs.NewProc(worker)
	if err != nil {
		return 0, fmt.Errorf("cannot inspect the solovip daemon (process %d): %w", worker, err)
	}
	args, err := process.CmdLine()
	if err != nil {
		return 0, fmt.Errorf("cannot inspect the solovip daemon (process %d): %w", worker, err)
	}
	if !slices.Contains(args, "--"+launch.WorkerFlag) {
		return 0, fmt.Errorf("cannot signal the node: process %d, which owns the run directory, "+
			"is not a child process of solovip's supervisor", worker)
	}
	stat, err := process.Stat()
	if err != nil {
		return 0, fmt.Errorf("cannot inspect the solovip daemon (process %d): %w", worker, err)
	}
	return stat.PPID, nil
}
