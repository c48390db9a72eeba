package diagnose

import (
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness/contact"
)

func TestRemediesNameTheMeshPort(t *testing.T) {
	n := Node{MeshPort: 7950, Witness: Witness{Alive: true}, Holdings: []Holding{{Name: "web", AdvertsOnly: true}}}
	n.Peers = []Peer{
		{Name: "relayed", Relayed: true, Heard: status.Heard{Fresh: true}},
		{Name: "blocked", Renews: true},
		{Name: "keepalived", Heard: status.Heard{AgeMS: -1}},
		{Name: "w1", Witness: true},
	}
	host := Host{MeshPort: 7950, DeadPaths: []Path{{Member: "lb02"}}}
	all := slices.Concat(n.lostPaths(), n.absentees(nil), host.Problems(), problems{n.inIsolation(health.Problem{})})
	if len(all) != 6 {
		t.Fatalf("want six problems: %v", all)
	}
	for _, p := range all {
		if !strings.Contains(p.Next, "mesh_port (7950)") {
			t.Errorf("%s: the remedy is %q", p, p.Next)
		}
	}
}

func TestRemediesNameTheWitnessPorts(t *testing.T) {
	n := Node{Mode: arbiter.ModeLease, WitnessPorts: []uint16{2479, 2579}}
	n.Peers = []Peer{{Name: "w1", Witness: true, Heard: status.Heard{Fresh: true}}}
	for _, cause := range []contact.Cause{contact.Timeout, contact.Unroutable} {
		n.Witness = Witness{Silent: true, Cause: cause}
		if next := n.blockedWitness()[0].Next; !strings.Contains(next, "port 2479 or 2579 of w1") {
			t.Errorf("the remedy is %q", next)
		}
	}
}
