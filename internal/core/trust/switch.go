package trust

import "slices"

// Nodes get their leases from the witness, an etcd cluster. If it is reinstalled, a different etcd cluster answers at the same address. A
// node that switched to it at once could get a lease there while its peer still holds one from the old cluster, and both would have the
// VIP. This file decides when the switch is safe. A node is "unmoved" until it has a record at the new cluster. The cluster that this node
// currently uses is the "trusted" one, and the different one is the "candidate".

// Peer is what this node knows about which etcd cluster another node uses as its witness.
type Peer struct {
	Name      string
	Cluster   uint64 // the etcd cluster that it has last reported to see; 0 means not known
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
	// A node reports a cluster as soon as it sees it, which is before it switches. And a restart here forgets all reports.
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
	case !allListed: // a node that sees the candidate has not switched yet, and may go back
		return ListUnmoved
	case !f.Stored: // a restart would keep the new witness, and forget who may hold at the former one
		return AwaitDisk
	}
	return Switch
}
