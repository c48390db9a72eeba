package diagnose

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// This file puts together the verdict that `solovip status` shows for the whole cluster. It runs the rules in the other files of this
// package, and then hides the problems that are only consequences of others, so that the operator sees the cause first. A claim is a
// resource group: VIPs and services that move together. A vacancy is a claim without a holder, and a spare is a node that could take it
// over. In a mode that "permits", a node needs permission from the witness or from a majority to hold a claim. To "demote" a problem is to
// mark it as a mere consequence.

// Observed returns the problems that this node sees between itself and other members, such as lost adverts or different configurations. The
// others may be unable to see them, so the caller puts them into this node's reports.
func Observed(n *Node) []health.Problem {
	return slices.Concat(n.vacancies(true, nil), n.otherModes(), n.lostQuorum(), n.ignoredBlock(), n.outsiders(), n.lostPaths(),
		n.differentClaims(), n.differentTimings(), n.warmUp(), n.partingVote(), n.futileChecks(), n.missingChecks())
}

// Cluster returns the verdict and the problems of the whole cluster, from the reports of all members and from what this node sees. own is
// this node's report, whose problems Cluster fills in. The order of the rules matters: later ones look at what earlier ones have found, so
// that each cause is reported once.
func Cluster(n *Node, own arbiter.Report) (j status.Judgement) {
	own.Problems = slices.Concat(Local(n), Observed(n))
	heard := append([]status.Heard{{Report: own.Sorted(), Fresh: true}}, n.Heard()...)
	all := slices.Concat(status.Meet(heard), n.unsafeModes(), n.forcedHolds(), n.membership(), n.witnessFailures())
	all = append(all, n.vacancies(false, all)...)
	unplugged := n.alone() && slices.ContainsFunc(n.Claims, hasLinkDown)
	switch {
	case unplugged: // this node's own link is down, which explains why it reaches nobody
		all = slices.DeleteFunc(all, func(p health.Problem) bool { return p.Kind == health.Witness })
	case n.Unlisted: // the members do not talk to this node, so it cannot tell who is missing
	default:
		all = append(all, n.absentees(all)...)
		all = n.mergeWitness(all)
		all = n.withSpares(all)
	}
	j.Judge(all, n.whyOK())
	n.demoteIsolation(j.Problems)
	n.demoteMovedWitness(j.Problems)
	demoteDifferences(j.Problems)
	return WithFailover(j, n.Failover)
}

// whyOK returns what the status says if there is no problem.
func (n *Node) whyOK() string {
	switch {
	case n.Mode == arbiter.ModeLease:
		return "protected against split brain; the witness and all nodes are reachable"
	case n.Bucket != nil:
		return "protected against split brain; the object-store bucket can vote, and both nodes are reachable"
	case !n.Mode.Permits(): // a node with a claim would have been reported as unsafe in this mode
		return "this node has no vrrp_instance, so it holds no VIP"
	}
	return "protected against split brain; all voters are reachable"
}

// WithFailover adds a problem to an OK judgement if the forecast f says that a failover would not work. This catches every obstacle to a
// failover that has no rule of its own. f may be nil.
func WithFailover(j status.Judgement, f *status.Failover) status.Judgement {
	wouldFail := f != nil && !f.Ready
	if j.Verdict == health.OK && wouldFail {
		j.Judge(problems{noFailover.of(subject{claim: f.Claim}, f.Why)}, j.Why)
	}
	return j
}

func hasLinkDown(c Claim) bool {
	return slices.ContainsFunc(c.Instances, func(in Instance) bool { return in.Fault.Code == arbiter.ReasonLinkDown })
}
