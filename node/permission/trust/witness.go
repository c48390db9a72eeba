package trust

import "github.com/solovip/solovip/arbiter"

// Witness remembers what a node last stored and logged about its etcd witness, so that each change is stored and logged only once. An etcd
// cluster is identified by its ID. The "trusted" one is the only one whose leases the node accepts, because leases from two clusters would
// not exclude each other.
type Witness struct {
	cluster   uint64      // the trusted etcd cluster, as it was last given to the disk; 0 means none
	reachable arbiter.Tri // as it was last logged
}

// NewWitness returns a Witness for the etcd cluster that the disk names.
func NewWitness(stored uint64) Witness { return Witness{cluster: stored} }

// NoteTrusted records the trusted cluster. If it returns true, the caller has to store the cluster, or a restart would go back to the
// previous one.
func (w *Witness) NoteTrusted(cluster uint64) (changed bool) {
	changed = cluster != w.cluster
	w.cluster = cluster
	return changed
}

// NoteReachable notes whether the witness answers. The first call is always a change.
func (w *Witness) NoteReachable(reachable bool) (changed bool) {
	before := w.reachable
	w.reachable = arbiter.No
	if reachable {
		w.reachable = arbiter.Yes
	}
	return w.reachable != before
}
