package preset

import (
	"fmt"
	"strings"
)

// This file writes the configuration text for a preset: the VIPs and the health check that an operator gave to `solovip init`. Each node
// that joins the cluster gets these blocks in its configuration file.

// Blocks returns the configuration blocks for a preset, which must have passed Validate. instances is the result of Place. Several
// instances are put into one sync group, so that their VIPs move together. All nodes get the same priority, so that a VIP does not move
// back, and interrupt clients again, when a failed node returns.
func (p Preset) Blocks(instances []Instance, vipCheck VIPCheck) string {
	var text, names strings.Builder
	for i, in := range instances {
		fmt.Fprintf(&names, "        VI_%d\n", i+1)
		fmt.Fprintf(&text, "\nvrrp_instance VI_%d {\n", i+1)
		fmt.Fprintf(&text, "    interface %s\n", in.Interface)
		fmt.Fprintf(&text, "    virtual_router_id %d\n", p.RouterID)
		text.WriteString("    priority 100\n")
		text.WriteString("    reset_connections\n")
		if len(in.Peers) > 0 {
			fmt.Fprintf(&text, "    # %s has no multicast. "+
				"When you add a node, add its address to this list on all other nodes.\n", in.Interface)
			text.WriteString("    unicast_peer {\n")
			for _, peer := range in.Peers {
				fmt.Fprintf(&text, "        %v\n", peer)
			}
			text.WriteString("    }\n")
		}
		text.WriteString("    virtual_ipaddress {\n")
		for _, vip := range in.VIPs {
			fmt.Fprintf(&text, "        %v\n", vip)
		}
		text.WriteString("    }\n}\n")
	}
	if len(instances) > 1 {
		fmt.Fprintf(&text, "\nvrrp_sync_group VG_1 {\n    group {\n%s    }\n}\n", &names)
	}
	return text.String() + p.Guard("", vipCheck)
}

// Guard returns the guard block, which is where a configuration has its health checks, with the preset's check. It returns "" if there is
// no check. protects names the group of VIPs that the check applies to. If it is empty, the check applies to all groups.
func (p Preset) Guard(protects string, vipCheck VIPCheck) string {
	if p.Check == "" {
		return ""
	}
	scheme, _, _ := strings.Cut(strings.ToLower(p.Check), ":")
	name := "service"
	if scheme == "http" || scheme == "https" {
		name = "web"
	}
	text := "\nguard " + name + " {\n"
	if protects != "" {
		text += "    protects " + protects + "\n"
	}
	text += "    health " + p.Check
	// Try_vip makes the nodes send the check to the VIP, too. A plain TCP check does not get it, because some servers lock out a host that
	// keeps connecting without sending anything.
	if scheme != "tcp" && vipCheck != WithoutVIPCheck {
		text += " try_vip"
	}
	return text + "\n}\n"
}
