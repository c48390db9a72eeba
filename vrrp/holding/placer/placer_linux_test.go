package placer

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// host is a Placer on a real kernel. It receives the kernel's events as in the daemon.
type host struct {
	t      *testing.T
	kernel *vip.Kernel
	placer *Placer
	events chan vip.Event
	want   []holding.Address // of the only claim
	record []holding.Address // what a successor would remove
	mended []string
	freed  []holding.Address
	gone   []vip.Event // addresses that were removed, by anybody
	beats  int
}

// newHost creates a host with 10.9.0.1/24 on veth0, and for IPv6 tests also fd09::1/64 and fe80::1/64. want has
// the addresses of the configuration.
func newHost(t *testing.T, owner bool, want ...string) *host {
	t.Helper()
	if slices.ContainsFunc(want, func(text string) bool { return strings.Contains(text, "::") }) {
		cable.Pair6(t)
	} else {
		cable.Pair(t)
	}
	k, err := vip.Open()
	must(t, err)
	h := &host{t: t, kernel: k, events: make(chan vip.Event, 1000)}
	var log await.Log
	h.placer = New(Config{
		Kernel: k, Log: log.Logger(), Beat: func() { h.beats++ }, Greet: func(holding.Address) {},
		Record: func(_ string, addrs []holding.Address) error { h.record = slices.Clone(addrs); return nil },
		Freed:  func(addrs []holding.Address) error { h.freed = append(h.freed, addrs...); return nil },
		Mended: func(_, found string) { h.mended = append(h.mended, found) },
	})
	h.configure(owner, want...)
	ctx, cancel := context.WithCancel(context.Background())
	here, ended := cable.Current(t), make(chan error)
	go func() {
		here.Enter(t)
		ended <- k.Watch(ctx, func(ev vip.Event) { h.events <- ev })
	}()
	t.Cleanup(func() {
		cancel()
		must(t, <-ended)
		must(t, k.Close())
	})
	await.That(t, "the watch has begun", func() bool { return len(h.events) > 0 }) // it does not report an earlier removal
	return h
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// configure does what the daemon does at a start and at a reload.
func (h *host) configure(owner bool, want ...string) {
	h.t.Helper()
	h.want = nil
	for _, text := range want {
		words := strings.Fields(text)
		a := holding.Address{Prefix: netip.MustParsePrefix(words[0]), Interface: "veth0"}
		if len(words) > 1 {
			a.Label = words[1]
		}
		h.want = append(h.want, a)
	}
	must(h.t, h.placer.Configure([]Claim{{Name: "VI_1", Instances: []Instance{{Name: "VI_1", Addresses: h.want, Owner: owner}}}}, h.record, true))
}

func fiveSeconds() time.Duration { return 5 * time.Second }

func (h *host) hold() {
	h.t.Helper()
	must(h.t, h.placer.Hold("VI_1", h.want, fiveSeconds))
}

func (h *host) drop() {
	h.t.Helper()
	_, err := h.placer.Drop("VI_1", h.want)
	must(h.t, err)
}

func (h *host) run(command string) {
	h.t.Helper()
	words := strings.Fields(command)
	cable.Run(h.t, words[0], words[1:]...)
}

// until handles events until veth0 has exactly these addresses in this order. A label follows the address if it
// differs from the interface's name. A star marks an address without a lifetime.
func (h *host) until(want ...string) {
	h.t.Helper()
	var got []string
	await.That(h.t, "veth0 has "+strings.Join(want, ", "), func() bool {
		h.takeIn()
		there, err := h.kernel.Entries("veth0")
		must(h.t, err)
		got = nil
		for _, e := range there {
			text := e.Prefix.String()
			if e.Label != "veth0" && e.Label != "" {
				text += " " + e.Label
			}
			if e.Lifetime == 0 {
				text += "*"
			}
			got = append(got, text)
		}
		return slices.Equal(await.Seen(h.t, got), want)
	})
}

// takeIn handles the waiting events like the daemon.
func (h *host) takeIn() {
	h.t.Helper()
	for {
		select {
		case ev := <-h.events:
			if a, ok := ev.(vip.AddressEvent); ok {
				if !a.Added {
					h.gone = append(h.gone, ev)
				}
				if h.placer.Expected(a) {
					continue
				}
			}
			look, err := h.placer.Changed(ev)
			must(h.t, err)
			if len(look) == 0 {
				continue
			}
			if err := h.placer.Hold("VI_1", h.want, fiveSeconds); !errors.Is(err, vip.ErrInterface) {
				must(h.t, err)
			}
		default:
			return
		}
	}
}

// mark waits until the watch has reported everything that happened before.
func (h *host) mark() {
	h.t.Helper()
	h.run("ip address add 127.0.0.9/32 dev lo")
	await.That(h.t, "the mark", func() bool {
		h.takeIn()
		there, err := h.kernel.Entries("lo")
		must(h.t, err)
		return slices.ContainsFunc(await.Seen(h.t, there), func(e holding.Entry) bool { return e.Prefix.String() == "127.0.0.9/32" })
	})
	h.run("ip address delete 127.0.0.9/32 dev lo")
	await.That(h.t, "the mark's end", func() bool {
		h.takeIn()
		return slices.ContainsFunc(await.Seen(h.t, h.gone), func(ev vip.Event) bool { return ev.(vip.AddressEvent).Interface == "lo" })
	})
	h.gone = slices.DeleteFunc(h.gone, func(ev vip.Event) bool { return ev.(vip.AddressEvent).Interface == "lo" })
}

// TestManyAddressesBeat: on a host with little CPU time many addresses take seconds, and nobody may believe then that
// the process hangs.
func TestManyAddressesBeat(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24", "10.9.0.101/24", "10.9.0.102/24")
	h.hold()
	held := h.beats
	h.drop()
	if dropped := h.beats - held; min(held, dropped) < len(h.want) {
		t.Errorf("%d beats for putting on %d addresses, %d for taking them off", held, len(h.want), dropped)
	}
}

// TestWhatOthersChange: on a holder's host, every change by others is reversed before the next extension, and
// reported once.
func TestWhatOthersChange(t *testing.T) {
	for _, c := range []struct{ name, act, found string }{
		{"taken off", "ip address delete 10.9.0.100/24 dev veth0", "the address had been removed"},
		{"made to last for ever", "ip address change 10.9.0.100/24 dev veth0 valid_lft forever preferred_lft forever", "lost its lifetime"},
		{"added with another length", "ip address add 10.9.0.100/32 dev veth0", "the address had been changed to 10.9.0.100/32"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHost(t, false, "10.9.0.100/24", "10.9.0.101/24 veth0:b")
			h.hold()
			h.until("10.9.0.1/24*", "10.9.0.100/24", "10.9.0.101/24 veth0:b")
			h.run(c.act)
			h.mark()
			there, err := h.kernel.Entries("veth0")
			must(t, err)
			if len(there) != 3 || slices.ContainsFunc(there[1:], func(e holding.Entry) bool { return e.Lifetime == 0 }) {
				t.Errorf("veth0 has %+v", there)
			}
			if len(h.mended) != 1 || !strings.Contains(h.mended[0], c.found) {
				t.Errorf("told %q, want %q once", h.mended, c.found)
			}
		})
	}
}

// Somebody replaces the address by one with another label.
func TestLabelByOthers(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24 veth0:vip")
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.100/24 veth0:vip")
	h.run("ip address delete 10.9.0.100/24 dev veth0")
	h.run("ip address add 10.9.0.100/24 dev veth0 label veth0:mine")
	h.until("10.9.0.1/24*", "10.9.0.100/24 veth0:vip")
	if len(h.mended) == 0 {
		t.Error("nothing was told")
	}
}

// TestReloadIsADifference: a reload changes labels, adds addresses and removes some. The other addresses are never
// removed, not even for a moment.
func TestReloadIsADifference(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24", "10.9.0.101/24", "10.9.0.102/24")
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.100/24", "10.9.0.101/24", "10.9.0.102/24")
	h.configure(false, "10.9.0.100/24", "10.9.0.102/24 veth0:c", "10.9.0.103/32")
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.103/32", "10.9.0.100/24", "10.9.0.102/24 veth0:c") // Linux lists secondary addresses last
	h.mark()
	for _, ev := range h.gone {
		if p := ev.(vip.AddressEvent).Prefix.String(); p == "10.9.0.100/24" || p == "10.9.0.1/24" {
			t.Errorf("%s went for a moment", p)
		}
	}
	if !slices.Equal(h.record, h.want) {
		t.Errorf("a successor would take off %v, want %v", h.record, h.want)
	}
	if len(h.freed) != 1 || h.freed[0].Prefix.String() != "10.9.0.101/24" {
		t.Errorf("freed %v", h.freed)
	}
	if len(h.mended) != 0 {
		t.Errorf("the reload counts as somebody else's doing: %q", h.mended)
	}
	h.drop()
	h.until("10.9.0.1/24*")
}

// TestBehindTheHost: after a restart of the network, the host uses its own address as source again.
func TestBehindTheHost(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24", "10.9.0.101/24")
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.100/24", "10.9.0.101/24")
	h.run("ip address flush dev veth0")
	h.until("10.9.0.100/24", "10.9.0.101/24")
	h.run("ip address add 10.9.0.1/24 dev veth0")
	h.until("10.9.0.1/24*", "10.9.0.100/24", "10.9.0.101/24")
	if out := cable.Run(t, "ip", "route", "get", "10.9.0.2"); !strings.Contains(out, "src 10.9.0.1 ") {
		t.Errorf("the host speaks from a VIP: %s", out)
	}
}

// TestOwnAddress: the host's own address is never changed, whatever the priority is.
func TestOwnAddress(t *testing.T) {
	for _, owner := range []bool{true, false} {
		h := newHost(t, owner, "10.9.0.1/32", "10.9.0.100/32")
		for range 2 {
			h.hold()
			h.until("10.9.0.1/24*", "10.9.0.100/32")
			h.drop()
			h.until("10.9.0.1/24*")
		}
		if why := h.placer.Conflict("VI_1"); why != "" {
			t.Errorf("the owner has its address: %s", why)
		}
		if h.placer.Virtual("veth0")(netip.MustParseAddr("10.9.0.1")) || !h.placer.Virtual("veth0")(netip.MustParseAddr("10.9.0.100")) {
			t.Error("which address is virtual is not known")
		}
		h.run("ip address delete 10.9.0.1/24 dev veth0")
		h.mark()
		if why := h.placer.Conflict("VI_1"); !strings.Contains(why, "lost") {
			t.Errorf("the owner has lost its address: %q", why)
		}
	}
}

// TestOwnAddressOutlastsItsInstance removes an address owner's instance by a reload. Its claim is extended and released with the old
// settings afterwards, and must leave the host's address alone. The address is no VIP any more, so it has to leave the gate, and stay out.
func TestOwnAddressOutlastsItsInstance(t *testing.T) {
	h := newHost(t, true, "10.9.0.1/24", "10.9.0.100/24")
	h.hold()
	must(t, h.placer.Configure(nil, nil, true))
	h.hold()
	if gated := h.placer.Answers("VI_1", h.want); !slices.Contains(h.freed, h.want[0]) || slices.Contains(gated, h.want[0]) {
		t.Errorf("%v have left the gate, and the next renewal puts %v into it", h.freed, gated)
	}
	h.drop()
	h.until("10.9.0.1/24*")

	// Without priority 255, only the Placer's memory says that the address is the host's.
	h.configure(false, "10.9.0.1/24", "10.9.0.100/24")
	h.hold()
	h.drop()
	h.until("10.9.0.1/24*")
}

// TestOwnAddressWithAnotherLength: somebody adds the host's own address a second time. The host keeps the first one.
func TestOwnAddressWithAnotherLength(t *testing.T) {
	h := newHost(t, false, "10.9.0.1/32")
	h.run("ip address add 10.9.0.1/32 dev veth0")
	h.until("10.9.0.1/24*")

	h = newHost(t, true, "10.9.0.1/32")
	h.mark()
	h.run("ip address add 10.9.0.1/32 dev veth0")
	h.run("ip address delete 10.9.0.1/32 dev veth0")
	h.mark()
	if why := h.placer.Conflict("VI_1"); why != "" {
		t.Errorf("the owner has its address: %s", why)
	}
}

// The owner's host gets its address only after the node has started.
func TestOwnAddressComesLate(t *testing.T) {
	h := newHost(t, true, "10.9.0.11/24")
	h.run("ip address add 10.9.0.11/24 dev veth0")
	h.mark()
	h.until("10.9.0.1/24*", "10.9.0.11/24*")
	h.hold()
	h.drop()
	h.until("10.9.0.1/24*", "10.9.0.11/24*")
}

// The owner's host gets its address while the claim is held: with another prefix length, or in the place of the one that was added.
func TestOwnAddressComesToAHolder(t *testing.T) {
	for _, configured := range []string{"10.9.0.11/32", "10.9.0.11/24"} {
		h := newHost(t, true, configured)
		h.hold()
		h.mark()
		h.run("ip address replace 10.9.0.11/24 dev veth0 valid_lft forever preferred_lft forever")
		h.mark()
		h.hold()
		h.until("10.9.0.1/24*", "10.9.0.11/24*")
		h.configure(true, configured)
		h.drop()
		h.until("10.9.0.1/24*", "10.9.0.11/24*")
		if len(h.freed) > 0 {
			t.Errorf("%s: the host has %v, and the gate would not silence it", configured, h.freed)
		}
	}
}

// Somebody adds the address that an owner holds a second time, without a subnet. It does not become the host's own.
func TestOwnersAddressByHand(t *testing.T) {
	h := newHost(t, true, "10.9.0.11/24")
	h.hold()
	h.run("ip address add 10.9.0.11 dev veth0")
	h.mark()
	h.until("10.9.0.1/24*", "10.9.0.11/24")
}

// TestRoutesOutlastAChange: a reload changes the label or the prefix length of an address. Routes that others have added for it stay.
func TestRoutesOutlastAChange(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24")
	h.hold()
	h.run("ip route add 10.7.0.0/16 via 10.9.0.2 src 10.9.0.100")
	for _, next := range []string{"10.9.0.100/24 veth0:a", "10.9.0.100/32", "10.9.0.100/32 veth0:b"} {
		h.configure(false, next)
		h.hold()
		h.mark()
		h.until("10.9.0.1/24*", next)
		if out := cable.Run(t, "ip", "route"); !strings.Contains(out, "10.7.0.0/16") {
			t.Fatalf("after the change to %s the routes are\n%s", next, out)
		}
	}
	if len(h.mended) != 0 {
		t.Errorf("the reload counts as somebody else's doing: %q", h.mended)
	}
}

// TestStrangerOnStandby: an address of a claim that is not held here is removed, whether somebody added it by hand,
// with any prefix length, or the previous run left it.
func TestStrangerOnStandby(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24")
	for _, length := range []string{"/24", "/32"} {
		h.run("ip address add 10.9.0.100" + length + " dev veth0")
		h.until("10.9.0.1/24*")
	}
	if len(h.mended) != 2 {
		t.Errorf("told %q", h.mended)
	}
	h.run("ip address add 10.9.0.100/24 dev veth0") // while nobody watches
	h.drop()
	h.until("10.9.0.1/24*")
}

// TestRenamedInterface: the kernel would continue to answer for a VIP on an interface that was renamed.
func TestRenamedInterface(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24")
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.100/24")
	h.run("ip link set veth0 name wan0")
	await.That(t, "the VIP is off", func() bool {
		h.takeIn()
		there, err := h.kernel.Entries("wan0")
		must(t, err)
		return await.Seen(t, len(there)) == 1 && await.Seen(t, there[0].Lifetime) == 0
	})
}

// TestRenamedAndLetGo: the claim is let go before the news of the new name is read. The removal finds no such interface.
func TestRenamedAndLetGo(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24")
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.100/24")
	h.run("ip link set veth0 name wan0")
	_, err := h.placer.Drop("VI_1", nil)
	must(t, err)
	await.That(t, "the VIP is off before its lifetime ends", func() bool {
		h.takeIn()
		return await.Seen(t, h.placer.strays[netip.MustParsePrefix("10.9.0.100/24")]) == ""
	})
	if there, err := h.kernel.Entries("wan0"); err != nil || len(there) != 1 {
		t.Errorf("wan0 has %v: %v", there, err)
	}
}

// TestMovedToAnotherClaim: a reload moves an address from one held claim to another one. Whichever claim is handled
// first, the address is missing only for the moment that the kernel needs, and then stays.
func TestMovedToAnotherClaim(t *testing.T) {
	for _, order := range [][]string{{"VI_1", "VI_2"}, {"VI_2", "VI_1"}} {
		h := newHost(t, false)
		a := func(text string) holding.Address {
			return holding.Address{Prefix: netip.MustParsePrefix(text), Interface: "veth0"}
		}
		has := map[string][]holding.Address{"VI_1": {a("10.9.0.100/24"), a("10.9.0.101/24")}, "VI_2": {a("10.9.0.102/24")}}
		hold := func() {
			var claims []Claim
			for _, name := range []string{"VI_1", "VI_2"} {
				claims = append(claims, Claim{Name: name, Instances: []Instance{{Name: name, Addresses: has[name]}}})
			}
			must(t, h.placer.Configure(claims, nil, true))
			for _, name := range order {
				must(t, h.placer.Hold(name, has[name], fiveSeconds))
			}
		}
		hold()
		has["VI_1"], has["VI_2"] = has["VI_1"][:1], append(has["VI_2"], a("10.9.0.101/24"))
		hold()
		there, err := h.kernel.Entries("veth0")
		must(t, err)
		if len(there) != 4 {
			t.Errorf("%v: veth0 has %v", order, there)
		}
		if _, err := h.placer.Drop("VI_1", append(has["VI_1"], a("10.9.0.101/24"))); err != nil {
			t.Fatal(err)
		}
		if there, _ = h.kernel.Entries("veth0"); len(there) != 3 {
			t.Errorf("%v: after VI_1 has gone veth0 has %v", order, there)
		}
	}
}

// TestWithheldAddressStaysInTheGate holds a claim without one of its addresses, as if another node had that address in a different claim.
// The address can come back before the gate is armed again, so it must not be taken out of the gate.
func TestWithheldAddressStaysInTheGate(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24", "10.9.0.101/24")
	h.hold()
	must(t, h.placer.Hold("VI_1", h.want[:1], fiveSeconds))
	there, err := h.kernel.Entries("veth0")
	must(t, err)
	if len(there) != 2 || there[1].Prefix != h.want[0].Prefix {
		t.Errorf("veth0 has %v", there)
	}
	if len(h.freed) > 0 {
		t.Errorf("%v was taken out of the gate", h.freed)
	}

	off, err := h.placer.Drop("VI_1", h.want)
	must(t, err)
	if !slices.Equal(off, h.want) {
		t.Errorf("the release takes %v out of the gate, want %v", off, h.want)
	}
}

// TestLastClaimRemovesAnAddressOfThePast renames a held claim. Before the old claim has ended, a second reload restores its name and
// removes an address. Both claims still have that address, and it has to go when the second of them gives it up, whichever that is.
func TestLastClaimRemovesAnAddressOfThePast(t *testing.T) {
	for _, renamedEndsFirst := range []bool{true, false} {
		h := newHost(t, false, "10.9.0.100/24", "10.9.0.101/24")
		both := h.want
		h.hold()
		renamed := Claim{Name: "WEB", Instances: []Instance{{Name: "VI_1", Addresses: both}}}
		must(t, h.placer.Configure([]Claim{renamed}, nil, true))
		must(t, h.placer.Hold("WEB", both, fiveSeconds))
		h.hold()
		h.configure(false, "10.9.0.100/24")

		if !renamedEndsFirst {
			h.hold()
		}
		_, err := h.placer.Drop("WEB", both)
		must(t, err)
		if renamedEndsFirst {
			must(t, h.placer.Hold("VI_1", both, fiveSeconds))
		}
		h.hold()

		there, err := h.kernel.Entries("veth0") // at once, because the address would also expire by itself
		must(t, err)
		if len(there) != 2 || there[1].Prefix != both[0].Prefix {
			t.Errorf("the renamed claim ends first: %t; veth0 has %v", renamedEndsFirst, there)
		}
	}
}

// TestIPv6: IPv6 addresses are added, restored and removed like IPv4 addresses.
func TestIPv6(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24", "fd09::100/64 label")
	own := []string{"10.9.0.1/24*", "fd09::1/64*", "fe80::1/64*"}
	held := []string{"10.9.0.1/24*", "10.9.0.100/24", "fd09::100/64", "fd09::1/64*", "fe80::1/64*"}
	h.run("ip address add fd09::100/64 dev veth0") // by hand, on a standby
	h.until(own...)
	for range 2 {
		h.hold()
		h.until(held...)
	}
	if len(h.mended) != 1 {
		t.Errorf("told %q", h.mended)
	}
	h.run("ip address delete fd09::100/64 dev veth0")
	h.mark()
	h.until(held...)
	h.run("ip address delete fd09::100/64 dev veth0")
	h.run("ip address add fd09::100/128 dev veth0")
	h.mark()
	h.until(held...)
	h.run("ip address change fd09::100/64 dev veth0 valid_lft forever preferred_lft forever")
	h.mark()
	h.until(held...)
	h.run("ip link set veth0 down") // this removes the IPv6 addresses
	h.run("ip link set veth0 up")
	h.until("10.9.0.1/24*", "10.9.0.100/24", "fd09::100/64")
	h.drop()
	h.until("10.9.0.1/24*")
}

// TestIPv6Off: a host without IPv6 holds the claim's IPv4 addresses, but not a claim that has only IPv6 addresses.
func TestIPv6Off(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24", "fd09::100/64")
	h.run("sysctl -qw net.ipv6.conf.veth0.disable_ipv6=1")
	for range 2 {
		h.hold()
		h.until("10.9.0.1/24*", "10.9.0.100/24")
	}
	h.drop()
	h.configure(false, "fd09::100/64")
	if err := h.placer.Hold("VI_1", h.want, fiveSeconds); !errors.Is(err, vip.ErrIPv6Off) {
		t.Errorf("nothing could be put on: %v", err)
	}
}

// TestIPv6Owner: the host's own address stays, and the addresses that the previous run left are removed.
func TestIPv6Owner(t *testing.T) {
	h := newHost(t, true, "fd09::1/64", "fd09::100/64")
	h.hold()
	h.until("10.9.0.1/24*", "fd09::100/64", "fd09::1/64*", "fe80::1/64*")
	h.drop()
	h.until("10.9.0.1/24*", "fd09::1/64*", "fe80::1/64*")
}

// TestNothingIsTheHosts: if nothing could silence the host's own address while another node holds it, it is removed.
func TestNothingIsTheHosts(t *testing.T) {
	h := newHost(t, false)
	h.run("ip address add 10.9.0.7/24 dev veth0")
	h.want = []holding.Address{{Prefix: netip.MustParsePrefix("10.9.0.7/32"), Interface: "veth0"}}
	must(t, h.placer.Configure([]Claim{{Name: "VI_1", Instances: []Instance{{Name: "VI_1", Addresses: h.want}}}}, nil, false))
	h.drop()
	h.until("10.9.0.1/24*")
}

// TestScope: the kernel accepts only the scope of the subnet's first address. A reload that asks for another scope
// does not remove the address, and the kernel is not asked again and again.
func TestScope(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24")
	h.hold()
	h.want[0].Scope = "site"
	must(t, h.placer.Configure([]Claim{{Name: "VI_1", Instances: []Instance{{Name: "VI_1", Addresses: h.want}}}}, h.record, true))
	for range 2 {
		h.hold()
		h.until("10.9.0.1/24*", "10.9.0.100/24")
		h.mark()
	}
	if len(h.mended) != 0 {
		t.Errorf("told %q", h.mended)
	}
}

// TestMissingInterface: an address on an interface that the claim does not track may come later. The others are held.
func TestMissingInterface(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24")
	h.want = append(h.want, holding.Address{Prefix: netip.MustParsePrefix("10.7.0.100/24"), Interface: "later0"})
	must(t, h.placer.Configure([]Claim{{Name: "VI_1", Instances: []Instance{{Name: "VI_1", Addresses: h.want}}}}, nil, true))
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.100/24")
	h.run("ip link add later0 type veth peer name later1")
	h.hold()
	entries, err := h.kernel.Entries("later0")
	if err != nil || len(entries) == 0 || entries[0].Place() != h.want[1].Place() {
		t.Errorf("the new interface has the addresses %v: %v", entries, err)
	}
}

// TestScopes: two scopes in one subnet are no reason to hold none of the claim's addresses, whichever comes first.
func TestScopes(t *testing.T) {
	for _, tt := range []struct {
		one, other string
		want       []string
	}{
		{"link", "", []string{"10.8.0.100/24", "10.9.0.1/24*", "10.8.0.101/24"}}, // the kernel lists scope link first
		{"", "link", []string{"10.9.0.1/24*", "10.8.0.100/24", "10.8.0.101/24"}},
	} {
		h := newHost(t, false, "10.8.0.100/24", "10.8.0.101/24")
		h.want[0].Scope, h.want[1].Scope = tt.one, tt.other
		for range 2 {
			h.hold()
			h.until(tt.want...)
			h.mark()
		}
	}
}

// TestAddressOfThePast: an address that a reload has removed may afterwards be the host's own.
func TestAddressOfThePast(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24", "10.9.0.101/24")
	h.hold()
	h.configure(false, "10.9.0.100/24")
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.100/24")
	h.run("ip address add 10.9.0.101/24 dev veth0")
	h.mark()
	h.until("10.9.0.1/24*", "10.9.0.100/24", "10.9.0.101/24*")
}

// counting is a kernel that counts how often an interface is listed.
type counting struct {
	Kernel
	lists int
}

func (c *counting) Entries(iface string) ([]holding.Entry, error) {
	c.lists++
	return c.Kernel.Entries(iface)
}

// TestTogether: a new address of the host concerns all claims on its link. They list the link once while nothing is to be mended,
// and again after each change.
func TestTogether(t *testing.T) {
	h := newHost(t, false)
	var claims []Claim
	for _, text := range []string{"10.9.0.100/24", "10.9.0.101/24", "10.9.0.102/24"} {
		want := []holding.Address{{Prefix: netip.MustParsePrefix(text), Interface: "veth0"}}
		claims = append(claims, Claim{Name: text, Instances: []Instance{{Name: text, Addresses: want}}})
	}
	must(t, h.placer.Configure(claims, nil, true))
	kernel := &counting{Kernel: h.placer.Kernel}
	h.placer.Kernel = kernel
	holdAll := func() {
		for _, c := range claims {
			must(t, h.placer.Hold(c.Name, c.Instances[0].Addresses, time.Minute.Abs))
		}
	}
	addOwn := func(own string) {
		h.run("ip address add " + own + " dev veth0")
		_, err := h.placer.Changed(vip.AddressEvent{Interface: "veth0", Prefix: netip.MustParsePrefix(own), Added: true})
		must(t, err)
		kernel.lists = 0
		h.placer.Together(holdAll)
	}
	holdAll()
	if addOwn("10.9.0.7/24"); kernel.lists != 1 || len(h.mended) > 0 {
		t.Errorf("the link was listed %d times, want 1; mended: %q", kernel.lists, h.mended)
	}
	h.run("ip address delete 10.9.0.7/24 dev veth0")
	h.run("ip address delete 10.9.0.1/24 dev veth0")
	if addOwn("10.9.0.8/24"); kernel.lists < len(claims) {
		t.Errorf("%d claims were mended by %d lists", len(claims), kernel.lists)
	}
	if out := cable.Run(t, "ip", "route", "get", "10.9.0.2"); !strings.Contains(out, "src 10.9.0.8 ") {
		t.Errorf("the host speaks from a VIP: %s", out)
	}
}

// TestWiderSubnetOfTheHostIsLogged: the host speaks from a virtual address with a longer prefix than its own. One warning says so.
func TestWiderSubnetOfTheHostIsLogged(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24", "10.9.0.101/24", "10.9.0.102/32")
	var log await.Log
	h.placer.Log = log.Logger()
	warnings := func(want int) {
		t.Helper()
		if h.mark(); strings.Count(log.String(), "longer prefix") != want {
			t.Fatalf("want %d warnings:\n%s", want, log.String())
		}
	}
	h.hold()
	h.run("ip address add 10.9.0.1/23 dev veth0")
	warnings(0)
	h.run("ip address del 10.9.0.1/24 dev veth0")
	warnings(1)
	h.run("ip address add 10.9.0.2/23 dev veth0")
	warnings(1)
	h.configure(false, "10.9.0.100/25")
	warnings(2)
}
