package node

import (
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/succession"
	"github.com/solovip/solovip/permission"
)

type (
	// StoreRuns stores who last ran the guarded services. RunsStored follows.
	StoreRuns struct{ Kept succession.Kept }
	// RunsStored is its result.
	RunsStored struct {
		Kept succession.Kept
		Err  error
	}
)

func (StoreRuns) action() {}
func (RunsStored) event() {}

// line is a claim's part in the record of who last ran its service: a holder reads the record before it starts anything, and writes it
// before clients can reach the service.
type line struct {
	c *claim
	tenancy
	chosen bool // an operator has chosen this node for the first promotion
	out    bool // the log says that this node stays out
	// rejoinsUpTo is the record that was known when the rejoin command began. A later one is not cleared by it.
	rejoinsUpTo succession.Mark
}

// tenancy is the part of a line that ends with the holding.
type tenancy struct {
	inquiry   permission.Inquiry
	admitted  bool            // this holder may start the service, as far as the other nodes go
	vouched   bool            // an operator says that no silent node has run the service since the last known record
	mark      succession.Mark // of the last record of this holding; zero: there is none yet
	counted   bool            // some record of this holding counts
	excluding []uint64        // the ExcludeOthers that wait until the last record counts
}

func (l *line) guard() string { return l.c.cfg.Stateful.Guard }

// last returns the newest record that is known here.
func (l *line) last() succession.Run { return l.c.n.keeper.Runs.Last(l.guard()) }

// keepsOut reports whether the record keeps this node out.
func (l *line) keepsOut() bool {
	return l.c.cfg.Stateful.keepsOut() && l.c.n.keeper.Runs.Keeps(l.guard())
}

// whyOut says what the record holds against this node.
func (l *line) whyOut() string {
	switch last, me := l.last(), l.c.n.cfg.Name; {
	case last.Node == me:
		return "this node last ran " + l.guard() + ", but its state directory does not know of that"
	case last.All.Before(last.Out[me]):
		return fmt.Sprintf("%s has run %s after this node", last.Node, l.guard())
	default:
		return fmt.Sprintf("%s has run %s without this node", last.Node, l.guard())
	}
}

// bars says why this node may not hold the claim; zero: it may.
func (l *line) bars(s sight) arbiter.Reason {
	switch {
	case l.guard() == "":
		return arbiter.Reason{}
	case l.keepsOut() && s.cfg.Stateful.Rejoin:
		return arbiter.Because(arbiter.ReasonSucceeded, l.whyOut()+": it does not take over until its rejoin command has succeeded")
	case l.keepsOut():
		return arbiter.Because(arbiter.ReasonSucceeded, fmt.Sprintf("%s: it does not take over until `solovip guard clear %s`", l.whyOut(), l.guard()))
	case s.services.Rejoin.Runs():
		return arbiter.Because(arbiter.ReasonOther, "the rejoin command of "+l.guard()+" still runs")
	case s.is(Idle) && Lagging(s.n) != "":
		return arbiter.Because(arbiter.ReasonOther, l.unsupported())
	}
	return s.services.roles.bars(s)
}

func (l *line) unsupported() string {
	return fmt.Sprintf("guard %s needs all members upgraded, and %s is not", l.guard(), Lagging(l.c.n))
}

// waits says why this holder may not start the service yet; empty: it may. unread is set if a silent node may have run it since.
func (l *line) waits(s sight) (why string, unread bool) {
	if l.guard() == "" || l.admitted {
		return "", false
	}
	if Lagging(s.n) != "" {
		return l.unsupported(), false
	}
	if s.cfg.Stateful.Roles && l.last().Node == "" { // it has heard all nodes, has the primary already, or has an operator's word
		return s.services.roles.firstRun(s).Text, false
	}
	if names := s.n.keeper.Runs.Unread(l.inquiry); s.cfg.Stateful.keepsOut() && !l.vouched && len(names) > 0 {
		return fmt.Sprintf("%s may have run %s since this node did", strings.Join(names, " or "), l.guard()), true
	}
	return "", false
}

// read reports whether this holder may start the service. Until then it asks the members.
func (l *line) read(now time.Time) bool {
	why, unread := l.waits(l.c.at(now))
	if unread {
		l.c.again(l.c.n.keeper.Runs.Inquire(now, &l.inquiry))
	}
	l.admitted = why == "" && l.guard() != "" // a reload may add the guard later
	return why == "" && !l.keepsOut()
}

// recorded reports whether clients may reach the service. It writes the record of this holding, and has it spread until it counts.
func (l *line) recorded(now time.Time) bool {
	if l.guard() == "" {
		return true
	}
	if l.mark == (succession.Mark{}) {
		if !l.read(now) {
			return false
		}
		l.write(now, l.vouched || l.c.cfg.Stateful.Alone) // whoever was not heard has to show that it follows
	}
	if !l.counted {
		l.counted = !l.c.cfg.Stateful.keepsOut() || l.counts(now)
	}
	return l.counted
}

func (l *line) write(now time.Time, alone bool) {
	l.mark, l.chosen = l.c.n.keeper.Runs.Write(now, l.guard(), l.c.token, alone), false
}

// counts reports whether the last record of this holding counts. Until then it sends the record to the members.
func (l *line) counts(now time.Time) bool {
	runs := l.c.n.keeper.Runs
	if runs.Counts(l.guard(), l.mark, l.c.permission.Vouched(now)) {
		return true
	}
	l.c.again(runs.Inquire(now, &l.inquiry))
	return false
}

// settle answers the commands that wait, and ends what belongs to a holding that has ended.
func (l *line) settle(now time.Time) {
	c := l.c
	if !c.is(Adding, Held) {
		if len(l.excluding) > 0 {
			l.respond(Respond{Err: fmt.Errorf("this node has released %s: the other nodes may not be out", c.cfg.Name)})
		}
		l.tenancy = tenancy{}
	} else if len(l.excluding) > 0 && l.counts(now) {
		l.respond(Respond{Text: "the other nodes stay out of " + c.cfg.Name + " until they are cleared"})
	}
	if out := l.keepsOut(); out != l.out {
		if l.out = out; out {
			c.n.tell(Warning, c.cfg.Name, "this node stays out: its data may be stale", l.whyOut())
		}
	}
	l.rejoin(now)
}

func (l *line) respond(r Respond) {
	for _, r.ID = range l.excluding {
		l.c.n.emit(r)
	}
	l.excluding = nil
}
