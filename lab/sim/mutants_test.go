package sim_test

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/planted"
)

// randomTests are the values of Bug.Story that stand for random stories. Such a bug has a recorded seed.
var randomTests = []string{"", "TestSimBucket", "TestSimDatabase", "TestSimNamesDiffer"}

// failingSeed matches what findStory and replay print.
var failingSeed = regexp.MustCompile(`(?:found: seed|replay: .* -seed) (\d+)`)

// TestPlantedBugs plants one bug after the other, and plays its recorded seed. If that misses, one of the first 3,000 stories has to
// find the bug. Bugs that need a rare coincidence have a written story.
func TestPlantedBugs(t *testing.T) {
	compute.Take(t)
	tests := &planted.Tests{Dir: t.TempDir()}
	var random []string
	for _, bug := range planted.Bugs {
		if slices.Contains(randomTests, bug.Story) {
			random = append(random, bug.Name)
		}
	}
	record := compute.OpenRecord(t, random)
	var spent time.Duration
	for _, bug := range planted.Bugs {
		t.Run(bug.Name, func(t *testing.T) {
			command, err := tests.Command(t.Context(), bug, "-test.failfast")
			if err != nil {
				t.Fatal(err)
			}
			// A heavy test must neither skip nor wait for the core that this one has taken for it.
			command.Env = append(command.Env, load.ModeEnv+"="+string(load.All), load.SharedEnv+"="+t.TempDir())
			h := hunt{t: t, bug: bug, command: command}
			if slices.Contains(random, bug.Name) {
				h.bySeed(record)
			} else {
				h.byWrittenStory()
			}
			t.Logf("CPU time: %v", h.spent.Round(time.Millisecond))
			spent += h.spent
		})
	}
	t.Logf("CPU time until the bugs were found, without their builds: %v", spent.Round(time.Millisecond))
}

// hunt looks for one planted bug.
type hunt struct {
	t       *testing.T
	bug     planted.Bug
	command *exec.Cmd // runs tests with the bug; each run is a copy of it
	spent   time.Duration
}

// run returns the output of a test binary, which tells more than its exit code.
func (h *hunt) run(binary string, args ...string) string {
	cmd := exec.CommandContext(h.t.Context(), binary, slices.Concat(h.command.Args[1:], args)...)
	cmd.Dir = h.command.Dir
	cmd.Env = h.command.Env
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		h.t.Fatal(err)
	}
	h.spent += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return string(out)
}

func (h *hunt) byWrittenStory() {
	test := h.bug.Story[strings.Index(h.bug.Story, ".")+1:]
	out := h.run(h.command.Path, "-test.run=^"+test+"$")
	if !strings.Contains(out, "--- FAIL: "+test) {
		h.t.Fatalf("%s does not find it:\n%s", h.bug.Story, out)
	}
}

func (h *hunt) bySeed(record compute.Record) {
	finds := func(seed string) bool {
		return failingSeed.MatchString(h.play(h.command.Path, "-seeds=1", "-seed="+seed))
	}
	seed := record.Find(h.t, h.bug.Name, finds, h.search)
	sound, err := os.Executable()
	if err != nil {
		h.t.Fatal(err)
	}
	out := h.play(sound, "-seeds=1", "-seed="+seed)
	if failingSeed.MatchString(out) || strings.Contains(out, "panic: ") {
		h.t.Fatalf("seed %s fails without the bug, too:\n%s", seed, out)
	}
	h.t.Logf("found: seed %s", seed)
}

// search returns a seed that finds the bug.
func (h *hunt) search() string {
	out := h.play(h.command.Path, "-seeds=3000")
	found := failingSeed.FindStringSubmatch(out)
	if found == nil {
		h.t.Fatalf("the simulation does not find it:\n%s", out)
	}
	return found[1]
}

// play plays the bug's kind of random stories, up to the first one that fails.
func (h *hunt) play(binary string, seedFlags ...string) string {
	if h.bug.Story == "" {
		return h.run(binary, append(seedFlags, "-test.run=^TestSimStories$", "-find="+h.bug.Rule.String())...)
	}
	return h.run(binary, append(seedFlags, "-test.run=^"+h.bug.Story+"$", "-failures=1")...)
}
