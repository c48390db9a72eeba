package diagnose

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// This file puts together the verdict that `solovip status` shows for the whole cluster. It runs the rules in the other files of this
// package. It then "demotes" the problems that are only consequences of others: they are marked as secondary, so that the operator sees the
// cause first.
//
// A vacancy is a claim without a holder.

// Observed returns the problems that this node sees between itself and other members, such as lost adverts or different configurations. The
// others may be unable to see them, so the caller puts them into this node's reports.
func Observed(n *Node) []health.Problem {
	// With true, vacancies covers only the claims that no other active node has configured. Cluster adds the remaining ones.
	return slices.Concat(n.vacancies(true, nil), n.otherModes(), n.lostQuorum(), n.ignoredBlock(), n.outsiders(), n.lostPaths(),
		n.differentClaims(), n.differentTimings(), n.warmUp(), n.partingVote(), n.futileChecks(), n.missingChecks())
}

// Cluster returns the verdict and the problems of the whole cluster, from the reports of all members and from what this node sees. own is
// this node's report, whose problems Cluster fills in. The order of the rules matters: later ones look at what earlier ones have found, so
// that each cause is reported once.
func Cluster(n *Node, own arbiter.Report) (j status.Judgement) {
	own.Problems = slices.Concat(Local(n), Observed(n))
	heard := append([]status.Heard{{Report: own.Sorted(), Fresh: true}}, n.Heard()...)
	// Meet collects the problems in all reports, and adds those that show only in a comparison, such as two holders of one claim.
	all := slices.Concat(status.Meet(heard), n.unsafeModes(), n.forcedHolds(), n.membership(), n.witnessFailures())
	all = append(all, n.vacancies(false, all)...)
	unplugged := n.alone() && slices.ContainsFunc(n.Claims, hasLinkDown)
	switch {
	case unplugged: // this node's own link is down, which explains why it reaches nobody
		all = slices.DeleteFunc(all, func(p health.Problem) bool { return p.Kind == health.Witness })
	case n.Unlisted: // the members do not talk to this node, so it cannot tell who is missing
	default:
		all = append(all, n.absentees(all)...) // unreachable members that no problem explains yet
		all = n.mergeWitness(all)              // one problem instead of two for a witness that is off
		all = n.withSpares(all)                // claims that no node would take over
	}
	j.Judge(all, n.whyOK()) // ranks the problems, and takes the verdict from the worst one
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
	case !n.Mode.Permits(): // this mode does not prevent split brain, so a node with a claim would have been reported as unsafe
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
