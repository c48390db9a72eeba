package explore_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/explore"
	"github.com/solovip/solovip/lab/planted"
)

// TestPlantedBugs plants bugs that an exploration has to find: any rule may be broken. To save time it plays only stories
// with some kinds of faults. `make explore` shows that without the bugs none of them breaks a rule.
// It explores only if the recorded story misses.
func TestPlantedBugs(t *testing.T) {
	compute.Take(t)
	const lease, quorum = arbiter.ModeLease, arbiter.ModeQuorum
	tests := planted.Tests{Dir: t.TempDir()}
	limits := map[string]explore.Limits{
		"the wait is below the inequality":                                 {Mode: lease, Faults: 1, Only: "freeze", Length: 3 * time.Second},
		"the hold is counted from the reply":                               {Mode: lease, Faults: 2, Only: "delay,freeze", Length: 2600 * time.Millisecond},
		"no wait after the start":                                          {Mode: lease, Faults: 2, Only: "part,wipe", Length: 3 * time.Second},
		"a promise binds for less than it says":                            {Mode: quorum, Faults: 1, Only: "freeze", Length: 3 * time.Second},
		"the bucket gives a claim without the wait":                        {Mode: quorum, Bucket: true, Faults: 2, Only: "part,wipe", Length: 4 * time.Second},
		"the address is added before the gate is armed":                    {Mode: lease, Length: time.Second},
		"the claim is released before the guard has stopped":               {Mode: lease, Length: time.Second},
		"a token is used again after the witness was wiped":                {Mode: lease, Faults: 2, Only: "wipe,crash", Length: 3 * time.Second},
		"a node record is renewed without noticing that a claim was taken": {Mode: lease, Faults: 2, Only: "part", Length: 4400 * time.Millisecond},
	}
	names := slices.Sorted(maps.Keys(limits))
	record := compute.OpenRecord(t, names)
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			i := slices.IndexFunc(planted.Bugs, func(b planted.Bug) bool { return b.Name == name })
			if i < 0 {
				t.Fatal("there is no such bug")
			}
			bug := planted.Bugs[i]
			bug.Story = "" // the tests of this package have to find it
			command, err := tests.Command(t.Context(), bug, flagsOf(limits[name])...)
			if err != nil {
				t.Fatal(err)
			}
			h := hunt{t, command}
			t.Logf("found: story %q", record.Find(t, name, h.finds, h.search))
		})
	}
}

// flagsOf returns the flags that run TestExplore within the limits.
func flagsOf(l explore.Limits) []string {
	mode := l.Mode.String()
	if l.Bucket {
		mode = "bucket"
	}
	return []string{
		"-test.run=^TestExplore$", "-test.v", "-mode=" + mode,
		fmt.Sprintf("-faults=%d", l.Faults), "-only=" + l.Only, fmt.Sprintf("-length=%v", l.Length),
	}
}

// hunt looks for one planted bug.
type hunt struct {
	t       *testing.T
	command *exec.Cmd // explores with the bug
}

// finds reports whether a story breaks a rule with the bug, and none without it. The empty story is the one without faults.
func (h hunt) finds(story string) bool {
	sound, err := os.Executable()
	if err != nil {
		h.t.Fatal(err)
	}
	withBug, _ := h.replay(h.command.Path, story) // a story that no longer fits the code may panic, which is a miss
	without, err := h.replay(sound, story)
	harmless := err == nil && !strings.Contains(without, "PROBLEM")
	return harmless && strings.Contains(withBug, "PROBLEM")
}

func (h hunt) replay(binary, story string) (string, error) {
	cmd := exec.CommandContext(h.t.Context(), binary, h.command.Args[1:]...)
	cmd.Args = append(cmd.Args, "-play="+story)
	cmd.Env = h.command.Env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

var failingStory = regexp.MustCompile(`replay: .* -play '(.*)'(?s:.*)PROBLEM`)

// search returns a story that finds the bug.
func (h hunt) search() string {
	out, err := h.command.CombinedOutput()
	found := failingStory.FindSubmatch(out)
	if found == nil {
		h.t.Fatalf("the exploration does not find it: %v\n%s", err, out)
	}
	return string(found[1])
}
