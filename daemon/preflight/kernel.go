package preflight

import (
	"cmp"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/vmac"
)

// checkKernel finds the features that the configuration needs, but that this host's kernel lacks.
func checkKernel(s *settings.Settings) []config.Finding {
	var name unix.Utsname
	_ = unix.Uname(&name) // it fails only for a bad pointer
	found := checkRelease(s.Config, unix.ByteSliceToString(name.Release[:]))
	if s.Gated() {
		if err := gate.Missing(); err != nil {
			found = append(found, checked(s.Config.Cluster.Pos, hostnet.GateError(s.Node.Mode, err), ""))
		}
	}
	return slices.Concat(found, checkRules(s.Config), checkControlGroups(s.Config), checkFlows(s.Config.Virtual, hostExpiresFlows()))
}

// checkRelease warns if the kernel is too old to be supported, or would silently ignore a tunnel type. checkRelease goes by the version
// number, because there is no way to test for either.
func checkRelease(cfg *config.Config, release string) []config.Finding {
	var major, minor int
	if _, err := fmt.Sscanf(release, "%d.%d", &major, &minor); err != nil {
		return nil
	}
	before := func(a, b int) bool { return cmp.Or(cmp.Compare(major, a), cmp.Compare(minor, b)) < 0 }
	var found []config.Finding
	if before(4, 18) {
		found = append(found, config.Finding{
			Severity: config.Warning, Text: "this host has Linux " + release + ": solovip supports 4.18 and newer, and may fail here",
			Remedy: "use a newer kernel",
		})
	}
	for _, v := range cfg.Virtual.Servers {
		if before(5, 3) && slices.ContainsFunc(v.RealServers, func(r virtual.RealServer) bool { return r.Forwarding.Tunnel != virtual.IPIP }) {
			found = append(found, doubted(v.Pos, fmt.Errorf("this host has Linux %s: before Linux 5.3, "+
				"IPVS may use ipip instead of gue or gre", release),
				"check with ipvsadm -Ln --tun-info whether this kernel supports gue and gre; if not, "+
					"use type ipip or a newer kernel"))
		}
	}
	return found
}

// checkRules warns if the kernel refuses the nftables rules for no_accept or for virtual MACs. A node runs without them.
func checkRules(cfg *config.Config) []config.Finding {
	var found []config.Finding
	if i := slices.IndexFunc(cfg.Instances, func(in config.Instance) bool { return in.NoAccept }); i >= 0 {
		firewall := cfg.Global.Firewall
		if err := gate.MissingRouted(gate.RoutedConfig{Priority: firewall.Priority, Counters: firewall.Counters}); err != nil {
			found = append(found, doubted(cfg.Instances[i].Pos, fmt.Errorf("no_accept cannot be enforced, "+
				"so this host will accept packets that are addressed to the VIPs: %w",
				err), hostnet.AnotherKernel))
		}
	}
	hasMAC := func(in config.Instance) bool {
		return slices.ContainsFunc(in.Links, func(l holding.Link) bool { return l.MAC != "" })
	}
	if i := slices.IndexFunc(cfg.Instances, hasMAC); i >= 0 {
		if err := vmac.Missing(); err != nil {
			found = append(found, doubted(cfg.Instances[i].Pos, fmt.Errorf("switches may briefly send traffic for the virtual MAC to a "+
				"backup: %w",
				err), hostnet.AnotherKernel))
		}
	}
	return found
}

// checkControlGroups warns of each guard with commands if this host cannot give it a control group.
func checkControlGroups(cfg *config.Config) []config.Finding {
	var found []config.Finding
	for _, g := range cfg.Guards {
		if g.Systemd != "" {
			continue
		}
		if err := guard.CheckControlGroups(); err != nil {
			found = append(found, doubted(g.Pos, fmt.Errorf("guard %s gets no cgroup, so a process that detaches itself may keep "+
				"running after the service is stopped: %w", g.Name, err), guard.ControlGroupRemedy))
		}
	}
	return found
}
