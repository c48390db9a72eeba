package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const doorSource = `package door

const sturdy = true && !false

func Opens(key, code, locked bool, age *int) bool {
	if age == nil {
		return false
	}
	switch {
	case *age > 99:
		return false
	}
	return (key || code) && !locked
}
`

const houseTests = `package house

import (
	"os"
	"testing"

	"example/door"
)

func TestKey(t *testing.T) {
	if !door.Opens(true, false, false, new(int)) || door.Opens(false, false, false, new(int)) {
		t.Fail()
	}
}

func TestCareless(t *testing.T) {
	door.Opens(true, true, true, nil)
	door.Opens(true, true, true, new(int))
}

func TestHeavy(t *testing.T) {
	if os.Getenv("SOLOVIP_TESTS") != "" {
		t.Fail()
	}
}
`

// runOnDoor takes all conditions out of a small module, whose tests are in another package.
func runOnDoor(t *testing.T, tests string) (string, error) {
	t.Helper()
	t.Setenv("SOLOVIP_TESTS", "all")
	t.Chdir(t.TempDir())
	files := map[string]string{"go.mod": "module example\n\ngo 1.24\n", "door/door.go": doorSource, "house/house_test.go": tests}
	for name, text := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	o := options{packages: []string{"./door"}, folders: []string{"house"}, match: regexp.MustCompile(""), verbose: true}
	err := run(t.Context(), o, &out)
	return out.String(), err
}

func TestUnnoticedConditionsAreListed(t *testing.T) {
	got, err := runOnDoor(t, houseTests)
	const want = `taking out 6 of 6 conditions, seed 0
door/door.go:6: age == nil  [PANIC in house.TestCareless]
door/door.go:10: *age > 99  [NOT NOTICED; tests that reach it: 0]
door/door.go:13: (key || code)  [noticed by house.TestKey]
door/door.go:13: key  [noticed by house.TestKey]
door/door.go:13: code  [NOT NOTICED; tests that reach it: 0]
door/door.go:13: !locked  [NOT NOTICED; tests that reach it: 1]
the tests notice 3 of 6: 2 by an assertion, 1 by a panic, 0 by a timeout
`
	if got != want || !errors.Is(err, errUnnoticed) {
		t.Errorf("error %v, and output\n%s\nwant\n%s", err, got, want)
	}
}

func TestATestThatAlwaysFailsNoticesNothing(t *testing.T) {
	_, err := runOnDoor(t, houseTests+"func TestBroken(t *testing.T) { t.Fail() }")
	if err == nil || !strings.Contains(err.Error(), "house.TestBroken") {
		t.Errorf("the error is %v", err)
	}
}

func TestPanicsAndTimeoutsAreCountedApart(t *testing.T) {
	script := func(name, text string, limit time.Duration) *test {
		binary := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(binary, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
			t.Fatal(err)
		}
		return &test{name: name, binary: binary, limit: limit, dependsOn: map[int]bool{0: true}}
	}
	passes := script("passes", "exit 0", time.Minute)
	fails := script("fails", "exit 1", time.Minute)
	panics := script("panics", "exit 2", time.Minute)
	hangs := script("hangs", "exec sleep 60", time.Second)
	var outcomes []outcome
	for _, tests := range [][]*test{{panics, fails}, {panics, passes}, {passes, hangs}} {
		result, err := takeOut(t.Context(), tests, 0)
		if err != nil {
			t.Fatal(err)
		}
		outcomes = append(outcomes, result)
	}
	var out strings.Builder
	err := report(&out, []condition{{file: "a.go", line: 1, text: "ok"}}, outcomes, false)
	const want = `a.go:1: ok  [PANIC in .panics]
a.go:1: ok  [TIMEOUT in .hangs]
the tests notice 3 of 3: 1 by an assertion, 1 by a panic, 1 by a timeout
`
	if out.String() != want || err != nil {
		t.Errorf("error %v, and output\n%s\nwant\n%s", err, &out, want)
	}
}

func TestTheSeedDecidesTheSample(t *testing.T) {
	all := slices.Concat(slices.Repeat([]condition{{file: "a.go"}}, 50), slices.Repeat([]condition{{file: "b.go"}}, 50))
	sample := func(seed uint64) []int {
		return draw(all, options{match: regexp.MustCompile(`^b\.go`), sample: 5, seed: seed})
	}
	first := sample(1)
	if len(first) != 5 || first[0] < 50 {
		t.Errorf("the sample %v is not five conditions of b.go", first)
	}
	if !slices.Equal(first, sample(1)) || slices.Equal(first, sample(2)) {
		t.Errorf("seed 1 draws %v and then %v, and seed 2 draws %v", first, sample(1), sample(2))
	}
}
