package stories_test

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// forOperators are the documents whose commands TestDocuments types.
var forOperators = []string{
	"README.md", "README.zh.md", "deploy/README.md", "docs/tasks/cluster.md", "docs/reference/configuration.md",
	"docs/reference/daemon.md", "docs/troubleshooting/faq.md", "docs/reference/fencing.md", "docs/tasks/guards.md",
	"lab/README.md", "docs/reference/limits.md", "docs/tasks/migrating.md", "docs/tasks/monitoring.md",
	"docs/reference/network.md", "docs/reference/modes.md", "docs/operations.md", "docs/reference/reloading.md", "docs/internals/scale.md",
	"docs/tasks/upgrading.md", "docs/tasks/virtual-servers.md",
	"docs/tasks/witness.md", "docs/tasks/maintenance.md", "docs/reference/status.md", "docs/reference/members.md",
	"docs/reference/joining.md", "docs/reference/mode-quorum.md", "docs/reference/mode-veto.md", "docs/reference/mode-vrrp.md",
	"docs/reference/etcd.md", "docs/reference/supervision.md", "docs/reference/ipvs.md", "docs/reference/releases.md",
	"docs/tasks/split.md", "docs/reference/json.md", "docs/reference/log.md", "docs/reference/problems.md",
}

// notTyped are the commands of these documents that TestDocuments leaves out, by how they begin.
var notTyped = []string{
	"make ",        // CI runs the demo and the tests; the comparison takes an hour
	"solovip lab ", // minutes or hours each; packages lab and lab/netns play the scenarios
	"docker ",      // there is no engine where the tests run; see package deploy
	"scp ",         // the hosts have no SSH

	"solovip init --vip ", "solovip init --no-witness ", // TestTutorial and TestTwoHosts type them

	"mkdir -p /srv/solovip ", "install -m 644 solovip-key.asc ", "echo 'deb ", // the tests of the apt repository type them

	"dpkg -i solovip_VERSION_", "rpm -U --oldpackage ", // TestPackageKeepsTheConfiguration types them
}

// command finds a line of a block of code that is a command, unlike configuration or output. Examples that have a prompt are
// compared with the program's output: see printsAsShown.
var command = regexp.MustCompile(`^(solovip|systemctl|journalctl|make|curl|openssl|docker|kubectl|ansible-playbook|dpkg|rpm|install|cp|scp|mkdir|mv|rm|nft|tcpdump|busctl|echo|for) [^ ]`)

// documents are the commands that the documents tell an operator to type.
type documents struct {
	mu    sync.Mutex
	typed map[string]bool // by command, without its comment
}

func readDocuments(t *testing.T) *documents {
	t.Helper()
	d := &documents{typed: map[string]bool{}}
	comment := regexp.MustCompile(`\s+# .*`)
	for _, name := range forOperators {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(followed, name) || name == twoHosts {
			text = printedStep.ReplaceAll(text, nil) // TestTutorial types these
		}
		fenced, open := false, ""
		for line := range strings.Lines(string(text)) {
			code := comment.ReplaceAllString(strings.TrimSpace(line), "")
			if strings.HasPrefix(code, "```") {
				fenced = !fenced
			}
			if open == "" && (!fenced && !strings.HasPrefix(line, "    ") || !command.MatchString(code)) {
				continue
			}
			if open += code + "\n"; !strings.HasSuffix(code, `\`) && (!strings.HasPrefix(open, "for ") || code == "done") {
				d.typed[strings.TrimSpace(open)], open = false, ""
			}
		}
	}
	return d
}

// find returns a command of the documents, which counts as typed. It is given in full, or by its beginning and "...". fill has
// pairs of a placeholder and its value.
func (d *documents) find(tb testing.TB, text string, fill ...string) string {
	tb.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	found := slices.DeleteFunc(slices.Collect(maps.Keys(d.typed)), func(c string) bool {
		start, short := strings.CutSuffix(text, "...")
		return c != text && (!short || !strings.HasPrefix(c, start))
	})
	if len(found) != 1 {
		tb.Fatalf("the documents have %d commands like %q: %q", len(found), text, found)
	}
	d.typed[found[0]] = true
	return strings.NewReplacer(fill...).Replace(found[0])
}

// operator types commands of the documents on one host.
type operator struct {
	*systemd
	docs *documents
}

// tries types a command of the documents.
func (o operator) tries(text string, fill ...string) (string, error) {
	o.b.t.Helper()
	return o.atTerminal(o.docs.find(o.b.t, text, fill...))
}

// atTerminal types commands at a terminal, in /srv, and answers a question with yes. A curl fails if the server reports an error.
// There is no pager, because nobody is here to quit it. The result has the text that the terminal would show, without its colours.
func (o operator) atTerminal(commands string) (string, error) {
	const terminal = `cd /srv; echo fail-with-body >.curlrc
		echo y | CURL_HOME=/srv SYSTEMD_PAGER= SHELL=/bin/sh script -qec "$0" /dev/null`
	out, err := o.in("sh", "-c", terminal, commands)
	return terminalCodes.ReplaceAllString(out, ""), err
}

var terminalCodes = regexp.MustCompile(`\r|\x1b\[[\d;]*m`)

// types does the same, and fails the test unless the command succeeds.
func (o operator) types(text string, fill ...string) string {
	o.b.t.Helper()
	out, err := o.tries(text, fill...)
	if err != nil {
		o.b.t.Fatalf("%s: %v\n%s", text, err, out)
	}
	return out
}

// sees does the same, and fails the test unless the output has the words.
func (o operator) sees(words, text string, fill ...string) {
	o.b.t.Helper()
	if out := o.types(text, fill...); !strings.Contains(out, words) {
		o.b.t.Errorf("%s does not say %q:\n%s", text, words, out)
	}
}

// changing finds what differs between two runs of a command: the version, dates, times and ages, but no address or priority.
var changing = regexp.MustCompile(`solovip \d[^)]*|\d{4}-\d\d-\d\d [\d:]+|\d+ min( \d+ s)?|[\d.]+ ?m?s\b`)

// printsAsShown waits until a command prints what a document shows after it, except for times.
func (o operator) printsAsShown(document, prompt, command string) {
	t := o.b.t
	t.Helper()
	text, err := os.ReadFile("../../" + document)
	if err != nil {
		t.Fatal(err)
	}
	_, shown, _ := strings.Cut(string(text), "\n"+prompt+command+"\n")
	if strings.HasPrefix(prompt, " ") {
		shown = regexp.MustCompile(`^(    .*\n|\n)*`).FindString(shown)
	} else {
		shown, _, _ = strings.Cut(shown, "```")
	}
	alike := func(s string) string {
		return strings.ReplaceAll(oneLine(changing.ReplaceAllString(s, "N")), "; not checked: link", "") // these hosts have no router
	}
	var out string
	defer func() {
		if alike(out) != alike(shown) {
			t.Logf("%s prints:\n%s", command, out)
		}
	}()
	o.b.await(30*time.Second, document+" shows what "+command+" prints", func() bool {
		out, _ = o.in(strings.Fields(command)...) // the output says more than the exit code
		return alike(out) == alike(shown)
	})
}

// file returns the path at which the test finds a file of the host.
func (o operator) file(path string) string { return fmt.Sprintf("/proc/%d/root%s", o.pid, path) }

func (o operator) holds() bool {
	out, _ := o.in("ip", "-o", "addr", "show", "eth0")
	return strings.Contains(out, " 10.0.0.100/")
}

// says reports whether the host's status has the words.
func (o operator) says(words string) bool {
	out, _ := o.in("solovip", "status") // the exit code is the verdict
	return strings.Contains(out, words)
}

// trio is the three hosts of the documents. The balancers run keepalived and nginx.
type trio struct {
	*bench
	lb01, lb02, w1 operator
}

func newTrio(t *testing.T, docs *documents) trio {
	t.Helper()
	load.Take(t, load.BootedHosts)
	b := newBench(t, "10.0.0")
	host := func(name, addr string) operator {
		h := b.host(t, name, addr, disk(t))
		h.must("hostname", name) // systemd has set that of the machine that runs the test
		return operator{h, docs}
	}
	s := trio{b, host("lb01", "10.0.0.11"), host("lb02", "10.0.0.12"), host("w1", "10.0.0.13")}
	for o, priority := range map[operator]string{s.lb01: "150", s.lb02: "100"} {
		conf := strings.NewReplacer("PRIORITY", priority, "10.97.0.30", "10.0.0.100", "id 30", "id 51").Replace(clusterConf)
		o.must("sh", "-c", "mkdir -p /etc/keepalived; cat >/etc/keepalived/keepalived.conf <<E\n"+conf+"E")
		o.must("systemctl", "enable", "--now", "nginx", "keepalived")
	}
	s.heldBy(s.lb01, s.lb02)
	return s
}

// heldBy waits until one balancer has the address, and the other one has not.
func (s trio) heldBy(holder, other operator) {
	s.t.Helper()
	s.await(30*time.Second, "the right balancer holds the address", func() bool { return holder.holds() && !other.holds() })
}

// well waits until lb01 holds, and the status of both balancers has the words.
func (s trio) well(words string) {
	s.t.Helper()
	var first, second string
	defer func() {
		if s.t.Failed() {
			s.t.Logf("lb01 says:\n%s\nlb02 says:\n%s", first, second)
		}
	}()
	s.await(30*time.Second, "lb01 holds, and both say "+words, func() bool {
		if !s.lb01.holds() || s.lb02.holds() {
			return false
		}
		first, _ = s.lb01.in("solovip", "status") // the exit code is the verdict
		second, _ = s.lb02.in("solovip", "status")
		return strings.Contains(first, words) && strings.Contains(second, words)
	})
}

// TestDocuments types each command of the documents for operators as it is written there, on hosts with systemd. It fails if a
// document has a command that it does not type.
func TestDocuments(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "script", "tcpdump", "busctl", "dbus-daemon", "etcd", "ansible-playbook")
	docs := readDocuments(t)
	parts := map[string]func(trio){"by hand": byHand, "the short way": theShortWay, "by Ansible": byAnsible}
	played := make(chan string, len(parts))
	t.Cleanup(func() {
		for c, typed := range docs.typed {
			left := slices.ContainsFunc(notTyped, func(start string) bool { return strings.HasPrefix(c, start) })
			if !typed && !left && len(played) == len(parts) {
				t.Errorf("no test types this command of the documents: %s", c)
			}
		}
	})
	for name, part := range parts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			part(newTrio(t, docs))
			played <- name
		})
	}
}

// byHand goes from keepalived through the modes vrrp and veto to mode lease, without init and join. lb02 has no package.
func byHand(s trio) {
	bin, err := binary()
	if err != nil {
		s.t.Fatal(err)
	}
	for _, o := range []operator{s.lb01, s.w1} {
		o.must("cp", "/srv/1.0.0.deb", "/srv/solovip_1.0.0_amd64.deb")
		o.types("dpkg -i solovip_*_amd64.deb")
	}
	s.run("cp", "-r", bin, "../../deploy/systemd", s.lb02.file("/srv"))
	s.lb02.installsByCopying()
	balancers := []operator{s.lb02, s.lb01}
	for _, o := range balancers {
		o.replacesKeepalived()
	}
	s.well("plain VRRP")

	s.lb02.removesTheCopiedFiles()
	s.lb02.installsByCopying()
	s.lb02.replacesKeepalived()
	s.well("plain VRRP")

	s.lb01.must("sh", "-c", "solovip config upgrade --node lb02=10.0.0.12 /etc/keepalived/keepalived.conf >/etc/solovip/solovip.conf")
	s.lb01.types("solovip keygen -o /etc/solovip/mesh.key")
	spread := func(to ...operator) {
		for _, o := range to {
			s.run("cp", "-p", s.lb01.file("/etc/solovip/solovip.conf"), s.lb01.file("/etc/solovip/mesh.key"), o.file("/etc/solovip"))
		}
	}
	spread(s.lb02)
	for _, o := range balancers {
		o.must("systemctl", "restart", "solovip")
	}
	s.well("veto")

	s.lb01.types("solovip config upgrade --node lb02=10.0.0.12 --witness...")
	spread(s.lb02, s.w1)
	s.lb01.types("openssl req -x509...")
	s.lb01.types("for host in...")
	for name, o := range map[string]operator{"lb01": s.lb01, "lb02": s.lb02, "w1": s.w1} {
		for from, to := range map[string]string{"ca.pem": "ca.pem", name + ".pem": "host.pem", name + "-key.pem": "host-key.pem"} {
			s.run("install", "-D", "-m", "600", s.lb01.file("/srv/"+from), o.file("/etc/solovip/tls/"+to))
		}
		o.types("solovip config check /etc/solovip/solovip.conf")
		o.types("solovip config check [FILE]", "[FILE]", "/etc/solovip/solovip.conf")
	}
	s.w1.types("systemctl enable --now solovip-witness")
	for _, o := range balancers {
		o.types("systemctl disable nginx")
		o.must("systemctl", "restart", "solovip")
	}
	s.well("OK: ")

	s.lb02.types("install -m 755 solovip /usr/bin/solovip")
	s.lb02.types("solovip node --take-over")
	s.w1.types("systemctl restart solovip-witness")
	s.well("OK: ")
	toThePackage(s)
	withOwnEtcd(s)
}

// installsByCopying installs the program and the units from /srv, without a package.
func (o operator) installsByCopying() {
	o.types("install -m 755 solovip /usr/bin/solovip")
	o.types("cp -r systemd/*...")
	o.types("systemctl daemon-reload")
}

// replacesKeepalived stops keepalived, and starts solovip on keepalived's configuration file.
func (o operator) replacesKeepalived() {
	o.types("mkdir -p /etc/solovip")
	o.types("echo 'include ...")
	o.types("solovip config check")
	o.types("systemctl disable --now keepalived")
	o.types("systemctl enable --now solovip")
}

// removesTheCopiedFiles undoes installsByCopying on a running node, and fails the test if a file of solovip is left.
func (o operator) removesTheCopiedFiles() {
	o.must("systemctl", "disable", "--now", "solovip", "solovip-enrolment", "solovip-renew.timer")
	o.types("rm /usr/bin/solovip ...")
	o.types("rm /etc/systemd/system/keepalived.service.d/solovip.conf")
	o.types("rm -rf /etc/solovip ...")
	o.types("systemctl daemon-reload")
	left := o.must("find", "/usr/bin", "/etc", "/var/lib", "/run", "-ignore_readdir_race", "-maxdepth", "4", "-path", "*solovip*")
	if left != "" {
		o.b.t.Errorf("these files are left after the removal:\n%s", left)
	}
	dropIns := o.must("systemctl", "show", "-P", "DropInPaths", "keepalived")
	if strings.Contains(dropIns, "/keepalived.service.d/") {
		o.b.t.Errorf("keepalived's unit is still changed after the removal, by %s", dropIns)
	}
}

// toThePackage replaces the program and the units that were copied to lb02.
func toThePackage(s trio) {
	s.lb02.must("cp", "/srv/1.0.0.deb", "/srv/solovip_1.0.0_amd64.deb")
	s.lb02.sees("a solovip that was installed before this package is still running", "dpkg -i solovip_*_amd64.deb")
	for _, c := range []string{"rm -f /etc/systemd/system/...", "systemctl reenable solovip", "solovip node --take-over"} {
		s.lb02.types(c)
	}
	if unit := s.lb02.must("systemctl", "show", "-P", "FragmentPath", "solovip"); !strings.Contains(unit, "/lib/systemd/system/") {
		s.t.Errorf("the unit is still %s", unit)
	}
	if left := s.lb02.must("find", "/etc/systemd/system", "-type", "f", "-name", "solovip*"); left != "" {
		s.t.Errorf("these copied files are left, and would outlast the package:\n%s", left)
	}
	s.well("OK: ")
}

// withOwnEtcd puts Debian's etcd in the place of the witness.
func withOwnEtcd(s trio) {
	s.w1.must("systemctl", "stop", "solovip-witness")
	const url, tls = "https://10.0.0.13:2379", "/etc/solovip/tls/"
	s.w1.must("systemd-run", "-p", "DefaultDependencies=no", "-p", "Type=notify", "etcd", "--data-dir", "/srv/etcd", "--listen-client-urls", url, "--advertise-client-urls", url,
		"--client-cert-auth", "--trusted-ca-file", tls+"ca.pem", "--cert-file", tls+"host.pem", "--key-file", tls+"host-key.pem")
	s.lb01.sees("lb02", "solovip witness setup...", "PASSWORD", "correct-horse")
}

// theShortWay makes a cluster by init and join, and operates it.
func theShortWay(s trio) {
	for _, o := range []operator{s.lb01, s.lb02, s.w1} {
		o.must("dpkg", "-i", "/srv/1.0.0.deb")
	}
	_, token, _ := strings.Cut(s.w1.types("solovip init lb01=..."), "solovip join ")
	s.lb02.types("solovip join TOKEN", "TOKEN", strings.Fields(token)[0])
	s.lb01.types("solovip join TOKEN", "TOKEN", strings.Fields(token)[0])
	s.well("OK: ")
	s.lb01.printsAsShown("README.md", "# ", "solovip status")
	s.lb01.printsAsShown("README.zh.md", "# ", "solovip status")
	s.lb01.printsAsShown("docs/reference/status.md", "    $ ", "solovip explain VI_1")
	s.w1.sees("solovip join", "solovip init --cluster edge...")
	s.w1.must("solovip", "renew", "--mesh-key")
	for _, part := range []func(trio){lookAround, moveTheAddress, cutTheNodes, useTheAPI, changeTheMembers} {
		part(s)
	}
}

func lookAround(s trio) {
	s.lb01.sees("OK: ", "solovip status")
	s.lb01.sees("lb01", "solovip events --since 24h")
	s.lb01.sees("active (running)", "systemctl status solovip")
	s.lb01.sees("MASTER", "journalctl -u solovip -n 50")
	s.lb01.sees("MASTER", "journalctl -u solovip SOLOVIP_CLAIM=VI_1")
	s.lb01.types("journalctl -u solovip -p warning")
	s.lb02.sees("VRRPv2, Advertisement", "tcpdump -ni IFACE proto 112", "IFACE", "eth0 -c 1")
	s.lb02.must("nft", "add table ip mine; add chain ip mine in; add rule ip mine in ip protocol vrrp accept")
	s.lb02.sees("vrrp", "nft list ruleset | grep -i vrrp")
}

func moveTheAddress(s trio) {
	s.lb01.sees("yes: ", "solovip ok-to-stop --wait 10m && systemctl reboot", "10m", "30s", "systemctl reboot", "true")
	s.lb02.sees("yes: ", "solovip ok-to-stop")
	s.lb01.types("nft delete table inet solovip")
	s.lb01.types("nft delete table arp solovip")
	s.lb01.types("systemctl stop solovip")
	s.heldBy(s.lb02, s.lb01)
	s.lb01.types("systemctl start solovip")
	s.well("OK: ")
}

func cutTheNodes(s trio) {
	s.lb01.sees("ether saddr", "solovip split --block all...")
	// On the backup, because a holder would stay fenced for long. TestSplitOnARealNode cuts one off.
	if out := s.lb02.types("solovip split --block vrrp,mesh,witness...", "30s", "2s", "lb02", "lb01"); strings.Contains(out, "warning:") {
		s.t.Errorf("the manual's first drill gets a warning:\n%s", out)
	}
	s.lb01.types("solovip split --block vrrp --direction...", "30s", "2s")
	s.lb01.types("solovip split --end")
	s.well("OK: ")
}

// withAll turns on what the documents ask by curl and busctl.
const withAll = `set -e
cd /etc/solovip
sed -i 's/^cluster .*{$/&\n    metrics 9650/' cluster.conf
(umask 077; solovip keygen >write.token)
cat >>solovip.conf <<E
api {
    write_token_file /etc/solovip/write.token
}
global_defs {
    enable_dbus
}
guard proxy {
    protects VI_1
    start /bin/true
    stop /bin/true
}
E
mkdir -p /run/dbus; systemd-run -p DefaultDependencies=no -p Type=notify dbus-daemon --system --nofork --nopidfile
systemctl restart solovip
`

// withServers adds a virtual server. Its worker answers also where the kernel has no IPVS.
const withServers = `cat >>/etc/solovip/solovip.conf <<E
virtual_server 10.0.0.100 8080 {
    protocol TCP
    real_server 10.0.0.1 80 {
    }
}
E
systemctl reload solovip
`

func useTheAPI(s trio) {
	const socket = "curl --unix-socket /run/solovip/control.sock "
	s.lb02.must("sh", "-c", withAll)
	s.lb01.must("sh", "-c", withAll)
	s.well("OK: ")
	token := s.lb01.must("cat", "/etc/solovip/write.token")
	s.lb01.sees(`2 "Master"`, "busctl get-property...")
	s.lb02.sees("solovip_responding", "curl http://10.0.0.11:9650/metrics")
	s.lb02.sees("200 OK", "curl -i http://10.0.0.11:9650/v1/holder/VI_1")
	s.lb01.sees(`"lb01"`, socket+"http...")
	s.lb02.sees(`"lb01"`, `curl --cacert /etc/solovip/tls/ca.pem -H "Authorization: Bearer $TOKEN" https...`, "$TOKEN", token)

	s.lb02.types(`curl --cacert /etc/solovip/tls/ca.pem -H "Authorization: Bearer $TOKEN" -d...`, "$TOKEN", token)
	s.heldBy(s.lb02, s.lb01)
	s.await(await.Patience, "lb01 is ready", func() bool { return s.lb02.says("OK: ") })
	s.lb02.types(socket + `-d '{"on":true}'...`)
	s.heldBy(s.lb01, s.lb02)
	s.lb02.must("solovip", "standby", "off")
	s.well("OK: ")
	s.lb01.types(socket + `-d '{"claim":"VI_1","to"...`)
	s.heldBy(s.lb02, s.lb01)
	s.lb02.types(socket + `-d '{"claim":"VI_1"}'...`)
	s.heldBy(s.lb01, s.lb02)
	s.await(await.Patience, "the fencing of lb02 is cleared", func() bool {
		_, err := s.lb02.tries(socket + `-d '{"claim":""}'...`) // refused until the fencing is done
		return err == nil
	})
	s.lb01.types(socket + `-d '{"name"...`)
	s.lb01.must("solovip", "guard", "resume", "VI_1")

	s.lb02.must("sh", "-c", withServers)
	s.await(await.Patience, "the worker for virtual servers answers", func() bool {
		out, err := s.lb02.tries("curl --unix-socket /run/solovip/lvs/control.sock http...")
		return err == nil && strings.Contains(out, "10.0.0.1:80")
	})
	s.lb02.types("curl --unix-socket /run/solovip/lvs/control.sock -d...")
}

func changeTheMembers(s trio) {
	lists := func(member string, is bool) {
		s.t.Helper()
		if list := s.lb01.must("solovip", "member", "list"); regexp.MustCompile(member).MatchString(list) != is {
			s.t.Errorf("%s is a member: want %v\n%s", member, is, list)
		}
	}
	s.lb01.types("solovip member add...")
	lists(`lb03 .*10.0.0.14`, true)
	s.lb01.types("solovip member remove...")
	lists(`lb03`, false)
	s.lb02.must("systemctl", "stop", "solovip")
	s.lb01.types("solovip member replace lb02 lb02...")
	lists(`lb02 .*10.0.0.15`, true)
	s.lb01.types("solovip member replace lb02 lb04...")
	lists(`lb04 .*10.0.0.15`, true)
	s.heldBy(s.lb01, s.lb02)

	// An edit that the members cannot follow fails the reload.
	s.lb01.must("sed", "-i", "s/^cluster .*{$/&\\nnode lb05 10.0.0.16\\nnode lb06 10.0.0.17/", "/etc/solovip/cluster.conf")
	if out, err := s.lb01.in("solovip", "node", "--reload"); err == nil || !strings.Contains(out, "more than one member") {
		s.t.Errorf("a reload with two more members: %v\n%s", err, out)
	}
}
