package holding

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// address parses "10.0.0.100/24 eth0 label=eth0:vip brd=10.0.0.255 scope=site".
func address(text string) Address {
	words := strings.Fields(text)
	a := Address{Prefix: netip.MustParsePrefix(words[0]), Interface: "eth0"}
	for _, w := range words[1:] {
		switch name, value, _ := strings.Cut(w, "="); name {
		case "label":
			a.Label = value
		case "brd":
			a.Broadcast = netip.MustParseAddr(value)
		case "scope":
			a.Scope = value
		case "dev":
			a.Interface = value
		}
	}
	return a
}

func addresses(texts ...string) []Address {
	var all []Address
	for _, t := range texts {
		all = append(all, address(t))
	}
	return all
}

// kernel has addresses in Linux's order, with promote_secondaries on.
type kernel []Entry

func (k *kernel) add(a Address, lifetime time.Duration) {
	k.remove(a)
	*k = append(*k, Entry{Address: a, Lifetime: lifetime})
}

func (k *kernel) remove(a Address) {
	*k = slices.DeleteFunc(*k, func(e Entry) bool { return e.Interface == a.Interface && e.Prefix == a.Prefix })
}

func TestCompare(t *testing.T) {
	const own, vip = "10.0.0.11/24 brd=10.0.0.255", "10.0.0.100/24"
	for _, c := range []struct {
		name      string
		want, was []Address
		there     []string // a leading ! marks an address without a lifetime
		off, on   []Address
		found     string
	}{
		{name: "all is well", want: addresses(vip), was: addresses(vip), there: []string{"!" + own, vip}},
		{
			name: "taken off by somebody", want: addresses(vip), was: addresses(vip), there: []string{"!" + own}, on: addresses(vip),
			found: "the address had been removed",
		},
		{
			name: "a /32 comes first", want: addresses("10.0.0.100/32"), was: addresses("10.0.0.100/32"), there: []string{"10.0.0.100/32", "!" + own},
			off: addresses("10.0.0.100/32"), on: addresses("10.0.0.100/32"), found: "before the host's own",
		},
		{name: "a reload adds one", want: addresses(vip, "10.0.0.101/24"), was: addresses(vip), there: []string{"!" + own, vip}, on: addresses("10.0.0.101/24")},
		{name: "a reload removes one", want: addresses(vip), was: addresses(vip, "10.0.0.101/24"), there: []string{"!" + own, vip, "10.0.0.101/24"}, off: addresses("10.0.0.101/24")},
		{
			name: "a reload gives it a label", want: addresses(vip + " label=eth0:vip"), was: addresses(vip), there: []string{"!" + own, vip},
			off: addresses(vip), on: addresses(vip + " label=eth0:vip"),
		},
		{
			name: "a reload makes it a /32", want: addresses("10.0.0.100/32"), was: addresses(vip), there: []string{"!" + own, vip},
			off: addresses(vip), on: addresses("10.0.0.100/32"),
		},
		{
			name: "somebody gave it another label", want: addresses(vip), was: addresses(vip), there: []string{"!" + own, vip + " label=eth0:mine"},
			off: addresses(vip + " label=eth0:mine"), on: addresses(vip), found: `the address had the label "eth0:mine"`,
		},
		{
			name: "another scope", want: addresses(vip), was: addresses(vip), there: []string{"!" + own, vip + " scope=link"},
			off: addresses(vip + " scope=link"), on: addresses(vip), found: "scope link",
		},
		{name: "the interface's name is no other label", want: addresses(vip), was: addresses(vip), there: []string{"!" + own, vip + " label=eth0 scope=0 brd=0.0.0.0"}},
		{
			name: "somebody made it last for ever", want: addresses(vip), was: addresses(vip), there: []string{"!" + own, "!" + vip},
			found: "lost its lifetime",
		},
		{
			name: "the network was restarted, and it came first", want: addresses(vip), was: addresses(vip), there: []string{vip, "!" + own},
			off: addresses(vip), on: addresses(vip), found: "the host used it as its source address",
		},
		{name: "before an address of another subnet it may stand", want: addresses(vip), was: addresses(vip), there: []string{vip, "!10.1.0.11/24"}},
		{name: "before another virtual one it may stand", want: addresses(vip), was: addresses(vip), there: []string{vip, "10.0.0.101/24"}},
		{
			name: "another prefix length beside it", want: addresses(vip), was: addresses(vip), there: []string{"!" + own, vip, "10.0.0.100/32"},
			off: addresses("10.0.0.100/32"), found: "the address had been changed to 10.0.0.100/32",
		},
		{name: "the host's own address is left alone", want: addresses("10.0.0.11/32"), there: []string{"!" + own}},
		{name: "what was put on in its place goes when it is back", want: addresses("10.0.0.11/32"), was: addresses("10.0.0.11/32"), there: []string{"10.0.0.11/32", "!" + own}, off: addresses("10.0.0.11/32")},
		{name: "a reload removes the host's own", was: addresses("10.0.0.11/32"), there: []string{"!" + own}},
		{name: "the same on another interface is another one", want: addresses(vip + " dev=eth1"), was: addresses(vip), there: []string{"!" + own, vip}, off: addresses(vip), on: addresses(vip + " dev=eth1")},
	} {
		t.Run(c.name, func(t *testing.T) {
			var k kernel
			for _, text := range c.there {
				bare := strings.TrimPrefix(text, "!")
				lifetime := 4 * time.Second
				if bare != text {
					lifetime = 0
				}
				k.add(address(bare), lifetime)
			}
			steps, all := Compare(c.want, c.was, k, isHost)
			var off, on []Address
			for _, s := range steps {
				if s.On {
					on = append(on, s.Address)
				} else {
					off = append(off, s.Address)
				}
			}
			if !reflect.DeepEqual(off, c.off) || !reflect.DeepEqual(on, c.on) {
				t.Errorf("off %v, on %v; want %v and %v", off, on, c.off, c.on)
			}
			if found := strings.Join(all, "; "); !strings.Contains(found, c.found) || (found == "") != (c.found == "") {
				t.Errorf("found %q, want %q", found, c.found)
			}
		})
	}
}

// isHost treats an address as the host's own if it looks like one from the host's network configuration.
func isHost(e Entry) bool {
	return e.Lifetime == 0 && (e.Broadcast.IsValid() || e.Prefix.Addr().As4()[1] == 1)
}

// TestCompareConverges applies the steps to a kernel in a random state. Afterwards the wanted addresses are there
// as wanted, the host's own are unchanged, and there are no further steps.
func TestCompareConverges(t *testing.T) {
	for seed := range uint64(20000) {
		r := rand.New(rand.NewPCG(seed, 0))
		pick := func() []Address {
			var all []Address
			for range r.IntN(4) {
				a := address(fmt.Sprintf("10.%d.0.%d/%d", r.IntN(2), 10+r.IntN(4), 24+8*r.IntN(2)))
				a.Label = []string{"", "eth0:1"}[r.IntN(2)]
				if !slices.ContainsFunc(all, func(o Address) bool { return o.Place() == a.Place() }) {
					all = append(all, a)
				}
			}
			return all
		}
		want, was := pick(), pick()
		own := map[netip.Prefix]bool{}
		var k kernel
		for _, a := range append(pick(), was...) {
			if r.IntN(4) > 0 {
				k.add(a, time.Second)
			}
		}
		for _, a := range pick() {
			own[a.Prefix] = true
			k.add(a, 0)
		}
		host := func(e Entry) bool { return own[e.Prefix] }
		before := hosts(k, host)
		steps, _ := Compare(want, was, k, host)
		for _, s := range steps {
			if k.remove(s.Address); s.On {
				k.add(s.Address, time.Second)
			}
		}
		if after := hosts(k, host); !slices.Equal(after, before) {
			t.Fatalf("seed %d: the host's own were %v and are %v", seed, before, after)
		}
		for _, w := range want {
			if !slices.ContainsFunc(k, func(e Entry) bool { return e.Place() == w.Place() && (host(e) || e.same(w)) }) {
				t.Fatalf("seed %d: %v is not there: %v", seed, w, k)
			}
		}
		for _, e := range k {
			if leaders(k, host)[e.Address] && slices.ContainsFunc(want, e.same) {
				t.Fatalf("seed %d: the host speaks from %v: %v", seed, e, k)
			}
		}
		if again, found := Compare(want, want, k, host); len(again)+len(found) > 0 {
			t.Fatalf("seed %d: after the steps there are others: %+v %v", seed, again, found)
		}
	}
}

// hosts returns the host's own addresses, sorted by their text.
func hosts(k kernel, host func(Entry) bool) []string {
	var all []string
	for _, e := range k {
		if host(e) {
			all = append(all, e.String()+e.Label)
		}
	}
	slices.Sort(all)
	return all
}

func TestOfHost(t *testing.T) {
	for _, c := range []struct {
		name, entry, want string
		owner, beside     bool
		host, forever     bool
	}{
		{name: "left by a former run", entry: "10.0.0.100/32", want: "10.0.0.100/32", beside: true},
		{name: "left by a former run, nothing beside it", entry: "10.0.0.100/32", want: "10.0.0.100/32"},
		{name: "of a node with priority 255 that owns nothing", entry: "10.0.0.100/32", want: "10.0.0.100/32", owner: true, beside: true},
		{name: "the owner's, by its length", entry: "10.0.0.11/24 brd=10.0.0.255", want: "10.0.0.11/32", owner: true, beside: true, host: true},
		{name: "the owner's, by its broadcast address", entry: "10.0.0.11/24 brd=10.0.0.255", want: "10.0.0.11/24", owner: true, beside: true, host: true},
		{name: "the owner's only one, as clouds give it", entry: "10.0.0.11/32", want: "10.0.0.11/32", owner: true, host: true},
		{name: "the owner's second one", entry: "10.0.0.12/24", want: "10.0.0.12/24", owner: true, beside: true, forever: true, host: true},
		{name: "left by keepalived", entry: "10.0.0.100/32", want: "10.0.0.100/32", beside: true, forever: true},
		{name: "the host's, although its priority is another", entry: "10.0.0.11/24", want: "10.0.0.11/32", beside: true, host: true},
	} {
		var k kernel
		if c.beside {
			k.add(address("10.0.0.21/24"), 0)
		}
		lifetime := 4 * time.Second // this program adds nothing without one
		if c.forever {
			lifetime = 0
		}
		k.add(address(c.entry), lifetime)
		if got := OfHost(k[len(k)-1], address(c.want), c.owner, k); got != c.host {
			t.Errorf("%s: %t, want %t", c.name, got, c.host)
		}
	}
}
