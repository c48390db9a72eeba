package config

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/health/healthcheck"
)

// A guard with a health line and no service only checks: it starts and stops nothing, and runs on every node. So it is not among
// Config.Guards. This file turns such guards, and each try_vip, into Config.HealthChecks.

// maxTriedVIPs limits the size of reports, which have the result for each VIP.
const maxTriedVIPs = 32

// urlGuard is a guard whose health is a URL, or that only checks.
type urlGuard struct {
	Guard
	*healthLine
	onlyChecks bool
}

// urlGuards collects them until the claims are known.
type urlGuards []urlGuard

// onlyChecks reports whether a guard block has a health line, and no keyword about a service.
func onlyChecks(block *syntax.Node) bool {
	return !mentionsService(block) && slices.ContainsFunc(block.Children, func(n *syntax.Node) bool { return n.Keyword() == "health" })
}

// mentionsService reports whether a guard block has a keyword about a service.
func mentionsService(block *syntax.Node) bool {
	ofChecks := []string{"protects", "replaces", "health", "health_interval", "health_timeout", "health_fall"}
	return slices.ContainsFunc(block.Children, func(n *syntax.Node) bool {
		_, known := find("guard", n.Keyword()) // a mistyped one has its own error
		return known && !slices.Contains(ofChecks, n.Keyword())
	})
}

// has reports whether one of the guards has this name.
// finish sets the HealthChecks.
func (all urlGuards) finish(r *reading.Reader, cfg *Config) {
	if len(all) == 0 || len(cfg.Instances) == 0 {
		return
	}
	cfg.HealthChecks = map[string][]healthcheck.Check{}
	cfg.HealthHosts = map[netip.Addr]syntax.Pos{}
	claims := claimsOf(cfg)
	tried := 0
	for _, g := range all {
		if g.endpoint == (healthcheck.Endpoint{}) {
			continue
		}
		if g.endpoint.Address.IsValid() {
			cfg.HealthHosts[g.endpoint.Address.Addr()] = g.url.Pos
		}
		protected := claims.protectedBy(g.Protects)
		g.checkPlace(r, cfg, protected)
		if g.onlyChecks {
			for claim := range protected {
				cfg.HealthChecks[claim] = append(cfg.HealthChecks[claim], g.check())
			}
		}
		for _, check := range g.triesOfVIPs(r, cfg, protected) {
			tried++
			if tried > maxTriedVIPs {
				r.Fail(*g.tryVIP, "list only the most important VIPs after try_vip",
					"try_vip covers too many VIPs: a backup can test at most %d", maxTriedVIPs)
				return
			}
			check.Balanced = mayBalance(cfg.Virtual, check.Endpoint.Address)
			cfg.HealthChecks[check.Claim] = append(cfg.HealthChecks[check.Claim], check)
		}
	}
}

func (g urlGuard) check() healthcheck.Check {
	return healthcheck.Check{Name: g.Name, Endpoint: g.endpoint, Interval: g.HealthInterval, Timeout: g.HealthTimeout, Fall: g.HealthFall}
}

// checkPlace finds checks that would not do their job with the claims that they protect.
func (g urlGuard) checkPlace(r *reading.Reader, cfg *Config, protected claimInstances) {
	runsWithoutVIP := g.onlyChecks || g.Always || g.HasRoles() || g.Stateful.BeforeAddress
	if addr := g.endpoint.Address.Addr(); runsWithoutVIP && protected.claimOf(addr) != "" {
		const remedy = "use 127.0.0.1 or this node's own address; add try_vip to have a backup test the VIP as well"
		r.Fail(g.url, remedy,
			"%v is a VIP, but this check also runs on the backups, where it would test the holder's service "+
				"instead of the backup's own", addr)
	}
	if g.onlyChecks && cfg.Cluster == nil {
		r.Advise(g.url, "set up a cluster with `solovip init`",
			"without a cluster, a failure of this check only lowers the priority to 1, so with nopreempt the VIP does not move")
	}
}

// triesOfVIPs returns a check for each VIP that a backup has to try.
func (g urlGuard) triesOfVIPs(r *reading.Reader, cfg *Config, protected claimInstances) (checks []healthcheck.Check) {
	if g.tryVIP == nil {
		return nil
	}
	if cfg.Cluster == nil {
		r.Advise(*g.tryVIP, "set up a cluster with `solovip init`",
			"try_vip is ignored, because without a cluster a backup does not know which node holds the VIP")
		return nil
	}
	add := func(claim string, vip netip.Addr) {
		check := g.check()
		check.Claim = claim
		in := protected.instanceOf(claim, vip)
		check.Link = linkOf(in, vip)
		check.NoAccept = in.NoAccept
		check.Endpoint.Address = netip.AddrPortFrom(vip, g.endpoint.Address.Port())
		checks = append(checks, check)
	}
	for _, w := range g.vips {
		claim := protected.claimOf(addressOf(w))
		if claim == "" {
			r.Fail(w,
				"use one of the VIPs that this guard protects; link-local VIPs cannot be tested", "try_vip cannot test %s", quote(w.Text))
			continue
		}
		add(claim, addressOf(w))
	}
	if len(g.vips) > 0 {
		return checks
	}
	for _, claim := range slices.Sorted(maps.Keys(protected)) {
		if vips := protected.vips(claim); len(vips) > 0 {
			add(claim, vips[0])
		}
	}
	mayBeMistyped := r.Report.HasErrors() // the VIP's own error is then the one to read
	if len(checks) == 0 && len(protected) > 0 && !mayBeMistyped {
		r.Fail(*g.tryVIP, "remove try_vip", "try_vip has no VIP to test: the guard protects no VIPs, or only link-local ones")
	}
	return checks
}

// mayBalance reports whether this host's IPVS table may take a request for an address. Nothing in the file says what gets a firewall mark.
func mayBalance(table virtual.Config, to netip.AddrPort) bool {
	takes := func(s virtual.ServiceAddr) bool {
		allPorts := s.Addr == netip.AddrPortFrom(to.Addr(), 0)
		return s.Addr == to || allPorts || s.FWMark != 0
	}
	return slices.ContainsFunc(table.Servers, func(s virtual.Server) bool { return slices.ContainsFunc(s.Services, takes) })
}

// claimInstances has the instances of each claim, in the order of the file.
type claimInstances map[string][]*Instance

func claimsOf(cfg *Config) claimInstances {
	groupOf := map[string]string{}
	for _, g := range cfg.SyncGroups {
		for _, name := range g.Instances {
			groupOf[name] = g.Name
		}
	}
	claims := claimInstances{}
	for i := range cfg.Instances {
		in := &cfg.Instances[i]
		claim := cmp.Or(groupOf[in.Name], in.Name)
		claims[claim] = append(claims[claim], in)
	}
	return claims
}

// protectedBy returns the claim that protects names. An instance stands for its sync group, and no name for all claims.
func (all claimInstances) protectedBy(name string) claimInstances {
	if name == "" {
		return all
	}
	if instances, is := all[name]; is {
		return claimInstances{name: instances}
	}
	for claim, instances := range all {
		if i := slices.IndexFunc(instances, func(in *Instance) bool { return in.Name == name }); i >= 0 {
			namedFirst := slices.Concat(instances[i:], instances[:i]) // its VIP is the one to try
			return claimInstances{claim: namedFirst}
		}
	}
	return nil
}

// vips returns those of a claim, except for link-local ones. Clients of a service do not use those.
func (all claimInstances) vips(claim string) (vips []netip.Addr) {
	for _, in := range all[claim] {
		for _, a := range slices.Concat(in.Addresses, in.Excluded) {
			if !a.Unheld && !a.Prefix.Addr().IsLinkLocalUnicast() {
				vips = append(vips, a.Prefix.Addr())
			}
		}
	}
	return vips
}

// claimOf returns the claim that has a VIP; empty: none has.
func (all claimInstances) claimOf(vip netip.Addr) string {
	for _, claim := range slices.Sorted(maps.Keys(all)) {
		if slices.Contains(all.vips(claim), vip) {
			return claim
		}
	}
	return ""
}

// instanceOf returns the instance that has one of the vips of a claim.
func (all claimInstances) instanceOf(claim string, vip netip.Addr) *Instance {
	i := slices.IndexFunc(all[claim], func(in *Instance) bool {
		return slices.Contains(claimInstances{claim: {in}}.vips(claim), vip)
	})
	return all[claim][i]
}

// linkOf returns the interface of a VIP, or the one below its virtual MAC.
func linkOf(in *Instance, vip netip.Addr) string {
	name := in.Interface
	for _, a := range slices.Concat(in.Addresses, in.Excluded) {
		if a.Prefix.Addr() == vip {
			name = a.Interface
		}
	}
	for _, l := range in.Links {
		if l.Name == name {
			return l.Base
		}
	}
	return name
}
