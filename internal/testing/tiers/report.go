package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// The summary prints this many bytes from the start and from the end of a failed test's output, and -v prints all of it. The start is
// also printed as soon as the test fails, because the run may go on for an hour.
const (
	headOfFailure = 3000
	tailOfFailure = 12_000
)

// report prints the progress of a run, and its end. It is safe for concurrent use.
type report struct {
	begin   time.Time
	longest int // how many tests' times it prints
	verbose bool

	mu              sync.Mutex // guards what follows
	out             io.Writer
	running         []string // jobs
	jobs            int      // known so far
	times           []timing
	done, passed    int
	failed, skipped []remark
	spoke           bool // since the last reminder
}

// expect adds to the number of jobs.
func (r *report) expect(jobs int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.jobs += jobs
}

// line prints a line after the time since the start. The caller has the lock.
func (r *report) line(text string) {
	since := int(time.Since(r.begin).Seconds())
	fmt.Fprintf(r.out, "%2d:%02d %s\n", since/60, since%60, text)
	r.spoke = true
}

func (r *report) say(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.line(text)
}

// remind names the packages that run, whenever nothing was printed for a period. It does so until stop is called.
func (r *report) remind(period time.Duration) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for tick := time.Tick(period); ; {
			select {
			case <-stopped:
				return
			case <-tick:
			}
			r.mu.Lock()
			if !r.spoke {
				r.line("still running: " + cmp.Or(strings.Join(r.running, ", "), "the compiler"))
			}
			r.spoke = false
			r.mu.Unlock()
		}
	}()
	return func() { stopped <- struct{}{} }
}

func (r *report) started(j job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = append(r.running, j.String())
}

func (r *report) ended(o outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.Index(r.running, o.job.String())
	r.running = slices.Delete(r.running, i, i+1)
	r.done++
	r.passed += o.passed
	r.failed = append(r.failed, o.failed...)
	r.skipped = append(r.skipped, o.skipped...)
	for name, elapsed := range o.elapsed {
		if !o.isPutOff(name) {
			r.times = append(r.times, timing{kind: o.job.kind, name: name, took: cmp.Or(o.held[name], elapsed)})
		}
	}
	if r.verbose {
		fmt.Fprint(r.out, o.said)
	}
	verdict := "ok"
	switch {
	case len(o.failed) > 0:
		verdict = "FAIL"
	case o.passed == 0 && len(o.skipped) > 0:
		verdict = "skip"
	}
	r.line(fmt.Sprintf("[%3d/%d] %-4s %-30s %4d passed in %3.0f s (CPU %.0f s)",
		r.done, r.jobs, verdict, o.job.kind, o.passed, o.took.Seconds(), o.cpu.Seconds()))
}

// fails prints the start of a failure, while its package may run on.
func (r *report) fails(f remark) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.out, "      FAIL %s\n%s\n", f.test, strings.TrimRight(f.text[:min(len(f.text), headOfFailure)], "\n"))
}

// addFailure counts and prints a failure that no test has reported.
func (r *report) addFailure(f remark) {
	r.fails(f)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed = append(r.failed, f)
}

// addRaces counts each file that the race detector has written as a failure.
func (r *report) addRaces(pattern string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	files, _ := filepath.Glob(pattern) // the pattern is well-formed
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			text = []byte(err.Error())
		}
		r.failed = append(r.failed, remark{"a data race", string(text)})
	}
}

// longestFirst returns the times of the tests that have run.
func (r *report) longestFirst() []timing {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(slices.Values(r.times), func(a, b timing) int { return cmp.Compare(b.took, a.took) })
}

// finish prints the longest tests, the failures, what was left out, and the counts. It reports whether the run has passed.
func (r *report) finish(skipsFail bool) bool {
	times := r.longestFirst()
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintln(r.out, "\nThe longest tests, with the times of their subtests added up:")
	for _, t := range times[:min(r.longest, len(times))] {
		fmt.Fprintln(r.out, t)
	}
	for _, f := range r.failed {
		fmt.Fprintf(r.out, "\n--- FAIL: %s\n%s", f.test, withoutMiddle(f.text))
	}
	if len(r.skipped) > 0 {
		fmt.Fprint(r.out, "\nLeft out, because this host lacks something:\n", leftOut(r.skipped))
		if skipsFail {
			fmt.Fprintln(r.out, "In CI no test may be left out: install what it needs in lab/deps.sh, or let it fail.")
		}
	}
	fmt.Fprintf(r.out, "\n%d passed, %d failed, %d skipped\n", r.passed, len(r.failed), len(r.skipped))
	return r.passed > 0 && len(r.failed) == 0 && (!skipsFail || len(r.skipped) == 0)
}

// withoutMiddle shortens the output of a failed test. Many tests say first what is wrong, and then print long logs.
func withoutMiddle(text string) string {
	middle := len(text) - headOfFailure - tailOfFailure
	if middle <= 0 {
		return text
	}
	omission := fmt.Sprintf("\n    [%d bytes are left out; TESTFLAGS=-v prints them]\n", middle)
	return text[:headOfFailure] + omission + text[headOfFailure+middle:]
}

// leftOut lists the reasons. Under each it names a few tests, or else counts them by package.
func leftOut(skipped []remark) string {
	const fewTests = 3
	byReason := map[string][]string{}
	for _, s := range skipped {
		byReason[s.text] = append(byReason[s.text], s.test)
	}
	var b strings.Builder
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		names := slices.Sorted(slices.Values(byReason[why]))
		if len(names) > fewTests {
			names = countByPackage(names)
		}
		fmt.Fprintf(&b, "  %s\n      %s\n", why, strings.Join(names, ", "))
	}
	return b.String()
}

func countByPackage(tests []string) (counts []string) {
	in := map[string]int{}
	for _, test := range tests {
		pkg, _, _ := strings.Cut(test, " ")
		in[pkg]++
	}
	for _, pkg := range slices.Sorted(maps.Keys(in)) {
		counts = append(counts, fmt.Sprintf("%d in %s", in[pkg], pkg))
	}
	return counts
}
