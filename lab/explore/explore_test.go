package explore_test

import (
	"flag"
	"os"
	"runtime/debug"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/explore"
	"github.com/solovip/solovip/lab/sim"
)

var (
	faults = flag.Int("faults", 1, "the most faults in one story")
	length = flag.Duration("length", 4*time.Second, "the length of a story, in simulated time")
	only   = flag.String("only", "", "the kinds of faults, separated by commas; empty: all")
	mode   = flag.String("mode", "", "lease, quorum or bucket; empty: all")
	find   = flag.String("find", "", "judge by the rule of this name alone")
	play   = flag.String("play", "", "play this story instead of all")
)

// TestMain makes the garbage collector run less often: each state is small, but there are many.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}

// TestExplore plays all stories of two nodes and a witness.
func TestExplore(t *testing.T) {
	compute.Take(t)
	for _, m := range []string{"lease", "quorum", "bucket"} {
		if *mode != "" && *mode != m {
			continue
		}
		t.Run(m, func(t *testing.T) {
			rule, _ := sim.RuleNamed(*find)
			l := explore.Limits{Mode: arbiter.ModeQuorum, Bucket: m == "bucket", Faults: *faults, Length: *length, Only: *only, Rule: rule}
			if m == "lease" {
				l.Mode = arbiter.ModeLease
			} else if l.Bucket {
				l.Length += time.Second // its take-over is that much slower
			}
			if *play != "" {
				s, err := explore.ParseStory(*play)
				if err != nil {
					t.Fatal(err)
				}
				t.Logf("\n%s", explore.Replay(l, s))
				return
			}
			begin := time.Now()
			r := explore.Explore(l)
			t.Logf("%d states, %d turns, %v", r.States, r.Turns, time.Since(begin).Round(time.Second))
			if r.Problem != "" {
				t.Errorf("%s\nreplay: go test ./lab/explore -run TestExplore -v -mode %v -length %v -play '%v'\n%s",
					r.Problem, m, *length, r.Failing, explore.Replay(l, r.Failing))
			}
		})
	}
}
