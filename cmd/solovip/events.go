package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/daemon/state/history"
	"github.com/solovip/solovip/daemon/state/records"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/filewatch"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

// unbroken is the width of lines that a program reads: one line for each event.
const unbroken = 1 << 20

// storySettles is how long --follow holds an event back, so that the other members' entries about it have arrived.
const storySettles = 1500 * time.Millisecond

func eventsCommand() *cli.Command {
	return &cli.Command{
		Name: "events",
		Flags: []cli.Flag{
			launch.StateDirFlag(),
			&cli.StringFlag{Name: "since", Usage: "show only events since `WHEN`, written as for journalctl: 90m, 7d, yesterday, " +
				"03:00, 2026-11-21 03:00"},
			&cli.StringFlag{Name: "claim", Usage: "show only events about the resource group `GROUP`"},
			&cli.BoolFlag{Name: "follow", Usage: "keep printing new events until interrupted"},
			&cli.BoolFlag{Name: "json", Usage: "print this member's own events, one JSON object per line"},
			&cli.BoolFlag{Name: "merged", Usage: "with --json: print the history of the whole cluster, like the text output"},
		},
		Action: showEvents,
	}
}

func showEvents(c *cli.Context) error {
	since, err := sinceWhen(c.String("since"), time.Now())
	if err != nil {
		return err
	}
	l := listing{out: c.App.Writer, errOut: c.App.ErrWriter, stateDir: c.String("state-dir"), claim: c.String("claim"), since: since, json: c.Bool("json"), width: unbroken, printed: map[string]bool{}}
	l.read = eventlog.Read
	if l.json && !c.Bool("merged") {
		l.read = history.Read
	} else if c.Bool("follow") {
		l.settles = storySettles
	}
	if width, terminal := terminalWidth(c.App.Writer); terminal {
		l.width = width
	}
	if err := l.next(); err != nil {
		return err
	}
	if !c.Bool("follow") {
		if len(l.printed) == 0 && !l.json {
			_, err = io.WriteString(l.out, l.empty())
		}
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context, os.Interrupt, syscall.SIGTERM)
	defer stop()
	changed := make(chan struct{}, 1)
	var files filewatch.Watcher
	for _, path := range []string{history.Path(l.stateDir), eventlog.Path(l.stateDir), ledger.Path(records.LedgerDir(l.stateDir))} {
		go files.Watch(ctx, path, func() {
			wait.Wake(changed)
		})
	}
	for {
		var settled <-chan time.Time
		if l.heldBack {
			settled = time.After(l.settles / 2)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-settled:
		}
		if err := l.next(); err != nil {
			return err
		}
	}
}

// listing is the output of `solovip events`.
type listing struct {
	out, errOut io.Writer
	stateDir    string
	claim       string // empty: all
	since       time.Time
	json        bool
	read        func(stateDir string) (events []status.Event, damaged []string, err error)
	settles     time.Duration // how long --follow holds an event back
	heldBack    bool          // next has held one back
	width       int
	column      int             // width of the claims' names; grows
	printed     map[string]bool // by the event in JSON; with the damaged lines
}

// adviseRoot adds the remedy to an error from reading the state directory, if root would not have got that error.
func adviseRoot(err error) error {
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("%w: run this command as root", err)
	}
	return err
}

// next prints the events that were not printed yet. A fencing may come later than an event that is younger.
func (l *listing) next() error {
	events, damaged, err := l.read(l.stateDir)
	if err != nil {
		return adviseRoot(err)
	}
	for _, place := range damaged {
		if !l.printed[place] {
			l.printed[place] = true
			if _, err := fmt.Fprintf(l.errOut, "solovip: %s\n", place); err != nil {
				return err
			}
		}
	}
	var fresh []status.Event
	l.heldBack = false
	for _, e := range events {
		if e.Time.Before(l.since) || l.claim != "" && e.Claim != l.claim {
			continue
		}
		if time.Since(e.Time).Abs() < l.settles {
			l.heldBack = true
			continue
		}
		line, err := json.Marshal(e)
		if err != nil {
			return err
		}
		if l.printed[string(line)] {
			continue
		}
		l.printed[string(line)] = true
		if l.json {
			if _, err := fmt.Fprintf(l.out, "%s\n", line); err != nil {
				return err
			}
		}
		e.Time = e.Time.Local()
		fresh = append(fresh, e)
	}
	if l.json || len(fresh) == 0 {
		return nil
	}
	l.column = max(l.column, text.EventsColumn(fresh))
	_, err = io.WriteString(l.out, text.Events(timeline.Fold(fresh), l.column, l.width))
	return err
}

// empty says that there is nothing to print, and why that may be.
func (l *listing) empty() string {
	if _, err := os.Stat(history.Dir(l.stateDir)); err != nil {
		return "no events have been recorded in " + l.stateDir + " yet: run this command on a cluster member, or specify a different " +
			"directory with --state-dir\n"
	}
	return "no matching events\n"
}
