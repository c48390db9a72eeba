package provision

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/checks/listeners"
	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/health/healthcheck"
)

// This file turns the preset, which is the VIPs and the check that were given to `solovip init`, into configuration blocks for a host that
// joins.

const presetHead = "# This file is yours to edit. Change it on each node, and then run `solovip reload --all` on one.\n\n" +
	"include cluster.conf\n"

// draftPreset adds the preset's blocks to the draft of solovip.conf. When it is called, j.cfg is the configuration without those blocks.
func (j joiner) draftPreset(ctx context.Context, files drafts) error {
	if _, err := shownCheck(j.got.Offer.Preset); err != nil {
		return j.wrongPreset(err)
	}
	blocks, err := j.presetBlocks(ctx)
	if err != nil || blocks == "" {
		return err
	}
	if err := j.checkServiceListens(ctx); err != nil {
		return err
	}
	text, drafted := files[j.conf()]
	if !drafted {
		if text, _, err = j.readConf(); err != nil {
			return err
		}
	}
	if isNoAddress(text) {
		text = []byte(presetHead)
	}
	files[j.conf()] = fmt.Appendf(bytes.TrimRight(text, "\n"), "\n%s", blocks)
	return nil
}

// presetBlocks returns the configuration blocks for the preset. It returns an error if the preset no longer matches a running node, or if
// some other device on the link uses its VIPs or its router ID.
func (j joiner) presetBlocks(ctx context.Context) (string, error) {
	offer := j.got.Offer
	if len(j.cfg.Instances) > 0 {
		return j.besideOwnInstances()
	}
	if offer.Change != preset.Unchanged {
		return "", j.outdatedPreset(offer.Peer, offer.Change)
	}
	instances, err := offer.Place(localNetworks(), j.self.Addr)
	if err != nil {
		return "", j.wrongPreset(err)
	}
	j.addUnicastPeers(instances)
	// Another node is already running with these values. Checking whether the VIPs are free would only find that node using them.
	if offer.Peer != "" {
		return offer.Blocks(instances, j.vipCheck()), nil
	}
	seen, err := surveyLinks(ctx, instances, j.cfg.Cluster.Nodes)
	if err != nil {
		return "", fmt.Errorf("nothing was changed: this host cannot tell whether the VIPs are free. "+
			"Fix the following error, and run this again: %w", err)
	}
	if node, change := seen.nodeChange(offer.Preset); change != preset.Unchanged {
		return "", j.outdatedPreset(node.String(), change)
	}
	if err := seen.checkStrangers(offer.Preset); err != nil {
		return "", j.wrongPreset(err)
	}
	return offer.Blocks(instances, j.vipCheck()), nil
}

// vipCheck decides whether the generated health line gets try_vip, with which the nodes also check the service at the VIP.
//
// A health page that listens only on loopback, as haproxy's often does, can never answer at the VIP, and the status would say DOWN forever.
// If another node is already running, this node makes the same choice as that one.
func (j joiner) vipCheck() preset.VIPCheck {
	offer := j.got.Offer
	if offer.VIPCheck != preset.UndecidedVIPCheck {
		return offer.VIPCheck
	}
	endpoint, _ := checkedEndpoint(offer.Preset) // draftPreset has validated it
	port := endpoint.Address.Port()
	if endpoint.Protocol == healthcheck.TCP || !listeners.OnlyOnLoopback(transportOf(endpoint), port) {
		return preset.WithVIPCheck
	}
	j.progress("Port %d listens only on loopback, where other nodes cannot reach it, so the check is written without try_vip: "+
		"no node will test the VIP itself.", port)
	return preset.WithoutVIPCheck
}

// addUnicastPeers makes each instance whose interface has no multicast, such as a WireGuard tunnel, send its adverts to the other nodes by
// unicast. That is possible only if the nodes' addresses in the cluster are on that interface.
func (j joiner) addUnicastPeers(instances []preset.Instance) {
	for i, in := range instances {
		link, err := net.InterfaceByName(in.Interface)
		lacksMulticast := err == nil && link.Flags&net.FlagMulticast == 0
		if !lacksMulticast || interfaceOf(j.self.Addr) != in.Interface || in.Is6() != j.self.Addr.Is6() {
			continue
		}
		for _, node := range j.cfg.Cluster.Nodes {
			if node.Name != j.self.Name {
				instances[i].Peers = append(instances[i].Peers, node.Addr)
			}
		}
	}
}

// besideOwnInstances handles the preset on a host that already has its own instances, which it keeps. It returns at most a guard block for
// the preset's check, and that only at the host's first join. It returns an error if the instances contradict the preset.
func (j joiner) besideOwnInstances() (string, error) {
	offer := j.got.Offer
	file := j.cfg.Instances[0].Pos.File
	present, _ := config.Load(j.conf(), config.Options{})
	isOutdated := offer.Change == preset.OtherVIPs || offer.Change == preset.OtherCheck
	if present.Cluster != nil || isOutdated {
		j.progress("This host keeps the VIPs and checks from its own files, and ignores those given to `solovip init`.")
		return "", nil
	}
	if offer.Change == preset.Untold {
		return "", j.outdatedPreset(offer.Peer, offer.Change)
	}
	for _, vip := range offer.Addrs() {
		own := instanceWith(j.cfg, vip)
		if own.Name == "" {
			return "", j.wrongPreset(fmt.Errorf("this host has its own instances in %s, and none of them has the VIP %v: "+
				"add the VIP to that file on each node, move the file away, or omit --vip from `solovip init`", file, vip))
		}
		peerHasPreset := offer.Peer != "" && offer.Change == preset.Unchanged
		if peerHasPreset && own.VRID != offer.RouterID {
			return "", fmt.Errorf("nothing was changed: %s uses the VIP %v with the router ID %d, but %s on this host sets the "+
				"router ID %d. Give both nodes the same instances, or move that file away",
				offer.Peer, vip, offer.RouterID, file, own.VRID)
		}
	}
	j.progress("This host keeps its own instances in %s.", file)
	shown, _ := shownCheck(offer.Preset) // draftPreset has validated it
	if shown == "" || slices.Contains(shownChecks(j.cfg), shown) {
		return "", nil
	}
	if len(j.cfg.Guards)+len(j.cfg.HealthChecks) > 0 {
		j.progress("This host has guards of its own, so --check was not added: see docs/tasks/health.md to add the check yourself.")
		return "", nil
	}
	return offer.Guard(instanceWith(j.cfg, offer.VIPs[0].Addr).Name, j.vipCheck()), nil
}

// instanceWith returns the instance that has the VIP, or the zero value if there is none.
func instanceWith(cfg *config.Config, vip netip.Addr) config.Instance {
	for _, in := range cfg.Instances {
		if slices.ContainsFunc(slices.Concat(in.Addresses, in.Excluded), func(a config.Address) bool { return a.Prefix.Addr() == vip }) {
			return in
		}
	}
	return config.Instance{}
}

// wrongPreset returns the error for a value of the preset that this host cannot use. If `solovip init` was run on a different host and no
// node is running yet, the error also says how to change the value.
func (j joiner) wrongPreset(err error) error {
	if j.founds || j.got.Offer.Peer != "" {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return fmt.Errorf("nothing was changed: %w.\n"+
		"To change a value, run `solovip init` again on the same host as before, and use the new token", err)
}

// outdatedPreset returns the error for a preset that does not match the configuration of a running node.
func (j joiner) outdatedPreset(node string, change preset.Change) error {
	what := "different values"
	switch change {
	case preset.Untold:
		return fmt.Errorf("nothing was changed: %s is running, but has not reported its VIPs. Check `solovip status` on that node, and "+
			"run this again", node)
	case preset.OtherVIPs:
		what = "different VIPs"
	case preset.OtherCheck:
		what = "different checks"
	case preset.OtherRouterID:
		what = "a different router ID"
	case preset.Unchanged:
	}
	return fmt.Errorf("nothing was changed: the values given to `solovip init` do not match the node %s, which has %s. "+
		"Copy %s from that node, along with any keepalived.conf and scripts, and run this again", node, what, j.conf())
}
