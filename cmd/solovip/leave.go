package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/node/launch"
	"github.com/solovip/solovip/status"
)

func leaveCommand() *cli.Command {
	return &cli.Command{
		Name:   "leave",
		Usage:  "take this balancer out of its cluster: it hands over what it holds, stops, and forgets its keys",
		Flags:  []cli.Flag{launch.RunDirFlag(), yesFlag()},
		Action: leave,
	}
}

func leave(c *cli.Context) error {
	s, err := snapshot(c)
	switch {
	case err != nil:
		return err
	case s.Members == nil:
		return fmt.Errorf("in mode %s nobody has to agree: run `systemctl disable --now solovip` here, and take this node out of the cluster block of the others", s.Mode)
	case memberNamed(s, s.Node).Address == "":
		return fmt.Errorf("this node is not a member of the cluster. To stop solovip here and remove its keys, run %s", byHand())
	}
	if err := mayLeave(s); err != nil {
		return err
	}
	if err := confirm(c, leaves(s, memberNamed(s, s.Node), arbiter.Member{})+" solovip stops here, and the keys in "+here.dir+" are removed."); err != nil {
		return err
	}
	err = standby(c, true)
	if err == nil {
		err = operate(c, func(ctx context.Context, client *control.Client) (string, error) {
			return client.Members(ctx, control.MembersRequest{Steps: []arbiter.Change{{Remove: s.Node}}})
		}, func(now status.Snapshot) (string, bool) {
			return "this node is no longer a member", now.Members != nil && memberNamed(now, s.Node).Address == ""
		})
	}
	// Standby would last over restarts, also if this host joins again.
	if err = errors.Join(err, endStandby(c)); err != nil {
		return fmt.Errorf("%w. solovip goes on here, with its keys. `solovip member list` shows whether it is still a member: if so, mend what `solovip status` names and run this again; if not, run %s", err, byHand())
	}
	if err := systemctl(c.Context, "disable", "--now", "solovip.service", "solovip-renew.timer"); err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(filepath.Dir(here.key())), os.Remove(here.meshKey())); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.App.Writer, "%s has left. The cluster blocks of the others follow by themselves, except where the members were written or edited by hand.\n", s.Node)
	return err
}

// mayLeave returns an error if no other balancer could take what this one holds.
func mayLeave(s status.Snapshot) error {
	var others []string
	for _, m := range s.Members.List {
		if m.Witness || m.Name == s.Node {
			continue
		}
		if slices.ContainsFunc(s.Peers, func(p status.Peer) bool { return p.Name == m.Name && p.Heard }) {
			return successors(s)
		}
		others = append(others, m.Name)
	}
	why := fmt.Sprintf("%s is the last balancer, and a cluster needs one. To keep the addresses, let another one join first: `solovip invite NAME=ADDRESS` on the witness's host", s.Node)
	if len(others) > 0 {
		why = "no other balancer is heard, so nobody would hold the addresses. Start solovip on " + strings.Join(others, " or ") + " first"
	}
	return fmt.Errorf("nothing was changed: %s. To give up the cluster and its addresses, run %s", why, byHand())
}

// successors returns an error if this balancer holds a claim that none of the others would take.
func successors(s status.Snapshot) error {
	for _, c := range s.Claims {
		if c.Phase != status.Held || slices.ContainsFunc(c.Next, func(next status.Candidate) bool { return next.Barred == "" }) {
			continue
		}
		var why strings.Builder
		for _, next := range c.Next {
			fmt.Fprintf(&why, "; %s: %s", next.Name, next.Barred)
		}
		return fmt.Errorf("nothing was changed: no other balancer would take %s%s. Mend that first, as `solovip status` says. To give up the addresses, run %s", c.Name, why.String(), byHand())
	}
	return nil
}

// byHand returns the commands that stop solovip for good, and remove its keys.
func byHand() string {
	return fmt.Sprintf("`systemctl disable --now solovip solovip-renew.timer` and `rm -r %s %s`", filepath.Dir(here.key()), here.meshKey())
}

// endStandby ends it without a word, for a node that does not go on.
func endStandby(c *cli.Context) error {
	client, err := control.Dial(c.String("run-dir"))
	if err == nil {
		_, err = client.Standby(c.Context, false)
	}
	return err
}

// standby begins or ends standby, and waits until this node holds nothing.
func standby(c *cli.Context, on bool) error {
	return operate(c, func(ctx context.Context, client *control.Client) (string, error) {
		return client.Standby(ctx, on)
	}, func(s status.Snapshot) (string, bool) {
		if !on {
			return "", true
		}
		return holdsNothing(s)
	})
}
