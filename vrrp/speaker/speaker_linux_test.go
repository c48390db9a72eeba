package speaker

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/rawip"
)

// peer is a Speaker on one end of the cable, and what it has reported.
type peer struct {
	*Speaker
	mu    sync.Mutex // guards the fields below
	told  []State
	mends []string
	heard map[netip.Addr]int
	bars  string
}

func (p *peer) state() State {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.told) == 0 {
		return p.Known
	}
	return p.told[len(p.told)-1]
}

func (p *peer) mended() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.mends)
}

func (p *peer) from(a string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.heard[netip.MustParseAddr(a)]
}

// begin runs a Speaker on veth0 in the namespace.
func begin(t *testing.T, ns cable.Namespace) *peer {
	t.Helper()
	return beginNear(t, ns, nil)
}

// beginNear runs a Speaker that accepts adverts only from near.
func beginNear(t *testing.T, ns cable.Namespace, near Near) *peer {
	t.Helper()
	return beginOn(t, ns, near, rawip.Config{Interface: "veth0"})
}

// beginOn runs a Speaker with these settings of its socket.
func beginOn(t *testing.T, ns cable.Namespace, near Near, socket rawip.Config) *peer {
	t.Helper()
	p := &peer{heard: map[netip.Addr]int{}}
	note := func(do func()) {
		p.mu.Lock()
		defer p.mu.Unlock()
		do()
	}
	socket.VRID, socket.Virtual = 51, func(a netip.Addr) bool { return a == vip }
	ctx, cancel := context.WithCancel(context.Background())
	ended, opened := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ns.Enter(t)
		ears := NewEars()
		p.Speaker = Open(Config{
			Socket: socket, Ears: ears, Near: near, Log: slog.New(slog.DiscardHandler), Known: ears.Ready(socket), Yields: true,
			Conflict: func() (why string) { note(func() { why = p.bars }); return why },
			Tell:     func(s State) { note(func() { p.told = append(p.told, s) }) },
			Heard:    func(_ vrrp.Packet, source netip.Addr) { note(func() { p.heard[source]++ }) },
			Mended:   func(why string) { note(func() { p.mends = append(p.mends, why) }) },
		})
		defer p.Close()
		close(opened)
		ears.Run(ctx)
	}()
	<-opened
	t.Cleanup(func() { cancel(); <-ended })
	return p
}

var vip = netip.MustParseAddr("10.9.0.100")

// talk lets both sides send until each has heard the other from the given address.
func talk(t *testing.T, near, far *peer, from, farFrom string) {
	t.Helper()
	p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: []netip.Addr{vip}}
	before, farBefore := far.from(from), near.from(farFrom)
	await.That(t, "each hears the other", func() bool {
		_, _ = near.Send(p), far.Send(p) // sending may not be possible yet
		return await.Seen(t, far.from(from)) > before && await.Seen(t, near.from(farFrom)) > farBefore
	})
}

// TestWhoseAdvertsCount: with check_unicast_src only adverts of peers are accepted, and with min_ttl and
// max_ttl none from farther away.
func TestWhoseAdvertsCount(t *testing.T) {
	near, far := cable.Pair(t)
	peer, other := netip.MustParseAddr("10.9.0.2"), netip.MustParseAddr("10.9.0.3")
	everybody, speaks := begin(t, near), begin(t, far)
	some := map[*bool]Near{new(true): {peer: {255, 255}}, new(false): {other: {0, 255}}, new(false): {peer: {0, 254}}}
	hears := map[*bool]*struct{ from func(string) int }{}
	for want, only := range some {
		hears[want] = &struct{ from func(string) int }{beginNear(t, near, only).from}
	}
	for range 3 {
		talk(t, everybody, speaks, "10.9.0.1", "10.9.0.2")
	}
	for want, who := range hears {
		if *want {
			await.That(t, "a peer is heard", func() bool { return who.from("10.9.0.2") > 0 })
		} else if n := who.from("10.9.0.2"); n > 0 {
			t.Errorf("%d adverts count that should not: %v", n, some[want])
		}
	}
}

// TestFollowsItsInterface changes an interface as may happen on real hosts. At the end both sides hear each
// other again, and only Look was called.
func TestFollowsItsInterface(t *testing.T) {
	const del, add = "ip address delete 10.9.0.1/24 dev veth0", "ip address add 10.9.0.1/24 dev veth0"
	for _, c := range []struct {
		name  string
		steps []string
		why   string // what is reported afterwards
		again []string
		from  string
	}{
		{name: "made anew", steps: []string{"ip link delete veth0"}, why: "does not exist", again: []string{"plug", add, "ip link set veth0 up"}, from: "10.9.0.1"},
		{name: "renamed and back", steps: []string{"ip link set veth0 name wan0"}, why: "does not exist", again: []string{"ip link set wan0 name veth0"}, from: "10.9.0.1"},
		{name: "without an address for a while", steps: []string{del}, why: "no IPv4 address", again: []string{add}, from: "10.9.0.1"},
		{name: "only a VIP is left", steps: []string{"ip address add 10.9.0.100/24 dev veth0", del}, why: "no IPv4 address", again: []string{add}, from: "10.9.0.1"},
		{name: "another address", steps: []string{del, "ip address add 10.9.0.21/24 dev veth0"}, from: "10.9.0.21"},
		{name: "port of a bridge", steps: []string{"ip link add br0 type bridge", "ip link set veth0 master br0"}, why: "veth0 is a port of br0", again: []string{"ip link set veth0 nomaster"}, from: "10.9.0.1"},
		{name: "down and up", steps: []string{"ip link set veth0 down", "ip link set veth0 up"}, from: "10.9.0.1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			ns, farNS := cable.Pair(t)
			cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.veth0.promote_secondaries=1")
			near, far := begin(t, ns), begin(t, farNS)
			talk(t, near, far, "10.9.0.1", "10.9.0.2")
			do := func(steps []string) {
				for _, step := range steps {
					if step == "plug" {
						cable.Run(t, "ip", "link", "add", "veth0", "type", "veth", "peer", "name", "veth0", "netns", farNS.Path())
						farNS.Enter(t)
						cable.Run(t, "ip", "address", "add", "10.9.0.2/24", "dev", "veth0")
						cable.Run(t, "ip", "link", "set", "veth0", "up")
						ns.Enter(t)
						continue
					}
					words := strings.Fields(step)
					cable.Run(t, words[0], words[1:]...)
				}
				near.Look()
				far.Look()
			}
			do(c.steps)
			if c.why != "" {
				await.That(t, "it is told that "+c.why, func() bool { return strings.Contains(await.Seen(t, near.state().Why), c.why) })
				if n := near.mended(); n > 0 {
					t.Errorf("%d connections are mended, and there is none", n)
				}
			}
			do(c.again)
			talk(t, near, far, c.from, "10.9.0.2")
			if c.why != "" {
				await.That(t, "it is told that there is a connection again", func() bool { return near.mended() > 0 })
			}
			await.That(t, "it is told that it sends from "+c.from, func() bool {
				s := near.state()
				return await.Seen(t, s.Why) == "" && await.Seen(t, s.Source.String()) == c.from
			})
			if c.why == "" {
				for _, s := range near.told {
					if s.Why != "" {
						t.Errorf("what was over in a moment was told: %s", s.Why)
					}
				}
			}
		})
	}
}

// TestInterfaceReturnsWithItsIndex: an interface that was in another namespace has forgotten its groups, and looks as before. A
// group that is not lost is left alone.
func TestInterfaceReturnsWithItsIndex(t *testing.T) {
	for _, c := range []struct{ group, prefix, from, farFrom string }{
		{"224.0.0.18", "10.9.0.1/24", "10.9.0.1", "10.9.0.2"},
		{"ff02::12", "fe80::1/64 nodad", "fe80::1", "fe80::2"},
	} {
		t.Run(c.group, func(t *testing.T) {
			away := cable.New(t)
			ns, farNS := cable.Pair6(t)
			socket := rawip.Config{Interface: "veth0", Group: netip.MustParseAddr(c.group)}
			near, far := beginOn(t, ns, nil, socket), beginOn(t, farNS, nil, socket)
			near.Doubt(State{})
			await.That(t, "it has looked", func() bool {
				near.mu.Lock()
				defer near.mu.Unlock()
				return len(near.told) > 0
			})
			if n := near.mended(); n > 0 {
				t.Errorf("%d repairs, and nothing was lost", n)
			}
			cable.Run(t, "ip", "link", "set", "veth0", "netns", away.Path())
			away.Enter(t)
			cable.Run(t, "ip", "link", "set", "veth0", "netns", ns.Path())
			ns.Enter(t)
			cable.Run(t, "sh", "-ec", "ip link set veth0 addrgenmode none; ip link set veth0 up; ip address add dev veth0 "+c.prefix)
			near.Look()
			await.That(t, "the repair is told", func() bool { return await.Seen(t, near.mended()) == 1 })
			p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second}
			await.That(t, "each hears the other", func() bool {
				_, _ = near.Send(p), far.Send(p) // the link may not be up yet
				return far.from(c.from) > 0 && near.from(c.farFrom) > 0
			})
		})
	}
}

// TestUnicastReturnsToItsAddress: another address stands in while the one to which the peer sends is away. That one returns behind
// the other, and is used again. A VIP is never used.
func TestUnicastReturnsToItsAddress(t *testing.T) {
	for name, other := range map[string]string{"in another subnet": "192.168.5.1", "as a secondary": "10.9.0.21"} {
		t.Run(name, func(t *testing.T) {
			ns, farNS := cable.Pair(t)
			cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.veth0.promote_secondaries=1")
			cable.Run(t, "ip", "address", "add", "10.9.0.100/24", "dev", "veth0")
			cable.Run(t, "ip", "address", "add", other+"/24", "dev", "veth0")
			near := beginOn(t, ns, nil, rawip.Config{Interface: "veth0", Peers: []netip.Addr{netip.MustParseAddr("10.9.0.2")}})
			far := beginOn(t, farNS, nil, rawip.Config{Interface: "veth0", Peers: []netip.Addr{netip.MustParseAddr("10.9.0.1")}})
			for _, step := range []struct{ act, source string }{{"delete", other}, {"add", "10.9.0.1"}, {"delete", other}, {"add", "10.9.0.1"}} {
				cable.Run(t, "ip", "address", step.act, "10.9.0.1/24", "dev", "veth0")
				near.Look()
				await.That(t, "it sends from "+step.source, func() bool {
					return await.Seen(t, near.state().Source.String()) == step.source
				})
			}
			talk(t, near, far, "10.9.0.1", "10.9.0.2")
			socket := near.Socket
			socket.Used = nil
			if got := near.Ears.Ready(socket); got != near.state() {
				t.Errorf("an instance that a reload adds would begin with %+v", got)
			}
		})
	}
}

// TestUnicastLeavesAProvisionalAddress: the host begins with another address than the one to which the peer sends. That one
// comes back later, and is not used again. The subnet tells them apart, or else an advert that has arrived.
func TestUnicastLeavesAProvisionalAddress(t *testing.T) {
	for other, hears := range map[string]bool{"192.168.5.1": false, "10.9.0.21": true} {
		t.Run(other, func(t *testing.T) {
			ns, farNS := cable.Pair(t)
			address := func(act, a string) { cable.Run(t, "ip", "address", act, a+"/24", "dev", "veth0") }
			cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.veth0.promote_secondaries=1")
			address("add", other)
			address("delete", "10.9.0.1")
			socket := rawip.Config{Interface: "veth0", Peers: []netip.Addr{netip.MustParseAddr("10.9.0.2")}}
			near := beginOn(t, ns, nil, socket)
			address("add", "10.9.0.1")
			address("delete", other)
			near.Look()
			await.That(t, "it sends from its new address", func() bool {
				return await.Seen(t, near.state().Source.String()) == "10.9.0.1"
			})
			if hears {
				far := beginOn(t, farNS, nil, rawip.Config{Interface: "veth0", Peers: []netip.Addr{netip.MustParseAddr("10.9.0.1")}})
				talk(t, near, far, "10.9.0.1", "10.9.0.2")
			}
			address("add", other)
			if got := near.Ears.Ready(socket); got.Source.String() != "10.9.0.1" {
				t.Errorf("it would go on with %+v", got)
			}
		})
	}
}

// An instance with a conflict must not send. And if the owner was told something else, the state is reported again.
func TestConflictAndDoubt(t *testing.T) {
	ns, _ := cable.Pair(t)
	p := begin(t, ns)
	p.mu.Lock()
	p.bars = "the host has the address by itself"
	p.mu.Unlock()
	p.Look()
	await.That(t, "the conflict is told", func() bool { return await.Seen(t, p.state().Why) == "the host has the address by itself" })
	if err := p.Send(vrrp.Packet{Version: vrrp.V3}); err == nil {
		t.Error("it speaks all the same")
	}
	p.mu.Lock()
	p.bars = ""
	p.mu.Unlock()
	p.Look()
	await.That(t, "its end is told", func() bool { return await.Seen(t, p.state().Why) == "" })
	p.mu.Lock()
	told := len(p.told)
	p.mu.Unlock()
	p.Doubt(State{Why: "the interface has gone"})
	await.That(t, "it is told again that it speaks", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return await.Seen(t, len(p.told)) == told+1 && await.Seen(t, p.told[told].Why) == ""
	})
}

// TestGoodbye: a holder whose host has lost its address says goodbye, so its backup takes over at once instead
// of waiting for adverts.
func TestGoodbye(t *testing.T) {
	ns, farNS := cable.Pair(t)
	near, far := begin(t, ns), begin(t, farNS)
	talk(t, near, far, "10.9.0.1", "10.9.0.2")
	cable.Run(t, "ip", "address", "delete", "10.9.0.1/24", "dev", "veth0")
	near.Look()
	await.That(t, "it does not speak any more", func() bool { return near.state().Why != "" })
	p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: []netip.Addr{vip}}
	if err := near.Send(p); !errors.Is(err, rawip.ErrInterface) {
		t.Errorf("it still sends adverts: %v", err)
	}
	far.Ears.Read() // earlier adverts may still wait in the kernel
	before := far.from("10.9.0.1")
	p.Priority = vrrp.PriorityLeaving
	if err := near.Send(p); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the goodbye is heard", func() bool { return await.Seen(t, far.from("10.9.0.1")) == before+1 })
}

// TestFirewallDropsAdverts: once as many adverts as make backups take over are missing, the cause is known, until one can be sent.
func TestFirewallDropsAdverts(t *testing.T) {
	ns, farNS := cable.Pair(t)
	near, far := begin(t, ns), begin(t, farNS)
	talk(t, near, far, "10.9.0.1", "10.9.0.2")
	cable.Run(t, "nft", "add table ip t; add chain ip t out { type filter hook output priority 0; }; add rule ip t out ip protocol 112 drop")
	p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: []netip.Addr{vip}}
	for i := range mostMissed {
		if why := near.Unsent(); why != nil {
			t.Errorf("after %d: %v", i, why)
		}
		if near.Send(p) == nil {
			t.Fatal("the rule drops nothing")
		}
	}
	if why := near.Unsent(); why == nil || why.Error() != "operation not permitted: a firewall rule on this host drops the advert" {
		t.Errorf("the cause is %v", why)
	}
	cable.Run(t, "nft", "delete table ip t")
	if err := near.Send(p); err != nil || near.Unsent() != nil {
		t.Errorf("without the rule: %v, %v", err, near.Unsent())
	}
}

// TestFirewallBesideAnotherMaster: an instance whose adverts a firewall drops cannot send while it hears another master of its
// addresses. It can again when that one is silent, and when the rule is gone. Its search for that is not taken for an advert.
func TestFirewallBesideAnotherMaster(t *testing.T) {
	ns, farNS := cable.Pair(t)
	near, far := begin(t, ns), begin(t, farNS)
	p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: 500 * time.Millisecond, Addresses: []netip.Addr{vip}}
	stranger := p
	stranger.Addresses = []netip.Addr{vip.Next()}
	ignores := func(what string, p vrrp.Packet) {
		before := near.from("10.9.0.2")
		await.That(t, "an advert arrives", func() bool {
			_ = far.Send(p)
			return await.Seen(t, near.from("10.9.0.2")) > before
		}) // the link may not be up yet
		if near.hasRival() {
			t.Errorf("it yields %s", what)
		}
	}
	cable.Run(t, "nft", "add table ip t; add chain ip t out { type filter hook output priority 0; }; add rule ip t out ip protocol 112 drop")
	ignores("before any advert has failed", stranger)
	for range mostMissed {
		if near.stuck.Load() != nil {
			t.Error("it would yield before others may take over")
		}
		if near.Send(p) == nil {
			t.Fatal("the rule drops nothing")
		}
	}
	ignores("to a master of other addresses", stranger)
	mute := func() bool {
		_ = far.Send(p) // the next one may get through
		return strings.Contains(near.state().Why, "a firewall rule of this host drops the adverts")
	}
	await.That(t, "it cannot send beside another master", mute)
	await.That(t, "it takes part when it is alone", func() bool { return near.state().Source.IsValid() })
	await.That(t, "it cannot send once more", mute)
	cable.Run(t, "nft", "delete table ip t")
	await.That(t, "it finds by itself that the rule is gone", func() bool { return !mute() })
	far.Ears.Read()
	if n := far.from("10.9.0.1"); n > 0 || near.Unsent() != nil {
		t.Errorf("the other master has heard %d adverts; unsent: %v", n, near.Unsent())
	}
}

// TestNoRouteToThePeer: an instance whose adverts do not leave cannot send while it hears another master. It can again when that
// one is silent, and when the route is back.
func TestNoRouteToThePeer(t *testing.T) {
	ns, farNS := cable.Pair6(t)
	near := beginOn(t, ns, nil, rawip.Config{Interface: "veth0", Peers: []netip.Addr{netip.MustParseAddr("fd77::2")}})
	far := beginOn(t, farNS, nil, rawip.Config{Interface: "veth0", Peers: []netip.Addr{netip.MustParseAddr("fd09::1")}})
	p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: 200 * time.Millisecond, Addresses: []netip.Addr{netip.MustParseAddr("fe80::100")}}
	for range mostMissed {
		if near.Send(p) == nil {
			t.Fatal("there is a route")
		}
	}
	if why := near.Unsent(); why == nil || !strings.Contains(why.Error(), "network is unreachable") {
		t.Errorf("the cause is %v", why)
	}
	mute := func() bool {
		_ = far.Send(p) // the next one may get through
		return strings.Contains(near.state().Why, "no route to unicast_peer fd77::2")
	}
	await.That(t, "it cannot send beside another master", mute)
	await.That(t, "it takes part when it is alone", func() bool { return near.state().Source.IsValid() })
	await.That(t, "it cannot send once more", mute)
	cable.Run(t, "ip", "-6", "route", "add", "default", "via", "fe80::2", "dev", "veth0")
	await.That(t, "it finds the route by itself", func() bool { return !mute() })
	if err := near.Send(p); err != nil {
		t.Error(err)
	}
}

// TestByAVirtualMAC: adverts cannot leave by an interface that is down, nor with a link-local source that only its base has.
func TestByAVirtualMAC(t *testing.T) {
	ns, _ := cable.Pair6(t)
	cable.Run(t, "ip", "link", "add", "vrrp.51", "link", "veth0", "type", "macvlan")
	cable.Run(t, "ip", "link", "set", "vrrp.51", "addrgenmode", "none")
	near := beginOn(t, ns, nil, rawip.Config{Interface: "vrrp.51", Base: "veth0", Group: netip.MustParseAddr("ff02::12")})
	for _, step := range []struct{ act, why string }{
		{"link set vrrp.51 up", "does not have the address fe80::1"},
		{"address add fe80::1/64 dev vrrp.51 nodad", ""},
		{"link set vrrp.51 down", "vrrp.51 is down"},
	} {
		cable.Run(t, "ip", strings.Fields(step.act)...)
		near.Look()
		await.That(t, "the state after "+step.act, func() bool {
			s := near.state()
			return strings.Contains(await.Seen(t, s.Why), step.why) && await.Seen(t, s.Source.IsValid()) == (step.why == "")
		})
	}
}
