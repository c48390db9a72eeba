package vip

import (
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/vrrp/holding"
)

// The kernel checks lifetimes after each change of an address, and then not for another second. So a change
// just before the end of a lifetime causes the longest delay. The address must be gone within LifetimeLate, on
// which the timing of permissions relies where there is no gate, and never too early.
func TestLifetimeLate(t *testing.T) {
	cable.Pair6(t)
	lifetimeLate(t, on("10.9.0.100/32"), on("10.9.0.101/32"))
	lifetimeLate(t, on("fd09::100/64"), on("fd09::101/64"))
}

func lifetimeLate(t *testing.T, address, other Address) {
	t.Helper()
	k := openKernel(t)
	const lifetime = time.Second
	const attempts = 4 // on an overloaded machine the test itself is late
	worst := time.Duration(0)
	for _, before := range []time.Duration{100 * time.Millisecond, 25 * time.Millisecond} {
		for attempt := 1; ; attempt++ {
			start := time.Now()
			must(t, k.Add(address, lifetime))
			<-time.After(lifetime - before - time.Since(start))
			must(t, k.Add(other, time.Minute))
			tick := time.NewTicker(5 * time.Millisecond)
			for has := true; has; <-tick.C {
				entries, err := k.Entries(address.Interface)
				must(t, err)
				has = slices.ContainsFunc(entries, func(e holding.Entry) bool { return e.Place() == address.Place() })
			}
			tick.Stop()
			late := time.Since(start) - lifetime
			if late < -50*time.Millisecond {
				t.Fatalf("it went %v before its lifetime was over", -late)
			}
			if late <= LifetimeLate {
				worst = max(worst, late)
				break
			}
			if attempt == attempts {
				t.Fatalf("it went %v after its lifetime was over; LifetimeLate is %v", late, LifetimeLate)
			}
		}
	}
	t.Logf("%v: late by %v at the most", address, worst)
}
