package provision

import (
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/cmd/internal/preset"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

func samplePreset(addr string) preset.Preset {
	return preset.Preset{VIPs: []preset.VIP{{Addr: netip.MustParseAddr(addr)}}, RouterID: 100, Check: "http://127.0.0.1/"}
}

// draftBesideKeepalived returns the next configuration of a host that has oldConf.
func draftBesideKeepalived(t *testing.T, offer preset.Offer) (*config.Config, error) {
	t.Helper()
	here := install(t, map[string]string{"keepalived.conf": oldConf})
	j := joining(here, []byte(strings.ReplaceAll(mainCluster+witnessBlock, "DIR", string(here))))
	j.Out = io.Discard
	j.got.Offer = offer
	j, _, _, err := j.draft(t.Context())
	return j.cfg, err
}

var badChecks = []string{
	"/bin/true", "//127.0.0.1/bin/true", "http://192.0.2.1/", "http://example.com/", "http://me:secret@127.0.0.1/", "ftp://127.0.0.1/",
	"http://127.0.0.1/\nstart /bin/secret", "http://127.0.0.1/ status_code 500", "http://127.0.0.1/#a", "http://127.0.0.1/!a",
	"http://127.0.0.1/${_PWD}", `http://127.0.0.1/"`, "http://127.0.0.1/}", "tcp://127.0.0.1",
	"http://127.0.0.1/" + strings.Repeat("a", 999),
}

func TestJoinValidatesThePreset(t *testing.T) {
	t.Parallel()
	for _, check := range badChecks {
		p := samplePreset("192.0.2.100")
		p.Check = check
		_, err := draftBesideKeepalived(t, preset.Offer{Preset: p})
		if got := fmt.Sprint(err); !strings.Contains(got, "--check") || strings.Contains(got, "secret") {
			t.Errorf("%q: %v", check, err)
		}
	}
}

// Whatever check is accepted becomes one guard that asks loopback, and runs nothing.
func FuzzPresetCheck(f *testing.F) {
	for _, check := range append([]string{"https://[::1]:8443/a?b=c", "dns://localhost/example.com"}, badChecks...) {
		f.Add(check)
	}
	f.Fuzz(func(t *testing.T, check string) {
		p := preset.Preset{Check: check}
		if _, err := shownCheck(p); err != nil || check == "" {
			return
		}
		cfg, report := config.Load("/a.conf", config.Options{FS: drafts{"/a.conf": []byte(oldConf + p.Guard("", preset.WithVIPCheck))}})
		if report.HasErrors() || len(cfg.Guards) > 0 || len(shownChecks(cfg)) != 1 {
			t.Fatalf("the guards %v, the checks %v, and the errors %v", cfg.Guards, shownChecks(cfg), report.Errors())
		}
		if e := cfg.HealthChecks["VI_1"][0].Endpoint; !e.Address.Addr().IsLoopback() || e.Command != "" {
			t.Errorf("the check asks %+v", e)
		}
	})
}

func TestOwnInstancesStay(t *testing.T) {
	t.Parallel()
	for want, offer := range map[string]preset.Offer{
		"1 with ID 51, 1 guards":               {Preset: samplePreset("192.0.2.100")},
		"with the router ID 100":               {Preset: samplePreset("192.0.2.100"), Peer: "lb02"},
		"none of them has the VIP 192.0.2.101": {Preset: samplePreset("192.0.2.101")},
		"1 with ID 51, 0 guards":               {Preset: samplePreset("192.0.2.100"), Peer: "lb02", Change: preset.OtherCheck},
		"with ID 51, 0 guards":                 {Preset: samplePreset("192.0.2.101"), Peer: "lb02", Change: preset.OtherVIPs},
	} {
		cfg, err := draftBesideKeepalived(t, offer)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%d with ID %d, %d guards", len(cfg.Instances), cfg.Instances[0].VRID, len(shownChecks(cfg)))
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestOfferBesideARunningNode(t *testing.T) {
	t.Parallel()
	p := samplePreset("192.0.2.100")
	for name, tt := range map[string]struct {
		edit func(*status.Claim)
		want preset.Change
	}{
		"nothing":       {func(*status.Claim) {}, preset.Unchanged},
		"another VIP":   {func(c *status.Claim) { c.VIPs[0] = c.VIPs[0].Next() }, preset.OtherVIPs},
		"a further VIP": {func(c *status.Claim) { c.VIPs = append(c.VIPs, c.VIPs[0].Next()) }, preset.OtherVIPs},
		"another URL":   {func(c *status.Claim) { c.Checks[0].Target += "health" }, preset.OtherCheck},
		"no check":      {func(c *status.Claim) { c.Checks = nil }, preset.OtherCheck},
		"another ID":    {func(c *status.Claim) { c.Instances[0].VRID++ }, preset.OtherRouterID},
	} {
		c := status.Claim{
			VIPs: p.Addrs(), Instances: []status.Instance{{VRID: p.RouterID}},
			Checks: []status.Check{{Target: p.Check}, {VIP: true, Target: "192.0.2.100:80"}},
		}
		tt.edit(&c)
		if got := offerBeside(p, status.Snapshot{Node: "lb01", Claims: []status.Claim{c}}); got.Change != tt.want {
			t.Errorf("%s: got %q, want %q", name, got.Change, tt.want)
		}
	}
}

func TestListedNodesAreNoStrangers(t *testing.T) {
	t.Parallel()
	p := samplePreset("192.0.2.100")
	address := p.VIPs[0].Addr
	listed := netip.MustParseAddr("192.0.2.11")
	second := listed.Next() // another address of the same node
	foreign := second.Next()
	node, other := vip.MAC{1}, vip.MAC{2}
	for name, tt := range map[string]struct {
		holder  vip.MAC
		adverts []advert
		refused bool
	}{
		"a node holds":                  {node, []advert{{second, 100, nil}}, false},
		"a node holds by a virtual MAC": {other, []advert{{listed, 100, p.Addrs()}}, false},
		"a stranger has another ID":     {node, []advert{{foreign, 99, nil}}, false},
		"a stranger holds":              {other, nil, true},
		"a stranger has the ID":         {node, []advert{{foreign, 100, nil}}, true},
	} {
		seen := survey{{
			Instance: preset.Instance{VIPs: []netip.Prefix{netip.PrefixFrom(address, 24)}},
			nodes:    []config.Member{{Addr: listed}},
			adverts:  tt.adverts,
			stations: map[netip.Addr][]vip.MAC{address: {tt.holder}, listed: {node}, second: {node}, foreign: {other}},
		}}
		if err := seen.checkStrangers(p); (err != nil) != tt.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEnrolmentOfAPairEndsWithItsToken(t *testing.T) {
	t.Parallel()
	h := Host{RunDir: filepath.Join(t.TempDir(), "run")}
	pair := &config.Cluster{Nodes: []config.Member{{Addr: netip.MustParseAddr("127.0.0.1")}, {Addr: netip.MustParseAddr("192.0.2.12")}}}
	a, err := enrol.NewAuthority(h.pairAuthority(), "main", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	if _, err := a.Invite(netip.AddrPort{}, began, time.Second, pair.Nodes[1].Addr); err != nil {
		t.Fatal(err)
	}
	h.awaitEndOfInvitation(t.Context(), a, "lb02")
	if time.Since(began) < time.Second {
		t.Error("it has ended before the token")
	}
	if err := h.servePeer(t.Context(), pair, slog.New(slog.DiscardHandler)); err != nil {
		t.Error(err)
	}
}

func TestWitnessMustKnowBothNodesOfAPair(t *testing.T) {
	t.Parallel()
	pair := strings.Replace(mainCluster, "witness w1 192.0.2.13", "mode veto", 1)
	here := install(t, map[string]string{"solovip.conf": "include cluster.conf\n" + oldConf, "cluster.conf": pair})
	mistyped := strings.NewReplacer("DIR", string(here), "192.0.2.12", "192.0.2.21").Replace(mainCluster + witnessBlock)
	if _, _, _, err := joining(here, []byte(mistyped)).draft(t.Context()); !strings.Contains(fmt.Sprint(err), "is not in the new cluster") {
		t.Errorf("got %v", err)
	}
}
