package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

// runner runs the stages of a target.
type runner struct {
	chosen   selection
	workshop workshop
	report   *report
}

func (r runner) runStages(ctx context.Context, budget time.Duration) {
	heavy := r.runLight(ctx)
	in := func(stages ...stage) []job {
		return slices.DeleteFunc(slices.Clone(heavy), func(j job) bool { return !slices.Contains(stages, j.stage) })
	}
	r.report.expect(len(heavy))
	r.runTogether(ctx, in(stageBuilds))
	var beside sync.WaitGroup
	beside.Go(func() { r.runTogether(ctx, in(stageEmulators, stageComputations)) })
	r.runTogether(ctx, in(stageDaemons))
	r.runTogether(ctx, in(stageScenarios))
	r.runTogether(ctx, in(stageRaced))
	beside.Wait()
	for _, j := range in(stageExclusive) {
		r.runOneByOne(ctx, j)
	}
	round := in(stageComputations)
	for len(round) > 0 && time.Since(r.report.begin) < budget {
		r.report.expect(len(round))
		r.runTogether(ctx, round)
	}
}

// runShaken runs the stages beside a busy core, and has the shaker repeat and pause the tests.
func (r runner) runShaken(ctx context.Context, s shaker) {
	r.report.say(fmt.Sprintf("shaking these tests with ROUNDS=%d SEED=%d:", s.rounds, s.seed))
	jobs := r.chosen.lightJobs()
	for _, j := range jobs {
		r.report.say("  " + j.pkg + " " + strings.Join(j.tests, " "))
	}
	r.workshop.compile(ctx, jobs) // the compiler has a low priority, and would hardly run beside the busy core
	r.workshop.shaker = &s
	r.workshop.flags = append(s.flags(), r.workshop.flags...)
	busy, done := context.WithCancel(ctx)
	defer done()
	go fillCore(busy)
	r.runStages(ctx, 0)
}

// runLight runs the light tests while it compiles the next ones, and returns the jobs of the heavy tests.
func (r runner) runLight(ctx context.Context) []job {
	jobs := r.chosen.lightJobs()
	r.report.expect(len(jobs))
	r.report.say("compiling the tests; the light ones run meanwhile")
	atOnce := runtime.GOMAXPROCS(0) + 2 // many of them wait for timers
	if r.chosen.target == targetRace {
		atOnce--
	}
	heavy := make([][]job, len(jobs))
	compiled := make(chan int, len(jobs))
	var running sync.WaitGroup
	for range atOnce {
		running.Go(func() {
			for i := range compiled {
				heavy[i] = r.runLightJob(ctx, jobs[i])
			}
		})
	}
	batch := 2 * atOnce
	for i := range jobs {
		if i%batch == 0 {
			r.workshop.compile(ctx, jobs[i:min(i+batch, len(jobs))])
		}
		compiled <- i
	}
	close(compiled)
	running.Wait()
	return slices.Concat(heavy...)
}

func (r runner) runLightJob(ctx context.Context, j job) []job {
	if err := r.workshop.link(ctx, j); err != nil {
		r.report.addFailure(remark{j.String(), err.Error() + "\n"})
		return nil
	}
	heavy, orphans := r.chosen.heavyJobs(r.runJob(ctx, j))
	for _, t := range orphans {
		r.report.addFailure(remark{t.pkg + " " + t.name, "no target runs this test: give it the tag search in tiers.txt\n"})
	}
	if len(heavy) == 0 {
		_ = os.Remove(r.workshop.program(j)) // it only takes room until the run ends
	}
	return heavy
}

// runTogether starts all jobs at once, and waits for them. Their tests take turns by package load.
func (r runner) runTogether(ctx context.Context, jobs []job) {
	var running sync.WaitGroup
	for _, j := range jobs {
		running.Go(func() { r.runJob(ctx, j) })
	}
	running.Wait()
}

// runOneByOne gives each test a process. In a shared one, the tests that wait for the machine would take all places of -parallel
// from the subtests of the one that has it.
func (r runner) runOneByOne(ctx context.Context, j job) {
	r.report.expect(len(j.tests) - 1)
	for _, name := range j.tests {
		r.runJob(ctx, job{kind: j.kind, tests: []string{name}})
	}
}

func (r runner) runJob(ctx context.Context, j job) outcome {
	r.report.started(j)
	o := r.workshop.run(ctx, j, r.report.fails)
	r.report.ended(o)
	return o
}
