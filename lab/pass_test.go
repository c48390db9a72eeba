package lab

import (
	"runtime"
	"testing"

	"github.com/solovip/solovip/lab/scenario"
)

// As many of them at once as of other everyday runs would hold the lab up, and it would repeat them one at a time.
func TestFewRunsAreShortOfMemoryAtOnce(t *testing.T) {
	jobs, few := everydayEach*runtime.NumCPU(), 0
	for _, s := range scenario.Everyday() {
		want := jobs
		if s.Name == "everyday-memory-short" || s.Name == "everyday-memory-short-power" {
			want = runsEach * runtime.NumCPU()
			few++
		}
		if got := newRun(s, scenario.Lease, 1, 1).pass().atOnce(jobs); got != want {
			t.Errorf("%s: %d runs at once, want %d", s.Name, got, want)
		}
	}
	if few != 2 {
		t.Errorf("%d kinds are short of memory, want 2", few)
	}
}
