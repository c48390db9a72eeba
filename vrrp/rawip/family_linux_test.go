package rawip

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/solovip/solovip/internal/testing/cable"
)

var group6 = netip.MustParseAddr("ff02::12")

// Over IPv6 adverts are sent from the link-local address. Their hop limit shows that they have passed no
// router. Each instance receives only its own.
func TestIPv6Multicast(t *testing.T) {
	near, far := cable.Pair6(t)
	with := func(vrid uint8) Config { return Config{Interface: "veth0", VRID: vrid, Group: group6} }
	far.Enter(t)
	receiver, other, plain := mustOpen(t, with(51)), mustOpen(t, with(52)), mustOpen(t, Config{Interface: "veth0", VRID: 51})
	near.Enter(t)
	sender := mustOpen(t, with(51))
	linkLocal := netip.MustParseAddr("fe80::1")
	if sender.Source() != linkLocal || !slices.Equal(sender.Destinations(), []netip.Addr{group6}) {
		t.Errorf("from %s to %s", sender.Source(), sender.Destinations())
	}
	got := sendUntilHeard(t, sender, receiver, group6)
	if !bytes.Equal(got.Payload, advert) || got.Source != linkLocal || got.Destination != group6 || got.TTL != 255 || !got.TTLAllowed() {
		t.Errorf("received %+v", got)
	}
	wantNothing(t, sender) // its own advert
	wantNothing(t, other)
	wantNothing(t, plain)
	must(t, sender.Send(another, group6))
	if got := receive(t, other); got.Payload[1] != 52 {
		t.Errorf("received %+v", got)
	}
	if err := sender.Send(advert, group); err == nil {
		t.Error("it sends to a group of IPv4")
	}
}

func TestIPv6Unicast(t *testing.T) {
	near, far := cable.Pair6(t)
	for _, test := range []struct {
		name             string
		source, from, to string
		iface            string
	}{
		{"link-local peers", "", "fe80::1", "fe80::2", "veth0"},
		{"other peers", "", "fd09::1", "fd09::2", "veth0"},
		{"unicast_src_ip without an interface", "fd09::1", "fd09::1", "fd09::2", ""},
	} {
		from, to := netip.MustParseAddr(test.from), netip.MustParseAddr(test.to)
		far.Enter(t)
		receiver := mustOpen(t, Config{Interface: "veth0", VRID: 51, Peers: []netip.Addr{from}})
		near.Enter(t)
		config := Config{Interface: test.iface, VRID: 51, Peers: []netip.Addr{to}}
		if test.source != "" {
			config.Source = netip.MustParseAddr(test.source)
		}
		sender := mustOpen(t, config)
		if got := sendUntilHeard(t, sender, receiver, to); got.Source != from || got.Destination != to || got.TTL != 255 {
			t.Errorf("%s: received %+v", test.name, got)
		}
	}
}

// Changes of the host under a Conn over IPv6. A link that goes down loses its IPv6 addresses.
func TestIPv6Ground(t *testing.T) {
	near, far := cable.Pair6(t)
	far.Enter(t)
	receiver := mustOpen(t, Config{Interface: "veth0", VRID: 51, Group: group6})
	near.Enter(t)
	config := Config{Interface: "veth0", VRID: 51, Group: group6}
	sender := mustOpen(t, config)
	sendUntilHeard(t, sender, receiver, group6)
	cable.Run(t, "ip", "address", "delete", "fe80::1/64", "dev", "veth0")
	if err := sender.Send(advert, group6); !errors.Is(err, ErrInterface) {
		t.Errorf("without its source: %v", err)
	}
	if err := sender.Stands(); !errors.Is(err, ErrInterface) {
		t.Errorf("without its source it stands: %v", err)
	}
	must(t, sender.Orphan())
	if d := sendUntilHeard(t, sender, receiver, group6); d.Source != netip.MustParseAddr("fe80::1") {
		t.Errorf("the goodbye comes from %v", d.Source)
	}
	cable.Run(t, "ip", "link", "set", "veth0", "down")
	if err := sender.Send(advert, group6); !errors.Is(err, ErrInterface) {
		t.Errorf("on an interface that is down: %v", err)
	}
	if _, err := config.Ready(); !errors.Is(err, ErrInterface) {
		t.Errorf("ready on an interface that is down: %v", err)
	}
	cable.Run(t, "ip", "link", "set", "veth0", "up")
	cable.Run(t, "ip", "address", "add", "fe80::1/64", "dev", "veth0", "nodad")
	sendUntilHeard(t, mustOpen(t, config), receiver, group6)
}
