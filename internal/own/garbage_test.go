package own

import (
	"runtime/metrics"
	"testing"
)

// TestHurryEnds: when the last of several readers is done, the process is as thrifty as before.
func TestHurryEnds(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Cleanup(func() { collect(func() { garbage.thrifty = false }) })
	want := func(when string, percent uint64) {
		t.Helper()
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		if metrics.Read(sample); sample[0].Value.Uint64() != percent {
			t.Errorf("%s the heap may grow by %d %%, want %d", when, sample[0].Value.Uint64(), percent)
		}
	}
	first, second := Hurry(), Hurry()
	Thrift()
	first()
	want("while one is reading", hurriedGrowth)
	second()
	want("afterwards", thriftyGrowth)
	t.Setenv("GOGC", "77")
	defer Hurry()()
	want("with GOGC", thriftyGrowth)
}
