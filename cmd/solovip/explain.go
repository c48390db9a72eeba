package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/status"
)

func explainCommand() *cli.Command {
	return &cli.Command{
		Name:      "explain",
		ArgsUsage: "[GROUP]",
		Flags: []cli.Flag{
			launch.RunDirFlag(), clusterFlag(),
			&cli.StringFlag{Name: "if-lost", Usage: "show only what would happen if the node or witness `NAME` failed now"},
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
			lost := c.String("if-lost")
			if err := isMember(claim, lost); err != nil {
				return err
			}
			object := claim
			if lost != "" {
				object.IfLost = slices.DeleteFunc(slices.Clone(claim.IfLost), func(l status.Loss) bool { return l.Member != lost })
			}
			return printOnce(c, object, func(width int) string { return text.Explain(snap, claim, lost, width) })
		},
	}
}

// isMember refuses a name that is not that of a member; empty: none was given.
func isMember(claim status.Claim, name string) error {
	if name == "" || slices.ContainsFunc(claim.IfLost, func(l status.Loss) bool { return l.Member == name }) {
		return nil
	}
	if len(claim.IfLost) == 0 {
		return cli.Exit("--if-lost needs a cluster block: without one this node knows no other members", exitUsage)
	}
	var names []string
	for _, l := range claim.IfLost {
		names = append(names, l.Member)
	}
	return cli.Exit(fmt.Sprintf("there is no member %q: the value of --if-lost must be one of %s",
		name, strings.Join(names, ", ")), exitUsage)
}
