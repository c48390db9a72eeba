package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/status"
)

// The preset is the VIPs and the health check that were given to `solovip init`. This file stores it on the host that issues the join
// tokens, and offers it to the hosts that join.

func (d Dir) presetFile(cluster string) string {
	return filepath.Join(string(d), "init-"+cluster+".json")
}

// storePreset replaces the stored preset of a cluster. If p is not set, it removes the stored one.
func (d Dir) storePreset(cluster string, p preset.Preset) error {
	if !p.IsSet() {
		return os.RemoveAll(d.presetFile(cluster))
	}
	return durable.WriteJSON(d.presetFile(cluster), p, 0o600)
}

func (d Dir) loadPreset(cluster string) (p preset.Preset, err error) {
	text, err := os.ReadFile(d.presetFile(cluster))
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil {
		err = format.Decode(text, &p)
	}
	if err != nil {
		return p, fmt.Errorf("%s cannot be read: remove it, and copy solovip.conf to the new node from an existing node: %w",
			d.presetFile(cluster), err)
	}
	return p, nil
}

// shownCheck returns the URL of a preset's check, in the form in which the status shows it. It returns an error if a node could not load
// the preset.
func shownCheck(p preset.Preset) (string, error) {
	endpoint, err := checkedEndpoint(p)
	return endpoint.Shown, err
}

// checkedEndpoint returns the endpoint to which a preset's check connects, or the zero value if there is no check. It finds that out by
// loading a sample configuration with the check, so it returns an error if a node could not load the preset.
func checkedEndpoint(p preset.Preset) (none healthcheck.Endpoint, err error) {
	if err := p.Validate(); err != nil || p.Check == "" {
		return none, err
	}
	const file = "/check.conf"
	sample := preset.Preset{RouterID: 1, Check: p.Check}
	anywhere := preset.Instance{Interface: "eth0", VIPs: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24")}}
	blocks := sample.Blocks([]preset.Instance{anywhere}, preset.WithVIPCheck)
	cfg, report := config.Load(file, config.Options{FS: drafts{file: []byte(blocks)}})
	if report.HasErrors() {
		first := report.Errors()[0]
		return none, fmt.Errorf("--check: %s: %s", first.Text, first.Remedy)
	}
	for _, check := range cfg.HealthChecks["VI_1"] {
		if !check.TriesVIP() {
			return check.Endpoint, nil
		}
	}
	return none, nil
}

// shownChecks returns the URLs of the health checks in guard blocks that only check a service, and do not start it. The URLs have the form
// in which the status shows them.
func shownChecks(cfg *config.Config) (all []string) {
	for _, checks := range cfg.HealthChecks {
		for _, check := range checks {
			if !check.TriesVIP() {
				all = append(all, check.Endpoint.Shown)
			}
		}
	}
	return all
}

// completePreset validates the preset, and picks a free router ID if none was given. This host may not be on the VIPs' network, so it may
// be unable to see that a VIP or a router ID is in use.
func (opt InitOptions) completePreset(ctx context.Context) (preset.Preset, error) {
	p := opt.Preset
	if !p.IsSet() {
		return p, nil
	}
	if _, err := shownCheck(p); err != nil {
		return p, UsageError{err}
	}
	isNode := slices.ContainsFunc(opt.Nodes, func(n config.Member) bool { return isLocal(n.Addr) })
	for _, vip := range p.Addrs() {
		ofNode := slices.ContainsFunc(opt.Nodes, func(n config.Member) bool { return n.Addr == vip })
		ofWitness := isLocal(vip) && !isNode
		if ofNode || ofWitness {
			return p, UsageError{fmt.Errorf("--vip %v is the address of a member: choose a free address", vip)}
		}
	}
	// Errors are ignored here, because each node repeats these checks when it joins.
	instances, _ := p.Place(localNetworks(), netip.Addr{})
	seen, _ := surveyLinks(ctx, instances, opt.Nodes)
	if p.RouterID == 0 {
		p.RouterID = p.PickRouterID(seen.routerIDs())
	}
	if p.RouterID == 0 {
		return p, errors.New("nothing was changed: all 255 router IDs are in use: choose a VIP on a different network")
	}
	if err := seen.checkStrangers(p); err != nil {
		return p, fmt.Errorf("nothing was changed: %w", err)
	}
	return p, nil
}

// witnessOffer returns the preset of one of the witness's clusters. If a node of that cluster is running, the offer also says whether that
// node's configuration still matches the preset. state is nil if the witness does not answer.
func (h Host) witnessOffer(ctx context.Context, c *config.Cluster, state *control.WitnessCluster) (preset.Offer, error) {
	p, err := h.loadPreset(c.Name)
	offer := preset.Offer{Preset: p, Peer: runningNode(c, state)}
	if err != nil || !p.IsSet() || offer.Peer == "" {
		return offer, err
	}
	offer.Change = preset.OtherVIPs
	if len(state.Claims) != 1 {
		return offer, nil
	}
	var told status.Snapshot
	client, err := control.DialWitness(h.RunDir)
	if err == nil {
		told, err = client.Explain(ctx, *state, state.Claims[0].Name)
	}
	offer.Change = preset.Untold
	if err == nil {
		offer = offerBeside(p, told)
	}
	return offer, nil
}

// runningNode returns the name of a node that the witness can reach, or "" if there is none.
func runningNode(c *config.Cluster, state *control.WitnessCluster) string {
	if state == nil {
		return ""
	}
	for _, m := range state.Members {
		isWitness := slices.ContainsFunc(c.Witnesses, func(w config.Member) bool { return w.Name == m.Name })
		if m.Alive && !isWitness {
			return m.Name
		}
	}
	return ""
}

// offerBeside returns the offer for a preset, and records in it how the status of a running node differs from the preset.
func offerBeside(p preset.Preset, node status.Snapshot) preset.Offer {
	var vips []netip.Addr
	var checks []string
	var instances []status.Instance
	vipCheck := preset.WithoutVIPCheck
	for _, c := range node.Claims {
		vips = append(vips, c.VIPs...)
		instances = append(instances, c.Instances...)
		for _, check := range c.Checks {
			if check.VIP {
				vipCheck = preset.WithVIPCheck
			} else {
				checks = append(checks, check.Target)
			}
		}
	}
	var wanted []string
	if shown, _ := shownCheck(p); shown != "" { // an invalid URL is reported by the host that joins
		wanted = []string{shown}
	}
	sorted := func(all []netip.Addr) []netip.Addr { return slices.SortedFunc(slices.Values(all), netip.Addr.Compare) }
	offer := preset.Offer{Preset: p, Peer: node.Node, VIPCheck: vipCheck}
	switch {
	case len(node.Claims) != 1, !slices.Equal(sorted(vips), sorted(p.Addrs())):
		offer.Change = preset.OtherVIPs
	case !slices.Equal(checks, wanted):
		offer.Change = preset.OtherCheck
	case slices.ContainsFunc(instances, func(in status.Instance) bool { return in.VRID != p.RouterID }):
		offer.Change = preset.OtherRouterID
	}
	return offer
}

// correctsPreset reports whether the operator is running init again only to correct the preset: the witness already has this cluster, and
// all other options are the same.
func (d Dir) correctsPreset(site *config.Site, opt InitOptions) bool {
	c := clusterNamed(site, opt.Cluster)
	if c == nil {
		return false
	}
	_, err := os.Stat(d.presetFile(c.Name))
	hasPreset := err == nil || opt.Preset.IsSet()
	isFast := site.Witness != nil && site.Witness.Timing.Name == "fast"
	otherMode := (opt.Quorum && site.Witness != nil) || (opt.Fast && !isFast)
	return hasPreset && !otherMode && c.MeshPort == opt.meshPort() && slices.EqualFunc(c.Nodes, opt.Nodes, sameMember)
}

// correctPreset replaces the preset of a cluster, unless one of its nodes is already running.
func (h Host) correctPreset(ctx context.Context, c *config.Cluster, p preset.Preset) error {
	// If the witness does not answer, going on is safe, because the next join still compares the preset with the running nodes.
	now, _ := h.witnessStatus(ctx)
	if node := runningNode(c, clusterStatus(now, c)); node != "" {
		return fmt.Errorf("nothing was changed: %s has already joined the cluster %s.\n"+
			"  To change a VIP or a check, edit %s on each node, and run `solovip reload --all`.\n"+
			"  For a new join token, run `solovip invite`", node, c.Name, h.conf())
	}
	if p.IsSet() {
		h.progress("When the nodes of %s join, they will now get the VIPs %v with the router ID %d.", c.Name, p.Addrs(), p.RouterID)
	} else {
		h.progress("The nodes of %s will get no VIP and no check when they join: each needs its own keepalived.conf.", c.Name)
	}
	return h.storePreset(c.Name, p)
}
