package routing

import (
	"net/netip"
	"testing"

	"github.com/solovip/solovip/vrrp/holding"
)

func TestLocksAndL3MDev(t *testing.T) {
	h := newHost(t, nil)
	route := via("10.6.0.0/16", "10.9.0.2")
	route.Metrics = map[string]int{"mtu lock": 1400, "cwnd lock": 10, "ssthresh": 20}
	rule := holding.Rule{From: netip.MustParsePrefix("10.7.0.0/24"), L3MDev: true, Priority: 900, Protocol: holding.ProtocolKeepalived}
	all := holding.Extras{Routes: []holding.Route{route}, Rules: []holding.Rule{rule}}
	h.hold("VI_1", all)
	h.hold("VI_1", all)
	h.until("both are there once", "10.6.0.0/16 via 10.9.0.2 dev veth0 mtu lock 1400 ssthresh 20 cwnd lock 10\n900:\tfrom 10.7.0.0/24 lookup [l3mdev-table] proto keepalived\n")
	h.hold("VI_1", holding.Extras{})
	h.until("both are gone", "")
}
