package netns_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/lab/internal/runlogs"
	"github.com/solovip/solovip/lab/netns"
	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/turns"
	"github.com/solovip/solovip/lab/verify"
)

// TestMain makes the test binary usable as the lab's binary, because a run starts its own binary again.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "lab" {
		if err := netns.Helper(context.Background(), os.Args[2:], os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	// With the race detector a program sleeps for a second before it exits. The guarded service would seem not to stop.
	os.Setenv("GORACE", os.Getenv("GORACE")+" atexit_sleep_ms=0")
	os.Exit(cluster.Main(m))
}

func needKeepalived(t *testing.T) {
	t.Helper()
	if _, err := netns.KeepalivedPath(); err != nil {
		t.Skip(err)
	}
}

func needEtcd(t *testing.T) {
	t.Helper()
	if _, err := netns.EtcdPath(); err != nil {
		t.Skip(err)
	}
}

func needNginx(t *testing.T) {
	t.Helper()
	if _, err := netns.NginxPath(); err != nil {
		t.Skip(err)
	}
}

// crowd lets these tests take turns.
var crowd turns.Turns

// slack is added to each limit of time that a scenario sets. `make accept` judges the limits themselves, on an idle
// machine. It is less than a backup waits, so a handover that has become a failover still fails.
const slack = 2 * time.Second

func withSlack(e verify.Expect) verify.Expect {
	for _, limit := range []*time.Duration{&e.Nobody, &e.Gap, &e.Unserved, &e.Takeover, &e.Serving} {
		if *limit > 0 {
			*limit += slack
		}
	}
	e.Others = slices.Clone(e.Others)
	for i, other := range e.Others {
		e.Others[i] = withSlack(other)
	}
	return e
}

// play runs a scenario and judges it by its expectations for the system. If the machine has stopped the lab's observer,
// the run has no result, and is played alone, unless it saw two holders.
func play(t *testing.T, s scenario.Scenario, system scenario.System, solovip string) verify.Verdict {
	t.Helper()
	load.Take(t, load.Scenario)
	needs.OwnNamespaces(t)
	binary := solovip // the solovip binary has the lab's commands, too
	if binary == "" {
		var err error
		if binary, err = os.Executable(); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	const attempts = 4
	for i := 1; ; i++ {
		job := netns.Job{Scenario: s, System: system, Solovip: solovip, Lab: binary}
		var result netns.Result
		var err error
		alone := i > 1
		crowd.Take(alone, func() { result, err = netns.Run(ctx, job, func(verify.Mark) {}) })
		if err != nil {
			t.Fatal(err)
		}
		v := verify.Judge(result.History, withSlack(s.Expect[system]))
		stalled := v.Inconclusive && v.Figures.Blind > verify.BlindLimit
		if stalled && i < attempts {
			t.Logf("the observer stood still for %v: once more (%q)", v.Figures.Blind, v.Failures)
			continue
		}
		t.Log(v)
		keepLogs(t, result)
		if !v.Pass() {
			t.Errorf("%q", v.Failures)
			for _, m := range result.History.Marks {
				t.Logf("%8.3f s %s: %s", m.At.Seconds(), m.Kind, m.Text)
			}
		}
		wantShown(t, s, system, result, v.Figures.Start)
		return v
	}
}

// keepLogs saves the logs of a run if the test fails, and shows their last lines.
func keepLogs(t *testing.T, result netns.Result) {
	t.Helper()
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		if err := runlogs.Save(&result); err != nil {
			t.Error(err)
		}
		runlogs.Shorten(result.Logs)
		for _, log := range result.Logs {
			t.Logf("last lines of %s:\n%s", log.Host, strings.Join(log.Tail, "\n"))
		}
		t.Logf("the logs are kept in %s", result.Dir)
	})
}

// wantShown checks the parts of a report that do not affect the verdict: what the first holder's daemon said, and the
// gate that let its VIP through.
func wantShown(t *testing.T, s scenario.Scenario, system scenario.System, result netns.Result, holder string) {
	t.Helper()
	if !slices.ContainsFunc(result.Said, func(is netns.Said) bool { return is.Node == holder && is.State == "MASTER" }) {
		t.Errorf("%s holds, and what it said is not kept: %v", holder, result.Said)
	}
	if system != scenario.Lease && system != scenario.Quorum || s.Sets(scenario.FencingBlock, "gate") || s.Begin != "" {
		return
	}
	if !slices.ContainsFunc(result.History.Spans, func(is verify.Span) bool { return is.Source == verify.Gate && is.Node == holder }) {
		t.Errorf("%s holds, and its gate was never seen open", holder)
	}
}

func shipped(t *testing.T, name string) scenario.Scenario {
	t.Helper()
	s, ok := scenario.Find(name)
	if !ok {
		t.Fatalf("no scenario %q is shipped", name)
	}
	return s
}
