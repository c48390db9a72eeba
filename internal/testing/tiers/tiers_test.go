package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// planned returns the jobs of a target for two small packages, as text.
func planned(table, which string) ([]string, error) {
	rules, err := parseTable(table)
	if err != nil {
		return nil, err
	}
	want, err := parseTarget([]string{which})
	if err != nil {
		return nil, err
	}
	jobs, err := plan(rules, module{
		tests:      map[string][]string{"a": {"TestNew"}, "b": {"TestGap", "TestLong", "TestVMOne", "TestVMTwo", "FuzzParse", "TestNew"}},
		concurrent: map[string]bool{"b": true},
	}, want)
	var lines []string
	for _, j := range jobs {
		lines = append(lines, fmt.Sprint(j))
	}
	return lines, err
}

func TestPlan(t *testing.T) {
	const table = `# a comment
test  alone    b TestGap
test  computes b TestVMOne # another one
all   computes b TestVM*
quick waits    b Fuzz*
more  crowds   b TestLong
`
	for which, want := range map[string][]string{
		"more":  {"{b crowds [TestLong]}", "{a waits [TestNew]}", "{b waits [TestNew]}"},
		"race":  {"{b alone [TestGap]}", "{b waits [FuzzParse TestNew]}"},
		"quick": {"{b waits [FuzzParse]}"},
		"test":  {"{b alone [TestGap]}", "{b computes [TestVMOne]}", "{b waits [FuzzParse]}"},
		"all":   {"{b alone [TestGap]}", "{b computes [TestVMOne TestVMTwo]}", "{b waits [FuzzParse TestNew]}", "{b crowds [TestLong]}", "{a waits [TestNew]}"},
	} {
		got, err := planned(table, which)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("target %s: %v\n%s", which, err, diff)
		}
	}
}

func TestMoreKeepsItsTiersApart(t *testing.T) {
	got, err := planned("more crowds b TestLong\nraced crowds b TestGap\nall waits a *\nall waits b *", "more")
	if diff := cmp.Diff([]string{"{b crowds [TestLong]}", "{b crowds [TestGap]}"}, got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestMistakesInTheTable(t *testing.T) {
	for table, want := range map[string]string{
		"all waits b TestGap TestGone":       "tiers.txt:1: b has no test TestGone",
		"all waits gone *":                   "tiers.txt:1: gone has no test *",
		"all waits b *\nall alone b TestGap": "tiers.txt:2: b has no test TestGap",
		"all waits b Test[":                  "b has no test Test[",
		"all waits b":                        "write a tier, a lane, a package and its tests",
		"never waits b *":                    `"never" is no tier`,
		"all sleeps b *":                     `"sleeps" is no lane`,
	} {
		if _, err := planned(table, "quick"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", table, err, want)
		}
	}
}

// smallModule makes a module in a new working directory, from files and their texts.
func smallModule(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	t.Setenv("CI", "")
	write(t, "go.mod", "module small\n")
	for name, text := range files {
		write(t, name, text)
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// wantRun runs a target. Its output has to contain each of the texts, and to end with the last.
func wantRun(t *testing.T, table, which string, passes bool, texts ...string) {
	t.Helper()
	var out strings.Builder
	passed, err := run(t.Context(), table, []string{which}, &out)
	if err != nil || passed != passes || !strings.HasSuffix(out.String(), texts[len(texts)-1]+"\n") {
		t.Errorf("%s: passed %t, want %t: %v\n%s", which, passed, passes, err, out.String())
	}
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			t.Errorf("%s: the output lacks %q:\n%s", which, text, out.String())
		}
	}
}

// The module's test reads a file in a child process, which Go's cache does not notice.
func TestRun(t *testing.T) {
	smallModule(t, map[string]string{"child.sh": "exit 0", "a/a_test.go": `package a_test
import ("os"; "os/exec"; "testing")
func TestChild(t *testing.T) { if exec.Command("/bin/sh", "../child.sh").Run() != nil { t.Error("the child says no") } }
func TestDies(t *testing.T) { t.Log("last words"); os.Exit(3) }
`})
	const table = "all alone a TestDies"
	wantRun(t, table, "more", true, "[  1/1] ok   a ", "1 passed, 0 failed, 0 skipped")
	wantRun(t, table, "all", false, "last words", "1 passed, 1 failed, 0 skipped")
	write(t, "child.sh", "exit 1")
	wantRun(t, table, "more", false, "      FAIL a TestChild\n    a_test.go:3: the child says no\n",
		"--- FAIL: a TestChild\n", "the child says no", "0 passed, 1 failed, 0 skipped")
}

func TestList(t *testing.T) {
	const tests = "package p\nfunc TestOne() {}\nfunc TestTwo() {}\nfunc TestLong() {}\n"
	smallModule(t, map[string]string{"a/a_test.go": tests, "b/b_test.go": tests})
	var out strings.Builder
	ok, err := run(t.Context(), "quick alone a TestOne\nquick waits a TestTwo", []string{"list", "quick"}, &out)
	if !ok || out.String() != "a TestOne TestTwo\n" {
		t.Errorf("ok %t: %v\n%s", ok, err, out.String())
	}
}

func TestSkipsAreNamedAndFailInCI(t *testing.T) {
	smallModule(t, map[string]string{"a/a_test.go": `package a_test
import "testing"
func TestRoot(t *testing.T) { t.Log("begun"); t.Skip("needs root") }
func TestRelays(t *testing.T) { t.Log("--- SKIP: TestInside (0.00s)") }
`})
	texts := []string{"  needs root\n      a TestRoot\n", "a TestInside\n", "1 passed, 0 failed, 2 skipped"}
	wantRun(t, "", "more", true, texts...)
	t.Setenv("CI", "true")
	wantRun(t, "", "more", false, texts...)
}

// The race is in a program that a test builds and starts, and whose end the test ignores.
func TestRaceInADaemon(t *testing.T) {
	if _, err := exec.LookPath("gcc"); err != nil {
		t.Skip("the race detector needs gcc")
	}
	smallModule(t, map[string]string{"a/a.go": `package main
func main() { n, done := 0, make(chan bool); go func() { n++; close(done) }(); n++; <-done }
`, "a/a_test.go": `package main
import ("os/exec"; "testing")
func TestDaemon(t *testing.T) { exec.Command("go", "run", ".").Run() }
`})
	wantRun(t, "", "race", false, "WARNING: DATA RACE", "1 passed, 1 failed, 0 skipped")
}

// go test files the stacks under the test that has passed last, and the one that hangs has said nothing.
func TestATimeoutNamesTheTestThatHangs(t *testing.T) {
	smallModule(t, map[string]string{"a/a_test.go": `package a_test
import "testing"
var begun = make(chan bool)
func TestHangs(t *testing.T) { t.Parallel(); close(begun); select {} }
func TestPasses(t *testing.T) { t.Parallel(); <-begun }
`})
	var out strings.Builder
	passed, err := run(t.Context(), "", []string{"more", "-timeout=2s", "-parallel=2"}, &out)
	if passed || err != nil || !strings.Contains(out.String(), "a_test.TestHangs(") || !strings.Contains(out.String(), "not ended: TestHangs\n") {
		t.Errorf("passed %t: %v\n%s", passed, err, out.String())
	}
}
