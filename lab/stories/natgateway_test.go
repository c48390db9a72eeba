package stories_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

const (
	natInside = sampleNet + ".1"
	natServer = "192.0.2.200:7"
)

var natMembers = map[string]string{"n1": "gw1", "n2": "gw2", "w1": "w1"}

// natLinks are the gateways' further interfaces, with their networks.
var natLinks = map[string]string{"eth1": "192.0.2", "eth2": "192.168.255"}

// natSite runs the sample nat-gateway, between a client inside and a server outside that has no route to it.
type natSite struct {
	*sampleSite
	client *machine
}

func newNATSite(t *testing.T) *natSite {
	t.Helper()
	needs.Programs(t, "/usr/sbin/conntrackd")
	s := &natSite{sampleSite: newSampleSite(t, "nat-gateway", natMembers)}
	s.vip = natInside
	for link := range natLinks {
		s.b.sh("sw", "ip link add br"+link+" up type bridge")
	}
	server := s.b.machine("s1", 201)
	s.b.sh("sw", "ip link set ps1 master breth1")
	s.b.sh("s1", "ip addr flush dev eth0; ip addr add 192.0.2.200/24 dev eth0")
	server.echoes(natServer)
	s.client = s.addClient()
	s.b.sh("c1", "ip route add default via "+natInside)
	for _, name := range siteNodes {
		h := s.node(name)
		h.vip = natInside
		s.hosts[name] = h
		s.wire(name)
		s.followReadme(name, natMembers[name])
	}
	for _, name := range []string{"w1", "n1", "n2"} {
		s.enable(name)
	}
	return s
}

// wire gives a gateway that has just booted its further interfaces.
func (s *natSite) wire(name string) {
	s.t.Helper()
	for link, network := range natLinks {
		s.b.sh("sw", fmt.Sprintf("ip link del %[1]s%[2]s 2>/dev/null || :; ip link add %[1]s%[2]s up master br%[2]s type veth peer name %[2]s netns %[3]d", name, link, s.node(name).pid))
		s.node(name).must("sh", "-ec", "ip addr add $1/24 dev $0; ip link set $0 up", link, fmt.Sprintf("%s.%d", network, siteOctets[name]))
	}
}

// copied returns how many established connections a gateway has from the other one.
func (s *natSite) copied(name string) int {
	out, _ := s.node(name).in("conntrackd", "-e") // without an answer it has none
	return strings.Count(out, " ESTABLISHED ")
}

// echoes starts a server that sends back what it gets.
func (m *machine) echoes(addr string) {
	m.b.t.Helper()
	var l net.Listener
	var err error
	if m.inside(func() { l, err = (&net.ListenConfig{KeepAlive: -1}).Listen(m.b.t.Context(), "tcp4", addr) }); err != nil {
		m.b.t.Fatal(err)
	}
	m.b.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				_, _ = io.CopyBuffer(struct{ io.Writer }{c}, struct{ io.Reader }{c}, make([]byte, 64)) // until the client is gone
			}()
		}
	}()
}

// open connects the client to the server, so many times.
func (s *natSite) open(n int) (all []net.Conn) {
	s.t.Helper()
	var err error
	s.client.inside(func() {
		for len(all) < n && err == nil {
			var c net.Conn
			if c, err = (&net.Dialer{Timeout: siteWait, KeepAlive: -1}).Dial("tcp4", natServer); err == nil {
				s.t.Cleanup(func() { _ = c.Close() })
				all, err = append(all, c), echo(c, siteWait)
			}
		}
	})
	if err != nil {
		s.t.Fatalf("connection %d through the gateway: %v", len(all), err)
	}
	return all
}

// echo sends a byte, and waits until it has come back.
func echo(c net.Conn, limit time.Duration) error {
	_ = c.SetDeadline(time.Now().Add(limit)) // the write reports a connection that has ended
	if _, err := c.Write([]byte{0}); err != nil {
		return err
	}
	_, err := c.Read(make([]byte, 1))
	return err
}

// survive keeps the first connection busy during a move, and leaves the others idle. All have to work after it.
func (s *natSite) survive(what string, all []net.Conn, move func()) {
	s.t.Helper()
	var busy sync.WaitGroup
	var longest time.Duration
	var err error
	moved := make(chan struct{})
	busy.Go(func() {
		for err == nil {
			select {
			case <-moved:
				return
			case begin := <-time.After(5 * time.Millisecond):
				err = echo(all[0], 2*failoverGap)
				longest = max(longest, time.Since(begin))
			}
		}
	})
	func() {
		defer close(moved)
		move()
	}()
	if busy.Wait(); err != nil {
		s.t.Fatalf("%s: the busy connection: %v", what, err)
	}
	for i, c := range all {
		if err := echo(c, failoverGap); err != nil {
			s.t.Fatalf("%s: connection %d: %v", what, i, err)
		}
	}
	s.t.Logf("%s: %d connections survived, the busy one stood still for %v", what, len(all), longest.Round(time.Millisecond))
}

// TestNATGateway runs the sample for a NAT gateway. Connections survive a power failure, the return of that gateway, which waits for
// its copy of them, a handover and a stop. Without conntrackd they do not.
func TestNATGateway(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.BootedHosts)
	const many = 500
	s := newNATSite(t)
	s.awaitHolder("n1")
	s.awaitReady()
	all := s.open(many)
	s.await("n2 has the connections", func() bool { return s.copied("n2") == len(all) })

	s.survive("a power failure", all, func() {
		s.b.sh("sw", "ip link set n1eth1 down; ip link set n1eth2 down")
		s.pullPlug("n1")
		s.awaitHolder("n2")
	})

	all = append(all, s.open(many)...)
	s.survive("n1 takes the addresses back", all, func() {
		s.powerOnWired("n1", func(name string) {
			s.wire(name)
			s.b.sh("sw", "ip link set n1eth2 nomaster")
		})
		s.await("n1 takes part", func() bool { return claimIn(s.snapshot("n1"), "VI_1").Holder == "gw2" })
		s.b.never(8*time.Second, "n1 holds without the connections", s.node("n1").holds)
		s.b.sh("sw", "ip link set n1eth2 master breth2")
		s.awaitHolder("n1")
	})

	all = append(all, s.open(1)...)
	s.awaitReady()
	s.await("n2 has the connections again", func() bool { return s.copied("n2") == len(all) })
	s.survive("a handover", all, func() {
		s.must("n1", "handover", "VI_1", "--to", "gw2", "--yes")
		s.awaitHolder("n2")
	})

	// A commit of many connections takes its time. Packets that arrive before its end would be answered by resets.
	all = append(all, s.open(1)...)
	s.await("n1 has the connections", func() bool { return s.copied("n1") == len(all) })
	s.survive("a stop, and a slow commit", all, func() {
		s.node("n1").must("systemctl", "kill", "--signal=STOP", "conntrackd")
		s.node("n2").must("systemctl", "stop", "solovip")
		s.b.never(1500*time.Millisecond, "n1 has the addresses before its kernel has the connections", s.node("n1").holds)
		s.node("n1").must("systemctl", "kill", "--signal=CONT", "conntrackd")
		s.awaitHolder("n1")
	})

	s.node("n2").must("sh", "-ec", "systemctl stop conntrackd; systemctl start solovip")
	lost := s.open(1)[0]
	s.await("n2 takes part", func() bool { return claimIn(s.snapshot("n2"), "VI_1").Holder == "gw1" })
	s.node("n1").must("systemctl", "stop", "solovip")
	s.awaitHolder("n2")
	s.open(1)
	if echo(lost, 2*time.Second) == nil {
		t.Error("a connection has survived without conntrackd, so this test shows nothing")
	}
}
