package diagnose

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node/permission"
)

// This file reports problems with the cluster's mode and its list of members. The members agree on both and store them, so a node's
// configuration file can disagree with what is in force. Such a node may be "excluded", and then holds no VIP. Mode.Permits is true for the
// modes in which a node needs permission to hold a VIP, which are the ones that prevent split brain. The texts are in table.go.

// unsafeModes reports the nodes that can hold a VIP without permission, so that a split brain is possible.
func (n *Node) unsafeModes() (all problems) {
	mayHold := !n.isExcluded() && len(n.Holdings) > 0
	if mayHold && !n.Mode.Permits() {
		all.add(unsafeMode, subject{}, n.ModeInWords)
	}
	for _, p := range n.nodes() {
		// Fresh says that the peer's report is recent. An old one may come from a node that has been switched off since.
		takesUnasked := p.Fresh && !p.Report.Mode.Permits() && p.abstention() == nil
		if takesUnasked && n.Mode.Permits() {
			all.add(unsafePeer, subject{member: p.Name}, p.Report.Mode.String())
		}
	}
	return all
}

// abstention returns the problems with the list of members that a peer reports about itself, if the peer is configured for a mode without
// permission. Such a peer could normally take a VIP unasked. But if it reports such a problem, it knows that it disagrees with the cluster
// and takes no VIP, so it is no danger.
func (p Peer) abstention() (all problems) {
	if p.Report.Mode.Permits() {
		return nil
	}
	for _, reported := range p.Report.Problems {
		if reported.Kind == health.Members && reported.Member == p.Name {
			all = append(all, reported)
		}
	}
	return all
}

// otherModes reports the members whose configuration sets a different mode than the agreed one. They neither hold nor vote. If no node is
// left in the agreed mode, the change was probably intended, and the remedy is to reset the members instead of undoing it.
func (n *Node) otherModes() (all problems) {
	if !n.Mode.Permits() {
		return nil
	}
	agreed := n.Agreed.Mode
	// known reports whether this node can tell if the peer's mode is wrong. A peer with a newer list (a higher epoch) may be following an
	// agreement that this node has missed, so it is not judged. Nor is a peer in a mode without permission: the loop below passes on the
	// problems that such a peer reports about itself.
	known := func(p Peer) bool { return p.active() && p.Report.Mode.Permits() && p.Report.Epoch <= n.Agreed.Epoch }
	// served says that some node still runs in the agreed mode. If the operator has switched every node from lease to quorum, none does,
	// and the advice is to reset the members instead of editing all files back.
	served := n.Mode == agreed || slices.ContainsFunc(n.nodes(), func(p Peer) bool { return known(p) && p.Report.Mode == agreed })
	check := func(name string, mode arbiter.Mode, witness bool) {
		r := otherMode
		unit := "solovip"
		if witness {
			unit = "solovip-witness"
		} else if !served {
			r = allInOtherMode
		}
		if mode != agreed {
			all.add(r, subject{member: name}, mode.String(), agreed.String(), permission.ModeBack(agreed, mode), unit)
		}
	}
	check(n.Name, n.Mode, false)
	for _, p := range n.Peers {
		if known(p) {
			check(p.Name, p.Report.Mode, p.Witness)
		} else if p.active() {
			all = append(all, p.abstention()...)
		}
	}
	return all
}

// lostQuorum reports a cluster that has left mode quorum by accident. Three nodes are in that mode by default, so deleting one member's
// line from the configuration also changes the mode.
func (n *Node) lostQuorum() (all problems) {
	// The node is then in mode veto (ByEvidence). In that mode a node takes a VIP unless a peer or the network shows another holder, so a
	// split brain is possible. AgreedBefore is the list that the members had agreed on before the edit, and the other nodes may still hold
	// VIPs by it.
	agreed := n.AgreedBefore
	if agreed.Mode == arbiter.ModeQuorum && n.Mode.ByEvidence() {
		all.add(quorumLost, subject{member: n.Name}, n.Mode.String(), agreed.Mode.String(), agreed.String())
	}
	return all
}

// ignoredBlock reports a cluster block that needs a correction, although this node still takes part by using the agreed list.
func (n *Node) ignoredBlock() (all problems) {
	if n.MembersError != "" && !n.isExcluded() {
		all.add(blockIgnored, subject{member: n.Name}, n.MembersError)
	}
	return all
}

// membership returns the most important problem with the list of members, if there is one.
func (n *Node) membership() (all problems) {
	// The list may name a member as a node, although that member reports that it runs as a witness.
	witnessAsNode := slices.IndexFunc(n.nodes(), func(p Peer) bool { return p.Report.Witness })
	// A majority of two members is both of them, so without a bucket as the third voter the cluster survives no failure.
	onlyTwoVoters := n.Mode == arbiter.ModeQuorum && len(n.Agreed.List) == 2 && n.Bucket == nil
	why := n.Excluded
	switch {
	case n.isExcluded() && n.otherModes() != nil: // otherModes already reports the cause
	case n.isExcluded() && n.lostQuorum() != nil:
		return n.lostQuorum()
	case n.isExcluded() && !n.Mode.Permits():
		all.add(blockLost, subject{}, why.Text)
	// The list lacks this node, and Subject is the address with which it would have to be added.
	case why.Code == arbiter.ReasonNotMember:
		all.add(notMember, subject{}, why.Text, n.Name, why.Subject)
	// The list has this node's address under a different name, which is in Subject.
	case why.Code == arbiter.ReasonRenamed:
		m, _ := n.Agreed.Member(why.Subject)
		all.add(renamed, subject{}, why.Subject, n.Name, m.Address.String())
	case n.isExcluded():
		all.add(excluded, subject{}, why.Text)
	case witnessAsNode >= 0 && n.Mode.Permits():
		m, _ := n.Agreed.Member(n.Peers[witnessAsNode].Name)
		all.add(wrongRole, subject{}, n.Peers[witnessAsNode].Name, m.Address.String())
	case onlyTwoVoters:
		all.add(twoVoters, subject{})
	}
	return all
}
