package adverts

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/config"
)

func TestWhichNetworksTheMeshUses(t *testing.T) {
	var host []hostAddress
	for line := range strings.SplitSeq("mgmt 10.9.0.1,mgmt 10.9.0.7,eth0 192.0.2.100,eth0 192.0.2.1,eth0 192.0.2.2,vips 10.2.0.100,sync 10.8.0.1,"+
		"docker0 172.17.0.1,eth0 2001:db8::1", ",") {
		iface, addr, _ := strings.Cut(line, " ")
		host = append(host, hostAddress{Interface: iface, Own: netip.PrefixFrom(netip.MustParseAddr(addr), 24)})
	}
	for lines, want := range map[string]string{
		"":                        "192.0.2.1",
		"10.8.0.0/24":             "10.8.0.1 192.0.2.1",
		"10.0.0.0/8":              "10.8.0.1 192.0.2.1", // neither the VIP, nor a second address beside the configured one
		"2001:db8::/32":           "2001:db8::1",
		"-192.0.2.0/24":           "",
		"-0.0.0.0/0 10.8.0.0/24":  "10.8.0.1",
		"10.0.0.0/8 -10.8.0.0/24": "192.0.2.1",
	} {
		p := plan{
			self: netip.MustParseAddr("10.9.0.1"), vrrp: map[string]bool{"mgmt": true, "eth0": true, "vips": true},
			virtual: map[netip.Addr]bool{netip.MustParseAddr("192.0.2.100"): true, netip.MustParseAddr("10.2.0.100"): true},
		}
		for line := range strings.FieldsSeq(lines) {
			prefix, off := strings.CutPrefix(line, "-")
			p.cluster.Networks = append(p.cluster.Networks, config.MeshNetwork{Prefix: netip.MustParsePrefix(prefix), Off: off})
		}
		n := p.choose(host)
		var got []string
		for _, a := range n.Added {
			got = append(got, a.Own.Addr().String())
		}
		if strings.Join(got, " ") != want || n.Configured != "mgmt" {
			t.Errorf("%q: %v beside %s, want %s", lines, got, n.Configured, want)
		}
	}
}
