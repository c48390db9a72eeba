package confdiff

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
)

const file = `global_defs {
    router_id a
}
vrrp_script web {
    script "/bin/check hunter2"
}
vrrp_instance VI_1 {
    priority 150
    authentication {
        auth_pass hunter2
    }
    virtual_ipaddress {
        10.0.0.100/24
    }
}
virtual_server 10.0.0.100 80 {
    real_server 10.0.0.21 80 {
        weight 1
    }
}
`

func parse(text string) []*syntax.Node {
	return config.Statements("/x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}})
}

func TestChanges(t *testing.T) {
	const instance = "vrrp_instance VI_1: "
	for _, c := range []struct{ name, old, next, want string }{
		{"comments and blanks", "priority 150", "priority   150 # high", ""},
		{"Windows line ends", "\n", "\r\n", ""},
		{"a value", "150", "90", instance + "priority changes from 150 to 90"},
		{"a flag", "150", "150\nnopreempt", instance + "nopreempt is added"},
		{"a VIP", "/24", "/24\n10.0.0.7", instance + "virtual_ipaddress: 10.0.0.7 is added"},
		{"a block", "script web", "script www", "vrrp_script web is removed\nvrrp_script www is added"},
		{"a real server", "weight 1", "weight 2", "virtual_server 10.0.0.100 80: real_server 10.0.0.21 80: weight changes from 1 to 2"},
		{"secrets", "hunter2", "hunter3", instance + "authentication changes\nvrrp_script web: script changes"},
		{"a secret in the wrong line", "router_id a", "router_id a\nhunter2", "global_defs: a line without a known keyword is added"},
		{"a block without a keyword", "router_id a", "router_id a\n}\n{", "a line without a known keyword is added"},
	} {
		got := Changes(parse(file), parse(strings.ReplaceAll(file, c.old, c.next)))
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestDifferences(t *testing.T) {
	here := Outline{"a": {}, "c": {AdvertMS: 500, VIPs: []netip.Addr{netip.MustParseAddr("10.0.0.10")}}}
	there := Outline{"b": {}, "c": {AdvertMS: 1000, Auth: "PASS", VIPs: []netip.Addr{netip.MustParseAddr("10.0.0.100")}}}
	want := []string{
		"n2 is missing the instance a",
		"n2 has the instance b, which is missing in this file",
		"c on n2 is missing the VIP 10.0.0.10",
		"c on n2 has the VIP 10.0.0.100, which is missing in this file",
		"c on n2 has advert_int 1, but this file has 0.5",
		"c on n2 has authentication PASS, but this file has none",
	}
	if got := here.Differences("n2", there); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
