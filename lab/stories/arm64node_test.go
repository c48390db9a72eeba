package stories_test

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/vm"
)

// armNodeBlocks is added to the instance of both nodes. With permanent VIPs the address stays on a frozen node, so only the gate
// can silence that node.
const armNodeBlocks = `include cluster.conf
fencing {
    clear_after 1
    permanent_vips on
}
guard web {
    protects VI_1
    start "/bin/sh /etc/solovip/serve"
    pid_file /run/web.pid
}
`

// stubbornServer answers with the name of its node, and ignores SIGTERM.
const stubbornServer = `trap '' TERM
mkdir -p /srv/www
echo %s >/srv/www/index.html
echo $$ >/run/web.pid
exec busybox httpd -f -h /srv/www
`

// armSite is a cluster whose node n1 is an emulated arm64 machine without systemd. n2 and the witness are amd64 hosts with the package.
type armSite struct {
	servingSite
	n1 *guest
}

// TestNodeOnARM64 runs the program from the release's tar file for arm64 as a node. The VIP and its guarded service fail over
// to an amd64 node and back, and never run on both.
func TestNodeOnARM64(t *testing.T) {
	load.SearchOnly(t, load.Exclusive)
	load.Take(t, load.Exclusive)
	s := newARMSite(t)

	token := tokenIn(s.must("w1", "init", "n1="+s.addr("n1"), "n2="+s.addr("n2")))
	s.joinFromARM(token)
	s.awaitPage("n1")
	s.must("n2", "join", "--yes", token)
	s.awaitFailoverReady()

	mend := s.cut("n1")
	s.expectKillBeforeTakeover()
	s.awaitPage("n2")
	mend()
	s.awaitFailoverReady()

	mend = s.cut("n2")
	s.awaitPage("n1")
	mend()
	s.awaitFailoverReady()

	s.expectSilenceWhileFrozen()
}

func newARMSite(t *testing.T) armSite {
	t.Helper()
	s := armSite{servingSite: servingSite{bootedSite: &bootedSite{
		mixedSite: &mixedSite{t: t, b: newBench(t, siteNet), mode: arbiter.ModeLease, hosts: map[string]siteHost{}},
		disks:     map[string]string{"n2": disk(t), "w1": disk(t)},
		vip:       siteVIP,
	}}}
	program := filepath.Join(unpackedArchive(t, "arm64"), "solovip")
	for name := range s.disks {
		s.boot(name)
		s.shell(name, "dpkg --force-unsafe-io -i /srv/1.1.0.deb")
	}
	conf := strings.Replace(siteInstance("VI_1", 100, 100), " priority ", " nopreempt\n priority ", 1) + armNodeBlocks
	s.put("n2", "/etc/solovip/solovip.conf", conf)
	s.put("n2", "/etc/solovip/serve", fmt.Sprintf(stubbornServer, "n2"))
	s.client = s.addClient()
	s.n1 = s.b.guest(11, s.client, vm.Machine{ARM64: true, MemoryMiB: 512, Files: map[string]string{
		"/usr/bin/solovip":          program,
		"/etc/solovip/solovip.conf": s.client.write("n1.conf", conf, 0o600),
		"/etc/solovip/serve":        s.client.write("serve", fmt.Sprintf(stubbornServer, "n1"), 0o600),
	}})
	if machine := s.n1.run("uname -m"); machine != "aarch64\n" {
		t.Fatalf("n1 is a machine of the type %q", machine)
	}
	return s
}

// joinFromARM joins n1, and then starts its daemon by hand, as an operator does on a host without systemd.
func (s armSite) joinFromARM(token string) {
	s.t.Helper()
	s.n1.run("mkdir /lab; { solovip join --yes " + token + "; echo $? >/lab/joined; } >/lab/log 2>&1 </dev/null &")
	var code string
	s.await("join has ended on n1", func() bool {
		code = s.n1.run("cat /lab/joined 2>/dev/null")
		return code != ""
	})
	if code != "0\n" {
		s.t.Fatalf("join on n1 has the exit code %s", code)
	}
	s.n1.run("solovip node >>/lab/log 2>&1 </dev/null &")
}

// awaitPage waits until this node answers a request to the VIP.
func (s armSite) awaitPage(node string) {
	s.t.Helper()
	s.await(node+" serves the VIP", func() bool { return await.Seen(s.t, s.page(s.vip)) == node })
}

// awaitFailoverReady asks only n2, because a command on n1 would take the emulated CPU away from the daemon.
func (s armSite) awaitFailoverReady() {
	s.t.Helper()
	s.await("the backup could take over", func() bool {
		failover := s.snapshot("n2").Failover
		return failover != nil && failover.Ready
	})
}

// expectKillBeforeTakeover waits for the service to start on n2. By then n1's kernel has to refuse connections to the service.
func (s armSite) expectKillBeforeTakeover() {
	s.t.Helper()
	var started bool
	var err error
	s.client.inside(func() {
		started = s.b.happens(siteWait, 20*time.Millisecond, func() bool { return s.listens("n2") })
		var conn net.Conn
		conn, err = (&net.Dialer{Timeout: await.Patience}).Dial("tcp4", s.addr("n1")+":80")
		if err == nil {
			_ = conn.Close() // the connection has shown that the service still runs
		}
	})
	if !started {
		s.t.Fatal("the service has not started on n2")
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		s.t.Errorf("the service runs on n2, and a connection to that of n1 is not refused (error: %v)", err)
	}
}

// expectSilenceWhileFrozen freezes the daemon of the holder n1. After n2 has taken over, a client that still sends its requests to
// n1's hardware address must get no answer.
func (s armSite) expectSilenceWhileFrozen() {
	s.t.Helper()
	s.b.run("ip", "-n", s.b.ns("c1"), "neigh", "replace", s.vip, "lladdr", s.n1.mac.String(), "dev", "eth0", "nud", "permanent")
	s.awaitPage("n1")
	s.n1.run("killall -STOP solovip")
	s.await("n2 holds the VIP", s.node("n2").holds)
	if page := s.page(s.vip); page != "" {
		s.t.Errorf("n2 holds the VIP, and %s still answers for it", page)
	}
	if addresses := s.n1.run("ip addr show eth0"); !strings.Contains(addresses, s.vip) {
		s.t.Errorf("the frozen node has lost the VIP, so its silence says nothing about the gate:\n%s", addresses)
	}
	s.b.run("ip", "-n", s.b.ns("c1"), "neigh", "del", s.vip, "dev", "eth0")
	s.awaitPage("n2")
}
