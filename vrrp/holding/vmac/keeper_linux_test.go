package vmac

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/vrrp/holding"
)

const mac = "00:00:5e:00:01:33"

// host is a Keeper with Watch on a real kernel.
type host struct {
	t      *testing.T
	keeper *Keeper
	record State
	log    await.Log
	mended atomic.Int32
	end    func()
}

func openHost(t *testing.T, left State) *host {
	t.Helper()
	h := &host{t: t}
	var err error
	h.keeper, err = New(Config{
		Log: h.log.Logger(), Beat: func() {}, Record: func(s State) error { h.record = s; return nil },
		Mended: func(_, _ string) { h.mended.Add(1) },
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

func (h *host) ip(command string) string {
	h.t.Helper()
	return cable.Run(h.t, "ip", strings.Fields(command)...)
}

func (h *host) until(what string, is func(links string) bool) {
	h.t.Helper()
	await.That(h.t, what, func() bool { return is(h.ip("-o link")) })
}

// there reports whether vrrp.51 exists on veth0, is up, and has its virtual MAC.
func there(links string) bool {
	for line := range strings.Lines(links) {
		if strings.Contains(line, "vrrp.51@veth0") && strings.Contains(line, ",UP") && strings.Contains(line, mac) {
			return true
		}
	}
	return false
}

func wanted(base string) []holding.Link {
	return []holding.Link{{Name: "vrrp.51", Base: base, MAC: mac, IPv4: true}}
}

// TestInterfaceComesAgain: the interface is created again when somebody removes it, alone or with its base. A
// successor takes it over, and at the end all settings are restored.
func TestInterfaceComesAgain(t *testing.T) {
	cable.Pair(t)
	h := openHost(t, State{})
	cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.veth0.arp_announce=1")
	h.keeper.Keep(wanted("veth0"))
	h.until("the interface", there)
	// The Keeper may be faster than the stranger that adds the interface.
	const replace = "ip link del vrrp.51 && { ip link add vrrp.51 link veth0 address " + mac + " type macvlan mode bridge || ip link show vrrp.51; }"
	for _, act := range []string{"ip link del vrrp.51", "ip link set vrrp.51 down", replace} {
		cable.Run(t, "sh", "-c", act)
		h.until("the interface again after "+act, there)
	}
	h.end()
	next := openHost(t, h.record)
	next.keeper.Keep(wanted("veth0"))
	next.until("the interface of the run before", there)
	next.keeper.Keep(nil)
	if links := next.ip("-o link"); strings.Contains(links, "vrrp.51") || len(next.record.Links)+len(next.record.Before) > 0 {
		t.Errorf("left are\n%s\nrecorded %+v", links, next.record)
	}
	if ignore, announce := setting("veth0", "arp_ignore"), setting("veth0", "arp_announce"); ignore != 0 || announce != 1 {
		t.Errorf("arp_ignore is %d, arp_announce %d", ignore, announce)
	}
	if rules := cable.Run(t, "nft", "list", "ruleset"); strings.Contains(rules, table) {
		t.Errorf("rules are left:\n%s", rules)
	}
}

// TestWhatOthersChange: name, MAC, ARP settings, rp_filter and nftables table are restored, and each time that is reported.
func TestWhatOthersChange(t *testing.T) {
	cable.Pair(t)
	h := openHost(t, State{})
	h.keeper.Keep(wanted("veth0"))
	whole := func(links string) bool {
		return there(links) && !strings.Contains(links, "other@") && strings.Contains(cable.Run(t, "nft", "list", "ruleset"), `"vrrp.51"`) &&
			setting("veth0", "arp_ignore") == 1 && setting("veth0", "arp_announce") == 2 && setting("vrrp.51", "arp_ignore") == 1 &&
			max(setting("all", "rp_filter"), setting("vrrp.51", "rp_filter")) != strictPath
	}
	h.until("all is set up", whole)
	if n := h.mended.Load(); n > 0 {
		t.Errorf("%d changes are reported, and nobody has made one", n)
	}
	rename := filepath.Join(t.TempDir(), "rename") // kernels before 6.2 rename only an interface that is down
	must(t, os.WriteFile(rename, []byte("link set vrrp.51 down\nlink set vrrp.51 name other\n"), 0o600))
	for _, act := range []string{
		"ip link set vrrp.51 address 02:00:00:00:00:09",
		"ip -batch " + rename,
		"sysctl -qw net.ipv4.conf.veth0.arp_ignore=0 net.ipv4.conf.veth0.arp_announce=0 net.ipv4.conf.vrrp/51.arp_ignore=0",
		"sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.vrrp/51.rp_filter=1",
		"sysctl -qw net.ipv4.conf.all.rp_filter=1 net.ipv4.conf.vrrp/51.rp_filter=0",
		"nft flush ruleset",
	} {
		before, words := h.mended.Load(), strings.Fields(act)
		cable.Run(t, words[0], words[1:]...)
		h.until("all is restored and reported after "+act, func(links string) bool { return whole(links) && h.mended.Load() > before })
	}
	if h.keeper.Filtered() {
		t.Error("arp_filter is reported, and is off")
	}
	cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.all.arp_filter=1", "net.ipv4.conf.vrrp/51.arp_filter=1")
	await.That(t, "arp_filter is reported, and off for the interface", func() bool {
		return h.keeper.Filtered() && await.Seen(t, setting("vrrp.51", "arp_filter")) == 0
	})
}

// TestIPv6FollowsTheBase: adverts are sent from the link-local address of the base, so the interface has that address and no other
// one, whatever happens to either.
func TestIPv6FollowsTheBase(t *testing.T) {
	cable.Pair(t)
	h := openHost(t, State{})
	h.ip("link set veth0 down") // as at boot: it has no link-local address yet
	h.ip("link set veth0 addrgenmode eui64")
	h.keeper.Keep([]holding.Link{{Name: "vrrp.51", Base: "veth0", MAC: mac, IPv6: true}})
	addresses := func(iface string) (all []string) {
		for line := range strings.Lines(h.ip("-6 -o address")) {
			if words := strings.Fields(line); words[1] == iface {
				all = append(all, words[3])
			}
		}
		return all
	}
	for _, act := range []string{
		"link set veth0 up",
		"link set veth0 down|link set veth0 address 02:00:00:00:00:07|link set veth0 up",
		"-6 address flush dev veth0|address add fe80::7/64 dev veth0",
		"-6 address del fe80::7/64 dev vrrp.51",
		"link set vrrp.51 down",
		"link set veth0 mtu 1200|link set veth0 mtu 1400",
	} {
		for command := range strings.SplitSeq(act, "|") {
			h.ip(command)
		}
		await.That(t, "the address of the base after "+act, func() bool {
			base := addresses("veth0")
			return await.Seen(t, len(base)) == 1 && slices.Equal(await.Seen(t, addresses("vrrp.51")), base)
		})
	}
}

// TestReloadChangesTheMAC: an interface keeps its name and gets another MAC, and is removed at the end. Another family of
// addresses leaves it as it is.
func TestReloadChangesTheMAC(t *testing.T) {
	cable.Pair(t)
	h := openHost(t, State{})
	other := wanted("veth0")
	other[0].MAC = "00:00:5e:00:01:34"
	h.keeper.Keep(other)
	h.keeper.Keep(wanted("veth0"))
	before := h.ip("-o link show vrrp.51")
	both := wanted("veth0")
	both[0].IPv6 = true
	h.keeper.Keep(both)
	if after := h.ip("-o link show vrrp.51"); !there(after) || strings.Fields(after)[0] != strings.Fields(before)[0] {
		t.Errorf("before the second family\n%safter it\n%s", before, after)
	}
	h.keeper.Keep(nil)
	if links := h.ip("-o link"); strings.Contains(links, "vrrp.51") {
		t.Errorf("left are\n%s", links)
	}
}

// TestManyInterfaces: the rules for as many virtual routers as a link can have fit into one transaction.
func TestManyInterfaces(t *testing.T) {
	cable.Pair(t)
	h := openHost(t, State{})
	var all []holding.Link
	for id := 1; id <= 255; id++ { // without a base they are not created, which would take seconds
		all = append(all, holding.Link{Name: fmt.Sprint("vrrp.", id), Base: "late0", MAC: fmt.Sprintf("00:00:5e:00:01:%02x", id), IPv4: true})
	}
	h.keeper.Keep(all)
	if n := strings.Count(cable.Run(t, "nft", "list", "ruleset"), `"vrrp.`); n != len(all) {
		t.Errorf("the rules name %d interfaces of %d", n, len(all))
	}
}

// TestForeignInterface: an interface with that name that somebody else has created stays, and that is logged.
func TestForeignInterface(t *testing.T) {
	cable.Pair(t)
	h := openHost(t, State{})
	h.ip("link add vrrp.51 type bridge")
	h.keeper.Keep(wanted("veth0"))
	h.keeper.Keep(wanted("veth0"))
	h.keeper.Keep(nil)
	if links := h.ip("-o link"); !strings.Contains(links, "vrrp.51") {
		t.Errorf("there are\n%s", links)
	}
	if n := strings.Count(h.log.String(), "already exists"); n != 1 {
		t.Errorf("told %d times:\n%s", n, h.log.String())
	}
}

// TestMACIsChangedBetweenRuns: a successor knows the interface although somebody has given it another MAC.
func TestMACIsChangedBetweenRuns(t *testing.T) {
	cable.Pair(t)
	h := openHost(t, State{})
	h.keeper.Keep(wanted("veth0"))
	h.end()
	h.ip("link set vrrp.51 address 02:00:00:00:00:07")
	h = openHost(t, h.record)
	h.keeper.Keep(wanted("veth0"))
	if links := h.ip("-o link"); !there(links) || h.mended.Load() != 1 {
		t.Errorf("mended %d times:\n%s", h.mended.Load(), links)
	}
}

// TestBelowComesLate: the interface is created when its base appears.
func TestBelowComesLate(t *testing.T) {
	cable.Pair(t)
	h := openHost(t, State{})
	h.keeper.Keep(wanted("late0"))
	for range 2 {
		h.ip("link add late0 type veth peer name late1")
		h.ip("link set late1 up")
		h.ip("link set late0 up")
		h.until("the interface", func(links string) bool { return there(strings.ReplaceAll(links, "@late0", "@veth0")) })
		h.ip("link del late0")
	}
}

// heard counts the frames that came over the cable.
type heard struct {
	virtual atomic.Int32 // from the virtual MAC
	groups  atomic.Int32 // IGMP from another MAC
	arps    atomic.Int32 // other ARP
	poison  atomic.Int32 // ARP that claims another MAC for the virtual address
}

// listen receives all frames that arrive at veth0.
func listen(t *testing.T) *heard {
	t.Helper()
	veth0, err := net.InterfaceByName("veth0")
	must(t, err)
	ear, err := packet.Listen(veth0, packet.Raw, unix.ETH_P_ALL, nil)
	must(t, err)
	h, done := &heard{}, make(chan struct{})
	go func() {
		defer close(done)
		for frame := make([]byte, 2000); ; {
			n, _, err := ear.ReadFrom(frame)
			if err != nil {
				return
			}
			kind := binary.BigEndian.Uint16(frame[12:])
			switch from := net.HardwareAddr(frame[6:12]).String(); {
			case from == mac:
				h.virtual.Add(1)
			case n >= 42 && kind == unix.ETH_P_ARP && net.IP(frame[28:32]).String() == "10.9.0.100":
				h.poison.Add(1)
			case kind == unix.ETH_P_ARP:
				h.arps.Add(1)
			case n >= 42 && kind == unix.ETH_P_IP && frame[23] == unix.IPPROTO_IGMP:
				h.groups.Add(1)
			}
		}
	}()
	t.Cleanup(func() { must(t, ear.Close()); <-done })
	return h
}

// speak sends a packet from an address of this namespace to another address.
func speak(t *testing.T, from, to string) {
	t.Helper()
	conn, err := net.DialUDP("udp4", &net.UDPAddr{IP: net.ParseIP(from)}, &net.UDPAddr{IP: net.ParseIP(to), Port: 9})
	must(t, err)
	_, err = conn.Write([]byte("x"))
	must(t, errors.Join(err, conn.Close()))
}

// TestStandbyIsSilent: a standby sends nothing that would make a switch look for the virtual MAC here, even when a
// program joins a multicast group. A holder's own ARP requests do not tell clients that the virtual address has
// another MAC.
func TestStandbyIsSilent(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	h := listen(t)
	near.Enter(t)
	host := openHost(t, State{})
	host.keeper.Keep(wanted("veth0"))
	host.until("the interface", there)
	for _, name := range []string{"vrrp.51", "veth0"} { // the packets from veth0 mark the end
		iface, err := net.InterfaceByName(name)
		must(t, err)
		joined, err := net.ListenMulticastUDP("udp4", iface, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 18), Port: 10})
		must(t, err)
		defer func() { _ = joined.Close() }()
	}
	await.That(t, "veth0 tells of its group, twice", func() bool { return await.Seen(t, h.groups.Load()) >= 2 })
	if n := h.virtual.Load(); n > 0 {
		t.Errorf("%d frames came from the virtual MAC", n)
	}
	host.ip("address add 10.9.0.100/24 dev vrrp.51")
	speak(t, "10.9.0.100", "10.9.0.2")
	await.That(t, "the other host is known", func() bool {
		return strings.Contains(await.Seen(t, host.ip("neigh")), "10.9.0.2 dev veth0 lladdr")
	})
	if n := h.poison.Load(); n > 0 {
		t.Errorf("%d questions say that the address is at veth0's own MAC", n)
	}
	far.Enter(t)
	speak(t, "10.9.0.2", "10.9.0.100")
	await.That(t, "the client has the virtual MAC", func() bool {
		return strings.Contains(await.Seen(t, host.ip("neigh")), "10.9.0.100 dev veth0 lladdr "+mac)
	})
	if n := h.poison.Load(); n > 0 {
		t.Errorf("%d answers say that the address is at veth0's own MAC", n)
	}
	near.Enter(t)
}

// openICMPv6 returns a raw socket in this namespace, and the interface to send by.
func openICMPv6(t *testing.T) (net.PacketConn, *net.Interface) {
	t.Helper()
	veth0, err := net.InterfaceByName("veth0")
	must(t, err)
	conn, err := net.ListenPacket("ip6:ipv6-icmp", "::")
	must(t, err)
	t.Cleanup(func() { must(t, conn.Close()) })
	return conn, veth0
}

// TestStandbyIsSilentForItsOwnAddress: the interface has the link-local address of its base, but only the base answers for it.
func TestStandbyIsSilentForItsOwnAddress(t *testing.T) {
	near, far := cable.Pair6(t)
	host := openHost(t, State{})
	host.keeper.Keep([]holding.Link{{Name: "vrrp.51", Base: "veth0", MAC: mac, IPv6: true}})
	await.That(t, "it has the address", func() bool {
		return strings.Contains(await.Seen(t, host.ip("address show dev vrrp.51")), "fe80::1/64")
	})
	far.Enter(t)
	h := listen(t)
	conn, veth0 := openICMPv6(t)
	must(t, conn.SetDeadline(time.Now().Add(20*time.Second)))
	const echo, reply = 128, 129
	for n, to := range []string{"fe80::1", "ff02::1", "fe80::1"} { // the last reply comes behind all others
		_, err := conn.WriteTo([]byte{echo, 0, 0, 0, 0, 0, 0, byte(n)}, &net.IPAddr{IP: net.ParseIP(to), Zone: fmt.Sprint(veth0.Index)})
		for got := make([]byte, 100); err == nil && (got[0] != reply || got[7] != byte(n)); {
			_, _, err = conn.ReadFrom(got)
		}
		must(t, err)
	}
	speak(t, "10.9.0.2", "10.9.0.1")
	await.That(t, "all frames were counted", func() bool { return h.arps.Load() > 0 })
	if n := h.virtual.Load(); n > 0 {
		t.Errorf("%d frames came from the virtual MAC", n)
	}
	near.Enter(t)
}

// TestRouterAdvertisement: only the base takes a route from it, also if somebody has switched accept_ra on again.
func TestRouterAdvertisement(t *testing.T) {
	near, far := cable.Pair6(t)
	host := openHost(t, State{})
	host.keeper.Keep([]holding.Link{{Name: "vrrp.51", Base: "veth0", MAC: mac, IPv6: true}})
	cable.Run(t, "sysctl", "-qw", "net.ipv6.conf.vrrp/51.accept_ra=2", "net.ipv6.conf.veth0.accept_ra=2")
	cable.Run(t, "ip", "address", "add", "fe80::100/64", "dev", "vrrp.51", "nodad")
	far.Enter(t)
	conn, veth0 := openICMPv6(t)
	near.Enter(t)
	advertisement := []byte{134, 0, 0, 0, 64, 0, 7, 8, 0, 0, 0, 0, 0, 0, 0, 0} // a default router for 1800 s: RFC 4861 section 4.2
	for _, to := range []string{"fe80::100", "fe80::1"} {
		_, err := ipv6.NewPacketConn(conn).WriteTo(advertisement, &ipv6.ControlMessage{HopLimit: 255, IfIndex: veth0.Index}, &net.IPAddr{IP: net.ParseIP(to)})
		must(t, err)
		await.That(t, "the router has found "+to, func() bool {
			far.Enter(t)
			defer near.Enter(t)
			return strings.Contains(await.Seen(t, host.ip("neigh show to "+to)), "lladdr")
		})
	}
	await.That(t, "the base has the route", func() bool {
		return strings.Contains(await.Seen(t, host.ip("-6 route show default")), "dev veth0")
	})
	if routes := host.ip("-6 route show default"); strings.Contains(routes, "vrrp.51") {
		t.Errorf("the routes are\n%s", routes)
	}
}

// TestStandbyHearsTheMaster: what the master sends from the virtual MAC arrives at a standby, whenever rp_filter was set.
func TestStandbyHearsTheMaster(t *testing.T) {
	for _, when := range []string{"before", "after"} {
		t.Run(when, func(t *testing.T) {
			near, far := cable.Pair(t)
			filter := func() { cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.all.rp_filter=2") }
			if when == "before" {
				filter()
			}
			host := openHost(t, State{})
			host.keeper.Keep(wanted("veth0"))
			filter()
			iface, err := net.InterfaceByName("vrrp.51")
			must(t, err)
			ear, err := net.ListenMulticastUDP("udp4", iface, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 18), Port: 9})
			must(t, err)
			defer func() { _ = ear.Close() }()
			far.Enter(t)
			defer near.Enter(t)
			host.ip("link set veth0 address " + mac)
			await.That(t, "the standby hears it", func() bool {
				speak(t, "10.9.0.2", "224.0.0.18")
				must(t, ear.SetReadDeadline(time.Now().Add(50*time.Millisecond)))
				_, err := ear.Read(make([]byte, 10))
				return await.Seen(t, err) == nil
			})
		})
	}
}

// TestRenamedBaseGetsItsSettingsBack: the ARP settings belong to the interface, whatever name it has at the end.
func TestRenamedBaseGetsItsSettingsBack(t *testing.T) {
	for name, then := range map[string]func(*host) *host{
		"nothing else": func(h *host) *host { return h },
		"a reload":     func(h *host) *host { h.keeper.Keep(wanted("lan0")); return h },
		"a crash":      func(h *host) *host { h.end(); return openHost(h.t, h.record) },
		"another one gets the name": func(h *host) *host {
			h.ip("link add veth0 up type veth peer name lan1")
			h.until("the interface on the new base", there)
			return h
		},
	} {
		t.Run(name, func(t *testing.T) {
			cable.Pair(t)
			h := openHost(t, State{})
			cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.veth0.arp_announce=1")
			h.keeper.Keep(wanted("veth0"))
			h.ip("link set veth0 down")
			h.ip("link set veth0 name lan0 up")
			then(h).keeper.Keep(nil)
			if ignore, announce := setting("lan0", "arp_ignore"), setting("lan0", "arp_announce"); ignore != 0 || announce != 1 {
				t.Errorf("arp_ignore is %d, arp_announce %d", ignore, announce)
			}
		})
	}
}

func TestPermanentVIPIsNotTakenForALentAddress(t *testing.T) {
	cable.Pair6(t)
	h := openHost(t, State{})
	h.keeper.Virtual = func(p holding.Place) bool { return p.Addr.String() == "fe80::100" }
	h.keeper.Keep([]holding.Link{{Name: "vrrp.51", Base: "veth0", MAC: mac, IPv6: true}})
	h.ip("address add fe80::100/64 dev vrrp.51 nodad preferred_lft 0")
	for _, own := range []string{"fe80::7/64", "fe80::8/64"} { // the second shows that the first round is over
		h.ip("address add " + own + " dev veth0 nodad")
		await.That(t, own+" is lent", func() bool { return strings.Contains(await.Seen(t, h.ip("address show vrrp.51")), own) })
	}
	if !strings.Contains(h.ip("address show vrrp.51"), "fe80::100/") {
		t.Error("the VIP was removed")
	}
}
