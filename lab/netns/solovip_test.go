package netns_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/lab/scenario"
)

// mainRuns show solovip's main job: a split by firewall, a failover, the gate, a guarded service and the witness.
var mainRuns = []string{"lease/vrrp-blocked", "lease/power-off", "lease/freeze", "lease/service-killed", "lease/witness-stopped"}

// commonRuns are the other common faults, and the other modes.
var commonRuns = []string{
	"lease/master-isolated", "lease/peers-cut", "lease/handover", "lease/orderly-stop", "lease/worker-killed", "lease/restart",
	"quorum/power-off", "quorum/master-isolated", "veto/vrrp-blocked", "vrrp/failover", "lease/rolling-upgrade",
}

// racedRuns are those of mainRuns and commonRuns that `make race` plays, one after the other.
var racedRuns = []string{"lease/handover", "lease/power-off", "lease/worker-killed", "quorum/master-isolated"}

// variantRuns are mostly variants of another run.
var variantRuns = []string{
	"lease/address-changed", "lease/block-all-n1-to-c1", "lease/block-arp-n1-n2", "lease/block-witness-w1-to-n1",
	"lease/default-firewall-both", "lease/dual-master", "lease/etcd-leader-killed-meanwhile", "lease/etcd-leader-moves",
	"lease/etcd-member-lost", "lease/flapping", "lease/freeze-by-lifetime", "lease/freeze-many", "lease/handover-under-load",
	"lease/interface-made-anew-standby", "lease/interface-renamed", "lease/loss-30", "lease/many-addresses",
	"lease/network-restarted", "lease/nopreempt-reboot", "lease/pause", "lease/reload-addresses", "lease/service-hung", "lease/stall",
	"lease/sync-group-handover", "lease/three-nodes-standby", "lease/vrrp-blocked-inbound", "lease/witness-and-peer-stopped",
	"lease/witness-slow-disk", "lease/witness-slow-disk-power-off", "lease/worker-frozen", "quorum/freeze", "quorum/worker-killed",
	"veto/freeze", "veto/handover", "veto/isolation-fence-power-off", "veto/isolation-hold-power-off", "veto/vrrp-blocked-inbound",
	"vrrp/forged-advert", "vrrp/killed",
}

func TestSolovipMainJob(t *testing.T) { playRuns(t, among(mainRuns)) }

func TestSolovip(t *testing.T) { playRuns(t, among(commonRuns)) }

// among chooses the runs of a list. In `make race` it chooses only those that are also racedRuns.
func among(runs []string) func(run string) bool {
	return func(run string) bool {
		affordable := !load.Raced() || slices.Contains(racedRuns, run)
		return affordable && slices.Contains(runs, run)
	}
}

func TestSolovipMore(t *testing.T) {
	listed := slices.Concat(mainRuns, commonRuns, variantRuns)
	playRuns(t, func(run string) bool { return !slices.Contains(listed, run) })
}

func TestSolovipVariants(t *testing.T) {
	load.SearchOnly(t, load.Scenario)
	playRuns(t, func(run string) bool { return slices.Contains(variantRuns, run) })
}

// playRuns plays scenarios on the real binary with a witness, but only a part of the matrix. There must never be
// two holders, and every other limit in the scenarios applies, too. Some scenarios also run in the other modes.
// `make accept` plays all of them in the modes lease and quorum, and `make compare` in all modes.
func playRuns(t *testing.T, chosen func(run string) bool) {
	t.Helper()
	load.Heavy(t, load.Scenario)
	t.Parallel()
	solovip, err := cluster.Binary()
	if err != nil {
		t.Fatal(err)
	}
	runs := map[scenario.System][]string{
		scenario.Quorum: {
			"peers-cut", "master-isolated", "power-off", "freeze", "worker-killed", "orderly-stop", "handover",
			"address-twice", "rolling-upgrade",
		},
		scenario.Veto: {
			"vrrp-blocked", "vrrp-blocked-inbound", "power-off", "freeze", "handover", "isolation-hold", "isolation-hold-power-off",
			"isolation-fence", "isolation-fence-power-off",
		},
		scenario.VRRP: {"failover", "orderly-stop", "killed", "forged-advert"},
	}
	matrix := []string{"block-all-n1-to-n2", "block-arp-n1-n2", "block-witness-w1-to-n1", "block-all-n1-to-c1"}
	// Package stories plays the scenarios that move the clock. These scenarios show as much as the ones left out:
	// loss-30, default-firewall-both, three-nodes-any-order, dual-master, and address-twice in mode quorum.
	beside := []string{
		"loss-5", "loss-15", "default-firewall", "default-firewall-witness", "three-nodes", "three-nodes-last", "dual-master-blocked",
		"address-twice",
	}
	for _, s := range scenario.Shipped() {
		if s.On(scenario.Lease) && !s.MovesClock() && !slices.Contains(beside, s.Name) && (slices.Contains(matrix, s.Name) || !strings.HasPrefix(s.Name, "block-")) {
			runs[scenario.Lease] = append(runs[scenario.Lease], s.Name)
		}
	}
	// These scenarios are not shipped: the one in the documentation, one about the measuring of packet loss, and one that begins with two
	// holders. While a node's daemon is down, nobody removes an address that somebody adds there.
	others := map[string]scenario.Scenario{}
	for _, s := range []scenario.Scenario{
		documented(t), parsed(t, "testdata/heard-late.scenario"), parsed(t, "testdata/comes-up-holding.scenario"),
	} {
		others[s.Name] = s
		runs[scenario.Lease] = append(runs[scenario.Lease], s.Name)
	}
	// The shipped scenario three-nodes expects the better backup to take over first. That backup has a head start of only 89 ms, which
	// other tests on this machine can use up. TestSimTheBetterBackupTakesOverFirst checks the order, and this scenario checks the rest.
	anyOrder := parsed(t, "testdata/three-nodes-any-order.scenario")
	others[anyOrder.Name] = anyOrder
	for _, system := range []scenario.System{scenario.Lease, scenario.Quorum} {
		runs[system] = append(runs[system], anyOrder.Name)
	}
	for _, run := range slices.Concat(mainRuns, commonRuns, racedRuns, variantRuns) {
		if system, name, _ := strings.Cut(run, "/"); !slices.Contains(runs[scenario.System(system)], name) {
			t.Fatalf("there is no run %s: correct or remove its name", run)
		}
	}
	for system, names := range runs {
		for _, name := range names {
			s, other := others[name]
			if !other {
				s = shipped(t, name)
			}
			run := string(system) + "/" + name
			if !chosen(run) {
				continue
			}
			t.Run(run, func(t *testing.T) {
				t.Parallel()
				if s.Web {
					needNginx(t)
				}
				if s.Begin == scenario.Keepalived {
					needKeepalived(t)
				}
				if len(s.Named(scenario.Etcd)) > 0 {
					needEtcd(t)
				}
				play(t, s, system, solovip)
			})
		}
	}
}

func parsed(t *testing.T, file string) scenario.Scenario {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s, err := scenario.Parse(file, string(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// documented returns the scenario in the documentation. It has to run as it is.
func documented(t *testing.T) scenario.Scenario {
	t.Helper()
	const file = "../scenarios.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	_, text, found := strings.Cut(string(page), "```\nscenario ")
	text, _, ended := strings.Cut(text, "```\n")
	if !found || !ended {
		t.Fatalf("no scenario stands in %s", file)
	}
	s, err := scenario.Parse(file, "scenario "+text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}
