package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/wording"
)

// A backup can be broken for months without anybody noticing, until a failover needs it. So every node regularly tests what a takeover
// would need, for example that the voters answer in time and that its disk can be written. These tests are called the rehearsal.
//
// They cast no vote and start no service. A failed test shows in the status and in the ranking, but never prevents a failover. A finding is
// a problem by which the nodes are ranked.

type (
	// Rehearse is an event that makes the node test its voters. The daemon has to send it once per RehearseEvery. Checks lists the tests
	// that apply to this host.
	Rehearse struct{ Checks []arbiter.Check }
	// Rehearsed is an event with the result of one test that the daemon runs itself, at the same interval.
	Rehearsed struct {
		Check   arbiter.Check
		Err     error
		Next    string // with Err: the remedy
		Skipped bool   // the test cannot be run on this host
	}
)

func (Rehearse) event()  {}
func (Rehearsed) event() {}

const (
	// RehearseEvery is how often the checks are made. The disk is tested less often.
	RehearseEvery = 5 * time.Second
	// staleAfter is the age at which a result counts as failed, because the test must be hanging. The disk has diskStaleAfter.
	staleAfter     = 4 * RehearseEvery
	diskStaleAfter = time.Minute
)

// rehearsal holds the latest result of each takeover test.
type rehearsal struct {
	checks  []arbiter.Check // the tests that apply to this host; nil if the node runs none
	results map[arbiter.Check]result
}

// result is the last result of a check.
type result struct {
	Rehearsed
	at       time.Time // when the result arrived, or since when the first one has been awaited
	failures int       // failures in a row; a single one may be a lost packet, or systemd being upgraded
}

// rehearse starts the next test of the voters, and records the result of the previous one. A test that has only just begun to apply is
// recorded as skipped, which starts its clock for staleAfter.
func (n *Node) rehearse(now time.Time, checks []arbiter.Check) {
	// On the first call there is no previous test of the voters, so that result counts as skipped.
	voters := Rehearsed{Check: arbiter.CheckVoters, Skipped: n.rehearsal.checks == nil}
	for _, check := range checks {
		_, known := n.rehearsal.results[check]
		appliesAgain := n.rehearsal.checks != nil && !slices.Contains(n.rehearsal.checks, check) // its old result would count as stale
		if !known || appliesAgain {
			n.rehearsal.note(now, Rehearsed{Check: check, Skipped: true})
		}
	}
	n.rehearsal.checks = checks
	// late names a voter that did not answer the previous test question within half of the hold time, which is the longest that a real
	// takeover waits for a vote.
	late := n.keeper.Rehearse(now)
	if late != "" {
		voters.Err = wording.VoterLate(late, n.cfg.Timing.Hold/2).Err()
		voters.Next = wording.PingVoter(n.peers.by[late].addr.String()).String()
	}
	n.rehearsal.note(now, voters)
}

// note keeps a result.
func (r *rehearsal) note(now time.Time, ev Rehearsed) {
	is := result{Rehearsed: ev, at: now}
	if ev.Err != nil {
		is.failures = r.results[ev.Check].failures + 1
	}
	if r.results == nil {
		r.results = map[arbiter.Check]result{}
	}
	r.results[ev.Check] = is
}

// rehearsed summarises the tests for the node's report, and returns one failure with its remedy, if there is any. The summary is as old
// as the oldest successful test.
func (n *Node) rehearsed(now time.Time) (sum arbiter.Rehearsal, failed diagnose.Failure) {
	if n.rehearsal.checks == nil {
		return sum, failed
	}
	oldest := now
	for _, check := range n.rehearsal.checks {
		last := n.rehearsal.results[check]
		switch found := last.finding(now); {
		case found.Code == readiness.RehearsalStale:
			failed = diagnose.Failure{Why: found.String(), Next: wording.ReadLogOrRestart.String()}
		case found.Code != "":
			failed = diagnose.Failure{Why: found.String(), Next: last.Next}
		case last.Skipped || last.Err != nil:
			sum.Unchecked = append(sum.Unchecked, check)
		case last.at.Before(oldest):
			oldest = last.at
		}
	}
	// A backup that cannot tell whether its guarded services are running ("blind") could not start them after a failover either.
	if i := slices.IndexFunc(n.inOrder(), (*claim).isBlind); i >= 0 {
		failed = diagnose.Failure{Why: n.inOrder()[i].blindFinding().String(), Next: wording.ReadLog.String()}
	}
	// The targets are third parties on the link, such as the router. One that answers a peer but not this node shows a dead port. The loop
	// runs backwards so that the first such target is the one that is reported.
	for _, t := range slices.Backward(n.targets) {
		if dead := n.linkFinding(now, t); dead.Code != "" {
			failed = diagnose.Failure{Why: dead.String(), Next: wording.CheckCable(t.Interface).String(), Link: true}
		}
	}
	sum.At = oldest.UnixMilli()
	sum.Failed = cmp.Or(failed.Why, n.roleWarning())
	return sum, failed
}

// isStale reports whether the result is too old to prove anything.
func (r result) isStale(now time.Time) bool {
	limit := staleAfter
	if r.Check == arbiter.CheckDisk {
		limit = diskStaleAfter
	}
	return now.Sub(r.at) > limit
}

// finding returns why the test counts as failed, or the zero Finding. It takes two failures in a row, or a stale result.
func (r result) finding(now time.Time) readiness.Finding {
	switch {
	case r.isStale(now):
		return readiness.Found(readiness.RehearsalStale, string(r.Check))
	case r.failures < 2:
		return readiness.Finding{}
	case r.Check == arbiter.CheckVoters:
		return readiness.Found(readiness.VoterLate, r.Err.Error())
	}
	return readiness.Found(readiness.RehearsalFails, r.Err.Error())
}

// rehearsalFindings returns the failed tests as findings, which count against this node for all claims. A problem with a systemd unit is
// left out if it is already reported for the claims that use the unit.
func (n *Node) rehearsalFindings(now time.Time) (all []readiness.Finding) {
	// n.found has the problems that the daemon has reported for single claims, by their kind.
	unitsAreNamed := n.found[readiness.UnitMasked] != nil || n.found[readiness.UnitNotLoaded] != nil
	for _, check := range n.rehearsal.checks {
		toldByClaim := check == arbiter.CheckUnits && unitsAreNamed // one masked unit must not stop the failback of every claim
		if found := n.rehearsal.results[check].finding(now); found.Code != "" && !toldByClaim {
			all = append(all, found)
		}
	}
	return all
}

// roleWarning describes a database replica on this node for which the role command, which tells a primary from a replica, gives a warning.
// It returns "" if there is none.
func (n *Node) roleWarning() string {
	for _, c := range n.inOrder() {
		if guard := c.services.roles.warns; guard != "" {
			return readiness.Found(readiness.RoleWarns, guard).String()
		}
	}
	return ""
}
