package vip

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
)

// on returns the address prefix on veth0.
func on(prefix string) Address {
	return Address{Prefix: netip.MustParsePrefix(prefix), Interface: "veth0"}
}

// wantAddresses fails the test unless veth0 has exactly these addresses, in any order.
func wantAddresses(t *testing.T, k *Kernel, want ...string) {
	t.Helper()
	entries, err := k.Entries("veth0")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range entries {
		got = append(got, e.Prefix.String())
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Fatalf("veth0 has %v, want %v\n%s", got, want, cable.Run(t, "ip", "address", "show", "dev", "veth0"))
	}
}

// openKernel opens a Kernel in the goroutine's namespace.
func openKernel(t *testing.T) *Kernel {
	t.Helper()
	k, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := k.Close(); err != nil {
			t.Error(err)
		}
	})
	return k
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAddAndDelete(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	vip := on("10.9.0.100/24")
	for range 2 { // the second Add is a refresh
		must(t, k.Add(vip, 0))
		wantAddresses(t, k, "10.9.0.1/24", "10.9.0.100/24")
	}
	for range 2 { // the second finds nothing to delete
		must(t, k.Delete(vip))
		wantAddresses(t, k, "10.9.0.1/24")
	}
}

// iproute2 must show our address exactly like keepalived's.
func TestAddLooksLikeKeepalived(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	tests := []struct {
		name    string
		address Address
		want    string
	}{
		{"plain", on("10.9.0.100/24"), "inet 10.9.0.100/24 scope global secondary veth0"},
		{"brd, label and scope", Address{
			Prefix: netip.MustParsePrefix("10.9.0.101/32"), Interface: "veth0", Label: "veth0:1",
			Broadcast: netip.MustParseAddr("10.9.0.255"), Scope: "link",
		}, "inet 10.9.0.101/32 brd 10.9.0.255 scope link veth0:1"},
	}
	for _, test := range tests {
		must(t, k.Add(test.address, 0))
		if shown := cable.Run(t, "ip", "address", "show", "dev", "veth0"); !strings.Contains(shown, test.want) {
			t.Errorf("%s: no %q in\n%s", test.name, test.want, shown)
		}
	}
}

// The kernel also answers for a VIP that somebody has added by hand with another mask.
func TestDeleteTakesEveryPrefixLength(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	must(t, k.Add(on("10.9.0.100/24"), 0))
	cable.Run(t, "ip", "address", "add", "10.9.0.100/32", "dev", "veth0")
	cable.Run(t, "ip", "address", "add", "10.9.0.100/16", "dev", "veth0")
	must(t, k.Delete(on("10.9.0.100/24")))
	wantAddresses(t, k, "10.9.0.1/24")
}

// With the first address of a subnet Linux deletes all others. A VIP is the first one if the host has no
// address in that subnet, or got it later.
func TestDeleteLeavesOtherAddresses(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.all.promote_secondaries=0", "net.ipv4.conf.veth0.promote_secondaries=0")
	k := openKernel(t)
	must(t, k.Add(on("10.8.0.100/24"), 0))
	cable.Run(t, "ip", "address", "add", "10.8.0.1/24", "dev", "veth0")
	if shown := cable.Run(t, "ip", "address", "show", "dev", "veth0"); !strings.Contains(shown, "10.8.0.1/24 scope global secondary") {
		t.Fatalf("the host's address should be second to the VIP here:\n%s", shown)
	}
	must(t, k.Delete(on("10.8.0.100/24")))
	wantAddresses(t, k, "10.9.0.1/24", "10.8.0.1/24")
}

// A killed worker has left the VIP. Its successor, which never added the VIP, removes it.
func TestDeleteLeavesOtherAddressesOfPredecessor(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.all.promote_secondaries=0", "net.ipv4.conf.veth0.promote_secondaries=0")
	cable.Run(t, "ip", "address", "add", "10.8.0.100/24", "dev", "veth0")
	cable.Run(t, "ip", "address", "add", "10.8.0.1/24", "dev", "veth0")
	k := openKernel(t)
	must(t, k.Delete(on("10.8.0.100/24")))
	wantAddresses(t, k, "10.9.0.1/24", "10.8.0.1/24")
}

// The other way round: a DHCP client or an administrator deletes the host's address, and the VIP is a secondary
// address of the same subnet. The VIP stays.
func TestVIPSurvivesDeletionOfPrimary(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.all.promote_secondaries=0", "net.ipv4.conf.veth0.promote_secondaries=0")
	k := openKernel(t)
	must(t, k.Add(on("10.9.0.100/24"), 0))
	cable.Run(t, "ip", "address", "delete", "10.9.0.1/24", "dev", "veth0")
	wantAddresses(t, k, "10.9.0.100/24")
}

// A VIP on an interface with a virtual MAC has a route to its subnet. The host prefers that of its own address, also if it is
// added later, and with the metric of a DHCP client.
func TestHostDoesNotSendFromAVirtualMAC(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "ip", "link", "add", "vrrp.51", "link", "veth0", "up", "type", "macvlan", "mode", "private")
	k, a := openKernel(t), on("10.9.0.100/24")
	a.Interface = "vrrp.51"
	must(t, k.Add(a, time.Minute))
	cable.Run(t, "ip", "address", "delete", "10.9.0.1/24", "dev", "veth0")
	cable.Run(t, "ip", "address", "add", "10.9.0.1/24", "dev", "veth0", "metric", "1024")
	must(t, k.Extend([]Extension{{a, time.Minute}}))
	if route := cable.Run(t, "ip", "route", "get", "10.9.0.2"); !strings.Contains(route, "dev veth0 src 10.9.0.1 ") {
		t.Errorf("the host sends by %s", route)
	}
}

// The kernel by itself removes a VIP that nobody renews, and only that address, although it is the first of its subnet.
func TestLifetimeEnds(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.all.promote_secondaries=0", "net.ipv4.conf.veth0.promote_secondaries=0")
	k := openKernel(t)
	events := watch(t, k)
	events.awaitAddress(t, "veth0", "10.9.0.1/24", true) // the watch has begun
	started := time.Now()
	must(t, k.Add(on("10.8.0.100/24"), 900*time.Millisecond))
	cable.Run(t, "ip", "address", "add", "10.8.0.1/24", "dev", "veth0")
	events.await(t, AddressEvent{"veth0", netip.MustParsePrefix("10.8.0.100/24"), false})
	late := time.Since(started) - time.Second
	t.Logf("valid_lft 1 s ended %s late", late)
	if late < -20*time.Millisecond { // the kernel rounds lifetimes by a fiftieth of a second
		t.Errorf("the address went %s before its lifetime was over", -late)
	}
	wantAddresses(t, k, "10.9.0.1/24", "10.8.0.1/24")
}

func TestRefreshReplacesLifetime(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	for _, step := range []struct {
		name     string
		lifetime time.Duration
		want     uint32 // seconds
	}{
		{"first", 100 * time.Second, 100},
		{"longer, rounded up", 2000500 * time.Millisecond, 2001},
		{"forever", 0, math.MaxUint32},
		{"shorter", 50 * time.Second, 50},
	} {
		must(t, k.Add(on("10.9.0.100/24"), step.lifetime))
		list, err := netlink.AddrList(nil, netlink.FAMILY_V4)
		must(t, err)
		at := slices.IndexFunc(list, func(a netlink.Addr) bool { return a.IP.String() == "10.9.0.100" })
		// Some seconds may pass between the two calls on a busy machine.
		if got := uint32(list[at].ValidLft); got > step.want || got < step.want-5 {
			t.Errorf("%s: valid for %d s, want %d s", step.name, got, step.want)
		}
		if got := list[at].PreferedLft; got != list[at].ValidLft {
			t.Errorf("%s: preferred for %d s, valid for %d s", step.name, got, list[at].ValidLft)
		}
	}
}

func TestMissingInterface(t *testing.T) {
	cable.New(t)
	k := openKernel(t)
	absent := Address{Prefix: netip.MustParsePrefix("10.9.0.100/24"), Interface: "eth9"}
	if err := k.Add(absent, 0); !errors.Is(err, ErrInterface) || !strings.Contains(err.Error(), "eth9 does not exist") {
		t.Errorf("Add: %v", err)
	}
	if err := k.Announce("eth9", absent.Prefix.Addr()); !errors.Is(err, ErrInterface) {
		t.Errorf("Announce: %v", err)
	}
	if _, err := k.Probe(t.Context(), "eth9", absent.Prefix.Addr()); !errors.Is(err, ErrInterface) {
		t.Errorf("Probe: %v", err)
	}
	if _, err := k.Entries("eth9"); !errors.Is(err, ErrInterface) {
		t.Errorf("Entries: %v", err)
	}
	if _, err := Own("eth9", false, false, nil); !errors.Is(err, ErrInterface) {
		t.Errorf("Own: %v", err)
	}
	// A VIP cannot be on an interface that is gone.
	if err := k.Delete(absent); err != nil {
		t.Errorf("Delete: %v", err)
	}
}

func TestErrorsNameTheRemedy(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	dropCapabilities(t)
	if err := k.Add(on("10.9.0.100/24"), 0); !errors.Is(err, unix.EPERM) || !strings.Contains(err.Error(), "CAP_NET_ADMIN") {
		t.Errorf("Add without capabilities: %v", err)
	}
	if err := k.Delete(on("10.9.0.1/24")); !errors.Is(err, unix.EPERM) || !strings.Contains(err.Error(), "CAP_NET_ADMIN") {
		t.Errorf("Delete without capabilities: %v", err)
	}
	if _, err := Open(); !errors.Is(err, unix.EPERM) || !strings.Contains(err.Error(), "CAP_NET_RAW") {
		t.Errorf("Open without capabilities: %v", err)
	}
}

// dropCapabilities removes all capabilities from the test's thread, which is locked by newNamespace and ends
// with the test.
func dropCapabilities(t *testing.T) {
	t.Helper()
	runtime.LockOSThread()
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var none [2]unix.CapUserData
	must(t, unix.Capset(&header, &none[0]))
}

func TestOwn(t *testing.T) {
	tests := []struct {
		name      string
		addresses [][]string // arguments of ip address add
		except    []netip.Addr
		want      string // empty: ErrInterface
		far       bool
	}{
		{name: "none"},
		{"the first of two subnets", [][]string{{"10.1.0.5/24"}, {"10.2.0.5/24"}}, nil, "10.1.0.5", false},
		{"not a secondary", [][]string{{"10.1.0.5/24"}, {"10.1.0.4/24"}}, nil, "10.1.0.5", false},
		{"global before link scope", [][]string{{"10.1.0.5/24", "scope", "link"}, {"10.2.0.5/24"}}, nil, "10.2.0.5", false},
		{"link scope when it is all there is", [][]string{{"169.254.0.5/16", "scope", "link"}}, nil, "169.254.0.5", false},
		{
			"not the VIP that a predecessor left",
			[][]string{{"10.1.0.100/24"}, {"10.2.0.5/24"}},
			[]netip.Addr{netip.MustParseAddr("10.1.0.100")},
			"10.2.0.5", false,
		},
		{
			"the VIP came first after a restart of the network",
			[][]string{{"10.1.0.100/24"}, {"10.1.0.5/24"}},
			[]netip.Addr{netip.MustParseAddr("10.1.0.100")},
			"10.1.0.5", false,
		},
		{"only that VIP", [][]string{{"10.1.0.100/24"}}, []netip.Addr{netip.MustParseAddr("10.1.0.100")}, "", false},
		{"IPv6 speaks from its link-local address", [][]string{{"fd09::5/64", "nodad"}, {"fe80::5/64", "nodad"}}, nil, "fe80::5", false},
		{"and from another to who is far", [][]string{{"fd09::5/64", "nodad"}, {"fe80::5/64", "nodad"}}, nil, "fd09::5", true},
		{"not from a link-local VIP", [][]string{{"fe80::5/64", "nodad"}, {"fe80::10/64", "nodad"}}, []netip.Addr{netip.MustParseAddr("fe80::10")}, "fe80::5", false},
		{"a worse one is still tried", [][]string{{"fe80::5/64", "nodad"}, {"fd09::5/64"}}, nil, "fe80::5", false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			cable.New(t)
			cable.Run(t, "ip", "link", "add", "veth0", "type", "veth", "peer", "name", "veth1")
			for _, arguments := range test.addresses {
				cable.Run(t, "ip", append([]string{"address", "add", "dev", "veth0"}, arguments...)...)
			}
			own, err := Own("veth0", strings.Contains(test.want, ":"), test.far, func(a netip.Addr) bool { return slices.Contains(test.except, a) })
			if test.want == "" {
				if !errors.Is(err, ErrInterface) || !strings.Contains(err.Error(), "ip address add") {
					t.Errorf("got %s, %v", own, err)
				}
				return
			}
			if err != nil || own[0].String() != test.want {
				t.Errorf("got %s, %v; want %s first", own, err, test.want)
			}
		})
	}
}

// At boot the kernel checks the link-local address for a second. Adverts have to wait for it, because they may
// come from no other address (RFC 9568 section 5.1.2.1).
func TestOwnIsTried(t *testing.T) {
	cable.Pair6(t)
	cable.Run(t, "ip", "address", "delete", "fe80::1/64", "dev", "veth0")
	cable.Run(t, "ip", "address", "add", "fe80::1/64", "dev", "veth0")
	s := watch(t, openKernel(t))
	if own, err := Own("veth0", true, false, nil); !errors.Is(err, ErrInterface) || !strings.Contains(err.Error(), "is still checking its address fe80::1") {
		t.Errorf("got %v, %v", own, err)
	}
	s.awaitAddress(t, "veth0", "fe80::1/64", true) // it is reported when the host can use it
	await.That(t, "it is there", func() bool {
		own, err := Own("veth0", true, false, nil)
		return await.Seen(t, err) == nil && await.Seen(t, own[0].String()) == "fe80::1"
	})
}

func TestLocalAddresses(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "ip", "address", "add", "2001:db8::1/64", "dev", "veth0", "nodad")
	got, err := LocalAddresses()
	must(t, err)
	for _, want := range []string{"127.0.0.1", "10.9.0.1", "2001:db8::1"} {
		if !slices.Contains(got, netip.MustParseAddr(want)) {
			t.Errorf("no %s in %v", want, got)
		}
	}
}

// On a host with many addresses that come and go, most dumps are interrupted by a change.
func TestWholeRepeatsInterruptedDumps(t *testing.T) {
	other := errors.New("other")
	tests := []struct {
		name    string
		results []error
		want    error
	}{
		{"whole at once", []error{nil}, nil},
		{"whole at last", []error{netlink.ErrDumpInterrupted, netlink.ErrDumpInterrupted, nil}, nil},
		{"another error ends it", []error{netlink.ErrDumpInterrupted, other}, other},
		{"never whole is unknown", slices.Repeat([]error{netlink.ErrDumpInterrupted}, maxDumps), netlink.ErrDumpInterrupted},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			calls := 0
			err := whole(func() error {
				calls++
				return test.results[calls-1]
			})
			if !errors.Is(err, test.want) || calls != len(test.results) {
				t.Errorf("%v after %d calls", err, calls)
			}
		})
	}
}

// BenchmarkRefresh measures the cost of a renewal for each VIP on an interface with 500.
func BenchmarkRefresh(b *testing.B) {
	if os.Geteuid() != 0 {
		b.Skip("needs root")
	}
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		b.Fatal(err)
	}
	if err := netlink.LinkAdd(&netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "veth0"}, PeerName: "veth1"}); err != nil {
		b.Fatal(err)
	}
	k, err := Open()
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = k.Close() }()
	address := on("10.0.0.1/8")
	for range 500 {
		if err := k.Add(address, time.Hour); err != nil {
			b.Fatal(err)
		}
		address.Prefix = netip.PrefixFrom(address.Prefix.Addr().Next(), 8)
	}
	for b.Loop() {
		if err := k.Add(on("10.0.0.1/8"), time.Hour); err != nil {
			b.Fatal(err)
		}
	}
}

// The host's own address has another prefix length than the virtual one, and stays.
func TestRemoveTakesOneLength(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	must(t, k.Add(on("10.9.0.1/32"), time.Minute))
	wantAddresses(t, k, "10.9.0.1/24", "10.9.0.1/32")
	for range 2 { // the second finds nothing to remove
		must(t, k.Remove(on("10.9.0.1/32")))
		wantAddresses(t, k, "10.9.0.1/24")
	}
	must(t, k.Remove(Address{Prefix: netip.MustParsePrefix("10.9.0.1/32"), Interface: "eth9"}))
}

// Restore reports whether an address was missing, and does not change an existing one.
func TestRestore(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	vip := on("10.9.0.100/24")
	vip.Label = "veth0:vip"
	for _, want := range []bool{true, false} {
		if gone, err := k.Restore(vip, time.Minute); gone != want || err != nil {
			t.Fatalf("gone %t, %v; want %t", gone, err, want)
		}
	}
	entries, err := k.Entries("veth0")
	must(t, err)
	if e := entries[len(entries)-1]; e.Label != vip.Label || e.Lifetime <= 50*time.Second || e.Lifetime > time.Minute || e.Prefix != vip.Prefix {
		t.Errorf("the kernel has %+v", e)
	}
	if own := entries[0]; own.Lifetime != 0 {
		t.Errorf("the host's own has a lifetime: %+v", own)
	}
}

// A few requests extend hundreds of addresses. A missing address is added again, and one on a missing interface
// is reported.
func TestExtend(t *testing.T) {
	cable.Pair(t)
	k := openKernel(t)
	var all []Extension
	for i := range extendAtOnce + 10 {
		a := on(fmt.Sprintf("10.8.%d.%d/16", i/250, i%250+1))
		a.Label = "veth0:vip"
		if i > 0 {
			must(t, k.Add(a, 5*time.Second))
		}
		all = append(all, Extension{a, time.Minute})
	}
	must(t, k.Extend(all))
	entries, err := k.Entries("veth0")
	must(t, err)
	extended := 0
	for _, e := range entries {
		if e.Label == "veth0:vip" && e.Lifetime > 50*time.Second {
			extended++
		}
	}
	if extended != len(all) {
		t.Errorf("%d of %d addresses live on", extended, len(all))
	}
	elsewhere := all[0]
	elsewhere.Interface = "eth9"
	if err := k.Extend([]Extension{elsewhere}); !errors.Is(err, ErrInterface) {
		t.Errorf("on a missing interface: %v", err)
	}
}
