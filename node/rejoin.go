package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/wording"
)

// After a database has failed over, the data on its former primary is outdated: it lacks the new primary's writes, and may contain writes
// that were never replicated. So that node "stays out", which means that it may not hold the claim (the VIPs and services of the group).
// The node learns this from the members' record of who last ran the service, which l.last returns (see succession.go).
//
// This file has the two ways back in: the rejoin command in the service's configuration block (its "guard"), and an operator's
// confirmation. It also lets a holder declare the data of all other nodes outdated, so that they stay out.

type (
	// Rejoin tells the daemon to run a guard's rejoin command, which makes this node's server a replica of Holder. RejoinDone follows.
	Rejoin struct{ Claim, Guard, Holder string }
	// RejoinDone reports the result of a Rejoin.
	RejoinDone struct {
		Claim string
		Err   error
	}
	// ClearGuard is an operator's confirmation that this node has the newest data of a guarded service. Respond follows.
	ClearGuard struct {
		ID   uint64 // of the Respond
		Name string // a claim, one of its guarded services or one of its guards
	}
	// ExcludeOthers asks the holder to mark all other nodes as having outdated data, because its service is about to accept writes that
	// they will not get. Respond follows once every later holder is certain to know.
	ExcludeOthers struct {
		ID   uint64 // of the Respond
		Name string // as for ClearGuard
	}
)

func (Rejoin) action()       {}
func (RejoinDone) event()    {}
func (ClearGuard) event()    {}
func (ExcludeOthers) event() {}

// rejoin runs the rejoin command if this node has to stay out, and the node with the newest data is running the service.
func (l *successionState) rejoin(now time.Time) {
	c := l.c
	last := l.last()
	// Stateful.Rejoin says that the guard has a rejoin command, and Rejoin.Runs that this command is running now.
	needed := c.cfg.Stateful.Rejoin && l.keepsOut()
	if !needed || c.services.Rejoin.Runs() {
		return
	}
	// A rejoin command that has failed is repeated only after a pause. But a new record means a new primary to follow, so Forget ends that
	// pause. last.At identifies the newest record, and rejoinsUpTo the one that the last attempt was for.
	if l.rejoinsUpTo != last.At {
		l.rejoinsUpTo = last.At
		c.services.Rejoin.Forget()
	}
	// Guards says that the peer has started or promoted the service. Before that, there is no primary to follow.
	holder := c.at(now).peerThat(func(c arbiter.ClaimReport) bool { return c.Holds && c.Guards })
	if holder != last.Node {
		return // the command would copy the data of a node that does not have the newest
	}
	// The command takes long and starts the service as a replica. So it runs only on an idle backup that is not shutting down, and not on a
	// fenced node, which must run nothing.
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

// rejoined handles the result of the rejoin command. After a success, the record that was known at its start no longer keeps this node
// out.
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

// successionOf returns the successionState for the claim, service or guard that an operator has named.
func (o order) successionOf(name string) (*successionState, error) {
	switch c := o.n.guardedBy(name); {
	case c == nil:
		return nil, o.noClaim(name)
	// Stateful.Guard is set only for a guard with roles or stay_out. No record is kept for any other.
	case c.cfg.Stateful.Guard == "":
		return nil, wording.NoGuardStaysOut(c.cfg.Name).Err()
	default:
		return &c.services.succession, nil
	}
}

// clearGuard handles an operator's confirmation that this node has the newest data. It lifts only the obstacle that the node faces right
// now: a record that keeps it out, unreachable nodes that may have run the service, or the choice of the first primary.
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
		// After a start, a node leaves the claim for a while to the node that has a primary or last ran the service (see headStart).
		// Setting served ends that wait.
		c.services.roles.served = true
		outcome = wording.GuardCleared(c.cfg.Name)
	case c.serves() && unread: // this holder is waiting for unreachable nodes that may have a newer record
		l.vouched = true
		outcome = wording.StartsUnread(l.guard(), why)
	// solovip has never promoted this database on any node, so the operator is choosing this node as the first primary.
	case c.cfg.Stateful.Roles && l.last().Node == "":
		l.chosen = true
		outcome = wording.MayPromoteFirst(l.guard())
	default:
		return wording.NotOut(c.cfg.Name).String(), nil
	}
	c.n.tell(Warning, c.cfg.Name, wording.OperatorVouchesForData, outcome)
	return outcome.String(), nil
}

// excludeOthers writes a record that keeps all other nodes out. answerExclusions responds once enough members have stored it.
func (o order) excludeOthers(ev ExcludeOthers) error {
	l, err := o.successionOf(ev.Name)
	switch {
	case err != nil:
		return err
	// The command is only for a guard with stay_out in its configuration.
	case !l.c.cfg.Stateful.StayOut:
		return wording.LacksStayOut(l.guard()).Err()
	// Only a holder may do this, and only once enough members have stored the record that it runs the service (counted). Otherwise a node
	// with older data could exclude the node that has the newest data.
	case !l.c.is(Adding, Held) || !l.counted:
		return wording.ExcludeOnHolder(l.guard(), l.c.cfg.Name).Err()
	}
	l.write(o.now, true)
	l.excluding = append(l.excluding, ev.ID)
	o.n.tell(Info, l.c.cfg.Name, wording.ExcludingOthers, wording.GoesOnAlone(l.guard()))
	return nil
}
