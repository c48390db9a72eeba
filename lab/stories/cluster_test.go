package stories_test

import (
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
)

// clusterConf is the keepalived.conf of a balancer whose web server runs all the time.
const clusterConf = `vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 30
    priority PRIORITY
    virtual_ipaddress {
        10.97.0.30/24
    }
}
`

// host boots a host with the package's files in /srv, and connects it to the bench. Its changes are in dir.
func (b *bench) host(tb testing.TB, name, addr, dir string) *systemd {
	tb.Helper()
	s := boot(tb, "set -e\nip link set lo up\nhostname "+name+"\nmount --make-rprivate /\n"+hostScript, dir)
	_ = exec.Command("ip", "-n", b.ns("sw"), "link", "del", "p"+name).Run() // the kernel takes its time to remove that of an earlier boot
	b.run("ip", "-n", b.ns("sw"), "link", "add", "p"+name, "type", "veth", "peer", "name", "eth0", "netns", strconv.Itoa(s.pid))
	b.run("ip", "-n", b.ns("sw"), "link", "set", "p"+name, "master", "br0", "up")
	s.must("ip", "addr", "add", addr+"/24", "dev", "eth0")
	s.must("ip", "link", "set", "eth0", "up")
	tb.Cleanup(func() {
		if tb.Failed() {
			log, _ := s.in("journalctl", "-o", "short-precise", "--no-pager", "-n", "100", "-u", "solovip*")
			tb.Logf("log of %s:\n%s", name, log)
		}
	})
	return s
}

// disk returns a directory for host that outlasts it, with the package's files.
func disk(tb testing.TB) string {
	tb.Helper()
	dir := withPackages(tb)
	layer := filepath.Join(dir, "layer")
	for _, args := range [][]string{{"mkdir", layer}, {"mount", "-t", "tmpfs", "tmpfs", layer}, {"mkdir", layer + "/changes", layer + "/work"}} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			tb.Fatalf("%v: %v: %s", args, err, out)
		}
	}
	tb.Cleanup(func() { _ = exec.Command("umount", "-l", layer).Run() })
	return dir
}

// outage is the time in which nobody answered.
type outage struct {
	b       *bench
	longest atomic.Int64 // ns
	answers atomic.Int64
	misses  atomic.Int64 // connections that have failed
	stop    chan struct{}
}

// watch connects to the address all the time, from the machine.
func (m *machine) watch(addr string) *outage {
	o := &outage{b: m.b, stop: make(chan struct{})}
	go m.b.inside(m.name, func() {
		for answered := time.Now(); ; {
			select {
			case <-o.stop:
				return
			case <-time.After(5 * time.Millisecond):
			}
			if c, err := net.DialTimeout("tcp4", addr, 50*time.Millisecond); err == nil {
				_ = c.Close()
				o.longest.Store(max(o.longest.Load(), int64(time.Since(answered))))
				o.answers.Add(1)
				answered = time.Now()
			} else {
				o.misses.Add(1)
			}
		}
	})
	m.b.t.Cleanup(func() {
		close(o.stop)
		// A gap without failed connections is a stall of this client, and no outage.
		m.b.t.Logf("the client's last gap was %v, and %d connections have failed in all", time.Duration(o.longest.Load()), o.misses.Load())
	})
	return o
}

// most fails the test if nobody answered for longer than limit since the last call.
func (o *outage) most(tb testing.TB, what string, limit time.Duration) {
	tb.Helper()
	before := o.answers.Load()
	o.b.await(await.Patience, "somebody answers", func() bool { return o.answers.Load() > before+1 })
	longest := time.Duration(o.longest.Swap(0)).Round(time.Millisecond)
	tb.Logf("%s: nobody answered for %v", what, longest)
	if longest > limit {
		tb.Errorf("%s: nobody answered for %v, at most %v is expected", what, longest, limit)
	}
}

// TestFromKeepalivedToCluster goes the way of a new user, on three hosts with systemd: two run keepalived and nginx. Six
// commands later they are a cluster in mode lease. It lives through upgrades of both packages, renewed certificates, a changed mesh key, the loss of the
// holder, a reboot, a new machine, a new witness and the removal of the package, and never has two holders.
func TestFromKeepalivedToCluster(t *testing.T) { // not beside other stories: it measures outages
	load.Take(t, load.Exclusive)
	eachManager(t, fromKeepalivedToCluster)
}

// upgradeKeepalived makes a package with a higher version of the keepalived that is installed, and installs that.
const upgradeKeepalived = `set -e
mkdir -p /srv/next/DEBIAN; cd /srv/next
dpkg -L keepalived | grep -vxE "/(lib|s?bin)" | tar -c --no-recursion --ignore-failed-read -T - 2>/dev/null | tar -x
for f in /var/lib/dpkg/info/keepalived.*; do case $f in *.list | *.md5sums) ;; *) cp $f DEBIAN/${f##*.} ;; esac; done
dpkg-query -W -f 'Package: keepalived\nVersion: ${Version}+next\nArchitecture: ${Architecture}\nMaintainer: nobody\nDescription: the next one\n' keepalived >DEBIAN/control
dpkg-deb -Znone -b . ../next.deb
rm -f /usr/sbin/policy-rc.d # an image for containers forbids packages to start anything
dpkg -i ../next.deb
`

func fromKeepalivedToCluster(t *testing.T, m manager) { //nolint:thelper // the test itself
	b := newBench(t, "10.97.0")
	client := b.machine("c1", 200)
	disk01 := disk(t)
	lb01, lb02, w1 := b.host(t, "lb01", "10.97.0.11", disk01), b.host(t, "lb02", "10.97.0.12", disk(t)), b.host(t, "w1", "10.97.0.13", disk(t))
	for s, priority := range map[*systemd]string{lb01: "150", lb02: "100"} {
		s.must("sh", "-c", "mkdir -p /etc/keepalived; cat >/etc/keepalived/keepalived.conf <<E\n"+strings.Replace(clusterConf, "PRIORITY", priority, 1)+"E")
		s.must("systemctl", "start", "nginx", "keepalived")
	}
	has := func(s *systemd) bool {
		out, _ := s.in("ip", "-o", "addr", "show", "eth0")
		return strings.Contains(out, "10.97.0.30")
	}
	b.await(20*time.Second, "keepalived holds the address", func() bool { return has(lb01) && !has(lb02) })
	web := client.watch("10.97.0.30:80")
	web.most(t, "with keepalived", time.Minute)
	client.oneHolder(t, "10.97.0.30")

	for _, s := range []*systemd{lb01, lb02, w1} { // commands 1 to 3
		s.must(m.installs("1.0.0")...)
	}
	said := w1.must("solovip", "init", "lb01=10.97.0.11", "lb02=10.97.0.12")
	_, token, _ := strings.Cut(said, "solovip join ")
	if out, err := lb01.in("solovip", "join", "--yes", token); err == nil || !strings.Contains(out, "join lb02 first") {
		t.Errorf("the holder is taken away while there is nobody to take over: %s", out)
	}
	lb02.must("solovip", "join", "--yes", token)
	lb01.must("solovip", "join", "--yes", token)
	safe := func(s *systemd) bool {
		out, _ := s.in("solovip", "fence", "status")
		return strings.HasPrefix(out, "OK: ")
	}
	b.await(30*time.Second, "lb01 holds, and the cluster is safe", func() bool { return has(lb01) && !has(lb02) && safe(lb01) && safe(lb02) })
	web.most(t, "from keepalived to solovip", 2*time.Second)

	for _, s := range []*systemd{w1, lb02, lb01} {
		s.must(m.installs("1.1.0")...)
		s.must("solovip", "renew", "--force")
	}
	for _, s := range []*systemd{lb02, lb01} {
		s.must("sh", "-c", upgradeKeepalived)
		if out, err := s.in("systemctl", "restart", "keepalived"); err == nil {
			t.Errorf("keepalived was started beside solovip: %s", out)
		}
	}
	b.await(30*time.Second, "the cluster is safe after the upgrade", func() bool { return has(lb01) && safe(lb01) && safe(lb02) })
	web.most(t, "upgrade, and new certificates", 500*time.Millisecond)

	before := lb01.must("cat", "/etc/solovip/mesh.key")
	said = w1.must("solovip", "renew", "--mesh-key")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(said)
		}
	})
	b.await(60*time.Second, "the mesh key is changed, step by step", func() bool {
		lb01.must("solovip", "renew")
		lb02.must("solovip", "renew")
		last := w1.must("solovip", "renew")
		said += "\n" + last
		return strings.HasSuffix(last, "the mesh key has been changed")
	})
	lb01.must("solovip", "renew")
	lb02.must("solovip", "renew")
	if after := lb01.must("cat", "/etc/solovip/mesh.key"); after == before || after != lb02.must("cat", "/etc/solovip/mesh.key") || after != w1.must("cat", "/etc/solovip/mesh.key") {
		t.Errorf("the key files after the change:\n%s", said)
	}
	web.most(t, "a new mesh key", 500*time.Millisecond)

	b.run("ip", "-n", b.ns("sw"), "link", "set", "plb01", "down")
	b.await(await.Patience, "lb02 takes over", func() bool { return has(lb02) })
	if has(lb01) {
		t.Error("lb01 still has the address")
	}
	web.most(t, "the holder is lost", 4*time.Second)
	b.run("ip", "-n", b.ns("sw"), "link", "set", "plb01", "up")
	b.await(30*time.Second, "lb01 has the address back", func() bool { return has(lb01) && !has(lb02) && safe(lb01) && safe(lb02) })
	web.most(t, "it is back", 500*time.Millisecond)

	if err := syscall.Kill(lb01.pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	b.await(await.Patience, "lb02 takes over", func() bool { return has(lb02) })
	web.most(t, "the holder is reset", 4*time.Second)
	lb01 = b.host(t, "lb01", "10.97.0.11", disk01)
	lb01.must("sh", "-c", "systemctl start nginx; cd /etc/systemd/system/multi-user.target.wants && systemctl start *") // what is enabled
	b.await(30*time.Second, "lb01 has the address back", func() bool { return has(lb01) && !has(lb02) && safe(lb01) && safe(lb02) })
	web.most(t, "it has booted", 500*time.Millisecond)

	if err := syscall.Kill(lb02.pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	lb02 = b.host(t, "lb02", "10.97.0.12", disk(t)) // a new machine with the name and address of the dead one
	lb02.must("sh", "-c", "mkdir -p /etc/keepalived; cat >/etc/keepalived/keepalived.conf <<E\n"+strings.Replace(clusterConf, "PRIORITY", "100", 1)+"E")
	lb02.must(m.installs("1.1.0")...)
	lb02.must("systemctl", "start", "nginx")
	_, token, _ = strings.Cut(w1.must("solovip", "invite"), "solovip join ")
	lb02.must("solovip", "join", "--yes", token)
	b.await(30*time.Second, "lb02 is replaced", func() bool { return has(lb01) && safe(lb01) && safe(lb02) })
	web.most(t, "the standby is replaced", 500*time.Millisecond)

	// The witness has lost all its files, and its services go on with the former keys. With another key the nodes would not hear
	// each other after their next start.
	w1.must("sh", "-c", "rm -r /etc/solovip /var/lib/solovip/*; mkdir /etc/solovip")
	_, token, _ = strings.Cut(w1.must("solovip", "init", "lb01=10.97.0.11", "lb02=10.97.0.12"), "solovip join ")
	lb02.must("solovip", "join", "--yes", token)
	lb01.must("solovip", "join", "--yes", token)
	b.await(60*time.Second, "a new cluster with the new witness", func() bool { return has(lb01) && !has(lb02) && safe(lb01) && safe(lb02) })
	web.most(t, "a new witness, and all have joined again", 12*time.Second)

	lb01.must("solovip", "leave", "--yes")
	b.await(await.Patience, "lb02 holds", func() bool { return has(lb02) && !has(lb01) })
	web.most(t, "the holder leaves", 500*time.Millisecond)
	if list := lb02.must("solovip", "member", "list"); strings.Contains(list, "lb01") {
		t.Errorf("lb01 has left, and is still a member:\n%s", list)
	}

	lb01.must(append(m.remove, "solovip")...)
	if left, _ := lb01.in("sh", "-c", "ls -d "+m.own+" /run/solovip /var/lib/systemd/timers/*solovip* /etc/systemd/system/*/solovip* 2>/dev/null; nft list ruleset; systemctl --failed --no-legend"); left != "" {
		t.Errorf("left behind:\n%s", left)
	}
}

// TestClusterGrows: two balancers with solovip in mode vrrp become a cluster. Their witness gets another cluster, and they get
// a third balancer. All of it with the .rpm, on Debian.
func TestClusterGrows(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	b := newBench(t, "10.97.0")
	lb01, lb02, lb03, w1 := b.host(t, "lb01", "10.97.0.11", disk(t)), b.host(t, "lb02", "10.97.0.12", disk(t)), b.host(t, "lb03", "10.97.0.14", disk(t)), b.host(t, "w1", "10.97.0.13", disk(t))
	install := []string{"rpm", "-U"}
	for s, priority := range map[*systemd]string{lb01: "150", lb02: "100", lb03: "50"} {
		s.must(append(install, "/srv/1.0.0.rpm")...)
		s.must("sh", "-c", "mkdir -p /etc/keepalived; cat >/etc/keepalived/keepalived.conf <<E\n"+strings.Replace(clusterConf, "PRIORITY", priority, 1)+"E")
	}
	w1.must(append(install, "/srv/1.0.0.rpm")...)
	for _, s := range []*systemd{lb01, lb02} {
		s.must("sh", "-c", "echo include /etc/keepalived/keepalived.conf >/etc/solovip/solovip.conf; systemctl enable --now solovip")
	}
	holds := func() bool {
		out, _ := lb01.in("ip", "-o", "addr", "show", "eth0")
		return strings.Contains(out, "10.97.0.30")
	}
	safe := func(all ...*systemd) func() bool {
		return func() bool {
			for _, s := range all {
				if out, _ := s.in("solovip", "fence", "status"); !strings.HasPrefix(out, "OK: ") {
					return false
				}
			}
			return holds()
		}
	}
	b.await(20*time.Second, "lb01 holds in mode vrrp", holds)

	_, token, _ := strings.Cut(w1.must("solovip", "init", "lb01=10.97.0.11", "lb02=10.97.0.12"), "solovip join ")
	if said := lb02.must("solovip", "join", "--yes", token); !strings.Contains(said, "Join lb01 now, too") {
		t.Errorf("who is left? %s", said)
	}
	if said := lb01.must("solovip", "join", "--yes", token); strings.Contains(said, "now, too") {
		t.Errorf("nobody is left: %s", said)
	}
	b.await(30*time.Second, "the cluster is safe", safe(lb01, lb02))

	w1.must("solovip", "init", "--cluster", "edge", "lb01=10.97.0.21", "lb02=10.97.0.22")
	w1.must("systemctl", "restart", "solovip-witness")
	w1.must("systemctl", "disable", "--now", "solovip-enrolment", "solovip-renew.timer") // as after a restore from a backup
	_, token, _ = strings.Cut(w1.must("solovip", "invite", "--cluster", "main", "lb03=10.97.0.14"), "solovip join ")
	said := lb03.must("solovip", "join", "--yes", token)
	if !strings.Contains(said, "solovip member add lb03 10.97.0.14") {
		t.Errorf("what is left to do? %s", said)
	}
	lb01.must("solovip", "member", "add", "--yes", "lb03", "10.97.0.14")
	b.await(30*time.Second, "the cluster with lb03 is safe", safe(lb01, lb02, lb03))
	lb01.must("solovip", "join", "--yes", token)
	lb01.must("systemctl", "restart", "solovip")
	b.await(30*time.Second, "lb01 is still in its cluster", safe(lb01, lb02, lb03))
	w1.must("solovip", "renew", "--force")

	names := func() bool {
		return strings.Contains(lb02.must("cat", "/etc/solovip/cluster.conf"), "node lb03 10.97.0.14")
	}
	b.await(await.Patience, "the cluster block of lb02 has lb03, too", names)
	lb03.must("solovip", "leave", "--yes")
	b.await(await.Patience, "it has it no more", func() bool { return !names() })
	lb02.must("systemctl", "reload", "solovip")
	b.await(30*time.Second, "the cluster without lb03 is safe", safe(lb01, lb02))
	const refusal = "not the address of any cluster member"
	if out, err := lb03.in("solovip", "join", "--yes", token); err == nil || !strings.Contains(out, refusal) {
		t.Errorf("lb03 has left, and its invitation still counts: %v\n%s", err, out)
	}
	var seen string
	b.await(await.Patience, "the witness notices that lb03 has stopped", func() bool { // it lists a former member while that is alive
		seen, _ = w1.in("solovip", "status")
		return !strings.Contains(strings.Join(strings.Fields(seen), " "), "lb03 10.97.0.14 yes")
	})
	if strings.Contains(seen, "lb03") {
		t.Errorf("the witness misses lb03, which has left:\n%s", seen)
	}

	for _, s := range []*systemd{w1, lb02, lb01} {
		s.must(append(install, "/srv/1.1.0.rpm")...)
	}
	b.await(30*time.Second, "the cluster is safe after the upgrade", safe(lb01, lb02))
	lb03.must("rpm", "-e", "solovip")
	if left, _ := lb03.in("sh", "-c", "ls -d /run/solovip /etc/systemd/system/*/solovip* 2>/dev/null; nft list ruleset; systemctl --failed --no-legend"); left != "" {
		t.Errorf("left behind:\n%s", left)
	}
}
