package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

func lvsCommand() *cli.Command {
	return &cli.Command{
		Name: "lvs",
		Subcommands: []*cli.Command{
			lvsListCommand(),
			lvsCheckCommand(),
			lvsDrainCommand(),
			lvsWeightCommand(),
			lvsOperateCommand("disable", lvs.Disable),
			lvsOperateCommand("enable", lvs.NoOverride),
		},
	}
}

func lvsListCommand() *cli.Command {
	return &cli.Command{
		Name:  "list",
		Flags: []cli.Flag{launch.RunDirFlag(), &cli.BoolFlag{Name: "json", Usage: "print JSON, including each check"}},
		Action: func(c *cli.Context) error {
			client, err := control.DialLVS(c.String("run-dir"))
			if err != nil {
				return err
			}
			snap, err := client.LVS(c.Context)
			if err != nil {
				return err
			}
			return printOnce(c, snap, func(width int) string { return text.LVS(snap, width) })
		},
	}
}

func lvsFlags() []cli.Flag {
	return []cli.Flag{
		launch.RunDirFlag(), yesFlag(),
		&cli.StringFlag{Name: "server", Usage: "apply only to the virtual server `NAME`, as shown by 'solovip lvs list' (default: all " +
			"that use the real server)"},
	}
}

func lvsOperateCommand(name string, kind lvs.OverrideKind) *cli.Command {
	return &cli.Command{
		Name:      name,
		ArgsUsage: "ADDRESS[:PORT]",
		Flags:     lvsFlags(),
		Action: func(c *cli.Context) error {
			return sayOf(c, lvs.Override{Kind: kind})
		},
	}
}

func lvsWeightCommand() *cli.Command {
	return &cli.Command{
		Name:      "weight",
		ArgsUsage: "ADDRESS[:PORT] WEIGHT",
		Flags:     lvsFlags(),
		Action: func(c *cli.Context) error {
			weight, err := strconv.Atoi(c.Args().Get(1))
			if err != nil || weight < 0 || weight > lvs.MaxWeight {
				return cli.Exit(fmt.Sprintf("%q is not a valid weight: use a number from 0 to %d",
					c.Args().Get(1), lvs.MaxWeight), exitUsage)
			}
			return sayOf(c, lvs.Override{Kind: lvs.OverrideWeight, Weight: weight})
		},
	}
}

// realServerOf reads a real server from the command line. Port 0 means all its ports.
func realServerOf(word string) (netip.AddrPort, error) {
	if addr, err := netip.ParseAddrPort(word); err == nil {
		return addr, nil
	}
	addr, err := netip.ParseAddr(word)
	if err != nil {
		return netip.AddrPort{}, cli.Exit(fmt.Sprintf("%q is not a valid real server: use ADDRESS, ADDRESS:PORT or [ADDRESS]:PORT",
			word), exitUsage)
	}
	return netip.AddrPortFrom(addr, 0), nil
}

// sayOf sends the node the operator's override for the real server on the command line.
func sayOf(c *cli.Context, o lvs.Override) error {
	word := c.Args().First()
	addr, err := realServerOf(word)
	if err != nil {
		return err
	}
	said := control.OperateRequest{Server: c.String("server"), Real: addr, Override: o}
	if o.Kind == lvs.Disable {
		if err := confirm(c, word+" will be removed from the IPVS table, and its connections will be dropped."); err != nil {
			return err
		}
	}
	client, err := control.DialLVS(c.String("run-dir"))
	if err != nil {
		return err
	}
	answer, err := client.Operate(c.Context, said)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(c.App.Writer, answer)
	return err
}

// lvsStanding is the status of a node's virtual servers; empty: the node has none.
type lvsStanding struct {
	snap *lvs.Snapshot // nil: unknown
	err  error         // why it is unknown
}

// lvsOf asks the worker for virtual servers, if the node has one.
func lvsOf(ctx context.Context, runDir string) lvsStanding {
	client, err := control.DialLVS(runDir)
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return lvsStanding{}
		}
		return lvsStanding{err: err}
	}
	snap, err := client.LVS(ctx)
	if err != nil {
		return lvsStanding{err: err}
	}
	return lvsStanding{snap: &snap}
}

// text returns the part of `solovip status` about virtual servers.
func (l lvsStanding) text(width int) string {
	switch {
	case l.err != nil:
		return fmt.Sprintf("the state of the virtual servers is NOT KNOWN: %v\n", l.err)
	case l.snap != nil:
		return text.LVSStatus(*l.snap, width)
	}
	return ""
}

// nodeStatus is what `solovip status --json` prints on a node.
type nodeStatus struct {
	status.Snapshot
	LVS   *lvs.Snapshot `json:"lvs,omitempty"`
	Error string        `json:"lvs_error,omitempty"`
}

// beside returns the snapshot of a node, with the virtual servers as additional fields.
func (l lvsStanding) beside(s status.Snapshot) any {
	both := nodeStatus{Snapshot: s, LVS: l.snap}
	if l.err != nil {
		both.Error = l.err.Error()
	}
	return both
}
