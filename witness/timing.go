package witness

import (
	"fmt"
	"time"
)

// driftPercent is the largest difference between the rates of two hosts' boot clocks that is allowed for: rho.
const driftPercent = 1

// Timing says how a lease is renewed and how long others wait for it to expire. All nodes of a cluster should
// use the same.
type Timing struct {
	Renew time.Duration // P: the time between two renewals
	Hold  time.Duration // R: how long a renewal permits its sender to serve
	Wait  time.Duration // L: how long a candidate watches an unchanged record
	Late  time.Duration // X: how long after Hold the node may still be serving
	// Follow makes the timing follow how long renewals take: see pace.go. It is the Wait that the timing comes down to
	// while they are fast. 0: the timing is fixed.
	Follow time.Duration
}

// lateDefault is Late if the kernel's gate or the daemon's own timer ends the holding.
const lateDefault = 100 * time.Millisecond

// Fast is the timing for sub-second failover in a quiet local network.
func Fast() Timing {
	return Timing{Renew: 150 * time.Millisecond, Hold: 600 * time.Millisecond, Wait: 715 * time.Millisecond, Late: lateDefault}
}

// WAN is the timing for a distant witness.
func WAN() Timing {
	return Timing{Renew: time.Second, Hold: 4 * time.Second, Wait: 4600 * time.Millisecond, Late: lateDefault}
}

// Auto derives the timing from VRRP. advertInterval is the shortest one of the node's instances; downAdverts is
// how many adverts a backup misses before it acts. Wait becomes the time after which a backup of the highest
// priority acts, so that the lease is neither slower nor more nervous than VRRP. It is never shorter than that of Fast: a
// node has to measure its witness first. See Timing.Follow.
func Auto(advertInterval time.Duration, downAdverts int) Timing {
	wait := advertInterval * time.Duration(downAdverts)
	if wait <= Fast().Wait {
		return Fast()
	}
	hold := (wait*100/(100+2*driftPercent) - lateDefault).Truncate(10 * time.Millisecond)
	return Timing{Renew: (hold / 4).Truncate(10 * time.Millisecond), Hold: hold, Wait: wait, Late: lateDefault}
}

// AutoByLifetime is Auto for hosts where the lifetime of an address does the work of the gate. There a node may
// serve up to late after its permission has ended, and the others wait longer than VRRP by that time. Lifetimes
// are whole seconds, so a holding lasts for at least two of them.
func AutoByLifetime(advertInterval time.Duration, downAdverts int, late time.Duration) Timing {
	const shortest = 2200 * time.Millisecond
	t := Auto(advertInterval, downAdverts)
	t.Late = late
	t.Hold = max(shortest, (t.Wait*100/(100+2*driftPercent) - late).Truncate(10*time.Millisecond))
	t.Renew = (t.Hold / 4).Truncate(10 * time.Millisecond)
	t.Wait = max(t.Wait, WaitFor(t.Hold, late))
	return t
}

// WaitFor returns how long a candidate must see a record unchanged until its writer has certainly stopped:
// (R+X)(1+2 rho). The writer serves for hold after a renewal, and may stop late.
func WaitFor(hold, late time.Duration) time.Duration {
	return (hold + late) * (100 + 2*driftPercent) / 100
}

// Check returns an error with the calculation if the timing is unsafe or cannot work.
func (t Timing) Check() error {
	need := WaitFor(t.Hold, t.Late)
	switch {
	case t.Renew <= 0 || t.Hold <= 0 || t.Wait <= 0:
		return fmt.Errorf("timing %v: renew, hold and wait must be positive", t)
	case t.Wait < need:
		return fmt.Errorf("timing %v is not safe: wait %v must be at least (hold %v + late %v) x 1.%02d = %v, or a backup could "+
			"take over while the holder is still serving; raise wait or lower hold",
			t, t.Wait, t.Hold, t.Late, 2*driftPercent, need)
	case t.Hold < 2*t.Renew:
		return fmt.Errorf("timing %v: hold (%v) must be at least twice as long as renew (%v), or a single lost renewal would make "+
			"the holder release the VIP",
			t, t.Hold, t.Renew)
	}
	return nil
}

// String returns "renew/hold/wait".
func (t Timing) String() string {
	return fmt.Sprintf("%v/%v/%v", t.Renew, t.Hold, t.Wait)
}
