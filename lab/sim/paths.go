package sim

import "math/rand/v2"

// In a cluster with two networks, Mesh and Etcd are traffic of the management network, and VRRP stands for the clients' network. The
// witness is not on that one. The hellos of package mesh are not played: an added path is open while it works in both directions.

// TwoNetworksOf returns a cluster whose nodes also reach each other by the clients' network.
func TwoNetworksOf(seed uint64) Shape {
	s := ShapeOf(seed)
	if rand.New(rand.NewPCG(seed, 5)).IntN(6) == 0 {
		s = PairOf(seed)
	}
	s.Added = true
	return s
}

// detours reports whether an added path is open between two members.
func (w *World) detours(a, b int) bool {
	return w.Shape.Added && max(a, b) < len(w.Hosts) && !w.net.links[a][b].cut[VRRP] && !w.net.links[b][a].cut[VRRP]
}

// carries reports whether a packet of the mesh gets from one member to another, by any path.
func (w *World) carries(from, to int) bool {
	return w.passes(from, to, Mesh) || w.detours(from, to) && w.passes(from, to, VRRP)
}

// faultSwitch stops the switch of the management network.
func (w *World) faultSwitch(*Host) {
	w.StopManagement()
	w.ends(w.Heal)
}

// StopManagement cuts the management network between all members, until the network heals.
func (w *World) StopManagement() {
	w.note("the management switch forwards nothing")
	for from := range len(w.Hosts) + 1 {
		for to := range len(w.Hosts) + 1 {
			if from != to {
				w.cut(from, to, Mesh, Etcd)
			}
		}
	}
}
