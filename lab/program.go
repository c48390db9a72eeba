package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/lab/internal/runlogs"
	"github.com/solovip/solovip/lab/netns"
	"github.com/solovip/solovip/lab/report"
	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/turns"
	"github.com/solovip/solovip/lab/verify"
)

// run is one run of a scenario on a system, and its result.
type run struct {
	report.Run
	scenario scenario.Scenario
	solovip  string
	lab      string
	keep     bool
	page     string // as in netns.Job
	machine  bool   // play it in a virtual machine
	done     chan struct{}
}

func newRun(s scenario.Scenario, system scenario.System, number int, seed uint64) *run {
	return &run{
		Run:      report.Run{Scenario: s.Name, Text: s.Text, System: system, Number: number, Seed: seed},
		scenario: s, machine: s.MovesClock(),
	}
}

// program is a list of runs.
type program struct {
	runs  []*run
	jobs  int     // how many at the same time
	limit float64 // for the ratios of take-over times; 0: none
	// once prints each step once: in the report of its run, or at once if a browser shows the run. Nothing follows the table.
	once bool
}

// useBinary sets which solovip is tested: the one at path, or this one.
func (p *program) useBinary(path string, keep bool) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find the path of the running solovip binary: %w", err)
	}
	if path == "" {
		path = self
	}
	if path, err = filepath.Abs(path); err != nil {
		return err
	}
	for _, r := range p.runs {
		r.solovip, r.lab, r.keep, r.done = path, self, keep, make(chan struct{})
	}
	return nil
}

// perform makes the runs, several at a time, and prints their reports in the order of the runs, each as
// soon as possible. The board, which may be nil, shows the progress.
func (p *program) perform(ctx context.Context, out report.Printer, board *report.Board) {
	var printing sync.WaitGroup
	printing.Go(func() {
		for _, r := range p.runs {
			<-r.done
			if ctx.Err() == nil {
				p.showReport(out, r)
			}
		}
	})
	var mu sync.Mutex // one progress line at a time
	var crowd turns.Turns
	pace := time.NewTicker(startsApart)
	defer pace.Stop()
	for now := range passes {
		var group errgroup.Group
		group.SetLimit(now.atOnce(p.jobs))
		for _, r := range p.runs {
			if r.pass() != now {
				continue
			}
			if r.scenario.Plain && ctx.Err() == nil {
				<-pace.C
			}
			group.Go(func() error {
				defer close(r.done)
				board.Begin(&r.Run)
				defer func() { board.End(&r.Run) }()
				r.perform(ctx, &crowd, func(m verify.Mark) {
					mu.Lock()
					defer mu.Unlock()
					p.showStep(out, r, m)
				})
				return nil
			})
		}
		_ = group.Wait() // never fails: each run keeps its own error
	}
	printing.Wait()
}

// showStep prints a step while it happens.
func (p *program) showStep(out report.Printer, r *run, m verify.Mark) {
	if !p.once || r.page != "" {
		out.Step(&r.Run, m)
	}
}

// showReport prints a run that is over. With once, a run that has passed has no notices: a busy machine causes hundreds.
func (p *program) showReport(out report.Printer, r *run) {
	shown := r.Run
	if p.once && r.Pass() {
		out.Brief = r.page != ""
		marks := &shown.Result.History.Marks
		*marks = slices.DeleteFunc(slices.Clone(*marks), func(m verify.Mark) bool { return m.Kind == verify.Notice })
		shown.Result.History.Blind = nil
	}
	out.Report(&shown)
}

// attempts is how often a run is made at most, if the lab itself was delayed in it.
const attempts = 3

// perform first makes the run at the same time as others. If an overloaded machine makes it inconclusive, it is
// repeated alone.
func (r *run) perform(ctx context.Context, crowd *turns.Turns, progress func(verify.Mark)) {
	defer r.keepLogs(progress)
	for i := range attempts {
		if ctx.Err() != nil {
			return
		}
		alone := i > 0 && (!r.scenario.Plain || i == attempts-1) // dozens of everyday runs would wait
		crowd.Take(alone, func() { r.once(ctx, progress) })
		if !r.provesNothing() {
			return
		}
		progress(verify.Mark{
			At: r.Result.History.End, Kind: verify.Missed,
			Text: fmt.Sprintf("this run proves nothing, because the machine was overloaded: the lab stalled for %d ms, and other "+
				"processes for %d ms",
				r.Verdict.Figures.Blind.Milliseconds(), r.Result.History.Waiting.Milliseconds()),
		})
	}
}

// provesNothing reports whether the run has to be repeated. With a plain service only seconds matter, so a busy machine is no
// excuse unless the lab saw nothing. A run with two holders is never inconclusive.
func (r *run) provesNothing() bool {
	if r.Error != "" || !r.Verdict.Inconclusive {
		return false
	}
	return !r.scenario.Plain || r.Verdict.Figures.Blind > verify.BlindLimit
}

// keepLogs saves the logs of a run that has failed, and leaves only their last lines for the report.
func (r *run) keepLogs(progress func(verify.Mark)) {
	if !r.Verdict.Pass() && !r.keep {
		if err := runlogs.Save(&r.Result); err != nil {
			progress(verify.Mark{At: r.Result.History.End, Kind: verify.Missed, Text: err.Error()})
		}
	}
	runlogs.Shorten(r.Result.Logs)
}

func (r *run) once(ctx context.Context, progress func(verify.Mark)) {
	play := netns.Run
	if r.machine {
		play = playInMachine
	}
	job := netns.Job{Scenario: r.scenario, System: r.System, Seed: r.Seed, Solovip: r.solovip, Lab: r.lab, Keep: r.keep, Page: r.page}
	if r.scenario.Plain {
		job.Rarer = everydayRarer
	}
	result, err := play(ctx, job, progress)
	if err != nil {
		r.Error = err.Error()
		return
	}
	r.Result = result
	r.Verdict = verify.Judge(result.History, r.scenario.Expect[r.System])
}

// reports returns the reports of all runs.
func (p *program) reports() []*report.Run {
	all := make([]*report.Run, len(p.runs))
	for i, r := range p.runs {
		all[i] = &r.Run
	}
	return all
}

func (p *program) ratios() []report.Ratio { return report.Ratios(p.reports(), p.limit) }

func (p *program) exitCode() int {
	code := 0
	for _, r := range p.runs {
		switch {
		case r.Error != "":
			return exitBroken
		case !r.Pass():
			code = exitFailed
		}
	}
	if slices.ContainsFunc(p.ratios(), report.Ratio.Fails) {
		code = exitFailed
	}
	return code
}
