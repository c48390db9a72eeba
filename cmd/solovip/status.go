package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/status"
)

// plainWidth is the width of output that does not go to a terminal.
const plainWidth = 80

// retryEvery is how often a watch on a terminal tries to reach a daemon that has ended.
const retryEvery = time.Second

func statusCommand() *cli.Command {
	return &cli.Command{
		Name: "status",
		Flags: append(statusFlags(),
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "add the details: permissions, fencing tokens, " +
				"failover predictions, and what each peer reports"},
			&cli.BoolFlag{Name: "alive", Usage: "print nothing, and exit with 0 if the local node or witness responds, whatever the " +
				"cluster's state (for a liveness probe)"},
			&cli.BoolFlag{Name: "ready", Usage: "like --alive, but the node must also be able to take over every VIP (for a rolling " +
				"update)"}),
		Action: func(c *cli.Context) error {
			if c.Bool("alive") || c.Bool("ready") {
				return answersProbe(c)
			}
			if w := witnessOf(c.String("run-dir")); w != nil {
				return showWitness(c, w)
			}
			write := text.Summary
			if c.Bool("verbose") {
				write = text.Status
			}
			return show(c, view{
				text: func(s status.Snapshot, width int) string {
					return write(s, time.Now(), width) + lvsOf(c.Context, c.String("run-dir")).text(width)
				},
				object: func(s status.Snapshot) any { return lvsOf(c.Context, c.String("run-dir")).beside(s) },
			})
		},
	}
}

func statusFlags() []cli.Flag {
	return []cli.Flag{
		launch.RunDirFlag(),
		&cli.BoolFlag{Name: "json", Usage: "print the status as JSON; with --watch, one object per line"},
		&cli.BoolFlag{Name: "watch", Usage: "print the status again after each change and every second; a terminal is updated in place"},
	}
}

// answersProbe returns an error if the daemon here does not answer or, with --ready, could not take a claim over.
func answersProbe(c *cli.Context) error {
	if w := witnessOf(c.String("run-dir")); w != nil {
		_, err := w.Witness(c.Context)
		return err
	}
	s, err := snapshot(c)
	if err != nil || !c.Bool("ready") {
		return err
	}
	for _, claim := range s.Claims {
		// Kubernetes replaces all pods that are not ready at once. While a third node is away, the holder needs this one's vote.
		away := claim.Holder != "" && slices.ContainsFunc(s.Peers, func(p status.Peer) bool { return !p.Witness && !p.Heard && p.Name != claim.Holder })
		for _, next := range claim.Next {
			if next.Name == s.Node && next.Refusal() != "" && !next.Follower && (!away || next.BlockedCode != arbiter.ReasonPermission) {
				return fmt.Errorf("this node could not take %s over: %s", claim.Name, next.Refusal())
			}
		}
	}
	return nil
}

// view defines how a snapshot is shown.
type view struct {
	text   func(s status.Snapshot, width int) string // for people
	object func(s status.Snapshot) any               // for JSON; nil: the snapshot itself
}

// judged returns the error that makes the program exit with the code of a verdict.
func judged(v health.Verdict) error {
	code := map[health.Verdict]int{health.Degraded: exitDegraded, health.Unsafe: exitUnsafe, health.Down: exitDown, health.TwoHolders: exitTwoHolders}[v]
	if code == 0 {
		return nil
	}
	return cli.Exit("", code)
}

// show prints the daemon's snapshot, and returns its verdict as an exit code. With --watch it keeps printing until it is
// interrupted.
func show(c *cli.Context, v view) error {
	s := screen{out: c.App.Writer, json: c.Bool("json"), watch: c.Bool("watch"), view: v}
	s.width, s.terminal = terminalWidth(c.App.Writer)
	if s.watch {
		ctx, stop := signal.NotifyContext(c.Context, os.Interrupt, syscall.SIGTERM)
		defer stop()
		return s.follow(ctx, c.String("run-dir"))
	}
	snap, err := snapshot(c)
	if err != nil {
		return err
	}
	if err := s.print(snap); err != nil {
		return err
	}
	return judged(snap.Verdict)
}

// printOnce prints the object with --json, and else the page for people, at the width of the terminal.
func printOnce(c *cli.Context, object any, page func(width int) string) error {
	if c.Bool("json") {
		return (&screen{out: c.App.Writer}).encode(object)
	}
	width, _ := terminalWidth(c.App.Writer)
	_, err := io.WriteString(c.App.Writer, page(width))
	return err
}

// screen is where and how snapshots are printed.
type screen struct {
	out      io.Writer
	json     bool
	watch    bool
	terminal bool
	width    int
	view     view
	printed  bool
}

// follow prints snapshots until ctx ends. On a terminal it continues when the daemon ends, so that a restart can be
// watched.
func (s *screen) follow(ctx context.Context, runDir string) error {
	for {
		err := s.watchOnce(ctx, runDir)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the end of ctx is no error
		}
		if err == nil || !s.terminal || s.json {
			return err
		}
		if err := s.draw(fmt.Sprintf("%v\n", err)); err != nil {
			return err
		}
		if !wait.Pause(ctx, retryEvery) {
			return nil
		}
	}
}

func (s *screen) watchOnce(ctx context.Context, runDir string) error {
	client, err := control.Dial(runDir)
	if err != nil {
		return err
	}
	return client.Watch(ctx, s.print)
}

// print prints one snapshot.
func (s *screen) print(snap status.Snapshot) error {
	snap = withDrill(snap)
	if s.json {
		if s.view.object != nil {
			return s.encode(s.view.object(snap))
		}
		return s.encode(snap)
	}
	if s.terminal {
		s.width, _ = terminalWidth(s.out) // the window may have changed
	}
	return s.write(s.view.text(snap, s.width))
}

// encode prints an object as JSON; with --watch in one line.
func (s *screen) encode(object any) error {
	enc := json.NewEncoder(s.out)
	if !s.watch {
		enc.SetIndent("", "  ")
	}
	return enc.Encode(object)
}

// write prints a page. With --watch it replaces the last one on a terminal, and elsewhere says when it was made.
func (s *screen) write(page string) error {
	switch {
	case s.watch && s.terminal:
		return s.draw(coloured(page))
	case s.terminal:
		page = coloured(page)
	case s.watch:
		page = fmt.Sprintf("--- %s\n%s\n", time.Now().Format(time.DateTime+".000"), page)
	}
	_, err := io.WriteString(s.out, page)
	return err
}

// verdicts finds the verdicts at the beginning of lines.
var verdicts = regexp.MustCompile(`(?m)^(OK|DEGRADED|UNSAFE|DOWN|TWO HOLDERS):`)

// coloured returns the page with the verdicts in colour, unless NO_COLOR is set.
func coloured(page string) string {
	if os.Getenv("NO_COLOR") != "" {
		return page
	}
	return verdicts.ReplaceAllStringFunc(page, func(word string) string {
		const green, yellow, red, plain = "\x1b[1;32m", "\x1b[1;33m", "\x1b[1;31m", "\x1b[0m"
		colour := red
		switch word {
		case "OK:":
			colour = green
		case "DEGRADED:", "UNSAFE:":
			colour = yellow
		}
		return colour + word + plain
	})
}

// draw replaces the page on the screen. It overwrites each line and clears the rest of it, so that nothing flickers.
func (s *screen) draw(page string) error {
	const home, clearLine, clearBelow, clearAll = "\x1b[H", "\x1b[K", "\x1b[J", "\x1b[2J"
	page = home + strings.ReplaceAll(page, "\n", clearLine+"\n") + clearBelow
	if !s.printed {
		page = clearAll + page
		s.printed = true
	}
	_, err := io.WriteString(s.out, page)
	return err
}

// isTerminal reports whether r is a terminal, so that the user can be asked.
func isTerminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	return term.IsTerminal(int(f.Fd()))
}

// terminalWidth returns the number of columns to use, and whether w is a terminal.
func terminalWidth(w io.Writer) (int, bool) {
	f, ok := w.(*os.File)
	if !ok {
		return plainWidth, false
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return plainWidth, false
	}
	if width == 0 { // the terminal does not know its size
		return plainWidth, true
	}
	return width, true
}
