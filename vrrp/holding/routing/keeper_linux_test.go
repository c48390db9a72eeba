package routing

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/vrrp/holding"
)

// host is a Keeper with Watch on a real kernel, and what it has reported.
type host struct {
	t      *testing.T
	keeper *Keeper
	record map[string]holding.Extras
	log    await.Log
	mended chan string
	end    func() // ends the Keeper as if the process had ended
}

// newHost creates a host with 10.9.0.1/24 and fd00::1/64 on veth0, and a Keeper that takes over what the previous
// run left.
func newHost(t *testing.T, left map[string]holding.Extras) *host {
	t.Helper()
	cable.Pair(t)
	cable.Run(t, "ip", "address", "add", "fd00::1/64", "dev", "veth0", "nodad")
	return openHost(t, left)
}

func openHost(t *testing.T, left map[string]holding.Extras) *host {
	t.Helper()
	h := &host{t: t, record: map[string]holding.Extras{}, mended: make(chan string, 100)}
	maps.Copy(h.record, left)
	var err error
	h.keeper, err = New(Config{
		Log: h.log.Logger(),
		Promote: func(l netlink.Link) error {
			now, err := net.InterfaceByIndex(l.Attrs().Index) // it may have been renamed
			must(t, err)
			return os.WriteFile("/proc/sys/net/ipv4/conf/"+now.Name+"/promote_secondaries", []byte("1"), 0)
		},
		Record: func(claim string, e holding.Extras) error {
			if h.record[claim] = e; e.Empty() {
				delete(h.record, claim)
			}
			return nil
		},
		Mended:  func(_, found string) { h.mended <- found },
		Virtual: func(_ string, a netip.Addr) bool { return a.As4()[3] == 100 },
		Leaving: func(holding.Place) bool { return false },
	}, left)
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	here, ended := cable.Current(t), make(chan error)
	go func() {
		here.Enter(t)
		ended <- h.keeper.Watch(ctx)
	}()
	h.end = sync.OnceFunc(func() {
		cancel()
		must(t, <-ended)
		h.keeper.Close()
	})
	t.Cleanup(h.end)
	return h
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (h *host) hold(claim string, e holding.Extras) {
	h.t.Helper()
	must(h.t, h.keeper.Hold(claim, e))
}

func (h *host) ip(command string) string {
	h.t.Helper()
	return cable.Run(h.t, "ip", strings.Fields(command)...)
}

// ipAlone is ip while the Keeper changes nothing.
func (h *host) ipAlone(command string) string {
	h.t.Helper()
	h.keeper.mu.Lock()
	defer h.keeper.mu.Unlock()
	return h.ip(command)
}

// ours returns the routes and rules of both families that have keepalived's protocol number.
func (h *host) ours() string {
	h.t.Helper()
	var all strings.Builder
	for _, list := range []string{"-4 route show table all", "-6 route show table all", "-4 rule", "-6 rule"} {
		for line := range strings.Lines(h.ip(list)) {
			if strings.Contains(line, "proto keepalived") {
				all.WriteString(strings.TrimSpace(strings.ReplaceAll(line, "proto keepalived ", "")) + "\n")
			}
		}
	}
	return all.String()
}

func (h *host) until(what, want string) {
	h.t.Helper()
	var got string
	defer func() {
		if got != want {
			h.t.Logf("there is\n%s", got)
		}
	}()
	await.That(h.t, what, func() bool {
		got = h.ours()
		return await.Seen(h.t, got) == want
	})
}

func via(to, gateway string) holding.Route {
	return holding.Route{To: netip.MustParsePrefix(to), Hops: []holding.Hop{{Via: netip.MustParseAddr(gateway)}}, Protocol: holding.ProtocolKeepalived}
}

// TestWhatOthersTakeOff: whatever others remove is restored, whether they remove it directly, or with an address or
// the interface.
func TestWhatOthersTakeOff(t *testing.T) {
	h := newHost(t, nil)
	sourced := via("10.21.0.0/16", "10.9.0.2")
	sourced.Source = netip.MustParseAddr("10.9.0.100")
	once := via("10.22.0.0/16", "10.9.0.2")
	once.Untracked = true
	six := holding.Rule{IPv6: true, Mark: 9, Table: 100, Priority: 308, Protocol: holding.ProtocolKeepalived}
	h.ip("address add 10.9.0.100/32 dev veth0")
	h.hold("VI_1", holding.Extras{Routes: []holding.Route{via("10.20.0.0/16", "10.9.0.2"), sourced, once, via("fd20::/32", "fd00::2")}, Rules: []holding.Rule{six}})
	const untracked = "10.22.0.0/16 via 10.9.0.2 dev veth0\n"
	all := "10.20.0.0/16 via 10.9.0.2 dev veth0\n10.21.0.0/16 via 10.9.0.2 dev veth0 src 10.9.0.100\n" + untracked +
		"fd20::/32 via fd00::2 dev veth0 metric 1024 pref medium\n308:\tfrom all fwmark 0x9 lookup 100 proto keepalived\n"
	h.until("all is on", all)
	for _, act := range []string{
		"route del 10.22.0.0/16", "route del 10.20.0.0/16", "-6 route del fd20::/32", "-6 rule del priority 308", "address del 10.9.0.100/32 dev veth0|address add 10.9.0.100/32 dev veth0",
		"link set veth0 down|link set veth0 up|address replace fd00::1/64 dev veth0 nodad",
	} {
		for command := range strings.SplitSeq(act, "|") {
			h.ip(command)
		}
		want := all
		if !strings.HasPrefix(act, "link") { // no_track: it returns only with its interface
			want = strings.Replace(all, untracked, "", 1)
		}
		h.until("all is on again after "+act, want)
	}
	h.ip("route replace 10.20.0.0/16 via 10.9.0.7")
	await.That(t, "ours comes before what somebody put in its place", func() bool {
		return strings.Contains(await.Seen(t, h.ip("route get 10.20.0.1")), "via 10.9.0.2")
	})
	h.keeper.Drop("VI_1")
	if left := h.ours(); left != "" || len(h.record) != 0 {
		t.Errorf("left are %s, recorded %v", left, h.record)
	}
	if !strings.Contains(h.ip("route"), "10.20.0.0/16 via 10.9.0.7") {
		t.Error("the route of somebody else went, too")
	}
	if len(h.mended) < 4 {
		t.Errorf("told %d times of what was gone", len(h.mended))
	}
}

// TestWhatTheHostHas: the host's own addresses, routes and rules are neither added twice nor removed.
func TestWhatTheHostHas(t *testing.T) {
	h := newHost(t, nil)
	h.ip("route add default via 10.9.0.2 proto static")
	h.ip("rule add from 10.9.0.1 table 7 priority 70 protocol static")
	h.ip("address add 10.9.0.5/32 dev veth0")
	before := h.ip("route") + h.ip("rule") + h.ip("address show dev veth0")
	same := via("0.0.0.0/0", "10.9.0.2")
	same.Protocol = 4
	other := via("0.0.0.0/0", "10.9.0.3")
	own := holding.Extras{
		Addresses: []holding.Address{{Prefix: netip.MustParsePrefix("10.9.0.5/32"), Interface: "veth0"}, {Prefix: netip.MustParsePrefix("10.9.0.6/32"), Interface: "veth0"}},
		Routes:    []holding.Route{same, other},
		Rules:     []holding.Rule{{From: netip.MustParsePrefix("10.9.0.1/32"), Table: 7, Priority: 70, Protocol: 4}},
	}
	h.hold(Host, own)
	if now := h.ip("route"); !strings.HasPrefix(now, "default via 10.9.0.3") || strings.Count(now, "default") != 2 {
		t.Errorf("the routes are\n%s", now)
	}
	for _, by := range []string{"the same run", "a successor"} {
		if by == "a successor" {
			h.hold(Host, own)
			h.end()
			h = openHost(t, h.record)
			h.hold(Host, own)
		} else {
			h.ip("address del 10.9.0.5/32 dev veth0")
			await.That(t, "the address is back", func() bool { return strings.Contains(await.Seen(t, h.ip("address")), "10.9.0.5/32") })
		}
		h.keeper.Drop(Host)
		if after := h.ip("route") + h.ip("rule") + h.ip("address show dev veth0"); after != before {
			t.Errorf("the host had\n%s\nand after %s has\n%s", before, by, after)
		}
	}
}

// TestReloadChangesRoutes: unchanged items are not touched, and items that another claim uses, too, stay.
func TestReloadChangesRoutes(t *testing.T) {
	h := newHost(t, nil)
	limited := via("10.23.0.0/16", "10.9.0.2")
	h.hold("VI_2", holding.Extras{Routes: []holding.Route{via("10.22.0.0/16", "10.9.0.2")}})
	h.hold("VI_1", holding.Extras{Routes: []holding.Route{via("10.20.0.0/16", "10.9.0.2"), via("10.21.0.0/16", "10.9.0.2"), via("10.22.0.0/16", "10.9.0.2"), limited}})
	limited.Metrics = map[string]int{"mtu": 1400}
	h.hold("VI_1", holding.Extras{Routes: []holding.Route{via("10.20.0.0/16", "10.9.0.2"), via("10.21.0.0/16", "10.9.0.3"), limited}})
	h.until("the new routes", "10.20.0.0/16 via 10.9.0.2 dev veth0\n10.21.0.0/16 via 10.9.0.3 dev veth0\n"+
		"10.22.0.0/16 via 10.9.0.2 dev veth0\n10.23.0.0/16 via 10.9.0.2 dev veth0 mtu 1400\n")
	if len(h.mended) > 0 {
		t.Errorf("the reload counts as somebody else's doing: %s", <-h.mended)
	}
}

// TestSuccessor: the next program knows from the record what is on the host, and removes what is no longer wanted.
func TestSuccessor(t *testing.T) {
	h := newHost(t, nil)
	static := via("10.21.0.0/16", "10.9.0.2")
	static.Protocol = 4
	h.hold("VI_1", holding.Extras{Routes: []holding.Route{via("10.20.0.0/16", "10.9.0.2"), static}})
	h.end()
	next := openHost(t, h.record)
	next.hold("VI_1", holding.Extras{Routes: []holding.Route{via("10.20.0.0/16", "10.9.0.2")}})
	if now := h.ip("route"); strings.Contains(now, "10.21.") || !strings.Contains(now, "10.20.") {
		t.Errorf("the routes are\n%s", now)
	}
	h.ip("route add 10.24.0.0/16 via 10.9.0.2 proto keepalived")
	next.keeper.Sweep("VI_2", holding.Extras{Routes: []holding.Route{via("10.24.0.0/16", "10.9.0.2")}})
	if strings.Contains(h.ip("route"), "10.24.") {
		t.Error("what keepalived has left is still there")
	}
}

// TestMissingInterface: an item that cannot be added yet is logged once, and does not block the others. It is added
// when its interface appears. A track_group reports both states.
func TestMissingInterface(t *testing.T) {
	h := newHost(t, nil)
	late := holding.Route{To: netip.MustParsePrefix("10.30.0.0/16"), Hops: []holding.Hop{{Interface: "late0"}}, Protocol: holding.ProtocolKeepalived}
	e := holding.Extras{Routes: []holding.Route{late, via("10.20.0.0/16", "10.9.0.2")}}
	e = e.Tracked("G", late.String())
	whole := make(chan bool, 10)
	h.hold(Host, e)
	go h.keeper.Follow(t.Context(), "G", func(is bool) { whole <- is })
	if <-whole {
		t.Error("all is there without an interface")
	}
	h.until("the other route", "10.20.0.0/16 via 10.9.0.2 dev veth0\n")
	if all := h.keeper.Missing(); len(all) != 1 || all[0].Claim != Host || all[0].What != late.String() || all[0].Why == "" {
		t.Errorf("missing: %+v", all)
	}
	for range 2 {
		h.ip("link add late0 type veth peer name late1")
		h.ip("link set late1 up")
		h.ip("link set late0 up")
		h.until("both routes", "10.20.0.0/16 via 10.9.0.2 dev veth0\n10.30.0.0/16 dev late0\n")
		if !<-whole {
			t.Error("who tracks the route does not hear that it is there")
		}
		if all := h.keeper.Missing(); len(all) > 0 {
			t.Errorf("all is there, but missing: %+v", all)
		}
		h.ip("link del late0")
		if <-whole {
			t.Error("who tracks the route does not hear that it is gone")
		}
	}
	if n := strings.Count(h.log.String(), "cannot be added; retrying"); n > 6 {
		t.Errorf("told %d times:\n%s", n, h.log.String())
	}
}

// TestInterfaceIsRenamed: routes and addresses are removed from an interface that has got another name since they were added.
func TestInterfaceIsRenamed(t *testing.T) {
	h := newHost(t, nil)
	route := via("10.20.0.0/16", "10.9.0.2")
	route.Hops[0].Interface = "veth0"
	h.hold("VI_1", holding.Extras{
		Routes:    []holding.Route{route},
		Addresses: []holding.Address{{Prefix: netip.MustParsePrefix("10.9.0.6/32"), Interface: "veth0", Label: "veth0:1"}},
	})
	for _, command := range []string{"link set veth0 down", "link set veth0 name lan0", "link set lan0 up", "route replace 10.20.0.0/16 via 10.9.0.2 dev lan0 proto 18"} {
		h.ip(command) // kernels from 6.2 on rename an interface that is up, and then its routes stay
	}
	h.keeper.Drop("VI_1")
	if left := h.ours() + h.ip("address show to 10.9.0.6"); left != "" {
		t.Errorf("left are\n%s", left)
	}
}

// TestStaticAddressBesideTheHosts: a static address that was added behind the host's own stays known as such when it comes first after a
// restart of the network, also to a successor. One that is the only address of its interface is the host's own.
func TestStaticAddressBesideTheHosts(t *testing.T) {
	h := newHost(t, nil)
	h.ip("link add only0 type veth peer name only1")
	beside, only := netip.MustParsePrefix("10.9.0.6/24"), netip.MustParsePrefix("10.8.0.6/24")
	static := holding.Extras{Addresses: []holding.Address{{Prefix: beside, Interface: "veth0"}, {Prefix: only, Interface: "only0"}}}
	h.hold(Host, static)
	h.ip("address del 10.9.0.1/24 dev veth0")
	await.That(t, "the static address is the first one", func() bool {
		on := h.ip("-4 address show dev veth0")
		return strings.Contains(await.Seen(t, on), "10.9.0.6/24") && !strings.Contains(await.Seen(t, on), "secondary")
	})
	for run := range 3 {
		if !h.keeper.Beside("veth0", beside.Addr()) {
			t.Errorf("run %d: %v counts as the host's own address", run, beside)
		}
		if h.keeper.Beside("only0", only.Addr()) {
			t.Errorf("run %d: %v does not count as the host's own address", run, only)
		}
		h.end()
		h = openHost(t, h.record)
		h.hold(Host, static)
	}
}

// TestStaticAddressComesFirst: the host's own address follows a static one in the same subnet. It stays when a reload changes the
// label of that one, and when that one is removed.
func TestStaticAddressComesFirst(t *testing.T) {
	for _, last := range []string{"", "veth0:s"} {
		t.Run("label "+last, func(t *testing.T) {
			h := newHost(t, nil)
			cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.all.promote_secondaries=0", "net.ipv4.conf.veth0.promote_secondaries=0")
			a := holding.Address{Prefix: netip.MustParsePrefix("10.8.0.6/24"), Interface: "veth0"}
			h.hold(Host, holding.Extras{Addresses: []holding.Address{a}})
			h.ip("address add 10.8.0.1/24 dev veth0")
			a.Label = last
			h.hold(Host, holding.Extras{Addresses: []holding.Address{a}})
			// Watch may be putting the static address behind the host's, and removes it for that.
			if on := h.ipAlone("address"); !strings.Contains(on, "10.8.0.6/24") || !strings.Contains(on, last) {
				t.Errorf("after the reload the host has\n%s", on)
			}
			h.keeper.Drop(Host)
			if on := h.ip("address"); !strings.Contains(on, "10.8.0.1/24") || strings.Contains(on, "10.8.0.6/24") {
				t.Errorf("at the end the host has\n%s", on)
			}
		})
	}
}

// TestReloadKeepsTheHostsRoutes: the kernel removes routes with their source, and with the last address of their interface. They stay
// when a reload changes a static address.
func TestReloadKeepsTheHostsRoutes(t *testing.T) {
	h := newHost(t, nil)
	h.ip("address del 10.9.0.1/24 dev veth0")
	hold := func(prefix, label string) {
		h.hold(Host, holding.Extras{Addresses: []holding.Address{{Prefix: netip.MustParsePrefix(prefix), Interface: "veth0", Label: label}}})
	}
	hold("10.9.0.6/24", "veth0")
	h.ip("route add 10.20.0.0/16 via 10.9.0.2 src 10.9.0.6")
	h.ip("route add default via 10.9.0.2")
	for _, next := range [][2]string{{"10.9.0.6/24", "veth0:s"}, {"10.9.0.6/32", "veth0:s"}, {"10.9.0.6/32", "veth0:t"}} {
		hold(next[0], next[1])
		if on := h.ip("-4 -o address show dev veth0"); strings.Count(on, "inet") != 1 || !strings.Contains(on, next[0]) || !strings.Contains(on, next[1]) {
			t.Errorf("%v: the host has\n%s", next, on)
		}
		if routes := h.ip("route"); !strings.Contains(routes, "10.20.0.0/16") || !strings.Contains(routes, "default") {
			t.Fatalf("%v: the host has\n%s", next, routes)
		}
	}
}

// TestHostSpeaksFromItsOwnAddress: a static address that is there before the host's own is put behind it. One that the host
// has always spoken from stays in front of a VIP, and of an address that somebody adds, also for a while.
func TestHostSpeaksFromItsOwnAddress(t *testing.T) {
	h := newHost(t, nil)
	static := func(prefix string) holding.Address {
		return holding.Address{Prefix: netip.MustParsePrefix(prefix), Interface: "veth0"}
	}
	// Watch reorders the addresses by removing the first one. While the kernel promotes the next address, the subnet has no route
	// for some microseconds, and "ip route get" would fail. So the test looks only between the Keeper's changes.
	speaks := func(to, from string) bool {
		return strings.Contains(await.Seen(t, h.ipAlone("route get "+to)), "src "+from+" ")
	}
	h.ip("link add only0 type veth peer name only1")
	h.ip("link set only0 up")
	only := static("10.8.0.6/24")
	only.Interface = "only0"
	h.hold(Host, holding.Extras{Addresses: []holding.Address{only, static("10.9.0.6/24"), static("10.9.0.7/24")}})
	h.ip("address add 10.8.0.100/24 dev only0 valid_lft 600 preferred_lft 600")
	h.ip("address add 10.8.0.9/24 dev only0")
	h.ip("address add 10.8.0.1/24 dev only0 valid_lft 600 preferred_lft 600")

	h.ipAlone("address flush dev veth0") // ip fails if addresses keep coming back
	await.That(t, "the static addresses are back", func() bool {
		return strings.Count(await.Seen(t, h.ip("-4 address show dev veth0")), "inet") == 2
	})
	h.ip("address add 10.9.0.1/24 dev veth0")
	await.That(t, "after a restart of the network", func() bool { return speaks("10.9.0.2", "10.9.0.1") })
	if !speaks("10.8.0.2", "10.8.0.6") || h.keeper.Beside("only0", only.Prefix.Addr()) {
		t.Errorf("%v is not the host's own address any more", only)
	}
	if on := h.ip("-4 address"); strings.Count(on, "inet 10.") != 7 {
		t.Errorf("the host has\n%s", on)
	}
}

// TestSharedItems: what two claims have, or one claim twice, goes with the last of them. What the host had before stays.
func TestSharedItems(t *testing.T) {
	h := newHost(t, nil)
	h.ip("route add 10.20.0.0/16 via 10.9.0.2 proto static")
	before := h.ip("route") + h.ip("rule")
	hosts, added := via("10.20.0.0/16", "10.9.0.2"), via("10.21.0.0/16", "10.9.0.2")
	hosts.Protocol, added.Protocol = 4, 4
	rules := []holding.Rule{{Mark: 9, Table: 7, Priority: 70, Protocol: 4}}
	for _, routes := range [][]holding.Route{{hosts, added}, {hosts, added, hosts, added}} {
		for _, order := range [][2]string{{"A", "B"}, {"B", "A"}} {
			h.hold("A", holding.Extras{Routes: routes, Rules: rules})
			h.hold("B", holding.Extras{Routes: routes, Rules: rules})
			h.keeper.Drop(order[0])
			if left := h.record[order[1]]; len(left.Only([]string{hosts.String()}).Routes) > 0 || len(left.Routes) == 0 {
				t.Errorf("%v: a successor would remove %v", order, left.Routes)
			}
			if now := h.ip("route"); !strings.Contains(now, "10.21.") {
				t.Errorf("%v: with one claim the host has\n%s", order, now)
			}
			h.keeper.Drop(order[1])
			if after := h.ip("route") + h.ip("rule"); after != before {
				t.Fatalf("%v: the host had\n%s\nand has\n%s", order, before, after)
			}
		}
	}
}

// TestUntrackedRouteComesLate: a route with no_track that the kernel has refused is added when that becomes possible.
func TestUntrackedRouteComesLate(t *testing.T) {
	h := newHost(t, nil)
	once := via("10.22.0.0/16", "10.8.0.2")
	once.Untracked = true
	h.hold("VI_1", holding.Extras{Routes: []holding.Route{once}})
	h.ip("address add 10.8.0.1/24 dev veth0")
	h.until("the route", "10.22.0.0/16 via 10.8.0.2 dev veth0\n")
	if all := h.keeper.Missing(); len(all) > 0 {
		t.Errorf("all is there, but missing: %+v", all)
	}
}

// TestStaticAddressExpires: another program has given a static address a lifetime. The address comes back when that ends.
func TestStaticAddressExpires(t *testing.T) {
	h := newHost(t, nil)
	h.hold(Host, holding.Extras{Addresses: []holding.Address{{Prefix: netip.MustParsePrefix("10.9.0.6/24"), Interface: "veth0"}}})
	h.ip("address change 10.9.0.6/24 dev veth0 valid_lft 1 preferred_lft 1")
	await.That(t, "the address is back for ever", func() bool {
		return strings.Contains(await.Seen(t, h.ip("address show to 10.9.0.6")), "forever")
	})
}

// TestSubnetMovesToAnotherInterface: a route without dev follows its gateway, and nothing stays on the former interface.
func TestSubnetMovesToAnotherInterface(t *testing.T) {
	h := newHost(t, nil)
	h.hold("VI_1", holding.Extras{Routes: []holding.Route{via("10.20.0.0/16", "10.9.0.2")}})
	for _, command := range []string{
		"link add lan0 type veth peer name lan1", "link set lan1 up", "link set lan0 up", "address add 10.9.0.1/24 dev lan0",
		"address add 10.8.0.1/24 dev veth0", "address del 10.9.0.1/24 dev veth0",
	} {
		h.ip(command)
	}
	h.until("the route has moved", "10.20.0.0/16 via 10.9.0.2 dev lan0\n")
	h.keeper.Drop("VI_1")
	h.until("no route is left", "")
}

// TestNameMovesToAnotherInterface: a static address leaves a renamed interface when another one gets its name. The host's own stays.
func TestNameMovesToAnotherInterface(t *testing.T) {
	h := newHost(t, nil)
	h.hold(Host, holding.Extras{Addresses: []holding.Address{
		{Prefix: netip.MustParsePrefix("10.9.0.1/24"), Interface: "veth0"},
		{Prefix: netip.MustParsePrefix("10.8.0.6/24"), Interface: "veth0", Label: "veth0:1"},
	}})
	for _, command := range []string{"link set veth0 down", "link set veth0 name old0", "link add veth0 type veth peer name lan1"} {
		h.ip(command)
	}
	await.That(t, "the address has moved", func() bool {
		return h.ip("address show dev veth0 to 10.8.0.6") != "" && await.Seen(t, h.ip("address show dev old0 to 10.8.0.6")) == ""
	})
	if h.ip("address show dev old0 to 10.9.0.1") == "" {
		t.Error("the host's own address was removed")
	}
}

// TestIPv6RouteGetsItsSourceBack: when an IPv6 address is removed, the kernel keeps its routes, but without their source.
func TestIPv6RouteGetsItsSourceBack(t *testing.T) {
	h := newHost(t, nil)
	route := via("fd20::/32", "fd00::2")
	route.Source = netip.MustParseAddr("fd00::100")
	const want = "fd20::/32 via fd00::2 dev veth0 src fd00::100 metric 1024 pref medium\n"
	h.ip("address add fd00::100/64 dev veth0 nodad")
	h.hold("VI_1", holding.Extras{Routes: []holding.Route{route}})
	h.until("the route is on", want)
	h.ip("route del fd20::/32")
	h.until("Watch runs", want)
	h.ip("address del fd00::100/64 dev veth0")
	h.ip("address add fd00::100/64 dev veth0 nodad")
	h.until("the route has its source again", want)
}
