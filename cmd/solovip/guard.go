package main

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/status"
)

// pauseFor is how long a pause lasts if the command line does not say.
const pauseFor = time.Hour

func guardCommand() *cli.Command {
	return &cli.Command{
		Name: "guard",
		Subcommands: []*cli.Command{
			{
				Name:      "pause",
				ArgsUsage: "[GROUP|SERVICE]",
				Flags: []cli.Flag{launch.RunDirFlag(), &cli.DurationFlag{Name: "for", Value: pauseFor, Usage: "end the pause after " +
					"this `TIME`"}},
				Action: func(c *cli.Context) error {
					if c.Duration("for") < time.Second {
						return cli.Exit("--for has to be at least 1s", exitUsage)
					}
					return pauseGuards(c, c.Duration("for"))
				},
			},
			{
				Name:      "resume",
				ArgsUsage: "[GROUP|SERVICE]",
				Flags:     []cli.Flag{launch.RunDirFlag()},
				Action:    func(c *cli.Context) error { return pauseGuards(c, 0) },
			},
			guardOrder("clear",
				"This node will be allowed to take over with the data it has now. If it does, any data that exists only on another "+
					"node will be lost.",
				(*control.Client).ClearGuard),
			guardOrder("exclude",
				"", (*control.Client).ExcludeOthers),
		},
	}
}

// guardOrder returns a command that gives the daemon the name of a claim or service. If it has a risk, it asks first.
func guardOrder(name, risk string, do func(*control.Client, context.Context, control.GuardRequest) (string, error)) *cli.Command {
	flags := []cli.Flag{launch.RunDirFlag()}
	if risk != "" {
		flags = append(flags, yesFlag())
	}
	return &cli.Command{
		Name: name, ArgsUsage: "[GROUP|SERVICE]", Flags: flags,
		Action: func(c *cli.Context) error {
			claim, err := claimArgument(c)
			if err != nil {
				return err
			}
			if risk != "" {
				if err := confirm(c, risk); err != nil {
					return err
				}
			}
			return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
				return do(client, ctx, control.GuardRequest{Name: claim})
			}, func(status.Snapshot) (string, bool) { return "", true })
		},
	}
}

func pauseGuards(c *cli.Context, lasts time.Duration) error {
	claim, err := claimArgument(c)
	if err != nil {
		return err
	}
	return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
		return client.PauseGuards(ctx, control.PauseRequest{Name: claim, ForMS: lasts.Milliseconds()})
	}, func(status.Snapshot) (string, bool) { return "", true })
}
