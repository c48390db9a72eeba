package routing

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
)

// TestEnds: a claim is overdue only when its latest end was missed. One that is dropped has no end.
func TestEnds(t *testing.T) {
	k := newHost(t, nil).keeper
	start := boottime.Now().Add(time.Hour)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	check := func(now time.Time, overdue bool, ended ...string) {
		t.Helper()
		if k.Overdue(now) != overdue || !slices.Equal(k.Ended(now), ended) {
			t.Errorf("after %v: overdue %t, ended %q; want %t, %q", now.Sub(start), k.Overdue(now), k.Ended(now), overdue, ended)
		}
	}
	must(t, k.EndAt("A", at(3)))
	check(at(2), false)
	must(t, k.EndAt("B", at(1)))
	check(at(1), false, "B")
	check(at(2), true, "B")
	must(t, k.EndAt("B", at(5)))
	check(at(2), false)
	check(at(5), true, "A", "B")
	k.Drop("A")
	check(at(4), false)
	must(t, k.EndAt("B", time.Time{}))
	check(at(9), false)
}
