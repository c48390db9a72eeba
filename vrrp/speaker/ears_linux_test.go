package speaker

import (
	"log/slog"
	"net/netip"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/rawip"
)

// TestEarsAreShared: all instances on an interface listen by one socket. Each hears its own adverts only, and goes on hearing them
// when another one ends.
func TestEarsAreShared(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	e := NewEars()
	var mu sync.Mutex // guards heard
	heard := map[uint8]int{}
	count := func(vrid uint8) int {
		mu.Lock()
		defer mu.Unlock()
		return heard[vrid]
	}
	at := map[uint8]*listening{}
	for vrid := uint8(1); vrid <= 2*crowd; vrid++ {
		s, err := rawip.OpenSender(rawip.Config{Interface: "veth0", VRID: vrid})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		if at[vrid], err = e.listen(s.Place(), vrid, func(d rawip.Datagram) {
			mu.Lock()
			defer mu.Unlock()
			if heard[vrid]++; d.VRID() != vrid {
				t.Errorf("%d hears an advert for %d", vrid, d.VRID())
			}
		}); err != nil {
			t.Fatal(err)
		}
	}
	if len(e.open) != 1 {
		t.Errorf("%d sockets are open, want 1", len(e.open))
	}
	near.Enter(t)
	sender, err := rawip.OpenSender(rawip.Config{Interface: "veth0", VRID: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sender.Close() })
	say := func(vrid uint8) {
		_ = sender.Send([]byte{0x31, vrid, 100, 1, 0, 100, 0, 0}, netip.AddrFrom4([4]byte{224, 0, 0, 18})) // the link may not be up yet
	}
	await.That(t, "two of them hear their adverts", func() bool { say(1); say(7); return count(1) > 0 && count(7) > 0 })
	at[1].end()
	e.Read() // waits for adverts that were being passed on already
	before, after := count(1), count(7)
	await.That(t, "the other one still hears", func() bool {
		say(1)
		say(7)
		return await.Seen(t, count(7)) > after+1
	})
	if count(1) != before {
		t.Error("one that has ended hears adverts")
	}
	for vrid, l := range at {
		if vrid != 1 {
			l.end()
		}
	}
	if len(e.open) != 0 {
		t.Errorf("%d sockets are left open", len(e.open))
	}
}

// TestVoicesAreShared: many instances send by a few sockets, and go on sending when others end.
func TestVoicesAreShared(t *testing.T) {
	near, far := cable.Pair(t)
	hears := begin(t, far) // VRID 51
	near.Enter(t)
	e := NewEars()
	var all []*Speaker
	for vrid := uint8(50); vrid < 50+2*choir; vrid++ {
		all = append(all, Open(Config{
			Socket: rawip.Config{Interface: "veth0", VRID: vrid}, Ears: e, Log: slog.New(slog.DiscardHandler), Conflict: func() string { return "" },
		}))
	}
	other := Open(Config{Socket: rawip.Config{Interface: "veth0", VRID: 1, TTL: 9}, Ears: e, Conflict: func() string { return "" }})
	if len(e.voices) != 3 {
		t.Errorf("%d instances send by %d sockets, want 2, and 1 for other settings", len(all)+1, len(e.voices))
	}
	for i, s := range all {
		if i != 1 {
			s.Close()
		}
	}
	p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: []netip.Addr{vip}}
	await.That(t, "the last one is heard", func() bool {
		_ = all[1].Send(p) // the link may not be up yet
		return hears.from("10.9.0.1") > 0
	})
	all[1].Close()
	other.Close()
	if len(e.voices) != 0 {
		t.Errorf("%d sockets are left open", len(e.voices))
	}
}

// TestJoinsADeadVoice: an instance begins just after its interface was made anew, and shares the dead socket of another one. It gets
// a working one, although no further change is reported.
func TestJoinsADeadVoice(t *testing.T) {
	near, _ := cable.Pair(t)
	near.Enter(t)
	makeLink := func() {
		cable.Run(t, "ip", "link", "add", "m0", "link", "veth0", "type", "macvlan")
		cable.Run(t, "ip", "address", "add", "10.9.1.1/24", "dev", "m0")
		cable.Run(t, "ip", "link", "set", "m0", "up")
	}
	e := NewEars()
	open := func(vrid uint8) *Speaker {
		socket := rawip.Config{Interface: "m0", VRID: vrid}
		s := Open(Config{
			Socket: socket, Ears: e, Known: e.Ready(socket), Log: slog.New(slog.DiscardHandler),
			Conflict: func() string { return "" }, Tell: func(State) {}, Mended: func(string) {}, Heard: func(vrrp.Packet, netip.Addr) {},
		})
		t.Cleanup(s.Close)
		return s
	}
	makeLink()
	open(50)
	cable.Run(t, "ip", "link", "delete", "m0")
	makeLink()
	second := open(51)
	ended := make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		near.Enter(t)
		e.Run(t.Context())
	}()
	p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: []netip.Addr{vip}}
	await.That(t, "the second instance can send", func() bool { return await.Seen(t, second.Send(p)) == nil })
}

// line returns a speaker, the ears at the other end of its cable, and a channel with what is heard there. While nobody reads the
// channel, the ears are stuck.
func line(t *testing.T, group string) (*Speaker, *Ears, <-chan vrrp.Packet) {
	t.Helper()
	near, far := cable.Pair6(t)
	heard, socket := make(chan vrrp.Packet), rawip.Config{Interface: "veth0", VRID: 51, Group: netip.MustParseAddr(group)}
	ended := t.Context().Done()
	open := func(ns cable.Namespace) *Speaker {
		ns.Enter(t)
		ears := NewEars()
		await.That(t, "an address to send from", func() bool { return await.Seen(t, ears.Ready(socket).Why) == "" })
		s := Open(Config{
			Socket: socket, Ears: ears, Log: slog.New(slog.DiscardHandler), Known: ears.Ready(socket), Conflict: func() string { return "" },
			Heard: func(p vrrp.Packet, _ netip.Addr) {
				if ears.Idle() {
					t.Error("the ears are idle while they pass an advert on")
				}
				select {
				case heard <- p:
				case <-ended:
				}
			},
		})
		t.Cleanup(s.Close)
		return s
	}
	ears, s := open(far).Ears, open(near)
	hello := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 255, AdvertInterval: time.Second}
	await.That(t, "the link is up", func() bool {
		_ = s.Send(hello) // it may not be up yet
		select {
		case <-heard:
			return true
		default:
			return false
		}
	})
	hello.Priority = 254
	if err := s.Send(hello); err != nil {
		t.Fatal(err)
	}
	for p := range heard {
		if p.Priority == hello.Priority {
			break
		}
	}
	return s, ears, heard
}

// TestBurstIsHeardAsSent: adverts that wait in the kernel are heard in order, each as it was sent, although they are read together
// and equal ones are parsed once. Until the last one is passed on, the ears are not idle.
func TestBurstIsHeardAsSent(t *testing.T) {
	for group, addr := range map[string]string{"224.0.0.18": "10.9.0.100", "ff02::12": "fe80::100"} {
		s, ears, heard := line(t, group)
		var sent []vrrp.Packet
		for i := range 50 {
			p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: uint8(1 + i/4), AdvertInterval: time.Second, Addresses: []netip.Addr{netip.MustParseAddr(addr)}}
			if i%4 == 3 {
				p.Addresses[0] = p.Addresses[0].Next()
			}
			if err := s.Send(p); err != nil {
				t.Fatal(err)
			}
			sent = append(sent, p)
		}
		for i, want := range sent {
			if got := <-heard; !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: advert %d is %+v, want %+v", group, i, got, want)
			}
		}
		await.That(t, "the ears are idle", ears.Idle)
	}
}

// TestAdvertsAllocateLittle: a thousand adverts a second must not keep the garbage collector busy.
func TestAdvertsAllocateLittle(t *testing.T) {
	for group, addr := range map[string]string{"224.0.0.18": "10.9.0.100", "ff02::12": "fe80::100"} {
		s, _, heard := line(t, group)
		p := vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: []netip.Addr{netip.MustParseAddr(addr)}}
		n := testing.AllocsPerRun(200, func() {
			if err := s.Send(p); err != nil {
				t.Fatal(err)
			}
			<-heard
		})
		if n > 3 { // package unix allocates the sender's address
			t.Errorf("%s: %v allocations to send and hear an advert", group, n)
		}
	}
}

// TestEarsAreNotIdleWithUnreadAdverts: after a freeze a backup must not look at its clock before it has read what the kernel has.
func TestEarsAreNotIdleWithUnreadAdverts(t *testing.T) {
	s, ears, heard := line(t, "224.0.0.18")
	await.That(t, "the ears are idle", ears.Idle)
	at := ears.open[ears.voices[0].Place()]
	at.reading.Lock() // as if the reader were frozen
	if err := s.Send(vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second}); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the advert has arrived", func() bool { return !ears.queue.Empty() })
	if ears.Idle() {
		t.Error("the ears are idle")
	}
	at.reading.Unlock()
	<-heard
}
