package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// Excuses adds up the excuses of many stories.
type Excuses excuses

// Add counts those of one story.
func (all Excuses) Add(w *World) {
	for e, use := range w.excused {
		excuses(all).add(e, use)
	}
}

func (all Excuses) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%d excuses were used (how often, the longest time without another fault, which)", len(all))
	for _, e := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(&text, "\n%6d %7v  %s", all[e].count, all[e].longest, e)
	}
	return text.String()
}

func startedPair() *World {
	w := NewWorld(1, Plain(arbiter.ModeLease, 2))
	for _, h := range w.Hosts {
		h.Start()
	}
	return w
}

// The first holder of a new cluster takes some seconds, which stand in for an excused outage.
func TestAnExcusedOutageIsBounded(t *testing.T) {
	for limit, fine := range map[time.Duration]bool{500 * time.Millisecond: false, time.Minute: true} {
		w := startedPair()
		w.RunUntil(time.Minute, func() bool { return w.faultless(0) })
		w.excuseOutage(excuseStall, 0, limit)
		w.Run(20 * time.Second)
		if use := w.excused[excuseStall]; w.Check.Fine() != fine || use.count != 1 || use.longest == 0 {
			t.Errorf("with a limit of %v: problems %v, use %+v", limit, w.Check.Problems, use)
		}
	}
}

func TestAnExcusedOverlapIsBounded(t *testing.T) {
	for overlap, fine := range map[time.Duration]bool{time.Second: true, 3 * time.Second: false} {
		w := startedPair()
		w.Run(20 * time.Second)
		w.Check.Only = OneHolder
		backup := w.Hosts[1]
		w.excuseFounder(backup)
		backup.kernel[0].addrs[0] = slot{gone: backup.mono() + overlap} // its daemon is not told
		w.changed(0)
		w.Run(5 * time.Second)
		if w.Check.Fine() != fine {
			t.Errorf("two holders for %v: problems %v", overlap, w.Check.Problems)
		}
	}
}
