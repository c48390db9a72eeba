package sim

import "time"

// kernel is what a host's kernel knows about one claim. It stays when the daemon is frozen or killed.
type kernel struct {
	addrs [2]slot
	until time.Time // the deadline of the last arming, as the daemon gave it: on the boot clock
}

// slot is an address with its lifetime, and its element in the gate. The deadlines are on the clock that stands still during a suspension.
type slot struct {
	order   int           // grows with each address that is added
	guarded bool          // the gate knows it
	armed   time.Duration // the gate lets it through until then; 0: it does not
	until   time.Time     // the same on the boot clock
	gone    time.Duration // when its lifetime ends; 0: it is not on the interface
}

const (
	// gateSlack is how much earlier than its deadline the gate can shut: the slack of fencing/gate plus two ticks. The
	// gate never shuts later.
	gateSlack = 18 * time.Millisecond
	// gateLeast is the shortest time worth arming for, as in fencing/gate.
	gateLeast = 2 * time.Millisecond
	// lifetimeLate is how late the kernel can be to remove an address, as measured by package vip. The lifetime itself
	// is rounded up to a whole second.
	lifetimeLate = 1300 * time.Millisecond
)

// there reports whether one of the addresses is still on the interface.
func (k *kernel) there(mono time.Duration) bool {
	return mono < k.addrs[0].gone || mono < k.addrs[1].gone
}

// answers reports whether the kernel answers for one of the addresses.
func (k *kernel) answers(mono time.Duration) bool {
	return k.addrs[0].answers(mono) || k.addrs[1].answers(mono)
}

// shut reports whether the gate lets none of the addresses through, whatever the time.
func (k *kernel) shut() bool { return k.addrs[0].armed == 0 && k.addrs[1].armed == 0 }

// rearm sets the gate's deadlines by the boot clock again, as Gate.Restore does.
func (k *kernel) rearm(mono time.Duration, boot time.Time) {
	for i := range k.addrs {
		if a := &k.addrs[i]; a.armed > 0 {
			a.arm(mono, a.until.Sub(boot), 0)
		}
	}
}

// answers reports whether the address is on the interface, and the gate is open or does not know it.
func (a *slot) answers(mono time.Duration) bool {
	return mono < a.gone && (!a.guarded || mono < a.armed)
}

// arm opens the gate for the time that is left, minus the slack. False: it is too late.
func (a *slot) arm(mono, left, slack time.Duration) bool {
	a.guarded = true
	if left-slack < gateLeast {
		a.armed = 0
		return false
	}
	a.armed = mono + left - slack
	return true
}

// add adds the address with a lifetime, or extends the lifetime.
func (a *slot) add(mono, lifetime, late time.Duration) {
	a.gone = mono + (lifetime + time.Second - 1).Truncate(time.Second) + late
}
