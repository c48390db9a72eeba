package watchdog

import "time"

// The hardware watchdog resets the host unless it is "petted" before its timeout runs out. That is the only way to stop the services of a
// holder that hangs, before the next holder starts its own. This file decides when to pet the watchdog.
//
// When the caller opens the device, it passes Timeouts: the timeout to ask the driver for (Want), and the longest one that is safe (Most).
// From then on, the caller uses Machine.Limit to say by when the host has to be reset if the daemon hangs.

const (
	// retryEvery is how often a missing device is looked for.
	retryEvery = 10 * time.Second
	// margin is how long before the last safe instant the device is petted, so that a timer may be a little late.
	margin = 100 * time.Millisecond
	// petsPerTimeout lets a busy machine miss some pets without a reset.
	petsPerTimeout = 4
)

// Device is what the driver has answered.
type Device struct {
	Timeout    time.Duration // it may differ from the one that was asked for; 0 if there is no device
	Pretimeout time.Duration // how long before the reset it warns the kernel, which may panic then
	Err        string
}

// Trouble says why no watchdog would reset the machine in time. The zero Trouble is none.
type Trouble struct {
	Err           string
	Timeout, Most time.Duration // without Err: the timeout is too long
}

// Machine decides when a node's hardware watchdog is opened and petted. Each pet postpones the reset by the device's timeout. So the
// Machine stops petting once a later reset would let this node's services overlap with the next holder's. In the zero Machine the device
// is closed.
type Machine struct {
	asked    Timeouts
	retryAt  time.Time
	device   Device
	trouble  Trouble
	petted   time.Time
	petUntil time.Time // the last instant at which a pet is safe; zero if there is no limit
}

// Asked returns the timeouts with which the device was last opened, or zero if it never was.
func (m *Machine) Asked() Timeouts { return m.asked }

// Timeout returns the device's actual timeout, or 0 if no device is open.
func (m *Machine) Timeout() time.Duration { return m.device.Timeout }

// IsOpen reports whether there is a device.
func (m *Machine) IsOpen() bool { return m.device.Timeout != 0 }

// Trouble returns what is wrong with the device.
func (m *Machine) Trouble() Trouble { return m.trouble }

// Petted returns when the countdown last began.
func (m *Machine) Petted() time.Time { return m.petted }

// NeedsOpening reports whether the device has to be opened, which also sets its timeout.
func (m *Machine) NeedsOpening(now time.Time, t Timeouts) bool {
	changed := t != m.asked                           // the old timeout may be too long for a new timing
	retryDue := !m.IsOpen() && !now.Before(m.retryAt) // its driver may have been loaded since
	return changed || retryDue
}

// Opening records that the caller is opening the device with these timeouts. Pass the result to Opened.
func (m *Machine) Opening(now time.Time, t Timeouts) {
	m.asked = t
	m.retryAt = now.Add(retryEvery)
}

// Opened records the result of opening the device.
func (m *Machine) Opened(now time.Time, d Device) {
	m.Observe(d)
	if m.IsOpen() {
		m.petted = now // setting the timeout begins the countdown
	}
}

// Observe records the driver's latest answer, to opening the device or to a pet, and updates Trouble from it.
func (m *Machine) Observe(d Device) {
	m.device = d
	switch {
	case d.Err != "":
		m.trouble = Trouble{Err: d.Err}
	case m.excess() > 0:
		m.trouble = Trouble{Timeout: d.Timeout, Most: m.asked.Most.Truncate(10 * time.Millisecond)} // rounded for people
	default:
		m.trouble = Trouble{}
	}
}

// excess returns by how much the timeout is longer than is safe.
func (m *Machine) excess() time.Duration {
	// Most is 0 if no other node relies on the reset, so that any timeout is safe.
	if m.asked.Most == 0 {
		return 0
	}
	return max(0, m.device.Timeout-m.asked.Most)
}

// Limit sets the time by which the host has to be reset, unless a later call extends it. The zero time removes the limit.
func (m *Machine) Limit(resetBy time.Time) {
	if resetBy.IsZero() {
		m.petUntil = time.Time{}
		return
	}
	// A pet delays the reset by one timeout, so the last safe pet is one timeout before resetBy. If the device's timeout is too long, that
	// instant may always be in the past, and a healthy holder would be reset for lack of pets. Adding the excess treats such a device as if
	// it had the longest safe timeout. Its reset then comes too late, which Trouble reports.
	m.petUntil = resetBy.Add(m.excess() - m.device.Timeout)
}

// PetDue returns when the device has to be petted next.
func (m *Machine) PetDue() time.Time {
	countdown := m.device.Timeout - m.device.Pretimeout // the kernel may panic at the pretimeout
	regular := m.petted.Add(countdown / petsPerTimeout)
	if m.petUntil.IsZero() {
		return regular
	}
	// One more pet just before the limit puts the reset as late as is safe. The services need that time to stop.
	final := m.petUntil.Add(-margin)
	if final.After(m.petted) && final.Before(regular) {
		return final
	}
	return regular
}

// Starves reports whether petting has to stop, because after another pet the reset would come too late.
func (m *Machine) Starves(now time.Time) bool { return !m.petUntil.IsZero() && now.After(m.petUntil) }

// Pet records that the device is being petted. It returns the latest time for the reset that this pet may cause, or the zero time if
// there is no limit. The caller has to check that limit again at the device, because the daemon may be frozen before it gets there.
func (m *Machine) Pet(now time.Time) (resetBy time.Time) {
	m.petted = now
	if m.petUntil.IsZero() {
		return time.Time{}
	}
	return m.petUntil.Add(m.device.Timeout)
}

// Deadline returns when the device next has to be opened or petted. It returns the zero time if nothing is to be done until the limit
// changes.
func (m *Machine) Deadline(now time.Time) time.Time {
	switch {
	case !m.IsOpen():
		return m.retryAt
	case m.Starves(now):
		return time.Time{} // the pet stays overdue, and a timer for it would spin
	}
	return m.PetDue()
}
