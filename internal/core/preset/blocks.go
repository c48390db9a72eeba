package preset

import (
	"fmt"
	"strings"
)

// Blocks returns the configuration of a valid preset. All nodes get the same priority, so no VIP fails back.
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
			fmt.Fprintf(&text, "    # %s has no multicast. When you add a node, list it here on all the others.\n", in.Interface)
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

// Guard returns the block with the check; empty: there is none. protects names its resource group; empty: it protects all.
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
	if scheme != "tcp" && vipCheck != WithoutVIPCheck { // some servers lock out a host that only connects
		text += " try_vip"
	}
	return text + "\n}\n"
}
