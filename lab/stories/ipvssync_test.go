package stories_test

import (
	"errors"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/vmtest"
)

var synchronised = vmtest.Shared{Name: "synchronised", Machine: balancingMachine()}

const syncedService = `virtual_server ` + siteVIP + ` 8080 {
    lb_algo rr
    lb_kind DR
    protocol TCP
    real_server ` + siteNet + `.21 8080 {
    }
    real_server ` + siteNet + `.22 8080 {
    }
}
`

// talker is a connection to a real server, which has the name that it first answered with.
type talker struct {
	connection
	server string
}

// talk connects to the virtual server, and sends enough packets for IPVS to copy the connection.
func (m *machine) talk(s *mixedSite) (c talker) {
	s.t.Helper()
	s.await("a real server answers", func() bool { return m.fetch(siteVIP+":8080") != "" })
	var err error
	c.connection, err = m.connect(siteVIP + ":8080")
	for i := 0; i < 3 && err == nil; i++ {
		c.server, err = c.ask()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// copied reports whether the machine has the connection from another director.
func (m *machine) copied(c net.Conn) bool {
	m.b.t.Helper()
	out, err := exec.Command("ip", "netns", "exec", m.b.ns(m.name), "ipvsadm", "-Lnc").CombinedOutput()
	if err != nil {
		m.b.t.Fatalf("ipvsadm: %v: %s", err, out)
	}
	return strings.Contains(strings.Join(strings.Fields(string(out)), " "), "ESTABLISHED "+c.LocalAddr().String()+" ")
}

// TestVMConnectionsSurvive: a TCP connection through a virtual server is reset after a handover. With lvs_sync_daemon it survives
// that, and a power failure.
func TestVMConnectionsSurvive(t *testing.T) {
	balanced(t, &synchronised, func(t *testing.T) {
		files := siteFiles(t, arbiter.ModeQuorum, "", "", syncedService)
		for _, name := range siteNodes {
			files[name]["solovip.conf"] = strings.Replace(files[name]["solovip.conf"], " priority ", " nopreempt\n priority ", 1)
		}
		s := plainSite(t, arbiter.ModeQuorum, files)
		n1, n2, client := s.plain("n1"), s.plain("n2"), s.b.machine("c1", 200)
		for name, octet := range map[string]int{"s1": 21, "s2": 22} {
			server := newFarm(s.b.machine(name, octet))
			server.m.carries(siteVIP)
			server.serve(":8080")
		}
		for _, name := range []string{"w1", "n1", "n2"} {
			s.hosts[name].install(underTest(t))
		}
		s.await("a node holds, and has a spare", func() bool {
			snap := s.snapshot("n2")
			return (n1.holds() || n2.holds()) && snap.Node != "" && snap.Verdict == health.OK
		})
		if n2.holds() { // with nopreempt the node that starts first stays the holder
			s.must("n2", "handover", "VI_1", "--to", "n1", "--yes")
		}
		s.awaitWell("the start")

		lost := client.talk(s)
		s.must("n1", "handover", "VI_1", "--to", "n2", "--yes")
		s.awaitHolder("n2")
		if _, err := lost.ask(); !errors.Is(err, syscall.ECONNRESET) {
			t.Fatalf("without lvs_sync_daemon: %v, want a reset", err)
		}

		for _, h := range []*plainHost{n1, n2} {
			h.write("solovip.conf", "global_defs {\n lvs_sync_daemon eth0 VI_1\n}\n"+files[h.name]["solovip.conf"], 0o600)
			h.signal(syscall.SIGHUP)
		}
		var all []talker
		survive := func(what string, from, to *plainHost, cause func()) {
			t.Helper()
			s.await(from.name+" sends, and "+to.name+" receives", func() bool { return from.role() == "master" && to.role() == "backup" })
			for range 2 {
				c := client.talk(s)
				s.await(to.name+" has the connection", func() bool { return to.copied(c) })
				all = append(all, c)
			}
			cause()
			s.awaitHolder(to.name)
			for i, c := range all {
				if server, err := c.ask(); err != nil || server != c.server {
					t.Fatalf("after %s, connection %d: %q answers, %v; want %s", what, i, server, err, c.server)
				}
			}
		}
		survive("a handover", n2, n1, func() { s.must("n2", "handover", "VI_1", "--to", "n1", "--yes") })
		survive("a power failure", n1, n2, func() { s.powerOff("n1") })
	})
}
