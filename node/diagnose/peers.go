package diagnose

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// This file explains why other members are not heard in the mesh, the encrypted network over which members exchange reports. A member may
// be off, have a different key, be blocked by a firewall, or still run keepalived, and each case has a different remedy. The texts are in
// table.go.
//
// A peer is "active" if its reports arrive and it has not announced a shutdown. It is a "stranger" if its packets have a different mesh key
// or cluster name, and "outside" if it takes no part in this cluster and may hold VIPs in another one.

// outsiders reports the members that may be running but take no part in this cluster, because they have a different key or never joined.
func (n *Node) outsiders() problems {
	all := n.outsideHolders()
	for _, p := range n.Peers {
		explained := status.Apart(all, p.Name) || p.Mismatch != status.NoMismatch // already reported, or it runs an incompatible release
		isThisNode := n.Excluded.Code == arbiter.ReasonRenamed && n.Excluded.Subject == p.Name
		switch {
		case p.active() || explained:
		case p.Stranger && n.alone(): // the others may hear each other, so this node's key is the suspect
			if !status.Apart(all, n.Name) {
				all.add(otherKey, subject{member: n.Name}, p.Name)
			}
		case p.Stranger && p.Witness:
			all.add(otherKey.remedy("solovip invite; then, on each node, "+
				"run the command that it prints"), subject{member: p.Name}, n.Name)
		case p.Stranger:
			all.add(otherKey, subject{member: p.Name}, n.Name)
		case isThisNode: // the list has this very host under another name, which is reported elsewhere
		case p.Outside && p.neverHeard():
			all.add(neverJoined, subject{member: p.Name})
		}
	}
	return all
}

// outsideHolders reports holders that are known only from their VRRP adverts while some member is outside the cluster. Such a holder runs
// keepalived or belongs to another cluster, so it asks nobody for permission, and a split brain is possible.
func (n *Node) outsideHolders() (all problems) {
	if !slices.ContainsFunc(n.Peers, func(p Peer) bool { return p.Outside }) {
		return nil
	}
	next := status.Join
	if n.mixedReleases() {
		next = status.UpgradeAll
	}
	for _, h := range n.Holdings {
		// Advertiser is the name of a member if the adverts come from a member's address, and otherwise the address of an unknown host.
		if n.peer(h.Advertiser).Name != "" {
			all.add(outsideHolder, subject{member: h.Advertiser, claim: h.Name}, next)
		} else if h.Advertiser != "" {
			all.add(foreignHolder, subject{claim: h.Name}, h.Advertiser)
		}
	}
	return all
}

// lostPaths reports the reachable nodes whose reports arrive only through other members, or whose VRRP adverts do not arrive here.
func (n *Node) lostPaths() (all problems) {
	for _, p := range n.nodes() {
		if p.active() && p.Relayed {
			all.add(relayedOnly, subject{about: p.Name}, n.Name, meshPort(n.MeshPort))
		}
	}
	if n.Rehearsal.Link { // this node's dead port explains all lost adverts
		return all
	}
	var reported []string
	for _, h := range n.Holdings {
		// AdvertsLost is the name of the holder if its adverts have been missing for a while, and is empty otherwise.
		holder := h.AdvertsLost
		if !n.peer(holder).active() || slices.Contains(reported, holder) {
			continue
		}
		reported = append(reported, holder)
		where := h.LostIn
		if h.LostOn != "" {
			where += " on " + h.LostOn
		}
		all.add(advertsLost, subject{about: holder}, n.Name, where)
	}
	return all
}

// absentees reports the members that are unreachable, unless a problem in found already explains that.
func (n *Node) absentees(found problems) (all problems) {
	// AdvertsOnly marks a claim whose holder is known only from its VRRP adverts. If a node has never been heard in the mesh, that node is
	// probably the sender, and still runs keepalived.
	advertised := slices.IndexFunc(n.Holdings, func(h Holding) bool { return h.AdvertsOnly })
	for _, p := range n.Peers {
		// Apart reports whether a problem in found already says why the member takes no part in the cluster.
		explained := p.Stranger || status.Apart(found, p.Name)
		onlyWitness := p.Witness && len(n.Peers) == len(n.nodes())+1
		mayRunKeepalived := !p.Witness && p.neverHeard() && advertised >= 0
		switch {
		case p.active() || explained:
		// Alive says that the witness's etcd still answers, so its host is up, and only the mesh does not get through.
		case onlyWitness && n.Witness.Alive: // with several witnesses, the answer could be from a different one
			all.add(witnessUnheard, subject{member: p.Name}, meshPort(n.MeshPort))
		case p.Renews: // it renews its lease at the witness, so it is running
			all.add(meshBlocked, subject{member: p.Name}, meshPort(n.MeshPort))
		case mayRunKeepalived:
			all.add(advertsOnly, subject{member: p.Name}, n.Holdings[advertised].Name, n.Name, meshPort(n.MeshPort))
		case n.hearsAdvertsOf(p) && !p.Report.Leaving:
			all.add(onlyAdvertsArrive, subject{member: p.Name}, n.Name, p.Address.String(), meshPort(n.MeshPort))
		default:
			all = append(all, n.absent(p))
		}
	}
	return all
}

func (n *Node) hearsAdvertsOf(p Peer) bool {
	return slices.ContainsFunc(n.Holdings, func(h Holding) bool { return h.Advertiser == p.Name })
}

// absent returns the problem of a member of which nothing arrives. If this node reaches nobody, although some member is evidently running,
// then the fault is probably this node's own.
func (n *Node) absent(p Peer) health.Problem {
	problem := status.Absent(p.Name, p.Witness, p.Report.Leaving, n.Mode == arbiter.ModeQuorum)
	if !p.Report.Leaving && n.alone() && slices.ContainsFunc(n.Peers, n.hearsAdvertsOf) {
		problem.Next = n.regainContact()
	}
	return problem
}
