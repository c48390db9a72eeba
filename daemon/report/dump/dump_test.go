package dump

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

func example() Node {
	address := config.Address{Prefix: netip.MustParsePrefix("10.9.1.1/24"), Interface: "v0", Label: "v0:1"}
	in := config.Instance{
		Name: "VI_1", State: "BACKUP", Interface: "v0", VRID: 51, Priority: 100, AdvertInt: 500 * time.Millisecond, Version: 3, AuthPass: "secret",
		Addresses: []config.Address{address, {Prefix: netip.MustParsePrefix("10.9.1.2/32"), Interface: "v0"}},
		GARP:      config.GARP{Delay: 5 * time.Second, Repeat: 5},
	}
	return Node{
		Instances: []Instance{{
			Config: in, Status: status.Instance{Name: "VI_1", State: "MASTER", Priority: 120}, On: true,
			Changed: time.Unix(1797547846, 130220000).UTC(), Counters: vrrp.Counters{Sent: 4, BecameMaster: 1},
		}},
		Scripts: []Script{{Config: config.Script{Name: "ok", Interval: time.Second, Rise: 1, Fall: 1}, Good: true}},
	}
}

// TestJSON: the fields that exporters read have the names and values of keepalived 2.2.7's output.
func TestJSON(t *testing.T) {
	text, err := example().JSON()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"iname":"VI_1"`, `"ifp_ifname":"v0"`, `"last_transition":1797547846.130220`, `"garp_delay":5`, `"vrid":51`, `"base_priority":100`, `"effective_priority":120`,
		`"state":2`, `"wantstate":2`, `"adver_int":0.5`, `"vips":["10.9.1.1/24 dev v0 scope global label v0:1 set","10.9.1.2 dev v0 scope global set"]`,
		`"advert_sent":4`, `"become_master":1`, `"pri_zero_rcvd":0`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
	if !json.Valid(text) || strings.Contains(string(text), "secret") {
		t.Errorf("no JSON, or a password:\n%s", text)
	}
}

// TestRoutes: routes, rules and the priority of the master look as in keepalived 2.2.7's output.
func TestRoutes(t *testing.T) {
	const file = `vrrp_instance VI_1 {
 interface eth0
 virtual_router_id 51
 virtual_ipaddress {
  10.9.1.1
 }
 virtual_routes {
  10.20.0.0/16 via 10.9.1.254 dev eth0 onlink
  10.21.0.0/16 via 10.9.1.254 dev eth0 src 10.9.1.1 metric 10 table 100 tos 16 scope link realms 3
  unreachable 10.22.0.0/16 metric 5
  10.24.0.0/16 nexthop via 10.9.1.253 weight 2 nexthop via 10.9.1.252 dev eth0 weight 1
  append 10.25.0.0/16 via 10.9.1.254 dev eth0
  10.26.0.0/16 dev eth0 no_track
  10.27.1.1 dev eth0 scope host
  fd01::/64 via fe80::1 dev eth0
  default via 10.9.1.254
 }
 virtual_rules {
  not from 10.20.0.0/16 table 100 priority 1
  from 10.21.0.0/16 oif eth0 tos 16 table 100 priority 2 realms 3
  from 10.21.0.0/16 blackhole priority 3
  from 10.21.0.0/16 goto 600 priority 4
  from 10.21.0.0/16 ipproto tcp sport 10-20 table 5 priority 5
  from 10.21.0.0/16 uidrange 5-6 table 5 suppress_prefixlength 0 priority 6
  to 10.20.0.0/16 table main priority 500
  from 10.9.0.0/24 to 10.8.0.0/24 iif eth0 fwmark 3/0xff lookup 100 preference 501
  from 10.21.0.0/16 unreachable priority 10 no_track
  from 10.0.0.1 fwmark 5 table 7 priority 8
 }
}
`
	cfg, report := config.Load("x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(file)}}, Dir: "/"})
	if report.HasErrors() {
		t.Fatal(report.Errors())
	}
	backup := Node{Instances: []Instance{{Config: cfg.Instances[0], Status: status.Instance{State: "BACKUP"}, Heard: 153}}}
	text, err := backup.JSON()
	if err != nil {
		t.Fatal(err)
	}
	var got []struct {
		Data struct {
			Heard  int      `json:"master_priority"`
			Routes []string `json:"vroutes"`
			Rules  []string `json:"vrules"`
		}
	}
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	want := got[0]
	want.Data.Heard = 153
	want.Data.Routes = []string{
		"prepend 10.20.0.0/16 via inet 10.9.1.254 dev eth0 proto 18 onlink",
		"prepend 10.21.0.0/16 src 10.9.1.1 tos 16 via inet 10.9.1.254 dev eth0 table 100 proto 18 scope 253 metric 10 realm 3",
		"add unreachable 10.22.0.0/16 proto 18 metric 5 no_track",
		"prepend 10.24.0.0/16 proto 18 nexthop via inet 10.9.1.253 weight 2 nexthop via inet 10.9.1.252 dev eth0 weight 1 no_track",
		"append 10.25.0.0/16 via inet 10.9.1.254 dev eth0 proto 18",
		"prepend 10.26.0.0/16 dev eth0 no_track",
		"prepend 10.27.1.1 dev eth0 proto 18 scope 254",
		"prepend fd01::/64 via inet6 fe80::1 dev eth0 proto 18",
		"prepend 0.0.0.0/0 via inet 10.9.1.254 proto 18 no_track",
	}
	want.Data.Rules = []string{
		"not from 10.20.0.0/16 priority 1 tos 0x0 protocol 18 lookup 100",
		"from 10.21.0.0/16 priority 2 tos 0x10 oif eth0 protocol 18 realms 0/3 lookup 100",
		"from 10.21.0.0/16 priority 3 tos 0x0 protocol 18 type blackhole",
		"from 10.21.0.0/16 priority 4 tos 0x0 protocol 18 goto 600",
		"from 10.21.0.0/16 priority 5 tos 0x0 protocol 18 ipproto 6 sport 10-20 lookup 5",
		"from 10.21.0.0/16 priority 6 tos 0x0 suppress_prefixlen 0 uidrange 5-6 protocol 18 lookup 5",
		"from all to 10.20.0.0/16 priority 500 tos 0x0 protocol 18 lookup 254",
		"from 10.9.0.0/24 to 10.8.0.0/24 priority 501 tos 0x0 fwmark 0x3/0xff iif eth0 protocol 18 lookup 100",
		"from 10.21.0.0/16 priority 10 tos 0x0 type unreachable no_track",
		"from 10.0.0.1 priority 8 tos 0x0 fwmark 0x5 protocol 18 lookup 7",
	}
	if diff := cmp.Diff(want, got[0]); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	for _, line := range []string{"\n   Master priority = 153\n", "\n   Virtual Routes :\n     prepend 10.20.0.0/16 via", "\n   Virtual Rules :\n     not from 10.20.0.0/16 priority"} {
		if !strings.Contains(string(backup.Data()), line) {
			t.Errorf("no %q in\n%s", line, backup.Data())
		}
	}
}

// TestText: the lines that exporters search for look as in keepalived 2.2.7's output, including the leading blanks.
func TestText(t *testing.T) {
	data, stats := string(example().Data()), string(example().Stats())
	for _, want := range []string{
		"\n VRRP Instance = VI_1\n", "\n   State = MASTER\n   Wantstate = MASTER\n", "\n   Last transition = 1797547846.130220 (Thu Dec 17 22:50:46.130220 2026)\n",
		"\n   Interface = v0\n", "\n   Virtual Router ID = 51\n", "\n   Advert interval = 500 milli-sec\n",
		"\n   Virtual IP (2):\n     10.9.1.1/24 dev v0 scope global label v0:1 set\n     10.9.1.2 dev v0 scope global set\n",
		"\n VRRP Script = ok\n", "\n   Status = GOOD\n   State = idle\n",
	} {
		if !strings.Contains(data, want) {
			t.Errorf("no %q in\n%s", want, data)
		}
	}
	const want = `VRRP Instance: VI_1
  Advertisements:
    Received: 0
    Sent: 4
  Became master: 1
  Released master: 0
  Packet Errors:
    Length: 0
    TTL: 0
    Invalid Type: 0
    Advertisement Interval: 0
    Address List: 0
  Authentication Errors:
    Invalid Type: 0
    Type Mismatch: 0
    Failure: 0
  Priority Zero:
    Received: 0
    Sent: 0
`
	if stats != want {
		t.Errorf("got\n%s\nwant\n%s", stats, want)
	}
}
