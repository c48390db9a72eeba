package readiness_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
)

// reportOf returns the report of a backup with one finding, or with none.
func reportOf(priority uint8, code readiness.Code) arbiter.Report {
	said := arbiter.ClaimReport{Claim: "web", State: "BACKUP", Priority: priority}
	said.Findings = readiness.Encode([]readiness.Finding{readiness.Found(code, "eth0")})
	return arbiter.Report{Ranks: true, Claims: []arbiter.ClaimReport{said}}
}

// rank ranks the nodes n1, n2 and so on.
func rank(holder string, reports ...arbiter.Report) readiness.Ranking {
	var nodes []readiness.Node
	for i, r := range reports {
		name := fmt.Sprint("n", i+1)
		r.Claims = slices.Clone(r.Claims)
		r.Claims[0].Holds = name == holder
		nodes = append(nodes, readiness.Judge(readiness.Member{Name: name, Report: &r, Heard: true}, "web"))
	}
	return readiness.Rank(nodes)
}

func TestOrder(t *testing.T) {
	for _, c := range []struct {
		codes [3]readiness.Code // by falling priority
		want  string
	}{
		{[3]readiness.Code{}, "n1 n2 n3"},
		{[3]readiness.Code{readiness.CheckFails}, "n1 n2 n3"},
		{[3]readiness.Code{readiness.DeadLink, readiness.CheckFails, readiness.CheckFails}, "n2 n3 n1"},
		{[3]readiness.Code{readiness.MissingPart, readiness.CheckFails, readiness.CheckFails}, "n1 n2 n3"},
		{[3]readiness.Code{readiness.MissingPart, readiness.CheckFails}, "n2 n3 n1"},
		{[3]readiness.Code{readiness.UnitMasked, readiness.ServiceFailed}, "n3 n2 n1"},
		{[3]readiness.Code{"of-a-later-release"}, "n1 n2 n3"},
	} {
		r := rank("", reportOf(150, c.codes[0]), reportOf(140, c.codes[1]), reportOf(130, c.codes[2]))
		var got []string
		for place, n := range r.Nodes {
			got = append(got, n.Name)
			if ahead := r.Ahead(n.Name); ahead != place {
				t.Errorf("%q: %s has place %d, and waits for %d nodes", c.codes, n.Name, place, ahead)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q: the order is %v, want %s", c.codes, got, c.want)
		}
	}
}

// Whatever three nodes report, no series of handovers and preemptions leads back to an earlier holder. Otherwise the VIP would circle
// forever.
func TestNoClaimGoesRound(t *testing.T) {
	kinds := map[readiness.Row]readiness.Code{{Level: readiness.Ready}: ""}
	for code, row := range readiness.Table {
		kinds[readiness.Row{Level: row.Level, OnHolder: row.OnHolder}] = code
	}
	var follow func(codes [3]readiness.Code, holders ...string)
	follow = func(codes [3]readiness.Code, holders ...string) {
		r := rank(holders[len(holders)-1], reportOf(150, codes[0]), reportOf(140, codes[1]), reportOf(130, codes[2]))
		holder := r.Holder()
		for _, n := range r.Nodes {
			preempts := n.Priority > holder.Priority && r.MayPreempt(n, holder)
			if !preempts && r.Relief(holder).Name != n.Name {
				continue
			}
			if slices.Contains(holders, n.Name) {
				t.Fatalf("%q: the claim goes from %v back to %s", codes, holders, n.Name)
			}
			follow(codes, append(slices.Clip(holders), n.Name)...)
		}
	}
	for _, a := range kinds {
		for _, b := range kinds {
			for _, c := range kinds {
				for _, first := range []string{"n1", "n2", "n3"} {
					follow([3]readiness.Code{a, b, c}, first)
				}
			}
		}
	}
}

func TestOnlyADoubtLeavesAFailoverReady(t *testing.T) {
	codes := []readiness.Code{"of-a-later-release"}
	for code := range readiness.Table {
		codes = append(codes, code)
	}
	for _, code := range codes {
		f := rank("n1", reportOf(150, ""), reportOf(140, code)).Without("n1").Failover()
		if f.Taker.Name != "n2" || (f.Why == "") != (code == readiness.BonusMissing || code == readiness.HealthDoubted) {
			t.Errorf("%s: %s takes over, and fails because %q", code, f.Taker.Name, f.Why)
		}
	}
}

func TestWhatAnotherNodeOffers(t *testing.T) {
	for _, c := range []struct {
		code          readiness.Code
		holder        string
		thisNodeHolds bool
		want          readiness.Offer
	}{
		{"", "", false, readiness.Serving},
		{"", "n1", false, readiness.Serving},
		{readiness.ServiceFails, "n1", false, readiness.Failing},
		{readiness.UnitMasked, "", true, readiness.Nobody},
		{readiness.ServiceFailed, "", true, readiness.Serving},
		{readiness.ServiceFailed, "", false, readiness.Nobody},
	} {
		if got := rank(c.holder, reportOf(150, c.code)).Offer(c.thisNodeHolds); got != c.want {
			t.Errorf("%+v: the offer is %d", c, got)
		}
	}
}

func TestASubjectStaysText(t *testing.T) {
	got := readiness.Decode(readiness.Encode([]readiness.Finding{readiness.Found(readiness.UnitMasked, "a\ndead-link\t{2}\x1b")}))
	if want := "its guarded unit a dead-link {2}  is masked"; len(got) != 1 || got[0].String() != want {
		t.Errorf("the findings are %q, want %q", got, want)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add("dead-link\teth0\t10.0.0.1\tn2\ncheck-fails\tscript web\tis down (-60)")
	f.Add("\n\t\t\t\t\n\xff\t" + strings.Repeat("\u00e4", 300))
	f.Fuzz(func(t *testing.T, text string) {
		once := readiness.Encode(readiness.Decode(arbiter.Findings(text)))
		if twice := readiness.Encode(readiness.Decode(once)); twice != once || len(once) > 5000 {
			t.Errorf("%q becomes %q, and then %q", text, once, twice)
		}
	})
}
