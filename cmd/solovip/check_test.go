package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/testing/compute"
)

// TestWhatLoadsStarts: if a configuration of supported keywords has no errors, the daemon's settings, its node and
// its balancer accept it, however strange its values are. What cannot run is either reported at its line, or made
// to run as in keepalived.
func TestWhatLoadsStarts(t *testing.T) {
	compute.Take(t)
	seeds := compute.Seeds(t, 3000)
	files := len(seeds)
	g := newWriter(t)
	passed := 0
	for _, seed := range seeds {
		text := g.file(seed)
		site, report := config.LoadSite("x.conf", config.Options{
			FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}, Dir: "/", Hostname: "here",
			Program: func(string, string) error { return nil },
			User:    func(name, _ string) (bool, error) { return name == "root", nil },
			Safe:    func([]string) error { return nil },
		})
		if report.HasErrors() {
			continue
		}
		passed++
		checkStart(site, report, "a")
		for _, f := range report.Errors() {
			t.Errorf("seed %d: it loads, and does not start: %v\n%s", seed, f, text)
		}
		if t.Failed() {
			t.Fatalf("replay: go test ./cmd/solovip -run %s -seeds 1 -seed %d", t.Name(), seed)
		}
	}
	if passed < files/10 {
		t.Errorf("%d of %d files are without errors: too few to show anything", passed, files)
	}
	t.Logf("%d of %d files are without errors", passed, files)
}

// writer writes random files with the keywords in config/keywords.md.
type writer struct {
	sections map[string][][]string // rows: keyword, args, block, state
	r        *rand.Rand
	b        strings.Builder
}

func newWriter(t *testing.T) *writer {
	t.Helper()
	data, err := os.ReadFile("../../config/keywords.md")
	if err != nil {
		t.Fatal(err)
	}
	w := &writer{sections: make(map[string][][]string)}
	section := ""
	for line := range strings.Lines(string(data)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "## "); ok {
			name, parent, _ := strings.Cut(name, ": ")
			section = name
			w.sections[section] = append([][]string(nil), w.sections[parent]...)
		}
		f := strings.Split(strings.Trim(strings.TrimSpace(line), "|"), "|")
		if len(f) != 5 {
			continue
		}
		for i := range f {
			f[i] = strings.TrimSpace(f[i])
		}
		if f[3] == "yes" {
			w.sections[section] = append(w.sections[section], f)
		}
	}
	return w
}

// values are sample values for keywords. Some keywords have valid ones; anything is for all others.
var values = map[string]string{
	"interface": "eth0 eth1", "state": "MASTER BACKUP", "priority": "1 100 254 255", "advert_int": "1 0.5 3 40.95 200 255", "version": "2 3",
	"vrrp_version": "2 3", "lb_algo": "rr wlc sh", "lvs_sched": "rr mh", "lb_kind": "NAT DR TUN", "lvs_method": "NAT DR TUN", "protocol": "TCP UDP SCTP",
	"virtual_router_id": "1 2 3 4 5 6 7 8 9 10", "auth_type": "PASS AH", "script": "/bin/true", "track_file": "f", "file": "/tmp/f", "path": "/",
	"misc_path": "/bin/true", "script_user": "root daemon", "user": "root daemon", "quorum": "1 2 3", "hysteresis": "0 1 5", "unicast_src_ip": "10.0.0.1 10.0.0.1/24",
	"digest": "0123456789abcdef0123456789abcdef", "regex": "a.b", "weight": "0 1 2 -2 10", "ip_family": "inet inet6", "sorry_server": "10.0.0.9",
	"ca": "/tmp/ca", "certificate": "/tmp/cert", "key": "/tmp/key", "lvs_sync_daemon": "eth0", "payload": "00ff", "mcast_src_ip": "10.0.0.1",
}

const anything = "0 1 2 5 100 255 256 70000 0.5 x on off 10.0.0.3 10.0.0.4/24 2001:db8::1 eth0 V1 /bin/true"

func (w *writer) pick(words string) string {
	all := strings.Fields(words)
	return all[w.r.IntN(len(all))]
}

func (w *writer) value(keyword string) string {
	if usual, ok := values[keyword]; ok && w.r.IntN(20) > 0 {
		return w.pick(usual)
	}
	if w.r.IntN(3) > 0 {
		return w.pick("1 2 5 on")
	}
	return w.pick(anything)
}

func (w *writer) line(format string, args ...any) { fmt.Fprintf(&w.b, format+"\n", args...) }

// file returns the file for a seed.
func (w *writer) file(seed uint64) string {
	w.r, w.b = rand.New(rand.NewPCG(seed, 1)), strings.Builder{}
	if w.r.IntN(2) == 0 {
		w.line("global_defs {")
		w.some("global_defs", 3)
		w.line("}")
	}
	w.line("track_file f {\nfile /tmp/f\n}\nvrrp_script s {\nscript /bin/true")
	w.some("vrrp_script", 2)
	w.line("}\nvirtual_server_group g {\n10.0.1.%d 80\n%s\n}", 1+w.r.IntN(3), w.pick("10.0.1.2-4 10.0.1.8/30 2001:db8::5"))
	for i := range w.r.IntN(4) {
		w.line("vrrp_instance V%d {\ninterface %s\nvirtual_router_id %d", i+1, w.pick("eth0 eth1"), 10*i+1+w.r.IntN(9))
		w.some("vrrp_instance", 4)
		w.line("}")
	}
	if w.r.IntN(3) == 0 {
		w.line("vrrp_sync_group G {\ngroup {\nV1\nV2\n}\n}")
	}
	for range w.r.IntN(3) {
		w.line("virtual_server %s {", w.pick("10.0.1.1|80 10.0.1.2|80 10.0.1.2 fwmark|3 group|g 2001:db8::5|80"))
		w.some("virtual_server", 4)
		w.line("}")
	}
	if w.r.IntN(4) == 0 {
		w.line("cluster c {\nnode a 10.0.0.11\nnode b 10.0.0.12\n%s\ninsecure on\n}", w.pick("witness|w|10.0.0.13 #"))
		if w.r.IntN(2) == 0 {
			w.line("witness {\nendpoints http://10.0.0.13:2379\ntiming %s\n}", w.pick("auto fast wan 1|4|5 50ms|500ms|2s"))
		}
		if w.r.IntN(2) == 0 {
			w.line("guard web {\nprotects V1\nsystemd nginx")
			w.line("stop_timeout %s\n}", w.pick("1 5s 200ms"))
		}
	}
	return strings.ReplaceAll(w.b.String(), "|", " ")
}

// some writes about n random statements of a section.
func (w *writer) some(section string, n int) {
	rows := w.sections[section]
	for range n + w.r.IntN(3) {
		row := rows[w.r.IntN(len(rows))]
		switch keyword, args, block := row[0], row[1], row[2]; {
		case keyword == "interface" || keyword == "virtual_router_id":
		case block == "*":
			w.line("%s {", keyword)
			for range 1 + w.r.IntN(3) {
				w.line("%s", w.entry(keyword))
			}
			w.line("}")
		case keyword == "real_server":
			w.line("real_server %s {", w.pick("10.9.0.1|80 10.9.0.2|80 10.9.0.3 2001:db8::9|80"))
			w.some(block, 2)
			w.line("}")
		case block != "-":
			w.line("%s {", keyword)
			w.some(block, 2)
			w.line("}")
		case args == "0" || args == "?" && w.r.IntN(2) == 0:
			w.line("%s", keyword)
		default:
			w.line("%s %s", keyword, w.value(keyword))
		}
	}
}

// entry returns an entry for a block that has entries.
func (w *writer) entry(block string) string {
	switch block {
	case "track_script":
		return w.pick("s s|weight|5 nosuch")
	case "track_interface":
		return w.pick("eth0 eth1 eth2|weight|-5")
	case "unicast_peer":
		return w.pick("10.0.0.2 10.0.0.3/24")
	case "virtual_routes":
		return w.pick("10.1.0.0/16|via|10.0.0.2 default|dev|eth0|table|7 10.2.0.0/16 fd00::/8|via|fe80::1 10.3.0.0/16|via|10.0.0.2|mtu|lock|1400")
	case "virtual_rules":
		return w.pick("from|10.0.0.3|table|7 fwmark|8/15|table|main|priority|3 table|9|inet6|priority|4 iif|eth0")
	case "virtual_ipaddress":
		return w.pick("10.0.2.1 10.0.2.2/24 10.0.2.3/24|dev|eth1|use_vmac 10.0.2.4/24|brd|+|label|eth0:1 10.0.2.1 2001:db8::1/64")
	}
	return w.pick("10.0.3.1 10.0.3.2/24 2001:db8::7/64 10.0.2.1")
}

// TestCheckShowsArgumentsOnATerminal: whoever looks for a mistake has to see the line. A log must not get it, and nobody a password.
func TestCheckShowsArgumentsOnATerminal(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keepalived.conf")
	const conf = `vrrp_script flag {
    script "[[ -f /run/maintenance ]] && exit 1"
}
vrrp_script db {
    script "/no/mysqladmin ping -phunter2"
}
vrrp_script queue {
    script "/no/check --queue orders --password hunter3"
}
`
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, out, _ := solovip(t, "config", "check", file); !strings.Contains(out, `"[[ ** `) || strings.Contains(out, "orders") {
		t.Errorf("in a pipe:\n%s", out)
	}
	screen, name := openTerminal(t, 120)
	terminal, err := os.OpenFile(name, os.O_WRONLY|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	run(t.Context(), []string{"solovip", "config", "check", file}, terminal, terminal)
	if err := terminal.Close(); err != nil {
		t.Fatal(err)
	}
	shown, _ := io.ReadAll(screen) // it ends with EIO, because the terminal is closed
	for _, want := range []string{`"[[ -f /run/maintenance ]] && exit 1"`, "ping -p*******", "--queue orders --password *"} {
		if !strings.Contains(string(shown), want) || strings.Contains(string(shown), "hunter") {
			t.Errorf("want %s, and no password, on a terminal:\n%s", want, shown)
		}
	}
}
