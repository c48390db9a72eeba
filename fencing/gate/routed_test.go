package gate

import (
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/host/boottime"
)

// TestRoutedAlone: neighbours find a VIP that is only used for routing, but it answers nobody until its claim
// is gone. Other VIPs answer. Rules left by a previous run are replaced by the next one. If somebody flushes
// all rules, Restore or the next change makes them again.
func TestRoutedAlone(t *testing.T) {
	l := newLink(t)
	cfg := RoutedConfig{Table: "solovip_test", Priority: -1, Counters: true}
	left, err := OpenRouted(cfg, map[string][]netip.Addr{"former": {vip2}})
	check(t, err)
	left.Close()
	r, err := OpenRouted(cfg, map[string][]netip.Addr{})
	check(t, err)
	t.Cleanup(r.Close)
	if rules := nft(t, "list", "ruleset"); rules != "" {
		t.Errorf("rules without a claim:\n%s", rules)
	}
	check(t, r.Set("A", []netip.Addr{vip, vip6, vipLL}))
	check(t, os.WriteFile("/proc/sys/net/ipv4/icmp_ratelimit", []byte("0"), 0))
	for _, a := range []netip.Addr{vip, vip6, vipLL, vip2} {
		l.hold(a)
	}
	l.listen()
	l.ask(vip, vip6, vipLL, vip2)
	l.talk(vip)
	begin := boottime.Now()
	for _, kind := range []string{"arp 10.9.0.100", "nd fd09::100", "nd fe80::100", "ping 10.9.0.101"} {
		l.waitFor(kind, begin)
	}
	silent := []string{"ping 10.9.0.100", "udp 10.9.0.100", "ping fd09::100", "ping fe80::100"}
	for _, kind := range silent {
		if n := len(l.answers(kind)); n > 0 {
			t.Errorf("%s: heard %d times", kind, n)
		}
	}
	if rules := nft(t, "list", "ruleset"); !strings.Contains(rules, "counter packets") || !strings.Contains(rules, "filter - 1") {
		t.Errorf("no counters, or another priority:\n%s", rules)
	}
	for _, act := range []string{"list ruleset", "flush ruleset", "flush table inet solovip_test"} {
		nft(t, strings.Fields(act)...)
		gone, err := r.Restore()
		if rules := nft(t, "list", "ruleset"); err != nil || gone == (act == "list ruleset") || !strings.Contains(rules, "drop") || !strings.Contains(rules, vip.String()) {
			t.Errorf("after nft %s: %v, %v:\n%s", act, gone, err, rules)
		}
	}
	nft(t, "flush", "ruleset")
	check(t, r.Set("B", []netip.Addr{vip2}))
	check(t, r.Set("A", nil))
	opened := boottime.Now()
	for _, kind := range silent {
		l.waitFor(kind, opened)
	}
	check(t, r.Set("B", nil))
	if rules := nft(t, "list", "ruleset"); rules != "" {
		t.Errorf("rules without a claim:\n%s", rules)
	}
}

// TestRoutedAloneForManyClaims: a reload sets the rules for all held claims at once.
func TestRoutedAloneForManyClaims(t *testing.T) {
	newLink(t)
	claims := map[string][]netip.Addr{}
	for a := netip.MustParseAddr("10.50.0.1"); len(claims) < 1020; a = a.Next() {
		claims[a.String()] = []netip.Addr{a}
	}
	r, err := OpenRouted(RoutedConfig{Table: "solovip_test"}, claims)
	check(t, err)
	t.Cleanup(r.Close)
	if n := strings.Count(nft(t, "list", "ruleset"), "10.50."); n != len(claims) {
		t.Errorf("the rules have %d addresses of %d", n, len(claims))
	}
}
