package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/lab/netns"
	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
)

func demoCommand() *cli.Command {
	return &cli.Command{
		Name: "demo",
		Usage: "show in under a minute how solovip handles faults, including one that gives keepalived a split brain; exits with 1 if " +
			"two solovip nodes hold the VIP at once",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "binary", Usage: "test the solovip binary at `PATH` instead of this one"},
			&cli.IntFlag{Name: "jobs", Value: runtime.NumCPU(), Usage: "run `N` scenarios at the same time"},
			pageFlag(),
		},
		Action: Demo,
	}
}

// Demo runs failover, vrrp-blocked and power-off on solovip with a witness. If keepalived is
// installed, it runs vrrp-blocked on that too.
func Demo(c *cli.Context) error {
	p := program{jobs: max(c.Int("jobs"), 1), once: true}
	for _, name := range []string{"vrrp-blocked", "failover", "power-off"} {
		s, _ := scenario.Find(name)
		p.runs = append(p.runs, newRun(s, scenario.Lease, 1, 1))
	}
	if _, err := netns.KeepalivedPath(); err == nil {
		s, _ := scenario.Find("vrrp-blocked")
		beside := newRun(s, scenario.Keepalived, 1, 1)
		p.runs = append(p.runs[:1], append([]*run{beside}, p.runs[1:]...)...)
	}
	if err := p.useBinary(c.String("binary"), false); err != nil {
		return cli.Exit(err, exitBroken)
	}
	if err := checkRights(c.Context, p.runs[0]); err != nil {
		return cli.Exit(err, exitBroken)
	}
	if c.String("page") != "" {
		p.runs = slices.DeleteFunc(p.runs, func(r *run) bool { return !r.System.Solovip() })
	}
	_, _ = fmt.Fprintf(c.App.Writer,
		"Running %d fault scenarios on real daemons. This takes less than a minute.\n", len(p.runs)) // nobody reads an error
	return perform(c, p, false)
}

// checkRights sets up the network of a run, and plays nothing in it. So a host that refuses it is reported once, and not by each
// run. Any other error is left to the runs.
func checkRights(ctx context.Context, r *run) error {
	empty := r.scenario
	empty.Steps = []scenario.Step{{Do: scenario.MarkReady}}
	_, err := netns.Run(ctx, netns.Job{Scenario: empty, System: r.System, Solovip: r.solovip, Lab: r.lab}, func(verify.Mark) {})
	switch {
	case !errors.Is(err, os.ErrPermission):
		return nil
	case os.Geteuid() == 0:
		return err
	}
	return fmt.Errorf("%w:\n\n    sudo %s lab demo", err, r.lab)
}
