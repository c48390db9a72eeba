package watchdog

import (
	"time"

	"github.com/solovip/solovip/witness"
)

// The hardware watchdog resets a host that hangs, unless it is "petted" in time. This file computes its timeout, and the latest time for
// that reset. If a holder hangs, its permission expires and the kernel's packet filter (the gate) blocks its VIPs, but only a reset stops
// its services. That has to happen before the next holder starts its own. A claim's holder is the node that has it.

// Cluster holds the cluster's timing, from which this file derives the watchdog's timeout and the latest safe reset.
//
// The holder renews its permission every Timing.Renew. Each renewal is valid for Timing.Hold, and the holder may overrun that by up to
// Timing.Late. The next holder waits for at least Hold + Late after the last renewal, and then for the time that the services take to stop,
// before it starts its own. So a reset within the sum of those three times is safe.
type Cluster struct {
	Permits bool // the mode has permissions that expire. Otherwise nobody relies on a deadline
	Timing  witness.Timing
}

// Guards describes the services of a claim that run only on its holder.
type Guards struct {
	Exist bool
	Limit time.Duration // the longest time that they take to stop
}

// Timeouts is the timeout that the device should get, and the longest one that is safe.
type Timeouts struct {
	Want time.Duration // in whole seconds, as devices count
	Most time.Duration // 0: any is safe
}

// relaxed is the timeout if nothing requires a shorter one. It is long enough that a busy machine is not reset.
const relaxed = 10 * time.Second

// Timeouts returns the timeout to ask of the device and the longest safe one, given the guarded services of each of the node's claims.
func (c Cluster) Timeouts(claims []Guards) Timeouts {
	t := Timeouts{Want: relaxed}
	if !c.Permits {
		return t
	}
	silentAfter := c.Timing.Hold + c.Timing.Late // how long after the last renewal the VIPs are certain to be silent
	for _, guards := range claims {
		if !guards.Exist {
			// This claim has no services to stop, and the gate silences its VIPs. The reset only brings the machine back, so it waits until
			// the VIPs are lost anyway. One second makes up for the rounding, and one for the time since the last pet.
			t.Want = min(t.Want, silentAfter.Truncate(time.Second)+2*time.Second)
			continue
		}
		// The reset has to come within silentAfter + guards.Limit of the last renewal. A healthy holder goes on petting until its next
		// renewal, which is Renew later, so the timeout has to be shorter by that much. The result is positive, because Hold is longer than
		// Renew.
		safe := silentAfter + guards.Limit - c.Timing.Renew
		if t.Most == 0 || safe < t.Most {
			t.Most = safe
		}
	}
	if t.Most > 0 {
		t.Want = min(t.Want, t.Most.Truncate(time.Second))
		t.Want = max(t.Want, time.Second) // no device takes less. Machine.Trouble says so if that is too long
	}
	return t
}

// Claim describes what this host currently has of one claim, as input for [Cluster.ResetBy].
type Claim struct {
	Held       bool          // its addresses are on, or are being added
	MayRun     bool          // its guarded services are not shown to be stopped
	GuardLimit time.Duration // the longest time that they take to stop
	Permitted  time.Time     // the end of its last permission
	Released   time.Time     // if it is not held: since when
	Grace      time.Time     // until when an orderly stop of the services may go on; zero if none is under way
}

// ResetBy returns by when the machine has to be reset if the claim stays as it is; zero means never. timeout is that of the device.
func (c Cluster) ResetBy(claim Claim, timeout time.Duration) time.Time {
	switch {
	case claim.MayRun && c.Permits:
		// The next holder starts its services soon after this. With a later reset they would run on two nodes.
		return later(claim.Permitted, claim.Grace).Add(claim.GuardLimit + c.Timing.Late)
	case claim.MayRun && !claim.Held:
		// This mode has no permissions, so no other node waits for these services. But the claim has been released, and if they cannot be
		// stopped, the reset stops them. Half a timeout is added as a margin, so that a stop which takes all of GuardLimit causes no reset.
		return later(claim.Released, claim.Grace).Add(claim.GuardLimit + timeout/2)
	case claim.Held && c.Permits:
		// No service runs, and the gate silences the addresses, so there is no hurry. The device is petted until the permission ends, and
		// resets the host one timeout later. A node that still holds by then is stuck.
		return claim.Permitted.Add(timeout)
	}
	return time.Time{}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
