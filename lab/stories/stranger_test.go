package stories_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/rawip"
)

const strangerConf = `global_defs {
    log_unknown_vrids
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id @VRID@
    version 3
    advert_int 0.2
    virtual_ipaddress {
        192.168.68.@VRID@/24
    }
}
`

// TestUnknownVirtualRouter checks log_unknown_vrids: the log reports a virtual router that is not configured here, but
// not the configured one.
func TestUnknownVirtualRouter(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.68")
	n1, n2 := b.machine("n1", 11), b.machine("n2", 12)
	n1.solovip(n1.write("a.conf", strings.ReplaceAll(strangerConf, "@VRID@", "51"), 0o644))
	n2.solovip(n2.write("a.conf", strings.ReplaceAll(strangerConf, "@VRID@", "52"), 0o644))
	const told = "adverts of a virtual router that is not configured on this node"
	b.await(20*time.Second, "each tells of the other", func() bool {
		return strings.Contains(n1.tail(), told) && strings.Contains(n2.tail(), told)
	}, n1, n2)
	if log := n1.tail(); !strings.Contains(log, "vrid=52 from=192.168.68.12") || strings.Count(log, told) != 1 {
		t.Errorf("the log is\n%s", log)
	}
}

// TestStrangerCannotFillTheLog: a stranger's adverts are wrong in one way and in another, by turns. Each way is logged once.
func TestStrangerCannotFillTheLog(t *testing.T) {
	t.Parallel()
	const adverts = 200
	b := newBench(t, "192.168.68")
	n1, stranger := b.machine("n1", 11), b.machine("n2", 12)
	n1.solovip(n1.write("a.conf", strings.ReplaceAll(strangerConf, "@VRID@", "51"), 0o644))
	b.await(20*time.Second, "n1 holds", func() bool { return n1.has("192.168.68.51", "") }, n1)
	var voice *rawip.Conn
	var err error
	stranger.inside(func() {
		voice, err = rawip.Open(rawip.Config{Interface: "eth0", Source: netip.MustParseAddr(stranger.addr), VRID: 51})
	})
	if err != nil {
		t.Fatal(err)
	}
	defer voice.Close()
	send := func(version vrrp.Version, addr string) {
		p := vrrp.Packet{Version: version, VRID: 51, Priority: 1, AdvertInterval: time.Second, Addresses: []netip.Addr{netip.MustParseAddr(addr)}}
		wire, err := p.Append(nil, voice.Source(), vrrp.Group())
		if err == nil {
			err = voice.Send(wire, vrrp.Group())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range adverts {
		send([]vrrp.Version{vrrp.V2, vrrp.V3}[i%2], "192.168.68.52")
	}
	b.await(20*time.Second, "n1 has read them all", func() bool {
		send(vrrp.V2, "192.168.68.53")
		send(vrrp.V3, "192.168.68.53")
		return n1.told("virtual addresses [192.168.68.53]") > 0
	}, n1)
	if n := n1.told("advert discarded"); n > 3 {
		t.Errorf("%d adverts have caused %d lines, want 3", adverts, n)
	}
}
