package node

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node/diagnose"
)

// reports sends this node's reports to the mesh.
type reports struct {
	n       *Node
	seq     uint64
	next    time.Time      // when the next one is due even if nothing has changed
	at      time.Time      // when the last one was made
	look    time.Time      // when a change is reported that came too soon after the last report; zero: there is none
	last    arbiter.Report // to detect changes
	news    bool           // the last report lacks something that a claim has said since
	unsure  bool           // any claim may have something new to say
	changes int            // grows with each Step that may have changed the problems
	own     reviewed       // the problems in the report
	seen    reviewed       // those that Seen returns
	// layout is a digest of which claim has which addresses and services; differ says that another node's layout is
	// different.
	layout string
	differ bool

	configured  map[string]bool // the addresses of all claims
	namesChecks bool
}

const (
	// claimsPerMS limits the rate of reports: the pause after each is 1 ms for this many claims. To encode and to decode them takes
	// about a tenth of that time.
	claimsPerMS = 4
	// fewClaims is how many claims are so few that each Step may look at all of them.
	fewClaims = 64
	// fewPeers is how many peers are so few that all may report at the same instant.
	fewPeers = 4
)

// fallIn makes the next report due now if it is due soon. It is called when a peer's report arrives. The members of a small cluster
// then report together, and each is woken once for all reports. No report is later than it would have been.
func (r *reports) fallIn(now time.Time) {
	if r.n.cfg.Together && now.Before(r.next) && r.dueSoon(now) && len(r.n.peers.by) <= fewPeers {
		r.next = now
	}
}

func (r *reports) dueSoon(now time.Time) bool { return r.next.Sub(now) <= reportEvery/2 }

// settle notes what the settled claims have to say, and sends a report if that is new, and at intervals.
func (r *reports) settle(now time.Time) {
	if r.mute() {
		return
	}
	r.compare(now)
	if r.look = (time.Time{}); r.n.agenda.all {
		r.unsure = true
	} else {
		for _, c := range r.n.agenda.turn {
			r.note(now, c)
		}
	}
	if r.unsure || r.news || r.n.agenda.round || !now.Before(r.next) {
		r.publish(now)
	}
}

// mute reports whether there is nobody to report to, or nothing to say yet. A member that is alone on its list still speaks: others may have
// to learn that they were removed, or to tell it that the list is out of date.
func (r *reports) mute() bool {
	return len(r.n.peers.by) == 0 && !r.n.keeper.Needed() || r.n.started.IsZero()
}

// note keeps what the claim has to say for the next report.
func (r *reports) note(now time.Time, c *claim) {
	if is := c.at(now).report(); is != c.said {
		c.said, r.news = is, true
		r.changes++
	}
}

// publish sends a report if it differs from the last one or is due.
func (r *reports) publish(now time.Time) {
	// A report has all claims. With a thousand of them, one report for each change would take more time than
	// everything else.
	pause := max(reportEvery, time.Duration(len(r.n.claims)/claimsPerMS)*time.Millisecond)
	if soonest := r.at.Add(pause); len(r.n.claims) > fewClaims && now.Before(soonest) {
		r.look = soonest
		return
	}
	r.at = now
	r.n.learnCommonChecks(now)
	next := r.report(now)
	if !next.Same(r.last) || !now.Before(r.next) {
		o := r.n.ifHolderLost(now)
		next.Blocked, next.BlockedCode = o.blocked.Text, o.blocked.Code
		next.Tried = r.n.triedVIPs(now)
		next.FailoverMS = o.serves.Milliseconds()
		if next.Rehearsal, _ = r.n.rehearsed(now); r.n.rehearsal.checks != nil {
			next.Needs, next.Rehearsal.LagMS = r.n.needed(now), o.Lag.Milliseconds()
		}
		r.last = next
		r.seq++
		next.Seq = r.seq
		r.next = now.Add(reportEvery)
		r.n.emit(Publish{next})
	}
}

// due returns when publish has to be called again.
func (r *reports) due() time.Time {
	if !r.look.IsZero() {
		return r.look
	}
	return r.next
}

// publishNow sends a report as soon as possible, changed or not.
func (r *reports) publishNow(now time.Time) {
	if r.next = now; !r.mute() {
		r.unsure = true
		r.publish(now)
	}
}

// publishClaim is publishNow for news of one claim. It looks at the others only if the present Step settles several.
func (r *reports) publishClaim(now time.Time, c *claim) {
	r.next = now
	if !r.mute() {
		// Another claim of this Step may have changed already, and its entry must not say that nothing runs here.
		r.unsure = r.unsure || r.n.agenda.all || len(r.n.agenda.turn) > 1
		r.note(now, c)
		r.publish(now)
	}
}

// report returns this node's report. Nobody may change its claims: reports that say the same of them share the list.
func (r *reports) report(now time.Time) arbiter.Report {
	n := r.n
	next := arbiter.Report{
		Node: n.cfg.Name, Incarnation: n.kept.Incarnation, Mode: n.cfg.Mode, Leaving: n.stopped, Left: n.keeper.LeftForGood(), Store: n.keeper.Store(),
	}
	next.Layout, next.Disk, next.Runs = r.layout, n.disk, n.keeper.Runs.List()
	next.Answering, next.Silent = n.targets.in(TargetAnswers), n.targets.in(TargetSilent)
	next.Ranks = true
	next.Findings = readiness.Encode(n.rehearsalFindings(now))
	next.Passing = n.checks.Passing(n.tracked)
	r.compare(now)
	if members, digest := n.keeper.Members(); n.keeper.Needed() {
		next.Epoch, next.Members, next.Founding, next.Wait = members.Epoch, digest, n.keeper.Founding(), n.keeper.Wait(now)
		next.Apart, next.StartWait, next.Parting = n.keeper.Apart(), n.keeper.StartWait(), n.keeper.Parting(now)
	}
	if next.Claims = r.last.Claims; r.unsure {
		for _, c := range n.inOrder() {
			r.note(now, c)
		}
	}
	if r.news || len(next.Claims) != len(n.claims) {
		next.Claims = make([]arbiter.ClaimReport, 0, len(n.claims))
		for _, c := range n.inOrder() {
			next.Claims = append(next.Claims, c.said)
		}
	}
	next.Clock = now.UnixMilli()
	next.Problems = health.Told(slices.Clone(r.ownProblems(now)))
	next.Spoilers = readiness.Spoilers(r.seen.all, r.own.all) // the daemon has supplied the first list for the previous report
	r.news, r.unsure = false, false
	return next
}

// reviewEvery is how soon a problem is found that only the passing of time brings.
const reviewEvery = 900 * time.Millisecond

// reviewed are problems that were found by looking at all claims. That is not done for each report: the problems are for people.
type reviewed struct {
	at    time.Time
	under int // reports.changes and surroundings.number together, at that time
	all   []health.Problem
}

// problems returns what find finds, or has found lately. A change shows at once, or with many claims within 3 ms for each of them.
// Nobody may change the result.
func (r *reviewed) problems(now time.Time, n *Node, find func() []health.Problem) []health.Problem {
	under := n.reports.changes + n.agenda.around.number
	var pause time.Duration
	if len(n.claims) > fewClaims {
		pause = time.Duration(len(n.claims)) * 3 * time.Millisecond
	}
	if n.agenda.window.Overloaded(now) {
		pause *= 4 // renewals matter more
	}
	if under == r.under {
		pause = max(pause, reviewEvery)
	}
	if r.at.IsZero() || now.Sub(r.at) >= pause {
		*r = reviewed{now, under, find()}
	}
	return r.all
}

// ownProblems returns the problems of this node itself, for its reports and for the history.
func (r *reports) ownProblems(now time.Time) []health.Problem {
	return r.own.problems(now, r.n, func() []health.Problem { return diagnose.Local(view{r.n, now}.localFacts()) })
}

// report returns the claim's part of the report.
func (s sight) report() arbiter.ClaimReport {
	why := s.barred()
	r := arbiter.ClaimReport{
		Claim: s.cfg.Name, State: s.state().String(), Holds: s.holds(), Guards: s.services.Held.MayRun(),
		Token: s.permission.Known(), Priority: s.priority(), Address: s.address, Barred: why.Text, BarredCode: why.Code,
		GuardLimit: s.stopTime(), Always: s.cfg.GuardedAlways, Role: s.services.roles.reported(s), Services: s.condition(),
		Stopping: s.stopsInTime(), Lacks: s.lacks(), Lowered: s.lowered(),
		Findings: readiness.Encode(s.findings()), GoodStart: s.damping.Trial().GoodStart,
		Checks: string(s.reportedChecks()), VIPs: string(s.damping.Trial().VIPs),
		NoPreempt: !s.mayPreempt(), LastResort: s.lastResort(why),
	}
	if s.is(Held) {
		r.Since = shownSince(s.claim).UnixMilli()
	}
	if r.Holds {
		r.Token = s.token
	} else if bond := s.permission.Bound(s.now); r.BarredCode == "" && bond.Node == "" && bond.Forgotten {
		r.Barred, r.BarredCode = bond.String(), arbiter.ReasonOther // so the others do not wait for this node to take it
	}
	if s.n.reports.differs() && (r.Holds || r.Guards) {
		r.Addresses = cmp.Or(strings.Join(s.has(), " "), "-")
	}
	return r
}
