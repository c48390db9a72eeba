package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/peers/joinwait"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/status"
)

// This file handles the join of a pair in mode veto to a cluster with a witness.

// handOverWithin is how long the node that joins first waits for the other node to take its VIPs over.
const handOverWithin = 5 * time.Minute

// replaceVetoBlock drafts a solovip.conf in which `include cluster.conf` replaces the pair's own cluster block. The block's settings move
// to cluster.conf, except for those that the witness dictates, such as the members and the mode.
func (j joiner) replaceVetoBlock(files drafts, present []byte, own *config.Cluster) error {
	const byHand = "replace the block with `include cluster.conf`, and run this again"
	sent, _ := config.Load(j.cluster(), config.Options{FS: files})
	if sent.Cluster == nil || sent.Cluster.Name != own.Name {
		return nil // validate reports this error
	}
	if err := checkKeepsPair(own, sent.Cluster, byHand); err != nil {
		return err
	}
	old, _ := syntax.Parse(j.conf(), syntax.Options{FS: files})
	i := slices.IndexFunc(old.Nodes, func(n *syntax.Node) bool {
		return n.Keyword() == "cluster" && n.Pos().File == j.conf() && n.Close.File == j.conf()
	})
	if i < 0 || old.Uneven {
		return fmt.Errorf("nothing was changed: %s has a cluster block without a witness: %s", own.Pos.File, byHand)
	}
	block := old.Nodes[i]
	lines := strings.SplitAfter(string(present), "\n")
	lines = slices.Replace(lines, block.Pos().Line-1, block.Close.Line, "include cluster.conf\n")
	files[j.conf()] = []byte(strings.Join(lines, ""))

	decided := []string{"node", "witness", "id", "mode", "mesh_port", "key_file", "insecure"}
	kept := slices.DeleteFunc(block.Children, func(n *syntax.Node) bool { return slices.Contains(decided, n.Keyword()) })
	next, _ := syntax.Parse(j.cluster(), syntax.Options{FS: files})
	files[j.cluster()] = config.Keep([]byte(withSettings(next.Nodes, kept)))
	return nil
}

// checkKeepsPair returns an error if the new cluster lacks one of the pair's nodes. That node would keep running on its own, with the same
// VIPs.
func checkKeepsPair(pair, next *config.Cluster, ifOutdated string) error {
	for _, n := range pair.Nodes {
		if !slices.ContainsFunc(next.Nodes, func(m config.Member) bool { return m.Addr == n.Addr }) {
			return fmt.Errorf("nothing was changed: the cluster block in %s lists the node %v, which is not in the new cluster. Invite "+
				"that node, or, if the block is outdated, %s",
				pair.Pos.File, n.Addr, ifOutdated)
		}
	}
	return nil
}

// vetoPeers returns the other nodes that are running solovip, but have not joined the new cluster yet.
func (j joiner) vetoPeers(ctx context.Context, now status.Snapshot) []string {
	for _, p := range now.Peers {
		if p.Heard && !slices.Contains(j.got.Present, p.Name) {
			return []string{p.Name}
		}
	}
	return j.inOtherCluster(ctx)
}

// joinFirstOfPair joins this node while the other node is still in mode veto.
//
// Until the other node has joined too, the two have different mesh keys, so this node cannot tell whether guarded services are running
// there. This node therefore hands all VIPs over while the two can still talk, and then waits in standby mode. Package joinwait ends the
// standby mode when the other node has joined.
func (j joiner) joinFirstOfPair(ctx context.Context, now status.Snapshot, unjoined []string, install func() error) error {
	peers := strings.Join(unjoined, " and ")
	if err := j.checkTraffic(ctx); err != nil {
		return err
	}
	if err := j.checkHandOver(now, peers); err != nil {
		return err
	}
	if !j.opt.Confirm("solovip will restart as a member of the cluster, and leave all VIPs to " + peers + " until that node has joined " +
		"too. Go on?") {
		return j.report("Nothing was changed or started. To join, run this again and %s.", confirmAdvice)
	}
	// The operator may have run the join on the other node at the same time, and confirmed it there first. That node then waits in standby
	// mode for this one, so going into standby mode here as well would leave the VIPs without a holder.
	witness, _, err := j.fetch(ctx)
	if err == nil {
		now, err = j.opt.Status(ctx)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	j.got.Present = witness.Present
	if !slices.ContainsFunc(unjoined, func(name string) bool { return !slices.Contains(witness.Present, name) }) {
		j.progress("%s has joined in the meantime, so this node joins as the second node, without waiting in standby mode.", peers)
		return j.startConfirmed(ctx, install)
	}
	if err := j.checkHandOver(now, peers); err != nil {
		return err
	}
	if err := j.switchInStandby(ctx, now, install); err != nil {
		return err
	}
	if _, err := j.awaitReady(ctx); err != nil {
		return err
	}
	var takes []string
	for _, c := range now.Claims {
		takes = append(takes, "`solovip take "+shellword.Quote(c.Name)+"`")
	}
	return j.report("Join %[1]s now, too. Until then %[2]s is in standby mode, and there is no failover.\n"+
		"If %[1]s fails before it has joined, make sure that it is powered off, and then run `solovip standby off` here, followed "+
		"by %[3]s.",
		peers, j.self.Name, strings.Join(takes, " and "))
}

// switchInStandby hands all VIPs over, and restarts the node in the new cluster.
//
// If that fails while the node still has its previous mesh key and mode, switchInStandby turns standby mode off again. Once the node has
// the new key, the node has to stay in standby mode, because it can no longer hear the other node and must not take anything.
func (j joiner) switchInStandby(ctx context.Context, before status.Snapshot, install func() error) error {
	// The file may be missing, because a pair that was set up by hand can keep its key elsewhere.
	key, _ := os.ReadFile(j.meshKey())
	err := j.standBy(ctx, before)
	if err == nil {
		err = install()
	}
	if err == nil {
		err = j.switchUnits(ctx)
	}
	if err == nil || before.Standby {
		return err
	}
	lasting := context.WithoutCancel(ctx)
	now, _ := j.opt.Status(lasting) // without an answer the mode is empty, and counts as changed
	if now.Mode != before.Mode || differs(j.meshKey(), key) {
		return fmt.Errorf("%w. This node stays in standby mode, because its join is half finished: run this again", err)
	}
	client, undoErr := control.Dial(j.RunDir)
	if undoErr == nil {
		_, undoErr = client.Standby(lasting, false)
	}
	if undoErr = cmp.Or(undoErr, joinwait.Unmark(j.cfg.Cluster)); undoErr != nil {
		return fmt.Errorf("%w. This node may still be in standby mode (%w): run `solovip standby off`", err, undoErr)
	}
	return fmt.Errorf("%w. This node has left standby mode again, and has not joined: run this again", err)
}

// checkHandOver returns an error if this node holds a claim that it cannot safely hand over. Either no peer would take the claim, or the
// claim has a guarded service that must not run twice. In mode veto, the peer takes over even if that service fails to stop. After the
// join the two nodes have different mesh keys, so the peer would never learn that the service is still running here.
func (j joiner) checkHandOver(now status.Snapshot, peers string) error {
	for _, c := range now.Claims {
		hasTaker := slices.ContainsFunc(c.Next, func(next status.Candidate) bool { return next.Barred == "" })
		exclusive := slices.ContainsFunc(j.cfg.Guards, func(g config.Guard) bool {
			group, _ := instanceIn(now, g.Protects)
			protects := g.Protects == c.Name || group == c.Name
			return protects && !g.Always && !g.MayOverlap
		})
		switch {
		case c.Phase != status.Held:
		case !hasTaker:
			return fmt.Errorf("nothing was changed: %s is not ready to take over %s: join that node first, then run this again",
				peers, c.Name)
		case exclusive:
			return fmt.Errorf("nothing was changed: the guarded services of %s are running on this node: join %s first, then run this "+
				"again. If that node prints the same message, move all VIPs to one node with `solovip handover`", c.Name, peers)
		}
	}
	return nil
}

// standBy puts the node into standby mode, and waits until a peer holds all claims that this node has held.
func (j joiner) standBy(ctx context.Context, before status.Snapshot) error {
	client, err := control.Dial(j.RunDir)
	if err != nil {
		return err
	}
	if !before.Standby { // if the operator has turned standby mode on, it must not end automatically
		if err := joinwait.Mark(j.cfg.Cluster); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, handOverWithin)
	defer cancel()
	if _, err := client.Standby(ctx, true); err != nil {
		return err
	}
	for {
		now, _ := j.opt.Status(ctx) // without an answer, no peer is known to hold anything
		pending := func(c status.Claim) bool { return c.Phase == status.Held && !peerHolds(now, c.Name) }
		if !slices.ContainsFunc(before.Claims, pending) {
			return nil
		}
		if now.Node != "" && !peerCouldTake(now) {
			return errors.New("the other node has become unreachable, or is in standby mode itself, so it cannot take the VIPs over")
		}
		if !wait.Pause(ctx, 200*time.Millisecond) {
			return errors.New("the other node has not taken the VIPs over")
		}
	}
}

// peerHolds reports whether a reachable peer says that it holds the claim.
func peerHolds(s status.Snapshot, claim string) bool {
	return slices.ContainsFunc(s.Peers, func(p status.Peer) bool {
		return p.Heard && slices.ContainsFunc(p.Claims, func(c arbiter.ClaimReport) bool { return c.Claim == claim && c.Holds })
	})
}

// peerCouldTake reports whether another node is reachable and not in standby mode.
func peerCouldTake(s status.Snapshot) bool {
	return slices.ContainsFunc(s.Peers, func(peer status.Peer) bool {
		inStandby := func(p health.Problem) bool { return p.Kind == health.Standby && p.Member == peer.Name }
		return peer.Heard && !peer.Witness && !slices.ContainsFunc(s.Problems, inStandby)
	})
}
