package diagnose

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

// outsiders finds the members that take no part in this cluster, but may run.
func (n *Node) outsiders() problems {
	all := n.outsideHolders()
	for _, p := range n.Peers {
		explained := status.Apart(all, p.Name) || p.Mismatch != status.NoMismatch
		isThisNode := n.Excluded.Code == arbiter.ReasonRenamed && n.Excluded.Subject == p.Name
		switch {
		case p.active() || explained:
		case p.Stranger && n.alone(): // the others may hear each other, so this node's key is the suspect
			if !status.Apart(all, n.Name) {
				all.add(otherKey, subject{member: n.Name}, p.Name)
			}
		case p.Stranger && p.Witness:
			all.add(otherKey.remedy("solovip invite; then run the command that it prints on each node"), subject{member: p.Name}, n.Name)
		case p.Stranger:
			all.add(otherKey, subject{member: p.Name}, n.Name)
		case isThisNode:
		case p.Outside && p.neverHeard():
			all.add(neverJoined, subject{member: p.Name})
		}
	}
	return all
}

// outsideHolders finds who holds a claim by adverts alone while a member is outside: it runs keepalived, or is in another cluster.
func (n *Node) outsideHolders() (all problems) {
	if !slices.ContainsFunc(n.Peers, func(p Peer) bool { return p.Outside }) {
		return nil
	}
	next := status.Join
	if n.mixedReleases() {
		next = status.UpgradeAll
	}
	for _, h := range n.Holdings {
		if n.peer(h.Advertiser).Name != "" {
			all.add(outsideHolder, subject{member: h.Advertiser, claim: h.Name}, next)
		} else if h.Advertiser != "" {
			all.add(foreignHolder, subject{claim: h.Name}, h.Advertiser)
		}
	}
	return all
}

// lostPaths finds the active nodes whose direct messages or adverts do not arrive here.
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

// absentees finds the members that are not heard, unless a problem in found says why.
func (n *Node) absentees(found problems) (all problems) {
	advertised := slices.IndexFunc(n.Holdings, func(h Holding) bool { return h.AdvertsOnly })
	for _, p := range n.Peers {
		explained := p.Stranger || status.Apart(found, p.Name)
		onlyWitness := p.Witness && len(n.Peers) == len(n.nodes())+1
		mayRunKeepalived := !p.Witness && p.neverHeard() && advertised >= 0
		switch {
		case p.active() || explained:
		case onlyWitness && n.Witness.Alive: // with several, the answer may be another one's
			all.add(witnessUnheard, subject{member: p.Name}, meshPort(n.MeshPort))
		case p.Renews:
			all.add(meshBlocked, subject{member: p.Name}, meshPort(n.MeshPort))
		case mayRunKeepalived:
			all.add(advertsOnly, subject{member: p.Name}, n.Holdings[advertised].Name, n.Name, meshPort(n.MeshPort))
		default:
			all = append(all, status.Absent(p.Name, p.Witness, p.Report.Leaving, n.Mode == arbiter.ModeQuorum))
		}
	}
	return all
}
