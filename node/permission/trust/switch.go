package trust

import "slices"

// Nodes get their leases from the witness, an etcd cluster. If the witness is reinstalled, a different etcd cluster answers at the same
// address. A node that switched to it at once could get a lease there while its peer still holds one from the old cluster, and both would
// have the VIP. This file decides when a node may switch from the cluster that it uses (the "trusted" one) to the new one (the
// "candidate").
//
// Nodes do not switch at the same instant. So a node that switches lists its peers as "unmoved", and takes nothing by a lease while any
// peer is on that list. A peer comes off the list when it has written its own record to the new cluster, which shows that it has switched
// too.

// Peer is what this node knows about which etcd cluster another node uses as its witness.
type Peer struct {
	Name      string
	Cluster   uint64 // the ID of the etcd cluster that the peer sees, according to its last report; 0 means not known
	Stopped   bool   // that report was its last one before a clean shutdown
	Reachable bool   // that report is current
}

// Sees reports whether the peer is known to reach the given cluster now. An unreachable peer may still be renewing at the previous
// witness. So may one that has stopped, because it may be starting again.
func (p Peer) Sees(cluster uint64) bool { return p.Reachable && !p.Stopped && p.Cluster == cluster }

// MayHoldElsewhere reports whether the peer might hold a lease at a different etcd cluster, in which case a lease at the trusted cluster
// would not exclude it. unmoved lists the nodes that have no record at the trusted cluster yet.
func (p Peer) MayHoldElsewhere(trusted uint64, unmoved []string) bool {
	usesAnother := p.Cluster != 0 && p.Cluster != trusted
	// A node holds nothing after a clean shutdown. One that is merely unreachable may.
	if usesAnother && !p.Stopped {
		return true
	}
	// The report alone does not prove that the peer has switched, because a peer reports a new cluster as soon as it sees it. This node
	// also forgets all reports when it restarts. The list of unmoved nodes is stored on disk, and covers both cases.
	return slices.Contains(unmoved, p.Name)
}

// Facts are what a switch to another etcd cluster depends on.
type Facts struct {
	Candidate uint64   // the cluster that answers in place of the trusted one; 0 means none
	Peers     []Peer   // all other nodes, sorted by name
	Unmoved   []string // the nodes that are listed as having no record at the new witness yet
	Stored    bool     // that list is on disk
}

// Step is what a node has to do next about its witness.
type Step uint8

// The steps of a switch, in their order.
const (
	Keep        Step = iota // there is no candidate
	AwaitPeers              // another node may still renew at the trusted cluster
	ListUnmoved             // list all other nodes as unmoved
	AwaitDisk               // that list is being stored
	Switch                  // trust the candidate
)

// Next returns the next step towards accepting a new etcd cluster as the witness. Leases at two clusters do not exclude each other, so a
// node switches only when all nodes see the new cluster, and it has stored which of them may still hold a lease at the old one.
func Next(f Facts) Step {
	if f.Candidate == 0 {
		return Keep
	}
	for _, p := range f.Peers {
		if !p.Sees(f.Candidate) {
			return AwaitPeers // the two nodes would each get a lease, from different clusters
		}
	}
	allListed := slices.EqualFunc(f.Peers, f.Unmoved, func(p Peer, name string) bool { return p.Name == name })
	switch {
	case !allListed: // a peer may see the candidate without having switched, and may still go back to the old cluster
		return ListUnmoved
	case !f.Stored: // after a restart, this node would use the new cluster without knowing who may still hold a lease at the old one
		return AwaitDisk
	}
	return Switch
}
