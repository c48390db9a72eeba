package diagnose

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/status"
)

// Survey returns how a cluster stands by the reports of its members alone, and whether a failover would work. That is what a witness knows.
func Survey(all []status.Heard) (status.Judgement, *status.Failover) {
	claims := map[string]bool{}
	for _, h := range all {
		for _, c := range h.Report.Claims {
			claims[c.Claim] = true
		}
	}
	var worst *status.Failover
	for _, claim := range slices.Sorted(maps.Keys(claims)) {
		worst = worst.Worse(failoverOf(all, claim))
	}
	return WithFailover(status.Survey(all), worst), worst
}

// failoverOf returns what would follow if the claim's holder lost power; nil: the reports do not tell.
func failoverOf(all []status.Heard, claim string) *status.Failover {
	var nodes []readiness.Node
	for i := range all {
		if r := &all[i].Report; !r.Witness {
			nodes = append(nodes, readiness.Judge(readiness.Member{Name: r.Node, Report: r, Heard: all[i].Fresh}, claim))
		}
	}
	ranking := readiness.Rank(nodes)
	is := &status.Failover{Claim: claim, InMS: -1, CheckedMS: -1}
	if ranking.Holder().Name == "" {
		is.Why = "no holder of " + claim + " is known"
		return is
	}
	outlook := ranking.Without(ranking.Holder().Name).Failover()
	is.Node = outlook.Taker.Name
	is.Why = outlook.Why
	if is.Why != "" {
		return is
	}
	i := slices.IndexFunc(all, func(h status.Heard) bool { return h.Report.Node == is.Node })
	if outlook.Led || all[i].Report.FailoverMS == 0 { // only the taker knows whether it would get permission
		return nil
	}
	taker := all[i]
	is.Ready = true
	is.InMS = taker.Report.FailoverMS
	if rehearsal := taker.Report.Rehearsal; rehearsal.At != 0 {
		is.CheckedMS = max(0, taker.Report.Clock-rehearsal.At) + taker.AgeMS
		is.Unchecked = rehearsal.Unchecked
	}
	return is
}
