package daemon

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/placer"
	"github.com/solovip/solovip/internal/await"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/cable"
	"github.com/solovip/solovip/internal/lanes"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp/vip"
)

// TestAnotherMACIsAnnounced: when the interface of a holder gets another MAC address, its neighbours hear at once to which one they
// have to send.
func TestAnotherMACIsAnnounced(t *testing.T) {
	const mac = "02:00:00:00:00:99"
	address := netip.MustParsePrefix("10.9.0.100/24")
	near, far := cable.Pair(t)
	kernel, err := vip.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer kernel.Close()
	log := &await.Log{}
	d := &daemon{
		kernel: kernel, log: log.Logger(), often: log.Logger(), opt: Options{Beat: func() {}}, run: &runState{}, retired: map[string]retired{},
		added:    map[string]node.AddAddresses{"VI_1": {Claim: "VI_1"}},
		settings: &settings.Settings{Claims: map[string]settings.Claim{"VI_1": {Addresses: []holding.Address{{Interface: "veth0", Prefix: address}}}}},
	}
	d.openPlacer()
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
	near.Enter(t)
	cable.Run(t, "ip", "link", "set", "veth0", "address", mac)
	await.That(t, "a neighbour hears the new MAC address", func() bool {
		d.changed(vip.LinkEvent{Interface: "veth0", Index: 1, Up: true, Readdressed: true}) // the neighbour may not be listening yet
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
	near, _ := cable.Pair(t)
	near.Enter(t)
	kernel, err := vip.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer kernel.Close()
	run, err := openRunState(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	run.data.Claims["VI_1"] = runClaim{}
	log := &await.Log{}
	d := &daemon{
		kernel: kernel, log: log.Logger(), often: log.Logger(), opt: Options{Beat: func() {}}, run: run, retired: map[string]retired{},
		added: map[string]node.AddAddresses{}, routed: &gate.Routed{},
		settings: &settings.Settings{
			Node:   node.Config{},
			Claims: map[string]settings.Claim{"VI_1": {Addresses: []holding.Address{{Interface: "veth0", Prefix: netip.MustParsePrefix("10.9.0.100/24")}}}},
		},
	}
	if err := d.openRouting(); err != nil {
		t.Fatal(err)
	}
	defer d.routing.Close()
	d.openPlacer()
	vip100 := d.claim("VI_1").Addresses[0]
	if err := d.placer.Configure([]placer.Claim{{Name: "VI_1", Instances: []placer.Instance{{Addresses: []holding.Address{vip100}}}}}, nil, true); err != nil {
		t.Fatal(err)
	}
	first := boottime.Now().Add(500 * time.Millisecond)
	if done := d.putOn(nil, []node.AddAddresses{{Claim: "VI_1", Until: first}})[0]; done.(node.AddressesDone).Err != nil { //nolint:forcetypeassert // see putOn
		t.Fatal(done)
	}
	d.armAll([]node.ArmGate{{Claim: "VI_1", Until: first.Add(time.Hour)}})
	await.That(t, "the first permission has ended", func() bool { return boottime.Now().After(first) })
	if err := d.addAddresses(d.added["VI_1"]); err != nil { // what changed does
		t.Error(err)
	}
	for _, left := range []time.Duration{time.Hour, -time.Millisecond} {
		d.armAll([]node.ArmGate{{Claim: "VI_1", Until: boottime.Now().Add(left)}})
		if err := kernel.Remove(vip100); err != nil {
			t.Fatal(err)
		}
		if _, err := d.placer.Changed(vip.AddressEvent{Interface: "veth0", Prefix: vip100.Prefix}); err != nil {
			t.Fatal(err)
		}
		if here, err := vip.LocalAddresses(); err != nil || slices.Contains(here, vip100.Prefix.Addr()) != (left > 0) {
			t.Errorf("with %v of the permission left the host has %v (%v)", left, here, err)
		}
	}
}

// TestNoAnnouncementAfterThePermission: a process that was slow must not draw the clients away from the next holder.
func TestNoAnnouncementAfterThePermission(t *testing.T) {
	cable.Pair(t)
	kernel := openKernel(t)
	for left, want := range map[time.Duration]bool{time.Minute: true, -time.Millisecond: false} {
		log := &await.Log{}
		d := &daemon{
			kernel: kernel, often: log.Logger(), opt: Options{Beat: func() {}}, settings: settingsOf(t, "", "VI_1"),
			added: map[string]node.AddAddresses{"VI_1": {Claim: "VI_1", Until: boottime.Now().Add(left)}},
		}
		d.announce(node.Announce{Instance: "VI_1", Count: 1})
		if tried := strings.Contains(log.String(), "interface eth0 does not exist"); tried != want {
			t.Errorf("with %v of the permission left: tried is %t, want %t", left, tried, want)
		}
	}
}

// TestSlowAnnouncementsEndWithTheHolding: with garp_interval they go on beside the loop, but not after the claim has moved.
func TestSlowAnnouncementsEndWithTheHolding(t *testing.T) {
	cable.Pair(t)
	kernel := openKernel(t)
	for what, meanwhile := range map[string]func(*daemon){
		"nothing":             func(*daemon) {},
		"the release":         func(d *daemon) { d.announcing.end("VI_1") },
		"the permission ends": func(d *daemon) { d.renewed([]node.ArmGate{{Claim: "VI_1", Until: boottime.Now()}}) },
	} {
		log, work, busy := &await.Log{}, new(errgroup.Group), make(chan struct{})
		d := &daemon{
			kernel: kernel, often: log.Logger(), settings: settingsOf(t, "global_defs {\n vrrp_garp_interval 0.001\n}\n", "VI_1"), lanes: lanes.New(t.Context(), work),
			added: map[string]node.AddAddresses{"VI_1": {Claim: "VI_1", Until: boottime.Now().Add(time.Minute)}},
		}
		here := cable.Current(t)
		d.lanes.Run("garp eth0", func(context.Context) { here.Enter(t); <-busy })
		d.announce(node.Announce{Instance: "VI_1", Count: 1})
		meanwhile(d)
		close(busy)
		if err := work.Wait(); err != nil {
			t.Fatal(err)
		}
		if tried := strings.Contains(log.String(), "interface eth0 does not exist"); tried != (what == "nothing") {
			t.Errorf("after %s: tried is %t", what, tried)
		}
	}
}

// TestOwnAddressIsNamed: a member that has lost its address is not heard in the mesh. The status names that, and not only the port.
func TestOwnAddressIsNamed(t *testing.T) {
	cable.Pair(t)
	own := netip.MustParsePrefix("10.9.0.1/24")
	d := &daemon{settings: &settings.Settings{Self: config.Member{Name: "n1", Addr: own.Addr()}}}
	for _, step := range []struct {
		command string
		want    bool
	}{{"delete", true}, {"add", false}} {
		cable.Run(t, "ip", "address", step.command, own.String(), "dev", "veth0")
		d.noteOwnAddress(vip.AddressEvent{Interface: "veth0", Prefix: own, Added: step.command == "add"})
		if got := d.homeless; got != step.want {
			t.Errorf("after %s: %v", step.command, got)
		}
	}
}

// openKernel opens the kernel of the present namespace until the test ends.
func openKernel(t *testing.T) *vip.Kernel {
	t.Helper()
	kernel, err := vip.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kernel.Close() })
	return kernel
}
