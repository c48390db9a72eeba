package sim_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/planted"
	"github.com/solovip/solovip/lab/sim"
)

// corePackages matches the packages whose sentences are scrambled.
var corePackages = []string{
	"arbiter", "arbiter/readiness", "health", "health/*", "node", "node/*", "node/permission/*", "status", "status/*", "witness/contact",
	"internal/text/quote",
}

// TestWordingDecidesNothing builds these tests with a hash in the place of each sentence of the core, and plays the same stories with
// both builds. Moves, verdicts and kinds of problems have to be the same, and so the exit codes that follow from them.
//
// It does not notice a comparison with a named constant, whose two sides change together, or with the empty string.
func TestWordingDecidesNothing(t *testing.T) {
	compute.Take(t)
	if *digest { // the test has started itself, for the row "ailments"
		printAilmentDigests(t)
		return
	}
	plain, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	scrambled := buildScrambled(t)
	const randomStories = "-test.run=^TestSimStories$"
	for name, args := range map[string][]string{
		"clusters":     {randomStories, "-seeds=12"},
		"bucket":       {randomStories, "-seeds=3", "-bucket"},
		"patch days":   {randomStories, "-seeds=3", "-patches"},
		"two networks": {randomStories, "-seeds=3", "-paths"},
		"ailments":     {"-test.run=^" + t.Name() + "$"},
	} {
		t.Run(name, func(t *testing.T) {
			compareDigests(t, readDigests(t, plain, args), readDigests(t, scrambled, args))
		})
	}
}

// buildScrambled builds the tests of this package with scrambled sentences, and returns the path of the binary.
func buildScrambled(t *testing.T) string {
	t.Helper()
	root := os.DirFS("../..")
	var overlay planted.Bug
	for _, dir := range corePackages {
		names, err := fs.Glob(root, dir+"/*.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			source, err := fs.ReadFile(root, name)
			if err != nil {
				t.Fatal(err)
			}
			scrambled, err := scrambleSource(name, string(source))
			if err != nil {
				t.Fatal(err)
			}
			overlay.Edits = append(overlay.Edits, planted.Edit{File: name, Old: string(source), Planted: scrambled})
		}
	}
	binary, err := overlay.Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// printedDigest has the three sums of a story.
type printedDigest struct{ steps, status, words string }

var digestLine = regexp.MustCompile(`(?m)^digest (.+) (\w+) (\w+) (\w+)$`)

// readDigests runs a test binary, and returns the digests by story.
func readDigests(t *testing.T, binary string, args []string) map[string]printedDigest {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), binary, append([]string{"-digest", "-length=2m"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", binary, strings.Join(args, " "), err, out)
	}
	digests := map[string]printedDigest{}
	for _, line := range digestLine.FindAllStringSubmatch(string(out), -1) {
		digests[line[1]] = printedDigest{steps: line[2], status: line[3], words: line[4]}
	}
	if len(digests) == 0 {
		t.Fatalf("%s has printed no digest:\n%s", binary, out)
	}
	return digests
}

func compareDigests(t *testing.T, plain, scrambled map[string]printedDigest) {
	t.Helper()
	for _, story := range slices.Sorted(maps.Keys(plain)) {
		want, got := plain[story], scrambled[story]
		switch {
		case got.steps != want.steps:
			t.Errorf("story %s: an event or an action depends on the wording", story)
		case got.status != want.status:
			t.Errorf("story %s: the status depends on the wording", story)
		case got.words == want.words:
			t.Errorf("story %s: no sentence has changed, so the test proves nothing", story)
		}
	}
}

// printAilmentDigests plays each ailment on the holder, on the backup and on both. The random stories lack most of them.
func printAilmentDigests(t *testing.T) {
	t.Helper()
	all := maps.Clone(ailments)
	all["a weight that moves nothing"] = ailment{weight: -5, set: failsCheck}
	for i, name := range slices.Sorted(maps.Keys(all)) {
		for j, ailing := range [][]string{{"n1"}, {"n2"}, {"n1", "n2"}} {
			mode := permitting[(i+j)%len(permitting)]
			s := servingCluster(t, uint64(i), weighted(mode, 2, all[name].weight), clientNetwork{Site: withRouter})
			s.Digest = &sim.Digest{}
			for _, host := range ailing {
				all[name].set(s, s.Host(host), true)
			}
			s.once(settleTime)
			s.DigestWitness()
			s.Host("n1").Crash()
			s.once(settleTime)
			s.DigestWitness()
			fmt.Printf("digest %q on %v %v\n", name, ailing, s.Digest)
		}
	}
}
