package upgrade

import (
	"slices"
	"strings"

	"github.com/solovip/solovip/config"
)

// pairStacks makes a sync group of the instances for IPv4 and IPv6 whose scripts start the same service. A guard protects
// one claim, and both families have to be where the service runs.
//
// Instances of one family stay apart: they may be meant for different nodes. Priorities play no part, because each host
// writes its own file when it joins, and all have to arrive at the same claims.
func (w *writer) pairStacks() {
	for _, s := range w.services() {
		var members []string
		var four, six, grouped bool
		for _, in := range w.cfg.Instances {
			if slices.ContainsFunc(s.claims, func(claim string) bool { return w.claimOf(claim) == w.claimOf(in.Name) }) {
				members, four, six = append(members, in.Name), four || !isIPv6(in), six || isIPv6(in)
				grouped = grouped || groupOf(w.cfg.SyncGroups, in.Name) != ""
			}
		}
		needsGroup := four && six && !grouped
		if !needsGroup || w.whyNoGuard(s) != "" {
			continue
		}
		slices.Sort(members)
		w.groups = slices.DeleteFunc(w.groups, func(g config.SyncGroup) bool { return slices.Contains(members, g.Instances[0]) })
		var taken []string
		for _, in := range w.cfg.Instances {
			taken = append(taken, in.Name)
		}
		for _, g := range slices.Concat(w.cfg.SyncGroups, w.groups) {
			taken = append(taken, g.Name)
		}
		w.groups = append(w.groups, config.SyncGroup{Name: freeName(members[0]+"-dual", taken), Instances: members})
	}
}

// isIPv6 reports whether an instance is one for IPv6.
func isIPv6(in config.Instance) bool {
	if len(in.Addresses) > 0 {
		return in.Addresses[0].Prefix.Addr().Is6()
	}
	return len(in.UnicastPeers) > 0 && in.UnicastPeers[0].Is6()
}

// writeGroups writes the sync groups that pairStacks has made.
func (w *writer) writeGroups() {
	for _, g := range w.groups {
		w.line("")
		w.line("# The scripts of %s start the same service, for IPv4 and IPv6. This group makes the instances fail over",
			strings.Join(g.Instances, " and "))
		w.line("# together, so that all their VIPs are on the node that runs the service. A fault in one instance moves all of them.")
		w.line("vrrp_sync_group %s {", g.Name)
		w.line("    group {")
		for _, in := range g.Instances {
			w.line("        %s", quoted(in))
		}
		w.line("    }")
		w.line("    sync_group_tracking_weight    # keeps the weights of the instances' checks in effect")
		w.line("}")
	}
}

// groupOf returns the name of the group that has an instance; empty: none has.
func groupOf(groups []config.SyncGroup, instance string) string {
	for _, g := range groups {
		if slices.Contains(g.Instances, instance) {
			return g.Name
		}
	}
	return ""
}
