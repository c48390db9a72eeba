package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/cmd/internal/firewall"
	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/internal/async/wait"
)

// This file lets the second node of a pair in mode veto join. There is no witness, so the first node runs the enrolment service, but only
// until the second one has joined.

// pairAuthority returns the directory of a temporary CA, which exists only to serve one join token. No member trusts this CA afterwards.
// The directory is next to the run directory, so a reboot removes it.
func (h Host) pairAuthority() string { return h.RunDir + "-enrolment" }

// invitePeer starts the enrolment service for the other node of the pair, and prints its token.
func (h Host) invitePeer(ctx context.Context, c *config.Cluster) error {
	self, peer, err := pairRoles(c)
	if err != nil {
		return err
	}
	now, err := h.nodeStatus(ctx)
	if err != nil && hasSystemd() {
		return errors.New("solovip is not responding on this host, so this node could not take over while the other node joins: " +
			"run `systemctl enable --now solovip`, or run `solovip init --no-witness` again")
	}
	if reachable(now, peer.Name) {
		return fmt.Errorf("%s has already joined this pair, so nobody is left to invite", peer.Name)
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
		h.progress("There is no systemd here. Run `solovip enrolment`: it exits when %s has joined.", peer.Name)
	} else if err := systemctl(ctx, "restart", "solovip-enrolment.service"); err != nil {
		return err
	}
	if err := awaitEnrolment(ctx, at); err != nil {
		return err
	}
	flows := slices.Concat(firewall.ToBalancer(c.MeshPort), []firewall.Flow{{Protocol: firewall.TCP, Port: enrol.Port}})
	h.progress("solovip changes no firewall rules. If you use a firewall, allow this traffic now. TCP %d is only needed for the "+
		"join.\n\n%s",
		enrol.Port, firewall.Advice("both nodes", flows, firewall.Running(ctx, interfaceOf(self.Addr))))
	return h.report("Within an hour, run this on %s:\n\n  solovip join %s", peer.Name, token)
}

// servePeer runs the enrolment service of a pair until the other node is reachable in the mesh, or the token has expired.
func (h Host) servePeer(ctx context.Context, c *config.Cluster, logger *slog.Logger) error {
	self, peer, err := pairRoles(c)
	if err != nil {
		return err
	}
	a, err := enrol.OpenAuthority(h.pairAuthority())
	if errors.Is(err, fs.ErrNotExist) {
		return nil // no invitation has been issued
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

// awaitEndOfInvitation waits until the peer is reachable in the mesh, or its token has expired.
func (h Host) awaitEndOfInvitation(ctx context.Context, a *enrol.Authority, peer string) {
	for len(a.Guests(time.Now(), nil)) > 0 {
		now, _ := h.nodeStatus(ctx) // without an answer the peer is not known to have joined
		if reachable(now, peer) || !wait.Pause(ctx, time.Second) {
			return
		}
	}
}

// pairForPeer returns what the enrolment service sends to the other node: its configuration, the mesh key and the preset.
func (h Host) pairForPeer(c *config.Cluster, peer config.Member) ([]enrol.Cluster, error) {
	key, err := os.ReadFile(c.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("cannot read the mesh key: %w", err)
	}
	offer := func(ctx context.Context) (preset.Offer, error) {
		p, err := h.loadPreset(c.Name)
		if now, _ := h.nodeStatus(ctx); now.Node != "" {
			return offerBeside(p, now), err
		}
		return preset.Offer{Preset: p}, err
	}
	guest := enrol.Member{Name: peer.Name, Addr: peer.Addr}
	site, _ := h.site(nil) // the caller has already loaded the same file successfully
	return []enrol.Cluster{{
		Members: []enrol.Member{guest}, Conf: h.pairConf(c, nil), MeshKey: key, Offer: offer, VIPs: hostcheck.VIPsOf(site.Config),
	}}, nil
}

// pairedWith returns the name of the node at addr if this host is in a pair in mode veto with that node, and can reach it. Otherwise it
// returns "".
func (h Host) pairedWith(ctx context.Context, addr netip.Addr) string {
	c := h.vetoCluster()
	if c == nil {
		return ""
	}
	now, _ := h.nodeStatus(ctx) // without an answer, no peer counts as reachable
	for _, n := range c.Nodes {
		if n.Addr == addr && reachable(now, n.Name) {
			return n.Name
		}
	}
	return ""
}
