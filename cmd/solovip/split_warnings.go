package main

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/cmd/internal/split"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/settings"
)

func (d *drill) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(d.warnings, text) {
		d.warnings = append(d.warnings, text)
	}
}

func (d *drill) printWarnings(to io.Writer) error {
	for _, text := range d.warnings {
		if _, err := fmt.Fprintln(to, "warning:", text); err != nil {
			return err
		}
	}
	return nil
}

// drillMode returns the name of the running node's mode, or else of the one in the configuration.
func drillMode(c *cli.Context, cfg *config.Config) string {
	if client, err := control.Dial(c.String("run-dir")); err == nil {
		if snap, err := client.Snapshot(c.Context); err == nil {
			return snap.Mode
		}
	}
	if cfg == nil {
		return arbiter.ModeVRRP.String()
	}
	return settings.Mode(cfg).String()
}

// warnOfTwoHolders warns if nothing would keep the backup from taking the VIPs beside their holder.
func (d *drill) warnOfTwoHolders(mode string) {
	const harm = "a real split brain: both nodes then answer for the VIPs, and run the guarded services"
	if !d.blocks(split.VRRP, split.IP) {
		return
	}
	switch {
	case mode == arbiter.ModeVRRP.String():
		d.mayDouble = true
		d.warn("with plain VRRP this cut can cause %s", harm)
	case mode == arbiter.ModeVeto.String() && d.blocks(split.Mesh, split.IP):
		d.mayDouble = true
		d.warn("in mode veto this cut can cause %s", harm)
		if d.cfg != nil && d.cfg.Fencing.OnIsolation == config.IsolationFence {
			d.warn("because `on_isolation fence` is set, this cut can really power off a node")
		}
	}
}

// blindSpot says what the summary cannot show.
func (d *drill) blindSpot() string {
	if d.mayDouble {
		return "If the backup took a VIP, both nodes may have held it until the cut ended, without noticing each other.\n"
	}
	return "To see what the other members observed, run: solovip events\n"
}

// warnOfTheWitness warns if --block witness matches no packet.
func (d *drill) warnOfTheWitness(ctx context.Context) {
	const nothing = "--block witness has no effect"
	switch {
	case !slices.Contains(d.cut.Block, split.Witness):
	case d.cfg == nil:
		d.warn("%s unless a --peer is the witness. solovip cannot check that without a "+
			"configuration: specify one with -f FILE", nothing)
	case d.cfg.Witness != nil:
		hosts := d.etcdHosts()
		isCut := func(host string) bool {
			addrs, _ := hostAddrs(ctx, nil, host) // a name that does not resolve is no peer
			return slices.ContainsFunc(addrs, d.cuts)
		}
		if !slices.ContainsFunc(hosts, isCut) {
			d.warn("%s, because no --peer is the witness: add --peer %s", nothing, strings.Join(hosts, " --peer "))
		}
	case len(d.cluster.Witnesses) > 0:
		d.warn("%s in mode quorum, where the witness votes over the mesh: use --block mesh --peer %s to cut it off",
			nothing, d.cluster.Witnesses[0].Name)
	case d.cfg.Bucket != nil:
		d.warn("%s, because this cluster uses an S3 bucket instead of a witness: use --block ip, "+
			"with the bucket's host as a --peer", nothing)
	default:
		d.warn("%s, because the configuration has no witness: remove witness from --block", nothing)
	}
}

// etcdHosts returns the hosts of the witness's endpoints.
func (d *drill) etcdHosts() (hosts []string) {
	for _, endpoint := range d.cfg.Witness.Endpoints {
		if u, err := url.Parse(endpoint); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// warnOfOpenPaths warns of each network on which the nodes still reach each other. The configuration has only one address of a node.
func (d *drill) warnOfOpenPaths() {
	const remedy = "add the other node's address on that network as a --peer"
	if d.cfg == nil || d.cutsOnlyWitnesses() || !d.blocks(split.VRRP, split.Mesh, split.IP, split.ARP) {
		return
	}
	for _, in := range d.cfg.Instances {
		isUnicast := len(in.UnicastPeers) > 0
		switch {
		case isUnicast && !slices.ContainsFunc(in.UnicastPeers, d.cuts):
			d.warn("the path to the unicast_peer %[1]s stays open: add --peer %[1]s", in.UnicastPeers[0])
		case !isUnicast && !slices.Contains(d.cut.Links, in.Interface):
			d.warn("the path through %s stays open, because no --peer is on that link: %s", in.Interface, remedy)
		case in.AuthAH && d.blocks(split.VRRP) && !d.blocks(split.IP):
			d.warn("--block vrrp does not drop adverts with auth_type AH: use --block ip")
		}
	}
	if d.cfg.Cluster == nil || !d.blocks(split.Mesh, split.IP) {
		return
	}
	if d.nodesCut() == 0 {
		d.warn("the mesh between the nodes stays open, because no --peer is a node of the cluster block: add a --peer with the " +
			"name of a node")
	}
	for _, network := range d.cluster.Networks {
		if !network.Off && !slices.ContainsFunc(d.cut.Peers, network.Prefix.Contains) {
			d.warn("the path through mesh_network %s stays open: %s", network.Prefix, remedy)
		}
	}
}
