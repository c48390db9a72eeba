package preflight

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestCheckOpensFiles: the check finds files for which a witness or a peer would refuse this host.
func TestCheckOpensFiles(t *testing.T) {
	needs.CleanCheck(t)
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	key, err := mesh.NewKey(rand.Reader)
	if err == nil {
		err = mesh.WriteKey(file("mesh.key"), key)
	}
	if err == nil {
		err = os.WriteFile(file("open.key"), []byte("x"), 0o644)
	}
	if err == nil {
		err = os.Mkdir(file("other"), 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	client := func(until time.Duration) *x509.Certificate {
		return &x509.Certificate{Subject: pkix.Name{CommonName: "a"}, NotAfter: time.Now().Add(until), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	}
	ca, other := authority.New(t, dir), authority.New(t, file("other"))
	ca.Issue(t, "host", client(365*24*time.Hour))
	ca.Issue(t, "old", client(-time.Minute))
	ca.Issue(t, "aged", client(29*24*time.Hour))
	ca.Issue(t, "server", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	ca.Issue(t, "read", client(365*24*time.Hour))
	if err := os.Chmod(file("read-key.pem"), 0o644); err != nil {
		t.Fatal(err)
	}
	other.Issue(t, "host", client(365*24*time.Hour))
	ca.Issue(t, "b", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	for name, tt := range map[string]struct {
		key, cert, watchdog, want string // part of the only finding; empty: there is none
	}{
		"all well":                             {"mesh.key", "host", "off", ""},
		"no key":                               {"no.key", "host", "off", "solovip keygen"},
		"a key that others read":               {"open.key", "host", "off", "chmod 600"},
		"no certificate":                       {"mesh.key", "nothing", "off", "no such file"},
		"one that has expired":                 {"mesh.key", "old", "off", "expired"},
		"one that ends soon":                   {"mesh.key", "aged", "off", "expires on "},
		"one of another authority":             {"mesh.key", "other/host", "off", "not signed by any CA in"},
		"a certificate's key that others read": {"mesh.key", "read", "off", "remedy: chmod o= " + file("read-key.pem")},
		"another node's":                       {"mesh.key", "b", "off", "is for CN=b, but this node is named a"},
		"one for servers":                      {"mesh.key", "server", "off", "incompatible key usage"},
		"no watchdog":                          {"mesh.key", "host", "required /dev/nothing", "would never hold a VIP"},
		"a watchdog that is a file":            {"mesh.key", "host", "preferred " + file("mesh.key"), "is not a device"},
	} {
		text := fmt.Sprintf("cluster c {\nnode a 127.0.0.1\nnode b 10.0.0.12\nkey_file %s\n}\nwitness {\nendpoints https://127.0.0.1:1\nca_file %s\ncert_file %s\ncert_key_file %s\n}\nfencing {\nwatchdog %s\n}\n",
			file(tt.key), file("ca.pem"), file(tt.cert+".pem"), file(tt.cert+"-key.pem"), tt.watchdog)
		if err := os.WriteFile(file("x.conf"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		site, report := config.LoadSite(file("x.conf"), config.Options{})
		if report.HasErrors() {
			t.Fatal(report.Errors())
		}
		var got bytes.Buffer
		found := Check(site, "")
		for _, f := range found {
			fmt.Fprintln(&got, f)
			if f.Pos.IsZero() {
				t.Errorf("%s: a finding without a place: %v", name, f)
			}
		}
		if tt.want == "" && len(found) > 0 || tt.want != "" && (len(found) != 1 || !strings.Contains(got.String(), tt.want)) {
			t.Errorf("%s: want %q, got\n%s", name, tt.want, &got)
		}
		if elsewhere := Check(site, "b"); len(elsewhere) > 0 {
			t.Errorf("%s: for another node: %v", name, elsewhere)
		}
	}
	if _, err := checkedHost(&config.Config{Cluster: &config.Cluster{Nodes: []config.Member{{Name: "a", Addr: netip.MustParseAddr("10.0.0.1")}}}}, "z"); err == nil {
		t.Error("a node that is none")
	}
}

// TestCheckFindsWhatTheHostLacks: an interface or a source address that is missing is reported once, at its place, and
// only if solovip does not create it and nobody expects it later.
func TestCheckFindsWhatTheHostLacks(t *testing.T) {
	needs.CleanCheck(t)
	here := hostInterface(t)
	for name, tt := range map[string]struct {
		global, lines string
		want          []string // the beginning of each finding
	}{
		"all there":         {"", "interface here\nmcast_src_ip 127.0.0.1", nil},
		"no such interface": {"", "interface none0", []string{"x.conf:5:11: warning: this host has no interface none0: V is in FAULT"}},
		"one of an address": {
			"", "interface here\nvirtual_ipaddress_excluded {\n10.0.0.4 dev none0\n10.0.0.5 dev none0\n}",
			[]string{"x.conf:7:1: warning: this host has no interface none0"},
		},
		"one of a route": {
			"", "interface here\nvirtual_routes {\n10.0.0.0/8 dev none0\n10.1.0.0/16 dev none1 no_track\n}",
			[]string{"x.conf:4:15: warning: this host has no interface none0"},
		},
		"one that is not tracked": {
			"", "interface here\nvirtual_ipaddress_excluded {\n10.0.0.4 dev none0 no_track\n}",
			[]string{"x.conf:7:1: warning: this host has no interface none0: V runs without the address 10.0.0.4"},
		},
		"a tracked one":           {"", "interface here\ntrack_interface {\nnone0\nnone1 weight 5\n}", []string{"x.conf:7:1: warning: this host has no interface none0"}},
		"a reversed tracker":      {"", "interface here\ntrack_interface {\nnone0 weight 0 reverse\n}", nil},
		"a definition is missing": {"", "interface $IF", []string{"x.conf:5:11: warning: this host has no interface $IF"}},
		"it comes later":          {"dynamic_interfaces", "interface none0", nil},
		"solovip creates it":      {"", "interface here\nuse_vmac none0\nvirtual_ipaddress_excluded {\n10.0.0.4 dev none0\n}", nil},
		"and its address":         {"", "interface here\nuse_ipvlan none0 192.0.2.77", nil},
		"no such source":          {"", "interface here\nmcast_src_ip 192.0.2.77", []string{"x.conf:6:14: warning: this host does not have the address 192.0.2.77"}},
		"no such unicast source": {
			"", "interface here\nunicast_src_ip 192.0.2.77\nunicast_peer {\n192.0.2.1\n}",
			[]string{"x.conf:6:16: warning: this host does not have the address 192.0.2.77"},
		},
	} {
		text := "global_defs {\n" + tt.global + "\n}\nvrrp_instance V {\n" + strings.Replace(tt.lines, "interface here", "interface "+here, 1) + "\nvirtual_router_id 5\nvirtual_ipaddress {\n10.0.0.3\n}\n}\n"
		site, report := config.LoadSite("x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}, Dir: "/", Hostname: "here"})
		if report.HasErrors() {
			t.Fatalf("%s: %v", name, report.Errors())
		}
		found := Check(site, "")
		right := len(found) == len(tt.want)
		for i := range tt.want {
			right = right && strings.HasPrefix(strings.TrimPrefix(found[i].String(), "/"), tt.want[i])
		}
		if !right {
			t.Errorf("%s: got %v, want %q", name, found, tt.want)
		}
		if elsewhere := Check(site, "b"); len(elsewhere) > 0 {
			t.Errorf("%s: for another host: %v", name, elsewhere)
		}
	}
}

// hostInterface returns an interface of this host that can carry adverts.
func hostInterface(t *testing.T) string {
	t.Helper()
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(all, func(i net.Interface) bool { return i.Flags&net.FlagLoopback == 0 })
	if i < 0 {
		t.Skip("this host has no interface but lo")
	}
	return all[i].Name
}

// TestCheckOpensWhatIsNotOfACluster: the check finds notify FIFOs to which nothing can be written, and files because of
// which no mail will be sent, or which others may read.
func TestCheckOpensWhatIsNotOfACluster(t *testing.T) {
	needs.CleanCheck(t)
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"secret": 0o600, "open": 0o644} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("x"), mode); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	const mail = "smtp_server 10.0.0.9\n}\nmail {\nusername u\npassword_file "
	const noPipe = "the file exists, but is not a named pipe"
	for global, want := range map[string]string{ // the only finding; empty: none
		"notify_fifo DIR/pipe":            "",
		"notify_fifo DIR/new":             "",
		"notify_fifo DIR/open":            "x.conf:2:13: warning: no events are written to the notify FIFO DIR/open: " + noPipe,
		"vrrp_notify_fifo DIR":            "x.conf:2:18: warning: no events are written to the notify FIFO DIR: " + noPipe,
		"lvs_notify_fifo DIR/nothing/new": "x.conf:2:17: warning: no events are written to the notify FIFO DIR/nothing/new: stat DIR/nothing: no such file",
		mail + "DIR/secret":               "",
		mail + "DIR/open":                 "x.conf:4:1: warning: password_file DIR/open has mode 0644",
		mail + "DIR/nothing":              "x.conf:4:1: warning: no mail will be sent: open DIR/nothing: no such file",
	} {
		text := strings.ReplaceAll("global_defs {\n"+global+"\n}\n", "DIR", dir)
		site, report := config.LoadSite("x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}, Dir: "/", Hostname: "here"})
		if report.HasErrors() {
			t.Fatalf("%s: %v", global, report.Errors())
		}
		found := Check(site, "")
		if want == "" && len(found) > 0 || want != "" && (len(found) != 1 || !strings.HasPrefix(strings.TrimPrefix(found[0].String(), "/"), strings.ReplaceAll(want, "DIR", dir))) {
			t.Errorf("%s: got %v, want %q", global, found, want)
		}
	}
}

// siteOf loads a configuration that has no errors.
func siteOf(t *testing.T, text string) *config.Site {
	t.Helper()
	site, report := config.LoadSite("x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}, Dir: "/", Hostname: "here"})
	if report.HasErrors() {
		t.Fatal(report.Errors())
	}
	return site
}

// TestCheckNamesAllThatCannotWork: each thing that the host lacks gets one warning, which names all that depends on it.
func TestCheckNamesAllThatCannotWork(t *testing.T) {
	needs.CleanCheck(t)
	const server = "virtual_server 10.0.0.3 80 {\nprotocol TCP\nreal_server 127.0.0.1 80 {\n}\n}\n"
	const bfd = "bfd_instance b {\nneighbor_ip 192.0.2.2\nsource_ip 192.0.2.77\n}\n"
	two := func(lines string) string {
		return fmt.Sprintf("vrrp_instance V {\n%s\nvirtual_router_id 5\n}\nvrrp_instance W {\n%[1]s\nvirtual_router_id 6\n}\n", lines)
	}
	dir := t.TempDir()
	for text, want := range map[string]string{ // part of the only finding; empty: none
		two("interface none0"): "none0: V, W are in FAULT",
		two("interface " + hostInterface(t) + "\nmcast_src_ip 192.0.2.77"): "the source of adverts: V, W are in FAULT",
		bfd: "192.0.2.77, the source of BFD packets: bfd_instance b is down",
		bfd + "static_ipaddress {\n192.0.2.77 dev lo\n}\n": "",
		"static_ipaddress {\n10.1.1.1/24 dev none0\n}\n":   "x.conf:2:1: warning: this host has no interface none0",
		"static_routes {\n10.1.0.0/16 dev none0\n}\n":      "x.conf:1:1: warning: this host has no interface none0",
		"net_namespace_ipvs none0\n" + server: "x.conf:1:1: warning: none of the virtual servers will work: " +
			"there is no network namespace none0",
		"track_file f {\nfile " + dir + "/f\n}\n":      "",
		"track_file f {\nfile " + dir + "/none/f\n}\n": "x.conf:1:12: warning: there is no directory " + dir + "/none",
	} {
		found := Check(siteOf(t, text), "")
		if want == "" && len(found) > 0 || want != "" && (len(found) != 1 || !strings.Contains(found[0].String(), want)) {
			t.Errorf("%sgot %v, want %q", text, found, want)
		}
	}
}

// TestCheckFindsMissingCapabilities: root in a container learns that no node starts there. An ordinary user, and who checks
// for another host, is not told so.
func TestCheckFindsMissingCapabilities(t *testing.T) {
	needs.Namespaces(t)
	site := siteOf(t, "global_defs {\n}\n")
	runtime.LockOSThread() // only this thread is changed, and it ends with the test
	header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	if err := unix.Capget(&header, &sets[0]); err != nil {
		t.Fatal(err)
	}
	sets[0].Effective &^= 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW
	if err := unix.Capset(&header, &sets[0]); err != nil {
		t.Fatal(err)
	}
	const want = "error: root does not have CAP_NET_ADMIN and CAP_NET_RAW"
	if found := Check(site, ""); len(found) != 1 || !strings.Contains(found[0].String(), want) {
		t.Errorf("as root: %v", found)
	}
	if found := Check(site, "b"); len(found) > 0 {
		t.Errorf("for another host: %v", found)
	}
	const nobody = 65534
	if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, 0, nobody, 0); errno != 0 {
		t.Fatal(errno)
	}
	if found := Check(site, ""); len(found) > 0 {
		t.Errorf("as an ordinary user: %v", found)
	}
}
