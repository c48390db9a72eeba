package stories_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/status"
)

// statesConf is the keepalived.conf of the two balancers, whose web server solovip looks after.
const statesConf = `vrrp_script database {
    script "/usr/bin/test ! -e /run/no-database"
    interval 1
    weight -60
}
vrrp_instance web {
    interface eth0
    virtual_router_id 30
    priority PRIORITY
    track_script {
        database
    }
    track_interface {
        uplink
    }
    virtual_ipaddress {
        10.97.0.30/24
    }
    virtual_ipaddress_excluded {
        10.97.0.31/24
    }
}
`

// state is a way in which a cluster can be broken.
type state struct {
	what string   // the first column of its row in testdata/broken-states.md
	does []string // what breaks it: HOST: COMMAND
	undo []string
	gone []string // the members that cannot be asked meanwhile
	// failsLate is set if a start of the service may be under way during the repair, and fail after the operator has resumed the guard.
	failsLate bool
}

// The commands that several states need.
const (
	noNginx   = "mv /etc/nginx/nginx.conf /etc/nginx/moved"
	nginxBack = "mv /etc/nginx/moved /etc/nginx/nginx.conf; solovip guard resume web"
	wall      = "nft add table inet wall; nft add chain inet wall in '{ type filter hook input priority 0; }'; nft add rule inet wall in "
	noWall    = "nft delete table inet wall"
	conf      = "/etc/keepalived/keepalived.conf"
	saved     = "cp " + conf + " /run/saved; "
	restored  = "cp /run/saved " + conf + "; solovip reload"
	weakened  = saved + "sed -i 's/weight -60/weight -20/' " + conf + "; systemctl reload solovip"
	power     = "power "
)

var states = []state{
	{what: "the spare is in standby", does: []string{"lb02: solovip standby on --yes"}, undo: []string{"lb02: solovip standby off"}},
	{what: "solovip was stopped on the spare", does: []string{"lb02: systemctl stop solovip"}, undo: []string{"lb02: systemctl start solovip"}, gone: []string{"lb02"}},
	{what: "the web server is masked on the spare", does: []string{"lb02: systemctl mask nginx"}, undo: []string{"lb02: systemctl unmask nginx"}},
	{what: "a check is down on the spare", does: []string{"lb02: touch /run/no-database"}, undo: []string{"lb02: rm /run/no-database"}},
	{
		what: "a check is down on all balancers",
		does: []string{"lb02: touch /run/no-database", "lb01: touch /run/no-database"},
		undo: []string{"lb01: rm /run/no-database", "lb02: rm /run/no-database"},
	},
	{
		what: "a weight is too small",
		does: []string{"lb01: " + weakened},
		undo: []string{"lb01: " + restored},
	},
	{
		what: "a check fails on the holder, and moves nothing",
		does: []string{"lb01: " + weakened + "; touch /run/no-database"},
		undo: []string{"lb01: rm /run/no-database; " + restored},
	},
	{what: "a tracked interface is down", does: []string{"lb02: ip link set uplink down"}, undo: []string{"lb02: ip link set uplink up"}},
	{what: "the web server cannot start on one balancer", does: []string{"lb01: " + noNginx + "; systemctl kill -s KILL nginx"}, undo: []string{"lb01: " + nginxBack}},
	{
		what:      "the web server cannot start anywhere",
		does:      []string{"lb02: " + noNginx, "lb01: " + noNginx + "; systemctl kill -s KILL nginx"},
		undo:      []string{"lb01: " + nginxBack, "lb02: " + nginxBack},
		failsLate: true,
	},
	{what: "the web server was stopped during a pause", does: []string{"lb01: solovip guard pause web --for 10m; systemctl stop nginx"}, undo: []string{"lb01: solovip guard resume web"}},
	{what: "an upgrade was installed during a pause", does: []string{"lb01: solovip guard pause web --for 10m; dpkg -i /srv/1.1.0.deb"}, undo: []string{"lb01: solovip guard resume web; solovip node --take-over"}},
	{what: "all balancers are in standby", does: []string{"lb02: solovip standby on --yes", "lb01: solovip standby on --yes"}, undo: []string{"lb01: solovip standby off", "lb02: solovip standby off"}},
	{
		what: "a balancer was fenced",
		does: []string{"lb01: solovip fence now web --yes"},
		// lb01 may still remember a failed start of the state before: its service has had no time to prove itself.
		undo: []string{"lb01: solovip fence clear web", "lb01: solovip guard resume web"},
	},
	{what: "another host has the address", does: []string{"c1: ip address add 10.97.0.30/24 dev eth0; curl -s -m 2 --interface 10.97.0.30 http://10.97.0.12:9650/ >/dev/null"}, undo: []string{"c1: ip address del 10.97.0.30/24 dev eth0"}},
	{
		what: "a balancer runs keepalived again", does: []string{"lb02: " + saved + "sed -i 's/priority 100/priority 200/' " + conf + "; systemctl disable --now solovip; mv /etc/solovip/mesh.key /run; systemctl start keepalived"},
		undo: []string{"lb02: cp /run/saved " + conf + "; systemctl stop keepalived; mv /run/mesh.key /etc/solovip; systemctl enable --now solovip"}, gone: []string{"lb02"},
	},
	{what: "a reload was refused", does: []string{"lb02: " + saved + "echo 'vrrp_instance mail {' >>" + conf + "; systemctl reload solovip"}, undo: []string{"lb02: " + restored}},
	{what: "an address has a typing error, and solovip was restarted", does: []string{"lb02: " + saved + "sed -i 's/0.31/0.331/' " + conf + "; systemctl restart solovip"}, undo: []string{"lb02: " + restored}},
	{what: "an address is missing in the file of the spare", does: []string{"lb02: " + saved + "sed -i '/0.31/d' " + conf + "; systemctl reload solovip"}, undo: []string{"lb02: " + restored}},
	{what: "an address was added to the file of the spare alone", does: []string{"lb02: " + saved + "sed -i 's/0.31.24/&\\n10.97.0.32\\/24/' " + conf + "; systemctl reload solovip"}, undo: []string{"lb02: " + restored}},
	{what: "the kernel refuses a route", does: []string{"lb01: " + saved + "sed -i 's/^    interface eth0/&\\nvirtual_routes {\\n192.0.2.0\\/24 via 172.31.9.9\\n}/' " + conf + "; systemctl reload solovip"}, undo: []string{"lb01: " + restored}},
	{what: "nobody reads the notify FIFO", does: []string{"lb02: " + saved + "printf 'global_defs {\\nvrrp_notify_fifo /run/events\\nfifo_write_vrrp_states_on_reload\\n}\\n' >>" + conf + "; systemctl reload solovip"}, undo: []string{"lb02: " + restored}},
	{what: "the watchdog is missing", does: []string{"lb02: cp /etc/solovip/solovip.conf /run/solovip.conf; printf 'fencing {\\nwatchdog preferred /dev/watchdog99\\n}\\n' >>/etc/solovip/solovip.conf; systemctl restart solovip"}, undo: []string{"lb02: cp /run/solovip.conf /etc/solovip/solovip.conf; systemctl restart solovip"}},
	{what: "the disk of the state directory cannot be written", does: []string{"lb02: nsenter -t $(systemctl show solovip -p MainPID --value) -m -r sh -c 'mount --bind /var/lib/solovip /var/lib/solovip; mount -o remount,ro,bind /var/lib/solovip'"}, undo: []string{"lb02: nsenter -t $(systemctl show solovip -p MainPID --value) -m -r umount /var/lib/solovip"}},
	{what: "a certificate ends soon", does: []string{"lb02: cd /etc/solovip/tls; mkdir /run/tls; cp * /run/tls; cp /srv/short.pem host.pem; cp /srv/short.key host-key.pem; systemctl reload solovip"}, undo: []string{"lb02: cp /run/tls/* /etc/solovip/tls; systemctl reload solovip"}},
	{what: "the witness's certificate ends soon", does: []string{"w1: cd /etc/solovip/tls; mkdir /run/tls; cp * /run/tls; cp /srv/short.pem host.pem; cp /srv/short.key host-key.pem"}, undo: []string{"w1: cp /run/tls/* /etc/solovip/tls"}},
	{what: "the witness refuses its file", does: []string{"w1: cp /etc/solovip/solovip.conf /run; sed -i 's/endpoints/end_points/' /etc/solovip/solovip.conf; systemctl reload solovip-witness"}, undo: []string{"w1: cp /run/solovip.conf /etc/solovip; systemctl reload solovip-witness"}},
	{what: "a firewall drops the mesh between the balancers", does: []string{"lb02: " + wall + "ip saddr 10.97.0.11 meta l4proto { tcp, udp } th dport 7946 drop"}, undo: []string{"lb02: " + noWall}},
	{what: "a firewall drops the adverts", does: []string{"lb02: " + wall + "ip protocol 112 drop"}, undo: []string{"lb02: " + noWall}},
	{what: "a firewall separates the spare from the witness", does: []string{"lb02: " + wall + "tcp sport 2379 drop"}, undo: []string{"lb02: " + noWall}},
	{what: "the witness was stopped", does: []string{"w1: systemctl stop solovip-witness"}, undo: []string{"w1: systemctl start solovip-witness"}, gone: []string{"w1"}},
	{what: "the spare has no power", does: []string{"lb02: " + power + "off"}, undo: []string{"lb02: " + power + "on"}, gone: []string{"lb02"}},
	{what: "the witness was stopped, and then the holder lost power", does: []string{"w1: systemctl stop solovip-witness", "lb01: " + power + "off"}, undo: []string{"w1: systemctl start solovip-witness", "lb01: " + power + "on"}, gone: []string{"w1", "lb01"}},
	{what: "all balancers have lost power", does: []string{"lb02: " + power + "off", "lb01: " + power + "off"}, undo: []string{"lb01: " + power + "on", "lb02: " + power + "on"}, gone: []string{"lb01", "lb02"}},
}

// site is a cluster of real hosts, and a client.
type site struct {
	t      *testing.T
	b      *bench
	client *machine
	hosts  map[string]*systemd
	disks  map[string]string
}

var siteAddrs = map[string]string{"lb01": "10.97.0.11", "lb02": "10.97.0.12", "w1": "10.97.0.13"}

// newSite makes a cluster as deploy/README.md says, with metrics.
func newSite(t *testing.T) *site {
	t.Helper()
	load.Take(t, load.BootedHosts)
	b := newBench(t, "10.97.0")
	s := &site{t, b, b.machine("c1", 200), map[string]*systemd{}, map[string]string{}}
	for name := range siteAddrs {
		s.disks[name] = disk(t)
		s.boot(name)
		s.hosts[name].must("dpkg", "-i", "/srv/1.0.0.deb")
	}
	said := s.do("w1: solovip init lb01=10.97.0.11 lb02=10.97.0.12; sed -i '/^ *key_file/a metrics 9650' /etc/solovip/solovip.conf; systemctl reload solovip-witness")
	_, token, _ := strings.Cut(said, "solovip join ")
	for name, priority := range map[string]string{"lb02": "100", "lb01": "150"} {
		s.do(name + ": mkdir -p /etc/keepalived; cat >" + conf + " <<E\n" + strings.Replace(statesConf, "PRIORITY", priority, 1) + "E")
	}
	for _, name := range []string{"lb02", "lb01"} {
		s.hosts[name].must("solovip", "join", "--yes", token)
	}
	for _, name := range []string{"lb02", "lb01"} { // not before: a host that restarts looks to one that joins as if it belonged to another cluster
		s.do(name + ": printf 'guard web {\\n protects web\\n systemd nginx\\n}\\n' >>/etc/solovip/solovip.conf; systemctl restart solovip")
	}
	s.certificate("lb02")
	s.certificate("w1")
	return s
}

// boot switches a host on.
func (s *site) boot(name string) {
	s.hosts[name] = s.b.host(s.t, name, siteAddrs[name], s.disks[name])
	s.do(name + ": hostname " + name + "; ip link add uplink type veth peer name far; ip link set uplink up; ip link set far up; cd /etc/systemd/system/multi-user.target.wants 2>/dev/null && systemctl start *")
}

// do runs a command on a host, and returns what it prints. That it fails may be part of the story.
func (s *site) do(step string) string {
	name, command, _ := strings.Cut(step, ": ")
	switch {
	case command == power+"on":
		s.boot(name)
		return ""
	case command == power+"off":
		s.do(name + ": systemctl kill -s STOP solovip") // it would see how the rest of the host dies first, and note that it was fenced
		if err := syscall.Kill(s.hosts[name].pid, syscall.SIGKILL); err != nil {
			s.t.Fatal(err)
		}
		_ = exec.Command("ip", "-n", s.b.ns("sw"), "link", "del", "p"+name).Run() // it may be gone already
		return ""
	case name == s.client.name:
		out, _ := exec.Command("ip", "netns", "exec", s.b.ns(name), "sh", "-c", command).CombinedOutput()
		return string(out)
	}
	out, _ := s.hosts[name].in("sh", "-c", command)
	return out
}

// firstScreen returns what `solovip status` shows on a terminal before one has to scroll, as one line.
func (s *site) firstScreen(name string) string {
	lines := strings.SplitAfter(s.do(name+": solovip status"), "\n")
	return oneLine(strings.Join(lines[:min(24, len(lines))], ""))
}

// fetch gets something from the port of the metrics and the page.
func (s *site) fetch(name, path string) string {
	return s.do(fmt.Sprintf("c1: curl -s -m 5 http://%s:9650%s", siteAddrs[name], path))
}

var tags = regexp.MustCompile(`<[^>]*>`)

// page returns what the status page shows, as one line.
func (s *site) page(name string) string {
	return oneLine(html.UnescapeString(tags.ReplaceAllString(s.fetch(name, "/"), " ")))
}

// oneLine returns the text as one line, without the marks around commands.
func oneLine(text string) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(text, "`", "")), " ")
}

// row is what testdata/broken-states.md says about a state.
type row struct{ says, next, alert string }

// rows returns the table of broken states.
func rows(t *testing.T) map[string]row {
	t.Helper()
	text, err := os.ReadFile("testdata/broken-states.md")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]row{}
	_, table, _ := strings.Cut(string(text), "\n| broken | ")
	table, _, _ = strings.Cut(strings.TrimSpace(table), "\n\n")
	for _, line := range strings.Split(table, "\n")[2:] {
		cells := strings.Split(strings.Trim(strings.ReplaceAll(line, "`", ""), "| "), " | ")
		if len(cells) != 4 {
			t.Fatalf("not 4 columns: %s", line)
		}
		all[cells[0]] = row{cells[1], cells[2], cells[3]}
	}
	return all
}

// pattern returns an expression for a text in which `...` stands for anything.
func pattern(text string) string { return strings.ReplaceAll(regexp.QuoteMeta(text), `\.\.\.`, ".*?") }

// TestBrokenStates breaks clusters of real hosts in every way that testdata/broken-states.md lists. Each time all members that live, the
// witness included, have to name what is wrong and the command to type next on the first screen of `solovip status` and on their
// pages, and an alert rule has to fire.
func TestBrokenStates(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "curl", "openssl", "promtool")
	known := rows(t)
	for what := range known {
		if !slices.ContainsFunc(states, func(s state) bool { return s.what == what }) {
			t.Errorf("no test shows what testdata/broken-states.md says about this: %s", what)
		}
	}
	const clusters = 2 // most of the time is waiting
	for i := range clusters {
		t.Run(fmt.Sprint("cluster ", i+1), func(t *testing.T) {
			t.Parallel()
			s, alerts := newSite(t), &alertTests{}
			s.well(t)
			alerts.tests = append(alerts.tests, alertTest(t, s, "all is well", "", nil))
			for n, broken := range states {
				if n%clusters == i {
					t.Run(broken.what, func(t *testing.T) { s.play(t, broken, known[broken.what], alerts) })
				}
			}
			alerts.run(t)
		})
	}
}

// judgement returns the verdict and the problems that `solovip status --json` prints on a balancer.
func (s *site) judgement(name string) (says status.Judgement, err error) {
	err = json.NewDecoder(strings.NewReader(s.do(name + ": solovip status --json"))).Decode(&says)
	return says, err
}

// resumeAgain acts as an operator who follows the status. It resumes the guard on each balancer that reports an outage or a failure of its
// own service, until both balancers are OK.
func (s *site) resumeAgain(t *testing.T) {
	t.Helper()
	s.await(t, time.Minute, func() (missing string) {
		for _, name := range []string{"lb01", "lb02"} {
			says, err := s.judgement(name)
			if err != nil {
				return fmt.Sprintf("cannot read the status of %s: %v", name, err)
			}
			failedHere := func(p health.Problem) bool { return p.Kind == health.SpareService && p.Member == name }
			if says.Verdict == health.Down || slices.ContainsFunc(says.Problems, failedHere) {
				s.do(name + ": solovip guard resume web")
			}
			if says.Verdict != health.OK {
				missing = "not well after the repair: " + name + " says " + says.Why
			}
		}
		return missing
	})
}

// play breaks the cluster, looks at what the members say, and mends it.
func (s *site) play(t *testing.T, broken state, want row, alerts *alertTests) {
	t.Helper()
	if want.says == "" {
		t.Error("testdata/broken-states.md does not list it")
	}
	for _, step := range broken.does {
		t.Logf("%s\n%s", step, s.do(step))
	}
	unnamed := s.unnamed(broken, want)
	for again := range 5 { // what the members export has to be of a moment in which they say so
		s.await(t, 90*time.Second, unnamed)
		if exported := alertTest(t, s, broken.what, want.alert, broken.gone); again == 4 || t.Failed() || unnamed() == "" {
			alerts.tests = append(alerts.tests, exported)
			break
		}
	}
	for _, name := range living(broken.gone) {
		if name != "w1" { // a witness repeats what the nodes say, in a JSON of its own
			s.plain(t, name)
		}
	}
	for _, step := range broken.undo {
		t.Logf("%s\n%s", step, s.do(step))
	}
	if broken.failsLate {
		s.resumeAgain(t)
	}
	s.well(t)
}

// plain checks that no problem of a member is a chain of colons. What another program has said stands in brackets.
func (s *site) plain(t *testing.T, name string) {
	t.Helper()
	says, err := s.judgement(name)
	if err != nil || len(says.Problems) == 0 {
		t.Errorf("%s names no problem in JSON: %v", name, err)
	}
	quoted := regexp.MustCompile(`\(.*\)`)
	for _, p := range says.Problems {
		if strings.Contains(quoted.ReplaceAllString(p.Text, ""), ": ") {
			t.Errorf("a problem of %s is no plain sentence: %s", name, p.Text)
		}
	}
}

// certificate gives the host one that ends in ten days, in /srv.
func (s *site) certificate(name string) {
	made := s.do("w1: cd /etc/solovip/enrolment; printf 'subjectAltName=IP:" + siteAddrs[name] + "' >/run/ext; " +
		"openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout /run/short.key -subj /CN=" + name + " 2>/dev/null | " +
		"openssl x509 -req -days 10 -set_serial 7 -CA ca.pem -CAkey ca-key.pem -extfile /run/ext 2>/dev/null; cat /run/short.key")
	cert, key, _ := strings.Cut(made, "-----BEGIN PRIVATE KEY-----")
	s.do(name + ": umask 077; printf -- '" + cert + "' >/srv/short.pem; printf -- '-----BEGIN PRIVATE KEY-----" + key + "\\n' >/srv/short.key")
}

// living returns the members that can be asked.
func living(gone []string) []string {
	return slices.DeleteFunc([]string{"lb01", "lb02", "w1"}, func(name string) bool { return slices.Contains(gone, name) })
}

// await waits until nothing is missing any more, and else reports what is.
func (s *site) await(t *testing.T, patience time.Duration, missing func() string) {
	t.Helper()
	look := time.NewTicker(200 * time.Millisecond)
	defer look.Stop()
	for begin := time.Now(); ; <-look.C {
		why := missing()
		switch {
		case why == "":
			t.Logf("after %v", time.Since(begin).Round(100*time.Millisecond))
			return
		case time.Since(begin) > patience:
			t.Error(why)
			return
		}
	}
}

// well waits until every member says that all is well, and lb01 holds the address.
func (s *site) well(t *testing.T) {
	t.Helper()
	s.await(t, 90*time.Second, func() string {
		for _, name := range living(nil) {
			says := s.firstScreen(name)
			if !strings.HasPrefix(says, "OK: ") {
				return "not well again: " + name + " says " + says
			}
			if name == "lb02" && strings.Contains(says, " web: held by lb02") {
				return "lb02 still holds web: " + s.do("lb02: solovip handover web --yes")
			}
		}
		return ""
	})
}

// unnamed returns a function that says which living member does not name the state and the remedy; empty: all do.
func (s *site) unnamed(broken state, want row) func() string {
	steps := pattern(want.next) // each has a line of its own, which the screen numbers
	next := `(on \S+: )?(1\. )?(on \S+: )?` + strings.ReplaceAll(steps, "; ", ` (\d\. )?`)
	screen := regexp.MustCompile(pattern(want.says) + " next " + next)
	_, says, _ := strings.Cut(want.says, ": ")
	page := regexp.MustCompile(pattern(says) + ` Next(, on \S+)? ?: ` + next)
	return func() string {
		for _, name := range living(broken.gone) {
			if says := s.firstScreen(name); !screen.MatchString(says) {
				return fmt.Sprintf("`solovip status` on %s does not say %s, next: %s\n%s", name, want.says, want.next, s.do(name+": solovip status"))
			}
			if says := s.page(name); !page.MatchString(says) {
				return fmt.Sprintf("the page of %s does not say %s, next: %s\n%s", name, want.says, want.next, says)
			}
		}
		return ""
	}
}

const rulesFile = "../../deploy/prometheus/rules.yml"

// alertTests are tests for promtool, made of what real members export.
type alertTests struct{ tests []any }

var sample = regexp.MustCompile(`(?m)^(solovip_\w+)(?:\{(.*)\})? (\S+)$`)

// alertTest returns a test: if what the members export now lasts, that alert fires; empty: none does.
func alertTest(t *testing.T, s *site, what, alert string, gone []string) any {
	t.Helper()
	type series struct {
		Series string `json:"series"`
		Values string `json:"values"`
	}
	rules, err := os.ReadFile(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	var all []series
	for _, name := range living(nil) {
		target := fmt.Sprintf(`job="solovip",instance="%s:9650"`, name)
		up := 0
		if !slices.Contains(gone, name) {
			up = 1
			for _, m := range sample.FindAllStringSubmatch(s.fetch(name, "/metrics"), -1) {
				if !bytes.Contains(rules, []byte(m[1])) {
					continue // promtool would take long
				}
				value, err := strconv.ParseFloat(m[3], 64)
				if err != nil {
					t.Fatal(err)
				}
				if strings.HasSuffix(m[1], "_timestamp_seconds") {
					value -= float64(time.Now().Unix()) // the time of promtool's tests begins at 0
				}
				all = append(all, series{m[1] + "{" + strings.Trim(m[2]+","+target, ",") + "}", strconv.FormatFloat(value, 'f', -1, 64) + "x18"})
			}
		}
		all = append(all, series{"up{" + target + "}", fmt.Sprintf("%dx18", up)})
	}
	type expected struct {
		Labels string  `json:"labels"`
		Value  float64 `json:"value"`
	}
	test := map[string]any{"expr": `count(ALERTS{alertstate="firing"})`, "eval_time": "90m"}
	if alert != "" {
		test["expr"] = fmt.Sprintf(`count(ALERTS{alertstate="firing", alertname="%s"}) > bool 0`, alert)
		test["exp_samples"] = []expected{{"{}", 1}}
	}
	return map[string]any{"name": what, "interval": "5m", "input_series": all, "promql_expr_test": []any{test}}
}

// run runs the tests on the rules that solovip ships.
func (a *alertTests) run(t *testing.T) {
	t.Helper()
	rules, err := filepath.Abs(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer // JSON is YAML, too
	if err := json.NewEncoder(&text).Encode(map[string]any{"rule_files": []string{rules}, "evaluation_interval": "5m", "tests": a.tests}); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "tests.yml")
	if err := os.WriteFile(file, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
