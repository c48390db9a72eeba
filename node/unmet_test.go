package node

import "testing"

// The peer of a new pair runs keepalived until it joins, so it has never been in the mesh. When it stops, this node takes over after the
// skew time and an ARP probe. If some host still answers for the VIP, the node does not take it.
func TestVetoDoesNotAwaitAPeerThatItNeverMet(t *testing.T) {
	for name, tt := range map[string]struct {
		uptime, station string
		takes           bool
	}{
		"the link is free":         {"run 7s", "station", true},
		"a station answers":        {"run 7s", "station 02:00:00:00:00:99", false},
		"this node has just begun": {"run 1s", "station", false},
	} {
		s := played(t, "mode=veto peers=n2 isolation=claim", tt.station, "start", "advert n2 200", tt.uptime, "advert n2 0", "run 1s")
		if holds := s.w.node.claims["VI_1"].holds(); holds != tt.takes {
			t.Errorf("%s: it holds: %t", name, holds)
		}
	}
}
