package explore_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/explore"
	"github.com/solovip/solovip/lab/planted"
)

// TestPlantedBugs plants bugs that an exploration has to find: any rule may be broken. To save time it plays only stories
// with some kinds of faults. `make explore` shows that without the bugs none of them breaks a rule.
func TestPlantedBugs(t *testing.T) {
	const lease, quorum = arbiter.ModeLease, arbiter.ModeQuorum
	tests := planted.Tests{Dir: t.TempDir()}
	for name, l := range map[string]explore.Limits{
		"the wait is below the inequality":                                 {Mode: lease, Faults: 1, Only: "freeze", Length: 3 * time.Second},
		"the hold is counted from the reply":                               {Mode: lease, Faults: 2, Only: "delay,freeze", Length: 2600 * time.Millisecond},
		"no wait after the start":                                          {Mode: lease, Faults: 2, Only: "part,wipe", Length: 3 * time.Second},
		"a promise binds for less than it says":                            {Mode: quorum, Faults: 1, Only: "freeze", Length: 3 * time.Second},
		"the bucket gives a claim without the wait":                        {Mode: quorum, Bucket: true, Faults: 2, Only: "part,wipe", Length: 4 * time.Second},
		"the address is added before the gate is armed":                    {Mode: lease, Length: time.Second},
		"the claim is released before the guard has stopped":               {Mode: lease, Length: time.Second},
		"a token is used again after the witness was wiped":                {Mode: lease, Faults: 2, Only: "wipe,crash", Length: 3 * time.Second},
		"a node record is renewed without noticing that a claim was taken": {Mode: lease, Faults: 2, Only: "part", Length: 4400 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			i := slices.IndexFunc(planted.Bugs, func(b planted.Bug) bool { return b.Name == name })
			if i < 0 {
				t.Fatal("there is no such bug")
			}
			bug := planted.Bugs[i]
			bug.Story = "" // the tests of this package have to find it
			mode := l.Mode.String()
			if l.Bucket {
				mode = "bucket"
			}
			run, err := tests.Command(t.Context(), bug, "-test.run=^TestExplore$", "-test.v", "-mode="+mode,
				fmt.Sprintf("-faults=%d", l.Faults), "-only="+l.Only, fmt.Sprintf("-length=%v", l.Length))
			if err != nil {
				t.Fatal(err)
			}
			out, err := run.CombinedOutput()
			if err == nil || !bytes.Contains(out, []byte("PROBLEM")) {
				t.Fatalf("the exploration does not find it: %v\n%s", err, out)
			}
			_, found, _ := bytes.Cut(out, []byte("PROBLEM"))
			line, _, _ := bytes.Cut(found, []byte("\n")) // the rest would look like a test that has failed
			t.Logf("found:%s", line)
		})
	}
}
