package stories_test

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// resetGroup has an instance for each family that asks for resets, and one that does not.
const resetGroup = `vrrp_sync_group G {
 group {
  FOUR
  SIX
  PLAIN
 }
}
vrrp_instance FOUR {
 interface eth0
 virtual_router_id 1
 reset_connections
 virtual_ipaddress {
  10.96.0.101/24
 }
}
vrrp_instance SIX {
 interface eth0
 virtual_router_id 2
 reset_connections
 virtual_ipaddress {
  fd96::101/64
 }
}
vrrp_instance PLAIN {
 interface eth0
 virtual_router_id 3
 virtual_ipaddress {
  10.96.0.102/24
 }
}
`

// greets starts a server that tells each client the machine's name, in one write, and then keeps silent.
func (m *machine) greets(port string) {
	m.b.t.Helper()
	var l net.Listener
	var err error
	if m.inside(func() { l, err = (&net.ListenConfig{KeepAlive: -1}).Listen(m.b.t.Context(), "tcp", port) }); err != nil {
		m.b.t.Fatal(err)
	}
	m.b.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			defer c.Close() //nolint:gocritic // they all stay until the server ends
			_, _ = io.WriteString(c, m.name)
		}
	}()
}

// greeted connects to such a server, and returns its name. The client sends nothing after that, not even keepalives.
func greeted(addr string) (net.Conn, string, error) {
	c, err := (&net.Dialer{Timeout: siteWait, KeepAlive: -1}).Dial("tcp", addr)
	if err != nil {
		return nil, "", err
	}
	_ = c.SetDeadline(time.Now().Add(siteWait)) // the read reports a connection that has ended
	name := make([]byte, len("n1"))
	_, err = io.ReadFull(c, name)
	return c, string(name), err
}

// listens connects a client that only waits. When it is reset it connects again at once. The channel gets the name of the server
// that it reaches then, or what went wrong.
func (m *machine) listens(addr string) <-chan string {
	connected, result := make(chan struct{}), make(chan string, 1)
	go m.inside(func() {
		c, _, err := greeted(addr)
		if close(connected); err == nil {
			defer c.Close()
			_, err = c.Read(make([]byte, 1))
		}
		name := ""
		if errors.Is(err, syscall.ECONNRESET) {
			if c, name, err = greeted(addr); err == nil {
				_ = c.Close()
			}
		}
		if err != nil {
			name = err.Error()
		}
		result <- name
	})
	<-connected
	return result
}

// TestConnectionsAreReset: with reset_connections a client that only listens is reset at a handover and at a stop, and its next
// connection reaches the new holder. Connections with other addresses are left alone, and so are all after the permission has ended.
func TestConnectionsAreReset(t *testing.T) {
	t.Parallel()
	files := siteFiles(t, arbiter.ModeQuorum, "", "", "")
	for name, priority := range map[string]string{"n1": "150", "n2": "100"} {
		files[name]["solovip.conf"] += strings.ReplaceAll(resetGroup, " interface ", " nopreempt\n priority "+priority+"\n interface ")
	}
	s := plainSite(t, arbiter.ModeQuorum, files)
	n1, n2, client := s.plain("n1"), s.plain("n2"), s.b.machine("c1", 200)
	s.b.run("ip", "-n", s.b.ns("c1"), "addr", "add", "fd96::200/64", "dev", "eth0", "nodad")
	n1.greets(":5000")
	n2.greets(":5000")
	holds := func(h *plainHost) {
		t.Helper()
		s.await(h.name+" holds", func() bool { return h.has("10.96.0.101", "") && h.has("fd96::101", "") })
	}
	for _, name := range []string{"w1", "n1", "n2"} {
		s.hosts[name].install(underTest(t))
	}
	s.await("a node holds", func() bool { return n1.has("10.96.0.101", "") || n2.has("10.96.0.101", "") })
	s.awaitWell("the start")
	if n2.has("10.96.0.101", "") { // with nopreempt the node keeps it whose duplicate address detection ended first
		s.must("n2", "handover", "G", "--to", "n1", "--yes")
	}
	holds(n1)

	idle := func(addr string) (c net.Conn) {
		t.Helper()
		var err error
		if client.inside(func() { c, _, err = greeted(addr) }); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	untouched := func(what string, c net.Conn) {
		t.Helper()
		_ = c.SetDeadline(time.Now().Add(100 * time.Millisecond)) // a reset would have come before the new holder's address
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: %v, want no reset", what, err)
		}
	}
	moves := func(what string, to *plainHost, cause func()) {
		t.Helper()
		var results []<-chan string
		for range 20 {
			results = append(results, client.listens("10.96.0.101:5000"), client.listens("[fd96::101]:5000"))
		}
		cause()
		for i, result := range results {
			if got := <-result; got != to.name {
				t.Fatalf("%s, client %d: %s, want a reset and then %s", what, i, got, to.name)
			}
		}
	}

	plain, own := idle("10.96.0.102:5000"), idle(n1.addr+":5000")
	moves("a handover", n2, func() { s.must("n1", "handover", "G", "--to", "n2", "--yes") })
	untouched("an instance without the keyword", plain)
	untouched("the host's own address", own)
	if rules, err := exec.Command("ip", "netns", "exec", s.b.ns("n1"), "nft", "list", "tables").CombinedOutput(); err != nil || strings.Contains(string(rules), "resets") {
		t.Errorf("rules are left: %v\n%s", err, rules)
	}
	moves("a stop", n1, n2.stop)

	late := idle("10.96.0.101:5000")
	n2.install(underTest(t))
	s.awaitWell("the stop")
	s.cut("n1")
	holds(n2)
	s.await("n1 has let go", func() bool { return !n1.has("10.96.0.101", "") })
	untouched("after the permission has ended", late)
}
