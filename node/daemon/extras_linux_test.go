package daemon

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/await"
	"github.com/solovip/solovip/internal/cable"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// reloading is the part of a daemon that keeps addresses and routes, on a host with 10.9.0.1/24 on veth0.
type reloading struct {
	*daemon
	t    *testing.T
	said *await.Log
}

func newReloading(t *testing.T) reloading {
	t.Helper()
	near, _ := cable.Pair(t)
	near.Enter(t)
	return openReloading(t, t.TempDir())
}

// openReloading starts a daemon with this run directory.
func openReloading(t *testing.T, dir string) reloading {
	t.Helper()
	run, err := openRunState(dir)
	log := &await.Log{}
	r := reloading{t: t, said: log, daemon: &daemon{
		kernel: openKernel(t), log: log.Logger(), often: log.Logger(), opt: Options{Beat: func() {}, RunDir: dir}, run: run,
		added: map[string]node.AddAddresses{}, routed: &gate.Routed{},
	}}
	r.must(err)
	r.openPlacer()
	r.must(r.openRouting())
	t.Cleanup(r.routing.Close)
	r.must(r.openLinks())
	return r
}

func (r reloading) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// load does to the host what a reload does before the node hears of it. VI_1 has 10.9.0.100/24 and these addresses and routes.
func (r reloading) load(static, virtual, routes string) {
	r.t.Helper()
	r.settings = settingsOf(r.t, "static_ipaddress {\n"+static+"\n}\nvrrp_instance VI_1 {\ninterface veth0\nvirtual_router_id 51\n"+
		"virtual_ipaddress {\n10.9.0.100/24\n}\nvirtual_ipaddress_excluded {\n"+virtual+"\n}\nvirtual_routes {\n"+routes+"\n}\n}\n")
	r.updateStanding()
	r.updateExtras()
}

// hold adds the addresses of VI_1, except for some.
func (r reloading) hold(without ...netip.Addr) {
	r.t.Helper()
	if !r.run.knows("VI_1") {
		r.run.data.Claims["VI_1"] = runClaim{}
	}
	r.must(r.addAddresses(node.AddAddresses{Claim: "VI_1", Without: without}))
}

func (r reloading) ip(command string) string {
	r.t.Helper()
	return cable.Run(r.t, "ip", strings.Fields(command)...)
}

// TestRoutesWaitForANewAddress: a reload adds an address, and routes that need it. They follow it without a warning, also if the
// address has to wait for the witness. A route that the kernel still refuses then gets its warning.
func TestRoutesWaitForANewAddress(t *testing.T) {
	r := newReloading(t)
	r.load("", "", "")
	r.hold()
	r.load("", "192.0.2.10/24", "10.7.0.0/16 via 192.0.2.1 no_track\n10.8.0.0/16 via 10.9.0.2 src 192.0.2.10\n10.6.0.0/16 via 192.0.2.1 src 10.5.0.1")
	r.hold(netip.MustParseAddr("192.0.2.10"))
	if strings.Contains(r.said.String(), "cannot be added") {
		t.Errorf("the log has\n%s", r.said)
	}
	r.hold()
	if routes := r.ip("route"); !strings.Contains(routes, "10.7.") || !strings.Contains(routes, "10.8.") {
		t.Errorf("the routes are\n%s", routes)
	}
	if said := r.said.String(); strings.Count(said, "route or rule") != 1 || !strings.Contains(said, "10.6.") || strings.Contains(said, "somebody") {
		t.Errorf("the log has\n%s", said)
	}
}

// TestStaticAddressBecomesVirtual: a static address that this program has added does not count as the host's own.
func TestStaticAddressBecomesVirtual(t *testing.T) {
	r := newReloading(t)
	r.load("10.9.0.101/32 dev veth0", "", "")
	r.hold()
	r.load("", "10.9.0.101/24", "")
	r.hold()
	if on := r.ip("-o address show to 10.9.0.101"); strings.Count(on, "inet") != 1 || !strings.Contains(on, "/24") || len(r.placer.Hosts()) > 0 {
		t.Errorf("the host has\n%s\nand as its own %v", on, r.placer.Hosts())
	}
}

// TestVirtualAddressBecomesStatic: the address stays, and so does a route of the host that has it as source. It goes when the file no
// longer has it. The claim may stay held, be released, or have been left by the previous run.
func TestVirtualAddressBecomesStatic(t *testing.T) {
	ways := map[string]func(r reloading, static string) reloading{
		"held": func(r reloading, static string) reloading {
			r.load(static, "", "")
			r.hold()
			return r
		},
		"released": func(r reloading, static string) reloading {
			r.load(static, "", "")
			r.must(r.takeOff("VI_1"))
			return r
		},
		"left": func(r reloading, static string) reloading {
			r = openReloading(r.t, r.opt.RunDir)
			r.load(static, "", "")
			r.must(r.removeLeft(r.run.data.Claims["VI_1"].Addresses))
			return r
		},
	}
	for way, change := range ways {
		for _, c := range []struct{ virtual, static, more string }{
			{"10.9.0.101/24", "10.9.0.101/24", ""},
			{"10.9.0.101/24", "10.9.0.101/24", " label veth0:s"},
			{"10.9.0.101/24", "10.9.0.101/32", ""},
			{"fd00::101/64", "fd00::101/64", ""},
			{"fd00::101/64", "fd00::101/128", ""},
		} {
			t.Run(way+" "+c.static+c.more, func(t *testing.T) {
				r, addr := newReloading(t), netip.MustParsePrefix(c.static).Addr()
				r.load("", c.virtual, "")
				r.hold()
				if addr.Is4() {
					r.ip("route add 10.20.0.0/16 via 10.9.0.2 src " + addr.String())
				}
				r = change(r, c.static+" dev veth0"+c.more)
				on := r.ip("-o address show to " + addr.String())
				if strings.Count(on, "inet") != 1 || !strings.Contains(on, c.static) || strings.Count(on, "forever") != 2 ||
					!strings.Contains(on, strings.TrimPrefix(c.more, " label ")) {
					t.Errorf("the host has\n%s", on)
				}
				if addr.Is4() && !strings.Contains(r.ip("route"), "10.20.") || strings.Contains(r.said.String(), "somebody") {
					t.Errorf("the address was gone for a moment:\n%s", r.said)
				}
				r.load("", "", "")
				if on := r.ip("-o address show to " + addr.String()); on != "" {
					t.Errorf("at the end the host has\n%s", on)
				}
			})
		}
	}
}

// TestReloadWithUnicastSource: a reload must not take the address that unicast_src_ip names. Any other one may become a virtual
// address, also the first one of the interface.
func TestReloadWithUnicastSource(t *testing.T) {
	r := newReloading(t)
	r.ip("address add 192.0.2.1/24 dev veth0")
	with := func(virtual string) *settings.Settings {
		return settingsOf(t, "vrrp_instance VI_1 {\ninterface veth0\nvirtual_router_id 51\nunicast_src_ip 192.0.2.1\nunicast_peer {\n192.0.2.2\n}\n"+
			"virtual_ipaddress {\n192.0.2.100/24\n"+virtual+"\n}\n}\n")
	}
	r.settings = with("")
	r.updateStanding()
	for virtual, refused := range map[string]bool{"": false, "10.9.0.1/24": false, "192.0.2.1/32": false, "192.0.2.1/24": true} {
		if err := r.takesOwnAddress(with(virtual)); (err != nil) != refused {
			t.Errorf("with %q: %v", virtual, err)
		}
	}
}

// TestFormerOwnerKeepsItsAddress: a reload lowers an owner's priority. The address is still the host's own for the next run, but
// not after the operator has removed it.
func TestFormerOwnerKeepsItsAddress(t *testing.T) {
	r := newReloading(t)
	load := func(priority string, own int) {
		t.Helper()
		r.settings = settingsOf(t, "vrrp_instance VI_1 {\ninterface veth0\nvirtual_router_id 51\npriority "+priority+"\nvirtual_ipaddress {\n10.9.0.21/24\n}\n}\n")
		if r.updateStanding(); len(r.placer.Hosts()) != own {
			t.Fatalf("with priority %s the host's own addresses are %v", priority, r.placer.Hosts())
		}
	}
	r.ip("address add 10.9.0.21/24 dev veth0")
	load("255", 1)
	load("200", 1)
	for range 2 {
		r = openReloading(t, r.opt.RunDir)
		load("200", 1)
	}
	r.ip("address delete 10.9.0.21/24 dev veth0")
	load("200", 0)
	r.ip("address add 10.9.0.21/24 dev veth0")
	r = openReloading(t, r.opt.RunDir)
	load("200", 0)
}

// TestNewInstanceNamesTheOwnAddress: the first instance on an interface must not take the address from which it would send.
func TestNewInstanceNamesTheOwnAddress(t *testing.T) {
	r := newReloading(t)
	r.settings = settingsOf(t, "", "VI_1")
	r.updateStanding()
	next := settingsOf(t, "vrrp_instance New {\ninterface veth0\nvirtual_router_id 51\nvirtual_ipaddress {\n10.9.0.1/24\n}\n}\n", "VI_1")
	if r.takesOwnAddress(next) == nil {
		t.Error("the reload is not refused")
	}
}
