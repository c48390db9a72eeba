package sim_test

import (
	"bytes"
	"cmp"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/solovip/solovip/lab/planted"
)

// lastFound has the seeds at which the bugs were found that take long. They are tried first. One that is out of date only costs
// time: `make mutants` prints the new one.
var lastFound = map[string]string{
	"the hold is counted from the reply":                               "84",
	"a lost reply is taken for a failure":                              "8",
	"a promise is given while a swap is in flight":                     "67",
	"a node record is renewed without noticing that a claim was taken": "13",
	"the address is added although the gate could not be armed":        "78",
	"an address that cannot be removed counts as gone":                 "31",
	"a token is used again after the witness was wiped":                "111",
	"a service whose main process has ended counts as stopped":         "71",
}

// TestPlantedBugs plants one bug after the other, and plays stories until one of the first 3,000 breaks the expected
// rule. Bugs that need a rare coincidence have a test of their own.
func TestPlantedBugs(t *testing.T) {
	for _, m := range planted.Bugs {
		t.Run(m.Name, func(t *testing.T) {
			binary, err := m.Build(t.Context(), t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			if test := m.Story[strings.Index(m.Story, ".")+1:]; test != "" {
				run := exec.CommandContext(t.Context(), binary, "-test.run=^"+test+"$")
				run.Dir = m.Package()
				out, err := run.CombinedOutput()
				if err == nil || !bytes.Contains(out, []byte("--- FAIL: "+test)) {
					t.Fatalf("%s does not find it: %v\n%s", m.Story, err, out)
				}
				return
			}
			search := func(among ...string) ([]byte, error) {
				return exec.CommandContext(t.Context(), binary, append(among, "-test.run=^TestSimStories$", "-find="+m.Rule.String())...).CombinedOutput()
			}
			out, err := search("-seeds=1", "-seed="+cmp.Or(lastFound[m.Name], "1"))
			if err != nil {
				out, err = search("-seeds=3000")
			}
			found := regexp.MustCompile(`(?m)^found: seed (\d+) .*$`).FindSubmatch(out)
			if err != nil || found == nil {
				t.Fatalf("the simulation does not find it: %v\n%s", err, out)
			}
			seed, err := strconv.ParseUint(string(found[1]), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			if w := play(seed, m.Rule, false); !w.Check.Fine() {
				t.Errorf("seed %d breaks the rule without the bug, too: %v", seed, w.Check.Problems)
			}
			t.Logf("%s", found[0])
		})
	}
}
