package settings

import (
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"os/user"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// load loads a file in testdata, which must not have errors.
func load(t *testing.T, file string) Settings {
	t.Helper()
	return read(t, os.DirFS("testdata"), file)
}

// read loads a file, which must not have errors.
func read(t *testing.T, files fs.FS, file string) Settings {
	t.Helper()
	cfg, report := config.Load(file, config.Options{
		FS: files, Dir: "/", Hostname: "node1",
		Program: func(string, string) error { return nil }, Safe: func([]string) error { return nil },
		User: func(name, _ string) (bool, error) {
			if name != "root" && name != "nobody" {
				return false, user.UnknownUserError(name)
			}
			return true, nil
		},
	})
	if report.HasErrors() {
		t.Fatalf("%s: %v", file, report.Errors())
	}
	s := New(cfg)
	if _, err := lvs.New(s.LVS); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return s
}

// IDs of checks are shown in lists and logs, so they must not contain passwords. They have to name the server.
func TestIDsHaveNoPasswords(t *testing.T) {
	text := "/bin/check s3cret 10.9.0.1"
	id := ID(virtual.Checker{Check: virtual.MiscCheck{Command: reading.Command{Args: strings.Fields(text), Text: text}}})
	if !strings.Contains(string(id), "/bin/check ... 10.9.0.1") || strings.Contains(string(id), "s3cret") {
		t.Error(id)
	}
}

// The default script user applies to scripts without a user of their own. If a reload changes it, only the
// checks that run such scripts change.
func TestTheScriptUserIsOfThoseThatNameNone(t *testing.T) {
	with := func(user string) Settings {
		misc := virtual.Checker{Check: virtual.MiscCheck{Command: reading.Command{Args: []string{"/bin/true"}}}}
		own := virtual.Checker{Check: virtual.MiscCheck{Command: reading.Command{Args: []string{"/bin/true"}}, User: "nobody"}}
		return New(&config.Config{
			Global: config.Global{ScriptUser: user},
			Virtual: virtual.Config{Servers: []virtual.Server{{RealServers: []virtual.RealServer{
				{Checkers: []virtual.Checker{misc, own, {Check: virtual.TCPCheck{}}}},
			}, QuorumUp: reading.Command{Args: []string{"/bin/true"}}, QuorumDown: reading.Command{Args: []string{"/bin/true"}, User: "nobody"}}}},
		})
	}
	one, two := with("root"), with("another")
	root, another := one.LVS.Servers[0].Reals[0].Checks, two.LVS.Servers[0].Reals[0].Checks
	for i, same := range []bool{false, true, true} {
		if (root[i] == another[i]) != same {
			t.Errorf("%s and %s: want the same check: %t", root[i].ID, another[i].ID, same)
		}
	}
	for i, want := range []string{"another", "nobody"} {
		if user := two.Checks[another[i].ID].Check.(virtual.MiscCheck).User; user != want {
			t.Errorf("%s runs as %q, want %q", another[i].ID, user, want)
		}
		what := []lvs.Notification{lvs.QuorumUp, lvs.QuorumDown}[i]
		if c, _ := two.Script(lvs.Notify{What: what, Server: two.LVS.Servers[0].Name}); c.User != want {
			t.Errorf("the script of %s runs as %q, want %q", what, c.User, want)
		}
	}
}

var comparing = cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })

// TestServers checks the balancer's configuration for a file.
func TestServers(t *testing.T) {
	s := load(t, "shared.conf")
	addr := netip.MustParseAddrPort
	tcp, mark := s.LVS.Servers[0].Reals[0].Checks[0].ID, s.LVS.Servers[2].Reals[0].Checks[0].ID
	misc := s.LVS.Servers[0].Reals[0].Checks[1].ID
	second := s.LVS.Servers[0].Reals[1].Checks
	want := lvs.Config{Servers: []lvs.VirtualServer{
		{
			Name: "10.0.0.1 80 TCP", Keys: []lvs.ServiceKey{lvs.AddressKey(lvs.TCP, addr("10.0.0.1:80"))}, Quorum: 1,
			Service: lvs.Service{Scheduler: "sh", Flags: lvs.SchedFlag2},
			Reals: []lvs.RealServer{
				{Addr: addr("10.9.0.1:80"), Weight: 1, Checks: []lvs.Check{{ID: tcp}, {ID: misc}}},
				{Addr: addr("10.9.0.2:80"), Weight: 1, Checks: second},
			},
		},
		{
			Name: "10.0.0.1 80 UDP", Keys: []lvs.ServiceKey{lvs.AddressKey(lvs.UDP, addr("10.0.0.1:80"))}, Quorum: 1, Follows: true,
			Service: lvs.Service{Scheduler: "wlc", Flags: lvs.OnePacket, Persistence: time.Minute, Granularity: 0xff},
			Reals: []lvs.RealServer{{
				Addr: addr("10.9.0.1:80"), Forwarding: lvs.Forwarding{Method: lvs.DR}, Weight: 1, Inhibit: true,
				SlowStart: 30 * time.Second, Checks: []lvs.Check{{ID: tcp, Alpha: true}},
			}},
		},
		{
			Name: "fwmark 3", Keys: []lvs.ServiceKey{{FWMark: 3}}, Quorum: 1, Service: lvs.Service{Scheduler: "wlc"},
			Reals: []lvs.RealServer{{
				Addr: netip.AddrPortFrom(netip.MustParseAddr("10.9.0.1"), 0), Forwarding: lvs.Forwarding{Method: lvs.DR}, Weight: 1,
				Checks: []lvs.Check{{ID: mark}},
			}},
		},
	}}
	if diff := cmp.Diff(want, s.LVS, comparing); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// TestChecksAreShared: identical checks are shared, wherever they are configured. Any other setting makes a
// separate check, even one that is not visible in the text of an address.
func TestChecksAreShared(t *testing.T) {
	s := load(t, "shared.conf")
	ids := slices.Sorted(maps.Keys(s.Checks))
	if len(ids) != 5 {
		t.Errorf("%d checks, want 5: %v", len(ids), ids)
	}
	for i, prefix := range []string{"MISC_CHECK /bin/true ... #", "TCP_CHECK 10.9.0.1:80 #", "TCP_CHECK 10.9.0.1:80 #", "TCP_CHECK 10.9.0.2:80 #", "TCP_CHECK 10.9.0.2:80 #"} {
		if i < len(ids) && !strings.HasPrefix(string(ids[i]), prefix) {
			t.Errorf("check %q, want %q and a number", ids[i], prefix)
		}
	}
}

// TestScripts checks which scripts run for notifications.
func TestScripts(t *testing.T) {
	s := load(t, "shared.conf")
	server, real := "10.0.0.1 80 TCP", netip.MustParseAddrPort("10.9.0.1:80")
	tests := []struct {
		n    lvs.Notify
		want string
	}{
		{lvs.Notify{What: lvs.QuorumUp, Server: server}, "/bin/true web up"},
		{lvs.Notify{What: lvs.QuorumDown, Server: server}, ""},
		{lvs.Notify{What: lvs.RealDown, Server: server, Real: real}, "/bin/true down"},
		{lvs.Notify{What: lvs.RealUp, Server: server, Real: real}, ""},
		{lvs.Notify{What: lvs.RealDown, Server: "10.0.0.1 80 UDP", Real: real}, ""},
		{lvs.Notify{What: lvs.QuorumUp, Server: "gone"}, ""},
	}
	for _, tt := range tests {
		if c, ok := s.Script(tt.n); c.Text != tt.want || ok != (tt.want != "") {
			t.Errorf("%s of %s: %q, %t; want %q", tt.n.What, tt.n.Server, c.Text, ok, tt.want)
		}
	}
}

// TestWordsArrive: these keywords change the settings of the balancer and the notifications.
// TestVMKeepalivedAgrees compares the resulting tables with those of keepalived.
func TestWordsArrive(t *testing.T) {
	server := func(s Settings) any { return s.LVS.Servers[0] }
	service := func(s Settings) any { return s.LVS.Servers[0].Service }
	real := func(s Settings) any { return s.LVS.Servers[0].Reals[0] }
	sorry := func(s Settings) any { return *s.LVS.Servers[0].Sorry }
	told := func(what lvs.Notification) func(Settings) any {
		return func(s Settings) any {
			n := lvs.Notify{What: what, Server: s.LVS.Servers[0].Name, Real: netip.MustParseAddrPort("10.9.0.1:80"), Why: "so"}
			c, _ := s.Script(n)
			subject, _ := s.Alert(n)
			return []string{c.Text, subject, s.Line(n)}
		}
	}
	logged := func(what lvs.Notification) func(Settings) any {
		return func(s Settings) any {
			return s.LogLine(lvs.Notify{What: what, Server: s.LVS.Servers[0].Name, Real: netip.MustParseAddrPort("10.9.0.1:80"), Why: "so"})
		}
	}
	const mail = "notification_email {\nroot@localhost\n}\nsmtp_server 10.0.0.9\n"
	const sync = "lvs_sync_daemon eth0 VI_1 "
	for _, tt := range []struct {
		global, virtual, real string
		of                    func(Settings) any
		want                  string
	}{
		{"", "lb_algo rr", "", service, "rr"},
		{"", "lb_kind DR", "", real, "Forwarding:DR"},
		{"", "lb_kind DR", "lvs_method TUN type gue port 5555 csum", real, "Forwarding:TUN gue 5555 csum"},
		{"", "", "weight 7", real, "Weight:7"},
		{"", "weight 6", "", real, "Weight:6"},
		{"", "weight 0", "", real, "Weight:1"}, // as in keepalived, where only a real server can have 0
		{"", "persistence_timeout 50\npersistence_granularity 255.255.0.0", "", service, "persistent 50s granularity 0xffff"},
		{"", "persistence_timeout 50\npersistence_engine sip", "", service, "persistent 50s sip"},
		{"", "retry 0", "TCP_CHECK {\n}", func(s Settings) any { return slices.Collect(maps.Values(s.Checks)) }, "Retry:0"}, // unlike keepalived
		{"", "quorum 2\nhysteresis 1\nweight 3", "", server, "Quorum:2 Omega:false Follows:false Hysteresis:1"},
		{"", "omega", "", server, "Omega:true"},
		{"", "ha_suspend", "", server, "Follows:true"},
		{"", "sorry_server 10.9.0.9 80\nsorry_server_inhibit\nsorry_server_lvs_method DR", "", sorry, "{Addr:10.9.0.9:80 Forwarding:DR Inhibit:true}"},
		{"", "", "uthreshold 9\nlthreshold 8", real, "Upper:9 Lower:8"},
		{"", "inhibit_on_failure", "", real, "Inhibit:true"},
		{"", "slow_start 30", "", real, "SlowStart:30s"},
		{"", "alpha", "TCP_CHECK {\n}", real, "Alpha:true"},
		{"", "", "BFD_CHECK {\nname router\nalpha\n}", real, "Alpha:true"},
		{"", "", "FILE_CHECK {\ntrack_file out\n}", real, "Prompt:true"},

		{"", "", "notify_up /bin/true", told(lvs.RealUp), "[/bin/true"},
		{"", "", "", logged(lvs.RealUp), "Adding service [10.9.0.1]:tcp:80 to VS [10.0.0.1]:tcp:80"},
		{"", "", "", logged(lvs.RealDown), "Removing service [10.9.0.1]:tcp:80 from VS [10.0.0.1]:tcp:80"},
		{"", "", "notify_down /bin/true", told(lvs.RealDown), "[/bin/true"},
		{"", "quorum_up /bin/true", "", told(lvs.QuorumUp), "[/bin/true"},
		{"", "quorum_down /bin/true", "", told(lvs.QuorumDown), "[/bin/true"},
		{mail, "smtp_alert", "", told(lvs.QuorumDown), "Virtualserver [10.0.0.1]:tcp:80 - DOWN"},
		{mail + "smtp_alert off", "", "", told(lvs.QuorumDown), "[  VS [10.0.0.1]:tcp:80 DOWN]"},
		{mail + "smtp_alert_checker", "", "", told(lvs.QuorumUp), "Virtualserver [10.0.0.1]:tcp:80 - UP"},
		{mail, "", "smtp_alert", told(lvs.RealUp), "Realserver [10.9.0.1]:tcp:80 of virtual server [10.0.0.1]:tcp:80 - UP"},
		{mail, "", "smtp_alert off", told(lvs.RealUp), "[  RS [10.9.0.1]:tcp:80 [10.0.0.1]:tcp:80 UP]"},

		{"rs_init_notifies", "", "", func(s Settings) any { return s.LVS }, "InitNotifies:true"},
		{"lvs_flush", "", "", func(s Settings) any { return s.LVS }, "Flush:true"},
		{"lvs_flush_on_stop", "", "", func(s Settings) any { return s.LVS.OnStop == lvs.FlushAll }, "true"},
		{"lvs_flush_onstop", "", "", func(s Settings) any { return s.LVS.OnStop == lvs.FlushAll }, "true"},
		{"lvs_flush_on_stop VS", "", "", func(s Settings) any { return s.LVS.OnStop == lvs.DeleteServices }, "true"},
		{"lvs_timeouts tcp 7 tcpfin 8 udp 9", "", "", func(s Settings) any { return s.LVS.Timeouts }, "tcp 7s tcpfin 8s udp 9s"},
		{sync + "id 5 maxlen 1400 port 8849 ttl 3 group 224.0.0.99", "", "", func(s Settings) any { return *s.LVS.Sync }, "{Daemon:{Interface:eth0 ID:5 MaxLen:1400 Port:8849 TTL:3 Group:224.0.0.99} Instance:VI_1}"},
		{"lvs_notify_fifo /run/f nobody\nlvs_notify_fifo_script /bin/true", "", "", func(s Settings) any { return s.FIFOs.LVS }, "{Path:/run/f User:nobody Script:/bin/true "},
		{"checker_priority -3\nchecker_rt_priority 4\nchecker_no_swap\nchecker_cpu_affinity 1", "", "", func(s Settings) any { return s.Process.Checks }, "{Nice:-3 Realtime:4 CPUs:[1] NoSwap:true}"},
		{"checker_log_all_failures on", "", "TCP_CHECK {\n}", func(s Settings) any { return slices.Collect(maps.Values(s.Checks)) }, "LogAllFailures:true"},
	} {
		text := "global_defs {\n" + tt.global + "\n}\nbfd_instance router {\nneighbor_ip 10.9.0.9\n}\ntrack_file out {\nfile /run/out\n}\nvrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 51\nvirtual_ipaddress {\n10.0.0.1\n}\n}\n" +
			"virtual_server 10.0.0.1 80 {\nprotocol TCP\n" + tt.virtual + "\nreal_server 10.9.0.1 80 {\n" + tt.real + "\n}\n}\n"
		s := read(t, fstest.MapFS{"x.conf": {Data: []byte(text)}}, "x.conf")
		if got := fmt.Sprintf("%+v", tt.of(s)); !strings.Contains(got, tt.want) {
			t.Errorf("%q %q %q: no %q in %s", tt.global, tt.virtual, tt.real, tt.want, got)
		}
	}
}

// TestNoPlacesInIDs: a check keeps its ID, and so its state, when its block moves in the file.
func TestNoPlacesInIDs(t *testing.T) {
	t.Parallel()
	checkers := "TCP_CHECK {\n}\nHTTP_GET {\nurl {\npath /\n}\n}\nSSL_GET {\nurl {\npath /\n}\n}\nSMTP_CHECK {\n}\nDNS_CHECK {\n}\nUDP_CHECK {\n}\nPING_CHECK {\n}\n" +
		"MISC_CHECK {\nmisc_path /bin/true\n}\nFILE_CHECK {\ntrack_file a\n}\nBFD_CHECK {\nname b\n}\n"
	conf := "SSL {\nca /etc/ssl/certs/ca-certificates.crt\n}\ntrack_file a {\nfile /tmp/a\n}\nbfd_instance b {\nneighbor_ip 10.0.0.9\n}\nvirtual_server 10.0.0.1 80 {\nprotocol TCP\nreal_server 10.0.0.2 80 {\n" + checkers + "}\n}\n"
	files := fstest.MapFS{"a": {Data: []byte(conf)}, "b": {Data: []byte("\n\n" + strings.ReplaceAll(conf, "\n", "\n\n  "))}}
	before, after := read(t, files, "a"), read(t, files, "b")
	if len(before.Checks) != 10 {
		t.Errorf("%d checks, want 10", len(before.Checks))
	}
	for id := range before.Checks {
		if _, there := after.Checks[id]; !there {
			t.Errorf("%s has another ID", id)
		}
	}
}
