package node

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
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
	checks trackers
	holder bool // this node has held the claim during the pause
}

// pausable reports whether the tracker usually checks a guarded service.
func (t Tracker) pausable() bool { return t.Kind == Script || t.Kind == Process }

// values returns the values that an instance goes by. A check that a reload has added or renamed during the pause counts as passed.
func (p *pause) values(present trackers, cfg InstanceConfig) trackers {
	if p.checks == nil {
		return present
	}
	values := maps.Clone(present)
	for _, one := range cfg.Tracks {
		if one.pausable() {
			values[one.Tracker] = Up(!one.Reverse)
		}
	}
	maps.Copy(values, p.checks)
	return values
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

// pause pauses guarded services, or ends that.
func (o order) pause(ev PauseGuards) (text string, err error) {
	c := o.n.guardedBy(ev.Name)
	switch {
	case c == nil:
		return "", o.noClaim(ev.Name)
	case !c.cfg.Guarded && !c.cfg.GuardedAlways:
		return "", fmt.Errorf("%s has no guarded services", c.cfg.Name)
	case ev.For == 0 && c.backoff.Unproven != "" && !c.is(Held) && c.services.PausedUntil.IsZero():
		c.backoff.Forget()
		if why := c.at(o.now).unfit().Text; why != "" {
			return fmt.Sprintf("this node takes %s %s", c.cfg.Name, again), nil
		}
		return fmt.Sprintf("this node has forgotten that its guarded services failed, and may take %s again", c.cfg.Name), nil
	case ev.For == 0 && c.services.PausedUntil.IsZero():
		return "", fmt.Errorf("the guarded services of %s are not paused", c.cfg.Name)
	case ev.For == 0:
		c.services.PausedUntil = o.now
		return fmt.Sprintf("the guarded services of %s are monitored again", c.cfg.Name), nil
	case ev.For < 0 || ev.For > MaxPause:
		return "", fmt.Errorf("a pause lasts at most %v", MaxPause)
	case c.cfg.Guarded && !c.is(Idle, Held):
		return "", errors.New(c.cfg.Name + " is moving to or from this node: try again when the move is over")
	case !c.is(Held) && !c.cfg.GuardedAlways:
		holder, _ := c.at(o.now).holder()
		if holder == "" {
			return "", errors.New("nobody holds " + c.cfg.Name + ", so its guarded services run nowhere")
		}
		return "", fmt.Errorf("the guarded services of %s run on %s: pause them there", c.cfg.Name, holder)
	}
	c.services.PausedUntil, c.services.pause.holder = o.now.Add(ev.For), c.is(Held)
	if c.is(Held) && c.services.pause.checks == nil {
		c.services.pause.checks = maps.Clone(o.n.tracked)
		maps.DeleteFunc(c.services.pause.checks, func(t Tracker, _ int) bool { return !t.pausable() })
	}
	o.n.tell(Info, c.cfg.Name, "an operator pauses the monitoring of the guarded services", fmt.Sprintf("for %v", ev.For))
	if c.cfg.Guarded && !c.is(Held) {
		return fmt.Sprintf("the guarded services of %s are paused for %v: this node does not start them, and does not take the VIP", c.cfg.Name, ev.For), nil
	}
	return fmt.Sprintf("the guarded services of %s are paused for %v: this node neither starts nor stops them while it holds the VIP", c.cfg.Name, ev.For), nil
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
	s.c.n.tell(Info, s.c.cfg.Name, "the pause is over: solovip monitors the guarded services again", "")
	*p = pause{}
}
