package diagnose

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// Observed returns the problems between this node and others that only this node may see, so that it has to report them.
func Observed(n *Node) []health.Problem {
	return slices.Concat(n.vacancies(true, nil), n.otherModes(), n.lostQuorum(), n.ignoredBlock(), n.outsiders(), n.lostPaths(),
		n.differentClaims(), n.differentTimings(), n.warmUp(), n.partingVote(), n.futileChecks(), n.missingChecks())
}

// Cluster returns how the cluster stands, by the reports of all members and what this node sees. own is this node's report,
// without problems. Later rules look at what earlier ones have found, so that one cause is told once.
func Cluster(n *Node, own arbiter.Report) (j status.Judgement) {
	own.Problems = slices.Concat(Local(n), Observed(n))
	heard := append([]status.Heard{{Report: own.Sorted(), Fresh: true}}, n.Heard()...)
	all := slices.Concat(status.Meet(heard), n.unsafeModes(), n.forcedHolds(), n.membership(), n.witnessFailures())
	all = append(all, n.vacancies(false, all)...)
	unplugged := n.alone() && slices.ContainsFunc(n.Claims, hasLinkDown)
	switch {
	case unplugged: // that explains the silence of all others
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
		return "protected against split brain; the bucket votes and both nodes are reachable"
	case !n.Mode.Permits(): // with a claim it would be unsafe
		return "this node has no vrrp_instance, so it holds no VIP"
	}
	return "protected against split brain; all voters are reachable"
}

// WithFailover makes sure that a cluster is not OK while a failover would not work. So a finding needs no problem of its own.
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
