package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// test is one test function in a binary with switchable conditions.
type test struct {
	folder, name, binary string

	took      time.Duration // with all conditions in place
	dependsOn map[int]bool  // the conditions that have had an effect then
	limit     time.Duration // a run that takes longer hangs
}

// A test hangs if it takes hangFactor times as long as with all conditions, and hangMargin more. A busy machine must not look like that.
const (
	hangFactor = 20
	hangMargin = 15 * time.Second
)

func (t *test) String() string { return t.folder + "." + t.name }

func (t *test) command(ctx context.Context, variable, value string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, t.binary, "-test.run=^"+t.name+"$", "-test.failfast")
	cmd.Dir = t.folder
	cmd.Env = append(os.Environ(), variable+"="+value, "SOLOVIP_TESTS=") // the heavy tests skip
	return cmd
}

// survey runs the test with all conditions, and notes which ones it depends on.
func (t *test) survey(ctx context.Context) error {
	record := t.binary + "." + t.name
	if err := os.WriteFile(record, nil, 0o600); err != nil {
		return err
	}
	began := time.Now()
	if out, err := t.command(ctx, recordVariable, record).CombinedOutput(); err != nil {
		return fmt.Errorf("%v fails with all conditions in place, so mend it first: %w\n%s", t, err, out)
	}
	t.took = time.Since(began)
	t.limit = hangFactor*t.took + hangMargin
	numbers, err := os.ReadFile(record)
	if err != nil {
		return err
	}
	t.dependsOn = map[int]bool{}
	for word := range strings.FieldsSeq(string(numbers)) {
		number, err := strconv.Atoi(word)
		if err != nil {
			return fmt.Errorf("read the record of %v: %w", t, err)
		}
		t.dependsOn[number] = true
	}
	return nil
}

// ending is how a run of a test has ended.
type ending uint8

const (
	passed   ending = iota
	failed          // by an assertion
	panicked        // or crashed in another way
	timedOut
)

// exitFailed is the exit code of a test binary after a failed assertion. After a panic it is 2.
const exitFailed = 1

// runWithout runs the test without a condition.
func (t *test) runWithout(ctx context.Context, number int) (ending, error) {
	limited, cancel := context.WithTimeout(ctx, t.limit)
	defer cancel()
	err := t.command(limited, outVariable, strconv.Itoa(number)).Run()
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case !exited:
		return passed, err
	case exit.ExitCode() == exitFailed:
		return failed, ctx.Err()
	case limited.Err() != nil:
		return timedOut, ctx.Err()
	}
	return panicked, nil
}

// outcome is what the tests make of one missing condition.
type outcome struct {
	number    int // of the condition
	ending    ending
	noticedBy *test // nil: all have passed
	ran       int   // how many tests have run
}

func (o outcome) String() string {
	switch o.ending {
	case failed:
		return fmt.Sprintf("noticed by %v", o.noticedBy)
	case panicked:
		return fmt.Sprintf("PANIC in %v", o.noticedBy)
	case timedOut:
		return fmt.Sprintf("TIMEOUT in %v", o.noticedBy)
	case passed:
	}
	return fmt.Sprintf("NOT NOTICED; tests that reach it: %d", o.ran)
}

// takeOut runs the tests that depend on a condition without it, until an assertion fails. A timeout ends that too, because each
// further one would take as long.
func takeOut(ctx context.Context, tests []*test, number int) (outcome, error) {
	o := outcome{number: number}
	for _, t := range tests {
		if !t.dependsOn[number] {
			continue
		}
		o.ran++
		end, err := t.runWithout(ctx, number)
		if err != nil {
			return o, fmt.Errorf("run %v: %w", t, err)
		}
		if end == passed {
			continue
		}
		o.ending = end
		o.noticedBy = t
		if end != panicked {
			break
		}
	}
	return o, nil
}
