package damping_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/damping"
)

var begin = time.Unix(1000, 0)

func node(name string, holds bool, codes ...readiness.Code) readiness.Node {
	var findings []readiness.Finding
	for _, code := range codes {
		findings = append(findings, readiness.Found(code))
	}
	said := arbiter.ClaimReport{State: "BACKUP", Holds: holds, Findings: readiness.Encode(findings)}
	return readiness.JudgeClaim(readiness.Member{Name: name, Report: &arbiter.Report{Ranks: true}}, said)
}

// bid returns the Bid of a node with these findings against a healthy holder.
func bid(codes ...readiness.Code) damping.Bid {
	self, holder := node("n1", false, codes...), node("n2", true)
	return damping.Bid{
		Ranking: readiness.Rank([]readiness.Node{self, holder}), Self: self, Holder: holder,
		Delay: 3 * time.Second, LinkShown: true, Testable: true,
	}
}

// A node whose service has failed twice may try again promptly only if a check fails on the holder. A holder that has merely lost some
// priority still serves its clients, so a failed rescue would cause an outage.
func TestOnlyAnOutageEndsTheWaitForARescue(t *testing.T) {
	for code, wantsTry := range map[readiness.Code]bool{readiness.CheckFails: true, readiness.TrackerLowers: false} {
		var r damping.Record
		r.Fail(begin, damping.Failure{Cause: damping.Service, Why: "sick"})
		r.Fail(begin, damping.Failure{Cause: damping.Service, Why: "sick"})
		b := bid(readiness.ServiceFailed)
		b.Holder.Priority = 100
		now := begin.Add(10 * time.Second)
		for _, at := range []time.Time{begin, now} {
			r.WatchServices(at, "n2", true)
			r.WatchHolder(at, b.Self, b.Holder)
		}

		b.Holder = node("n2", true, code)
		r.WatchHolder(now, b.Self, b.Holder)
		wait := r.Preempt(now.Add(b.Delay), b)
		if tries := wait.Reason == damping.None; tries != wantsTry {
			t.Errorf("beside a holder with %s the node waits for %+v", code, wait)
		}
	}
}

// fault applies one kind of failure to a record, and returns the end of the wait that follows.
type fault func(r *damping.Record, now time.Time) time.Time

func failsBeside(others readiness.Offer, failure damping.Failure) fault {
	return func(r *damping.Record, now time.Time) time.Time {
		r.Fail(now, failure)
		return r.StaysOut(others)
	}
}

func bidsAfter(cause damping.Cause) fault {
	return func(r *damping.Record, now time.Time) time.Time {
		r.Fail(now, damping.Failure{Cause: cause})
		return r.Preempt(now, bid()).Until
	}
}

func crashes(r *damping.Record, now time.Time) time.Time {
	r.WatchSelf(now, []readiness.Finding{readiness.Found(readiness.HealthFails)}, false)
	r.GaveWay()
	r.WatchSelf(now, nil, false)
	return r.Preempt(now, bid()).Until
}

// followsTheVIP returns the fault of an overload: the claim moves to the other node, and the health check then fails there too.
func followsTheVIP(formerFindings ...readiness.Code) fault {
	holder, former := "n1", "n2"
	return func(r *damping.Record, now time.Time) time.Time {
		holder, former = former, holder
		ranking := readiness.Rank([]readiness.Node{node(holder, true, readiness.HealthFails), node(former, false, formerFindings...)})
		r.WatchLoad(now, ranking, damping.Checks{Time: 2 * time.Second})
		r.WatchLoad(now.Add(11*time.Second), ranking, damping.Checks{Time: 2 * time.Second})
		return r.Overload(now).Until
	}
}

func TestWaits(t *testing.T) {
	take := damping.Failure{Cause: damping.Take}
	early := damping.Failure{Cause: damping.EarlyGuard}
	service := damping.Failure{Cause: damping.Service, Why: "exit status 1"}
	everywhere := damping.Failure{Cause: damping.Service, Why: "exit status 1", Next: node("n2", false, readiness.ServiceFailed)}
	for name, c := range map[string]struct {
		fault     fault
		wasStable time.Duration // between the end of a wait and the next fault
		seconds   []int
	}{
		"lateness keeps nobody out":      {failsBeside(readiness.Serving, damping.Failure{}), 0, []int{0, 0}},
		"lateness delays a failback":     {bidsAfter(damping.Permission), 0, []int{10, 20}},
		"a take, alone":                  {failsBeside(readiness.Nobody, take), 0, []int{1, 1, 1, 2, 4, 8, 10, 10}},
		"a take, beside a serving node":  {failsBeside(readiness.Serving, take), 0, []int{10, 10}},
		"a take, the failback":           {bidsAfter(damping.Take), 0, []int{10, 20, 40, 80, 160, 320, 600, 600}},
		"calm forgets a take":            {bidsAfter(damping.Take), time.Hour, []int{10, 10}},
		"an early guard":                 {failsBeside(readiness.Nobody, early), 0, []int{1, 1, 1, 2, 4}},
		"services, alone":                {failsBeside(readiness.Nobody, everywhere), 0, []int{0, 0}},
		"services that fail only here":   {failsBeside(readiness.Failing, service), 0, []int{2, 2, 2}},
		"services that fail everywhere":  {failsBeside(readiness.Failing, everywhere), time.Hour, []int{2, 30, 60, 120, 240, 300, 300}},
		"services, beside a serving one": {failsBeside(readiness.Serving, service), 0, []int{30, 30}},
		"a crash loop":                   {crashes, 9 * time.Minute, []int{3, 33, 63, 123, 243, 483, 603, 603}},
		"calm forgets a crash":           {crashes, 11 * time.Minute, []int{3, 3, 3}},
		"overload":                       {followsTheVIP(), time.Minute, []int{0, 0, 30, 60, 120, 240, 300, 300}},
		"a failure without clients":      {followsTheVIP(readiness.HealthFails), time.Minute, []int{0, 0, 0, 0}},
	} {
		var r damping.Record
		var got []int
		now := begin
		for range c.seconds {
			waits := max(c.fault(&r, now).Sub(now), 0)
			got = append(got, int(waits.Seconds()))
			now = now.Add(waits + c.wasStable)
		}
		if !slices.Equal(got, c.seconds) {
			t.Errorf("%s: waits of %v seconds, want %v", name, got, c.seconds)
		}
	}
}

func TestOneMoreTrial(t *testing.T) {
	var r damping.Record
	failure := damping.Failure{Cause: damping.Service, Why: "status 503"}
	unproven := bid(readiness.ServiceFailed)
	database := unproven
	database.Testable = false
	due := begin.Add(time.Hour)
	want := func(what string, now time.Time, b damping.Bid, wait damping.Wait) {
		t.Helper()
		if got := r.Preempt(now, b); got != wait {
			t.Errorf("%s: got %+v, want %+v", what, got, wait)
		}
	}
	r.Fail(begin, failure)
	want("after the failure", begin, unproven, damping.Wait{Reason: damping.Unproven, Until: due})
	want("after an hour", due, unproven, damping.Wait{})
	want("a database", due, database, damping.Wait{Reason: damping.Unproven})
	r.Proven(due.Add(30 * time.Second))
	r.Fail(due.Add(time.Minute), failure)
	tomorrow := due.Add(24 * time.Hour)
	want("it has lived for a minute", tomorrow, unproven, damping.Wait{Reason: damping.Unproven})
	r.Resume()
	r.Fail(tomorrow, failure)
	want("after a repair", tomorrow.Add(time.Hour), unproven, damping.Wait{})
}

// The services fail on one node after the other, and each start stays unhealthy until its limit.
func TestStartsGetLongerOnceTheyHaveFailedEverywhere(t *testing.T) {
	const usual = 10 * time.Second
	var r damping.Record
	failedPeer := readiness.Rank([]readiness.Node{node("n2", false, readiness.ServiceFailed)})
	now := begin
	r.WatchServices(now, "n1", true)
	now = now.Add(time.Hour)
	r.WatchServices(now, "n1", false)
	want := func(what string, peers readiness.Ranking, limit time.Duration) {
		t.Helper()
		if got := r.StartLimit(usual, peers); got != limit {
			t.Errorf("%s: the limit is %v, want %v", what, got, limit)
		}
	}
	holds := func(name string, length time.Duration) {
		now = now.Add(time.Second)
		r.WatchServices(now, name, false)
		now = now.Add(length)
	}
	want("n2 has failed only before this outage", failedPeer, usual)
	r.Fail(now, damping.Failure{Cause: damping.Service, Why: "status 503"})
	want("n2 has not had its try", failedPeer, usual)
	holds("n2", usual)
	holds("n1", 50*time.Second)
	want("both have failed", failedPeer, 50*time.Second)
	want("n2 was resumed", readiness.Rank([]readiness.Node{node("n2", false)}), usual)
	holds("n2", 50*time.Second)
	want("one long start was cut", failedPeer, 50*time.Second)
	holds("n1", time.Second)
	want("two long starts were cut", failedPeer, 100*time.Second)
	r.WatchServices(now, "n1", true)
	r.WatchServices(now.Add(5*time.Second), "n1", false)
	want("the services have run", failedPeer, usual)
}

func TestASlowStartFades(t *testing.T) {
	var r damping.Record
	if got := r.UsualLimit(-time.Second); got != 0 {
		t.Errorf("without a good start the limit is %v", got)
	}
	r.Started(16 * time.Second)
	for _, want := range []time.Duration{48 * time.Second, 24 * time.Second, 12 * time.Second, 10 * time.Second} {
		if got := r.UsualLimit(0); got != want {
			t.Errorf("the limit is %v, want %v", got, want)
		}
		r.Started(time.Millisecond)
	}
}

// failing returns a node on which these scripts fail. Each lowers its priority by 20.
func failing(scripts string) readiness.Node {
	said := arbiter.ClaimReport{State: "BACKUP", Priority: 150}
	var findings []readiness.Finding
	for name := range strings.FieldsSeq(scripts) {
		findings = append(findings, readiness.Found(readiness.CheckFails, "script "+name, "is down"))
		said.Priority -= 20
	}
	said.Findings = readiness.Encode(findings)
	return readiness.JudgeClaim(readiness.Member{Report: &arbiter.Report{Ranks: true}}, said)
}

func TestWhatEndsAHandover(t *testing.T) {
	// Each step has the scripts that fail on the former holder, and those that fail on the new one.
	for name, c := range map[string]struct {
		steps  [][2]string
		active bool
	}{
		"another check fails on the holder":  {steps: [][2]string{{"disk", ""}, {"disk", "web"}}},
		"it comes second in the report":      {steps: [][2]string{{"disk", "disk"}, {"disk", "disk web"}}},
		"each node gets a failure at once":   {steps: [][2]string{{"", ""}, {"disk", "web"}}},
		"a check recovers only on this node": {steps: [][2]string{{"disk web", "web"}, {"disk", "web"}}},
		"the operator knew of the failure":   {steps: [][2]string{{"", "web"}, {"", "web"}, {"disk", "web"}}, active: true},
		"a check fails on both nodes":        {steps: [][2]string{{"disk", ""}, {"disk web", ""}, {"disk web", "web"}}, active: true},
	} {
		var r damping.Record
		r.SetHandedOver(true)
		for _, step := range c.steps {
			r.ReviewHandover(failing(step[0]), failing(step[1]))
		}
		if r.HandedOver() != c.active {
			t.Errorf("%s: the handover stands: %v, want %v", name, r.HandedOver(), c.active)
		}
	}
}
