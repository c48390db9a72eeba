package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A pause is long enough for a test to miss a state that passes, and much shorter than the patience of any wait.
const (
	shortestPause = 200 * time.Millisecond
	longestPause  = time.Second
	// longestRun is the longest time for which a test runs between two pauses. A test is therefore paused half of the time.
	longestRun = time.Second
)

// shaker makes tests meet the stalls of a busy machine, which they would otherwise first meet in somebody else's long run.
type shaker struct {
	rounds int    // how often each test runs
	seed   uint64 // chooses the sample, and the times of the pauses
}

// flags returns the flags that make a test program repeat its tests, and give it the time for that.
func (s shaker) flags() []string {
	return []string{fmt.Sprint("-count=", s.rounds), fmt.Sprint("-timeout=", time.Duration(s.rounds)*jobTimeout)}
}

// sample returns up to n of the tests, drawn at random.
func (s shaker) sample(tests []test, n int) []test {
	drawn := slices.Clone(tests)
	rand.New(rand.NewPCG(s.seed, 0)).Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	return drawn[:min(n, len(drawn))]
}

// fillCore keeps one core busy until ctx ends.
func fillCore(ctx context.Context) {
	for {
		if ctx.Err() != nil {
			return
		}
	}
}

// notingPID returns the start of a command line that runs a program after writing its process ID to a file. The runner cannot learn
// that ID otherwise, because test2json starts the test program.
func notingPID(file string) []string {
	return []string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, file}
}

// pause stops and continues a test program at random moments, until ctx or the program ends. The daemons that the test has started
// keep running meanwhile. pidFile is the file of notingPID.
func (s shaker) pause(ctx context.Context, pidFile string) {
	random := rand.New(rand.NewPCG(s.seed, 1))
	between := func(least, most time.Duration) time.Duration {
		return least + time.Duration(random.Int64N(int64(most-least)))
	}
	var program *os.Process // it holds a pidfd, so no signal can reach a later process with the same ID
	for sleep(ctx, between(shortestPause, longestRun)) {
		if program == nil {
			program = processIn(pidFile)
		}
		if program == nil {
			continue // it has not started yet
		}
		if program.Signal(syscall.SIGSTOP) != nil {
			return
		}
		sleep(ctx, between(shortestPause, longestPause))
		if program.Signal(syscall.SIGCONT) != nil {
			return
		}
	}
}

// processIn returns the process whose ID is in the file, or nil if the file has none yet.
func processIn(pidFile string) *os.Process {
	text, _ := os.ReadFile(pidFile) // a missing file has no number either
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return nil
	}
	process, _ := os.FindProcess(pid) // it never fails on Linux
	return process
}

// sleep waits for the time, and reports whether it has passed before ctx ended.
func sleep(ctx context.Context, length time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(length):
		return true
	}
}
