package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/wording"
)

type (
	// Rejoin runs the rejoin command of a guard. Holder is the node that runs the service. RejoinDone follows.
	Rejoin struct{ Claim, Guard, Holder string }
	// RejoinDone is its result.
	RejoinDone struct {
		Claim string
		Err   error
	}
	// ClearGuard is an operator's confirmation that this node has the newest data of a guarded service. Respond follows.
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
func (l *successionState) rejoin(now time.Time) {
	c := l.c
	last := l.last()
	needed := c.cfg.Stateful.Rejoin && l.keepsOut()
	if !needed || c.services.Rejoin.Runs() {
		return
	}
	if l.rejoinsUpTo != last.At {
		l.rejoinsUpTo = last.At
		c.services.Rejoin.Forget()
	}
	holder := c.at(now).peerThat(func(c arbiter.ClaimReport) bool { return c.Holds && c.Guards })
	if holder != last.Node {
		return // the command would copy the data of a node that does not have the newest
	}
	// The command starts the service as a replica, and takes long. A fenced node must run nothing.
	undisturbed := c.is(Idle) && !c.n.stopping && !c.isFenced()
	if !undisturbed {
		return
	}
	run, again := c.services.StepRejoin(now)
	c.again(again)
	if run {
		c.n.emit(Rejoin{Claim: c.cfg.Name, Guard: l.guard(), Holder: holder})
	}
}

// rejoined handles the command's result.
func (l *successionState) rejoined(now time.Time, err error) {
	c := l.c
	if !c.services.Rejoin.Runs() {
		return // it belongs to a claim that a reload has replaced
	}
	c.services.Rejoined(now, err)
	if err != nil {
		tellFailure(c.n, c.cfg.Name, wording.RejoinFails, err)
		return
	}
	c.n.keeper.Runs.Clear(l.guard(), l.rejoinsUpTo)
	if !l.keepsOut() {
		c.n.tell(Info, c.cfg.Name, wording.Rejoined, wording.RejoinSucceeded(l.guard()))
	}
}

// successionOf returns the successionState of the claim that an operator means.
func (o order) successionOf(name string) (*successionState, error) {
	switch c := o.n.guardedBy(name); {
	case c == nil:
		return nil, o.noClaim(name)
	case c.cfg.Stateful.Guard == "":
		return nil, wording.NoGuardStaysOut(c.cfg.Name).Err()
	default:
		return &c.services.succession, nil
	}
}

// clearGuard lets this node run the service, whatever the record says. It vouches for silent nodes only if they are what it waits for now.
func (o order) clearGuard(name string) (text string, err error) {
	l, err := o.successionOf(name)
	if err != nil {
		return "", err
	}
	c := l.c
	s := l.c.at(o.now)
	var outcome wording.Phrase
	switch why, unread := l.waits(s); {
	case l.keepsOut():
		c.n.keeper.Runs.Clear(l.guard(), l.last().At)
		c.services.roles.served = true
		outcome = wording.GuardCleared(c.cfg.Name)
	case c.serves() && unread:
		l.vouched = true
		outcome = wording.StartsUnread(l.guard(), why)
	case c.cfg.Stateful.Roles && l.last().Node == "":
		l.chosen = true
		outcome = wording.MayPromoteFirst(l.guard())
	default:
		return wording.NotOut(c.cfg.Name).String(), nil
	}
	c.n.tell(Warning, c.cfg.Name, wording.OperatorVouchesForData, outcome)
	return outcome.String(), nil
}

// excludeOthers writes a record that puts all other nodes out. Its reconcile responds when that counts.
func (o order) excludeOthers(ev ExcludeOthers) error {
	l, err := o.successionOf(ev.Name)
	switch {
	case err != nil:
		return err
	case !l.c.cfg.Stateful.StayOut:
		return wording.LacksStayOut(l.guard()).Err()
	case !l.c.is(Adding, Held) || !l.counted: // a node with older data would put the one with the newest out
		return wording.ExcludeOnHolder(l.guard(), l.c.cfg.Name).Err()
	}
	l.write(o.now, true)
	l.excluding = append(l.excluding, ev.ID)
	o.n.tell(Info, l.c.cfg.Name, wording.ExcludingOthers, wording.GoesOnAlone(l.guard()))
	return nil
}
