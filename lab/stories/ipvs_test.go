package stories_test

import (
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/vm"
	"github.com/solovip/solovip/lab/vmtest"
)

// keywordsOfServers is the virtual machine in which keepalived and solovip read the pieces of served.
var keywordsOfServers = vmtest.Shared{Name: "keywords", Machine: vm.Machine{
	Modules:  []string{"ip_vs", "veth", "bridge"},
	Spare:    []string{"ip_vs_rr", "ip_vs_wlc", "ip_vs_sh", "ip_vs_mh", "ip_vs_pe_sip", "nf_conntrack_sip", "nf_conntrack"},
	Programs: []string{"ip", "ipvsadm", "/usr/sbin/keepalived", "/usr/sbin/nginx", "/bin/bash"},
	Env:      []string{binaryEnv + "=/solovip"},
	Fast:     true,
}}

// piece is a row of served.
type piece struct {
	of     string // section/keyword
	text   string
	number int  // M in its text, and the end of its addresses
	alone  bool // keepalived 2.2.7 ignores the keyword
	heard  bool // only the first requests that servers hear are compared with keepalived's
}

// pieces returns the rows of served and servedByEach.
func pieces() (all []piece) {
	rows := served
	for _, section := range []string{"TCP_CHECK", "HTTP_GET", "SSL_GET", "SMTP_CHECK", "DNS_CHECK", "UDP_CHECK"} {
		for row := range strings.Lines(strings.TrimSpace(servedByEach)) {
			if keyword, _, _ := strings.Cut(row, " "); !strings.Contains(served, "\n"+section+"/"+keyword+" ") {
				rows += "\n" + section + "/" + row
			}
		}
	}
	for row := range strings.Lines(rows) {
		if of, text, ok := strings.Cut(strings.TrimSpace(row), " = "); ok {
			text, alone := strings.CutPrefix(text, "!")
			text, heard := strings.CutPrefix(text, "?")
			all = append(all, piece{of, text, 101 + len(all), alone, heard})
		}
	}
	return all
}

// ports are those where the servers understand a checker, and another one of the same kind.
var ports = map[string][2]string{
	"SSL_GET": {"443", "444"}, "SMTP_CHECK": {"25", "26"}, "host": {"25", "26"}, "DNS_CHECK": {"53", "54"}, "UDP_CHECK": {"7", "8"},
}

// conf returns the piece as a configuration, with or without its keyword.
func (p piece) conf(with bool, dir string) string {
	section, _, _ := strings.Cut(p.of, "/")
	port, known := ports[section]
	if !known {
		port = [2]string{"80", "81"}
	}
	head, tail := "", ""
	block := func(line string) { head, tail = head+line+" {\n", "}\n"+tail }
	if section != "root" && !strings.HasPrefix(p.text, "/") {
		block("virtual_server V 80")
		if !strings.Contains(p.text, "warmup") {
			head += "warmup 0\n"
		}
		switch {
		case section == "DNS_CHECK" || section == "UDP_CHECK":
			head += "protocol UDP\n"
		case !strings.Contains(p.text, "protocol "):
			head += "protocol TCP\n"
		}
		if section != "virtual_server" {
			block("real_server R " + port[0])
		}
		switch section {
		case "virtual_server", "real_server":
		case "url":
			block("HTTP_GET")
			head += "retry 0\n"
			block("url")
		case "host":
			block("SMTP_CHECK")
			block("host")
		case "HTTP_GET", "SSL_GET":
			block(section)
			head += "url {\npath /\n}\n"
		case "UDP_CHECK":
			block(section)
			if !strings.Contains(p.text, "require_reply") {
				head += "require_reply\n"
			}
		default:
			block(section)
		}
	}
	text := head
	for line := range strings.SplitSeq(strings.ReplaceAll(strings.TrimPrefix(p.text, "/"), "\n", " | "), " | ") {
		line, plus := strings.CutPrefix(line, "+")
		line, minus := strings.CutPrefix(line, "-")
		if plus == minus || plus == with {
			text += line + "\n"
		}
	}
	words := map[string]string{
		"M": strconv.Itoa(p.number), "P": port[0], "Q": port[1], "C": "9", "DIR": dir,
		"TELL": dir + "/tell", "FAIL": dir + "/fail", "WHO": dir + "/who",
	}
	for i, word := range []string{"V", "R", "S", "T", "N", "D"} {
		words[word] = fmt.Sprintf("10.%d.%d.%d", 5+i, p.number/200, p.number%200+1)
	}
	return regexp.MustCompile(`\b[A-Z]+\b`).ReplaceAllStringFunc(text+tail, func(word string) string {
		if value, ok := words[word]; ok {
			return value
		}
		return word
	})
}

// mentions matches an address of a piece, or its number as a firewall mark.
var mentions = regexp.MustCompile(`\b10\.(?:[5-9]|10)\.(\d+)\.(\d+)\b|(?:-f|FWM) (\d+)`)

// about returns the number of the piece that a text is about; 0: of none.
func about(text string) int {
	m := mentions.FindStringSubmatch(text)
	if m == nil {
		return 0
	}
	high, _ := strconv.Atoi(m[1]) // empty for a mark
	low, _ := strconv.Atoi(m[2])
	mark, _ := strconv.Atoi(m[3])
	return max(mark, high*200+low-1)
}

// lookingOn is how long each daemon is watched. No check is due near its end.
const lookingOn = 11600 * time.Millisecond

// play runs a daemon with all pieces, and returns what was seen.
func (w *watcher) play(m, servers *machine, start starter, with bool) sights {
	m.b.t.Helper()
	_ = os.Remove(filepath.Join(m.dir, "log")) // of the daemon before this one
	mortal := func(verb string) {
		m.b.run("ip", "-n", m.b.ns(servers.name), "route", verb, "local", "10.10.0.0/16", "dev", "lo")
	}
	mortal("add")
	ran := filepath.Join(m.dir, "ran")
	if err := errors.Join(os.RemoveAll(ran), os.Mkdir(ran, 0o755)); err != nil {
		m.b.t.Fatal(err)
	}
	conf := "global_defs {\nscript_user root\nlvs_notify_fifo @DIR@/fifo\n}\ntrack_file five {\nfile @DIR@/five\n}\ntrack_file two {\nfile @DIR@/two\n}\n"
	for _, p := range pieces() {
		conf += p.conf(with, m.dir)
	}
	w.enter("")
	start(m, m.write("a.conf", conf, 0o644))
	m.b.await(60*time.Second, "checks", w.begun, m)
	<-time.After(lookingOn / 3)
	mortal("del")
	<-time.After(lookingOn - lookingOn/3)
	w.enter("table")
	for _, line := range append(m.table(), m.thresholds()...) {
		w.see(line, line)
	}
	m.failures(w)
	w.enter("stop")
	m.stop()
	return w.enter("")
}

// failures reports the servers whose failures the log repeats, of those pieces that are about it.
func (m *machine) failures(w *watcher) {
	m.b.t.Helper()
	for line := range m.repeated() {
		if slices.ContainsFunc(pieces(), func(p piece) bool { return p.number == about(line) && strings.HasSuffix(p.of, "log_all_failures") }) {
			w.see(line, "the log repeats failures")
		}
	}
}

// once matches what differs in lines of the log that say the same: the time, and the number of the attempt.
var once = regexp.MustCompile(`^time=\S+|^.*? \d\d:\d\d:\d\d \d+: |\bretry \d+`)

// repeated returns what the log says at least three times.
func (m *machine) repeated() iter.Seq[string] {
	m.b.t.Helper()
	text, err := os.ReadFile(filepath.Join(m.dir, "log"))
	if err != nil {
		m.b.t.Fatal(err)
	}
	return func(yield func(string) bool) {
		times := map[string]int{}
		for line := range strings.Lines(string(text)) {
			line = once.ReplaceAllString(line, "")
			if times[line]++; times[line] == 3 && !yield(line) {
				return
			}
		}
	}
}

// thresholds returns the lines of `ipvsadm` with the limits of real servers.
func (m *machine) thresholds() (lines []string) {
	m.b.t.Helper()
	out, err := exec.Command("ip", "netns", "exec", m.b.ns(m.name), "ipvsadm", "-Ln", "--thresholds").CombinedOutput()
	if err != nil {
		m.b.t.Fatalf("ipvsadm: %v: %s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		if words := strings.Fields(line); len(words) > 2 && words[0] == "->" && words[2] != "0" {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return lines
}

// same reports whether the same was seen at the same times.
func same(a, b map[string][]time.Duration) bool {
	const slack = 600 * time.Millisecond
	for what := range a {
		if len(a[what]) != len(b[what]) {
			return false
		}
		for i := range a[what] {
			if (a[what][i] - b[what][i]).Abs() > slack {
				return false
			}
		}
	}
	return len(a) == len(b)
}

// requests returns the requests that reached servers, each once.
func requests(seen map[string][]time.Duration) map[string][]time.Duration {
	first := map[string][]time.Duration{}
	for what, times := range seen {
		if strings.HasPrefix(what, "10.") && !strings.Contains(what, "QUIT") { // keepalived does not always come that far
			first[what] = times[:1]
		}
	}
	return first
}

// told returns what was seen as text.
func told(seen map[string][]time.Duration) string {
	var lines []string
	for what, times := range seen {
		line := "\n    " + what
		for _, at := range times {
			line += fmt.Sprintf(" %.1f", at.Seconds())
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// staged returns a machine for daemons, another one with the servers of all pieces, and a watcher of both.
func staged(t *testing.T) (w *watcher, m, servers *machine) {
	t.Helper()
	b := newBench(t, "10.2.0")
	w, m, servers = &watcher{}, b.machine("d", 1), b.machine("s", 10)
	w.listens(servers)
	w.sniff(servers)
	b.run("ip", "-n", b.ns("sw"), "link", "add", "other", "type", "veth", "peer", "name", "eth1", "netns", b.ns("d"))
	b.run("ip", "-n", b.ns("sw"), "link", "set", "other", "master", "br0", "up")
	for _, args := range []string{
		"addr add 10.4.0.1/24 dev eth1", "link set eth1 up",
		"route add 10.0.0.0/8 via 10.2.0.10 dev eth0", "route add 10.0.0.0/8 via 10.4.0.10 dev eth1 metric 9",
		"route add 10.0.0.0/8 via 10.4.0.10 dev eth1 table 5", "rule add fwmark 5 table 5",
	} {
		b.run(append([]string{"ip", "-n", b.ns("d")}, strings.Fields(args)...)...)
	}
	w.reads(m, "fifo")
	w.reads(m, "scripts")
	if err := os.Chmod(filepath.Dir(b.dir), 0o755); err != nil { // so that every user can run the scripts
		t.Fatal(err)
	}
	m.write("five", "5\n", 0o644)
	m.write("two", "2\n", 0o644)
	m.write("tell", "#!/bin/sh\necho $* >@DIR@/scripts\n", 0o755)
	m.write("fail", "#!/bin/sh\necho $* >@DIR@/scripts\nmkdir @DIR@/ran/$1\n", 0o755)
	m.write("who", "#!/bin/sh\necho $* $(id -u) >@DIR@/scripts\n", 0o755)
	return w, m, servers
}

// TestVMKeywordsOfServers takes each piece with and without its keyword. With it, solovip has the same table, asks the
// same of servers at the same times, and runs the same scripts as keepalived. Without it, that differs.
func TestVMKeywordsOfServers(t *testing.T) {
	load.SearchOnly(t, load.Emulator)
	balanced(t, &keywordsOfServers, func(t *testing.T) {
		w, m, servers := staged(t)
		theirs := w.play(m, servers, (*machine).checker, true)
		<-time.After(61 * time.Second) // so long the kernel keeps the ports that bind_port names; it takes no time outside
		ours, without := w.play(m, servers, (*machine).solovip, true), w.play(m, servers, (*machine).solovip, false)
		for _, p := range pieces() {
			n := p.number
			if same(ours[n], without[n]) {
				t.Errorf("%s has no effect:%s", p.of, told(ours[n]))
			}
			if p.heard {
				theirs[n], ours[n] = requests(theirs[n]), requests(ours[n])
			}
			if !p.alone && !same(theirs[n], ours[n]) {
				t.Errorf("%s: keepalived:%s\n  solovip:%s", p.of, told(theirs[n]), told(ours[n]))
			}
		}
	})
}
