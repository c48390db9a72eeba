package stories_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/load"
)

// freshSite returns hosts that have the package, and no configuration. nginx runs on the nodes.
func freshSite(t *testing.T) servingSite {
	t.Helper()
	s := servingSite{bootedSite: bootSite(t, siteNet, siteVIP)}
	for name := range siteOctets {
		s.shell(name, "dpkg --force-unsafe-io -i /srv/1.1.0.deb")
	}
	for _, name := range siteNodes {
		s.put(name, "/etc/nginx/sites-enabled/default", strings.ReplaceAll(sickNginx, "@NAME@", name))
		s.shell(name, "systemctl enable --now nginx")
	}
	s.client = s.addClient()
	return s
}

// initWith returns the arguments of init for the site's nodes.
func (s servingSite) initWith(flags string) []string {
	return strings.Fields(fmt.Sprintf("init %s n1=%s n2=%s", flags, s.addr("n1"), s.addr("n2")))
}

// refuses fails the test unless a command fails with the words, and leaves /etc/solovip as it is.
func (s servingSite) refuses(name, words string, args ...string) {
	s.t.Helper()
	const list = "find /etc/solovip -type f | sort | xargs -r cksum"
	before := s.shell(name, list)
	said, err := s.node(name).solovip(args...)
	if err == nil || !strings.Contains(said, words) {
		s.t.Fatalf("%s on %s has the error %v, and should refuse with %q:\n%s", args[0], name, err, words, said)
	}
	if after := s.shell(name, list); after != before {
		s.t.Errorf("%s on %s has changed files:\n%s\nbefore:\n%s", args[0], name, after, before)
	}
}

// One command a host gives a VIP that leaves a dead nginx, stays after the repair, and returns after all hosts have lost power.
func TestOneCommandAHost(t *testing.T) {
	t.Parallel()
	const values = "--vip " + siteVIP + " --check http://127.0.0.1/"
	for name, hosts := range map[string][]string{"witness": {"w1", "n2", "n1"}, "pair": {"n2", "n1"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := freshSite(t)
			flags := values
			if name == "pair" {
				flags += " --no-witness"
			}
			token := tokenIn(s.must(hosts[0], s.initWith(flags)...))
			for _, node := range hosts[1:] {
				s.must(node, "join", "--yes", token)
			}
			s.awaitReady()
			s.awaitServed("the joins", "n2")
			if name == "pair" {
				s.checkAcceptedPair()
			}

			s.shell("n2", "systemctl stop nginx")
			s.awaitServed("nginx has stopped", "n1")
			s.await("the cluster is degraded", func() bool { return s.snapshot("n1").Verdict == health.Degraded })
			s.shell("n2", "systemctl start nginx")
			s.awaitSteadyOK()
			if by := s.page(s.vip); by != "n1" {
				t.Errorf("%q serves after the repair, want n1: nothing fails back", by)
			}

			for _, host := range hosts {
				s.pullPlug(host)
			}
			for _, host := range hosts {
				s.powerOn(host)
			}
			s.awaitReady()
			s.awaitServed("the power failure", siteNodes...)
		})
	}
}

// checkAcceptedPair looks at a healthy pair that n2 has founded.
func (s servingSite) checkAcceptedPair() {
	s.t.Helper()
	s.await("the enrolment has ended", func() bool { return s.shell("n2", "ss -Hltn sport = 7947") == "" })
	s.refuses("n2", "nobody is left to invite", "invite")
	promises := regexp.MustCompile("never two holders|protected against split brain")
	for _, name := range siteNodes {
		s.shell(name, "test ! -e /etc/solovip/tls/host.pem")
		said := s.must(name, "status", "--verbose")
		if safety := s.snapshot(name).Safety; safety != "unsafe" || promises.MatchString(oneLine(said)) {
			s.t.Errorf("%s promises too much, with the safety %q:\n%s", name, safety, said)
		}
	}
}

// Values that a stranger uses, that fit no interface or that are outdated change nothing. Their remedies work.
func TestWrongValuesOfInit(t *testing.T) {
	t.Parallel()
	const values = "--vip " + siteVIP + " --vip fd00:7::100 --check http://127.0.0.1/"
	s := freshSite(t)
	// The witness has no IPv6 network, so it leaves the look at the link to the nodes. Its keepalived is a stranger to them.
	s.put("w1", "/etc/keepalived/keepalived.conf", siteInstance("OTHER", 77, 100))
	s.shell("w1", "systemctl start keepalived")
	s.refuses("w1", "is in use", s.initWith("--vip "+siteNet+".200")...)
	token := tokenIn(s.must("w1", s.initWith(values+" --router-id 77")...))
	s.refuses("n1", "no interface of this host", "join", "--yes", token)
	for _, name := range siteNodes {
		s.shell(name, fmt.Sprintf("sysctl net.ipv6.conf.eth0.disable_ipv6=0; ip addr add fd00:7::%d/64 dev eth0 nodad", siteOctets[name]))
	}
	s.await("the stranger is master", func() bool { return s.node("w1").has(siteNet + ".77") })
	s.await("IPv6 is ready", func() bool { return s.shell("n1", "ip addr show dev eth0 tentative") == "" })
	s.refuses("n1", "the router ID 77 is in use", "join", "--yes", token)

	token = tokenIn(s.must("w1", s.initWith(values)...))
	s.shell("n1", "echo n | solovip join "+token+"; test ! -e /etc/solovip/cluster.conf")
	s.must("n1", "join", "--yes", token)
	s.refuses("w1", "n1 has already joined the cluster", s.initWith(values+" --router-id 9")...)
	s.shell("n1", "sed -i 's|127.0.0.1/|127.0.0.1:80/|' /etc/solovip/solovip.conf; solovip reload")
	s.refuses("n2", "the node n1, which has different checks", "join", "--yes", token)
	s.put("n2", "/etc/solovip/solovip.conf", s.written("n1", "/etc/solovip/solovip.conf"))
	s.must("n2", "join", "--yes", token)
	s.awaitReady()

	s.must("n1", "handover", "--yes", "--to", "n2")
	s.await("both VIPs have moved", func() bool { return s.node("n2").holds() && s.node("n2").has("fd00:7::100") })
}

// A second init corrects the peer's address, and a second join does no harm.
func TestPairWithAMistypedPeer(t *testing.T) {
	t.Parallel()
	s := freshSite(t)
	const flags = "--no-witness --yes --vip " + siteVIP
	mistyped := s.initWith(flags)
	mistyped[len(mistyped)-1] = "n2=" + siteNet + ".21"
	s.refuses("n2", "again with the right address", "join", "--yes", tokenIn(s.must("n1", mistyped...)))
	s.refuses("n1", "To correct a value", s.initWith(flags+" --check http://127.0.0.1/")...)
	mistyped[len(mistyped)-1] = "n2=" + siteNet + ".22"
	s.must("n1", mistyped...)
	token := tokenIn(s.must("n1", s.initWith("--no-witness --yes")...)) // the peer still gets the VIP
	s.must("n2", "join", "--yes", token)
	s.awaitReady()
	if said := s.must("n2", "join", "--yes", token); !strings.Contains(said, "already paired with n1") {
		t.Errorf("a second join says:\n%s", said)
	}
	s.refuses("n1", "already in a pair", mistyped...)
}

// A pair with keepalived becomes one in mode veto, whichever node begins. The manual begins on the backup, and clients lose at most 2 s.
//
// If the master begins, the VIP moves to the other node's keepalived first. When that one stops, solovip still has its answer to the last
// ARP probe, and takes the VIP only after the next probe. So clients may lose one interval between probes more.
func TestPairFromKeepalived(t *testing.T) {
	load.Take(t, load.Exclusive)
	for _, order := range load.Variants([2]string{"n2", "n1"}, [2]string{"n1", "n2"}) {
		t.Run(order[0]+" first", func(t *testing.T) {
			s := freshSite(t)
			for i, name := range siteNodes {
				s.put(name, "/etc/keepalived/keepalived.conf", siteInstance("VI_1", 100, 150-50*i))
				s.shell(name, "systemctl enable --now keepalived")
			}
			s.awaitServed("the start of keepalived", "n1")
			s.refuses(order[0], "add --yes", s.initWith("--no-witness")...)
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			result := make(chan time.Duration, 1)
			go func() { result <- s.timeUnserved(ctx) }()
			token := tokenIn(s.must(order[0], s.initWith("--no-witness --yes")...))
			s.must(order[1], "join", "--yes", token)
			s.awaitReady()
			s.awaitServed("the join", "n1")
			stop()
			lost := <-result
			t.Logf("clients have lost %v", lost)
			limit := 2 * time.Second
			if masterBegins := order[0] == "n1"; masterBegins {
				limit += arbiter.ProbeEvery
			}
			if lost > limit {
				t.Errorf("that is more than %v", limit)
			}
		})
	}
}

// timeUnserved asks the VIP until ctx ends, and returns for how long it got no page.
func (s servingSite) timeUnserved(ctx context.Context) (lost time.Duration) {
	for ctx.Err() == nil {
		asked := time.Now()
		if !slices.Contains(siteNodes, s.pageAtOnce()) {
			lost += time.Since(asked)
		}
	}
	return lost
}
