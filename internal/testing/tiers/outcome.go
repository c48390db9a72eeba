package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
)

// outcome is how a job has ended. Subtests count as tests.
type outcome struct {
	job       job
	took, cpu time.Duration
	said      string // all output
	passed    int
	failed    []remark // with what each has said
	skipped   []remark // with the reason

	// These are by the names of test functions.
	heavy   map[string]heavyTest     // those that have skipped because they are heavy
	elapsed map[string]time.Duration // with the waits for room, and without parallel subtests
	held    map[string]time.Duration // for how long it and its subtests have had room, added up
}

// heavyTest is what a test has said about itself.
type heavyTest struct {
	class      load.Class
	searchOnly bool
}

// note keeps what an event says about the class and the time of its test function.
func (o *outcome) note(e event) {
	function := e.function()
	switch {
	case e.Key == load.ClassAttr:
		// If one subtest is exclusive, the whole test has to run alone. In any other stage that subtest would wait for the longest
		// computation to end, and would keep all other tests from starting meanwhile.
		class := load.Class(e.Value)
		if o.heavy[function].class == load.Exclusive {
			class = load.Exclusive
		}
		o.heavy[function] = heavyTest{class: class}
	case e.Key == load.SearchAttr:
		o.heavy[function] = heavyTest{class: o.heavy[function].class, searchOnly: true}
	case e.Key == load.HeldAttr:
		held, _ := time.ParseDuration(e.Value) // package load has printed it
		o.held[function] += held
	case e.Test != "":
		o.elapsed[function] = max(o.elapsed[function], time.Duration(e.Elapsed*float64(time.Second)))
	}
}

// isPutOff reports whether a test function counts in a later stage, or in another target.
func (o *outcome) isPutOff(function string) bool {
	_, isHeavy := o.heavy[function]
	return isHeavy && o.job.stage == stageLight
}

// remark is a text about a test.
type remark struct{ test, text string }

// event is a line of `go test -json`.
type event struct {
	Action, Test, Output string
	Key, Value           string  // of an attribute
	Elapsed              float64 // in seconds
}

func (e event) function() string {
	name, _, _ := strings.Cut(e.Test, "/")
	return name
}

var (
	// framing matches the lines that go test puts around what a test says.
	framing = regexp.MustCompile(`^\s*(=== (RUN|PAUSE|CONT|NAME|ATTR)|--- (PASS|FAIL|SKIP):) `)
	// place matches the file and line before what a test says.
	place = regexp.MustCompile(`^\s*(\S+\.go:\d+: )+`)
	// relayedSkip matches the skip of a test in a virtual machine or another process, which the outer test has logged.
	relayedSkip = regexp.MustCompile(`--- SKIP: (\S+)`)
)

// readOutcome reads the output of `go test -json`, and tells each failure as it comes. The output ends with the command's error.
func readOutcome(j job, events *bufio.Reader, tell func(remark)) outcome {
	o := outcome{job: j, heavy: map[string]heavyTest{}, elapsed: map[string]time.Duration{}, held: map[string]time.Duration{}}
	var all strings.Builder
	running := map[string][]string{} // the lines of each test; those of the package are under ""
	var last []string                // those of the test that has ended last
	fail := func(r remark) { o.failed = append(o.failed, r); tell(r) }
	var exit error
	for exit == nil {
		var line []byte
		line, exit = events.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Output: string(line)}
		}
		all.WriteString(e.Output)
		o.note(e)
		name, lines := j.pkg+" "+e.Test, running[e.Test]
		switch {
		case e.Test == "" || e.Action != "pass" && e.Action != "fail" && e.Action != "skip":
			if e.Output != "" && !isFraming(e) {
				lines = append(lines, e.Output)
			}
			running[e.Test] = lines
			continue
		case e.Action == "fail":
			fail(remark{name, strings.Join(lines, "")})
		case o.isPutOff(e.function()):
		case e.Action == "skip":
			o.skipped = append(o.skipped, remark{name, reason(lines)})
		default:
			o.passed++
			for _, inner := range relayedSkip.FindAllStringSubmatch(strings.Join(lines, ""), -1) {
				o.skipped = append(o.skipped, remark{j.pkg + " " + inner[1], "it has skipped in a machine or process of its own"})
			}
		}
		last = lines
		delete(running, e.Test)
	}
	o.said = all.String()
	if !errors.Is(exit, io.EOF) && (len(o.failed) == 0 || len(running) > 1) { // a panic or a timeout
		rest := last // go test files the stacks of a timeout there, even if that test has passed
		for _, test := range slices.Sorted(maps.Keys(running)) {
			if rest = append(rest, running[test]...); test != "" {
				rest = append(rest, "not ended: "+test+"\n")
			}
		}
		fail(remark{j.pkg, fmt.Sprintf("%sgo test: %v\n", strings.Join(rest, ""), exit)})
	}
	return o
}

// isFraming reports whether the line only says that this very test runs or has ended.
func isFraming(e event) bool {
	before := framing.FindString(e.Output)
	name, _, _ := strings.Cut(strings.TrimSpace(e.Output[len(before):]), " ")
	return before != "" && name == e.Test
}

// reason returns the first line of the last thing that a test has said.
func reason(lines []string) string {
	last := ""
	for _, line := range lines {
		if before := place.FindString(line); before != "" {
			last = strings.TrimSpace(line[len(before):])
		}
	}
	return cmp.Or(last, "the test gives no reason")
}
