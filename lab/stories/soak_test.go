package stories_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
)

// TestSoak plays the first scenario of a soak on real daemons, with the command that operators use.
func TestSoak(t *testing.T) {
	t.Parallel()
	load.Take(t, load.Scenario)
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), bin, "lab", "run", "--brief", "--soak", "1s", "--seed", "4", "--system", "lease").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "random-4, solovip lease: two holders 0 ms") {
		t.Errorf("%v\n%s", err, out)
	}
}
