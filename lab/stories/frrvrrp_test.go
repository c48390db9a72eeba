package stories_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/vrrp"
)

// longerThanMasterDown is enough time for a backup that ignores the master's adverts to take over, at one advert a second.
const longerThanMasterDown = 5 * time.Second

// virtualRouter is what solovip and FRR have to agree on. Its ID is 51.
type virtualRouter struct {
	version int
	ipv6    bool
	vips    []string // with their prefix lengths
}

// vrrpSide is one of the two implementations, as a story drives and observes it.
type vrrpSide struct {
	host        *cluster.Host
	start, stop func()
	// While a side is starting or stopping, it is neither master nor backup.
	isMaster, isBackup func() bool
	// heardGoodbye reports whether the side has accepted an advert with priority 0.
	heardGoodbye func() bool
}

// TestVRRPWithFRR shares a virtual router with FRR, whose VRRP has no code in common with keepalived's.
func TestVRRPWithFRR(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.Cluster)
	ipv4 := []string{"192.0.2.100/24", "192.0.2.101/24"}
	for name, router := range map[string]virtualRouter{
		"version 2":      {version: 2, vips: ipv4},
		"version 3":      {version: 3, vips: ipv4},
		"version 3 IPv6": {version: 3, ipv6: true, vips: []string{"fe80::100/64", "2001:db8::100/64"}},
	} {
		t.Run(name+" solovip preferred", func(t *testing.T) {
			t.Parallel()
			lan := cluster.NewNetwork(t, "192.0.2")
			exchangeRoles(t, lan, router.onSolovip(lan, 150), router.onFRR(t, lan, 100))
		})
		t.Run(name+" FRR preferred", func(t *testing.T) {
			t.Parallel()
			lan := cluster.NewNetwork(t, "192.0.2")
			exchangeRoles(t, lan, router.onFRR(t, lan, 150), router.onSolovip(lan, 100))
		})
	}
}

// exchangeRoles moves the virtual router between the side with the higher priority and the other one, in each way that VRRP has.
func exchangeRoles(t *testing.T, lan *cluster.Network, high, low vrrpSide) {
	t.Helper()
	needs.Programs(t, "nft")
	highLeads := func() bool { return high.isMaster() && low.isBackup() }

	low.start()
	lan.Await(low.host.Name+" becomes master while it is alone", low.isMaster)

	high.start()
	lan.Await(high.host.Name+" preempts "+low.host.Name, highLeads)
	lan.Never(longerThanMasterDown, "the roles change although adverts arrive", func() bool { return !highLeads() })

	restore := dropIncoming(low.host, "meta l4proto 112")
	lan.Await(low.host.Name+" takes over when the adverts stop", low.isMaster)
	restore()
	lan.Await(low.host.Name+" steps back when the adverts return", highLeads)

	if low.heardGoodbye() {
		t.Fatalf("%s has given up the virtual router before it was stopped", high.host.Name)
	}
	high.stop()
	lan.Await(low.host.Name+" takes over after the advert with priority 0", func() bool { return low.isMaster() && low.heardGoodbye() })
}

// onSolovip adds a host on which solovip is configured for the virtual router, but is not running yet.
func (v virtualRouter) onSolovip(lan *cluster.Network, priority int) vrrpSide {
	h := lan.Add("solovip", 11)
	h.Write(cluster.ConfFile, fmt.Sprintf(`vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    version %d
    priority %d
    virtual_ipaddress {
        %s
    }
}
`, v.version, priority, strings.Join(v.vips, "\n")), 0o644)
	is := func(state vrrp.State) bool {
		snapshot, answers := h.Status()
		if !answers || len(snapshot.Claims) == 0 {
			return false
		}
		for _, vip := range v.vips {
			if h.Has(withoutPrefixLength(vip)) != (state == vrrp.StateMaster) {
				return false
			}
		}
		return snapshot.Claims[0].Instances[0].State == state.String()
	}
	return vrrpSide{
		host:         h,
		start:        h.StartNode,
		stop:         h.Stop,
		isMaster:     func() bool { return is(vrrp.StateMaster) },
		isBackup:     func() bool { return is(vrrp.StateBackup) },
		heardGoodbye: func() bool { return strings.Contains(h.Log(), vrrp.ReasonLeft.String()) },
	}
}

// frrVirtualRouter is an entry of FRR's `show vrrp json`.
type frrVirtualRouter struct {
	V4 frrFamily `json:"v4"`
	V6 frrFamily `json:"v6"`
}

type frrFamily struct {
	Status string `json:"status"`
}

// onFRR adds a host on which FRR is running, with the virtual router shut down.
func (v virtualRouter) onFRR(t *testing.T, lan *cluster.Network, priority int) vrrpSide {
	t.Helper()
	r := newFRRRouter(t, lan, 12)
	family, mac := "ip", "00:00:5e:00:01:33"
	if v.ipv6 {
		family, mac = "ipv6", "00:00:5e:00:02:33"
	}
	// FRR adds no addresses. It expects them on a macvlan with the virtual MAC, which it switches on and off.
	r.Shell("ip link add vrrp link eth0 address " + mac + " type macvlan mode bridge; ip link set vrrp addrgenmode random")
	r.Shell("sysctl -qw net.ipv6.conf.vrrp.accept_dad=0")
	conf := fmt.Sprintf("debug vrrp protocol\ninterface eth0\n vrrp 51 version %d\n vrrp 51 shutdown\n vrrp 51 priority %d\n",
		v.version, priority)
	for _, vip := range v.vips {
		r.Shell("ip address add " + vip + " dev vrrp")
		conf += fmt.Sprintf(" vrrp 51 %s %s\n", family, withoutPrefixLength(vip))
	}
	r.Shell("ip link set vrrp up")
	r.startDaemon(frrVRRP, conf)
	state := func() string {
		shown := frrShow[frrVirtualRouter](r, frrVRRP, "show vrrp")
		if v.ipv6 {
			return shown.V6.Status
		}
		return shown.V4.Status
	}
	return vrrpSide{
		host:     r.Host,
		start:    func() { r.vtysh(frrVRRP, "configure", "interface eth0", "no vrrp 51 shutdown") },
		stop:     func() { r.vtysh(frrVRRP, "configure", "interface eth0", "vrrp 51 shutdown") },
		isMaster: func() bool { return state() == "Master" },
		isBackup: func() bool { return state() == "Backup" },
		// FRR has no counter for these adverts, but logs each advert that has passed its checks.
		heardGoodbye: func() bool { return strings.Contains(r.Log(), "vrid 51, priority 0,") },
	}
}

func withoutPrefixLength(vip string) string {
	addr, _, _ := strings.Cut(vip, "/")
	return addr
}
