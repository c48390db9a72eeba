package stories_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// keepalivedSite returns a site with the package on all hosts, in which keepalived and nginx run on the nodes. n1 holds.
func keepalivedSite(t *testing.T) *bootedSite {
	t.Helper()
	s := bootSite(t, siteNet, siteVIP)
	for name := range siteOctets {
		s.shell(name, "dpkg --force-unsafe-io -i /srv/1.1.0.deb")
	}
	s.put("n1", "/etc/keepalived/keepalived.conf", siteInstance("VI_1", 100, 150))
	s.put("n2", "/etc/keepalived/keepalived.conf", siteInstance("VI_1", 100, 100))
	for _, name := range siteNodes {
		s.shell(name, "systemctl start nginx keepalived")
	}
	s.await("keepalived holds on n1", func() bool { return s.node("n1").holds() && !s.node("n2").holds() })
	return s
}

func tokenIn(said string) string {
	return regexp.MustCompile(`solovip join (\S+)`).FindStringSubmatch(said)[1]
}

// Behind real firewalls at their defaults, join names all that is blocked. After the commands that init has printed, one join on each
// balancer gives a cluster that is OK.
func TestPackageBehindFirewalls(t *testing.T) {
	t.Parallel()
	behindFirewalls(t, map[string]string{"w1": "nft", "n1": "firewall-cmd", "n2": "ufw"})
}

func TestEachFirewallInEachRole(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	for _, programs := range []map[string]string{
		{"w1": "firewall-cmd", "n1": "ufw", "n2": "nft"},
		{"w1": "ufw", "n1": "nft", "n2": "firewall-cmd"},
	} {
		t.Run(programs["w1"], func(t *testing.T) {
			t.Parallel()
			behindFirewalls(t, programs)
		})
	}
}

// behindFirewalls plays the story. programs has the firewall of each host, by its command.
func behindFirewalls(t *testing.T, programs map[string]string) {
	t.Helper()
	needs.Programs(t, "firewall-cmd", "ufw")
	start := map[string]string{
		"firewall-cmd": "systemctl start dbus firewalld; timeout 60 sh -c 'until firewall-cmd --state; do :; done'",
		"ufw":          "ufw --force enable",
		"nft": "nft 'table inet filter { chain input { type filter hook input priority 0; policy drop; " +
			"ct state established,related accept; iif lo accept; }; }'",
	}
	s := keepalivedSite(t)
	for name, program := range programs {
		s.shell(name, start[program])
	}
	printed := s.must("w1", "init", "--name", "w1", "n1="+s.addr("n1"), "n2="+s.addr("n2"))
	forWitness, forBalancers, _ := strings.Cut(printed, "On each node")
	commands := func(name, text string) string {
		return strings.Join(regexp.MustCompile(`(?m)^  `+programs[name]+` .*`).FindAllString(text, -1), "\n")
	}

	// At first only the port for joining is open.
	s.shell("w1", strings.NewReplacer("7946", "7947", "2379", "7947").Replace(commands("w1", forWitness)))
	said, err := s.node("n2").solovip("join", "--yes", tokenIn(printed))
	for _, blocked := range []string{"n2: TCP 7946", "n2: UDP 7946", "n2: VRRP", "w1: TCP 7946", "w1: TCP 2379", "n1: TCP 7946\n"} {
		if err == nil || !strings.Contains(said, blocked) {
			t.Fatalf("join does not refuse with %q: %v: %s", blocked, err, said)
		}
	}
	s.shell("n2", "systemctl is-active keepalived")

	s.shell("w1", commands("w1", forWitness))
	for _, name := range siteNodes {
		s.shell(name, commands(name, forBalancers))
	}
	for _, name := range []string{"n2", "n1"} {
		said := s.must(name, "join", "--yes", tokenIn(printed))
		if strings.Contains(said, "does not arrive") || strings.Contains(said, "not tested") {
			t.Errorf("join on %s doubts an open firewall: %s", name, said)
		}
	}
	s.awaitHolder("n1")
	s.awaitReady()
}
