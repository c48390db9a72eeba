package placer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// noting is a Kernel that notes which addresses get a lifetime.
type noting struct {
	Kernel
	given []holding.Address
}

func (c *noting) Add(a holding.Address, lifetime time.Duration) error {
	c.given = append(c.given, a)
	return c.Kernel.Add(a, lifetime)
}

func (c *noting) Extend(all []vip.Extension) error {
	for _, e := range all {
		c.given = append(c.given, e.Address)
	}
	return c.Kernel.Extend(all)
}

func TestPermanentAddressesAreLeftAlone(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24")
	kernel := &noting{Kernel: h.kernel}
	h.placer.Kernel, h.placer.Lifetimes = kernel, Permanent
	h.hold()
	h.configure(false, "10.9.0.100/24", "10.9.0.101/24")
	h.hold()
	h.hold()
	h.placer.Extend([]Extension{{"VI_1", h.want, time.Second}})
	h.until("10.9.0.1/24*", "10.9.0.100/24*", "10.9.0.101/24*")
	if slices.Contains(kernel.given[1:], h.want[0]) || len(kernel.given) > 3 || len(h.mended) > 0 {
		t.Errorf("the kernel was given %v, and this was mended: %v", kernel.given, h.mended)
	}
	h.run("ip address del 10.9.0.101/24 dev veth0")
	h.until("10.9.0.1/24*", "10.9.0.100/24*", "10.9.0.101/24*")
}

func TestManyAddressesAreExtendedInTurns(t *testing.T) {
	var want []string
	for i := range PerTurn + 100 {
		want = append(want, fmt.Sprintf("10.8.%d.%d/32", i/250, i%250+1))
	}
	h := newHost(t, false, want...)
	h.placer.Lifetimes = InTurns
	h.hold()
	kernel := &noting{Kernel: h.kernel}
	h.placer.Kernel = kernel
	h.placer.Extend([]Extension{{"VI_1", h.want, fiveSeconds()}})
	h.hold()
	if len(kernel.given) != len(want) || len(setOf(kernel.given)) != len(want) {
		t.Errorf("two turns extend %d addresses, %d different ones, of %d", len(kernel.given), len(setOf(kernel.given)), len(want))
	}
	if look, err := h.placer.Changed(vip.LifetimeEvent{Interface: "veth0", Prefix: h.want[0].Prefix}); len(look) > 0 || err != nil {
		t.Errorf("a long lifetime makes it add all addresses again: %v, %v", look, err)
	}
	there, err := h.kernel.Entries("veth0")
	if must(t, err); !slices.ContainsFunc(there, func(e holding.Entry) bool { return e.Lifetime > fiveSeconds() }) {
		t.Error("the lifetimes do not allow for the second turn")
	}
}

// Reloads change the kind of lifetime and preferred_lft of an address that is on. The host keeps its own route to the subnet.
func TestLifetimesChangeInPlace(t *testing.T) {
	h := newHost(t, false, "fd09::100/64")
	for _, step := range []struct {
		kind      Lifetimes
		preferred time.Duration
	}{{Permanent, 0}, {Permanent, vip.Forever}, {InTurns, vip.Forever}, {InTurns, 0}, {Permanent, 0}, {InTurns, time.Hour}} {
		h.placer.Lifetimes = step.kind
		h.want[0].Preferred = step.preferred
		h.hold()
		e := h.entry()
		if (e.Lifetime == 0) != (step.kind == Permanent) || e.Deprecated != (step.preferred == 0) || len(h.mended) > 0 {
			t.Errorf("%v: lifetime %v, deprecated %t, mended %v", step, e.Lifetime, e.Deprecated, h.mended)
		}
		routes := cable.Run(t, "ip", "-6", "route", "show", "fd09::/64")
		if !strings.Contains(routes, "metric 256") {
			t.Fatalf("%v: the host has lost its route: %s", step, routes)
		}
	}
}

func TestPermanentAddressFollowsItsInterface(t *testing.T) {
	h := newHost(t, false, "10.9.0.100/24")
	h.placer.Lifetimes = Permanent
	h.hold()
	h.until("10.9.0.1/24*", "10.9.0.100/24*")
	h.run("ip link set veth0 name wan0")
	await.That(t, "the VIP is off the renamed interface", func() bool {
		h.takeIn()
		there, err := h.kernel.Entries("wan0")
		return await.Seen(t, err) == nil && await.Seen(t, len(there)) == 1
	})
	h.run("ip link set wan0 name veth0")
	h.hold()
	h.entry()
}
