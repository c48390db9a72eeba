package preflight

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/solovip/solovip/config"
)

// Unless permanent_vips is on, solovip gives each VIP a short lifetime, and keeps renewing it. Some programs do not work with such
// addresses. This file warns if ntpd or dnsmasq is running on this host, and would be affected.

// CheckPrograms warns of running programs that cannot use the VIPs as they are configured.
func CheckPrograms(cfg *config.Config) []config.Finding {
	var vips []config.Address
	for _, in := range cfg.Instances {
		vips = append(vips, in.Addresses...)
		vips = append(vips, in.Excluded...)
	}
	if len(vips) == 0 {
		return nil
	}
	var found []config.Finding
	pauses := cfg.Permits() && cfg.Fencing.Gate == config.GateOn
	if !pauses && !cfg.Process.Permanent && len(running("ntpd")) > 0 {
		found = append(found, config.Finding{
			Pos: vips[0].Pos, Severity: config.Warning,
			Text: "ntpd is running on this host, and does not answer on the VIPs, because ntpd listens on a new address only " +
				"after 2 s without any address change, whereas solovip renews the lifetime of each VIP every second",
			Remedy: "if clients use the VIP as their time server, " + permanentRemedy(cfg),
		})
	}
	return append(found, checkRouterAdverts(cfg, vips)...)
}

// checkRouterAdverts warns of the first VIP whose prefix dnsmasq is configured to advertise, but would skip.
func checkRouterAdverts(cfg *config.Config, vips []config.Address) []config.Finding {
	skipped := slices.DeleteFunc(slices.Clone(vips), func(a config.Address) bool {
		usable := cfg.Process.Permanent && a.Preferred > 0
		return usable || !advertisable(a.Prefix)
	})
	if len(skipped) == 0 {
		return nil
	}
	var patterns []string
	for _, command := range running("dnsmasq") {
		patterns = append(patterns, constructors(command)...)
	}
	for _, a := range skipped {
		names := func(pattern string) bool {
			matches, _ := filepath.Match(pattern, a.Interface) // a bad pattern names no interface
			return matches
		}
		if !slices.ContainsFunc(patterns, names) {
			continue
		}
		var steps []string
		if !cfg.Process.Permanent {
			steps = append(steps, permanentRemedy(cfg))
		}
		if a.Preferred == 0 {
			steps = append(steps, "add preferred_lft forever after the address")
		}
		return []config.Finding{{
			Pos: a.Pos, Severity: config.Warning,
			Text: "dnsmasq takes its prefixes from the addresses on " + a.Interface +
				", but skips a VIP that has a limited lifetime or is deprecated",
			Remedy: strings.Join(steps, ", and ") + "; or add the prefix to dnsmasq's dhcp-range",
		}}
	}
	return nil
}

// advertisable reports whether a router could advertise the prefix of an address.
func advertisable(p netip.Prefix) bool {
	return p.Addr().Is6() && p.Addr().IsGlobalUnicast() && !p.IsSingleIP()
}

// permanentRemedy returns the steps that would give this configuration permanent VIPs.
func permanentRemedy(cfg *config.Config) string {
	const keyword = "set `permanent_vips on` in the fencing block"
	switch {
	case cfg.Cluster != nil && !cfg.Permits():
		return "add a witness to the cluster, then " + keyword
	case cfg.Fencing.Gate == config.GateLifetime:
		return "remove the line `gate lifetime`, then " + keyword
	}
	return keyword
}

// running returns the command lines of the processes with this name in the caller's network namespace. It leaves out processes that the
// caller may not inspect.
func running(name string) (commands [][]string) {
	here, err := os.Readlink("/proc/thread-self/ns/net")
	if err != nil {
		return nil
	}
	all, _ := procfs.AllProcs() // if the processes cannot be listed, only a warning is lost
	for _, p := range all {
		comm, err := p.Comm()
		if err != nil || comm != name {
			continue
		}
		there, _ := os.Readlink("/proc/" + strconv.Itoa(p.PID) + "/ns/net") // empty for a process of another user
		command, err := p.CmdLine()
		if err == nil && there == here {
			commands = append(commands, command)
		}
	}
	return commands
}
