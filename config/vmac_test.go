package config

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
)

// TestVirtualMACs checks virtual MACs and IPVLAN: which interfaces are created, which one sends adverts, and
// where the addresses are, as in keepalived 2.2.7.
func TestVirtualMACs(t *testing.T) {
	const plain = "10.0.0.3"
	for _, tt := range []struct{ global, lines, excluded, want, adverts string }{
		{"", "use_vmac", "", "vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.3", "vrrp.5"},
		{"", "use_vmac\nvmac_xmit_base", "", "vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.3", ""},
		{"", "use_vmac\nunicast_peer {\n10.0.0.9\n}", "", "vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.3", ""},
		{"", "use_vmac mine0 02:00:00:00:01", "", "mine0@eth0 02:00:00:00:01:05: 10.0.0.3", "mine0"},
		{"", "use_vmac eth1", "", "vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.3", "vrrp.5"}, // eth1 is there already
		{"", "use_vmac 02:00:00:00:01:77", "", "vrrp.5@eth0 02:00:00:00:01:77: 10.0.0.3", "vrrp.5"},
		{"", "use_vmac", "10.5.0.3 dev eth1", "vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.3; eth1: 10.5.0.3", "vrrp.5"},
		{"", "use_vmac", "10.5.0.3 dev eth1 use_vmac", "vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.3; vrrp1.5@eth1 00:00:5e:00:01:05: 10.5.0.3", "vrrp.5"},
		{
			"vmac_prefix vm\nvmac_addr_prefix va", "use_vmac\nuse_vmac_addr", "10.5.0.3 dev eth1\nfd00::3\nfd05::3 dev eth1",
			"vm.5@eth0 00:00:5e:00:01:05: 10.0.0.3; va.5@eth1 00:00:5e:00:01:05: 10.5.0.3; va6.5@eth0 00:00:5e:00:02:05: fd00::3; va1.5@eth1 00:00:5e:00:02:05: fd05::3", "vm.5",
		},
		{"", "use_vmac", "10.0.0.4\nfd00::3", "vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.3; vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.4; eth0: fd00::3", "vrrp.5"},
		{"", "use_vmac_addr", "10.5.0.3 dev eth1", "eth0: 10.0.0.3; vrrp.5@eth1 00:00:5e:00:01:05: 10.5.0.3", ""},
		{"", "", "", "eth0: 10.0.0.3", ""},
		{"", "use_ipvlan", "", "eth0: 10.0.0.3", ""},
		{"", "use_ipvlan ipv0 10.0.0.7 private", "", "eth0: 10.0.0.3; adverts from 10.0.0.7 on ipv0@eth0 private 10.0.0.7/32", "ipv0"},
		{"", "use_ipvlan 10.0.0.7/24 vepa\nunicast_peer {\n10.0.0.9\n}", "", "eth0: 10.0.0.3; adverts from 10.0.0.7 on vrrp.5@eth0 vepa 10.0.0.7/24", "vrrp.5"},
		{"", "use_ipvlan ipv0 10.0.0.7\nmcast_src_ip 10.0.0.1", "", "eth0: 10.0.0.3", ""},
		{"", "use_ipvlan ipv0 10.0.0.7\nuse_vmac", "", "vrrp.5@eth0 00:00:5e:00:01:05: 10.0.0.3", "vrrp.5"},
	} {
		cfg, _, _ := check(t, "global_defs {\n"+tt.global+"\n}\nvrrp_instance V {\ninterface eth0\nvirtual_router_id 5\n"+tt.lines+
			"\nvirtual_ipaddress {\n"+plain+"\n}\nvirtual_ipaddress_excluded {\n"+tt.excluded+"\n}\n}\n")
		in := cfg.Instances[0]
		var got []string
		for _, a := range append(in.Addresses, in.Excluded...) {
			on := a.Interface
			for _, l := range in.Links {
				if l.Name == on {
					on = fmt.Sprintf("%s@%s %s", l.Name, l.Base, l.MAC)
				}
			}
			got = append(got, on+": "+a.Prefix.Addr().String())
		}
		for _, l := range in.Links {
			if l.IPVLAN != "" {
				got = append(got, fmt.Sprintf("adverts from %s on %s@%s %s %s", in.McastSrc, l.Name, l.Base, l.IPVLAN, l.Address))
			}
		}
		if strings.Join(got, "; ") != tt.want || in.AdvertBy != tt.adverts {
			t.Errorf("%q, %q:\n got %q, adverts by %q\nwant %q, adverts by %q", tt.lines, tt.excluded, strings.Join(got, "; "), in.AdvertBy, tt.want, tt.adverts)
		}
	}
}

// TestRunningInterfacesKeepTheirNames: a reload that adds or removes an instance with the same virtual_router_id does not rename
// the interface of another one.
func TestRunningInterfacesKeepTheirNames(t *testing.T) {
	instance := func(base, name string) string {
		return fmt.Sprintf("vrrp_instance %s {\ninterface %[1]s\nvirtual_router_id 5\nuse_vmac %s\nvirtual_ipaddress {\n10.%c.0.3\n}\n}\n", base, name, base[3])
	}
	opt := testOptions()
	for _, step := range []struct{ text, want string }{
		{instance("eth1", ""), "[vrrp.5 on eth1]"},
		{instance("eth0", "") + instance("eth1", ""), "[vrrp1.5 on eth0 vrrp.5 on eth1]"},
		{instance("eth0", ""), "[vrrp1.5 on eth0]"},
		{instance("eth0", "lan"), "[lan on eth0]"},
		{instance("eth0", ""), "[vrrp.5 on eth0]"},
		{instance("eth1", ""), "[vrrp.5 on eth1]"},
	} {
		opt.FS = fstest.MapFS{"x.conf": {Data: []byte(step.text)}}
		cfg, _ := Load("x.conf", opt)
		opt.Running = nil
		for _, in := range cfg.Instances {
			opt.Running = append(opt.Running, in.Links...)
		}
		if got := fmt.Sprint(opt.Running); got != step.want {
			t.Fatalf("%s: the interfaces are %s, want %s", step.text, got, step.want)
		}
	}
}
