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
	in := func(wanted stage) []job {
		return slices.DeleteFunc(slices.Clone(heavy), func(j job) bool { return j.stage != wanted })
	}
	r.report.expect(len(heavy))
	r.runTogether(ctx, in(stageBuilds))
	daemonsEnded := make(chan struct{})
	var beside sync.WaitGroup
	beside.Go(func() { r.runTogether(ctx, in(stageEmulators)) })
	beside.Go(func() { r.runComputations(ctx, in(stageComputations), daemonsEnded) })
	r.runTogether(ctx, in(stageDaemons))
	r.runTogether(ctx, in(stageScenarios))
	r.runTogether(ctx, in(stageRaced))
	close(daemonsEnded)
	beside.Wait()
	for _, j := range in(stageExclusive) {
		r.runOneByOne(ctx, j)
	}
	round := in(stageComputations)
	for len(round) > 0 && time.Since(r.report.begin) < budget {
		r.report.expect(len(round))
		r.runComputations(ctx, round, daemonsEnded)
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

// runComputations runs tests that fill one core each. The simulator has most of them, and a single process would work through those
// while the other cores are idle. So each test gets a process of its own. A package runs one test at a time until daemonsEnded is closed,
// because the daemons need the CPU more urgently. After that, it runs a test on each core.
func (r runner) runComputations(ctx context.Context, jobs []job, daemonsEnded <-chan struct{}) {
	var running sync.WaitGroup
	for _, j := range jobs {
		r.report.expect(len(j.tests) - 1)
		waiting := make(chan string, len(j.tests))
		for _, name := range j.tests {
			waiting <- name
		}
		close(waiting)
		for core := range runtime.GOMAXPROCS(0) {
			running.Go(func() {
				if core > 0 {
					<-daemonsEnded
				}
				for name := range waiting {
					r.runJob(ctx, job{kind: j.kind, tests: []string{name}})
				}
			})
		}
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
