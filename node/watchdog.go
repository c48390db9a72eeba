package node

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/node/watchdog"
	"github.com/solovip/solovip/node/wording"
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

// WatchdogTimeout returns the timeout that a watchdog should have with this configuration, in whole seconds, and the
// longest that it may have; most is 0 if there is no limit.
func (cfg Config) WatchdogTimeout() (want, most time.Duration) {
	t := cfg.forWatchdog().Timeouts(guardsOf(cfg.Claims...))
	return t.Want, t.Most
}

func (cfg Config) forWatchdog() watchdog.Cluster {
	return watchdog.Cluster{Permits: cfg.Mode.Permits(), Timing: cfg.Timing}
}

func guardsOf(claims ...ClaimConfig) (all []watchdog.Guards) {
	for _, c := range claims {
		all = append(all, watchdog.Guards{Exist: c.Guarded, Limit: c.GuardLimit})
	}
	return all
}

// driveWatchdog opens the watchdog, and pets it unless something on this machine could then outlive its permission.
func (n *Node) driveWatchdog(now time.Time) {
	if n.cfg.Watchdog == WatchdogOff || n.stopped {
		return
	}
	w := &n.watchdog
	if t := n.watchdogTimeouts(); w.NeedsOpening(now, t) {
		w.Opening(now, t)
		n.emit(OpenWatchdog{Timeout: t.Want})
		return
	}
	if !w.IsOpen() {
		return
	}
	// A thousand claims are not all looked at for each advert. Before a pet they are, or it might go by a limit that is out of date.
	affordable := n.agenda.all || n.agenda.round || len(n.claims) <= fewClaims
	if affordable || !now.Before(w.PetDue()) {
		w.Limit(n.resetBy())
	}
	if now.Before(w.PetDue()) || w.Starves(now) {
		return
	}
	resetBy := w.Pet(now)
	n.emit(PetWatchdog{By: resetBy})
}

// watchdogTimeouts returns those for the present claims and those of a pending reload.
func (n *Node) watchdogTimeouts() watchdog.Timeouts {
	if asked := n.watchdog.Asked(); asked.Want != 0 && !n.agenda.all {
		return asked // claims and timing change only in a Step that looks at all claims
	}
	guards := guardsOf(n.pending.claims...)
	for _, c := range n.inOrder() {
		guards = append(guards, guardsOf(c.cfg)...)
	}
	return n.cfg.forWatchdog().Timeouts(guards)
}

// resetBy returns until when the machine may run if no claim changes; zero: there is no limit.
func (n *Node) resetBy() time.Time {
	var first earliest
	cluster := n.cfg.forWatchdog()
	for _, c := range n.inOrder() {
		first.add(cluster.ResetBy(c.forWatchdog(), n.watchdog.Timeout()))
	}
	return first.at
}

// forWatchdog returns what of the claim is on this machine.
func (c *claim) forWatchdog() watchdog.Claim {
	kept, leftInPlace := c.n.kept.Kept[c.cfg.Name]
	notAdopted := leftInPlace && c.n.started.IsZero()
	if notAdopted && c.cfg.Guarded && c.n.keeper.Needed() {
		// The services of the previous run are still up. If the start hangs, they must not outlast its permission.
		return watchdog.Claim{MayRun: true, GuardLimit: c.cfg.GuardLimit, Permitted: kept.Until()}
	}
	return watchdog.Claim{
		Held:       c.is(Adding, Held),
		MayRun:     c.cfg.Guarded && c.services.Held.MayRun(),
		GuardLimit: c.cfg.GuardLimit,
		Permitted:  c.armed,
		Released:   c.since,
		Grace:      c.services.grace.until,
	}
}

// watchdogDone handles the result of opening or petting the watchdog, and logs what is new.
func (n *Node) watchdogDone(now time.Time, ev WatchdogDone) {
	before := n.watchdogTrouble()
	device := watchdog.Device{Timeout: ev.Timeout, Pretimeout: ev.Pretimeout}
	if ev.Err != nil {
		device.Err = ev.Err.Error()
	}
	if ev.Petted {
		n.watchdog.Observe(device)
	} else {
		n.watchdog.Opened(now, device)
	}
	switch trouble := n.watchdogTrouble(); {
	case trouble.IsZero() && !ev.Petted:
		how := wording.WatchdogResets(ev.Timeout)
		if ev.Pretimeout > 0 {
			how = wording.WatchdogWarnsAndResets(ev.Timeout, ev.Pretimeout)
		}
		n.tell(Info, "", wording.WatchdogActive, how)
	case trouble.IsZero(), trouble == before:
	case n.cfg.Watchdog == WatchdogRequired:
		n.tell(Warning, "", wording.RequiredWatchdogFails, trouble)
	default:
		n.tell(Warning, "", wording.WatchdogFails, trouble)
	}
}

// watchdogTrouble says why there is no watchdog, or why its timeout is too long.
func (n *Node) watchdogTrouble() wording.Phrase {
	t := n.watchdog.Trouble()
	if t.Timeout == 0 {
		return wording.Verbatim(t.Err)
	}
	return wording.WatchdogTooSlow(t.Timeout, t.Most)
}

// watchdogBar says why a required watchdog keeps this node from holding anything; zero: it does not.
func (n *Node) watchdogBar() wording.Phrase {
	switch {
	case n.cfg.Watchdog != WatchdogRequired:
	case !n.watchdogTrouble().IsZero():
		return wording.WatchdogRequired(n.watchdogTrouble())
	case !n.watchdog.IsOpen():
		return wording.WatchdogNotOpen
	}
	return wording.Phrase{}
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
