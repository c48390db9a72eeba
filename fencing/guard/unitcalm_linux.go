package guard

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"
)

// A question to systemd costs a hundred times as much as a look at the kernel. So between two questions the kernel shows that nothing has
// changed: the main processes still live, or the cgroups are still empty.

// calmFor is how long an answer of systemd counts in that way. A systemd that hangs is noticed after it. The question about a stopped
// unit is rarer, because systemd has to read its files.
const calmFor, stoppedFor = 20 * time.Second, time.Minute

// calm is an answer of systemd that the kernel can confirm.
type calm struct {
	state State
	at    time.Time // zero: there is none
	of    *service
	mains []process // with Running
}

// calmOf returns the calm for what systemd has just said. There is none if only systemd or a command could show a change.
func (u *unit) calmOf(s *service, all states, state State) calm {
	is := calm{state: state, at: time.Now(), of: s}
	if u.cfg.Status.isSet() || len(s.containers) > 0 {
		return calm{}
	}
	for i, m := range s.members {
		main, err := stat(int(property[uint32](m.properties, "MainPID")))
		switch {
		case m.umbrella() && m.passive():
		case m.passive(), m.group() == "", state == Running && (all[i].ActiveState != "active" || err != nil):
			return calm{}
		case state == Running:
			is.mains = append(is.mains, main)
		}
	}
	if state == Running && len(is.mains) == 0 {
		return calm{}
	}
	return is
}

// lasts reports whether the kernel confirms the answer, if that is recent.
func (c calm) lasts() bool {
	age := time.Since(c.at)
	return (age < calmFor || age < stoppedFor && c.state == Stopped && len(c.of.members) == 1) && !c.disturbed()
}

// disturbed reports whether the kernel shows a change since the answer.
func (c calm) disturbed() bool {
	if c.at.IsZero() {
		return false
	}
	if c.state == Running {
		return slices.ContainsFunc(c.mains, process.ended)
	}
	left, err := c.of.grouped()
	return err != nil || len(left) > 0 || slices.ContainsFunc(c.of.members, func(m member) bool {
		_, err := os.Stat(property[string](m.properties, "PIDFile"))
		return !errors.Is(err, os.ErrNotExist)
	})
}

// recentState is state for a check that is repeated.
func (u *unit) recentState(ctx context.Context) (State, error) {
	u.mu.Lock()
	last := u.calm
	u.mu.Unlock()
	if last.lasts() {
		return last.state, nil
	}
	return u.state(ctx)
}

// recentState asks the driver for the state, as cheaply as it can answer.
func (g *Guard) recentState(ctx context.Context) (State, error) {
	if u, is := g.driver.(*unit); is {
		return u.recentState(ctx)
	}
	return g.driver.state(ctx)
}
