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
	cmd.Env = append(os.Environ(), variable+"="+value)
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

// runWithout runs the test without a condition, and reports whether it has failed or hung.
func (t *test) runWithout(ctx context.Context, number int) (failed bool, err error) {
	limited, cancel := context.WithTimeout(ctx, hangFactor*t.took+hangMargin)
	defer cancel()
	err = t.command(limited, outVariable, strconv.Itoa(number)).Run()
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		return true, ctx.Err()
	}
	return false, err
}

// outcome is what the tests make of one missing condition.
type outcome struct {
	noticedBy *test // nil: none
	ran       int   // how many tests have run
}

// takeOut runs the tests that depend on a condition without it, up to the first one that fails.
func takeOut(ctx context.Context, tests []*test, number int) (outcome, error) {
	var o outcome
	for _, t := range tests {
		if !t.dependsOn[number] {
			continue
		}
		o.ran++
		failed, err := t.runWithout(ctx, number)
		if err != nil {
			return o, fmt.Errorf("run %v: %w", t, err)
		}
		if failed {
			o.noticedBy = t
			break
		}
	}
	return o, nil
}
