package stories_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

const (
	secondVIP  = "10.95.0.101"
	gatewayVIP = "2001:db8:95::1"

	// secondGroup has another interval than VI_1, so the two are taken and extended at different instants.
	secondGroup = "vrrp_instance VI_2 {\ninterface eth0\nvirtual_router_id 52\nadvert_int 2\n" +
		"virtual_ipaddress {\n" + secondVIP + "/24\n}\n}\n"
	preferredVIP = "virtual_ipaddress_excluded {\n" + gatewayVIP + "/64 preferred_lft forever\n}"
)

// startNTP starts the ntpd that `make deps` has unpacked. It has no servers, and lacks the capability to set the clock.
func startNTP(t *testing.T, h *cluster.Host) {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	ntpd := filepath.Join(cache, "solovip", "ntpd")
	needs.Programs(t, ntpd, "setpriv", "bash")
	h.Write("ntp.conf", "disable ntp kernel\nunrestrict default limited\n", 0o644)
	h.Shell("setpriv --bounding-set -sys_time --inh-caps -sys_time '" + ntpd + "' -n -c $PWD/ntp.conf >ntp.log 2>&1 &")
}

// tellsTime reports whether a request of NTP version 4 is answered from the address that it was sent to.
func tellsTime(client *cluster.Host, addr string) bool {
	return client.Shell(`bash -c 'exec 3<>/dev/udp/`+addr+`/123; printf "#%047d" 0 >&3; timeout 1 head -c 48 <&3' | wc -c`) == "48\n"
}

func TestVIPServesNTP(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		c := cluster.New(t, cluster.Config{Mode: mode, Blocks: secondGroup, Instance: preferredVIP})
		startNTP(t, c.N2)
		c.N1.Shell("sed -i 's/advert_int 2/&\\npriority 50/' " + cluster.ConfFile)
		c.Start()
		c.Await("ntpd answers on the VIP of n2's own group", func() bool { return tellsTime(c.Client, secondVIP) })
		c.N1.PowerOff()
		c.AwaitHolder(c.N2)
		c.Await("ntpd answers on the VIP that has failed over", func() bool { return tellsTime(c.Client, cluster.VIP) })

		c.N2.Write("alone.conf", secondGroup, 0o644)
		for file, named := range map[string]bool{cluster.ConfFile: false, "alone.conf": true} {
			said := c.N2.Shell(underTest(t).path + " config check " + file + " 2>&1")
			if strings.Contains(said, "permanent_vips on") != named {
				t.Errorf("the check of %s says:\n%s", file, said)
			}
		}
	})
}

// permanentVIPs returns how many of the two VIPs of a gateway are on the host without a lifetime.
func permanentVIPs(h *cluster.Host) int {
	return strings.Count(h.Shell("ip -o address show to "+cluster.VIP+"; ip -o address show to "+gatewayVIP), "valid_lft forever")
}

// TestVIPServesRouterAdverts follows the advice of `config check` by a reload. Then the daemon of the holder is killed, and only the gate
// keeps its permanent VIP from answering.
func TestVIPServesRouterAdverts(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "dnsmasq")
	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease, Blocks: "fencing {\npermanent_vips off\n}\n", Instance: preferredVIP})
	c.Start()
	c.N1.Write("dnsmasq.conf", "port=0\nleasefile-ro\nenable-ra\ndhcp-range=::,constructor:eth*,ra-only\n", 0o644)
	c.N1.Shell("dnsmasq -d -C $PWD/dnsmasq.conf >dnsmasq.log 2>&1 &")
	advised := func() bool {
		return strings.Contains(c.N1.Shell(underTest(t).path+" config check "+cluster.ConfFile+" 2>&1"), "set `permanent_vips on`")
	}
	reload := func(value string, permanent int) {
		t.Helper()
		c.N1.Shell("sed -i 's/permanent_vips.*/permanent_vips " + value + "/' " + cluster.ConfFile)
		c.N1.Must("reload")
		c.Await("permanent_vips is "+value, func() bool { return permanentVIPs(c.N1) == permanent })
	}
	c.Await("config check names the keyword", advised)
	reload("on", 2)
	c.Await("the client has an address", func() bool { return c.Client.Shell("ip -6 -o address show scope global -deprecated") != "" })
	if advised() {
		t.Error("config check still names the keyword")
	}
	reload("off", 0)
	reload("on", 2)
	if strings.Contains(c.N1.Log(), "somebody has changed") {
		t.Error("n1 takes its own change for that of another program")
	}

	c.N1.Shell(`worker=$(cat run/control.lock); both="$(ps -o ppid= -p $worker) $worker"; kill -STOP $both; kill -KILL $both`)
	c.Await("n2 takes over", func() bool { return c.N2.Has(cluster.VIP) })
	if permanentVIPs(c.N1) != 2 {
		t.Error("the VIPs have not stayed behind the gate")
	}
	c.N1.Shell("sed -i 's/priority 150/priority 50/' " + cluster.ConfFile)
	c.N1.StartNode()
	c.Await("the next daemon removes the VIPs", func() bool { return !c.N1.Has(cluster.VIP) && !c.N1.Has(gatewayVIP) })
}
