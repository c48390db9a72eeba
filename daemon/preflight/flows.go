package preflight

import (
	"fmt"
	"os"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
)

// IPVS sends all packets of a UDP flow to the same real server. With some settings it goes on doing so after that server has failed its
// checks, for as long as the client keeps sending. This file warns of those settings.

// hostExpiresFlows reports whether this host has net.ipv4.vs.expire_nodest_conn on.
func hostExpiresFlows() bool {
	text, err := os.ReadFile("/proc/sys/net/ipv4/vs/expire_nodest_conn")
	return err == nil && string(text) != "0\n"
}

// checkFlows warns if a UDP flow would stay with a real server whose checks have failed. It gives one warning for each cause.
func checkFlows(cfg virtual.Config, hostExpires bool) []config.Finding {
	var found []config.Finding
	warn := func(stays func(virtual.RealServer) bool, cause, remedy string) {
		i := slices.IndexFunc(cfg.Servers, func(v virtual.Server) bool {
			return v.Protocol == virtual.UDP && !v.OnePacket &&
				slices.ContainsFunc(v.RealServers, func(r virtual.RealServer) bool { return len(r.Checkers) > 0 && stays(r) })
		})
		if i >= 0 {
			found = append(found, config.Finding{
				Pos: cfg.Servers[i].Pos, Severity: config.Warning, Remedy: remedy,
				Text: fmt.Sprintf("%sa UDP flow to %s stays with a dead real server for as long as its "+
					"client keeps sending packets", cause, cfg.Servers[i].Name),
			})
		}
	}
	if !hostExpires && !cfg.Global.ExpireNoDest {
		warn(func(r virtual.RealServer) bool { return !r.Inhibit }, "",
			"set lvs_expire_nodest_conn in global_defs, or ops in the virtual_server")
	}
	warn(func(r virtual.RealServer) bool { return r.Inhibit }, "with inhibit_on_failure ",
		"remove inhibit_on_failure and set lvs_expire_nodest_conn in global_defs, or set ops in the virtual_server")
	return found
}
