package guarding

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/ocf"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/internal/text/quote"
)

// A backup can test a guarded service without starting it in two ways: by the guard's test command, and by the validate-all action of its
// OCF agent. This file describes one such test, and judges its results. testrunner.go decides when it runs.

const (
	testEvery = time.Minute
	testLimit = 20 * time.Second
	// testFall is how many failures in a row it takes until a test counts as failing. The attempts are at least script.Patience apart, so
	// that a package upgrade causes at most one failure.
	testFall = 2
	// monitorsPerValidation keeps validate-all rare compared with the agent's monitor action. Both may cost a request to a cloud's API.
	monitorsPerValidation = 6
)

// standbyTest is one test of one guard.
type standbyTest struct {
	claim, guard string
	command      script.Script
	every        time.Duration
	validates    bool // the command is an agent's validate-all action
	// needsPass says that a failure counts only if the test has passed before. An agent may reject its parameters merely because the
	// backup lacks the VIP or an earlier guard's mount, as heartbeat:IPsrcaddr does.
	needsPass bool
}

func standbyTests(s *settings.Settings) (all []standbyTest) {
	for _, g := range s.Config.Guards {
		if len(g.Test.Args) > 0 {
			command := script.Script{Args: g.Test.Args, Env: []string{"SOLOVIP_CLAIM=" + g.Protects}}
			all = append(all, standbyTest{claim: g.Protects, guard: g.Name, command: command, every: testEvery})
		}
		if g.OCF.Type != "" && !g.Always && !g.HasRoles() { // the other services are already running on a backup
			all = append(all, validation(g, s.Claims[g.Protects]))
		}
	}
	return all
}

func validation(g config.Guard, set settings.Claim) standbyTest {
	env := slices.Concat(g.OCF.Env(g.Name), ocf.Timing(testLimit, 0))
	return standbyTest{
		claim: g.Protects, guard: g.Name, command: script.Script{Args: []string{g.OCF.Path(), ocf.Validate}, Env: env},
		every:     max(testEvery, monitorsPerValidation*g.HealthInterval),
		validates: true,
		needsPass: !g.Stateful.BeforeAddress || !StartsFirst(set, g.Name),
	}
}

func (t standbyTest) equal(o standbyTest) bool {
	sameCommand := slices.Equal(t.command.Args, o.command.Args) && slices.Equal(t.command.Env, o.command.Env)
	return sameCommand && t.claim == o.claim && t.guard == o.guard && t.every == o.every && t.needsPass == o.needsPass
}

func (t standbyTest) program() string { return syntax.Brief(t.command.Args[0]) }

// testResult is the outcome of one run of a test.
type testResult struct {
	failure string // empty if the test has passed; shown in the status, so it has no arguments or output
	code    int    // the exit status, or -1 if there is none
	output  string // only for this host's log
}

// run runs the command once. If ctx ends, it kills the command at once.
func (t standbyTest) run(ctx context.Context) testResult {
	var output tail
	command := t.command
	command.Output = &output
	command.Bound = true // after a live upgrade, nobody would enforce the time limit
	began := time.Now()
	err := command.Run(ctx, testLimit)
	r := testResult{code: -1, output: strings.TrimSpace(output.String())}
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		r.code = 0
	case exited && t.validates && exit.Exited():
		r.code = exit.ExitCode()
		r.failure = ocf.Code(r.code).Error()
	case exited:
		r.code = exit.ExitCode()
		r.failure = exit.Error()
	case time.Since(began) >= testLimit:
		r.failure = "timed out after " + quote.Duration(testLimit)
	default:
		r.failure = "the program cannot be started"
		r.output = err.Error()
	}
	return r
}

// testRecord has the results of a test since this node became a backup.
type testRecord struct {
	passed   bool // the test has passed at least once
	failures int  // in a row
}

// note adds a result, and returns how long to wait until the next run.
func (rec *testRecord) note(t standbyTest, r testResult) time.Duration {
	switch {
	case r.failure == "":
		*rec = testRecord{passed: true}
	case t.isEvidence(r, rec.passed):
		rec.failures++
		return min(t.every, max(script.Patience, t.every/4))
	default:
		rec.failures = 0
	}
	return t.every
}

// isEvidence reports whether a failure shows that the service would not start. An agent need not implement validate-all, and one that asks
// a cloud's API may time out, so only its verdicts about this host count.
func (t standbyTest) isEvidence(r testResult, hasPassed bool) bool {
	code := ocf.Code(r.code)
	switch {
	case !t.validates:
		return true
	case hasPassed:
		return code == ocf.NotInstalled || code == ocf.BadArguments || code == ocf.NotConfigured
	}
	return code == ocf.NotInstalled && !t.needsPass
}
