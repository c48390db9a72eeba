package rawip

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/cable"
)

var (
	group   = netip.MustParseAddr("224.0.0.18")
	nearIP  = netip.MustParseAddr("10.9.0.1")
	farIP   = netip.MustParseAddr("10.9.0.2")
	absent  = netip.MustParseAddr("10.9.0.99")
	advert  = []byte{0x31, 51, 100, 1, 0, 100, 0, 0, 10, 9, 0, 100}
	another = []byte{0x31, 52, 100, 1, 0, 100, 0, 0, 10, 9, 0, 100}
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// mustOpen opens a Conn in the goroutine's namespace and closes it when the test ends.
func mustOpen(t *testing.T, config Config) *Conn {
	t.Helper()
	c, err := Open(config)
	must(t, err)
	t.Cleanup(func() { _ = c.Close() }) // may have been closed by the test
	return c
}

// within returns the next datagram for the instance, or false if none arrives in this time.
func within(t *testing.T, c *Conn, limit time.Duration) (Datagram, bool) {
	t.Helper()
	for end := time.Now().Add(limit); ; {
		d, ok, err := c.listener.Next()
		must(t, err)
		if ok && d.VRID() == c.config.VRID {
			d.Payload = slices.Clone(d.Payload)
			return d, true
		}
		if !ok {
			arrived, err := c.listener.Wait(max(0, time.Until(end))) // a negative limit would be none
			must(t, err)
			if !arrived && time.Until(end) < time.Millisecond {
				return Datagram{}, false
			}
		}
	}
}

// receive returns the next datagram. The test fails if none arrives.
func receive(t *testing.T, c *Conn) Datagram {
	t.Helper()
	d, ok := within(t, c, 10*time.Second)
	if !ok {
		t.Fatal("no advert came in 10 s")
	}
	return d
}

// wantNothing checks that no datagram for the instance is queued on the socket. Call it after a packet that was
// sent later has arrived elsewhere.
func wantNothing(t *testing.T, c *Conn) {
	t.Helper()
	if d, ok := within(t, c, 20*time.Millisecond); ok {
		t.Errorf("received %+v", d)
	}
}

// sendUntilHeard repeats an advert until the link is up and the other side has received it.
func sendUntilHeard(t *testing.T, from *Conn, to *Conn, dst netip.Addr) Datagram {
	t.Helper()
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); {
		if err := from.Send(advert, dst); err != nil && !errors.Is(err, ErrInterface) {
			t.Fatal(err)
		}
		if d, ok := within(t, to, 50*time.Millisecond); ok {
			return d
		}
	}
	t.Fatal("no advert came in 10 s")
	return Datagram{}
}

func TestMulticast(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	receiver := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	near.Enter(t)
	sender := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	if sender.Source() != nearIP || !slices.Equal(sender.Destinations(), []netip.Addr{group}) {
		t.Errorf("from %s to %s", sender.Source(), sender.Destinations())
	}
	got := sendUntilHeard(t, sender, receiver, group)
	if !bytes.Equal(got.Payload, advert) || got.Source != nearIP || got.Destination != group || got.TTL != 255 || !got.TTLAllowed() {
		t.Errorf("received %+v", got)
	}
	wantNothing(t, sender) // its own advert
}

// Sent packets have the same marks as keepalived's: TTL 255 and internetwork control.
func TestHeaderOnTheWire(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	receiver := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	plain, err := net.ListenPacket("ip4:112", "0.0.0.0")
	must(t, err)
	defer func() { _ = plain.Close() }()
	wire, err := ipv4.NewRawConn(plain)
	must(t, err)
	near.Enter(t)
	for _, ttl := range []int{0, 7} {
		sender := mustOpen(t, Config{Interface: "veth0", VRID: 51, TTL: ttl})
		sendUntilHeard(t, sender, receiver, group)
		must(t, wire.SetReadDeadline(time.Now().Add(10*time.Second)))
		header, _, _, err := wire.ReadFrom(make([]byte, 100))
		must(t, err)
		if want := (map[int]int{0: 255, 7: 7})[ttl]; header.TTL != want || header.TOS != 0xc0 {
			t.Errorf("ttl %d: header %+v", ttl, header)
		}
	}
}

// Packets that were sealed with another password, or changed in transit, are recognised. Packets without a seal
// are not received.
func TestAH(t *testing.T) {
	near, far := cable.Pair(t)
	with := func(key string) Config { return Config{Interface: "veth0", VRID: 51, AHKey: []byte(key)} }
	far.Enter(t)
	same, other := mustOpen(t, with("s3cret")), mustOpen(t, with("guess"))
	near.Enter(t)
	sender, plain := mustOpen(t, with("s3cret")), mustOpen(t, Config{Interface: "veth0", VRID: 51})
	if d := sendUntilHeard(t, sender, same, group); d.Forged || !bytes.Equal(d.Payload, advert) || d.TTL != 255 || d.Source != nearIP {
		t.Errorf("with the same password: %+v", d)
	}
	if d := receive(t, other); !d.Forged || !bytes.Equal(d.Payload, advert) {
		t.Errorf("with another password: %+v", d)
	}
	sealed := sender.seal(advert, group)
	if _, proven, ok := ahKey(same.config.AHKey).unseal(sealed); !ok || !proven {
		t.Error("what is sealed is not taken")
	}
	for i := range sealed {
		changed := slices.Clone(sealed)
		changed[i] ^= 1
		changeable := i == 1 || i == 6 || i == 7 || i == 8 || i == 10 || i == 11 // changed by routers
		if _, proven, _ := ahKey(same.config.AHKey).unseal(changed); proven != changeable {
			t.Errorf("byte %d changed: proven %t", i, proven)
		}
		_, _, _ = ahKey(same.config.AHKey).unseal(sealed[:i]) // must not panic on short packets
	}
	must(t, plain.Send(advert, group))
	must(t, sender.Send(append(slices.Clone(advert), 99), group)) // marks the end
	if d := receive(t, same); d.Payload[len(d.Payload)-1] != 99 {
		t.Errorf("without a seal: %+v", d)
	}
}

// Each instance on an interface receives only its own VRID. An advert has up to 255 addresses and, in version
// 2, a password after them.
func TestLongestAdvert(t *testing.T) {
	near, far := cable.Pair(t)
	longest := append(slices.Clone(advert[:8]), make([]byte, 255*4+8)...)
	for _, key := range [][]byte{nil, []byte("s3cret")} {
		config := Config{Interface: "veth0", VRID: 51, AHKey: key}
		far.Enter(t)
		receiver := mustOpen(t, config)
		near.Enter(t)
		sender := mustOpen(t, config)
		sendUntilHeard(t, sender, receiver, group)
		must(t, sender.Send(longest, group))
		if d := receive(t, receiver); d.Forged || !bytes.Equal(d.Payload, longest) {
			t.Errorf("key %q: received %d bytes of %d, forged %t", key, len(d.Payload), len(longest), d.Forged)
		}
	}
}

func TestOtherVRIDsStayOut(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	ours := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	other := mustOpen(t, Config{Interface: "veth0", VRID: 52})
	near.Enter(t)
	sender := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	sendUntilHeard(t, sender, ours, group)
	must(t, sender.Send(another, group))
	must(t, sender.Send([]byte{0x31}, group))
	must(t, sender.Send(nil, group))
	must(t, sender.Send(append(slices.Clone(advert), 99), group)) // marks the end
	if got := receive(t, ours); got.Payload[len(got.Payload)-1] != 99 {
		t.Errorf("received %+v", got)
	}
	if got := receive(t, other); got.Payload[1] != 52 {
		t.Errorf("received %+v", got)
	}
	wantNothing(t, other)
}

func TestUnicast(t *testing.T) {
	near, far := cable.Pair(t)
	cable.Run(t, "ip", "address", "add", "10.9.0.3/24", "dev", "veth0")
	far.Enter(t)
	receiver := mustOpen(t, Config{Interface: "veth0", VRID: 51, Peers: []netip.Addr{nearIP}})
	multicast := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	near.Enter(t)
	second := netip.MustParseAddr("10.9.0.3")
	tests := []struct {
		name   string
		config Config
		want   netip.Addr
	}{
		{"primary address", Config{Interface: "veth0"}, nearIP},
		{"unicast_src_ip", Config{Interface: "veth0", Source: second}, second},
		{"no interface", Config{Source: second}, second},
	}
	for _, test := range tests {
		test.config.VRID, test.config.Peers = 51, []netip.Addr{farIP, absent}
		sender := mustOpen(t, test.config)
		if sender.Source() != test.want || !slices.Equal(sender.Destinations(), test.config.Peers) {
			t.Errorf("%s: from %s to %s", test.name, sender.Source(), sender.Destinations())
		}
		got := sendUntilHeard(t, sender, receiver, farIP)
		if !bytes.Equal(got.Payload, advert) || got.Source != test.want || got.Destination != farIP || got.TTL != 255 {
			t.Errorf("%s: received %+v", test.name, got)
		}
	}
	wantNothing(t, multicast)
	// And the unicast instance does not receive multicast.
	sender := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	sendUntilHeard(t, sender, multicast, group)
	wantNothing(t, receiver)
}

// mcast_src_ip is an address of the interface other than its first.
func TestMulticastSource(t *testing.T) {
	near, far := cable.Pair(t)
	cable.Run(t, "ip", "address", "add", "10.9.0.3/24", "dev", "veth0")
	far.Enter(t)
	receiver := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	near.Enter(t)
	second := netip.MustParseAddr("10.9.0.3")
	sender := mustOpen(t, Config{Interface: "veth0", VRID: 51, Source: second})
	if got := sendUntilHeard(t, sender, receiver, group); got.Source != second {
		t.Errorf("received %+v", got)
	}
}

// A host on another network cannot take part, although routing would deliver its packet.
func TestPacketsByAnotherInterfaceAreDropped(t *testing.T) {
	near, far := cable.Pair(t)
	cable.Run(t, "ip", "link", "add", "side0", "type", "veth", "peer", "name", "side0", "netns", far.Path())
	cable.Run(t, "ip", "address", "add", "10.5.0.1/24", "dev", "side0")
	cable.Run(t, "ip", "link", "set", "side0", "up")
	far.Enter(t)
	cable.Run(t, "ip", "address", "add", "10.5.0.2/24", "dev", "side0")
	cable.Run(t, "ip", "link", "set", "side0", "up")
	bound := mustOpen(t, Config{Interface: "veth0", VRID: 51, Peers: []netip.Addr{nearIP}})
	free := mustOpen(t, Config{Source: farIP, VRID: 51, Peers: []netip.Addr{nearIP}})
	multicast := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	elsewhere := mustOpen(t, Config{Interface: "side0", VRID: 51})
	near.Enter(t)
	cable.Run(t, "ip", "route", "add", "10.9.0.2/32", "via", "10.5.0.2", "dev", "side0")
	side := mustOpen(t, Config{Interface: "side0", VRID: 51, Peers: []netip.Addr{farIP}})
	if got := sendUntilHeard(t, side, free, farIP); got.Source != netip.MustParseAddr("10.5.0.1") {
		t.Errorf("received %+v", got)
	}
	wantNothing(t, bound)
	sideGroup := mustOpen(t, Config{Interface: "side0", VRID: 51})
	sendUntilHeard(t, sideGroup, elsewhere, group)
	wantNothing(t, multicast)
}

func TestCloseEndsReceive(t *testing.T) {
	cable.Pair(t)
	c := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	ended := make(chan error)
	go func() {
		_, err := c.Receive()
		ended <- err
	}()
	must(t, c.Close())
	select {
	case err := <-ended:
		if !errors.Is(err, net.ErrClosed) {
			t.Errorf("Receive: %v", err)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("Receive still waits")
	}
	if err := c.Send(advert, group); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Send: %v", err)
	}
}

// When a cable is unplugged and plugged in again, neither side needs a new Conn.
func TestConnOutlivesLinkFlap(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	receiver := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	near.Enter(t)
	sender := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	unicast := mustOpen(t, Config{Interface: "veth0", VRID: 51, Peers: []netip.Addr{farIP}})
	sendUntilHeard(t, sender, receiver, group)
	cable.Run(t, "ip", "link", "set", "veth0", "down")
	if err := sender.Send(advert, group); !errors.Is(err, ErrInterface) {
		t.Errorf("multicast on an interface that is down: %v", err)
	}
	if err := unicast.Send(advert, farIP); !errors.Is(err, ErrInterface) {
		t.Errorf("unicast on an interface that is down: %v", err)
	}
	cable.Run(t, "ip", "link", "set", "veth0", "up")
	sendUntilHeard(t, sender, receiver, group)
	far.Enter(t)
	cable.Run(t, "ip", "link", "set", "veth0", "down")
	cable.Run(t, "ip", "link", "set", "veth0", "up")
	sendUntilHeard(t, sender, receiver, group)
}

// An instance that does not track its interface may start while the interface is down.
func TestOpenWhileDown(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	sender := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	near.Enter(t)
	cable.Run(t, "ip", "link", "set", "veth0", "down")
	receiver := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	cable.Run(t, "ip", "link", "set", "veth0", "up")
	sendUntilHeard(t, sender, receiver, group)
}

// These are changes that happen to hosts while a node runs. Stands says whether the Conn still works, and
// another one works as soon as it can be opened.
func TestStands(t *testing.T) {
	virtual := func(a netip.Addr) bool { return a == netip.MustParseAddr("10.9.0.100") }
	const gone = "ip link delete veth0"
	anew := func(t *testing.T, far cable.Namespace) {
		cable.Run(t, "ip", "link", "add", "veth0", "type", "veth", "peer", "name", "veth0", "netns", far.Path())
		cable.Run(t, "ip", "address", "add", "10.9.0.1/24", "dev", "veth0")
		cable.Run(t, "ip", "link", "set", "veth0", "up")
	}
	for _, test := range []struct {
		name   string
		config Config
		steps  []string
		anew   bool
		why    string // empty: it works
		source string // of the next one; empty: it cannot be opened yet
	}{
		{name: "a VIP comes and the link flaps", steps: []string{"ip address add 10.9.0.100/24 dev veth0", "ip link set veth0 down", "ip link set veth0 up"}, source: "10.9.0.1"},
		{name: "deleted", steps: []string{gone}, why: "does not exist"},
		{name: "made anew", steps: []string{gone}, anew: true, why: "was deleted and created again", source: "10.9.0.1"},
		{name: "renamed", steps: []string{"ip link set veth0 name wan0"}, why: "does not exist"},
		{name: "another address", steps: []string{"ip address delete 10.9.0.1/24 dev veth0", "ip address add 10.9.0.21/24 dev veth0"}, why: "lost the address 10.9.0.1", source: "10.9.0.21"},
		{name: "one more address", steps: []string{"ip address add 10.8.0.1/24 dev veth0"}, source: "10.9.0.1"},
		{name: "none but a VIP is left", steps: []string{"ip address add 10.9.0.100/24 dev veth0", "ip address delete 10.9.0.1/24 dev veth0"}, why: "no IPv4 address of its own"},
		{name: "unicast_src_ip is gone", config: Config{Source: nearIP, Peers: []netip.Addr{farIP}}, steps: []string{"ip address delete 10.9.0.1/24 dev veth0"}, why: "10.9.0.1 is not on this host"},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, far := cable.Pair(t)
			cable.Run(t, "sysctl", "-qw", "net.ipv4.conf.veth0.promote_secondaries=1")
			config := test.config
			config.Interface, config.VRID, config.Virtual = "veth0", 51, virtual
			c := mustOpen(t, config)
			must(t, c.Stands())
			for _, step := range test.steps {
				words := strings.Fields(step)
				cable.Run(t, words[0], words[1:]...)
			}
			if test.anew {
				anew(t, far)
			}
			err := c.Stands()
			if (err == nil) != (test.why == "") || err != nil && (!strings.Contains(err.Error(), test.why) || !errors.Is(err, ErrInterface)) {
				t.Errorf("it stands: %v; want %q", err, test.why)
			}
			ready, err := config.Ready()
			if (err == nil) != (test.source != "") || err == nil && ready.String() != test.source {
				t.Errorf("ready to speak from %v, %v; want %q", ready, err, test.source)
			}
			next, opened := Open(config)
			if (opened == nil) != (err == nil) || opened == nil && next.Source() != ready {
				t.Errorf("Ready said %v, %v, and Open %v", ready, err, opened)
			}
			if opened == nil {
				_ = next.Close()
			}
		})
	}
}

func TestSendFailsWhenTheGroundIsGone(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "ip", "address", "add", "10.9.0.3/24", "dev", "veth0")
	source := netip.MustParseAddr("10.9.0.3")
	sender := mustOpen(t, Config{Interface: "veth0", Source: source, VRID: 51})
	unicast := mustOpen(t, Config{Interface: "veth0", Source: source, VRID: 51, Peers: []netip.Addr{farIP}})
	for _, step := range []string{
		"ip address delete 10.9.0.3/24 dev veth0", // other addresses are left, but the source is gone
		"ip address delete 10.9.0.1/24 dev veth0",
		"ip link delete veth0",
	} {
		words := strings.Fields(step)
		cable.Run(t, words[0], words[1:]...)
		if err := sender.Send(advert, group); !errors.Is(err, ErrInterface) {
			t.Errorf("%s: multicast: %v", step, err)
		}
		if err := unicast.Send(advert, farIP); !errors.Is(err, ErrInterface) {
			t.Errorf("%s: unicast: %v", step, err)
		}
	}
}

// A host that has lost its last address can still send its goodbye.
func TestOrphan(t *testing.T) {
	near, far := newPairConns(t)
	cable.Run(t, "ip", "address", "delete", "10.9.0.1/24", "dev", "veth0")
	if err := near.Send(advert, group); !errors.Is(err, ErrInterface) {
		t.Errorf("before: %v", err)
	}
	must(t, near.Orphan())
	if d := sendUntilHeard(t, near, far, group); d.Source != nearIP {
		t.Errorf("it comes from %v", d.Source)
	}
}

// newPairConns returns two Conns on the ends of a cable, which receive each other's adverts. The goroutine is
// in the namespace of the first one.
func newPairConns(t *testing.T) (near, far *Conn) {
	t.Helper()
	nearNS, farNS := cable.Pair(t)
	farNS.Enter(t)
	far = mustOpen(t, Config{Interface: "veth0", VRID: 51})
	nearNS.Enter(t)
	near = mustOpen(t, Config{Interface: "veth0", VRID: 51})
	sendUntilHeard(t, near, far, group)
	return near, far
}

// A peer that is off does not answer ARP, and packets to it pile up in the kernel. The instance must not wait for it.
func TestSendNeverWaits(t *testing.T) {
	cable.Pair(t)
	sender := mustOpen(t, Config{Interface: "veth0", VRID: 51, Peers: []netip.Addr{absent}})
	started := time.Now()
	for range 5000 {
		_ = sender.Send(advert, absent) // full queues are the purpose of the test
	}
	if took := time.Since(started); took > 2*time.Second {
		t.Errorf("5000 packets took %s", took)
	}
}

func TestFirewallIsNamed(t *testing.T) {
	cable.Pair(t)
	sender := mustOpen(t, Config{Interface: "veth0", VRID: 51})
	cable.Run(t, "nft", "add table ip t; add chain ip t out { type filter hook output priority 0; }; add rule ip t out ip protocol 112 drop")
	if err := sender.Send(advert, group); !errors.Is(err, unix.EPERM) || !strings.Contains(err.Error(), "firewall") ||
		strings.Contains(err.Error(), "CAP_NET_RAW") {
		t.Errorf("Send: %v", err)
	}
}

func TestOpenErrors(t *testing.T) {
	cable.Pair(t)
	cable.Run(t, "ip", "link", "add", "bare0", "type", "veth", "peer", "name", "bare1")
	tests := []struct {
		name      string
		config    Config
		want      string
		retryable bool
	}{
		{"no such interface", Config{Interface: "eth9"}, "eth9 does not exist", true},
		{"no address", Config{Interface: "bare0"}, "ip address add", true},
		{"source is elsewhere", Config{Interface: "veth0", Source: absent}, "10.9.0.99 is not on this host", true},
		{"unicast source is elsewhere", Config{Source: absent, Peers: []netip.Addr{farIP}}, "unicast_src_ip", true},
		{"nonsense", Config{Interface: "veth0", TTL: 999}, "ttl 999", false},
	}
	for _, test := range tests {
		test.config.VRID = 51
		_, err := Open(test.config)
		if err == nil || !strings.Contains(err.Error(), test.want) || errors.Is(err, ErrInterface) != test.retryable {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

func TestOpenNamesTheCapability(t *testing.T) {
	cable.Pair(t)
	runtime.LockOSThread() // as newPair has done: the thread ends with the test
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var none [2]unix.CapUserData
	must(t, unix.Capset(&header, &none[0]))
	if _, err := Open(Config{Interface: "veth0", VRID: 51}); !errors.Is(err, unix.EPERM) || errors.Is(err, ErrInterface) ||
		!strings.Contains(err.Error(), "CAP_NET_RAW") {
		t.Errorf("Open: %v", err)
	}
}

// Receive gets adverts of a real keepalived 2.2.7.
func TestKeepalivedAdverts(t *testing.T) {
	tests := []struct {
		name     string
		lines    string // of its vrrp_instance
		peers    []netip.Addr
		wantTo   netip.Addr
		wantByte byte // version and type
		wantSize int
	}{
		{"v2 multicast", "version 2\nauthentication {\n auth_type PASS\n auth_pass abcd\n}", nil, group, 0x21, 20},
		{"v3 multicast", "version 3", nil, group, 0x31, 12},
		{"v2 unicast", "version 2\nunicast_src_ip 10.9.0.2\nunicast_peer {\n 10.9.0.1\n}", []netip.Addr{farIP}, nearIP, 0x21, 20},
		{"v3 unicast", "version 3\nunicast_src_ip 10.9.0.2\nunicast_peer {\n 10.9.0.1\n}", []netip.Addr{farIP}, nearIP, 0x31, 12},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			near, far := cable.Pair(t)
			near.Enter(t)
			c := mustOpen(t, Config{Interface: "veth0", VRID: 51, Peers: test.peers})
			far.Enter(t)
			startKeepalived(t, "vrrp_instance VI_1 {\n interface veth0\n virtual_router_id 51\n priority 255\n advert_int 1\n"+
				test.lines+"\nvirtual_ipaddress {\n 10.9.0.100/24\n}\n}\n")
			d := receive(t, c)
			if d.Source != farIP || d.Destination != test.wantTo || d.TTL != 255 ||
				len(d.Payload) != test.wantSize || d.Payload[0] != test.wantByte || d.Payload[1] != 51 {
				t.Errorf("received %+v", d)
			}
		})
	}
}

// startKeepalived runs keepalived in the goroutine's namespace until the test ends.
func startKeepalived(t *testing.T, config string) {
	t.Helper()
	if _, err := exec.LookPath("keepalived"); err != nil {
		cable.Missing(t, "%v", err)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "keepalived.conf")
	must(t, os.WriteFile(file, []byte(config), 0o600))
	var output bytes.Buffer
	command := exec.Command("keepalived", "--dont-fork", "--log-console", "--vrrp", "--use-file", file,
		"--pid", filepath.Join(dir, "pid"), "--vrrp_pid", filepath.Join(dir, "vrrp.pid"))
	command.Stdout, command.Stderr = &output, &output
	must(t, command.Start())
	t.Cleanup(func() {
		_ = command.Process.Signal(unix.SIGTERM) // fails only when it has ended
		if err := command.Wait(); err != nil || t.Failed() {
			t.Logf("keepalived: %v\n%s", err, &output)
		}
	})
}
