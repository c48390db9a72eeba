package diagnose

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// TestOnlyVirtualServers: a node in mode vrrp has no voters, and promises nothing about holders.
func TestOnlyVirtualServers(t *testing.T) {
	j := Cluster(&Node{Name: "lb01", Mode: arbiter.ModeVRRP}, arbiter.Report{Node: "lb01"})
	if j.Verdict != health.OK || j.Why != "this node has no vrrp_instance, so it holds no VIP" {
		t.Errorf("%v: %s", j.Verdict, j.Why)
	}
}

// TestLostAdvertsNameTheirPlace: a sync group may span several interfaces.
func TestLostAdvertsNameTheirPlace(t *testing.T) {
	n := &Node{
		Name: "lb02", Peers: []Peer{{Name: "lb01", Heard: status.Heard{Fresh: true}}},
		Holdings: []Holding{{Name: "web", AdvertsLost: "lb01", LostIn: "inside", LostOn: "eth1"}},
	}
	if got := n.lostPaths(); len(got) != 1 || !strings.Contains(got[0].Text,
		"this node receives no VRRP adverts from lb01 (inside on eth1)") {
		t.Errorf("%+v", got)
	}
}

func TestNobodyIsToldToPowerOnTheSenderOfAdverts(t *testing.T) {
	heardOnce := status.Heard{Report: arbiter.Report{Seq: 1}, AgeMS: 9000}
	n := &Node{
		Name: "lb02", Peers: []Peer{{Name: "lb01", Heard: heardOnce}, {Name: "w1", Witness: true, Heard: heardOnce}},
		Holdings: []Holding{{Name: "web", Advertiser: "lb01"}},
	}
	all := n.absentees(nil)
	for _, p := range all {
		if strings.Contains(p.Next, "power") || !strings.Contains(p.Next, "nft list ruleset") {
			t.Errorf("%v has the remedy %q", p, p.Next)
		}
	}
	if len(all) != 2 {
		t.Errorf("the problems are %+v, want one for each member", all)
	}
}

func TestTheAdviceForSeveralVacanciesNamesAGroup(t *testing.T) {
	n := &Node{
		Name: "lb02", Uptime: time.Hour,
		Holdings: []Holding{{Name: "web", Vacancy: &Vacancy{Rescuable: true}}, {Name: "dns", Vacancy: &Vacancy{Rescuable: true}}},
	}
	if all := health.Rank(n.vacancies(false, nil)); len(all) != 1 || !strings.HasSuffix(all[0].Next, "solovip take web") {
		t.Errorf("the problems are %+v", all)
	}
}
