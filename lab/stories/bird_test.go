package stories_test

import (
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

const (
	birdVIP = "192.0.2.100"
	// routerMAC is fixed, because a bridge otherwise changes its address when a host is plugged in, and is unreachable for a while.
	routerMAC = "02:00:00:00:00:01"
)

// birdSite runs the sample bird. The bench's switch is the router, and has a bridge for each host's subnet.
type birdSite struct {
	*sampleSite
	client *machine
}

var (
	birdMembers = map[string]string{"n1": "lb01", "n2": "lb02", "w1": "w1"}
	birdSubnets = map[string]string{"n1": "10.0.1", "n2": "10.0.2", "w1": "10.0.3"}
)

func newBirdSite(t *testing.T) *birdSite {
	t.Helper()
	needs.Programs(t, "/usr/sbin/bird")
	s := &birdSite{sampleSite: newSampleSite(t, "bird", birdMembers)}
	s.client = s.b.machine("c1", 200)
	s.b.sh("sw", "sysctl -qw net.ipv4.ip_forward=1; ip link set lo up; ip link set br0 address "+routerMAC+"; ip addr add "+sampleNet+".1/24 dev br0")
	s.b.sh("c1", "ip route add default via "+sampleNet+".1")
	for name, subnet := range birdSubnets {
		// The spare port keeps the router's link up when the host is gone, as a switch between them would.
		s.b.sh("sw", fmt.Sprintf(`ip link add rack%[1]s address %[3]s up type bridge; ip addr add %[2]s.1/24 dev rack%[1]s
ip link add spare%[1]s up master rack%[1]s type veth peer name end%[1]s; ip link set end%[1]s arp off up`, name, subnet, routerMAC))
		s.wire(name)
		cert, key := s.ca.Issue(t, "routed-"+name, hostCertificate(birdMembers[name], s.routedAddr(name)))
		s.put(name, "/etc/solovip/tls/host.pem", textOf(t, cert))
		s.put(name, "/etc/solovip/tls/host-key.pem", textOf(t, key))
	}
	router := &machine{b: s.b, name: "sw", dir: t.TempDir()}
	router.start("/usr/sbin/bird", "-f", "-c", filepath.Join(s.dir, "bird/router.conf"), "-s", filepath.Join(router.dir, "ctl"))
	t.Cleanup(router.kill)
	for _, name := range siteNodes {
		s.followReadme(name, birdMembers[name])
		s.put(name, "/var/www/html/name", name)
		s.node(name).must("sh", "-ec", "chmod 644 /var/www/html/name; systemctl enable --now nginx")
	}
	for _, name := range []string{"w1", "n1", "n2"} {
		s.enable(name)
	}
	return s
}

func (s *birdSite) routedAddr(name string) string {
	return fmt.Sprintf("%s.%d", birdSubnets[name], siteOctets[name])
}

// wire moves a host that has just booted into its subnet.
func (s *birdSite) wire(name string) {
	s.t.Helper()
	s.b.sh("sw", "ip link set p"+name+" master rack"+name)
	s.node(name).must("sh", "-ec", "ip addr flush dev eth0; ip addr add $0/24 dev eth0; ip route add default via $1.1", s.routedAddr(name), birdSubnets[name])
}

// routed returns the node to which the router sends the address's packets; empty: none.
func (s *birdSite) routed() string {
	out, _ := exec.Command("ip", "-n", s.b.ns("sw"), "route", "show", birdVIP).Output() // no output, no route
	for _, name := range siteNodes {
		if strings.Contains(string(out), " via "+s.routedAddr(name)+" ") {
			return name
		}
	}
	return ""
}

// awaitServer waits until the router's route leads to the node, and the client gets that node's page.
func (s *birdSite) awaitServer(name string) {
	s.t.Helper()
	s.await("the client reaches "+name, func() bool {
		return s.routed() == name && s.client.get("http://"+net.JoinHostPort(birdVIP, "80")+"/name") == name
	})
}

// TestBIRD runs the sample for routed networks. The router's route follows the address at a handover, from a frozen daemon, from a
// node whose BIRD has ended, and after a power failure.
func TestBIRD(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	s := newBirdSite(t)
	s.awaitReady()
	s.await("the router has a route", func() bool { return s.routed() != "" })
	holder, other := "n1", "n2"
	if s.routed() == other { // its session was up first
		holder, other = other, holder
	}
	s.awaitServer(holder)
	web := s.client.watch(birdVIP + ":80")
	web.most(t, "at the start", siteWait)
	moves := func(what string, limit time.Duration, cause func()) {
		t.Helper()
		s.awaitReady()
		cause()
		s.awaitServer(other)
		web.most(t, what, limit)
		holder, other = other, holder
	}

	moves("a handover", handoverGap, func() { s.must(holder, "handover", "VI_1", "--to", birdMembers[other], "--yes") })
	moves("BIRD has ended", failoverGap, func() { s.node(holder).must("systemctl", "stop", "bird") })
	s.node(other).must("systemctl", "start", "bird")
	moves("a power failure", failoverGap, func() { s.pullPlug(holder) })
	s.powerOnWired(other, s.wire)
	moves("a frozen daemon", failoverGap, func() {
		s.await("the longer lifetime of a new VIP is over", func() bool {
			_, err := s.node(holder).in("sh", "-c", "ip -o address show to "+birdVIP+" | grep -q 'valid_lft [1-3]sec'")
			return err == nil
		})
		// This freezes the clean-up that systemd starts, too, so only the kernel can take the address away.
		s.node(holder).must("sh", "-c", "echo 1 >/sys/fs/cgroup/system.slice/solovip.service/cgroup.freeze")
	})
}
