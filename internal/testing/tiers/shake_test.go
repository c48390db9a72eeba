package main

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// TestShakeTakesChangedTests edits a module after its first commit.
func TestShakeTakesChangedTests(t *testing.T) {
	const header = "package a\nimport \"testing\"\n"
	smallModule(t, map[string]string{
		"a/edited_test.go":  header + "func TestEdited(t *testing.T) {}\nfunc TestBesideIt(t *testing.T) {}\n",
		"a/table_test.go":   header + "var rows = []int{1}\nfunc TestRows(t *testing.T) { _ = rows }\n",
		"a/same_test.go":    header + "func TestSame(t *testing.T) {}\n",
		"a/deleted_test.go": header + "func TestDeleted(t *testing.T) {}\n",
	})
	commit := []string{"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false", "commit", "-m", "first"}
	for _, args := range [][]string{{"init"}, {"add", "."}, commit} {
		if _, err := git(t.Context(), args...); err != nil {
			t.Fatal(err)
		}
	}
	write(t, "a/edited_test.go", header+"import _ \"os\"\nfunc TestEdited(t *testing.T) { t.Log() }\nfunc TestBesideIt(t *testing.T) {}\n")
	write(t, "a/table_test.go", header+"var rows = []int{1, 2}\nfunc TestRows(t *testing.T) { _ = rows }\n")
	write(t, "a/new_test.go", header+"func TestNew(t *testing.T) {}\n")
	if err := os.Remove("a/deleted_test.go"); err != nil {
		t.Fatal(err)
	}

	got, err := changedTests(t.Context(), "HEAD")
	want := []test{{"a", "TestEdited"}, {"a", "TestRows"}, {"a", "TestNew"}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, want %v: %v", got, want, err)
	}
	if _, err := changedTests(t.Context(), "mistyped"); err == nil || !strings.Contains(err.Error(), "BASE=mistyped") {
		t.Errorf("a commit that does not exist gives the error %v", err)
	}
}

// pausedTests learn of a pause by the signal that ends it. The exclusive one watches for longer than the first pause can take to come.
const pausedTests = `package a_test
import ("os"; "os/signal"; "syscall"; "testing"; "time"; "small/load")
func isPausedWithin(limit time.Duration) bool {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	select {
	case <-continued: return true
	case <-time.After(limit): return false
	}
}
func TestStory(t *testing.T) { load.Take(t, load.Cluster); if !isPausedWithin(time.Minute) { t.Error("it was not paused") } }
func TestTimed(t *testing.T) { load.Take(t, load.Exclusive); if isPausedWithin(2*time.Second) { t.Error("it was paused") } }
func TestLong(t *testing.T) { load.SearchOnly(t, load.Computation) }
func TestNotNamed(t *testing.T) { t.Error("it has run") }
`

func TestShakeRepeatsAndPauses(t *testing.T) {
	smallModule(t, withPackageLoad(t, pausedTests))
	var out strings.Builder
	args := []string{"-only", "Story|Timed|Long", "-rounds", "2", "-seed", "7", "shake"}
	passed, err := run(t.Context(), "search a TestLong", args, &out)
	allRan := strings.HasSuffix(out.String(), "6 passed, 0 failed, 0 skipped\n")
	if err != nil || !passed || !allRan || !strings.Contains(out.String(), "SEED=7") {
		t.Errorf("passed %t: %v\n%s", passed, err, out.String())
	}
}
