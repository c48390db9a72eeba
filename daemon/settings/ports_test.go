package settings

import (
	"slices"
	"testing"
)

func TestNodeKnowsThePorts(t *testing.T) {
	s := read(t, "cluster c {\nnode a 10.0.0.11\nnode b 10.0.0.12\nmesh_port 7950\ninsecure on\n}\n"+
		"witness {\nendpoints http://10.0.0.13:2479 http://10.0.0.14:2579 http://10.0.0.15:2479\n}\n")
	if s.Node.MeshPort != 7950 || !slices.Equal(s.Node.WitnessPorts, []uint16{2479, 2579}) {
		t.Errorf("mesh %d, witness %v", s.Node.MeshPort, s.Node.WitnessPorts)
	}
}
