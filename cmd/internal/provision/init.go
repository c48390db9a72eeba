package provision

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/cmd/internal/argument"
	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/internal/disk/durable"
)

// This file implements `solovip init` for a cluster with a witness. It either makes this host a witness, or adds a cluster to a host that
// already is one.

// InitOptions describes a new cluster.
type InitOptions struct {
	Cluster string
	Nodes   []config.Member // at least one
	Quorum  bool            // use mode quorum instead of mode lease
	Fast    bool            // use `timing fast`, which needs mode lease
	// Name and Address are those of this host. They default to its host name, and to the source address of its route to the first node.
	Name, Address string
	MeshPort      uint16 // 0 means usualMeshPort
	Preset        preset.Preset
}

const (
	usualMeshPort = 7946
	etcdPort      = 2379
)

func (opt InitOptions) meshPort() uint16 { return cmp.Or(opt.MeshPort, usualMeshPort) }

// blocks returns the configuration of a witness's first cluster.
func (opt InitOptions) blocks(witness config.Member) string {
	text := upgrade.Cluster(upgrade.Options{
		Cluster: opt.Cluster, Nodes: opt.Nodes, MeshPort: opt.MeshPort, Quorum: opt.Quorum, Witness: &witness,
	})
	if opt.Fast {
		return strings.Replace(text, "\nwitness {\n", "\nwitness {\n    timing fast\n", 1)
	}
	return text
}

// Init creates a cluster with this host as its witness, and prints a token with which the nodes join. If this host is already a witness,
// Init adds the cluster to its other clusters.
func (h Host) Init(ctx context.Context, opt InitOptions) error {
	if err := checkClock(time.Now()); err != nil {
		return err
	}
	if port := opt.meshPort(); !opt.Quorum && port == etcdPort {
		return UsageError{fmt.Errorf("--mesh-port cannot be %d, because the witness needs that port: choose a different one", port)}
	}
	var err error
	opt.Preset, err = opt.completePreset(ctx)
	if err != nil {
		return err
	}
	_, configured, err := h.readConf()
	if err == nil && configured {
		err = h.addCluster(ctx, opt)
	} else if err == nil {
		err = h.createWitness(ctx, opt)
	}
	if err != nil {
		return err
	}
	return h.Invite(ctx, opt.Cluster)
}

// createWitness makes this host the witness of its first cluster.
func (h Host) createWitness(ctx context.Context, opt InitOptions) error {
	self, err := localWitness(opt.Name, opt.Address, opt.Nodes)
	if err != nil {
		return UsageError{err}
	}
	blocks := opt.blocks(self)
	conf := config.Keep([]byte("# This file lists the members of the cluster. Each node has these blocks in its " +
		"cluster.conf.\n\n" + blocks))
	if err := h.checkServed(drafts{h.conf(): conf}, opt.Cluster); err != nil {
		return UsageError{err}
	}
	a, err := enrol.NewAuthority(h.enrolment(), opt.Cluster, time.Now())
	if errors.Is(err, fs.ErrExist) {
		a, err = enrol.OpenAuthority(h.enrolment()) // an earlier attempt was interrupted
	}
	if err != nil {
		return err
	}
	cert, key, err := a.Issue(self.Name, self.Addr, time.Now())
	if err != nil {
		return err
	}
	if err := writeSecrets(map[string][]byte{h.ca(): a.Certificate(), h.cert(): cert, h.key(): key}); err != nil {
		return err
	}
	if err := ensureMeshKey(h.meshKey()); err != nil {
		return err
	}
	if err := h.storePreset(opt.Cluster, opt.Preset); err != nil {
		return err
	}
	// solovip.conf is written last, because its presence shows that the other files are complete.
	if err := durable.WriteFile(h.conf(), conf, 0o644); err != nil {
		return err
	}
	if hasSystemd() { // the services may still be running with the keys of a previous cluster
		if err := systemctl(ctx, "try-restart", "solovip-witness.service", "solovip-enrolment.service"); err != nil {
			return err
		}
	}
	h.progress("%s is the witness of the cluster %s. Its configuration is %s.\n"+
		"Back up all of %s to a safe place, because %s contains the only copy of the CA's key.",
		self.Name, opt.Cluster, h.conf(), h.Dir, h.enrolment())
	h.warnOfLease(self.Addr)
	h.printTraffic(ctx, self, opt.meshPort(), !opt.Quorum)
	if !opt.Quorum {
		h.adviseQuorum(stateDevice())
	}
	return nil
}

// localWitness returns the name and address under which this host is the witness of the nodes, with the defaults filled in.
func localWitness(name, address string, nodes []config.Member) (self config.Member, err error) {
	if self.Name = name; name == "" {
		if self.Name, err = Hostname(); err != nil {
			return self, err
		}
	}
	if address != "" {
		self.Addr, err = argument.Address(address)
		if err == nil && !isLocal(self.Addr) {
			err = fmt.Errorf("this host does not have the address %v: specify one of its own addresses that the nodes can reach", self.Addr)
		}
	} else {
		self.Addr, err = sourceAddress(nodes[0].Addr)
	}
	for _, n := range nodes {
		if err == nil && (n.Addr == self.Addr || n.Name == self.Name) {
			err = fmt.Errorf("%s is this host, but the witness cannot also be a node: run `solovip init` on a third host, or add "+
				"--no-witness", n.Name)
		}
	}
	return self, err
}

// sourceAddress returns the address from which this host reaches another one. It sends nothing.
func sourceAddress(to netip.Addr) (netip.Addr, error) {
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, enrol.Port)))
	if err != nil {
		return netip.Addr{}, fmt.Errorf("this host has no route to %v: %w", to, err)
	}
	defer c.Close()
	at, err := netip.ParseAddrPort(c.LocalAddr().String())
	return at.Addr().Unmap(), err
}

// addCluster adds a cluster to an existing witness, and leaves its other clusters as they are.
func (h Host) addCluster(ctx context.Context, opt InitOptions) error {
	site, err := h.witnessSite()
	if err != nil {
		return fmt.Errorf("%s already has a configuration that `solovip init` did not write: to add a cluster by hand, see \"One "+
			"witness for many clusters\" in deploy/README.md: %w", h.conf(), err)
	}
	self := site.Clusters[0].Witnesses[0]
	if cmp.Or(opt.Name, self.Name) != self.Name || cmp.Or(opt.Address, self.Addr.String()) != self.Addr.String() {
		return UsageError{fmt.Errorf("this host is the witness %s at %v for its other clusters, and must use the same name and "+
			"address for all: omit --name and --address", self.Name, self.Addr)}
	}
	// Update the blocks first, because a node that was removed from a cluster may have freed an address.
	if site, err = h.syncMembers(ctx, site); err != nil {
		return err
	}
	if h.correctsPreset(site, opt) {
		return h.correctPreset(ctx, clusterNamed(site, opt.Cluster), opt.Preset)
	}
	files, err := h.withCluster(site, opt)
	if err != nil {
		return err
	}
	conf, key := h.clusterFiles(opt.Cluster)
	if err := ensureMeshKey(key); err != nil {
		return err
	}
	if err := h.storePreset(opt.Cluster, opt.Preset); err != nil {
		return err
	}
	if err := files.write(conf, h.conf()); err != nil {
		return err
	}
	h.progress("%s is the witness of the cluster %s, too. That cluster's members are listed in %s. Back up %s again.",
		self.Name, opt.Cluster, conf, h.Dir)
	h.printTraffic(ctx, self, opt.meshPort(), site.Witness != nil)
	if site.Witness != nil && site.Witness.Timing.Name == "fast" {
		h.progress("The cluster inherits `timing fast` from this host's witness block, so a one-second stall of the holder moves its VIPs.")
	}
	return h.reloadWitness(ctx)
}

// clusterFiles returns the paths of the cluster block and the mesh key for each of a witness's clusters except the first.
func (d Dir) clusterFiles(cluster string) (conf, key string) {
	return filepath.Join(d.clusters(), cluster+".conf"), filepath.Join(d.clusters(), cluster+".key")
}

// withCluster returns drafts of the files that have to change to add a cluster to this witness.
func (d Dir) withCluster(site *config.Site, opt InitOptions) (drafts, error) {
	conf, key := d.clusterFiles(opt.Cluster)
	_, err := os.Stat(conf)
	switch {
	case filepath.Dir(conf) != d.clusters():
		return nil, fmt.Errorf("%q is not a valid cluster name: use letters, digits, - and _", opt.Cluster)
	case slices.ContainsFunc(site.Clusters, func(other *config.Cluster) bool { return other.Name == opt.Cluster }):
		return nil, fmt.Errorf("this host is already the witness of the cluster %s.\n"+
			"  For a new join token, run `solovip invite`.\n"+
			"  To add a node, run `solovip invite NAME=ADDRESS`.\n"+
			"  To add another cluster, run `solovip init --cluster NAME ...`.\n"+
			"  To correct a name or an address before any node has joined, remove %s and run this again.\n"+
			"  To correct a name or an address after a node has joined, run `solovip member replace OLD NAME ADDRESS` on that "+
			"node, and then `solovip invite` here",
			opt.Cluster, d.conf())
	case err == nil:
		return nil, fmt.Errorf("%s already exists, but the witness is not serving the cluster in that file: "+
			"`solovip config check` says why", conf)
	case opt.Quorum && site.Witness != nil:
		return nil, errors.New("all clusters of a witness must use the same mode, and this witness uses mode lease: leave out --quorum")
	case opt.Fast && site.Witness == nil:
		return nil, errors.New("all clusters of a witness must use the same mode, and this witness uses mode quorum: leave out " +
			"--fast, which works only in mode lease")
	case opt.Fast && site.Witness.Timing.Name != "fast":
		return nil, errors.New("--fast cannot be set here for only one cluster, because all clusters of a witness share one " +
			"witness block on this host: leave out --fast, and add `timing fast` to the witness block on each new node after it " +
			"has joined")
	}
	if err := checkAddressesFree(site, opt.Nodes...); err != nil {
		return nil, err
	}
	// Quorum is set whatever the mode is, so that no witness block is generated. In mode lease, this host's configuration already has that
	// block, and all its clusters share it.
	block := upgrade.Cluster(upgrade.Options{Cluster: opt.Cluster, Nodes: opt.Nodes, MeshPort: opt.MeshPort, Quorum: true, Witness: &site.Clusters[0].Witnesses[0]})
	files := drafts{conf: config.Keep([]byte(strings.ReplaceAll(block, "/etc/solovip/mesh.key", key)))}
	if d.checkServed(files, opt.Cluster) == nil {
		return files, nil // solovip.conf already includes the directory of the new file
	}
	main, err := os.ReadFile(d.conf())
	if err != nil {
		return nil, err
	}
	files[d.conf()] = fmt.Appendf(bytes.TrimRight(main, "\n"), "\n\n# Further clusters of this witness.\ninclude %s/*.conf\n", d.clusters())
	return files, d.checkServed(files, opt.Cluster)
}

// checkServed returns an error unless a witness with these files would serve the cluster.
func (d Dir) checkServed(files drafts, cluster string) error {
	site, report := d.site(files)
	if site.Sound && clusterNamed(site, cluster) != nil {
		return nil
	}
	var text strings.Builder
	_ = report.Render(&text) // writing to a strings.Builder cannot fail
	return fmt.Errorf("the witness would not serve the cluster %s, so nothing was changed:\n%s", cluster, text.String())
}

// checkAddressesFree returns an error if a member of any cluster already has the address of a new node. Addresses have to be unique,
// because the enrolment service identifies a joining host by its address.
func checkAddressesFree(site *config.Site, nodes ...config.Member) error {
	for _, m := range nodes {
		for _, c := range site.Clusters {
			all := slices.Concat(c.Nodes, c.Witnesses)
			if i := slices.IndexFunc(all, func(o config.Member) bool { return o.Addr == m.Addr }); i >= 0 {
				return fmt.Errorf("%v is already the address of %s in the cluster %s: to get a join token for that member, "+
					"run `solovip invite` without arguments", m.Addr, all[i].Name, c.Name)
			}
		}
	}
	return nil
}
