package own

import (
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

// TestHurryEnds: when the last of several readers is done, the process is as thrifty as before.
func TestHurryEnds(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Cleanup(func() { collect(func() { garbage.thrifty = false }) })
	synctest.Test(t, func(t *testing.T) {
		want := func(when string, after time.Duration, percent uint64) {
			t.Helper()
			<-time.After(after)
			synctest.Wait()
			sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
			if metrics.Read(sample); sample[0].Value.Uint64() != percent {
				t.Errorf("%s the heap may grow by %d %%, want %d", when, sample[0].Value.Uint64(), percent)
			}
		}
		first, second := Hurry(), Hurry()
		Thrift()
		first()
		want("while one is reading", applying, hurriedGrowth)
		second()
		want("while the configuration is applied", applying/2, hurriedGrowth)
		want("afterwards", applying/2, thriftyGrowth)
		t.Setenv("GOGC", "77")
		third := Hurry()
		want("with GOGC", 0, thriftyGrowth)
		third()
		want("after a hurry with GOGC", applying, thriftyGrowth)
	})
}

// TestCalmAfterAHurry: memory is not returned while a configuration is read or applied.
func TestCalmAfterAHurry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		time.AfterFunc(time.Minute, Hurry())
		if awaitCalm(); time.Since(begun) < time.Minute+applying {
			t.Errorf("it is calm after %v", time.Since(begun))
		}
	})
}
