package sim_test

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
)

var (
	length  = flag.Duration("length", 5*time.Minute, "the length of a story, in simulated time")
	lines   = flag.Int("lines", 120, "how many lines of a failing story to print")
	find    = flag.String("find", "", "play only until a story breaks the rule of this name, whatever else happens")
	pairs   = flag.Bool("bucket", false, "TestSimStories plays pairs with a bucket")
	patches = flag.Bool("patches", false, "TestSimStories plays pairs whose members are rebooted again and again")
	paths   = flag.Bool("paths", false, "TestSimStories plays clusters with two networks")
	digest  = flag.Bool("digest", false, "print three sums for each story: of its events and actions, its status, and its sentences")
	detail  = flag.Duration("detail", 0, "from when on these lines have every event and action too, in simulated time")
)

var maxFailures = flag.Int64("failures", 3, "how many failing seeds to tell before the run ends")

// TestMain makes the garbage collector run less often: a world is small, but produces a lot of garbage.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	os.Exit(m.Run())
}

// TestSimStories plays random faults on random clusters. There must never be two holders or two guarded services, and
// there must be a holder again once the faults are over.
func TestSimStories(t *testing.T) {
	compute.Take(t)
	kind := clusters
	switch {
	case *pairs:
		kind = bucketPairs
	case *patches:
		kind = patchDays
	case *paths:
		kind = twoNetworks
	}
	kind.check(t, compute.Seeds(t, 500))
}

// storyKind is a kind of cluster on which random stories are played.
type storyKind struct {
	test    string // the one that replays a seed
	shapeOf func(seed uint64) sim.Shape
}

var (
	clusters    = storyKind{"TestSimStories", sim.ShapeOf}
	bucketPairs = storyKind{"TestSimBucket", sim.PairOf}
	patchDays   = storyKind{"TestSimPatchDays", sim.PatchDayOf}
	twoNetworks = storyKind{"TestSimTwoNetworks", sim.TwoNetworksOf}
)

// check plays the seeds, and reports those that break a rule.
func (k storyKind) check(t *testing.T, seeds []uint64) {
	t.Helper()
	if *find != "" {
		k.findStory(t, seeds, *find)
		return
	}
	begin := time.Now()
	played, failed := int64(0), int64(0)
	overlap, exposures := time.Duration(0), 0
	excuses := sim.Excuses{}
	k.stories(seeds, 0, func(seed uint64, w *sim.World) bool {
		played++
		excuses.Add(w)
		overlap += w.Check.Overlap
		exposures += w.Check.Exposures
		if w.Digest != nil {
			fmt.Printf("digest %d %v\n", seed, w.Digest)
		}
		if !w.Check.Fine() {
			failed++
			t.Error(failure(k.test, seed, k.play(seed, 0, true)))
		}
		return failed < *maxFailures
	})
	t.Logf("%d seeds of %v, %.1f seeds per second; documented exposures: two guards for %v in all, two answers after a suspension %d times",
		played, *length, float64(played)/time.Since(begin).Seconds(), overlap.Round(time.Second), exposures)
	t.Log(excuses)
}

// TestSimSomeStories plays a few of the random stories, for those who cannot wait for all.
func TestSimSomeStories(t *testing.T) {
	compute.Take(t)
	t.Run("clusters", func(t *testing.T) { clusters.check(t, compute.Seeds(t, 25)) })
	t.Run("bucket", func(t *testing.T) { bucketPairs.check(t, compute.Seeds(t, 10)) })
	t.Run("database", func(t *testing.T) { playDatabases(t, compute.Seeds(t, 10)) })
	t.Run("patch days", func(t *testing.T) { patchDays.check(t, compute.Seeds(t, 5)) })
}

// In this story, a witness that was slow is wiped, and stays away until the holder's lease has expired. It returns in the instant in which
// the only voter loses power. The holder then has to let go before it has watched the witness for long enough, which breaks no rule.
func TestSimAWipedWitnessReturnsAsTheVoterDies(t *testing.T) {
	clusters.check(t, []uint64{121036081})
}

// TestSimNamesDiffer plays stories in which the files have different names for the claims. An address still has at most
// one holder.
func TestSimNamesDiffer(t *testing.T) {
	compute.Take(t)
	for _, seed := range compute.Seeds(t, 250) {
		shape := sim.ShapeOf(seed)
		if shape.Names = true; shape.Mode != arbiter.ModeLease && shape.Mode != arbiter.ModeQuorum {
			continue
		}
		w := sim.NewWorld(seed, shape)
		w.Check.Only, w.Trace, w.Detail = sim.OneHolder, *detail > 0, *detail
		if tell(w); !w.Check.Fine() {
			t.Fatal(failure(t.Name(), seed, w))
		}
	}
}

// TestSimGroupsAreRenamed plays stories in which reloads rename the sync groups again and again, while all else may fail. A holder has
// its addresses under both names for a moment. An address still has at most one holder.
func TestSimGroupsAreRenamed(t *testing.T) {
	compute.Take(t)
	seeds := compute.Seeds(t, 125)
	moved := playGroups(t, seeds, true, false)
	t.Logf("%d instances stayed master through a reload", moved)
	if moved == 0 && len(seeds) >= 25 {
		t.Error("the stories show nothing")
	}
}

// TestSimGroupsChangeInBoth: reloads change both the names and the instances of groups.
func TestSimGroupsChangeInBoth(t *testing.T) {
	compute.Take(t)
	playGroups(t, compute.Seeds(t, 25), true, true)
}

// TestSimGroupsChangeTheirInstances: the files of the nodes differ in the instances of a group, and reloads change that.
func TestSimGroupsChangeTheirInstances(t *testing.T) {
	compute.Take(t)
	playGroups(t, compute.Seeds(t, 125), false, true)
}

// playGroups plays stories in which reloads change sync groups. It returns how many instances have moved to another claim.
func playGroups(t *testing.T, seeds []uint64, renames, regroups bool) (moved int) {
	t.Helper()
	for _, seed := range seeds {
		shape := sim.ShapeOf(seed)
		if shape.Renames, shape.Regroups = renames, regroups; shape.Mode != arbiter.ModeLease && shape.Mode != arbiter.ModeQuorum {
			continue
		}
		for i := range shape.Claims {
			shape.Claims[i].Group, shape.Claims[i].Alone, shape.Claims[i].Always = true, true, false
		}
		w := sim.NewWorld(seed, shape)
		w.Check.Only, w.Trace, w.Detail = sim.OneHolder, *detail > 0, *detail
		if tell(w); !w.Check.Fine() {
			t.Error(failure(t.Name(), seed, w))
		}
		moved += w.Moved
	}
	return moved
}

// TestSimMostSeedsHaveTheDefaultTiming: what most users run is what most stories play.
func TestSimMostSeedsHaveTheDefaultTiming(t *testing.T) {
	const many = 1000
	follows := 0
	for seed := range uint64(many) {
		if sim.NewWorld(seed, sim.ShapeOf(seed)).Shape.Timing.Follow != 0 {
			follows++
		}
	}
	if t.Logf("%d of %d", follows, many); follows < many/2 {
		t.Error("fewer than half of the seeds have a timing that follows the witness")
	}
}

// findStory plays stories until one breaks the rule, and fails if none does.
func (k storyKind) findStory(t *testing.T, seeds []uint64, name string) {
	t.Helper()
	rule, ok := sim.RuleNamed(name)
	if !ok {
		t.Fatalf("no rule is called %q", name)
	}
	found, story := uint64(0), ""
	k.stories(seeds, rule, func(seed uint64, w *sim.World) bool {
		if !w.Check.Fine() && (found == 0 || seed < found) {
			found, story = seed, fmt.Sprintf("(%v): %v", w.Shape, w.Check.Problems)
		}
		return found == 0
	})
	if found == 0 {
		t.Fatalf("%d stories, and none breaks the rule %v", len(seeds), rule)
	}
	fmt.Printf("found: seed %d %s\n", found, story)
}

// stories plays seeds on the test's cores. Each story is judged by one rule, or by all if rule is 0. stories passes the
// results to done, one at a time, until done returns false. Stories that are running by then are completed.
func (k storyKind) stories(seeds []uint64, rule sim.Rule, done func(seed uint64, w *sim.World) bool) {
	var work sync.WaitGroup
	var next atomic.Int64
	var mu sync.Mutex // held while done runs
	for range compute.Cores() {
		work.Go(func() {
			for {
				i := next.Add(1) - 1
				if i >= int64(len(seeds)) {
					return
				}
				seed := seeds[i]
				w := k.play(seed, rule, false)
				mu.Lock()
				if !done(seed, w) {
					next.Store(int64(len(seeds)))
				}
				mu.Unlock()
			}
		})
	}
	work.Wait()
}

// play plays the story of a seed, judged by one rule, or by all if rule is 0.
func (k storyKind) play(seed uint64, rule sim.Rule, trace bool) *sim.World {
	w := sim.NewWorld(seed, k.shapeOf(seed))
	w.Check.Only = rule
	w.Trace, w.Detail = trace, *detail
	if *digest {
		w.Digest = &sim.Digest{}
	}
	tell(w)
	return w
}

// tell plays a random story. It is shorter where the timing can get fast, because a node then renews up to 70 times a second.
func tell(w *sim.World) {
	span := *length
	for _, s := range append([]sim.Setting{w.Shape.Setting}, w.Shape.Other...) {
		if s.Timing.Quickens() {
			span = min(span, time.Duration(float64(*length)*max(s.Advert.Seconds()*3, 0.1)))
		}
	}
	sim.Story{Length: span}.Tell(w)
	w.Run(span)
}

// failure describes the story of a seed that has broken a rule in a test.
func failure(test string, seed uint64, w *sim.World) string {
	return fmt.Sprintf("seed %d (%v): %v\n%s\n%s", seed, w.Shape, w.Check.Problems, replay(test, seed), w.Timeline(*lines))
}

// replay returns the line that tells how to play a seed of a test again.
func replay(test string, seed uint64) string {
	return fmt.Sprintf("replay: go test ./lab/sim -run '^%s$' -seeds 1 -seed %d -length %v", test, seed, *length)
}
