package provision

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/host/unitname"
	"github.com/solovip/solovip/status"
)

// This file implements `solovip leave`, which takes this node out of its cluster. revert.go has the variant --to-keepalived.

// CheckLeave returns an error if the node with this status cannot leave its cluster, because it is not a member, or because no other node
// could take its claims.
func (d Dir) CheckLeave(s status.Snapshot) error {
	switch {
	case s.Members == nil:
		return fmt.Errorf("in mode %s a node is removed by hand:\n"+
			"  1. Run `systemctl disable --now solovip` on this node.\n"+
			"  2. Remove this node from the cluster block on the other nodes", s.Mode)
	case MemberNamed(s, s.Node).Address == "":
		return fmt.Errorf("this node is not a member of the cluster. To stop solovip here and remove its keys, run %s", d.manualLeave())
	}
	var others []string
	for _, m := range s.Members.List {
		if m.Witness || m.Name == s.Node {
			continue
		}
		if reachable(s, m.Name) {
			return d.checkSuccessors(s)
		}
		others = append(others, m.Name)
	}
	why := fmt.Sprintf("%s is the last node, and a cluster needs at least one. To keep the VIPs, add another node first: run `solovip "+
		"invite NAME=ADDRESS` on the witness", s.Node)
	if len(others) > 0 {
		why = "no other node is reachable, so no node would hold the VIPs. Start solovip on " + strings.Join(others, " or ") + " first"
	}
	return fmt.Errorf("nothing was changed: %s. To abandon the cluster and its VIPs, run %s", why, d.manualLeave())
}

// checkSuccessors returns an error if this node holds a claim that none of the other nodes would take.
func (d Dir) checkSuccessors(s status.Snapshot) error {
	for _, c := range s.Claims {
		if c.Phase != status.Held || slices.ContainsFunc(c.Next, func(next status.Candidate) bool { return next.Barred == "" }) {
			continue
		}
		var why strings.Builder
		for _, next := range c.Next {
			fmt.Fprintf(&why, "; %s: %s", next.Name, next.Barred)
		}
		return fmt.Errorf("nothing was changed: no other node would take %s%s. Fix that first, as `solovip status` says. To abandon "+
			"the VIPs instead, run %s",
			c.Name, why.String(), d.manualLeave())
	}
	return nil
}

// Leave removes the local node, whose name is node, from its cluster, stops it, and deletes its keys. The function resign has to put the
// node into standby mode, and wait until the other members have removed it. Call CheckLeave first.
func (h Host) Leave(ctx context.Context, node string, resign func() error) error {
	resignErr := resign()
	client, err := control.Dial(h.RunDir)
	if err == nil {
		// Standby mode is stored, so it would otherwise still be on after a restart, and after a later join.
		_, err = client.Standby(ctx, false)
	}
	if err = errors.Join(resignErr, err); err != nil {
		return fmt.Errorf("%w.\nsolovip is still running on this host, and keeps its keys. Run `solovip member list` to see "+
			"whether this host is still a member.\n"+
			"  If it is still a member, fix what `solovip status` reports, and run this again.\n"+
			"  If it is no longer a member, run %s", err, h.manualLeave())
	}
	if err := systemctl(ctx, "disable", "--now", unitname.Unit(), "solovip-renew.timer"); err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(h.tls()), os.RemoveAll(h.bucketKeys()), os.Remove(h.meshKey())); err != nil {
		return err
	}
	return h.report("%s has left. The other members update their cluster blocks automatically, unless their member list was written or "+
		"edited by hand.\nDo not start keepalived on this host with the cluster's VIPs, because it could hold them beside another node.\n"+
		"solovip cannot start on this host without its keys. To rejoin:\n"+
		"  1. Run `solovip invite %[1]s=ADDRESS` on the witness.\n"+
		"  2. On this host, run the `solovip join` command that `solovip invite` prints.", node)
}

// manualLeave returns the shell commands that stop solovip permanently and remove its keys.
func (d Dir) manualLeave() string {
	// The unit may be keepalived.service. If that stayed enabled, it could later start the real keepalived.
	unit := strings.TrimSuffix(unitname.Unit(), ".service")
	return fmt.Sprintf("`systemctl disable --now %s solovip-renew.timer` and `rm -r %s %s`", unit, d.tls(), d.meshKey())
}
