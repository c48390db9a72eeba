package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/cmd/internal/keepalived"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/guardian"
	"github.com/solovip/solovip/daemon/launch"
)

// The exit codes of keepalived --config-test.
const (
	exitMistakes = 5
	exitInsecure = 6 // there are scripts, and no enable_script_security
)

// mayKeepalivedStartCommand runs before each start of keepalived.service: see the drop-in in deploy/systemd.
func mayKeepalivedStartCommand() *cli.Command {
	return &cli.Command{Name: "may-keepalived-start", Hidden: true, Action: func(*cli.Context) error {
		return keepalived.Host{Program: "/usr/sbin/keepalived", File: keepalived.DefaultFile, Own: configDir, StateDir: launch.DefaultStateDir}.MayStart()
	}}
}

// runKeepalived executes a command line of keepalived, and returns the exit code.
func runKeepalived(ctx context.Context, args []string, out, errOut io.Writer) int {
	app := &cli.App{
		Name: "keepalived", Usage: "solovip, with the command line of keepalived", UsageText: "keepalived [FLAG...]",
		Flags: keepalived.Flags(), HideHelp: true, HideVersion: true, Writer: out, ErrWriter: errOut,
		ExitErrHandler: func(*cli.Context, error) {},
		Action:         func(c *cli.Context) error { return asKeepalived(c, args) },
	}
	long, err := keepalived.LongForm(app.Flags, args[1:])
	if err != nil {
		return launch.ExitCode(fmt.Errorf("%w: 'keepalived --help' lists the flags", err), errOut)
	}
	err = app.RunContext(ctx, append([]string{args[0]}, long...))
	defer launch.Flush(app.ErrWriter)
	return launch.ExitCode(err, app.ErrWriter)
}

// asKeepalived does what the flags ask for. args is the command line as it was given.
func asKeepalived(c *cli.Context, args []string) error {
	how := &config.Keepalived{Own: configDir, Namespace: c.String("namespace"), AllFiles: c.Bool("all-config"), NoVRRP: c.Bool("check"), NoBFD: c.Bool("no_bfd")}
	by := config.Options{ConfigID: c.String("config-id"), Keepalived: how}
	switch {
	case c.Bool("help"):
		return cli.ShowAppHelp(c)
	case c.Bool("version"):
		_, err := io.WriteString(c.App.ErrWriter, keepalived.Version(version))
		return err
	case c.IsSet(launch.SignumFlag):
		if err := signum(c); err != nil {
			return errors.New(err.Error()) // with keepalived's exit code
		}
		return nil
	case c.Bool(launch.ConfigTestFlag):
		c.App.Writer, how.Replaces = c.App.ErrWriter, keepalived.DefaultFile // a role checks a draft under another name
		if how.NoVRRP {
			how.Own = "" // the daemon would not read those blocks
		}
		how.NoVRRP, how.NoBFD = false, false // keepalived tests the whole file, whatever it is to run of it
		return configTest(c, func() error { return testAsKeepalived(c, by) })
	case c.IsSet(launch.WorkerFlag):
		c.App.ErrWriter = guardian.Log()
	default:
		if done, err := prepareDaemon(c, args, by); done || err != nil {
			return err
		}
	}
	opt, err := launch.ReadOptions(c)
	if err != nil {
		return err
	}
	if opt.Keepalived = how; c.Bool("dont-release-vrrp") && !c.IsSet(launch.WorkerFlag) {
		opt.Logger.Warn("--dont-release-vrrp has no effect: keeping the VIPs after a stop would leave them on two nodes")
	}
	return runNode(c, opt)
}

// prepareDaemon sets what the daemon's main process needs. It is done if this process has forked, or if the daemon runs already.
func prepareDaemon(c *cli.Context, args []string, by config.Options) (done bool, err error) {
	places, err := setPlaces(c, config.ReadOutline(c.String("use-file"), by))
	if err != nil || !launch.Handles(c) {
		return false, err
	}
	if pid := keepalived.Running(places.PID); pid != 0 { // no error, as in keepalived
		_, err := fmt.Fprintf(c.App.ErrWriter, "daemon is already running: %s contains the process ID %d\n", places.PID, pid)
		return true, err
	}
	if pid, err := control.Owner(places.RunDir); err == nil {
		return true, fmt.Errorf("another solovip (process %d) is already using the run directory %s: stop it first", pid, places.RunDir)
	}
	if c.IsSet("umask") {
		mask, err := strconv.ParseUint(c.String("umask"), 0, 9)
		if err != nil {
			return true, fmt.Errorf("%q is not a valid umask: write it in octal, such as 022", c.String("umask"))
		}
		syscall.Umask(int(mask))
	}
	log, err := keepalived.Logging{Console: c.Bool("log-console") || c.Bool("no-syslog"), File: c.String("log-file"), Facility: c.String("log-facility")}.Open()
	if err != nil {
		return true, err
	}
	if !c.Bool("dont-fork") {
		return true, keepalived.Fork(c.Context, args, places.RunDir, c.Bool("log-console"))
	}
	c.App.ErrWriter = log
	_ = os.WriteFile("/proc/self/comm", []byte(c.App.Name), 0) // for pgrep: after a fork or a change of namespace it is that of the file
	return false, os.MkdirAll(filepath.Dir(places.PID), 0o755) //nolint:gosec // everybody may read pid files
}

// setPlaces gives the flags for pid files and directories their defaults.
func setPlaces(c *cli.Context, outline config.Outline) (keepalived.Places, error) {
	var p keepalived.Places
	flags := map[string]*string{"pid": &p.PID, "vrrp_pid": &p.VRRPPID, "checkers_pid": &p.CheckersPID, "run-dir": &p.RunDir, "state-dir": &p.StateDir}
	for name, place := range flags {
		if c.IsSet(name) {
			*place = c.String(name)
		}
	}
	p = keepalived.PlacesOf(p, outline, configDir)
	var err error
	for name, place := range flags {
		err = errors.Join(err, c.Set(name, *place))
	}
	return p, err
}

// testAsKeepalived prints the findings, and returns keepalived's exit code for them. Advice that only solovip gives does not count: a
// role that checks its file with -t has to go on as before.
func testAsKeepalived(c *cli.Context, by config.Options) error {
	cfg, report, err := printFindings(c, c.String("use-file"), by)
	switch {
	case err != nil:
		return err
	case cfg.Global.Insecure:
		_, _ = fmt.Fprintln(c.App.Writer,
			"the configuration runs scripts, but global_defs does not set enable_script_security") // the exit code says it, too
		return cli.Exit("", exitInsecure)
	case slices.ContainsFunc(report.Findings, func(f config.Finding) bool { return f.Severity == config.Error || f.Mistake }):
		return cli.Exit("the configuration test failed: keepalived also rejects a file with these problems", exitMistakes)
	}
	return nil
}
