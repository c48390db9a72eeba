package rpfilter_test

import (
	"testing"

	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/vrrp/holding/rpfilter"
)

// Package nftables cannot read `ct original`. That must not hide the other rules of its chain.
func TestFindBesideAnyRule(t *testing.T) {
	needs.Programs(t, "nft")
	cable.New(t)
	cable.Run(t, "nft", `add table inet wall; add chain inet wall in { type filter hook prerouting priority 10; };
		add rule inet wall in ct original ip daddr 192.0.2.1 accept; add rule inet wall in fib saddr oif missing drop;
		add rule inet wall in meta nfproto ipv6 fib saddr . iif oif missing drop`)
	var f rpfilter.Finder
	defer f.Close()
	want := rpfilter.Filter{Family: "inet", Table: "wall", Chain: "in", Handle: 4, IPv6: true}
	if got, err := f.Find(); err != nil || len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
