package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/cmd/internal/argument"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/daemon/state/records"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/fencing/selftest"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/status"
)

func fenceCommand() *cli.Command {
	return &cli.Command{
		Name: "fence",
		Subcommands: []*cli.Command{
			fenceStatusCommand(), fenceWhyCommand(), fenceHistoryCommand(), fenceNowCommand(), fenceClearCommand(), fenceSelftestCommand(),
		},
	}
}

func fenceStatusCommand() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Flags: statusFlags(),
		Action: func(c *cli.Context) error {
			if w := witnessOf(c.String("run-dir")); w != nil {
				return showWitness(c, w)
			}
			return show(c, view{text: text.Fence})
		},
	}
}

func fenceWhyCommand() *cli.Command {
	return &cli.Command{
		Name:      "why",
		ArgsUsage: "[GROUP]",
		Flags: []cli.Flag{
			launch.RunDirFlag(), clusterFlag(),
			&cli.BoolFlag{Name: "json", Usage: "print this resource group's part of the status as JSON"},
		},
		Action: func(c *cli.Context) error {
			snap, err := snapshotOfClaim(c)
			if err != nil {
				return err
			}
			claim, err := claimOf(c, snap)
			if err != nil {
				return err
			}
			return printOnce(c, claim, func(width int) string { return text.Why(snap, claim, width) })
		},
	}
}

// claimOf returns the claim that the command line names. On a node with only one claim the name is optional.
func claimOf(c *cli.Context, snap status.Snapshot) (status.Claim, error) {
	var names []string
	for _, claim := range snap.Claims {
		if claim.Name == c.Args().First() || !c.Args().Present() && len(snap.Claims) == 1 {
			return claim, nil
		}
		names = append(names, claim.Name)
	}
	return status.Claim{}, cli.Exit("specify one of the resource groups: "+strings.Join(names, ", "), exitUsage)
}

func fenceHistoryCommand() *cli.Command {
	return &cli.Command{
		Name: "history",
		Flags: []cli.Flag{
			launch.StateDirFlag(),
			&cli.StringFlag{Name: "claim", Usage: "show only the fencings of the resource group `GROUP`"},
			&cli.StringFlag{Name: "since", Usage: "show only the fencings since `WHEN`, written as for journalctl: 90m, 7d, yesterday, " +
				"03:00, 2026-11-21 03:00"},
			&cli.BoolFlag{Name: "json", Usage: "print one JSON object per line, as stored in the fencing history file"},
		},
		Action: func(c *cli.Context) error {
			since, err := sinceWhen(c.String("since"), time.Now())
			if err != nil {
				return err
			}
			history, err := ledger.Read(records.LedgerDir(c.String("state-dir")))
			if err != nil {
				return adviseRoot(err)
			}
			for _, damage := range history.Damaged {
				if _, err := fmt.Fprintf(c.App.ErrWriter, "solovip: %v\n", damage); err != nil {
					return err
				}
			}
			for _, line := range history.Refused {
				if _, err := fmt.Fprintf(c.App.ErrWriter, "solovip: %s\n", line); err != nil {
					return err
				}
			}
			records := slices.DeleteFunc(history.Records, func(r fencing.Record) bool {
				return c.IsSet("claim") && r.Claim != c.String("claim") || r.Time.Before(since)
			})
			if !c.Bool("json") {
				for i := range records {
					records[i].Time = records[i].Time.Local()
				}
				width, _ := terminalWidth(c.App.Writer)
				_, err := io.WriteString(c.App.Writer, text.History(records, width))
				return err
			}
			enc := json.NewEncoder(c.App.Writer)
			for _, r := range records {
				if err := enc.Encode(r); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// sinceWhen reads the value of --since. Without one it returns the zero time.
func sinceWhen(word string, now time.Time) (time.Time, error) {
	if word == "" {
		return time.Time{}, nil
	}
	at, err := argument.PastTime(word, now.Local())
	if err != nil {
		return at, cli.Exit("--since "+err.Error(), exitUsage)
	}
	return at, nil
}

func fenceNowCommand() *cli.Command {
	return &cli.Command{
		Name:      "now",
		ArgsUsage: "[GROUP]",
		Flags:     []cli.Flag{launch.RunDirFlag(), yesFlag()},
		Action: func(c *cli.Context) error {
			claim, err := claimArgument(c)
			if err != nil {
				return err
			}
			if s, silent := snapshot(c); silent == nil { // if the daemon does not answer, the command itself says so
				if err := checkClaim(s, claim); err != nil {
					return err
				}
			}
			effect := fmt.Sprintf("This node will release %s immediately: it will block and remove the VIPs, and stop the guarded "+
				"services. It will not take the VIPs again until you run `solovip fence clear %s`.",
				claim, shellword.Quote(claim))
			if err := confirm(c, effect); err != nil {
				return err
			}
			return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
				return client.Fence(ctx, claim)
			}, func(s status.Snapshot) (string, bool) { return fencedFrom(s, claim) })
		},
	}
}

// fencedFrom returns who holds a claim after this node has released it and verified that.
func fencedFrom(s status.Snapshot, name string) (string, bool) {
	for _, c := range s.Claims {
		if c.Name != name || c.Fenced == nil || c.Fenced.Result != fencing.Done || c.Phase != status.Idle {
			continue
		}
		if c.Holder != "" {
			return fmt.Sprintf("fenced; %s is held by %s", name, c.Holder), true
		}
		if len(s.Peers) == 0 {
			return "fenced", true // nobody can say who holds it now
		}
	}
	return "", false
}

func fenceClearCommand() *cli.Command {
	return &cli.Command{
		Name:      "clear",
		ArgsUsage: "[GROUP]",
		Flags: []cli.Flag{launch.RunDirFlag(), &cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "has no effect, because " +
			"this command never asks for confirmation"}},
		Action: func(c *cli.Context) error {
			return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
				return client.ClearFence(ctx, c.Args().First())
			}, func(status.Snapshot) (string, bool) { return "", true })
		},
	}
}

func fenceSelftestCommand() *cli.Command {
	return &cli.Command{
		Name: "selftest",
		Flags: []cli.Flag{&cli.IntFlag{Name: "rounds", Value: 3, Usage: "repeat the test `N` times; " +
			"each time, a temporary solovip daemon is frozen"}},
		Action: func(c *cli.Context) error {
			rounds := max(1, c.Int("rounds"))
			return selftest.Run(c.Context, selftest.Options{
				Again: []string{"fence", "selftest", "--rounds", strconv.Itoa(rounds)}, Rounds: rounds, Out: c.App.Writer,
			})
		},
	}
}
