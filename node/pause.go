package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/tracking"
	"github.com/solovip/solovip/node/wording"
)

// MaxPause is the longest pause of guarded services.
const MaxPause = 24 * time.Hour

// PauseGuards pauses the guarded services of a claim, so that an operator can work on them: nothing is started or
// stopped, and a service that ends or fails does not matter. The pause ends by itself, and with the holding. Respond
// follows.
type PauseGuards struct {
	ID   uint64        // of the Respond
	Name string        // a claim, one of its guarded services or one of its guards
	For  time.Duration // 0: end the pause now
}

func (PauseGuards) event() {}

// pause is what an operator's pause of the guarded services means for their claim.
type pause struct {
	// checks has what scripts and processes said when the pause began. They usually check the paused service, so a held claim
	// goes by these values. nil: the claim follows its trackers.
	checks tracking.Values
	holder bool // this node has held the claim during the pause
}

// guardedBy returns the claim with this name, or else the one that has such a guarded service or guard; nil: there is none.
func (n *Node) guardedBy(name string) *claim {
	c := n.claims[name]
	for _, other := range n.inOrder() {
		if c == nil && (slices.Contains(other.cfg.Services, name) || slices.Contains(other.cfg.Services, name+".service") || slices.Contains(other.cfg.Guards, name)) {
			c = other
		}
	}
	return c
}

// checkedBy returns a claim that the guard of this name only checks, if possible one that waits for a repair; nil: there is none.
func (n *Node) checkedBy(guard string) (found *claim) {
	for _, c := range n.inOrder() {
		checked := slices.ContainsFunc(c.cfg.Checks, func(check healthcheck.Check) bool { return check.Name == guard })
		if checked && (found == nil || c.awaitsRepair()) {
			found = c
		}
	}
	return found
}

// awaitsRepair reports whether `guard resume` means that the service is repaired.
func (c *claim) awaitsRepair() bool {
	return c.damping.Trial().Failed != "" && !c.is(Held) && c.services.PausedUntil.IsZero()
}

// pause pauses guarded services, or ends that.
func (o order) pause(ev PauseGuards) (text string, err error) {
	guarded := o.n.guardedBy(ev.Name)
	c := cmp.Or(guarded, o.n.checkedBy(ev.Name))
	switch {
	case c == nil:
		return "", o.noClaim(ev.Name)
	case ev.For != 0 && (guarded == nil || !c.hasGuards()):
		return "", wording.NothingToPause(ev.Name).Err()
	case !c.hasGuards() && !c.triesVIPs():
		return "", wording.NoGuards(c.cfg.Name).Err()
	case ev.For == 0 && c.awaitsRepair():
		c.damping.Resume()
		if c.at(o.now).unfit().Code != "" {
			return wording.TakesWhenSteady(c.cfg.Name).String(), nil
		}
		return wording.FailureForgotten(c.cfg.Name).String(), nil
	case ev.For == 0 && c.services.PausedUntil.IsZero():
		return "", c.at(o.now).nothingToResume().Err()
	case ev.For == 0:
		c.services.PausedUntil = o.now
		return wording.Resumed(c.cfg.Name).String(), nil
	case ev.For < 0 || ev.For > MaxPause:
		return "", wording.PauseTooLong(MaxPause).Err()
	case c.cfg.Guarded && !c.is(Idle, Held):
		return "", wording.PauseDuringMove(c.cfg.Name).Err()
	case !c.is(Held) && !c.cfg.GuardedAlways:
		holder, _ := c.at(o.now).holder()
		if holder == "" {
			return "", wording.PauseWithoutHolder(c.cfg.Name).Err()
		}
		return "", wording.PauseOnHolder(c.cfg.Name, holder).Err()
	}
	c.services.PausedUntil, c.services.pause.holder = o.now.Add(ev.For), c.is(Held)
	if c.is(Held) && c.services.pause.checks == nil {
		c.services.pause.checks = o.n.tracked.OfServices()
	}
	o.n.tell(Info, c.cfg.Name, wording.PauseBegins, wording.Lasting(ev.For))
	if c.cfg.Guarded && !c.is(Held) {
		return wording.PausedOnBackup(c.cfg.Name, ev.For).String(), nil
	}
	return wording.PausedOnHolder(c.cfg.Name, ev.For).String(), nil
}

// nothingToResume names the node that the operator has probably meant.
func (s claimView) nothingToResume() wording.Phrase {
	for _, peer := range s.judgePeers() {
		if peer.FailedTrial() {
			return wording.ResumeElsewhere(s.cfg.Name, peer.Name)
		}
	}
	return wording.NotPaused(s.cfg.Name)
}

// endPause ends the pause when it is over, or when the claim leaves this node: its services must not stay behind then.
func (s *services) endPause(now time.Time) {
	p := &s.pause
	p.holder = !s.PausedUntil.IsZero() && (p.holder || s.c.is(Held))
	leaves := s.c.cfg.Guarded && p.holder && !s.c.is(Held)
	if p.checks != nil && (!s.c.is(Held) || !s.Paused(now)) {
		p.checks = nil
		s.c.n.trackClaim(now, s.c)
		s.c.again(now)
	}
	if s.PausedUntil.IsZero() || !leaves && s.c.early(now, s.PausedUntil) {
		return
	}
	s.EndPause(!leaves)
	s.c.n.tell(Info, s.c.cfg.Name, wording.PauseOver, wording.Phrase{})
	*p = pause{}
}
