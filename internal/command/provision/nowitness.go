package provision

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/enrol"
	"github.com/solovip/solovip/internal/command/firewall"
	"github.com/solovip/solovip/internal/core/preset"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/status"
)

// This file sets up a pair in mode veto. Its first node runs the enrolment service until the second one has joined.

const vetoRisk = "Without a witness this pair runs in mode veto. Lost adverts cause no split brain there, but two faults still can:\n" +
	"if the nodes lose every path to each other, or the holder's daemon freezes, both may hold the VIP and run a guarded service.\n" +
	"The line `mode veto` in %s accepts this. A witness prevents it, and can be added later.\n"

// InitWithoutWitness makes this host the first node of a pair in mode veto, and prints a token for the other one.
func (h Host) InitWithoutWitness(ctx context.Context, opt InitOptions, how JoinOptions) (err error) {
	cluster := &config.Cluster{Name: opt.Cluster, Nodes: opt.Nodes, MeshPort: opt.MeshPort}
	self, _, err := pairRoles(cluster)
	if err != nil {
		return UsageError{err}
	}
	conf := h.pairConf(cluster, nil)
	if _, report := h.site(drafts{h.conf(): conf}); report.HasErrors() {
		return UsageError{errors.New(report.Errors()[0].Text)}
	}
	if err := h.checkNoMember(); err != nil {
		return err
	}
	opt.Preset, err = opt.completePreset(ctx)
	if err != nil {
		return err
	}
	key, err := mesh.NewKey(rand.Reader)
	if err != nil {
		return err
	}
	j := joiner{Host: h, opt: how, founds: true}
	j.got = enrol.Host{Name: self.Name, Conf: conf, MeshKey: mesh.OneKey(key).Text(), Offer: preset.Offer{Preset: opt.Preset}}
	if err := j.found(ctx); err != nil {
		return err
	}
	return h.invitePeer(ctx, h.vetoCluster())
}

// pairRoles returns which node of a pair this host is, and the other one.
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

// checkNoMember returns an error if this host belongs to a cluster.
func (d Dir) checkNoMember() error {
	cfg, _ := config.Load(d.conf(), config.Options{})
	switch {
	case cfg.Cluster == nil:
		return nil
	case cfg.Permits():
		return d.checkKeepsGuarantee()
	case !cfg.Cluster.Veto:
		return fmt.Errorf("nothing was changed: this host is in a pair already. To accept its mode, write `mode veto` into "+
			"the cluster block in %s on both nodes, and run `solovip reload --all`", cfg.Cluster.Pos.File)
	}
	return fmt.Errorf("nothing was changed: this host is in a pair already. For another join token run `solovip invite`. "+
		"If a value was wrong, and the other node has not joined, run `systemctl stop solovip`, remove %s, and run this again", d.conf())
}

// checkKeepsGuarantee returns an error if mode veto would replace a mode that prevents split brain.
func (d Dir) checkKeepsGuarantee() error {
	cfg, _ := config.Load(d.conf(), config.Options{})
	if !cfg.Permits() {
		return nil
	}
	return fmt.Errorf("nothing was changed: this host belongs to the cluster %s, which prevents split brain. "+
		"To give that up, see \"Another mode\" in docs/reference/modes.md", cfg.Cluster.Name)
}

// found writes the files of the first node, and starts it.
func (j joiner) found(ctx context.Context) error {
	if err := checkKeepalivedArgs(keepalivedArgs(ctx), j.opt.KeepalivedConf, j.opt.ConfChosen); err != nil {
		return err
	}
	j, files, change, err := j.draft(ctx)
	if err != nil {
		return err
	}
	if len(j.cfg.Instances) == 0 {
		return UsageError{fmt.Errorf("nothing was changed: this host has no VIP in %s: name one by --vip ADDRESS", j.opt.KeepalivedConf)}
	}
	j.runs = j.runningMode(ctx) != ""
	if err := j.checkSwitch(ctx, true); err != nil {
		return err
	}
	if err := j.checkTraffic(ctx); err != nil {
		return err
	}
	if _, peer, _ := pairRoles(j.cfg.Cluster); Probe(ctx, j.meshAddr(peer).String(), probeTimeout) == nil {
		return fmt.Errorf("nothing was changed: %s answers at the mesh port %d. If solovip runs there, run `solovip invite` there, "+
			"and here the `solovip join` that it prints. If another program has that port, add --mesh-port",
			peer.Name, j.cfg.Cluster.MeshPort)
	}
	j.progress(vetoRisk, j.cluster())
	mayMoveVIP := j.runs || keepalivedRuns(ctx)
	if mayMoveVIP && !j.opt.Confirm(j.startQuestion()) {
		return errors.New("nothing was changed: answer y, or add --yes")
	}
	if err := j.install(j.got.MeshKey, files, change); err != nil {
		return err
	}
	if err := j.storePreset(j.cfg.Cluster.Name, j.got.Offer.Preset); err != nil {
		return err
	}
	var now status.Snapshot
	if err = j.switchUnits(ctx); err == nil && hasSystemd() {
		now, err = j.awaitReady(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w. Once solovip runs, `solovip invite` prints the token for the other node", err)
	}
	if advice := j.checkAdvice(now); advice != "" {
		j.progress("%s\n", advice)
	}
	return nil
}

// vetoCluster returns the cluster of this host if it has accepted mode veto; nil: it has not.
func (d Dir) vetoCluster() *config.Cluster {
	if cfg, _ := config.Load(d.conf(), config.Options{}); cfg.Cluster != nil && cfg.Cluster.Veto {
		return cfg.Cluster
	}
	return nil
}

// pairAuthority is the directory of a CA that serves one token. No member trusts it later, and a reboot removes it.
func (h Host) pairAuthority() string { return h.RunDir + "-enrolment" }

// invitePeer starts the enrolment service for the other node of the pair, and prints its token.
func (h Host) invitePeer(ctx context.Context, c *config.Cluster) error {
	self, peer, err := pairRoles(c)
	if err != nil {
		return err
	}
	if now, _ := h.nodeStatus(ctx); reachable(now, peer.Name) {
		return fmt.Errorf("%s runs in this pair already, so nobody is left to invite", peer.Name)
	}
	if err := os.RemoveAll(h.pairAuthority()); err != nil {
		return err
	}
	a, err := enrol.NewAuthority(h.pairAuthority(), c.Name, time.Now())
	if err != nil {
		return err
	}
	at := netip.AddrPortFrom(self.Addr, enrol.Port)
	token, err := a.Invite(at, time.Now(), tokenLifetime, peer.Addr)
	if err != nil {
		return err
	}
	if !hasSystemd() {
		h.progress("There is no systemd here. Run `solovip enrolment`: it ends when %s has joined.", peer.Name)
	} else if err := systemctl(ctx, "restart", "solovip-enrolment.service"); err != nil {
		return err
	}
	if err := awaitEnrolment(ctx, at); err != nil {
		return err
	}
	flows := slices.Concat(firewall.ToBalancer(c.MeshPort), []firewall.Flow{{Protocol: firewall.TCP, Port: enrol.Port}})
	h.progress("solovip changes no firewall. If there are any, open them now. TCP %d is only for the join.\n\n%s",
		enrol.Port, firewall.Advice("both nodes", flows, firewall.Running(ctx, interfaceOf(self.Addr))))
	return h.report("Within an hour, run this on %s:\n\n  solovip join %s", peer.Name, token)
}

// servePeer runs the enrolment service of a pair until the other node is heard, or the token has expired.
func (h Host) servePeer(ctx context.Context, c *config.Cluster, logger *slog.Logger) error {
	self, peer, err := pairRoles(c)
	if err != nil {
		return err
	}
	a, err := enrol.OpenAuthority(h.pairAuthority())
	if errors.Is(err, fs.ErrNotExist) {
		return nil // nobody is invited
	}
	if err != nil {
		return err
	}
	if len(a.Guests(time.Now(), nil)) == 0 {
		return nil
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		h.awaitEndOfInvitation(ctx, a, peer.Name)
		stop()
	}()
	s := enrol.Service{Dir: h.pairAuthority(), Addr: netip.AddrPortFrom(self.Addr, enrol.Port), Logger: logger}
	s.Clusters = func() ([]enrol.Cluster, error) { return h.pairForPeer(c, peer) }
	return s.Run(ctx)
}

// awaitEndOfInvitation waits until the peer is heard, or its token has expired.
func (h Host) awaitEndOfInvitation(ctx context.Context, a *enrol.Authority, peer string) {
	for len(a.Guests(time.Now(), nil)) > 0 {
		now, _ := h.nodeStatus(ctx) // without an answer the peer is not known to have joined
		if reachable(now, peer) || !wait.Pause(ctx, time.Second) {
			return
		}
	}
}

// pairForPeer returns what the other node gets.
func (h Host) pairForPeer(c *config.Cluster, peer config.Member) ([]enrol.Cluster, error) {
	key, err := os.ReadFile(c.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("the mesh key: %w", err)
	}
	offer := func(ctx context.Context) (preset.Offer, error) {
		p, err := h.loadPreset(c.Name)
		if now, _ := h.nodeStatus(ctx); now.Node != "" {
			return offerBeside(p, now), err
		}
		return preset.Offer{Preset: p}, err
	}
	guest := enrol.Member{Name: peer.Name, Addr: peer.Addr}
	return []enrol.Cluster{{Members: []enrol.Member{guest}, Conf: h.pairConf(c, nil), MeshKey: key, Offer: offer}}, nil
}
