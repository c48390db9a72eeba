package load

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// seedEnv has the first seed of a search that is played again.
const seedEnv = "SOLOVIP_SEED"

// Searching reports whether this is a run of `make search`.
func Searching() bool { return mode() == Search }

// SearchOnly skips a heavy test in every check. It takes no room.
func SearchOnly(tb testing.TB, class Class) {
	tb.Helper()
	if !Searching() && !isExempt(tb) {
		tb.Attr(ClassAttr, string(class))
		tb.Attr(SearchAttr, "true")
		tb.Skip("a long test: run `make search`, or set " + ModeEnv + "=search")
	}
}

// Variants returns all of them in a search, and the first one in a check.
func Variants[T any](all ...T) []T {
	if Searching() {
		return all
	}
	return all[:1]
}

// Seeds returns the seeds of a random test, and logs them. A check always begins at 1, and a search at a fresh seed.
func Seeds(tb testing.TB, checked, searched int) (first uint64, count int) {
	tb.Helper()
	first, count = 1, checked
	if Searching() {
		first, count = 1+rand.Uint64N(1e9), searched
	}
	if text := os.Getenv(seedEnv); text != "" {
		given, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			tb.Fatalf("%s=%s: write the number of a seed", seedEnv, text)
		}
		first = given
	}
	tb.Logf("%d seeds from %s=%d", count, seedEnv, first)
	return first, count
}
