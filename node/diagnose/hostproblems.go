package diagnose

import "github.com/solovip/solovip/health"

// A problem of the host may mean that a failover to this host would not work. The status must not say "DEGRADED: the notify script cannot
// be run" and, below that, "failover ready". So each rule about the host has to say what its problem means for a takeover. The type in
// this file has no way to add a problem without that.

// The meanings, by shorter names.
const (
	spares             = health.SparesTakeover
	spoils             = health.SpoilsTakeover
	spoilsUnlessShared = health.SpoilsUnlessShared
)

// hostProblems is a list of a host's problems, in the order in which rules have found them.
type hostProblems struct{ list []health.Problem }

func (all *hostProblems) add(takeover health.Takeover, r Row, s subject, details ...string) {
	all.include(takeover, r.of(s, details...))
}

// include adds problems that are worded already.
func (all *hostProblems) include(takeover health.Takeover, worded ...health.Problem) {
	for _, p := range worded {
		p.Takeover = takeover
		all.list = append(all.list, p)
	}
}
