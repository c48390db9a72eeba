package vmtest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/lab/vm"
)

// insideEnv is set inside a machine, to the name of the [Shared] machine. chosenEnv has the tests to run.
const (
	insideEnv = "SOLOVIP_VM"
	chosenEnv = "SOLOVIP_VM_TESTS"
)

// prefix is the beginning of the name of each test that runs inside a machine. So the names are known before any test
// runs.
const prefix = "TestVM"

// The directory of the tests in the machine.
const guestTests = "/test"

// testsLimit is how long the tests of a machine may take, in its own time. hostLimit ends a machine that hangs. It is
// long, because the emulator may get only the processor time that other tests leave.
const (
	testsLimit = 4*time.Minute - 10*time.Second
	hostLimit  = 75 * time.Minute
)

// Shared is a machine in which several tests of a package run, one after the other, in one boot. Declare it as a
// package variable, so that the tests share it.
type Shared struct {
	Name       string // unique in the package
	vm.Machine        // Command is not used

	once   sync.Once
	result vm.Result
	err    error
}

// Test runs the body of a test inside the machine. On the host the first call boots the machine. It runs all chosen
// tests of the package there whose names begin with TestVM and that use the same machine. The other calls only report
// the results of their tests. As always, the package's directory is the working directory, and testdata is there.
//
// If something is missing on the host, the test is skipped. With CI=true it fails.
func Test(t *testing.T, s *Shared, body func(t *testing.T)) {
	t.Helper()
	if !strings.HasPrefix(t.Name(), prefix) || strings.Contains(t.Name(), "/") {
		t.Fatalf("%s: a test that runs in a machine is no subtest, and its name begins with %s", t.Name(), prefix)
	}
	switch inside := os.Getenv(insideEnv); inside {
	case "":
		s.report(t)
	case s.Name:
		body(t)
	default:
		t.Skip("of another machine")
	}
}

// Missing skips the test if something is missing on this host. In CI it fails the test, because there everything has to
// be installed. Any other error fails the test.
func Missing(tb testing.TB, err error) {
	tb.Helper()
	if errors.Is(err, vm.ErrMissing) && os.Getenv("CI") != "true" {
		tb.Skip(err)
	}
	tb.Fatal(err)
}

// report boots the machine if necessary, and reports how this test went in it.
func (s *Shared) report(t *testing.T) {
	t.Helper()
	s.once.Do(func() { s.result, s.err = s.run() })
	if s.err != nil {
		Missing(t, s.err)
	}
	lines, verdict := find(s.result.Output, t.Name())
	for _, l := range lines {
		t.Log(l)
	}
	switch verdict {
	case "PASS":
	case "SKIP":
		t.Skip("it has skipped in the machine")
	case "FAIL":
		t.Fail()
	default:
		t.Fatalf("it has not ended in the machine: %v", s.result.Err())
	}
}

// run boots the machine and runs the chosen tests in it.
func (s *Shared) run() (vm.Result, error) {
	self, err := os.Executable()
	if err != nil {
		return vm.Result{}, fmt.Errorf("find the tests' own binary: %w", err)
	}
	names, err := chosen(self)
	if err != nil {
		return vm.Result{}, err
	}
	m := withTests(s.Machine, self)
	m.Env = append(slices.Clone(m.Env), insideEnv+"="+s.Name, "CI="+os.Getenv("CI"), chosenEnv+"=^("+strings.Join(names, "|")+")$")
	m.Command = []string{"sh", "-c", fmt.Sprintf(`cd %s && exec ./tests -test.v -test.timeout=%v -test.run="$%s"`,
		guestTests, testsLimit, chosenEnv)}
	ctx, cancel := context.WithTimeout(context.Background(), hostLimit)
	defer cancel()
	return m.Run(ctx)
}

// withTests returns the machine with the tests' binary and their testdata.
func withTests(m vm.Machine, binary string) vm.Machine {
	files := map[string]string{guestTests + "/tests": binary}
	maps.Copy(files, m.Files)
	if _, err := os.Stat("testdata"); err == nil {
		files[guestTests+"/testdata"] = "testdata"
	}
	m.Files = files
	return m
}

// chosen returns the names of the tests for machines that the command line selects.
func chosen(self string) ([]string, error) {
	pattern := "^" + prefix
	if f := flag.Lookup("test.run"); f != nil && f.Value.String() != "" {
		pattern, _, _ = strings.Cut(f.Value.String(), "/")
	}
	out, err := exec.CommandContext(context.Background(), self, "-test.list", pattern).Output()
	if err != nil {
		return nil, fmt.Errorf("list the tests of %s: %w", self, err)
	}
	var names []string
	for name := range strings.FieldsSeq(string(out)) {
		if strings.HasPrefix(name, prefix) {
			names = append(names, regexp.QuoteMeta(name))
		}
	}
	return names, nil
}

// find returns a test's output, in the format of `go test -v`, and its verdict.
func find(output, name string) (lines []string, verdict string) {
	ours := false
	for l := range strings.Lines(output) {
		l = strings.TrimRight(l, "\n")
		if run, ok := strings.CutPrefix(l, "=== RUN   "); ok && !strings.Contains(run, "/") {
			ours = run == name
			continue
		}
		if l == "PASS" || l == "FAIL" {
			ours = false // the end of all tests
		}
		if !ours {
			continue
		}
		if word, of, ok := strings.Cut(strings.TrimPrefix(l, "--- "), ": "); ok && strings.HasPrefix(l, "--- ") && strings.HasPrefix(of, name+" ") {
			verdict = word
		}
		lines = append(lines, l)
	}
	return lines, verdict
}
