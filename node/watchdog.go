package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/witness"
)

// WatchdogMode says whether this node uses a hardware watchdog. The zero mode does not.
type WatchdogMode uint8

// The modes of a watchdog.
const (
	WatchdogOff       WatchdogMode = iota
	WatchdogPreferred              // use one; if there is none, log that and go on without
	WatchdogRequired               // hold nothing without a watchdog that resets the machine in time
)

// String returns the mode as the configuration spells it.
func (m WatchdogMode) String() string {
	names := [...]string{"off", "preferred", "required"}
	if int(m) < len(names) {
		return names[m]
	}
	return fmt.Sprintf("WatchdogMode(%d)", uint8(m))
}

// The watchdog resets the machine T after it was last petted. It must do so before another node starts the guarded
// services of a claim. And it must not do so while this node still works and may be stopping its own services. With
// the symbols of docs/safety.md, and G for the longest time that the services take to stop:
//
//	sent       permission ends       stopped      others start theirs
//	 |----- R ------|------- G + X ------|             |
//	 |---------------- L ----------------|------ G ----|
//
// So after a renewal that was sent at s, the machine may run until s + R + G + X, and must not be petted if it could
// run longer. With P left for the answer of the witness, so that no renewal is missed, this gives
//
//	T <= R + X + G - P
//
// Without guarded services, the gate silences everything. Then the watchdog only has to bring back a machine that
// hangs, and it waits until nothing can be held any more.

// watchdogCalm is the timeout if nothing requires a shorter one. It is long enough that a busy machine is not reset.
const watchdogCalm = 10 * time.Second

// WatchdogTimeout returns the timeout that a watchdog should have with this configuration, in whole seconds, and the
// longest that it may have; most is 0 if there is no limit.
func (cfg Config) WatchdogTimeout() (want, most time.Duration) {
	want = watchdogCalm
	if !cfg.Mode.Permits() {
		return want, 0
	}
	for _, claim := range cfg.Claims {
		if !claim.Guarded {
			want = min(want, (cfg.Timing.Hold+cfg.Timing.Late).Truncate(time.Second)+2*time.Second)
			continue
		}
		if fits := watchdogLimit(cfg.Timing, claim.GuardLimit); most == 0 || fits < most {
			most = fits
		}
	}
	if most > 0 {
		want = max(min(want, most.Truncate(time.Second)), time.Second)
	}
	return want, most
}

// watchdogLimit returns R + X + G - P. That is positive, because R is longer than P.
func watchdogLimit(t witness.Timing, guards time.Duration) time.Duration {
	return t.Hold + t.Late + guards - t.Renew
}

const (
	// watchdogRetry is how often this node looks for a missing watchdog.
	watchdogRetry = 10 * time.Second
	// watchdogMargin is how long before the last permitted instant the watchdog is petted.
	watchdogMargin = 100 * time.Millisecond
)

// watchdog is the state of this node's watchdog.
type watchdog struct {
	n       *Node
	want    time.Duration // the requested timeout; 0: not requested yet
	most    time.Duration // the longest timeout that it may have; 0: no limit
	timeout time.Duration // the timeout that it has; 0: there is no watchdog
	early   time.Duration // its pretimeout
	trouble string        // why there is none, or why its timeout is too long
	told    string        // the trouble that was last logged
	petted  time.Time
	retry   time.Time
	last    time.Time // the last instant at which it may be petted; zero: no limit
}

// excess returns by how much the timeout is too long.
func (w *watchdog) excess() time.Duration {
	if w.most == 0 {
		return 0
	}
	return max(0, w.timeout-w.most)
}

// settle opens the watchdog, and pets it unless something on this machine could then outlive its permission.
func (w *watchdog) settle(now time.Time) {
	if w.n.cfg.Watchdog == WatchdogOff || w.n.stopped {
		return
	}
	want, most := w.want, w.most
	if w.n.agenda.all || want == 0 { // otherwise the claims are the same
		want, most = w.timing()
	}
	if want != w.want || most != w.most || w.timeout == 0 && !now.Before(w.retry) {
		w.want, w.most, w.retry = want, most, now.Add(watchdogRetry)
		w.n.emit(OpenWatchdog{Timeout: want})
		return
	}
	if w.timeout == 0 {
		return
	}
	// A thousand claims are not all looked at for each advert. But before it is petted they are.
	if a := &w.n.agenda; a.all || a.round || len(w.n.claims) <= fewClaims || !now.Before(w.due()) {
		w.last = w.limit()
	}
	if now.Before(w.due()) {
		return
	}
	if !w.last.IsZero() && now.After(w.last) {
		return // it will reset the machine, unless everything is verified to be stopped before
	}
	w.petted = now
	pet := PetWatchdog{}
	if !w.last.IsZero() {
		pet.By = w.last.Add(w.timeout)
	}
	w.n.emit(pet)
}

// timing returns WatchdogTimeout for the present claims and those of a pending reload.
func (w *watchdog) timing() (want, most time.Duration) {
	cfg := w.n.cfg
	cfg.Claims = slices.Clip(w.n.pending.claims)
	for _, name := range w.n.claimNames() {
		cfg.Claims = append(cfg.Claims, w.n.claims[name].cfg)
	}
	return cfg.WatchdogTimeout()
}

// due returns when the watchdog has to be petted next; zero: not before something changes.
func (w *watchdog) due() time.Time {
	due := w.petted.Add((w.timeout - w.early) / 4) // counted from the pretimeout, at which the kernel may panic
	if w.last.IsZero() {
		return due
	}
	// If the last permitted instant comes before the next regular one, pet just before it: the reset is then as late
	// as it may be.
	if late := w.last.Add(-watchdogMargin); late.After(w.petted) && late.Before(due) {
		due = late
	}
	return due
}

// limit returns the last instant at which the watchdog may be petted; zero: no limit.
func (w *watchdog) limit() time.Time {
	var last earliest
	for _, c := range w.n.claims {
		if by := w.mayLive(c); !by.IsZero() {
			last.add(by.Add(w.excess() - w.timeout))
		}
	}
	return last.at
}

// mayLive returns until when the machine may run because of the claim; zero: no limit.
func (w *watchdog) mayLive(c *claim) time.Time {
	running := c.cfg.Guarded && c.services.Held.MayRun()
	held := c.is(Adding, Held)
	kept, left := w.n.kept.Kept[c.cfg.Name]
	switch {
	case left && w.n.started.IsZero() && c.cfg.Guarded && w.n.keeper.Needed():
		return kept.Until().Add(c.cfg.GuardLimit + w.n.cfg.Timing.Late) // the services still run, and this node has not adopted them yet
	case running && w.n.keeper.Needed():
		return later(c.armed, c.services.grace.until).Add(c.cfg.GuardLimit + w.n.cfg.Timing.Late)
	case running && !held:
		// No other node waits for these services, but if they cannot be stopped, the reset stops them.
		return later(c.since, c.services.grace.until).Add(c.cfg.GuardLimit + w.timeout/2)
	case held && w.n.keeper.Needed():
		return c.armed.Add(w.timeout) // the gate silences the addresses
	}
	return time.Time{}
}

// next returns when settle has to be called again; zero: not before something changes.
func (w *watchdog) next(now time.Time) time.Time {
	switch {
	case w.n.cfg.Watchdog == WatchdogOff:
		return time.Time{}
	case w.timeout == 0:
		return w.retry
	}
	if !w.last.IsZero() && now.After(w.last) {
		return time.Time{}
	}
	return w.due()
}

// done handles the result of opening or petting the watchdog.
func (w *watchdog) done(now time.Time, ev WatchdogDone) {
	w.timeout, w.early, w.trouble = ev.Timeout, ev.Pretimeout, ""
	if !ev.Petted && ev.Timeout > 0 {
		w.petted = now
	}
	switch {
	case ev.Err != nil:
		w.trouble = ev.Err.Error()
	case w.excess() > 0:
		w.trouble = fmt.Sprintf("its timeout is %v, but the timing and the guards' kill_timeout allow %v at most: otherwise "+
			"another node could start the guarded services before this machine is reset", w.timeout, w.most.Truncate(10*time.Millisecond))
	}
	switch {
	case w.trouble == w.told && w.trouble != "":
	case w.trouble != "" && w.n.cfg.Watchdog == WatchdogRequired:
		w.n.tell(Warning, "", "this node holds no VIP: the configuration requires a watchdog, and none works", w.trouble)
	case w.trouble != "":
		w.n.tell(Warning, "", "no watchdog would reset this machine in time if it hung", w.trouble)
	case !ev.Petted:
		how := fmt.Sprintf("it resets this machine %v after the last keepalive", w.timeout)
		if w.early > 0 {
			how += fmt.Sprintf(", and warns the kernel %v before that", w.early)
		}
		w.n.tell(Info, "", "the watchdog is active", how)
	}
	w.told = w.trouble
}

// bars says why a required watchdog keeps this node from holding anything; empty: it does not.
func (w *watchdog) bars() string {
	switch {
	case w.n.cfg.Watchdog != WatchdogRequired:
		return ""
	case w.trouble != "":
		return "a watchdog is required: " + w.trouble
	case w.timeout == 0:
		return "a watchdog is required, and not open yet"
	}
	return ""
}

// Clear reports whether nothing of any claim is left on this host: no address, and no guarded service that runs only
// where its claim is held. The watchdog must not be stopped before that.
func (n *Node) Clear() bool {
	if n.started.IsZero() && len(n.kept.Kept) > 0 {
		return false // a previous run has left something in place
	}
	for _, c := range n.claims {
		if c.is(Adding, Held, Leaving) || c.services.Held.MayRun() {
			return false
		}
	}
	return true
}
