package settings

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/node"
)

// load returns a configuration that must have no errors.
func load(t *testing.T, text string) *config.Config {
	t.Helper()
	file := filepath.Join(t.TempDir(), "x.conf")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, report := config.Load(file, config.Options{})
	if report.HasErrors() {
		t.Fatal(report.Errors())
	}
	return cfg
}

// read returns the settings of a configuration for the host 10.0.0.11.
func read(t *testing.T, text string) *Settings {
	t.Helper()
	s, err := New(load(t, text), []netip.Addr{netip.MustParseAddr("10.0.0.11")})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The guarded services of a claim stop one after the other, so a node that takes the claim without a release waits
// for the sum of their times. They are restarted together, so the smallest number of restarts counts. Services that
// run on every node do not matter for the wait.
func TestPlanOfGuards(t *testing.T) {
	s := read(t, `vrrp_instance VI_1 {
	interface eth0
	virtual_router_id 51
	virtual_ipaddress {
		10.0.0.100
	}
}
guard web {
	protects VI_1
	systemd nginx
	stop_timeout 3
	restart 4
}
guard app {
	protects VI_1
	start "/bin/true"
	pid_file /run/app.pid
	restart always
}
guard log {
	protects VI_1
	systemd rsyslog
	run_on always
	stop_timeout 30
	restart 1
}
`)
	c := s.Node.Claims[0]
	const want = 3*time.Second + guardKill + 2*time.Second + guardKill
	if c.GuardLimit != want || c.GuardTries != 2 || !c.Guarded || !c.GuardedAlways {
		t.Errorf("limit %v, want %v; tries %d, want 2; guarded %t and %t", c.GuardLimit, want, c.GuardTries, c.Guarded, c.GuardedAlways)
	}
}

// TestRenamedGuardIsTheSameService: another file may give the guard another name and protect another claim. The nodes still
// recognise the service.
func TestRenamedGuardIsTheSameService(t *testing.T) {
	services := func(name, start string) []string {
		return read(t, fmt.Sprintf(`vrrp_instance VI_1 {
	interface eth0
	virtual_router_id 51
	virtual_ipaddress {
		10.0.0.100
	}
}
guard %s {
	protects VI_1
	start "%s"
	pid_file /run/app.pid
}
`, name, start)).Node.Claims[0].Services
	}
	one := services("app", "/usr/bin/app -d")
	shares := func(other []string) bool {
		return slices.ContainsFunc(other, func(s string) bool { return slices.Contains(one, s) })
	}
	if !shares(services("app2", "/usr/bin/app -d")) || !shares(services("app", "/usr/bin/app -D")) {
		t.Error("a service is not recognised after its guard or its command got another name")
	}
	if shares(services("app2", "/usr/bin/app2")) {
		t.Error("two services count as one")
	}
}

// TestTrackers: every kind of tracker changes the priority in the same way, and is watched once even if several
// instances use it.
func TestTrackers(t *testing.T) {
	const instance = `vrrp_instance VI_%d {
	interface eth0
	virtual_router_id 5%[1]d
	virtual_ipaddress {
		10.0.0.10%[1]d
	}
	track_interface {
		eth1 weight -10
	}
	track_script {
		check weight 20
	}
	track_file {
		load weight -1 reverse
	}
	track_process {
		web
	}
	track_bfd {
		router weight 15 reverse
	}
}
`
	s := read(t, `vrrp_script check {
	script "/bin/true"
}
track_file load {
	file /run/load
}
vrrp_track_process web {
	process nginx
	terminate_delay 7
}
bfd_instance router {
	neighbor_ip 10.0.0.254
}
bfd_instance server {
	neighbor_ip 10.0.0.253
	checker
}
`+fmt.Sprintf(instance, 1)+fmt.Sprintf(instance, 2))
	track := func(kind node.TrackerKind, name string, weight int, reverse bool) node.Track {
		return node.Track{Tracker: node.Tracker{Kind: kind, Name: name}, Weight: weight, Reverse: reverse}
	}
	want := []node.Track{
		track(node.Interface, "eth0", 0, false), track(node.Interface, "eth1", -10, false), track(node.Script, "check", 20, false),
		track(node.File, "load", -1, true), track(node.Process, "web", 0, false), track(node.BFD, "router", 15, true),
	}
	want[2].Fall = 1
	want[2].FallTakes = time.Second
	want[4].FallTakes = 7 * time.Second
	for _, c := range s.Node.Claims {
		if got := c.Instances[0].Tracks; !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", c.Name, got, want)
		}
	}
	if len(s.Trackers) != 5 || s.Trackers[3].BFD.Name != "router" || s.Trackers[4].BFD.Name != "server" || // no instance tracks this one
		s.Trackers[0].Claim != "VI_1" || s.Trackers[1].File.Path != "/run/load" || s.Trackers[2].Process.Name != "web" {
		t.Errorf("followed: %+v", s.Trackers)
	}
}

const clustered = `cluster c {
	node a 10.0.0.11
	node b 10.0.0.12
	key_file /k
}
witness {
	endpoints https://10.0.0.13:2379
	%s
}
`

// TestRefused: everything that keeps a node from running is reported with its position.
func TestRefused(t *testing.T) {
	for _, c := range []struct {
		name, host, text, want string
	}{
		{"not a member", "10.0.0.99", fmt.Sprintf(clustered, ""), "x.conf:1:9: no node of cluster c has an address of this host (10.0.0.99)"},
		{"unsafe timing", "10.0.0.11", fmt.Sprintf(clustered, "timing 1 4.9 5"), "x.conf:8:"},
	} {
		_, err := New(load(t, c.text), []netip.Addr{netip.MustParseAddr(c.host)})
		if at := (*Error)(nil); !errors.As(err, &at) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
	s := read(t, "vrrp_instance VI_1 {\n\tinterface eth0\n\tvirtual_router_id 51\n\tvirtual_ipaddress {\n\t\t10.0.0.100\n\t}\n}\n")
	if err := s.Err(); err != nil {
		t.Errorf("a good one: %v", err)
	}
	s.Node.Claims[0].Instances[0].VRRP.VRID = 0 // as if the configuration were checked less strictly than the node
	if err := s.Err(); err == nil || !strings.Contains(err.Error(), "x.conf:1:") {
		t.Errorf("a virtual router 0: %v, want its instance's place", err)
	}
	if in := s.Node.Claims[0].Instances[0]; in.Address.IsValid() || in.VRRP.Source.IsValid() {
		t.Error("the check has changed the settings")
	}
}

// TestSameCluster: claims, members and timing may change while the node runs, but not the other settings of the
// cluster.
func TestSameCluster(t *testing.T) {
	before := fmt.Sprintf(clustered, "")
	for _, c := range []struct {
		name, old, new string
		same           bool
	}{
		{"nothing", "", "", true},
		{"where the block stands", "cluster c {", "\n\n\ncluster c {", true},
		{"this node's address", "node a 10.0.0.11", "node a 10.0.0.21", false},
		{"a member", "node b 10.0.0.12", "node b 10.0.0.12\n\tnode d 10.0.0.14", true},
		{"metrics", "cluster c {", "cluster c {\n\tmetrics 9650", true},
		{"timing", "\t\n}\n", "\ttiming fast\n}\n", true},
		{"the witness", "10.0.0.13", "10.0.0.15", false},
		{"the key", "/k", "/other", false},
		{"this node's name", "node a", "node z", false},
	} {
		after := strings.Replace(before, c.old, c.new, 1)
		next, err := New(load(t, after), []netip.Addr{netip.MustParseAddr("10.0.0.11"), netip.MustParseAddr("10.0.0.21")})
		if err != nil {
			t.Fatal(err)
		}
		if got := read(t, before).SameCluster(next); got != c.same {
			t.Errorf("%s: %t, want %t", c.name, got, c.same)
		}
	}
}

// TestElsewhere checks which addresses garp_extra_if announces. On the interface that adverts use, the adverts are
// enough for the switches.
func TestElsewhere(t *testing.T) {
	for _, tt := range []struct{ lines, want string }{
		{"garp_extra_if 100", "[]"},
		{"garp_extra_if all 100", "[10.1.0.100/32@eth1]"},
		{"use_vmac\ngarp_extra_if 100", "[]"},
		{"use_vmac\nvmac_xmit_base\ngarp_extra_if 100", "[10.0.0.100/32@vrrp.51]"},
		{"use_vmac\nuse_vmac_addr\nvmac_garp_intvl 100", "[10.1.0.100/32@vrrp1.51]"},
	} {
		s := read(t, "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 51\n"+tt.lines+"\nvirtual_ipaddress {\n10.0.0.100\n10.1.0.100 dev eth1\n}\n}\n")
		got := []string{}
		for _, a := range s.Instances["VI_1"].Elsewhere {
			got = append(got, a.Prefix.String()+"@"+a.Interface)
		}
		if every := s.Node.Claims[0].Instances[0].VRRP.GARP.Elsewhere; fmt.Sprint(got) != tt.want || every != 100*time.Second {
			t.Errorf("%q: %v each %v, want %s", tt.lines, got, every, tt.want)
		}
	}
}

// TestWordsArrive: these keywords reach the node, its sockets, addresses and sessions. They are also compared with
// keepalived, by the pairs of package vrrp and lab/stories.
func TestWordsArrive(t *testing.T) {
	const routers = "bfd_instance r {\nneighbor_ip 10.0.0.254\nvrrp\n%s\n}\n"
	const guard = "guard g {\nprotects VI_1\nstart /bin/true\nstop /bin/true\nstatus /bin/true\n%s\n}\n"
	const pair = "cluster c {\nnode a 10.0.0.11\nnode b 10.0.0.12\nkey_file /k\n}\n"
	const peer = "unicast_peer {\n10.0.0.12 min_ttl 3 max_ttl 5\n}"
	instance := func(s *Settings) any { return s.Instances["VI_1"] }
	socket := func(s *Settings) any { return s.Instances["VI_1"].Socket }
	socket6 := func(s *Settings) any { return s.Instances["VI_6"].Socket }
	address := func(s *Settings) any {
		a := s.Instances["VI_1"].Addresses[1]
		return fmt.Sprint(a.Prefix, " ", a.Interface, " ", a.Label, " ", a.Broadcast, " ", a.Scope)
	}
	claim := func(s *Settings) any { return s.Claims[s.Node.Claims[0].Name] }
	decided := func(s *Settings) any { return s.Node.Claims[0].Instances[0] }
	machine := func(s *Settings) any { return s.Node.Claims[0].Instances[0].VRRP }
	tracks := func(s *Settings) any { return s.Node.Claims[0].Instances[0].Tracks }
	session := func(s *Settings) any { return s.Trackers[0].BFD }
	node := func(s *Settings) any { return s.Node }
	fencing := func(s *Settings) any { return s.Config.Fencing }
	process := func(s *Settings) any { return s.Trackers[0].Process }
	for _, tt := range []struct {
		global, lines string
		of            func(*Settings) any
		want          string
	}{
		{"", "priority 150", machine, " Priority:150"},
		{"", "state MASTER", machine, "InitialMaster:true"},
		{"", "advert_int 3", machine, "AdvertInterval:3s"},
		{"", "authentication {\nauth_type PASS\nauth_pass 1111\n}", machine, "AuthPass:1111 AuthAH:false"},
		{"", "authentication {\nauth_type AH\nauth_pass 1111\n}", machine, "AuthPass:1111 AuthAH:true"},
		{"", "authentication {\nauth_type AH\nauth_pass 1111\n}", socket, "AHKey:[49 49 49 49]"},
		{"", "nopreempt", machine, "Preempt:false"},
		{"", "preempt_delay 7", machine, "PreemptDelay:7s"},
		{"", peer, socket, "Peers:[10.0.0.12]"},
		{"", "unicast_src_ip 10.0.0.9\n" + peer, socket, "Source:10.0.0.9"},
		{"", "mcast_src_ip 10.0.0.8", socket, "Source:10.0.0.8"},
		{"", "version 3", machine, "Version:3"},
		{"global_defs {\nvrrp_version 3\n}", "", machine, "Version:3"},
		{"global_defs {\nvrrp_skip_check_adv_addr\n}", "", machine, "SkipAddressCheck:true"},
		{"global_defs {\nvrrp_garp_master_delay 9\nvrrp_garp_master_repeat 8\n}", "", machine, "GARP:{Delay:9s Repeat:8"},
		{"", "virtual_ipaddress_excluded {\n10.0.0.101\n}", decided, "Beside:[10.0.0.101]"},
		{
			"", "virtual_ipaddress_excluded {\n10.0.0.101/24 brd 10.0.0.255 dev eth1 label eth1:x scope link\n}", address,
			"10.0.0.101/24 eth1 eth1:x 10.0.0.255 link",
		},
		{"", "virtual_routes {\n10.1.0.0/16 dev eth0\n}", claim, "Routes:[10.1.0.0/16 dev eth0]"},
		{"", "virtual_rules {\nfrom 10.1.0.0/16 table 7 priority 8\n}", claim, "Rules:[from 10.1.0.0/16 table 7 priority 8]"},
		{"", "no_accept", claim, "Routed:[10.0.0.100/32"},
		{"", "notify_master /bin/true", func(s *Settings) any { return s.Instances["VI_1"].Scripts.Notify() }, "{Master:/bin/true"},
		{"vrrp_sync_group G {\ngroup {\nVI_1\n}\nnotify_backup /bin/true\n}", "", func(s *Settings) any { return s.Claims["G"].Scripts.Notify() }, "{Master: Backup:/bin/true"},
		{"", "notify_priority_changes on", instance, "Priorities:true"},
		{"global_defs {\nrouter_id lb7\n}", "", node, "Name:lb7"},

		{"global_defs {\nvrrp_mcast_group4 224.0.0.99\n}", "", socket, "Group:224.0.0.99"},
		{"", "mcast_dst_ip 224.0.0.98", socket, "Group:224.0.0.98"},
		{"global_defs {\nvrrp_mcast_group6 ff02::99\n}\nvrrp_instance VI_6 {\ninterface eth0\nvirtual_router_id 6\nvirtual_ipaddress {\nfe80::100\n}\n}", "", socket6, "Group:ff02::99"},
		{"", "unicast_ttl 7\n" + peer, socket, "TTL:7"},
		{"", "check_unicast_src\n" + peer, instance, "Near:map[10.0.0.12:{Least:3 Most:5}]"},
		{"global_defs {\nvrrp_check_unicast_src\n}", "unicast_peer {\n10.0.0.12\n}", instance, "Near:map[10.0.0.12:{Least:0 Most:255}]"},
		{"global_defs {\nvrrp_gna_interval 0.25\n}", "", instance, "GNA:250ms"},
		{"global_defs {\nvrrp_garp_interval 0.5\n}", "", instance, "GARP:500ms"},
		{"global_defs {\nv3_checksum_as_v2\n}", "version 3", machine, "PlainChecksum:true"},
		{"", "version 3\nold_unicast_checksum\n" + peer, machine, "GroupChecksum:true"},
		{"global_defs {\nvrrp_lower_prio_no_advert\n}", "", machine, "LowerSilent:true"},
		{"global_defs {\nvrrp_higher_prio_send_advert\n}", "", machine, "HigherAnswer:true"},
		{"global_defs {\nvrrp_owner_ignore_adverts\n}", "priority 255", machine, "OwnerDeaf:true"},
		{"", "lower_prio_no_advert\nhigher_prio_send_advert\nowner_ignore_adverts", machine, "LowerSilent:true HigherAnswer:true OwnerDeaf:true"},
		{"global_defs {\nvrrp_min_garp\n}", "", machine, "GARP:{Delay:0s Repeat:1"},
		{"", "garp_master_delay 4", machine, "GARP:{Delay:4s"},
		{"", "garp_master_repeat 7", machine, " Repeat:7"},
		{"", "garp_lower_prio_delay 6\ngarp_lower_prio_repeat 5", machine, "LowerPrioDelay:6s LowerPrioRepeat:5"},
		{"", "garp_master_refresh 60\ngarp_master_refresh_repeat 3", machine, "Refresh:1m0s RefreshRepeat:3"},
		{"global_defs {\nvrrp_garp_master_refresh 60\nvrrp_garp_master_refresh_repeat 4\n}", "", machine, "Refresh:1m0s RefreshRepeat:4"},
		{"global_defs {\nvrrp_garp_lower_prio_delay 9\nvrrp_garp_lower_prio_repeat 8\n}", "", machine, "LowerPrioDelay:9s LowerPrioRepeat:8"},
		{"global_defs {\nvrrp_down_timer_adverts 5\n}", "", machine, "DownAdverts:5"},
		{"", "down_timer_adverts 4", machine, "DownAdverts:4"},
		{"", "dont_track_primary", tracks, "[]"},
		{fmt.Sprintf(routers, "multihop"), "", session, "Port:4784"},
		{fmt.Sprintf(routers, "source_ip 10.0.0.11"), "", session, "Neighbor:10.0.0.254 Source:10.0.0.11"},
		{fmt.Sprintf(routers, "ttl 9\nmax_hops 2"), "", session, "TTL:9 LeastTTL:7"},
		{fmt.Sprintf(routers, "min_tx 20\nmin_rx 30\nidle_tx 1500\nmultiplier 4\npassive"), "", session, "MinTx:20ms MinRx:30ms IdleTx:1.5s Multiplier:4 Passive:true"},
		{"track_group g {\ngroup {\nVI_1\n}\n}\nstatic_ipaddress {\n10.0.9.1/24 dev eth1 track_group g\n}", "dont_track_primary", tracks, "[interface eth1 track_group g]"},
		{"track_file f {\nfile /run/f\ninit_file 5 overwrite\n}", "track_file {\nf\n}", func(s *Settings) any { return *s.Trackers[0].File.Init }, "5"},
		{"track_file f {\nfile /run/f\ninit_file 5 overwrite\n}", "track_file {\nf\n}", func(s *Settings) any { return s.Trackers[0].File }, "Overwrite:true"},

		{fmt.Sprintf(clustered, "timing 1 4 6"), "", node, "Timing:1s/4s/6s"},
		{pair + "fencing {\non_isolation hold\n}", "", node, "Isolation:0"},
		{pair + "fencing {\nreference 10.0.0.254\n}", "", node, "Reference:true"},
		{pair + "fencing {\nclear_after 70\nwatchdog required\n}", "", node, "ClearAfter:1m10s Watchdog:required"},
		{fmt.Sprintf(clustered, "") + "fencing {\ngate lifetime\n}", "", node, "ByLifetime:true"},
		{pair + "fencing {\non_isolation fence\nagent fence_x {\ndelay 5\n}\n}", "", node, "Isolation:2 Reference:false ShotDelay:5s"},

		{pair + "fencing {\nreference 10.0.0.254\n}", "", fencing, "Reference:10.0.0.254"},
		{pair + "fencing {\nwatchdog required /dev/watchdog1\n}", "", fencing, "Device:/dev/watchdog1"},
		{"vrrp_track_process p {\nprocess /bin/sh run\nparam_match partial\n}", "track_process {\np\n}", process, "Match:1 Full:false"},
		{"vrrp_track_process p {\nprocess /bin/sh\nfull_command\n}", "track_process {\np\n}", process, "Full:true"},

		{fmt.Sprintf(guard, ""), "", claim, "Start:{Args:[/bin/true]} Stop:{Args:[/bin/true]} Status:{Args:[/bin/true]}"},
		{
			fmt.Sprintf(guard, "stop_timeout 3\nstart_timeout 7\nhealth /bin/true\nhealth_interval 4\nhealth_timeout 2\nhealth_fall 5"), "", claim,
			"Health:{Args:[/bin/true]} HealthInterval:4s HealthTimeout:2s HealthFall:5 Systemd: Units:<nil> Always:false Env:[] StopTimeout:3s StartTimeout:7s",
		},
		{"guard g {\nprotects VI_1\nstart /bin/true\npid_file /run/g\n}", "", claim, "PIDFile:/run/g"},
		{"guard g {\nprotects VI_1\nsystemd nginx\n}", "", claim, " Systemd:nginx.service "},
	} {
		s := read(t, tt.global+"\nvrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 51\n"+tt.lines+"\nvirtual_ipaddress {\n10.0.0.100\n}\n}\n")
		if got := fmt.Sprintf("%+v", tt.of(s)); !strings.Contains(got, tt.want) {
			t.Errorf("%s %s: no %q in %s", tt.global, tt.lines, tt.want, got)
		}
	}
}

// TestOtherLinks: an instance needs each interface that an address, route or rule names, once, whatever dont_track_primary
// says about the interface of its adverts. It does not need those of entries with no_track and of routes with several hops.
func TestOtherLinks(t *testing.T) {
	s := read(t, `vrrp_instance VI_1 {
	interface eth0
	virtual_router_id 51
	dont_track_primary
	virtual_ipaddress {
		10.0.0.100
		10.1.0.100 dev eth1
		10.1.0.101 dev eth1
		10.0.0.101 use_vmac
		10.6.0.100 dev eth5 use_vmac
	}
	virtual_ipaddress_excluded {
		10.2.0.100 dev eth2
		10.2.0.101 dev eth20 no_track
	}
	virtual_routes {
		10.3.0.0/16 dev eth3
		10.4.0.0/16 dev eth20 no_track
		10.5.0.0/16 nexthop via 10.0.0.1 dev eth20 nexthop via 10.0.0.2 dev eth21
	}
	virtual_rules {
		iif eth4 oif eth1 table 7 preference 7
		iif eth20 table 7 preference 8 no_track
	}
}
`)
	var got []string
	for _, track := range s.Node.Claims[0].Instances[0].Tracks {
		got = append(got, track.String())
	}
	if want := []string{"interface eth1", "interface eth2", "interface eth3", "interface eth4", "interface eth5"}; !slices.Equal(got, want) {
		t.Errorf("it tracks %q, want %q", got, want)
	}
}

// TestSameServiceWithTheHostsName: a command may have the name or the address of its host in it.
func TestSameServiceWithTheHostsName(t *testing.T) {
	t.Parallel()
	c := &config.Cluster{Nodes: []config.Member{{Name: "lb", Addr: netip.MustParseAddr("10.0.0.1")}, {Name: "lb-2", Addr: netip.MustParseAddr("10.0.0.12")}}}
	name := func(command string) string {
		return identity(config.Guard{Name: "web", Start: reading.Command{Args: strings.Fields(command)}}, c)[1]
	}
	for _, pair := range []struct {
		one, other string
		same       bool
	}{
		{"/bin/app --on=lb /srv/lb/app", "/bin/app --on=lb-2 /srv/lb-2/app", true},
		{"/bin/app 10.0.0.1:80", "/bin/app 10.0.0.12:80", true},
		{"/bin/app /srv/lbs", "/bin/app /srv/lb", false},
		{"/bin/app a", "/bin/app b", false},
	} {
		if got := name(pair.one) == name(pair.other); got != pair.same {
			t.Errorf("%s and %s: the same is %t, want %t", pair.one, pair.other, got, pair.same)
		}
	}
}

// TestSameServiceInOtherWords: a unit that one file guards by its name and another one by commands is the same service.
func TestSameServiceInOtherWords(t *testing.T) {
	t.Parallel()
	unit := identity(config.Guard{Name: "web", Systemd: "nginx.service"}, nil)
	for command, same := range map[string]bool{
		"/bin/systemctl start nginx":             true,
		"systemctl --no-block restart nginx":     true,
		"/usr/sbin/service nginx start":          true,
		"/usr/bin/systemctl start nginx.service": true,
		"/usr/bin/systemctl start nginx.socket":  false,
		"/usr/bin/env systemctl start nginx":     true,
		"/bin/sh -c systemctl start nginx":       true,
		"/usr/sbin/nginx":                        false,
		"systemctl":                              false,
	} {
		names := identity(config.Guard{Name: "other", Start: reading.Command{Args: strings.Fields(command)}}, nil)
		if got := slices.ContainsFunc(names, func(n string) bool { return slices.Contains(unit, n) }); got != same {
			t.Errorf("%s: %v is %v: %t, want %t", command, names, unit, got, same)
		}
	}
}

func TestTimingFollows(t *testing.T) {
	const cluster = "cluster edge {\nnode a 10.0.0.11\nnode b 10.0.0.12\nwitness w 10.0.0.13\ninsecure on\n}\n"
	const instance = "vrrp_instance VI_1 {\nversion 3\ninterface eth0\nvirtual_router_id 1\nadvert_int 0.1\nvirtual_ipaddress {\n10.0.0.100\n}\n}\n"
	witness := func(line string) string { return "witness {\nendpoints http://10.0.0.13:2379\n" + line + "\n}\n" }
	for _, c := range []struct {
		name, blocks    string
		quickens, slows bool
	}{
		{"auto", witness(""), true, true},
		{"a named timing", witness("timing fast"), false, false},
		{"mode quorum", "", false, false},
		{"a watchdog", witness("") + "fencing {\nwatchdog /dev/watchdog\n}\n", false, true},
		{"no gate", witness("") + "fencing {\ngate lifetime\n}\n", false, true},
	} {
		timing, err := Timing(load(t, cluster+instance+c.blocks))
		if slows := timing.Slowest() != timing; err != nil || timing.Quickens() != c.quickens || slows != c.slows {
			t.Errorf("%s: %v gets faster: %t, slower: %t; %v", c.name, timing, timing.Quickens(), slows, err)
		}
	}
}

// TestLongLifetimes: the kernel ends a lifetime above 15 s later than the timing would otherwise allow for.
func TestLongLifetimes(t *testing.T) {
	const file = "cluster edge {\nnode a 10.0.0.11\nnode b 10.0.0.12\ninsecure on\n}\nfencing {\ngate lifetime\n}\nwitness {\nendpoints http://10.0.0.13:2379\ntiming %s\n}\n" +
		"vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nadvert_int %d\nvirtual_ipaddress {\n10.0.0.100\n}\n}\n"
	for advert := 1; advert <= 40; advert++ {
		if timing, err := Timing(load(t, fmt.Sprintf(file, "auto", advert))); err != nil || timing.Slowest().Hold > 15*time.Second {
			t.Errorf("advert_int %d: the timing may become %v; %v", advert, timing.Slowest(), err)
		}
	}
	for times, safe := range map[string]bool{"3 15 16.7": true, "4 17.1 18.8": false, "4 17.1 21": true} {
		if _, err := Timing(load(t, fmt.Sprintf(file, times, 1))); (err == nil) != safe {
			t.Errorf("timing %s: %v", times, err)
		}
	}
}

// TestAllGuardsHaveToOverlap: the guarded services of a claim start together.
func TestAllGuardsHaveToOverlap(t *testing.T) {
	const instance = "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.100\n}\n}\n"
	for words, want := range map[[2]string]bool{
		{"may_overlap", "may_overlap on"}: true, {"may_overlap", "run_on always"}: true,
		{"may_overlap", ""}: false, {"", "may_overlap"}: false, {"may_overlap", "may_overlap off"}: false,
	} {
		text := instance
		for i, name := range []string{"nginx", "redis"} {
			text += "guard " + name + " {\nprotects VI_1\nsystemd " + name + "\n" + words[i] + "\n}\n"
		}
		if got := read(t, text).Node.Claims[0].Overlap; got != want {
			t.Errorf("%q: they overlap: %t", words, got)
		}
	}
}

// TestFasterInstanceMovesNoOther: the timing depends on the fastest instance. A reload that changes that one keeps the others held.
func TestFasterInstanceMovesNoOther(t *testing.T) {
	const text = "cluster edge {\nnode a 10.0.0.11\nnode b 10.0.0.12\ninsecure on\n}\nwitness {\nendpoints http://10.0.0.13:2379\n}\n" +
		"vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.100\n}\n}\nguard web {\nprotects VI_1\nsystemd nginx\n}\n" +
		"vrrp_instance VI_2 {\nversion 3\ninterface eth0\nvirtual_router_id 2\nadvert_int 0.9\nvirtual_ipaddress {\n10.0.0.101\n}\n}\n"
	var claims []node.ClaimConfig
	for _, text := range []string{text, strings.Replace(text, "0.9", "0.1", 1)} {
		s, err := New(load(t, text), []netip.Addr{netip.MustParseAddr("10.0.0.11")})
		if err != nil {
			t.Fatal(err)
		}
		claims = append(claims, s.Node.Claims[0])
	}
	if !claims[0].Same(claims[1]) || claims[1].GuardLate == 0 {
		t.Errorf("VI_1 was %+v, and is %+v", claims[0], claims[1])
	}
}

// TestLeftOut: the services of an instance that cannot run are kept stopped, except for those that a sound instance guards, too.
func TestLeftOut(t *testing.T) {
	text := "vrrp_instance Sound {\ninterface eth0\nvirtual_router_id 51\n}\nvrrp_instance Broken {\ninterface eth0\nvirtual_router_id 520\n}\n"
	for i, service := range []string{"systemd nginx", "start /bin/true\npid_file /run/app.pid"} {
		text += fmt.Sprintf("guard a%d {\nprotects Sound\n%s\n}\n", i, service)
		text += fmt.Sprintf("guard b%d {\nprotects Broken\n%s\n}\n", i, strings.Replace(service, "true", "true -b", 1))
	}
	cfg, _ := config.Load("/x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text + "guard own {\nprotects Broken\nsystemd haproxy\n}\n")}}})
	s, err := New(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	if all := s.LeftOut(); len(all) != 1 || !slices.Equal(all["Broken"].GuardNames(), []string{"own"}) {
		t.Errorf("kept stopped: %+v", all)
	}
}

// TestGuardOfAnInstanceInAGroup: the service belongs to the group, and is not kept stopped as if its claim were left out.
func TestGuardOfAnInstanceInAGroup(t *testing.T) {
	s := read(t, "vrrp_instance A {\ninterface eth0\nvirtual_router_id 51\n}\nvrrp_instance B {\ninterface eth0\nvirtual_router_id 52\n}\n"+
		"vrrp_sync_group G {\ngroup {\nA\nB\n}\n}\nguard web {\nprotects B\nsystemd nginx\n}\n")
	if guarded := s.Claims["G"].GuardNames(); len(guarded) != 1 || len(s.LeftOut()) > 0 {
		t.Errorf("guarded: %v; kept stopped: %+v", guarded, s.LeftOut())
	}
}

// TestOwnerWithAnError: an error makes an owner yield to other nodes. Its address is the host's own all the same.
func TestOwnerWithAnError(t *testing.T) {
	const text = "vrrp_instance A {\ninterface eth0\nvirtual_router_id 51\npriority 255\nvirtual_ipaddress {\n10.0.0.21/24\n10.0.0.300\n}\n}\n"
	cfg, _ := config.Load("/x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}})
	s, err := New(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	if owner, priority := s.Instances["A"].Owner, cfg.Instances[0].Priority; !owner || priority != 1 {
		t.Errorf("owner: %t; priority %d", owner, priority)
	}
}
