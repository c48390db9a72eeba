package hostnet

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// reloading is a host with 10.9.0.1/24 on veth0, and an executor whose node does what the test says.
type reloading struct {
	*Host
	exec *executor.Executor
	node *conftest.Node
	t    *testing.T
	said *await.Log
}

func newReloading(t *testing.T) reloading {
	t.Helper()
	near, _ := cable.Pair(t)
	near.Enter(t)
	return openReloading(t, t.TempDir())
}

// openReloading opens a host with this run directory.
func openReloading(t *testing.T, dir string) reloading {
	t.Helper()
	log := &await.Log{}
	r := reloading{Host: New(background.New(t.Context(), log.Logger(), nil), executor.NewClaims(), dir), node: &conftest.Node{}, t: t, said: log}
	r.must(r.Open())
	t.Cleanup(r.Close)
	r.NoAccept.Open(nil)
	r.exec = executor.New(executor.Config{
		Node: r.node, Claims: r.claims, Clock: &r.Clock, Placer: r.Placer, After: []executor.Resource{Routes{r.Host}},
		Journal: Journal{r.Host, func(string) arbiter.Token { return 1 }},
	})
	return r
}

// use does to the host what a reload does before the node hears of it.
func (r reloading) use(s *settings.Settings) {
	r.t.Helper()
	r.claims.Use(s)
	r.KeepStanding()
	r.must(r.ConfigurePlacer())
	r.Reload()
}

// load uses a configuration in which VI_1 has 10.9.0.100/24 and these addresses and routes.
func (r reloading) load(static, virtual, routes string) {
	r.t.Helper()
	r.use(conftest.Settings(r.t, "static_ipaddress {\n"+static+"\n}\nvrrp_instance VI_1 {\ninterface veth0\nvirtual_router_id 51\n"+
		"virtual_ipaddress {\n10.9.0.100/24\n}\nvirtual_ipaddress_excluded {\n"+virtual+"\n}\nvirtual_routes {\n"+routes+"\n}\n}\n"))
}

// do carries out actions, none of which may fail.
func (r reloading) do(actions ...node.Action) {
	r.t.Helper()
	for _, ev := range r.node.Do(r.exec, actions...) {
		if done, is := ev.(node.AddressesDone); is {
			r.must(done.Err)
		}
	}
}

// hold adds the addresses of VI_1, except for some. Its gate is armed first, as in a renewal.
func (r reloading) hold(without ...netip.Addr) {
	r.t.Helper()
	r.do(node.ArmGate{Claim: "VI_1"}, node.AddAddresses{Claim: "VI_1", Without: without})
}

func (r reloading) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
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
	if on := r.ip("-o address show to 10.9.0.101"); strings.Count(on, "inet") != 1 || !strings.Contains(on, "/24") || len(r.Placer.Hosts()) > 0 {
		t.Errorf("the host has\n%s\nand as its own %v", on, r.Placer.Hosts())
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
			r.do(node.RemoveAddresses{Claim: "VI_1"})
			return r
		},
		"left": func(r reloading, static string) reloading {
			r = openReloading(r.t, r.runDir)
			r.load(static, "", "")
			r.must(r.RemoveLeft(r.Run.Data.Claims["VI_1"].Addresses))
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
		return conftest.Settings(t, "vrrp_instance VI_1 {\ninterface veth0\nvirtual_router_id 51\nunicast_src_ip 192.0.2.1\nunicast_peer {\n192.0.2.2\n}\n"+
			"virtual_ipaddress {\n192.0.2.100/24\n"+virtual+"\n}\n}\n")
	}
	r.use(with(""))
	for virtual, refused := range map[string]bool{"": false, "10.9.0.1/24": false, "192.0.2.1/32": false, "192.0.2.1/24": true} {
		if err := r.TakesOwnAddress(with(virtual)); (err != nil) != refused {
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
		r.use(conftest.Settings(t, "vrrp_instance VI_1 {\ninterface veth0\nvirtual_router_id 51\npriority "+priority+"\nvirtual_ipaddress {\n10.9.0.21/24\n}\n}\n"))
		if len(r.Placer.Hosts()) != own {
			t.Fatalf("with priority %s the host's own addresses are %v", priority, r.Placer.Hosts())
		}
	}
	r.ip("address add 10.9.0.21/24 dev veth0")
	load("255", 1)
	load("200", 1)
	for range 2 {
		r = openReloading(t, r.runDir)
		load("200", 1)
	}
	r.ip("address delete 10.9.0.21/24 dev veth0")
	load("200", 0)
	r.ip("address add 10.9.0.21/24 dev veth0")
	r = openReloading(t, r.runDir)
	load("200", 0)
}

// TestNewInstanceNamesTheOwnAddress: the first instance on an interface must not take the address from which it would send.
func TestNewInstanceNamesTheOwnAddress(t *testing.T) {
	r := newReloading(t)
	r.use(conftest.Settings(t, "", "VI_1"))
	next := conftest.Settings(t, "vrrp_instance New {\ninterface veth0\nvirtual_router_id 51\nvirtual_ipaddress {\n10.9.0.1/24\n}\n}\n", "VI_1")
	if r.TakesOwnAddress(next) == nil {
		t.Error("the reload is not refused")
	}
}

// TestAnotherMACIsAnnounced: when the interface of a holder gets another MAC address, its neighbours hear at once to which one they
// have to send.
func TestAnotherMACIsAnnounced(t *testing.T) {
	const mac = "02:00:00:00:00:99"
	address := netip.MustParsePrefix("10.9.0.100/24")
	near, far := cable.Pair(t)
	near.Enter(t)
	r := openReloading(t, t.TempDir())
	r.load("", "", "")
	r.hold()
	seen := make(chan string, 100)
	go func() {
		far.Enter(t)
		neighbour, err := vip.Open()
		if err != nil {
			t.Error(err)
			return
		}
		defer neighbour.Close()
		_ = neighbour.Observe(t.Context(), "veth0", []netip.Addr{address.Addr()}, func(_ netip.Addr, station vip.MAC) { seen <- station.String() })
	}()
	cable.Run(t, "ip", "link", "set", "veth0", "address", mac)
	await.That(t, "a neighbour hears the new MAC address", func() bool {
		r.Changed(vip.LinkEvent{Interface: "veth0", Index: 1, Up: true, Readdressed: true}, r.exec.Repair) // the neighbour may not be listening yet
		select {
		case station := <-seen:
			return station == mac
		default:
			return false
		}
	})
}

// TestRestoredByTheLatestPermission: permissions may last shorter than the time between two extensions of an address. An address
// that has to be restored in between gets the latest permission; by the one before, the node would let the claim go. After the latest one
// nothing is restored: the process was frozen, and another node holds.
func TestRestoredByTheLatestPermission(t *testing.T) {
	r := newReloading(t)
	r.load("", "", "")
	vip100, first := r.claims.Claim("VI_1").Settings.Addresses[0], boottime.Now().Add(time.Second)
	r.do(node.AddAddresses{Claim: "VI_1", Until: first})
	r.do(node.ArmGate{Claim: "VI_1", Until: first.Add(time.Hour)})
	await.That(t, "the first permission has ended", func() bool { return boottime.Now().After(first) })
	r.exec.Repair([]string{"VI_1"})
	r.do()
	for _, left := range []time.Duration{time.Hour, -time.Millisecond} {
		r.do(node.ArmGate{Claim: "VI_1", Until: boottime.Now().Add(left)})
		if err := r.Kernel.Remove(vip100); err != nil {
			t.Fatal(err)
		}
		if _, err := r.Placer.Changed(vip.AddressEvent{Interface: "veth0", Prefix: vip100.Prefix}); err != nil {
			t.Fatal(err)
		}
		if here, err := vip.LocalAddresses(); err != nil || slices.Contains(here, vip100.Prefix.Addr()) != (left > 0) {
			t.Errorf("with %v of the permission left the host has %v (%v)", left, here, err)
		}
	}
}

// TestOwnAddressIsMissed: a member that has lost its address is not heard in the mesh. The status has to name that.
func TestOwnAddressIsMissed(t *testing.T) {
	cable.Pair(t)
	own := netip.MustParsePrefix("10.9.0.1/24")
	h := &Host{claims: conftest.Claims(&settings.Settings{Self: config.Member{Name: "n1", Addr: own.Addr()}})}
	for _, command := range []string{"delete", "add"} {
		cable.Run(t, "ip", "address", command, own.String(), "dev", "veth0")
		h.noteOwnAddress(vip.AddressEvent{Interface: "veth0", Prefix: own, Added: command == "add"})
		if h.OwnAddrLost != (command == "delete") {
			t.Errorf("after %s: lost is %t", command, h.OwnAddrLost)
		}
	}
}
