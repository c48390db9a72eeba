package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"text/tabwriter"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/solovip/solovip/lab/netns"
	"github.com/solovip/solovip/lab/report"
	"github.com/solovip/solovip/lab/scenario"
)

// Exit codes of the lab's commands.
const (
	exitFailed = 1 // two held where they must not, or an expectation failed
	exitBroken = 2 // the lab itself could not run
)

// runsEach is how many runs are made at once per processor. Runs wait for timers most of the time.
const runsEach = 2

// Command returns the lab command with its sub-commands. Some of these are hidden: the lab uses them to
// start its own binary again, so every binary with the lab must have them.
func Command() *cli.Command {
	return &cli.Command{
		Name:        "lab",
		Usage:       "run split-brain scenarios on real daemons, without root, and check the results from outside",
		Subcommands: append([]*cli.Command{listCommand(), runCommand(), demoCommand()}, helperCommands()...),
	}
}

func listCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Usage: "list the scenarios",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "json", Usage: "print the full definition of each scenario, as JSON"},
			&cli.BoolFlag{Name: "everyday", Usage: "instead of the usual scenarios, list those with everyday faults, " +
				"such as reboots and dead ports"},
			&cli.StringFlag{Name: "text", Usage: "print the scenario `NAME` in the format of a scenario file"},
		},
		Action: func(c *cli.Context) error {
			if name := c.String("text"); name != "" {
				s, err := find(name)
				if err != nil {
					return cli.Exit(err, exitBroken)
				}
				_, err = io.WriteString(c.App.Writer, scenario.Print(s))
				return err
			}
			if c.Bool("json") {
				return writeJSON(c.App.Writer, collection(c))
			}
			w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
			for _, s := range collection(c) {
				_, _ = fmt.Fprintf(w, "%s\t%s\n", s.Name, s.Text) // Flush returns the error
			}
			return w.Flush()
		},
	}
}

func runCommand() *cli.Command {
	return &cli.Command{
		Name: "run",
		Usage: "run scenarios and check the results; exits with 1 when two nodes hold a VIP or an expectation fails, 2 when the " +
			"lab cannot run",
		ArgsUsage: "[NAME|FILE...]",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "all", Usage: "run every scenario"},
			&cli.BoolFlag{Name: "everyday", Usage: "run the everyday faults three times on keepalived, lease, quorum and bucket, and " +
				"print how many seconds of outage each causes; needs root"},
			&cli.StringFlag{Name: "match", Usage: "run the scenarios whose names match the regular expression `RE`"},
			&cli.DurationFlag{Name: "soak", Usage: "run scenarios with random faults, for a total of `TIME` on each system"},
			&cli.StringSliceFlag{Name: "system", Usage: "the `MODE` to test: lease, quorum, veto, vrrp, bucket (two nodes and an " +
				"object store) or keepalived; may be repeated (default: lease; with --all, --match or --soak: lease, " +
				"quorum and bucket)"},
			&cli.BoolFlag{Name: "compare", Usage: "print one table with all systems side by side, for the scenarios that apply to all " +
				"of them"},
			&cli.BoolFlag{Name: "keepalived", Usage: "test keepalived too"},
			&cli.IntFlag{Name: "repeat", Value: 1, Usage: "run each scenario `N` times"},
			&cli.Float64Flag{Name: "ratio", Usage: "fail if the median failover time of the first --system is more than `X` times " +
				"that of any other system"},
			&cli.DurationFlag{Name: "window", Usage: "the `TIME` for which open-ended faults last, such as a stopped witness"},
			&cli.Uint64Flag{Name: "seed", Usage: "the random seed `N`, to repeat a run", DefaultText: "random"},
			&cli.IntFlag{Name: "jobs", Value: runsEach * runtime.NumCPU(), Usage: "run `N` scenarios at the same time, except those " +
				"that are sensitive to timing"},
			&cli.BoolFlag{Name: "keep", Usage: "leave each test network running, with its configurations, logs and history in a " +
				"directory, and print how to enter and remove it"},
			&cli.BoolFlag{Name: "brief", Usage: "for runs that pass, print only the verdict"},
			&cli.BoolFlag{Name: "json", Usage: "print everything as JSON; progress goes to stderr"},
			&cli.StringFlag{Name: "html", Usage: "write an HTML report with timelines and a comparison of the systems to `FILE`"},
			&cli.StringFlag{Name: "binary", Usage: "test the solovip binary at `PATH` instead of this one"},
			pageFlag(),
			&cli.BoolFlag{Name: "machine", Usage: "run each scenario in its own virtual machine, as is always done for scenarios that " +
				"change the clock; needs qemu, but no namespaces"},
		},
		Action: func(c *cli.Context) error {
			p, err := plan(c)
			if err != nil {
				return cli.Exit(err, exitBroken)
			}
			return perform(c, p, c.Bool("json"))
		},
	}
}

// perform makes the runs, prints the reports and returns the exit status.
func perform(c *cli.Context, p program, asJSON bool) error {
	ctx, stop := signal.NotifyContext(c.Context, os.Interrupt, syscall.SIGTERM)
	defer stop()
	out := report.Printer{Out: c.App.Writer, Progress: c.App.Writer, Color: isTerminal(c.App.Writer), Brief: c.Bool("brief")}
	if asJSON {
		out = report.Printer{Out: io.Discard, Progress: c.App.ErrWriter}
	}
	page, err := newPage(c.String("html"))
	if err != nil {
		return cli.Exit(err, exitBroken)
	}
	defer page.drop()
	if at := c.String("page"); at != "" {
		w, err := p.watch(ctx, at, out.Progress)
		if err != nil {
			return cli.Exit(err, exitBroken)
		}
		defer w.close()
	}
	live, board := withBoard(out, len(p.runs))
	p.perform(ctx, live, board)
	board.Close()
	if err := context.Cause(ctx); err != nil {
		return cli.Exit("interrupted", exitBroken)
	}
	if asJSON {
		if err := writeJSON(c.App.Writer, p.reports()); err != nil {
			return cli.Exit(err, exitBroken)
		}
	}
	if err := page.write(p.reports(), p.ratios()); err != nil {
		return cli.Exit(err, exitBroken)
	}
	switch {
	case c.Bool("everyday"):
		out.Costs(p.reports())
	case c.Bool("compare"):
		out.Compare(p.reports())
	case len(p.runs) > 1:
		out.Table(p.reports())
		if !p.once {
			out.Ratios(p.ratios())
		}
	}
	out.Kept(p.reports())
	if code := p.exitCode(); code != 0 {
		return cli.Exit("", code)
	}
	return nil
}

// withBoard adds a status line at the bottom of the terminal, if progress goes to one. A single run needs none.
func withBoard(out report.Printer, runs int) (report.Printer, *report.Board) {
	if runs < 2 || !isTerminal(out.Progress) {
		return out, nil
	}
	board := report.NewBoard(out.Progress, runs)
	if out.Out == out.Progress {
		out.Out = board
	}
	out.Progress = board
	return out, board
}

// helperCommands returns the hidden commands by which a run starts this binary again.
func helperCommands() []*cli.Command {
	var commands []*cli.Command
	for _, name := range netns.Helpers() {
		commands = append(commands, &cli.Command{
			Name:            name,
			Usage:           "used internally by solovip lab",
			Hidden:          true,
			SkipFlagParsing: true,
			Action: func(c *cli.Context) error {
				return netns.Helper(c.Context, append([]string{name}, c.Args().Slice()...), c.App.Reader, c.App.Writer)
			},
		})
	}
	return append(commands, machineCommand())
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok || os.Getenv("NO_COLOR") != "" {
		return false
	}
	return term.IsTerminal(int(f.Fd()))
}

func writeJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}
