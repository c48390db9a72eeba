package diagnose

import (
	"strings"
	"testing"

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
