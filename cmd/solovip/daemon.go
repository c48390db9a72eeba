package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/internal/outlet"
	"github.com/solovip/solovip/node/daemon"
)

const (
	defaultFile     = "/etc/solovip/solovip.conf"
	defaultRunDir   = "/run/solovip"
	defaultStateDir = "/var/lib/solovip"
)

func nodeCommand() *cli.Command {
	c := daemonCommand("node", "run a node in the foreground: it holds virtual addresses as configured", runNode)
	c.Flags = append(c.Flags, &cli.BoolFlag{Name: takeOverFlag, Usage: "restart the program of the running node, for example after an upgrade, without releasing its claims"},
		&cli.BoolFlag{Name: reloadFlag, Usage: "make the running node reload its configuration, and report whether it was accepted"},
		&cli.BoolFlag{Name: cleanUpFlag, Usage: "remove what a dead node left on this host (addresses, guarded services), and start nothing"},
		&cli.BoolFlag{Name: keepTableFlag, Aliases: []string{"I"}, Usage: "leave the IPVS table as it is when the node stops"},
		&cli.StringFlag{Name: pidFlag, Aliases: []string{"p"}, Usage: "write the ID of the main process to `FILE` while it runs"},
		&cli.StringFlag{Name: signumFlag, Usage: "print the number of the signal `NAME` as keepalived does (STOP, RELOAD, DATA, STATS or JSON), and exit"},
		&cli.StringFlag{Name: workerFlag, Hidden: true, Usage: "used by the guardian: run as its worker `NAME`"})
	c.Flags = append(c.Flags, keepalivedFlags()...)
	rememberNames(c.Flags)
	return c
}

// daemonCommand returns a command with those of keepalived's flags that make sense here, under keepalived's names.
func daemonCommand(name, usage string, runDaemon func(*cli.Context, daemon.Options) error) *cli.Command {
	return &cli.Command{
		Name:  name,
		Usage: usage,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "use-file", Aliases: []string{"f"}, Value: defaultFile, Usage: "read the configuration from `FILE`"},
			runDirFlag(),
			stateDirFlag(),
			configIDFlag(),
			&cli.BoolFlag{Name: "config-test", Aliases: []string{"t"}, Usage: "check the configuration and exit, as 'solovip config check' does"},
			&cli.StringFlag{Name: testLogFlag, Hidden: true, Usage: "stands for --config-test=`FILE`"},
			&cli.BoolFlag{Name: "log-detail", Aliases: []string{"D"}, Usage: "log debug messages, too"},
			&cli.BoolFlag{Name: "dont-fork", Aliases: []string{"n"}, Usage: "accepted for compatibility with keepalived: it never forks"},
			&cli.BoolFlag{Name: "log-console", Aliases: []string{"l"}, Usage: "accepted for compatibility with keepalived: it always logs to stderr"},
			&cli.StringFlag{Name: "log-format", Value: logText, Usage: "log in `FORMAT`: text or json"},
		},
		Action: func(c *cli.Context) error {
			if c.Bool("config-test") {
				return configTest(c)
			}
			format := c.String("log-format")
			if format != logText && format != logJSON {
				return cli.Exit(fmt.Sprintf("there is no log format %q: write text or json", format), exitUsage)
			}
			err := runDaemon(c, daemon.Options{
				File: c.String("use-file"), RunDir: c.String("run-dir"), StateDir: c.String("state-dir"),
				ConfigID: c.String("config-id"), Version: versionText(), Logger: newLogger(c.App.ErrWriter, format, c.Bool("log-detail"), os.Getenv("JOURNAL_STREAM")),
			})
			if errors.Is(err, daemon.ErrConfig) {
				return cli.Exit(err, exitUsage) // a restart would not help
			}
			return err
		},
	}
}

func runDirFlag() cli.Flag {
	return &cli.StringFlag{Name: "run-dir", Value: defaultRunDir, Usage: "`DIR` of the control socket: one for each daemon on a host"}
}

func stateDirFlag() cli.Flag {
	return &cli.StringFlag{Name: "state-dir", Value: defaultStateDir, Usage: "`DIR` of the state that has to survive a reboot"}
}

func configIDFlag() cli.Flag {
	return &cli.StringFlag{Name: "config-id", Aliases: []string{"i"}, Usage: "use the configuration lines marked with @`ID` (default: the host name)"}
}

// The values of --log-format.
const (
	logText = "text"
	logJSON = "json"
)

// newLogger returns a logger. Text for the journal has no timestamps, because the journal adds its own.
func newLogger(w io.Writer, format string, debug bool, journalStream string) *slog.Logger {
	opt := &slog.HandlerOptions{Level: slog.LevelInfo}
	if debug {
		opt.Level = slog.LevelDebug
	}
	if format == logText && toJournal(w, journalStream) {
		opt.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey && len(groups) == 0 {
				return slog.Attr{}
			}
			return a
		}
	}
	log := slog.New(slog.NewTextHandler(w, opt))
	if format == logJSON {
		log = slog.New(slog.NewJSONHandler(w, opt))
	}
	if o, ok := w.(*outlet.Outlet); ok {
		o.Told(func(lost int) { log.Warn("lines of the log were dropped, because nobody read it", "lines", lost) })
	}
	return log
}

// lastLines is how long an ending daemon waits for its log to be read.
const lastLines = 500 * time.Millisecond

// flush writes the remaining log lines, if somebody reads them.
func flush(w io.Writer) {
	if o, ok := w.(*outlet.Outlet); ok {
		o.Flush(lastLines)
	}
}

// toJournal reports whether systemd has connected w to the journal. The variable alone does not prove that:
// everything that a service starts inherits it. See systemd.exec(5), $JOURNAL_STREAM.
func toJournal(w io.Writer, journalStream string) bool {
	f, ok := w.(interface{ Fd() uintptr })
	return ok && journalStream != "" && journalStream == outlet.Stream(f.Fd())
}

// catchSignals returns a context that ends with the first SIGTERM or SIGINT, and a channel that receives a value
// for SIGHUP. A second SIGTERM or SIGINT ends the program at once. Then the gate and the lifetimes of the addresses
// do what an orderly stop would have done.
func catchSignals(parent context.Context, log *slog.Logger, errOut io.Writer) (ctx context.Context, reload <-chan struct{}, stop func()) {
	ctx, cancel := context.WithCancel(parent)
	signals := make(chan os.Signal, 4)
	wishes := make(chan struct{}, 1) // several waiting SIGHUPs are one reload
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	done := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case s := <-signals:
				switch {
				case s == syscall.SIGHUP:
					select {
					case wishes <- struct{}{}:
					default:
					}
				case ctx.Err() == nil:
					log.Info("signal: stopping in order; a second one ends at once", "signal", s.String())
					cancel()
				default:
					log.Error("second signal: ended without releasing anything", "signal", s.String())
					flush(errOut)
					os.Exit(exitFailed)
				}
			case <-done:
				return
			}
		}
	}()
	return ctx, wishes, func() {
		signal.Stop(signals)
		close(done)
		<-ended
		cancel()
	}
}
