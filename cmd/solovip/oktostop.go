package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/status"
)

func okToStopCommand() *cli.Command {
	return &cli.Command{
		Name: "ok-to-stop",
		Flags: []cli.Flag{launch.RunDirFlag(), &cli.DurationFlag{Name: "wait", Usage: "wait for up to `DURATION` (such as 10m) " +
			"until this host can be stopped"}},
		Action: func(c *cli.Context) error {
			for end := time.Now().Add(c.Duration("wait")); ; {
				stop, err := stopOfThisHost(c)
				over := !time.Now().Before(end)
				if err == nil && (stop.OK || over) {
					warnOfUnloadedEdit(c)
				}
				switch {
				case err == nil && stop.OK:
					_, err = fmt.Fprintln(c.App.Writer, "yes: this host can be stopped now without an outage")
					return err
				case !over && wait.Pause(c.Context, retryEvery): // the daemon may be starting
				case err != nil:
					return err
				default:
					fmt.Fprintln(c.App.Writer, "NO: "+stop.Why)
					return cli.Exit("", exitDegraded)
				}
			}
		},
	}
}

// warnOfUnloadedEdit prints a warning if this host would come back from a reboot with files that cost clients their service.
// Stopping the host is still harmless, so the answer and the exit code stay as they are.
func warnOfUnloadedEdit(c *cli.Context) {
	s, _ := snapshot(c) // a witness has no such files
	if s.EditedFile == "" {
		return
	}
	for _, p := range slices.Concat(s.Problems, s.Warnings) {
		if p.Kind == health.Reload && p.Member == s.Node && p.About == s.EditedFile {
			_, _ = fmt.Fprintf(c.App.ErrWriter, "warning: %s\n  next  %s\n", p.Text, p.Next) // the answer matters more
		}
	}
}

var errCannotTell = errors.New("the running daemon is too old to support ok-to-stop: upgrade it, " +
	"or wait until `solovip status` exits with 0")

// stopOfThisHost asks the node or the witness here. A witness can be stopped if each of its clusters can do without it.
func stopOfThisHost(c *cli.Context) (*status.Stop, error) {
	w := witnessOf(c.String("run-dir"))
	if w == nil {
		s, err := snapshot(c)
		if err == nil && s.Stop == nil {
			err = errCannotTell
		}
		return s.Stop, err
	}
	s, err := w.Witness(c.Context)
	if err != nil {
		return nil, err
	}
	for _, cluster := range s.Clusters {
		if cluster.Stop == nil {
			return nil, errCannotTell
		} else if !cluster.Stop.OK {
			return &status.Stop{Why: "cluster " + cluster.Name + ": " + cluster.Stop.Why}, nil
		}
	}
	return &status.Stop{OK: true}, nil
}
