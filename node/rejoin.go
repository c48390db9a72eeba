package node

import (
	"errors"
	"fmt"
	"time"

	"github.com/solovip/solovip/arbiter"
)

type (
	// Rejoin runs the rejoin command of a guard. Holder is the node that runs the service. RejoinDone follows.
	Rejoin struct{ Claim, Guard, Holder string }
	// RejoinDone is its result.
	RejoinDone struct {
		Claim string
		Err   error
	}
	// ClearGuard is an operator's word that this node has the newest data of a guarded service. Respond follows.
	ClearGuard struct {
		ID   uint64 // of the Respond
		Name string // a claim, one of its guarded services or one of its guards
	}
	// ExcludeOthers puts all other nodes out, because the service on this holder is about to go on without them. Respond follows when
	// every later holder is sure to know.
	ExcludeOthers struct {
		ID   uint64 // of the Respond
		Name string // as for ClearGuard
	}
)

func (Rejoin) action()       {}
func (RejoinDone) event()    {}
func (ClearGuard) event()    {}
func (ExcludeOthers) event() {}

// rejoin has the command run while another node runs the service, so that there is one to follow.
func (l *line) rejoin(now time.Time) {
	c, last := l.c, l.last()
	if c.services.Rejoin.Runs() || !c.cfg.Stateful.Rejoin || !l.keepsOut() {
		return
	}
	if l.rejoinsUpTo != last.At {
		l.rejoinsUpTo = last.At
		c.services.Rejoin.Forget()
	}
	holder := c.at(now).peerThat(func(c arbiter.ClaimReport) bool { return c.Holds && c.Guards })
	if holder != last.Node || !c.is(Idle) || c.n.stopping || c.n.fencings.open[c.cfg.Name] != nil {
		return
	}
	run, again := c.services.StepRejoin(now)
	if c.again(again); run {
		c.n.emit(Rejoin{Claim: c.cfg.Name, Guard: l.guard(), Holder: holder})
	}
}

// rejoined handles the command's result.
func (l *line) rejoined(now time.Time, err error) {
	c := l.c
	if !c.services.Rejoin.Runs() {
		return // it belongs to a claim that a reload has replaced
	}
	if c.services.Rejoined(now, err); err != nil {
		tellFailure(c.n, c.cfg.Name, "this node has not rejoined yet", err)
		return
	}
	if c.n.keeper.Runs.Clear(l.guard(), l.rejoinsUpTo); !l.keepsOut() {
		c.n.tell(Info, c.cfg.Name, "this node has rejoined as a replica", "the rejoin command of "+l.guard()+" has succeeded")
	}
}

// lineOf returns the line of the claim that an operator means.
func (o order) lineOf(name string) (*line, error) {
	switch c := o.n.guardedBy(name); {
	case c == nil:
		return nil, o.noClaim(name)
	case c.cfg.Stateful.Guard == "":
		return nil, fmt.Errorf("no guard of %s has roles or stay_out, so no node stays out of it", c.cfg.Name)
	default:
		return &c.services.succession, nil
	}
}

// clearGuard lets this node run the service, whatever the record says. It vouches for silent nodes only if they are what it waits for now.
func (o order) clearGuard(name string) (text string, err error) {
	l, err := o.lineOf(name)
	if err != nil {
		return "", err
	}
	c, s := l.c, l.c.at(o.now)
	switch why, unread := l.waits(s); {
	case l.keepsOut():
		c.n.keeper.Runs.Clear(l.guard(), l.last().At)
		c.services.roles.served = true
		text = fmt.Sprintf("this node no longer stays out of %s: it may take over with the data that it has", c.cfg.Name)
	case c.serves() && unread:
		l.vouched = true
		text = fmt.Sprintf("starting %s here, although %s. The other nodes stay out until they are cleared", l.guard(), why)
	case c.cfg.Stateful.Roles && l.last().Node == "":
		l.chosen = true
		text = fmt.Sprintf("this node may now promote %s to the first primary", l.guard())
	default:
		return "this node does not stay out of " + c.cfg.Name, nil
	}
	c.n.tell(Warning, c.cfg.Name, "an operator says that this node has the newest data", text)
	return text, nil
}

// excludeOthers writes a record that puts all other nodes out. The line responds when that counts.
func (o order) excludeOthers(ev ExcludeOthers) error {
	l, err := o.lineOf(ev.Name)
	switch {
	case err != nil:
		return err
	case !l.c.cfg.Stateful.StayOut:
		return errors.New("guard " + l.guard() + " lacks stay_out, so no node would stay out")
	case !l.c.is(Adding, Held) || !l.counted:
		return fmt.Errorf("%s does not run on this node: give the command on the holder of %s", l.guard(), l.c.cfg.Name)
	}
	l.write(o.now, true)
	l.excluding = append(l.excluding, ev.ID)
	o.n.tell(Info, l.c.cfg.Name, "marking the data of the other nodes as stale, so that they do not take over", l.guard()+" goes on without them")
	return nil
}
