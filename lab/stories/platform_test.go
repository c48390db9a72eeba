package stories_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
)

// replaceKeepalived installs solovip in the place of Debian's keepalived.
const replaceKeepalived = "rm -f /usr/sbin/policy-rc.d; dpkg --force-unsafe-io -i /srv/1.0.0.deb /srv/1.0.0-keepalived.deb"

const platformConf = `global_defs {
    vrrp_version 3
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 21
    advert_int 0.1
    virtual_ipaddress {
        192.168.61.30/24
    }
}
`

// platformHost is a host on which a platform drives what it takes for keepalived.
type platformHost struct{ *systemd }

func (h platformHost) sh(script string) string {
	h.b.t.Helper()
	return h.must("sh", "-ec", script)
}

func (h platformHost) await(script string) {
	h.b.t.Helper()
	done := false
	defer func() {
		if !done {
			said, _ := h.in("sh", "-c", "solovip fence status; journalctl -n 30 -u keepalived") // whatever there is
			h.b.t.Log(said)
		}
	}()
	h.b.await(30*time.Second, script, func() bool {
		_, err := h.in("sh", "-c", script)
		done = err == nil
		return done
	})
}

func (h platformHost) write(file, text string) {
	h.b.t.Helper()
	h.must("sh", "-c", `printf %s "$1" >"$0"`, file, text)
}

// TestClients replays the command lines and signals of the programs that drive keepalived.
func TestClients(t *testing.T) {
	t.Parallel()
	h := platformHost{boot(t, installScript, withPackages(t))}
	h.sh(replaceKeepalived + "; systemctl stop keepalived")
	const conf, with = "/etc/keepalived/keepalived.conf", " -f /etc/keepalived/keepalived.conf "
	for _, c := range []struct{ client, line, pid string }{
		{"Neutron", "-P" + with + "-p /run/r.pid -r /run/r.pid-vrrp", "/run/r.pid"},
		{"Octavia", "--log-facility=1" + with + "-p /run/o.pid -r /run/o.vrrp.pid -c /run/o.check.pid", "/run/o.pid"},
		{"kolla-ansible", "-nld -p /run/keepalived.pid &", "/run/keepalived.pid"},
		{"VyOS", "--use-file " + conf + " --pid /run/keepalived/keepalived.pid --dont-fork --snmp &", "/run/keepalived/keepalived.pid"},
		{"k0s", "--dont-fork --use-file " + conf + " --no-syslog --log-console &", "/run/keepalived.pid"},
		{"OpenShift", with + "--dont-fork --vrrp --log-detail --log-console &", "/run/keepalived.pid"},
		{"osixia", with + "--dont-fork --log-console --log-detail --dump-conf &", "/run/keepalived.pid"},
		{"kube-keepalived-vip", "--dont-fork --log-console --release-vips --log-detail &", "/run/keepalived.pid"},
	} {
		t.Log(c.client)
		h.write(conf, platformConf+"include /dev/null\ninclude missing.conf\n")
		h.sh("rm -f /tmp/keepalived.*; keepalived " + strings.Replace(c.line, "&", ">/tmp/log 2>&1 &", 1))
		h.await("ip -o addr | grep -q '192.168.61.30/.*valid_lft forever'")
		h.sh(fmt.Sprintf(`[ "$(pgrep -o keepalived)" = "$(cat %s)" ]`, c.pid))
		signal := func(name string) { h.sh(fmt.Sprintf("kill -$(keepalived --signum=%s) $(cat %s)", name, c.pid)) }
		h.write(conf, strings.Replace(platformConf, "/24\n", "/24\n    }\n    virtual_ipaddress_excluded {\n        192.168.61.31/24\n", 1))
		signal("RELOAD")
		h.await("ip -o addr | grep -q '192.168.61.31/.*valid_lft forever'")
		for _, name := range []string{"DATA", "STATS", "JSON"} {
			signal(name)
		}
		h.await(`cd /tmp; grep -q "VRRP Instance" keepalived.data && grep -q "Became master: 1" keepalived.stats && grep -q '"accept":1' keepalived.json`)
		signal("STATS_CLEAR")
		h.await(`grep -q "Became master: 0" /tmp/keepalived.stats || { kill -USR2 $(cat ` + c.pid + `); false; }`)
		signal("STOP")
		h.await("! [ -e " + c.pid + " ] && ! ip -o addr | grep -q 192.168.61.3 && ! pgrep -r R,S,D keepalived")
	}
	h.sideBySide()
}

// sideBySide runs three daemons on one host, and starts one of them a second time.
func (h platformHost) sideBySide() {
	h.b.t.Helper()
	h.write("/etc/keepalived/keepalived.conf", platformConf)
	h.write("/run/named.conf", "instance two\n"+strings.NewReplacer("21", "22", ".30/", ".32/").Replace(platformConf))
	h.sh("ip netns add r; ip link add far type veth peer name eth0 netns r; ip link set far up; ip -n r link set eth0 up; ip -n r addr add 192.168.61.1/24 dev eth0")
	h.sh("keepalived; keepalived -f/run/named.conf; keepalived -sr")
	h.await("ip -o addr | grep -c '192.168.61.3[02]/' | grep -qx 2 && ip -n r -o addr | grep -q 192.168.61.30/")
	h.sh("ls /run/vrrp.pid /run/keepalived/vrrp_two.pid /run/keepalived/r/vrrp.pid; solovip status --json | grep -q VI_1")
	h.sh(`before=$(cat /run/keepalived.pid); keepalived 2>&1 | grep -q "already running"; [ $before = $(cat /run/keepalived.pid) ]`)
	if events := h.sh("timeout 3 ip -o monitor address | grep 192.168 || true"); events != "" {
		h.b.t.Errorf("while nothing changes the kernel reports\n%s", events)
	}
	if out, err := h.in("keepalived", "-f", "/run/none.conf", "-p", "/run/none.pid"); err == nil || !strings.Contains(out,
		"exited during startup") {
		h.b.t.Errorf("without a file: %v: %s", err, out)
	}
}

// TestPlatformPair replaces Debian's package under a running pair, node by node. Then the pair gets a witness, and its file does not change.
func TestPlatformPair(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	b := newBench(t, "10.97.0")
	boot := func(name, addr string) platformHost { return platformHost{b.host(t, name, addr, disk(t))} }
	lb01, lb02, w1 := boot("lb01", "10.97.0.11"), boot("lb02", "10.97.0.12"), boot("w1", "10.97.0.13")
	const (
		holds    = "ip -o addr | grep -q 10.97.0.30/"
		ours     = "readlink /proc/$(systemctl show --value -p MainPID keepalived)/exe | grep -qx /usr/bin/solovip"
		safe     = `solovip fence status | grep -q "^OK: " && solovip status --json | grep -Eq '"mode": ?"lease"'`
		confFile = "/etc/keepalived/keepalived.conf"
	)
	conf := strings.Replace(clusterConf, "priority PRIORITY", "nopreempt", 1)
	for _, h := range []platformHost{lb01, lb02} {
		h.write(confFile, conf)
		h.sh("systemctl enable --now keepalived")
		lb01.await(holds)
	}
	b.machine("c1", 200).oneHolder(t, "10.97.0.30")
	lb02.sh(replaceKeepalived + "; " + ours)
	lb02.await("solovip status | grep -q 10.97.0.11") // it hears keepalived
	lb01.sh(replaceKeepalived + "; " + ours)
	lb02.await(holds)

	_, token, _ := strings.Cut(w1.sh("dpkg --force-unsafe-io -i /srv/1.0.0.deb; solovip init lb01=10.97.0.11 lb02=10.97.0.12"), "solovip join ")
	for _, h := range []platformHost{lb01, lb02} {
		h.must("solovip", "join", "--yes", token)
	}
	lb01.await(safe)
	lb02.await(safe)
	for _, h := range []platformHost{lb01, lb02} {
		h.write(confFile, strings.Replace(conf, "/24\n", "/24\n    }\n    virtual_ipaddress_excluded {\n        10.97.0.31/24\n", 1))
		h.sh("keepalived -t; systemctl reload keepalived; ! systemctl is-active solovip")
	}
	holder := lb02
	if _, err := lb01.in("sh", "-c", holds); err == nil {
		holder = lb01
	}
	holder.await("ip -o addr | grep -q '10.97.0.31/.*dynamic'")
	holder.sh(`main=$(cat /run/keepalived.pid); dpkg --force-unsafe-io -i /srv/1.1.0.deb /srv/1.1.0-keepalived.deb
		[ $main = $(cat /run/keepalived.pid) ]; ` + ours + "; " + holds)
	holder.await(safe)
	holder.sh("systemctl stop keepalived; solovip status 2>&1 | grep -q 'systemctl start keepalived'")
	map[platformHost]platformHost{lb01: lb02, lb02: lb01}[holder].await(holds + " && solovip status | grep -q 'systemctl start keepalived'")

	// The way back. The real keepalived starts only once the operator has given up the membership.
	if said := holder.sh("dpkg -r solovip-keepalived 2>&1"); !strings.Contains(said, "remove /etc/solovip/mesh.key") {
		t.Errorf("on a member the removal says\n%s", said)
	}
	if said, err := holder.in("systemctl", "start", "keepalived"); err == nil {
		t.Errorf("the real keepalived starts on a member: %s", said)
	}
	holder.await("journalctl -u keepalived | grep -q 'this host is a member of the cluster'")
	for _, h := range []platformHost{lb01, lb02} {
		h.sh("systemctl stop keepalived; rm /etc/solovip/mesh.key")
	}
	holder.sh("systemctl start keepalived")
	holder.await(runsKeepalived + " && " + holds)
}
