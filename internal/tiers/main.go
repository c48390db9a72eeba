package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

//go:embed tiers.txt
var table string

// waitingAtOnce is how many jobs of the lane "waits" run at the same time.
const waitingAtOnce = 4

func main() {
	if err := run(context.Background(), table, os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "tiers:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, table string, args []string, out io.Writer) error {
	if len(args) == 0 {
		return errors.New("name a tier: quick, test or all")
	}
	want, err := parseTier(args[0])
	if err != nil {
		return err
	}
	rules, err := parseTable(table)
	if err != nil {
		return err
	}
	tests, err := findTests(ctx, ".")
	if err != nil {
		return err
	}
	jobs, err := plan(rules, tests, want)
	if err != nil {
		return err
	}
	shared, err := os.MkdirTemp("", "solovip-tests-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(shared)
	env := append(os.Environ(), "SOLOVIP_TEST_TIER="+args[0], "SOLOVIP_TEST_SHARED="+shared)
	r := runner{flags: args[1:], env: env, out: out, begin: time.Now()}
	if err := compile(ctx, jobs); err != nil {
		return err
	}
	var idle sync.WaitGroup
	idle.Go(func() { r.runLane(ctx, jobs, computes, runtime.GOMAXPROCS(0)) })
	r.runLane(ctx, jobs, waits, waitingAtOnce)
	r.runLane(ctx, jobs, crowds, 1)
	r.runLane(ctx, jobs, alone, 1)
	idle.Wait()
	if len(r.failed) > 0 {
		return fmt.Errorf("tests have failed in %s", strings.Join(r.failed, ", "))
	}
	return nil
}

// compile fills Go's build cache, so that no compiler takes the processors from a test that measures times.
func compile(ctx context.Context, jobs []job) error {
	args := []string{"list", "-export", "-test"}
	for _, j := range jobs {
		args = append(args, "./"+j.pkg)
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("compile the tests: %w", err)
	}
	return nil
}

// runner runs jobs, and prints the output of each in one piece.
type runner struct {
	flags []string // for go test
	env   []string
	begin time.Time

	mu     sync.Mutex // guards what follows
	out    io.Writer
	failed []string
}

// runLane runs the jobs of a lane in their order, so many at once, and returns when all have ended.
func (r *runner) runLane(ctx context.Context, jobs []job, l lane, atOnce int) {
	var running sync.WaitGroup
	places := make(chan struct{}, atOnce)
	for _, j := range jobs {
		if j.lane != l {
			continue
		}
		places <- struct{}{}
		running.Go(func() {
			r.runJob(ctx, j)
			<-places
		})
	}
	running.Wait()
}

func (r *runner) runJob(ctx context.Context, j job) {
	// `make lint` vets all packages at once. The linker gives way to the tests that run already.
	args := []string{"go", "test", "-count=1", "-vet=off", "-toolexec=nice", "-timeout=40m", "-run=^(" + strings.Join(j.tests, "|") + ")$"}
	if j.lane == computes {
		args = slices.Concat([]string{"chrt", "--idle", "0"}, args, []string{"-timeout=80m"})
	}
	args = slices.Concat(args, r.flags, []string{"./" + j.pkg})
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = r.env
	begin := time.Now()
	said, err := cmd.CombinedOutput()

	r.mu.Lock()
	defer r.mu.Unlock()
	name := fmt.Sprintf("%s (%s)", j.pkg, j.lane)
	if err != nil {
		r.failed = append(r.failed, name)
		said = fmt.Appendf(said, "tiers: %s: %v\n", name, err)
	}
	if state := cmd.ProcessState; state != nil {
		said = fmt.Appendf(said, "tiers: %s ran from second %.0f to %.0f, with %.0f s of processor time\n",
			name, begin.Sub(r.begin).Seconds(), time.Since(r.begin).Seconds(), (state.UserTime() + state.SystemTime()).Seconds())
	}
	if _, err := r.out.Write(said); err != nil {
		r.failed = append(r.failed, fmt.Sprintf("%s, whose output is lost: %v", name, err))
	}
}
