package diagnose

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/status"
)

func TestHostProblems(t *testing.T) {
	if got := (Host{Ports: []status.Port{{Address: ":9650"}}}).Problems(); got != nil {
		t.Errorf("a healthy host has %v", got)
	}
	ill := Host{
		LostAddress: netip.MustParseAddr("10.0.0.11"), CertificateFile: "node.pem", CertificateWarning: "it ends soon", ReloadError: "unknown word {2}",
		LeftOut: []ConfigError{{"VI_2", "a.conf:3"}}, Yielding: []ConfigError{{"VI_3", "a.conf:9"}}, TakeOverError: "it is paused",
		NewerRecord: errors.New("format 9"), Missing: []status.Missing{{Claim: "web", What: "route r", Why: "no gateway"}}, ARPFilter: true,
		FIFOs: []status.FIFO{{Path: "/run/f"}}, Ports: []status.Port{{Address: ":9650", Error: "in use"}},
		Outages: []lvs.Outage{{Why: "no quorum", Servers: []string{"web"}}},
	}
	var got []string
	for _, p := range ill.Problems() {
		got = append(got, string(p.Kind)+": "+p.String())
		if p.Next == "" || strings.Contains(p.Next, "{") {
			t.Errorf("%v has the remedy %q", p, p.Next)
		}
	}
	want := []string{
		"network: the host has lost 10.0.0.11, which is its address in the cluster block. The mesh does not work without that address",
		"certificate: it ends soon",
		"reload: the last reload was refused (unknown word {2})", // a detail is not a template
		"reload: VI_2 was skipped, because the configuration has an error (a.conf:3)",
		"reload: VI_3 yields the VIP to any other node, because the configuration has an error (a.conf:9)",
		"program: the previous version of solovip is still running, because the last live upgrade was refused (it is paused)",
		"version: the witness stores data that a newer release wrote (format 9)",
		"network: web: route r is missing (no gateway)",
		"network: clients get no ARP replies for the use_vmac addresses on this host, because net.ipv4.conf.all.arp_filter is on",
		"fifo: the notify FIFO /run/f does not work (no program is reading it)",
		"unwatched: this node cannot listen on :9650 for the metrics or the API (in use)",
		"balancing: virtual server web cannot serve clients (no quorum)",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestCauseOfIsolationComesFirst: a node without its address or routes hears nobody. The status begins with the cause.
func TestCauseOfIsolationComesFirst(t *testing.T) {
	vacant := health.Problem{Kind: health.NoHolder, Level: health.Down, Text: "nobody holds it"}
	fault := health.Problem{Kind: health.Fault, Level: health.Degraded, Member: "n1", Text: "eth0 is down"}
	for _, c := range []struct {
		name  string
		host  Host
		known []health.Problem
		first string
		count int
	}{
		{"no route", Host{Unroutable: []string{"n2"}}, []health.Problem{vacant}, "n1: the host has no route to n2", 2},
		{"no address", Host{Unroutable: []string{"n2"}, LostAddress: netip.MustParseAddr("10.0.0.11")}, []health.Problem{vacant}, "n1: the host has lost 10.0.0.11", 2},
		{"no link", Host{Unroutable: []string{"n2"}}, []health.Problem{vacant, fault}, "nobody holds it", 2},
		{"something else", Host{ARPFilter: true}, []health.Problem{vacant}, "nobody holds it", 2},
	} {
		var j status.Judgement
		j.Judge(c.known, "")
		if j = c.host.Judge("n1", j); !strings.HasPrefix(j.Why, c.first) || len(j.Problems) != c.count || j.Verdict != health.Down {
			t.Errorf("%s: %v, %v", c.name, j.Verdict, j.Problems)
		}
	}
}
