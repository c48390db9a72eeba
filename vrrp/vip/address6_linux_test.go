package vip

import (
	"context"
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
)

var vip6 = on("fd09::100/64")

// answers fails the test unless somebody answers for the address within 0.5 s; duplicate address detection
// would take more than a second. One question may come too early, because the kernel answers only some
// milliseconds after it has the address.
func answers(t *testing.T, a Address) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	if owners, err := openKernel(t).Probe(ctx, "veth0", a.Prefix.Addr()); err != nil || len(owners[a.Prefix.Addr()]) != 1 {
		t.Errorf("%v answer for %v, %v", owners, a, err)
	}
}

// An IPv6 VIP is answered for at once. The host never uses it as a source address, and the host's own addresses
// and routes stay as they were.
func TestIPv6AddressComesAndGoes(t *testing.T) {
	near, far := cable.Pair6(t)
	k := openKernel(t)
	awaitCarrier(t, k)
	const own = "fd09::/64 dev veth0 proto kernel metric 256 pref medium"
	for range 2 { // the second Add is a refresh
		must(t, k.Add(vip6, time.Minute))
		wantAddresses(t, k, "10.9.0.1/24", "fd09::1/64", "fe80::1/64", "fd09::100/64")
	}
	far.Enter(t)
	answers(t, vip6) // without 1 s of duplicate address detection
	near.Enter(t)
	if route := cable.Run(t, "ip", "route", "get", "fd09::2"); !strings.Contains(route, "src fd09::1 ") {
		t.Errorf("the host speaks from the VIP: %s", route)
	}
	if routes := cable.Run(t, "ip", "-6", "route"); !strings.Contains(routes, own) {
		t.Errorf("the host's own route has changed:\n%s", routes)
	}
	if gone, err := k.Restore(vip6, time.Second); gone || err != nil {
		t.Errorf("it is there, and Restore says %t, %v", gone, err)
	}
	for range 2 {
		must(t, k.Delete(vip6))
		wantAddresses(t, k, "10.9.0.1/24", "fd09::1/64", "fe80::1/64")
	}
	events := watch(t, k)
	events.awaitAddress(t, "veth0", "fd09::1/64", true) // the watch has begun
	if gone, err := k.Restore(vip6, time.Second); !gone || err != nil {
		t.Errorf("it was gone, and Restore says %t, %v", gone, err)
	}
	events.awaitAddress(t, "veth0", "fd09::100/64", true)
	events.awaitAddress(t, "veth0", "fd09::100/64", false) // removed by the kernel
	if routes := cable.Run(t, "ip", "-6", "route"); !strings.Contains(routes, own) {
		t.Errorf("the host's own route has gone with the VIP:\n%s", routes)
	}
}

// A host that has no address in the subnet does not keep a route to it. What it sent there would come from a virtual MAC.
func TestIPv6RouteGoesWithTheAddress(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	must(t, k.Add(vip6, 0))
	must(t, k.Delete(vip6))
	if route := cable.Run(t, "ip", "-6", "route", "show", "fd09::/64"); route != "" {
		t.Errorf("left is %s", route)
	}
}

// The host's route to the subnet has the metric of `ip route` and systemd-networkd. It does not get the lifetime of a VIP.
func TestIPv6RouteOfTheHost(t *testing.T) {
	for _, options := range []string{"proto static", "proto ra expires 90000"} {
		t.Run(options, func(t *testing.T) {
			cable.Pair(t)
			cable.Run(t, "ip", strings.Fields("route add fd09::/64 dev veth0 metric 1024 "+options)...)
			k := openKernel(t)
			for range 2 {
				must(t, k.Add(vip6, 5*time.Second))
			}
			must(t, k.Delete(vip6))
			route := cable.Run(t, "ip", "-6", "route", "show", "fd09::/64", "metric", "1024")
			if route == "" || regexp.MustCompile(`expires \d{1,2}sec`).MatchString(route) {
				t.Errorf("the host's route is %q", route)
			}
		})
	}
}

// Somebody has added the VIP with another prefix length, or while another station had it. In the latter case
// the kernel never uses it.
func TestIPv6AddressThatWasThere(t *testing.T) {
	near, far := cable.Pair6(t)
	k := openKernel(t)
	awaitCarrier(t, k)
	cable.Run(t, "ip", "address", "add", "fd09::100/128", "dev", "veth0", "nodad")
	must(t, k.Delete(vip6))
	wantAddresses(t, k, "10.9.0.1/24", "fd09::1/64", "fe80::1/64")

	far.Enter(t)
	cable.Run(t, "ip", "address", "add", "fd09::100/64", "dev", "veth0", "nodad")
	near.Enter(t)
	cable.Run(t, "ip", "address", "add", "fd09::100/64", "dev", "veth0")
	await.That(t, "the kernel finds it elsewhere", func() bool {
		return strings.Contains(await.Seen(t, cable.Run(t, "ip", "address", "show", "dev", "veth0")), "dadfailed")
	})
	far.Enter(t)
	cable.Run(t, "ip", "address", "delete", "fd09::100/64", "dev", "veth0")
	near.Enter(t)
	must(t, k.Add(vip6, 0))
	must(t, k.Announce("veth0", vip6.Prefix.Addr()))
	far.Enter(t)
	answers(t, vip6)
}

func TestIPv6Off(t *testing.T) {
	cable.Pair6(t)
	k := openKernel(t)
	cable.Run(t, "sysctl", "-qw", "net.ipv6.conf.veth0.disable_ipv6=1")
	if err := k.Add(vip6, 0); !errors.Is(err, ErrIPv6Off) {
		t.Errorf("Add: %v", err)
	}
	must(t, k.Delete(vip6))
	if _, err := Own("veth0", true, false, nil); !errors.Is(err, ErrInterface) || !strings.Contains(err.Error(), "no IPv6 address") {
		t.Errorf("Own: %v", err)
	}
}

// The announcement is identical to that of a real keepalived on the same interface, for a host and for a router.
func TestIPv6AnnounceIsKeepalivedsFrame(t *testing.T) {
	for _, forwarding := range []string{"0", "1"} {
		near, far := cable.Pair6(t)
		far.Enter(t)
		ear := newTapOf(t, unix.ETH_P_IPV6)
		near.Enter(t)
		cable.Run(t, "sysctl", "-qw", "net.ipv6.conf.all.forwarding="+forwarding)
		k := openKernel(t)
		awaitCarrier(t, k)
		must(t, k.Announce("veth0", vip6.Prefix.Addr()))
		ours := ear.next(t, vip6.Prefix.Addr())
		startKeepalived(t, `
vrrp_instance VI_1 {
    interface veth0
    virtual_router_id 51
    priority 255
    advert_int 1
    virtual_ipaddress {
        fd09::100/64
    }
}
`)
		if theirs := ear.next(t, vip6.Prefix.Addr()); !slices.Equal(ours, theirs) {
			t.Errorf("forwarding %s: frame\nours        % x\nkeepalived's % x", forwarding, ours, theirs)
		}
	}
}

// Neighbour discovery finds who has an address, and Observe sees who claims it.
func TestIPv6Probe(t *testing.T) {
	near, far := cable.Pair6(t)
	far.Enter(t)
	owner := macOfVeth(t)
	near.Enter(t)
	k := openKernel(t)
	awaitCarrier(t, k)
	must(t, k.Add(vip6, 0))
	for addr, want := range map[string][]MAC{"fd09::2": {owner}, "fe80::2": {owner}, "fd09::99": nil, "fd09::100": nil} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		got, err := k.Probe(ctx, "veth0", netip.MustParseAddr(addr))
		cancel()
		if err != nil || !slices.Equal(got[netip.MustParseAddr(addr)], want) {
			t.Errorf("%s: %v, %v; want %v", addr, got, err, want)
		}
	}
}

func TestIPv6Observe(t *testing.T) {
	near, far := cable.Pair6(t)
	far.Enter(t)
	stranger := macOfVeth(t)
	wire := newTapOf(t, unix.ETH_P_IPV6)
	near.Enter(t)
	k := openKernel(t)
	awaitCarrier(t, k)
	other := netip.MustParseAddr("fe80::100") // has the same end
	seen := observe(t, k, vip6.Prefix.Addr())
	say := func(n neighbour) {
		t.Helper()
		m := overIPv6(n)
		frame := slices.Concat(m.to[:], stranger[:], []byte{0x86, 0xdd}, m.body)
		if _, err := wire.conn.WriteTo(frame, &packet.Addr{HardwareAddr: m.to[:]}); err != nil {
			t.Fatal(err)
		}
	}
	for begun := false; !begun; { // nothing is seen until the socket is open
		say(unsolicited(MAC{2, 0, 0, 0, 0, 1}, vip6.Prefix.Addr(), false))
		select {
		case got := <-seen:
			if got != (sighting{vip6.Prefix.Addr(), MAC{2, 0, 0, 0, 0, 1}}) {
				t.Fatalf("saw %v", got)
			}
			begun = true
		case <-time.After(50 * time.Millisecond):
		}
	}
	must(t, k.Announce("veth0", vip6.Prefix.Addr())) // our own
	say(unsolicited(stranger, other, false))
	say(whoHas(vip6.Prefix.Addr())) // a question does not claim its target
	asks := whoHas(netip.MustParseAddr("fd09::1"))
	asks.source = vip6.Prefix.Addr() // but it claims its source
	say(asks)
	select {
	case got := <-seen:
		if want := (sighting{vip6.Prefix.Addr(), stranger}); got != want {
			t.Errorf("saw %v, want %v", got, want)
		}
	case <-time.After(await.Patience):
		t.Error("who speaks from the address was not reported")
	}
}
