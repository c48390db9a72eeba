package diagnose

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/status"
)

// This file computes the status that a witness shows. A witness holds no VIPs and has no configuration for them, so it judges the cluster
// only by the reports that the members send.

// Survey judges a cluster by the reports of its members alone. It also returns the failover forecast of the claim that is worst off, or nil
// if the reports allow none.
func Survey(all []status.Heard) (status.Judgement, *status.Failover) {
	claims := map[string]bool{}
	var members []readiness.Member
	for _, h := range all {
		members = append(members, readiness.Sender(&h.Report, h.Fresh))
		for _, c := range h.Report.Claims {
			claims[c.Claim] = true
		}
	}
	var worst *status.Failover
	for _, claim := range slices.Sorted(maps.Keys(claims)) {
		worst = worst.Worse(failoverOf(all, claim, readiness.RankMembers(members, claim)))
	}
	j := status.Survey(all)
	demoteDifferences(j.Problems)
	return WithFailover(j, worst), worst
}

// failoverOf forecasts what would happen if the claim's holder lost power. It returns nil if the reports are not enough to tell.
func failoverOf(all []status.Heard, claim string, ranking readiness.Ranking) *status.Failover {
	failover := &status.Failover{Claim: claim, InMS: -1, CheckedMS: -1} // -1 means that the time is not known
	if ranking.Holder().Name == "" {
		failover.Why = "no holder of " + claim + " is known"
		return failover
	}
	reportOf := func(name string) *arbiter.Report {
		return &all[slices.IndexFunc(all, func(h status.Heard) bool { return h.Report.Node == name })].Report
	}
	backups := ranking.Without(ranking.Holder().Name)
	for i, n := range backups.Nodes {
		backups.Nodes[i].Spoiled = readiness.Spoiled(claim, reportOf(n.Name), reportOf(ranking.Holder().Name))
	}
	outlook := backups.Failover()
	failover.Node = outlook.Taker.Name
	failover.Why = outlook.Why
	if failover.Why != "" {
		return failover
	}
	i := slices.IndexFunc(all, func(h status.Heard) bool { return h.Report.Node == failover.Node })
	// There is no forecast if another program chooses the leader, or if the next node has not reported a failover time. Only that node
	// knows whether it would get permission.
	if outlook.Led || all[i].Report.FailoverMS == 0 {
		return nil
	}
	taker := all[i]
	failover.Ready = true
	failover.InMS = taker.Report.FailoverMS
	rehearsal := taker.Report.Rehearsal
	// The next node regularly rehearses a takeover, and CheckedMS is the age of that test. Clock and At are both on that node's clock, so
	// their difference is the age when the report was made. AgeMS adds the time since the report arrived.
	if rehearsal.At != 0 {
		failover.CheckedMS = max(0, taker.Report.Clock-rehearsal.At) + taker.AgeMS
		failover.Unchecked = rehearsal.Unchecked
	}
	return failover
}
