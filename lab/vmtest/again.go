package vmtest

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/lab/vm"
)

// Again runs ordinary tests of this package in a machine of their own, for example on another kernel. The flags choose them, as
// in "-test.run=Stop"; they must leave out the calling test. If the machine has a Command, it gets the tests' command line as
// further arguments. It is a failure if a test fails or skips there, or if none runs.
//
// If something is missing on the host, the calling test is skipped. With CI=true it fails.
func Again(t *testing.T, m vm.Machine, flags ...string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatalf("find the tests' own binary: %v", err)
	}
	m = withTests(m, self)
	m.Command = slices.Concat([]string{"sh", "-c", `cd ` + guestTests + ` && exec "$@"`, "again"}, m.Command,
		[]string{"./tests", "-test.v", fmt.Sprint("-test.timeout=", testsLimit)}, flags)
	ctx, cancel := context.WithTimeout(t.Context(), hostLimit)
	defer cancel()
	result, err := m.Run(ctx)
	if err != nil {
		Missing(t, err)
	}
	passed := strings.Count(result.Output, "\n--- PASS: ")
	if result.Err() != nil || passed == 0 || strings.Contains(result.Output, "--- SKIP: ") {
		t.Fatalf("%s\nnot all tests have passed in the machine (%v); its kernel said:\n%s", result.Output, result.End, result.Console)
	}
	t.Logf("%d tests have passed in the machine", passed)
}
