package own

import (
	"runtime/debug"
	"testing"
)

// TestThrift: an operator's GOGC wins.
func TestThrift(t *testing.T) {
	const usual = 100
	defer debug.SetGCPercent(debug.SetGCPercent(usual))
	for gogc, want := range map[string]int{"": thriftyGrowth, "100": usual} {
		t.Setenv("GOGC", gogc)
		Thrift()
		if got := debug.SetGCPercent(usual); got != want {
			t.Errorf("with GOGC=%q the heap may grow by %d %%, want %d", gogc, got, want)
		}
	}
}

// TestSpree: it outranks Thrift until the last one is done.
func TestSpree(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualGrowth))
	t.Setenv("GOGC", "")
	first, second := Spree(), Spree()
	Thrift()
	for _, step := range []struct {
		done func()
		want int
	}{{first, spreeGrowth}, {second, thriftyGrowth}} {
		step.done()
		if got := debug.SetGCPercent(usualGrowth); got != step.want {
			t.Errorf("the heap may grow by %d %%, want %d", got, step.want)
		}
	}
}
