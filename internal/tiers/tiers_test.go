package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// planned returns the jobs of a tier for two small packages, as text.
func planned(table string, want tier) ([]string, error) {
	rules, err := parseTable(table)
	if err != nil {
		return nil, err
	}
	jobs, err := plan(rules, map[string][]string{"a": {"TestNew"}, "b": {"TestGap", "TestVMOne", "TestVMTwo", "FuzzParse", "TestNew"}}, want)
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
`
	for which, want := range map[tier][]string{
		tierQuick: {"{b waits [FuzzParse]}"},
		tierTest:  {"{b alone [TestGap]}", "{b computes [TestVMOne]}", "{b waits [FuzzParse TestNew]}", "{a waits [TestNew]}"},
		tierAll:   {"{b alone [TestGap]}", "{b computes [TestVMOne TestVMTwo]}", "{b waits [FuzzParse TestNew]}", "{a waits [TestNew]}"},
	} {
		got, err := planned(table, which)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("tier %d: %v\n%s", which, err, diff)
		}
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
		if _, err := planned(table, tierQuick); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", table, err, want)
		}
	}
}

// TestRun runs a small module. Its test reads a file in a child process, which Go's cache does not notice.
func TestRun(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("go.mod", "module small\n")
	write("a/a_test.go", `package a_test
import ("os/exec"; "testing")
func TestChild(t *testing.T) { if exec.Command("/bin/sh", "../child.sh").Run() != nil { t.Fail() } }
func TestChildAgain(t *testing.T) { t.Fail() }
`)
	for _, c := range []struct {
		tier, child string
		fails       bool
	}{{"test", "exit 0", false}, {"test", "exit 1", true}, {"all", "exit 0", true}} {
		write("child.sh", c.child)
		var out strings.Builder
		err := run(t.Context(), "all alone a TestChildAgain", []string{c.tier}, &out)
		if (err != nil) != c.fails || strings.Contains(out.String(), "FAIL: TestChild") != c.fails {
			t.Errorf("%+v: %v\n%s", c, err, out.String())
		}
	}
}
