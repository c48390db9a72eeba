package main

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"io"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

//go:embed tiers.txt
var table string

// How many jobs of the lane "waits" run at the same time. Under the race detector four would fill two cores.
const (
	waitingAtOnce = 4
	racedAtOnce   = 3
)

func main() {
	passed, err := run(context.Background(), table, os.Args[1:], os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, "tiers:", err)
	}
	if !passed {
		os.Exit(1)
	}
}

// run runs the tests of the target that args names. The error is for a run that could not begin.
func run(ctx context.Context, table string, args []string, out io.Writer) (passed bool, err error) {
	if len(args) > 0 && args[0] == "list" {
		err := list(ctx, table, args[1:], out)
		return err == nil, err
	}
	want, err := parseTarget(args)
	if err != nil {
		return false, err
	}
	jobs, err := planHere(ctx, table, want)
	if err != nil {
		return false, err
	}
	shared, err := os.MkdirTemp("", "solovip-tests-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(shared)
	// An ordinary user's PATH lacks nft, keepalived and nginx.
	r := runner{flags: args[1:], waiting: waitingAtOnce, env: append(os.Environ(), "SOLOVIP_TEST_SHARED="+shared, "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")}
	if len(os.TempDir()) > len("/var/tmp") { // tests make sockets there, and a socket's path has at most 107 bytes
		r.env = append(r.env, "TMPDIR=/tmp")
	}
	races := filepath.Join(shared, "race")
	if want.race { // by the environment, so that the daemons that tests build and start are watched, too
		r.env = append(r.env, "CGO_ENABLED=1", "GOFLAGS="+os.Getenv("GOFLAGS")+" -race", "GORACE=atexit_sleep_ms=0 log_path="+races)
		r.waiting = racedAtOnce
	}
	r.report = &report{out: out, begin: time.Now(), jobs: len(jobs), verbose: slices.Contains(r.flags, "-v")}
	stop := r.report.remind(30 * time.Second)
	r.runAll(ctx, jobs)
	stop()
	r.report.addRaces(races + ".*")
	return r.report.finish(os.Getenv("CI") == "true"), nil
}

// planHere returns the jobs of a target for the module in the working directory.
func planHere(ctx context.Context, table string, want target) ([]job, error) {
	rules, err := parseTable(table)
	if err != nil {
		return nil, err
	}
	source, err := readModule(ctx, ".")
	if err != nil {
		return nil, err
	}
	return plan(rules, source, want)
}

// runner runs jobs.
type runner struct {
	flags   []string // for go test
	env     []string
	report  *report
	waiting int // jobs of the lane "waits" at the same time
}

func (r runner) runAll(ctx context.Context, jobs []job) {
	in := func(l lane) []job {
		return slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return j.lane != l })
	}
	r.report.say("compiling the tests; the first ones run meanwhile")
	compiled := make(chan job, len(jobs))
	var compiling, idle sync.WaitGroup
	compiling.Go(func() {
		for batch := range slices.Chunk(in(waits), 2*r.waiting) {
			r.compile(ctx, batch)
			for _, j := range batch {
				compiled <- j
			}
		}
		close(compiled)
		r.compile(ctx, jobs)
		idle.Go(func() { r.runLane(ctx, slices.Values(in(computes)), runtime.GOMAXPROCS(0)) })
	})
	r.runLane(ctx, received(compiled), r.waiting)
	compiling.Wait()
	r.runLane(ctx, slices.Values(in(crowds)), 1)
	r.runLane(ctx, slices.Values(in(alone)), 1)
	idle.Wait()
}

func received(jobs <-chan job) iter.Seq[job] {
	return func(yield func(job) bool) {
		for j := range jobs {
			if !yield(j) {
				return
			}
		}
	}
}

// compile fills Go's build cache, and gives way to the tests that run already. Left to `go test`, the jobs that run at
// the same time would each compile the same packages.
func (r runner) compile(ctx context.Context, jobs []job) {
	args := []string{"go", "list", "-export", "-test"}
	for _, j := range jobs {
		args = append(args, "./"+j.pkg)
	}
	cmd := exec.CommandContext(ctx, "nice", args...)
	cmd.Env = r.env
	_ = cmd.Run() // the job of a package that does not compile says why
}

// runLane runs jobs in their order, so many at once, and returns when all have ended.
func (r runner) runLane(ctx context.Context, jobs iter.Seq[job], atOnce int) {
	var running sync.WaitGroup
	places := make(chan struct{}, atOnce)
	for j := range jobs {
		places <- struct{}{}
		running.Go(func() {
			r.runJob(ctx, j)
			<-places
		})
	}
	running.Wait()
}

func (r runner) runJob(ctx context.Context, j job) {
	// `make lint` vets all packages at once. The linker gives way to the tests that run already.
	args := []string{"go", "test", "-json", "-count=1", "-vet=off", "-toolexec=nice", "-timeout=40m", "-run=^(" + strings.Join(j.tests, "|") + ")$"}
	if j.lane == computes {
		args = slices.Concat([]string{"chrt", "--idle", "0"}, args, []string{"-timeout=2h"})
	}
	args = slices.Concat(args, r.flags, []string{"./" + j.pkg})
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = r.env
	r.report.started(j)
	begin := time.Now()
	events, output := io.Pipe()
	cmd.Stdout, cmd.Stderr = output, output
	go func() { output.CloseWithError(cmd.Run()) }()
	o := readOutcome(j, bufio.NewReader(events), r.report.fails)
	o.took = time.Since(begin)
	if state := cmd.ProcessState; state != nil {
		o.cpu = state.UserTime() + state.SystemTime()
	}
	r.report.ended(o)
}
