package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/cmd/internal/argument"
	"github.com/solovip/solovip/cmd/internal/provision"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

func memberCommand() *cli.Command {
	witnessFlag := &cli.BoolFlag{Name: "witness", Usage: "add a witness, which votes and relays messages but never holds a VIP"}
	change := func(name, args string, flags []cli.Flag, steps func(*cli.Context) ([]arbiter.Change, error)) *cli.Command {
		return &cli.Command{
			Name: name, ArgsUsage: args, Flags: append([]cli.Flag{launch.RunDirFlag(), yesFlag()}, flags...),
			Action: func(c *cli.Context) error { return changeMembers(c, steps) },
		}
	}
	return &cli.Command{
		Name: "member",
		Subcommands: []*cli.Command{
			{
				Name: "list", Flags: []cli.Flag{launch.RunDirFlag(), clusterFlag()},
				Action: listMembers,
			},
			change("add", "NAME ADDRESS", []cli.Flag{witnessFlag}, func(c *cli.Context) ([]arbiter.Change, error) {
				m, err := memberOf(c, 0)
				return []arbiter.Change{{Add: m}}, err
			}),
			change("remove", "NAME", nil, func(c *cli.Context) ([]arbiter.Change, error) {
				return []arbiter.Change{{Remove: c.Args().First()}}, nil
			}),
			change("replace", "OLD NAME ADDRESS", []cli.Flag{witnessFlag},
				func(c *cli.Context) ([]arbiter.Change, error) {
					m, err := memberOf(c, 1)
					return []arbiter.Change{{Remove: c.Args().First()}, {Add: m}}, err
				}),
			{
				Name:  "reset",
				Flags: []cli.Flag{launch.RunDirFlag(), yesFlag()}, Action: resetMembers,
			},
		},
	}
}

// memberOf parses NAME ADDRESS after the first arguments.
func memberOf(c *cli.Context, first int) (arbiter.Member, error) {
	a, err := argument.Address(c.Args().Get(first + 1))
	if err = cmp.Or(argument.CheckName(c.Args().Get(first)), err); err != nil {
		return arbiter.Member{}, cli.Exit(err, exitUsage)
	}
	if a.Is6() && a.IsLinkLocalUnicast() {
		return arbiter.Member{}, cli.Exit(fmt.Sprintf("%v is link-local, and cannot identify a member because it is "+
			"not unique across links: use a different address of the member", a), exitUsage)
	}
	return arbiter.Member{Name: c.Args().Get(first), Address: a.Unmap(), Witness: c.Bool("witness")}, nil
}

func listMembers(c *cli.Context) error {
	s, err := snapshotOfMembers(c)
	if err != nil {
		return err
	}
	if s.Members == nil {
		return fmt.Errorf("in mode %s this command is not needed: to change the members, edit the cluster block on each node", s.Mode)
	}
	heard := map[string]string{}
	for _, p := range s.Peers {
		heard[p.Name] = map[bool]string{true: "reachable", false: "UNREACHABLE"}[p.Heard]
	}
	if _, err := fmt.Fprintf(c.App.Writer, "epoch %d (the version of the member list), mode %s\n",
		s.Members.Epoch, s.Mode); err != nil {
		return err
	}
	for _, m := range s.Members.List {
		what := map[bool]string{true: "witness", false: "node"}[m.Witness]
		if m.Name == s.Node {
			heard[m.Name] = "this " + what
		}
		if _, err := fmt.Fprintf(c.App.Writer, "  %-7s %-15s %-15s %s\n", what, m.Name, m.Address, heard[m.Name]); err != nil {
			return err
		}
	}
	if s.Members.Trouble != "" {
		_, err = fmt.Fprintln(c.App.Writer, s.Members.Trouble)
	}
	return err
}

// changeMembers requests the changes and waits until all of them are agreed on.
func changeMembers(c *cli.Context, steps func(*cli.Context) ([]arbiter.Change, error)) error {
	wanted, err := steps(c)
	if err != nil {
		return err
	}
	last := &wanted[len(wanted)-1]
	if err := refuseVIP(c, last.Add.Address); err != nil {
		return err
	}
	witness := last.Add.Witness
	if gone := wanted[0].Remove; gone != "" {
		s, err := snapshot(c)
		if err != nil {
			return err
		}
		before := provision.MemberNamed(s, gone)
		witness = witness || before.Witness
		last.Add.Witness = last.Add.Witness || len(wanted) > 1 && before.Witness // a replacement has the role of the old member
		if s.Members != nil && s.Members.Has(last.Add) {
			return cli.Exit(fmt.Sprintf("%v is already a member with this address, so there is nothing to replace. "+
				"If you have replaced the machine, just start solovip on the new one", last.Add), exitUsage)
		}
		if err := confirm(c, leaves(s, before, last.Add)); err != nil {
			return err
		}
	}
	if err := awaited(c, last.Add); wanted[0].Remove == "" && err != nil {
		return err
	}
	also := ""
	err = operate(c, func(ctx context.Context, client *control.Client) (string, error) {
		return client.Members(ctx, control.MembersRequest{Steps: wanted})
	}, func(s status.Snapshot) (string, bool) {
		if s.Members == nil || last.Remove == "" && !s.Members.Has(last.Add) || last.Remove != "" && provision.MemberNamed(s, last.Remove).Address != "" {
			return "", false
		}
		also = alsoWrite(s)
		var done []string
		for _, step := range wanted {
			done = append(done, step.String())
		}
		return fmt.Sprintf("members changed (epoch %d of the member list): %s", s.Members.Epoch, strings.Join(done, ", ")), true
	})
	if errors.Is(err, errUnfinished) {
		return fmt.Errorf("%w. The change was abandoned, but it may still take effect if another member has already accepted it and "+
			"that member's answer is delayed. Run `solovip member list` to see the current members", err)
	}
	if err != nil {
		return err
	}
	text := "Make the same change in the cluster block of every member" + also + "."
	if !witness && c.String("run-dir") == launch.DefaultRunDir && keepsBlock() {
		text = "The cluster blocks are updated automatically: now on the other nodes, and within a few hours on the witness.\n" +
			"If you wrote or edited the member list by hand on any host, make the same change there."
		if gone := wanted[0].Remove; gone != "" && last.Add.Name != "" && last.Add.Name != gone {
			text += fmt.Sprintf("\nThe host at %v needs a certificate for the name %s:\n"+
				"  1. Run `solovip invite` on the witness.\n"+
				"  2. On the new host, run the `solovip join` command that `solovip invite` prints.",
				last.Add.Address, last.Add.Name)
		}
	}
	_, err = fmt.Fprintln(c.App.Writer, text)
	return err
}

// refuseVIP returns an error if a new member's address is a VIP. The daemon refuses that too, but only after the operator has confirmed.
func refuseVIP(c *cli.Context, addr netip.Addr) error {
	s, _ := snapshot(c) // if the daemon does not answer, the command itself says so
	for _, claim := range s.Claims {
		if slices.Contains(claim.VIPs, addr) {
			return wording.MemberAtVIP(addr.String(), claim.Name).Err()
		}
	}
	return nil
}

// awaited returns an error if the node here is the only voter, and the next one does not answer: both are needed from then on.
func awaited(c *cli.Context, next arbiter.Member) error {
	s, err := snapshot(c)
	if err != nil || s.Members == nil || s.Mode != arbiter.ModeQuorum.String() || len(s.Members.List) != 1 {
		return err
	}
	cfg, _ := config.Load(launch.DefaultFile, config.Options{})
	if cfg.Cluster == nil { // another file was given to solovip
		return nil
	}
	if err := provision.Probe(c.Context, netip.AddrPortFrom(next.Address, cfg.Cluster.MeshPort).String(), 2*time.Second); err != nil {
		return fmt.Errorf("nothing was changed: a cluster of two members in mode quorum needs both to be running, "+
			"and %s does not answer. First start solovip on that host, with all members in its cluster block. "+
			"The error was: %w", next.Name, err)
	}
	return nil
}

// keepsBlock reports whether solovip keeps the cluster block of this host up to date.
func keepsBlock() bool {
	cfg, _ := config.Load(launch.DefaultFile, config.Options{})
	return cfg.Cluster != nil && cfg.Cluster.Kept
}

// alsoWrite returns what else the cluster blocks need, so that they result in the mode that was agreed on.
func alsoWrite(s status.Snapshot) string {
	if s.Mode != arbiter.ModeQuorum.String() || len(s.Members.List) > 2 || s.Bucket != nil {
		return ""
	}
	return ", and add the line `mode quorum`: without it, a cluster of fewer than three members uses a different mode"
}

// leaves describes the effect of removing a member; next is its replacement, if it has a name.
func leaves(s status.Snapshot, gone status.Member, next arbiter.Member) string {
	text := gone.Name + " will hand over its VIPs and leave the cluster."
	switch {
	case next.Name != "" && gone.Witness:
		return fmt.Sprintf("%s will leave the cluster, and %v will take its place.", gone.Name, next)
	case next.Name == gone.Name:
		return fmt.Sprintf("%s will hand over its VIPs, and rejoin from the address %v.", gone.Name, next.Address)
	case gone.Witness && s.Mode == arbiter.ModeQuorum.String():
		text = fmt.Sprintf("The witness %s will no longer vote, so decisions will need a majority of the remaining %d voting members.",
			gone.Name, len(s.Members.List)-1)
	case gone.Witness:
		return gone.Name + " is a witness. Once it is removed, it no longer relays messages between nodes that are cut off from " +
			"each other. Its etcd remains in use as long as the witness blocks on the nodes list that etcd."
	}
	if s.Mode == arbiter.ModeQuorum.String() && next.Name == "" && len(s.Members.List) == 3 && s.Bucket == nil {
		text += " After that, both remaining members are needed: if either one fails, no node can hold a VIP. To replace the member " +
			"instead, use `solovip member replace`."
	}
	return text
}

func resetMembers(c *cli.Context) error {
	s, err := snapshot(c)
	if err != nil {
		return err
	}
	off := unheard(s, "")
	whom, how := "every other host that was a member", "is powered off"
	if len(off) > 0 {
		whom += ", including " + strings.Join(off, " and ") + ","
	}
	if s.Members == nil {
		how += ", or was restarted in mode " + s.Mode + " too"
	}
	if err := confirm(c, resets(s)+"You confirm that "+whom+" "+how+". If one of them still holds a VIP, "+
		"there will be two holders."); err != nil {
		return err
	}
	return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
		return client.Members(ctx, control.MembersRequest{Reset: true, Off: off})
	}, func(status.Snapshot) (string, bool) { return "", true })
}

// resets says who comes and goes when the cluster begins anew with the cluster block of this node; empty: nobody.
func resets(s status.Snapshot) string {
	if s.Members == nil || len(s.Members.File) == 0 {
		return ""
	}
	without := func(all, of []status.Member, what string) string {
		var names []string
		for _, m := range all {
			if !slices.Contains(of, m) {
				names = append(names, m.Name+" ("+m.Address+")")
			}
		}
		if len(names) == 0 {
			return ""
		}
		return " " + what + ": " + strings.Join(names, ", ") + "."
	}
	return "The cluster will start again with the members listed in this node's cluster block, which differ from the current members." +
		without(s.Members.List, s.Members.File, "Removed") + without(s.Members.File, s.Members.List, "Added") + " If these members " +
		"are wrong, correct the block and run `solovip reload` first. "
}
