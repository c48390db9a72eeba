package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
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

func TestBroken(t *testing.T) { t.Fail() }
`

// runOnDoor takes all conditions out of a small module, whose tests are in another package.
func runOnDoor(t *testing.T, tests ...string) (string, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	files := map[string]string{"go.mod": "module example\n\ngo 1.24\n", "door/door.go": doorSource, "house/house_test.go": houseTests}
	for name, text := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	o := options{packages: []string{"./door"}, match: regexp.MustCompile(""), verbose: true}
	err := run(t.Context(), o, plan{"house": tests}, &out)
	return out.String(), err
}

func TestUnnoticedConditionsAreListed(t *testing.T) {
	got, err := runOnDoor(t, "TestKey", "TestCareless")
	const want = `taking out 6 of 6 conditions, seed 0
door/door.go:6: age == nil  [noticed by house.TestCareless]
door/door.go:10: *age > 99  [NOT NOTICED; tests that reach it: 0]
door/door.go:13: (key || code)  [noticed by house.TestKey]
door/door.go:13: key  [noticed by house.TestKey]
door/door.go:13: code  [NOT NOTICED; tests that reach it: 0]
door/door.go:13: !locked  [NOT NOTICED; tests that reach it: 1]
the tests notice 3 of 6
`
	if got != want || !errors.Is(err, errUnnoticed) {
		t.Errorf("error %v, and output\n%s\nwant\n%s", err, got, want)
	}
}

func TestATestThatAlwaysFailsNoticesNothing(t *testing.T) {
	_, err := runOnDoor(t, "TestKey", "TestBroken")
	if err == nil || !strings.Contains(err.Error(), "house.TestBroken") {
		t.Errorf("the error is %v", err)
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
