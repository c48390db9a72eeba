package diagnose

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/permission"
)

// unsafeModes finds the nodes that can hold without permission.
func (n *Node) unsafeModes() (all problems) {
	mayHold := !n.isExcluded() && len(n.Holdings) > 0
	if mayHold && !n.Mode.Permits() {
		all.add(unsafeMode, subject{}, n.ModeInWords)
	}
	for _, p := range n.nodes() {
		takesUnasked := p.Fresh && !p.Report.Mode.Permits() && p.abstention() == nil
		if takesUnasked && n.Mode.Permits() {
			all.add(unsafePeer, subject{member: p.Name}, p.Report.Mode.String())
		}
	}
	return all
}

// abstention returns what a peer reports if it takes nothing because its file sets a mode without permission.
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

// otherModes finds the members whose files set another mode than the agreed one. They hold and promise nothing.
func (n *Node) otherModes() (all problems) {
	if !n.Mode.Permits() {
		return nil
	}
	agreed := n.Agreed.Mode
	known := func(p Peer) bool { return p.active() && p.Report.Mode.Permits() && p.Report.Epoch <= n.Agreed.Epoch }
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

// lostQuorum finds that the file has lost a member's line. Three nodes are in mode quorum without a line about the mode.
func (n *Node) lostQuorum() (all problems) {
	agreed := n.AgreedBefore
	if agreed.Mode == arbiter.ModeQuorum && n.Mode.ByEvidence() {
		all.add(quorumLost, subject{member: n.Name}, n.Mode.String(), agreed.Mode.String(), agreed.String())
	}
	return all
}

// ignoredBlock finds that this node takes part by the agreed list, and its cluster block needs a correction.
func (n *Node) ignoredBlock() (all problems) {
	if n.MembersError != "" && !n.isExcluded() {
		all.add(blockIgnored, subject{member: n.Name}, n.MembersError)
	}
	return all
}

// membership finds what has to be corrected in the list of members.
func (n *Node) membership() (all problems) {
	witnessAsNode := slices.IndexFunc(n.nodes(), func(p Peer) bool { return p.Report.Witness })
	onlyTwoVoters := n.Mode == arbiter.ModeQuorum && len(n.Agreed.List) == 2 && n.Bucket == nil
	why := n.Excluded
	switch {
	case n.isExcluded() && n.otherModes() != nil: // that is the cause
	case n.isExcluded() && n.lostQuorum() != nil:
		return n.lostQuorum()
	case n.isExcluded() && !n.Mode.Permits():
		all.add(blockLost, subject{}, why.Text)
	case why.Code == arbiter.ReasonNotMember:
		all.add(notMember, subject{}, why.Text, n.Name, why.Subject)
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
