package stories_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

var get = flag.String("get", "", "what TestGetPage fetches")

// TestGetPage is not a test: machine.get runs it in another namespace.
func TestGetPage(t *testing.T) {
	if *get == "" {
		return // it does not run as a helper
	}
	text, err := page(*get)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println("PAGE " + text)
}

// starter starts a daemon on a machine: solovip, or keepalived for comparison.
type starter func(m *machine, conf string)

func eachDaemon(t *testing.T, story func(t *testing.T, start starter)) {
	t.Helper()
	t.Run("solovip", func(t *testing.T) { story(t, (*machine).solovip) })
	t.Run("keepalived", func(t *testing.T) { story(t, (*machine).keepalived) })
}

const nginxConf = `pid @DIR@/nginx.pid; error_log @DIR@/nginx.err; events {}
http { access_log off; client_body_temp_path @DIR@; proxy_temp_path @DIR@; fastcgi_temp_path @DIR@; uwsgi_temp_path @DIR@; scgi_temp_path @DIR@;
server { listen 80; location / { return 200 "%s\n"; } } }
`

// nginxNotify does the same as the original script, except for the mail: it starts nginx on the master and stops it
// elsewhere.
const nginxNotify = `#!/bin/sh
echo "$1" >> @DIR@/states
case "$1" in
master) /usr/sbin/nginx -c @DIR@/nginx.conf ;;
*) test ! -f @DIR@/nginx.pid || kill $(cat @DIR@/nginx.pid) ;;
esac
exit 0
`

// nginxNode is a node of the nginx pair, as its author wrote it.
const nginxNode = `! Configuration File for keepalived
global_defs {
   notification_email {
      root@localhost
   }
   notification_email_from kanotify@example.com
   smtp_connect_timeout 10
   smtp_server 127.0.0.1
   router_id nginx-%[1]s
}
vrrp_script chk_nginx {
    script "killall -0 nginx"
    interval 1
    weight -2
    fall 3
    rise 1
}
vrrp_instance VI_1 {
    interface eth0
    state %[2]s
    priority %[3]d
    virtual_router_id 11
    garp_master_delay 1
    authentication {
        auth_type PASS
        auth_pass magedu
    }
    track_interface {
       eth0
    }
    virtual_ipaddress {
        192.168.30.30/24 dev eth0 label eth0:0
    }
    track_script {
        chk_nginx
    }
    notify_master "@DIR@/notify.sh master"
    notify_backup "@DIR@/notify.sh backup"
    notify_fault "@DIR@/notify.sh fault"
}
`

// TestNginxPair has two nodes whose notify scripts start nginx only on the master. Node 2 is alone and becomes MASTER
// after about 4 s. Node 1 starts and takes over. When node 1 stops, address and service move to node 2.
func TestNginxPair(t *testing.T) {
	t.Parallel() // with other tests, but not its own two halves, because killall finds every nginx
	needs.Programs(t, "killall")
	eachDaemon(t, func(t *testing.T, start starter) {
		b := newBench(t, "192.168.30")
		n1, n2, c1 := b.machine("n1", 11), b.machine("n2", 12), b.machine("c1", 50)
		conf := map[*machine]string{}
		for m, text := range map[*machine]string{
			n1: fmt.Sprintf(nginxNode, "node1", "MASTER", 100),
			n2: fmt.Sprintf(nginxNode, "node2", "BACKUP", 99),
		} {
			m.write("nginx.conf", fmt.Sprintf(nginxConf, m.name), 0o644)
			m.write("notify.sh", nginxNotify, 0o755)
			conf[m] = m.write("keepalived.conf", text, 0o644)
			t.Cleanup(func() { stopNginx(m) })
		}
		serves := func(m *machine) func() bool {
			return func() bool { return m.has("192.168.30.30", "eth0:0") && c1.get("http://192.168.30.30/") == m.name }
		}

		underTest(t) // building it must not count as waiting
		begin := time.Now()
		start(n2, conf[n2])
		b.await(await.Patience, "n2 alone is master", func() bool { return n2.has("192.168.30.30", "eth0:0") }, n2)
		took := time.Since(begin)
		t.Logf("n2 alone: master after %v", took.Round(10*time.Millisecond))
		if took < 3*time.Second {
			t.Errorf("n2 alone was master after %v, before its timer of 3 s had run out", took)
		}
		b.await(await.Patience, "n2 serves", serves(n2), n2)
		start(n1, conf[n1])
		took = b.await(await.Patience, "n1 takes over", serves(n1), n1, n2)
		t.Logf("n1 took over after %v", took.Round(10*time.Millisecond))
		b.await(await.Patience, "n2 lets go", func() bool { return !n2.has("192.168.30.30", "") }, n1, n2)
		b.await(await.Patience, "n2's script has stopped nginx", func() bool { return n2.number("nginx.pid") == 0 }, n2)
		n1.stop()
		took = b.await(await.Patience, "the address and the service move to n2", serves(n2), n1, n2)
		t.Logf("n2 had both after %v", took.Round(10*time.Millisecond))
		if n1.has("192.168.30.30", "") {
			t.Error("the stopped n1 still has the address")
		}
		states, err := os.ReadFile(filepath.Join(n2.dir, "states"))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(strings.Fields(string(states)), " "); got != "backup master backup master" {
			t.Errorf("n2's notify script was run with %q, want: backup master backup master", got)
		}
	})
}

func stopNginx(m *machine) {
	text, err := os.ReadFile(filepath.Join(m.dir, "nginx.pid"))
	if err != nil {
		return // nginx does not run
	}
	var pid int
	if _, err := fmt.Sscan(string(text), &pid); err == nil {
		_ = syscall.Kill(pid, syscall.SIGTERM) // it may have ended
	}
}

const plainNode = `vrrp_instance VI_1 {
    state BACKUP
    interface eth0
    virtual_router_id 50
    priority %d
    advert_int 1
    %s
    virtual_ipaddress {
        10.99.0.3/24
    }
}
`

// TestMixedPair pairs solovip with keepalived, as during a rolling upgrade. Each is master and backup once, in both
// versions of the protocol.
func TestMixedPair(t *testing.T) {
	t.Parallel()
	for name, extra := range map[string]string{
		"v2 with PASS": "authentication {\n auth_type PASS\n auth_pass 1111\n }",
		"v3":           "version 3",
		"v3 unicast":   "version 3\n unicast_src_ip @SELF@\n unicast_peer {\n @PEER@\n }",
	} {
		for _, first := range []string{"solovip", "keepalived"} {
			t.Run(name+", "+first+" preferred", func(t *testing.T) { mixed(t, extra, first == "solovip") })
		}
	}
}

func mixed(t *testing.T, extra string, solovipFirst bool) {
	t.Helper()
	t.Parallel()
	b := newBench(t, "10.99.0")
	n1, n2 := b.machine("n1", 11), b.machine("n2", 12)
	start1, start2 := starter((*machine).solovip), starter((*machine).keepalived)
	if !solovipFirst {
		start1, start2 = start2, start1
	}
	write := func(m, peer *machine, priority int) string {
		text := fmt.Sprintf(plainNode, priority, strings.NewReplacer("@SELF@", m.addr, "@PEER@", peer.addr).Replace(extra))
		return m.write("keepalived.conf", text, 0o644)
	}
	conf1, conf2 := write(n1, n2, 150), write(n2, n1, 100)
	only := func(m, other *machine) func() bool {
		return func() bool { return m.has("10.99.0.3", "") && !other.has("10.99.0.3", "") }
	}
	start2(n2, conf2)
	b.await(await.Patience, "n2 alone is master", only(n2, n1), n2)
	start1(n1, conf1)
	b.await(await.Patience, "n1 preempts", only(n1, n2), n1, n2)
	n1.stop()
	stopped := b.await(3*time.Second, "n2 takes over from a stopped n1", only(n2, n1), n1, n2)
	t.Logf("after a stop: %v", stopped.Round(10*time.Millisecond))
	start1(n1, conf1)
	b.await(await.Patience, "n1 preempts again", only(n1, n2), n1, n2)
	b.run("ip", "-n", b.ns("sw"), "link", "set", "pn1", "down")
	n1.kill()
	crashed := b.await(await.Patience, "n2 takes over from a crashed n1", func() bool { return n2.has("10.99.0.3", "") }, n1, n2)
	t.Logf("after a crash: %v", crashed.Round(10*time.Millisecond))
}

// TestReload reloads a running node. A file with errors changes nothing. A correct one affects only what has changed.
func TestReload(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.98.0")
	n1 := b.machine("n1", 11)
	instance := func(name string, vrid int, vip string) string {
		return fmt.Sprintf("vrrp_instance %s {\n interface eth0\n virtual_router_id %d\n priority 100\n virtual_ipaddress {\n %s/24\n }\n}\n", name, vrid, vip)
	}
	conf := n1.write("a.conf", instance("VI_1", 51, "10.98.0.101"), 0o644)
	n1.solovip(conf)
	b.await(await.Patience, "VI_1 is held", func() bool { return n1.has("10.98.0.101", "") }, n1)

	n1.write("a.conf", instance("VI_1", 51, "10.98.0.101")+"vrrp_instance VI_2 {\n", 0o644)
	n1.signal(syscall.SIGHUP)
	b.await(await.Patience, "the bad file is refused", func() bool { return strings.Contains(n1.tail(), "reload refused") }, n1)
	if !n1.has("10.98.0.101", "") {
		t.Error("a bad file took the address off")
	}
	n1.write("a.conf", instance("VI_1", 51, "10.98.0.101")+instance("VI_2", 52, "10.98.0.102"), 0o644)
	n1.signal(syscall.SIGHUP)
	b.never(3*time.Second, "VI_1 was dropped by a reload that leaves it as it is", func() bool { return !n1.has("10.98.0.101", "") }, n1)
	b.await(await.Patience, "VI_2 is held too", func() bool { return n1.has("10.98.0.102", "") }, n1)
	n1.write("a.conf", instance("VI_2", 52, "10.98.0.102"), 0o644)
	n1.signal(syscall.SIGHUP)
	b.await(await.Patience, "VI_1 is gone", func() bool { return !n1.has("10.98.0.101", "") }, n1)
	if !n1.has("10.98.0.102", "") {
		t.Error("VI_2 was dropped too")
	}
	n1.stop()
	if n1.has("10.98.0.102", "") {
		t.Error("the stopped node still has an address")
	}
}
