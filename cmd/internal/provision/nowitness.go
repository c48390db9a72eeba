package provision

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
)

// This file implements `solovip init --no-witness`, which sets up the first node of a pair in mode veto.

const vetoRisk = "Without a witness this pair runs in mode veto. Lost adverts cannot cause a split brain in this mode, but two faults " +
	"still can:\nif the nodes lose every path to each other, or the holder's daemon freezes, both may hold the VIP and run a guarded " +
	"service.\nThe line `mode veto` in %s accepts this risk. A witness prevents it, and can be added later.\n"

// InitWithoutWitness makes this host the first node of a pair in mode veto, and prints a token for the other one.
func (h Host) InitWithoutWitness(ctx context.Context, opt InitOptions, how JoinOptions) (err error) {
	if err := checkClock(time.Now()); err != nil {
		return err
	}
	cluster := &config.Cluster{Name: opt.Cluster, Nodes: opt.Nodes, MeshPort: opt.MeshPort}
	self, _, err := pairRoles(cluster)
	if err != nil {
		return UsageError{err}
	}
	conf := h.pairConf(cluster, nil)
	if _, report := h.site(drafts{h.conf(): conf}); report.HasErrors() {
		return UsageError{errors.New(report.Errors()[0].Text)}
	}
	if err := h.checkNoMember(ctx, opt.Nodes); err != nil {
		return err
	}
	opt.Preset, err = h.pairPreset(ctx, opt)
	if err != nil {
		return err
	}
	key, err := h.pairKey()
	if err != nil {
		return err
	}
	j := joiner{Host: h, opt: how, founds: true}
	j.got = enrol.Host{Name: self.Name, Conf: conf, MeshKey: key, Offer: preset.Offer{Preset: opt.Preset}}
	if err := j.found(ctx); err != nil {
		return err
	}
	return h.Invite(ctx, "")
}

// pairRoles returns which of a pair's two nodes is this host, and which is the other one.
func pairRoles(c *config.Cluster) (self, peer config.Member, err error) {
	if len(c.Nodes) != 2 {
		return self, peer, errors.New("--no-witness is for two nodes: name this host and the other one, each as NAME=ADDRESS")
	}
	first, second := c.Nodes[0], c.Nodes[1]
	if isLocal(first.Addr) == isLocal(second.Addr) {
		return self, peer, fmt.Errorf("this host must have exactly one of the addresses %v and %v: run this on one of the two nodes",
			first.Addr, second.Addr)
	}
	if isLocal(first.Addr) {
		return first, second, nil
	}
	return second, first, nil
}

// checkNoMember returns an error if this host already belongs to a cluster.
//
// A pair in mode veto may be set up again in two cases. One is that solovip is not running here, as after an interrupted init or a return
// to keepalived. The other is that the peer is unreachable and the list of nodes has changed, which lets the operator correct a wrong
// address.
func (h Host) checkNoMember(ctx context.Context, nodes []config.Member) error {
	cfg, _ := config.Load(h.conf(), config.Options{})
	// A daemon that hangs counts as not running here. That is safe, because the operator is asked before the daemon is restarted.
	now, _ := h.nodeStatus(ctx)
	switch {
	case cfg.Cluster == nil:
		return nil
	case cfg.Permits():
		return h.checkKeepsGuarantee()
	case !cfg.Cluster.Veto:
		return fmt.Errorf("nothing was changed: this host is already in a pair without a witness, so `solovip init` is not needed. "+
			"To accept the risk of split brain in such a pair, "+
			"add `mode veto` to the cluster block in %s on both nodes, and run `solovip reload --all`",
			cfg.Cluster.Pos.File)
	case now.Node == "":
		return nil
	case isolated(now) && !slices.EqualFunc(cfg.Cluster.Nodes, nodes, sameMember):
		return nil
	}
	return h.pairedAlready()
}

func (h Host) pairedAlready() error {
	return fmt.Errorf("nothing was changed: this host is already in a pair.\n"+
		"  For a new join token, run `solovip invite`.\n"+
		"  To correct a value before the other node has joined, run `systemctl stop solovip`, remove %s, and run this again", h.conf())
}

// pairPreset returns the preset for a pair. If this node is already running, it keeps its configuration, so the other node has to get the
// same preset as before, and different values are an error.
func (h Host) pairPreset(ctx context.Context, opt InitOptions) (preset.Preset, error) {
	pair := h.vetoCluster()
	now, _ := h.nodeStatus(ctx) // a daemon that does not answer counts as not running
	if pair == nil || now.Node == "" {
		return opt.completePreset(ctx)
	}
	stored, err := h.loadPreset(pair.Name)
	given := opt.Preset
	if err != nil || !given.IsSet() {
		return stored, err
	}
	sameID := given.RouterID == 0 || given.RouterID == stored.RouterID
	same := sameID && given.Check == stored.Check && slices.Equal(given.VIPs, stored.VIPs)
	if !same {
		return stored, h.pairedAlready()
	}
	return stored, nil
}

// pairKey returns the mesh key for a pair. A pair that is set up again keeps its existing key, because the other node may already have it.
func (d Dir) pairKey() ([]byte, error) {
	if keys, err := mesh.LoadKeys(d.meshKey()); err == nil && d.vetoCluster() != nil {
		return keys.Text(), nil
	}
	key, err := mesh.NewKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	return mesh.OneKey(key).Text(), nil
}

// checkKeepsGuarantee returns an error if mode veto would replace a mode that prevents split brain.
func (d Dir) checkKeepsGuarantee() error {
	cfg, _ := config.Load(d.conf(), config.Options{})
	if !cfg.Permits() {
		return nil
	}
	return fmt.Errorf("nothing was changed: this host belongs to the cluster %s, which prevents split brain. "+
		"To give up that protection, see \"Another mode\" in docs/reference/modes.md", cfg.Cluster.Name)
}

// found founds the pair: it checks this host, writes the files of the first node, and starts that node.
func (j joiner) found(ctx context.Context) error {
	if err := checkRunningKeepalived(ctx, j.opt.KeepalivedConf, j.opt.ConfChosen); err != nil {
		return err
	}
	j, files, _, err := j.draft(ctx)
	if err != nil {
		return err
	}
	if len(j.cfg.Instances) == 0 {
		return UsageError{fmt.Errorf("nothing was changed: this host has no VIP in %s: specify one with --vip ADDRESS",
			j.opt.KeepalivedConf)}
	}
	mode, err := j.runningMode(ctx)
	if err != nil {
		return err
	}
	j.runs = mode != ""
	if err := j.checkSwitch(ctx, true); err != nil {
		return err
	}
	if err := j.checkTraffic(ctx); err != nil {
		return err
	}
	if up, _ := j.probePeers(ctx); len(up) > 0 {
		return fmt.Errorf("nothing was changed: %s answers at the mesh port %d.\n"+
			"  If solovip is running on that host, run `solovip invite` there, "+
			"and then run the printed join command on this host.\n"+
			"  If another program is using that port, add --mesh-port",
			up[0], j.cfg.Cluster.MeshPort)
	}
	j.showConf(files, "will be")
	j.progress(vetoRisk, j.cluster())
	if slices.ContainsFunc(hostcheck.VIPsOf(j.cfg), isLocal) {
		j.progress("This host holds a VIP now. If the other node cannot take over, the VIP will be down for a few seconds. " +
			"It is safer to run this command on the other node instead.")
	}
	replacesKeepalived, err := keepalivedRuns(ctx)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	mayMoveVIP := j.runs || replacesKeepalived
	if mayMoveVIP && !j.opt.Confirm(j.startQuestion()) {
		return errors.New("nothing was changed: to proceed, answer y, or add --yes")
	}
	if err := j.install(j.got.MeshKey, files, ""); err != nil {
		return err
	}
	if err := j.startFirst(ctx); err != nil {
		return fmt.Errorf("%w.\nOnce that is fixed, run `solovip invite` to get the token for the other node.\n"+
			"To go back instead, run `solovip leave --to-keepalived`", err)
	}
	return nil
}

// startFirst starts the first node of a pair. It returns an error if this node would be unable to take over when the other node stops
// keepalived in order to join.
func (j joiner) startFirst(ctx context.Context) error {
	if err := j.switchUnits(ctx); err != nil || !hasSystemd() {
		return err
	}
	now, err := j.awaitReady(ctx)
	if err != nil {
		return err
	}
	for _, c := range now.Claims {
		for _, in := range c.Instances {
			if in.Fault != "" {
				return fmt.Errorf("solovip is running, but %s is in the state FAULT here: %s", in.Name, in.Fault)
			}
		}
	}
	if advice := j.checkAdvice(now); advice != "" {
		j.progress("%s\n", advice)
	}
	return nil
}

// vetoCluster returns this host's cluster block if it has the line `mode veto`, and nil otherwise.
func (d Dir) vetoCluster() *config.Cluster {
	if cfg, _ := config.Load(d.conf(), config.Options{}); cfg.Cluster != nil && cfg.Cluster.Veto {
		return cfg.Cluster
	}
	return nil
}
