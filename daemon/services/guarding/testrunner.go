package guarding

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/ocf"
	"github.com/solovip/solovip/node/diagnose"
)

const (
	// testDelay is the delay before the first run, which gives a node that has just started time to find out whether it is a backup. It is
	// also how often a holder checks whether it has become a backup.
	testDelay = 10 * time.Second
	// maxTests is how many tests run at the same time. Further ones wait.
	maxTests = 4
)

// Tests finds out, while this node is a backup, whether its stopped services would start at a takeover. A test is either the command on a
// guard's `test` line, or the validate-all action of the guard's OCF agent. Only the status reads the results, and no start or stop of a
// service waits for a test. Only the daemon's loop may call the methods.
type Tests struct {
	bg      *background.Group
	phaseOf func(claim string) Phase
	holds   func(claim string) bool
	slots   chan struct{}
	runners []*testRunner
}

// NewTests returns a Tests that runs nothing until Use is called. holds reports whether this node holds a claim. Background goroutines
// call it, so it has to be safe for concurrent use.
func NewTests(gs *Guards, holds func(claim string) bool) *Tests {
	return &Tests{bg: gs.bg, phaseOf: gs.Phase, holds: holds, slots: make(chan struct{}, maxTests)}
}

// Use runs the tests of these settings from now on. A test that has not changed keeps its results and its schedule.
func (ts *Tests) Use(s *settings.Settings) {
	former := ts.runners
	ts.runners = nil
	for _, t := range standbyTests(s) {
		if i := slices.IndexFunc(former, func(r *testRunner) bool { return r.test.equal(t) }); i >= 0 {
			ts.runners = append(ts.runners, former[i])
			former = slices.Delete(former, i, i+1)
			continue
		}
		ctx, stop := context.WithCancel(ts.bg.Ctx)
		r := &testRunner{Tests: ts, test: t, stop: stop}
		ts.runners = append(ts.runners, r)
		ts.bg.Go(func() { r.repeat(ctx) })
	}
	for _, r := range former {
		r.stop()
	}
}

// AddFailures adds the tests that keep failing to c, from which the status reports problems. held reports whether this node holds a claim.
// A failed validate-all is left out if c already says that the same guard's OCF agent rejects its resource.
func (ts *Tests) AddFailures(c *diagnose.Causes, held func(claim string) bool) {
	for _, r := range ts.runners {
		t, failure := r.test, r.failure.Load()
		sameGuard := func(a diagnose.RefusingAgent) bool { return a.Guard == t.guard }
		switch {
		case failure == nil || held(t.claim):
		case !t.validates:
			failed := diagnose.FailedTest{Claim: t.claim, Guard: t.guard, Program: t.program(), Outcome: *failure}
			c.FailedTests = append(c.FailedTests, failed)
		case !slices.ContainsFunc(c.RefusingAgents, sameGuard):
			refusing := diagnose.RefusingAgent{Claim: t.claim, Guard: t.guard, Action: ocf.Validate, Answer: *failure}
			c.RefusingAgents = append(c.RefusingAgents, refusing)
		}
	}
}

// testRunner repeats one test.
type testRunner struct {
	*Tests
	test    standbyTest
	stop    context.CancelFunc
	failure atomic.Pointer[string] // nil until the test has failed testFall times in a row

	record testRecord
	phase  Phase  // the period between two starts or stops of the services in which the last result was obtained
	logged string // the last failure in the log
}

func (r *testRunner) repeat(ctx context.Context) {
	for pause := testDelay; wait.Pause(ctx, pause); {
		if !background.Send(ctx, r.slots, struct{}{}) {
			return
		}
		pause = r.attempt(ctx)
		<-r.slots
	}
}

// attempt runs the test if this node is a backup whose services are stopped, and returns the pause until the next attempt.
func (r *testRunner) attempt(ctx context.Context) time.Duration {
	claim := r.test.claim
	if r.holds(claim) {
		r.record = testRecord{}
		r.failure.Store(nil)
		return testDelay
	}
	phase := r.phaseOf(claim)
	if !phase.Stopped {
		return testDelay
	}
	result := r.runDuring(ctx, phase)
	if ctx.Err() != nil || r.phaseOf(claim) != phase || r.holds(claim) {
		return testDelay // the test was cancelled, or a takeover has disturbed it, so its result is discarded
	}
	if phase != r.phase && r.record.failures == 0 {
		// The services were started or stopped since the last run. If the test has passed before, it may have needed a disk that one of
		// them had mounted, so that success is forgotten.
		r.record = testRecord{}
	}
	r.phase = phase
	pause := r.record.note(r.test, result)
	r.log(result)
	if r.record.failures >= testFall {
		r.failure.Store(&result.failure)
	} else {
		r.failure.Store(nil)
	}
	return pause
}

// runDuring runs the test, but kills it as soon as a takeover starts the services, because it may hold a lock or a port that they need.
func (r *testRunner) runDuring(ctx context.Context, phase Phase) testResult {
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	go func() {
		select {
		case <-phase.ended():
			kill()
		case <-ctx.Done():
		}
	}()
	return r.test.run(ctx)
}

// log writes the result to the log if it is news: one of the first testFall failures in a row, a failure with a different message, or a
// success after a failure.
func (r *testRunner) log(result testResult) {
	t := r.test
	switch failures := r.record.failures; {
	case failures == 0 && r.logged != "":
		r.bg.Log.Info("the test of a guarded service no longer fails", "guard", t.guard, "program", t.program())
		r.logged = ""
	case failures == 0:
	case failures <= testFall || result.failure != r.logged:
		r.bg.Log.Warn("the test of a guarded service has failed", "guard", t.guard, "program", t.program(),
			"err", result.failure, "output", result.output)
		r.logged = result.failure
	}
}
