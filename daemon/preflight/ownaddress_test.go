package preflight

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/cable"
)

// The host has 10.9.0.1/24 on veth0, and each row adds to that.
func TestCheckWarnsOfAVIPThatTheHostNeeds(t *testing.T) {
	const (
		second  = "ip link add two type veth peer name end; ip link set two up; ip link set end up; ip address add 10.8.0.1/24 dev two; "
		gateway = "ip route add default via 10.8.0.254"
		onTwo   = "10.8.0.1/24 dev two"
	)
	for name, row := range map[string]struct{ host, vip, more, want string }{
		"a free address":                 {"", "10.9.0.100/24", "", ""},
		"a holder":                       {"ip address add 10.9.0.100/24 dev veth0", "10.9.0.100/24", "", ""},
		"the only address":               {"", "10.9.0.1/24", "", "no address of its own"},
		"the same with another length":   {"", "10.9.0.1", "", "no address of its own"},
		"an address owner":               {"", "10.9.0.1/24", "priority 255", ""},
		"the only one of the interface":  {second, "10.9.0.1/24", "", "veth0 has no IPv4 address"},
		"a network only for the VIP":     {second, onTwo, "", ""},
		"the way to the gateway":         {second + gateway, onTwo, "", "its gateway 10.8.0.254"},
		"a gateway that moves with VIPs": {second + gateway, onTwo, "virtual_routes {\ndefault via 10.8.0.254\n}", ""},
	} {
		t.Run(name, func(t *testing.T) {
			cable.Pair(t)
			cable.Run(t, "sh", "-ec", row.host)
			vips := "\nvirtual_ipaddress {\n" + row.vip + "\n}\n"
			site := siteOf(t, "vrrp_instance V {\ninterface veth0\nvirtual_router_id 5\n"+row.more+vips+"}\n")
			var got string
			for _, f := range Check(site, "") {
				if strings.Contains(f.Text, "is a VIP") {
					got += f.String()
				}
			}
			if (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
				t.Errorf("got %q, want %q", got, row.want)
			}
		})
	}
}
