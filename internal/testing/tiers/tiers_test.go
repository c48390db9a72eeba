package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
)

func TestTargets(t *testing.T) {
	rules, err := parseTable(`# a comment
quick  pure*
slow   pure TestSlow
main   lab TestMainJob # another one
late   lab TestVM*
race   lab TestMainJob
raced  lab TestStory
search lab TestStory
`)
	if err != nil {
		t.Fatal(err)
	}
	tests := []test{
		{"pure", "TestNew"}, {"mesh", "TestNew"}, {"lab", "TestMainJob"}, {"lab", "TestVMOne"}, {"lab", "TestStory"}, {"pure", "TestSlow"},
	}
	// A sign for each test, without the race detector and with it. It runs never (-), if it is light (l), or always (A).
	for which, want := range map[target]string{
		targetQuick:  "l----- ------ ",
		targetTest:   "l-A--- ------ ",
		targetCheck:  "llAlll ------ ",
		targetMore:   "AAAlAA ------ ",
		targetAll:    "AAAAAA ----A- ",
		targetRace:   "------ -lA-A- ",
		targetSearch: "----A- ------ ",
		targetShake:  "AAAAAA ------ ",
	} {
		chosen := selection{target: which, rules: rules, source: module{concurrent: map[string]bool{"mesh": true}}}
		var got strings.Builder
		for _, raced := range []bool{false, true} {
			for _, test := range tests {
				got.WriteByte("-lA"[chosen.of(test, raced)])
			}
			got.WriteByte(' ')
		}
		if got.String() != want {
			t.Errorf("%s: got %q, want %q", which, &got, want)
		}
	}
}

func TestOnlyASearchEmulatesARM64(t *testing.T) {
	rules, err := parseTable("quick a\narm64 b")
	if err != nil {
		t.Fatal(err)
	}
	source := module{tests: []test{{"a", "TestA"}, {"b", "TestB"}, {"c", "TestC"}}}
	for which, want := range map[target]string{targetSearch: "a on arm64, b on arm64", targetAll: "a, b, c"} {
		var jobs []string
		for _, j := range (selection{target: which, rules: rules, source: source}).lightJobs() {
			jobs = append(jobs, j.String())
		}
		if got := strings.Join(jobs, ", "); got != want {
			t.Errorf("%s: got %q, want %q", which, got, want)
		}
	}
}

func TestMistakesInTheTable(t *testing.T) {
	for text, want := range map[string]string{
		"late b TestGap TestGone": "tiers.txt:1: b has no test TestGone",
		"\nquick b gone":          "tiers.txt:2: gone has no test *",
		"late b Test[":            "b has no test Test[",
		"late b":                  "write a tag, a package and its tests",
		"never b *":               `"never" is no tag`,
	} {
		rules, err := parseTable(text)
		if err == nil {
			err = rules.check([]test{{"b", "TestGap"}})
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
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
	passed, err := run(t.Context(), table, strings.Fields(which), &out)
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
	const table = "main a TestChild"
	wantRun(t, table, "test", true, "[  1/1] ok   a ", "1 passed, 0 failed, 0 skipped")
	wantRun(t, table, "all", false, "last words", "1 passed, 1 failed, 0 skipped")
	write(t, "child.sh", "exit 1")
	wantRun(t, table, "test", false, "      FAIL a TestChild\n    a_test.go:3: the child says no\n",
		"--- FAIL: a TestChild\n", "the child says no", "0 passed, 1 failed, 0 skipped")
}

// withPackageLoad returns the files of a module whose package a has these tests, which may import small/load.
func withPackageLoad(t *testing.T, tests string) map[string]string {
	t.Helper()
	files := map[string]string{"a/a_test.go": tests, "go.mod": "module small\ngo 1.25\n"}
	for _, name := range []string{"load/load.go", "load/machine.go", "load/search.go"} {
		text, err := os.ReadFile("../" + name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	return files
}

func TestStages(t *testing.T) {
	smallModule(t, withPackageLoad(t, `package a_test
import ("os"; "testing"; "small/load")
func ran(word string) { was, _ := os.ReadFile("../ran"); os.WriteFile("../ran", append(was, word+" "...), 0o644) }
func TestTimed(t *testing.T) { load.Take(t, load.Exclusive); ran("timed") }
func TestStory(t *testing.T) { t.Run("part", func(t *testing.T) { load.Take(t, load.Cluster); ran("story") }) }
func TestBuild(t *testing.T) { load.Take(t, load.Build); ran("build") }
func TestLong(t *testing.T) { load.SearchOnly(t, load.Computation); ran("long") }
func TestLight(t *testing.T) { ran("light") }
`))
	const table = "search a TestLong"
	wantRun(t, table, "all", true, " s  a (daemons) TestStory\n", "5 passed, 0 failed, 0 skipped")
	wantRun(t, table, "search", true, "1 passed, 0 failed, 0 skipped")
	wantRun(t, "", "check", false, "FAIL: a TestLong\nno target runs this test", "1 passed, 1 failed, 0 skipped")
	if ran, err := os.ReadFile("ran"); string(ran) != "light build story timed long light " {
		t.Errorf("the tests ran in the order %q: %v", ran, err)
	}
}

func TestNoTestRunsTwice(t *testing.T) {
	smallModule(t, withPackageLoad(t, `package a_test
import ("os"; "testing"; "small/load")
func ran(word string) { was, _ := os.ReadFile("../ran"); os.WriteFile("../ran", append(was, word+" "...), 0o644) }
func TestLight(t *testing.T) { ran("light") }
func TestBuild(t *testing.T) { load.Take(t, load.Build); ran("build") }
func TestMainJob(t *testing.T) { load.Take(t, load.Cluster); ran("main") }
func TestStory(t *testing.T) { load.Take(t, load.Cluster); ran("story") }
`))
	const table = "quick a\nmain a TestBuild TestMainJob"
	wantRun(t, table, "-times bin/times.txt test", true, "3 passed, 0 failed, 0 skipped")
	wantRun(t, table, "-without bin/times.txt more", true, "2 passed, 0 failed, 0 skipped")
	if ran, err := os.ReadFile("ran"); string(ran) != "light build main build story " {
		t.Errorf("the tests ran in the order %q: %v", ran, err)
	}
}

func TestAnExclusiveSubtestMakesItsTestRunAlone(t *testing.T) {
	smallModule(t, withPackageLoad(t, `package a_test
import ("testing"; "small/load")
func TestTable(t *testing.T) {
	for _, class := range []load.Class{load.Cluster, load.Exclusive, load.Cluster} {
		t.Run(string(class), func(t *testing.T) { load.Take(t, class) })
	}
}
`))
	wantRun(t, "", "all", true, " s  a (alone) TestTable\n", "0 failed, 0 skipped")
}

func TestAPackageThatDoesNotCompileFails(t *testing.T) {
	smallModule(t, map[string]string{"a/a_test.go": "package a\nimport \"testing\"\nfunc TestOne(t *testing.T) { missing() }\n"})
	wantRun(t, "", "check", false, "undefined: missing", "0 passed, 1 failed, 0 skipped")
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
	load.Take(t, load.Build) // it compiles Go's library once more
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
