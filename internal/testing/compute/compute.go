package compute

import (
	"cmp"
	"flag"
	"runtime"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
)

//nolint:gochecknoglobals // flags of the test binary
var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seedCount = flag.Uint("seeds", 0, "how many random stories each test plays; 0: as many as in a round of a search")
)

// searchFactor is how many seeds a round of a search plays for each one of a check.
const searchFactor = 5

// ByHand reports whether the command line has a flag that chooses stories, such as -seeds.
func ByHand() bool {
	given := false
	flag.Visit(func(f *flag.Flag) {
		ofAnyTest := strings.HasPrefix(f.Name, "test.") || f.Name == "rewrite" || f.Name == "lines"
		given = given || !ofAnyTest
	})
	return given
}

// Take is load.Take for a computation, unless the test runs by hand.
func Take(t *testing.T) {
	t.Helper()
	if !ByHand() {
		load.Take(t, load.Computation)
	}
}

// Cores returns how many cores a test may fill after Take.
func Cores() int {
	if ByHand() {
		return runtime.GOMAXPROCS(0)
	}
	return 1
}

// Seeds returns consecutive seeds, at least one: so many in a search, a fifth of that in a check, or those that the flags name.
func Seeds(t *testing.T, searched int) []uint64 {
	t.Helper()
	first := *firstSeed
	count := cmp.Or(int(*seedCount), searched)
	if !ByHand() {
		checked := (searched + searchFactor - 1) / searchFactor
		first, count = load.Seeds(t, checked, searched)
	}
	seeds := make([]uint64, count)
	for i := range seeds {
		seeds[i] = first + uint64(i)
	}
	return seeds
}
