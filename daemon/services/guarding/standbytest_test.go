package guarding

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node/diagnose"
)

func TestWhichFailuresCount(t *testing.T) {
	command := standbyTest{every: testEvery}
	agent := standbyTest{every: testEvery, validates: true}
	laterAgent := standbyTest{every: testEvery, validates: true, needsPass: true}
	for name, c := range map[string]struct {
		test   standbyTest
		codes  []int
		counts bool
	}{
		"two failures":                   {command, []int{1, -1}, true},
		"two failures, but not in a row": {command, []int{1, 0, 1}, false},
		"a repair":                       {command, []int{1, 1, 0}, false},
		"never installed":                {agent, []int{5, 5}, true},
		"no validate-all":                {agent, []int{2, 2}, false},
		"it may need a mount":            {laterAgent, []int{5, 5}, false},
		"it has worked without a mount":  {laterAgent, []int{0, 5, 5}, true},
		"a cloud's API is slow":          {laterAgent, []int{0, -1, 1}, false},
	} {
		var record testRecord
		var pause time.Duration
		for _, code := range c.codes {
			result := testResult{code: code}
			if code != 0 {
				result.failure = "failed"
			}
			pause = record.note(c.test, result)
		}
		if counts := record.failures >= testFall; counts != c.counts || (counts && pause != script.Patience) {
			t.Errorf("%s: %+v, and the next run is after %v", name, record, pause)
		}
	}
}

func TestTheLogSaysWhyATestCannotBeStarted(t *testing.T) {
	missing := standbyTest{command: script.Script{Args: []string{filepath.Join(t.TempDir(), "nginx")}}}
	if r := missing.run(t.Context()); !strings.Contains(r.output, "no such file") || strings.Contains(r.failure, "nginx") {
		t.Errorf("the cause belongs in the output, and only there: %+v", r)
	}
}

func TestOutputOfATestStaysInTheLog(t *testing.T) {
	var log bytes.Buffer
	held := false
	runs := filepath.Join(t.TempDir(), "runs")
	g := &services{turned: make(chan struct{})}
	ts := &Tests{
		bg:      background.New(context.Background(), slog.New(slog.NewTextHandler(&log, nil)), nil),
		phaseOf: func(string) Phase { return Phase{Stopped: true, of: g} },
		holds:   func(string) bool { return held },
	}
	const noisy = "echo >>$0; head -c 100000 /dev/zero | tr '\\0' x; echo hunter2 >&2; exit 3"
	r := &testRunner{Tests: ts, test: standbyTest{guard: "web", command: script.Script{Args: []string{"/bin/sh", "-c", noisy, runs}}}}
	ts.runners = []*testRunner{r}
	attempt := func() []diagnose.FailedTest {
		r.attempt(t.Context())
		var found diagnose.Causes
		ts.AddFailures(&found, func(string) bool { return false })
		return found.FailedTests
	}
	if found := attempt(); len(found) > 0 {
		t.Errorf("one failure counts: %+v", found)
	}
	want := diagnose.FailedTest{Guard: "web", Program: "/bin/sh", Outcome: "exit status 3"}
	if found := attempt(); len(found) != 1 || found[0] != want {
		t.Errorf("found %+v, want %+v", found, want)
	}
	attempt()
	if strings.Count(log.String(), "hunter2") != testFall || log.Len() > 3*tailBytes {
		t.Errorf("the log should have the end of the first two outputs:\n%s", &log)
	}
	held = true
	found := attempt()
	if noted, _ := os.ReadFile(runs); len(found) > 0 || len(noted) != 3 {
		t.Errorf("the holder reports %+v, after %d runs in all", found, len(noted))
	}
}
