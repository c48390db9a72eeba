package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
)

// stage says when a job runs. Emulators and computations run beside the daemons and the scenarios.
type stage string

const (
	stageLight        stage = ""
	stageBuilds       stage = "builds"
	stageDaemons      stage = "daemons"
	stageScenarios    stage = "scenarios"
	stageRaced        stage = "slow daemons" // those under the race detector would miss their deadlines in a crowd
	stageEmulators    stage = "emulators"
	stageComputations stage = "computations"
	stageExclusive    stage = "alone"
)

func stageOf(class load.Class, raced bool) stage {
	switch class {
	case load.Build:
		return stageBuilds
	case load.Emulator:
		return stageEmulators
	case load.Computation:
		return stageComputations
	case load.Exclusive:
		return stageExclusive
	case load.Scenario:
		return stageScenarios
	case load.Cluster, load.BootedHosts:
	}
	if raced {
		return stageRaced
	}
	return stageDaemons
}

// kind is what the tests of a job have in common.
type kind struct {
	pkg        string
	raced      bool
	arm64      bool // built for arm64, and run by qemu-user
	searchOnly bool // the tests skip unless the mode is load.Search
	stage      stage
}

func (k kind) String() string {
	text := k.pkg
	if k.stage != stageLight {
		text += " (" + string(k.stage) + ")"
	}
	if k.raced {
		text += " -race"
	}
	if k.arm64 {
		text += " on arm64"
	}
	return text
}

// job is one run of a package's test program.
type job struct {
	kind
	tests []string
}

// withTest adds a test to the job of its kind.
func withTest(jobs []job, k kind, name string) []job {
	i := slices.IndexFunc(jobs, func(j job) bool { return j.kind == k })
	if i < 0 {
		return append(jobs, job{kind: k, tests: []string{name}})
	}
	jobs[i].tests = append(jobs[i].tests, name)
	return jobs
}

// workshop compiles and starts test programs.
type workshop struct {
	shared string    // lasts for the run
	mode   load.Mode // of the heavy tests
	flags  []string  // as for go test
	shaker *shaker   // nil unless the target is shake
}

// jobTimeout is how long a test program may run, unless it has a clock of its own.
const jobTimeout = 40 * time.Minute

// races is how the names of the race detector's reports begin.
func (w workshop) races() string { return filepath.Join(w.shared, "race") }

func (w workshop) program(j job) string {
	return filepath.Join(w.shared, fmt.Sprint("raced-", j.raced, "-arm64-", j.arm64), j.pkg+".test")
}

func (w workshop) command(ctx context.Context, k kind, args ...string) *exec.Cmd {
	mode := w.mode
	switch {
	case k.stage == stageLight:
		mode = load.Light
	case k.searchOnly:
		mode = load.Search
	}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = k.pkg
	cmd.Env = append(cmd.Environ(),
		load.SharedEnv+"="+w.shared,
		load.ModeEnv+"="+string(mode),
		"PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin", // an ordinary user's lacks nft, keepalived and nginx
	)
	if len(os.TempDir()) > len("/var/tmp") { // tests make sockets there, and a socket's path has at most 107 bytes
		cmd.Env = append(cmd.Env, "TMPDIR=/tmp")
	}
	if k.raced { // by the environment, so that the daemons that tests build and start are watched, too
		cmd.Env = append(cmd.Env, "CGO_ENABLED=1", "GOFLAGS="+os.Getenv("GOFLAGS")+" -race", "GORACE=atexit_sleep_ms=0 log_path="+w.races())
	}
	return cmd
}

// compiler returns a command of Go that builds tests. What an emulated test builds itself is for this host, which has to start it.
func (w workshop) compiler(ctx context.Context, k kind, args ...string) *exec.Cmd {
	cmd := w.command(ctx, k, append([]string{"nice", "go"}, args...)...)
	if k.arm64 {
		cmd.Env = append(cmd.Env, "GOARCH=arm64", "CGO_ENABLED=0")
	}
	return cmd
}

// compile fills Go's build cache, and gives way to the tests that run already. Jobs that run at the same time would otherwise
// each compile the same packages.
func (w workshop) compile(ctx context.Context, jobs []job) {
	packages := map[kind][]string{}
	for _, j := range jobs {
		build := kind{raced: j.raced, arm64: j.arm64}
		packages[build] = append(packages[build], "./"+j.pkg)
	}
	for build, folders := range packages {
		args := append([]string{"list", "-export", "-test"}, folders...)
		_ = w.compiler(ctx, build, args...).Run() // link says why a package does not compile
	}
}

// link makes the program of a job. `make lint` vets all packages at once.
func (w workshop) link(ctx context.Context, j job) error {
	said, err := w.compiler(ctx, j.kind, "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", w.program(j)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%sgo test -c: %w", said, err)
	}
	return nil
}

// arguments returns the command line of a job. wrapper is a command that starts the test program; it may be empty.
func (w workshop) arguments(j job, wrapper []string) []string {
	args := append([]string{"go", "tool", "test2json", "-t"}, wrapper...)
	if j.arm64 {
		args = append(args, "qemu-aarch64")
	}
	args = append(args, w.program(j), "-test.v=test2json", "-test.paniconexit0")
	args = append(args, "-test.run=^("+strings.Join(j.tests, "|")+")$")
	cores := runtime.GOMAXPROCS(0)
	switch j.stage {
	case stageEmulators, stageComputations:
		args = slices.Concat([]string{"nice"}, args, []string{"-test.timeout=2h"})
	case stageDaemons, stageScenarios, stageRaced:
		args = append(args, fmt.Sprint("-test.timeout=", jobTimeout), fmt.Sprint("-test.parallel=", cores*load.ClustersPerCore))
	case stageLight, stageBuilds, stageExclusive:
		args = append(args, fmt.Sprint("-test.timeout=", jobTimeout), fmt.Sprint("-test.parallel=", 2*cores))
	}
	for _, flag := range w.flags {
		name, isName := strings.CutPrefix(flag, "-")
		switch {
		case !isName:
			args = append(args, flag)
		case name != "v":
			args = append(args, "-test."+name)
		}
	}
	return args
}

// run runs a job whose program is linked, and tells each failure as it comes.
func (w workshop) run(ctx context.Context, j job, tell func(remark)) outcome {
	var wrapper []string
	if w.shaker != nil && j.stage != stageExclusive { // a test that bounds a real time would only measure the pauses
		pidFile := fmt.Sprint(w.program(j), "-", j.tests[0], "-", j.stage, ".pid")
		wrapper = notingPID(pidFile)
		running, ended := context.WithCancel(ctx)
		defer ended()
		go w.shaker.pause(running, pidFile)
	}
	cmd := w.command(ctx, j.kind, w.arguments(j, wrapper)...)
	events, output := io.Pipe()
	cmd.Stdout = output
	cmd.Stderr = output
	begin := time.Now()
	go func() { output.CloseWithError(cmd.Run()) }()
	o := readOutcome(j, bufio.NewReader(events), tell)
	o.took = time.Since(begin)
	if state := cmd.ProcessState; state != nil {
		o.cpu = state.UserTime() + state.SystemTime()
	}
	return o
}
