package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/wording"
)

// This file keeps a stateful service, such as a database, from running on a node with outdated data. Suppose that n1 fails, n2 takes the
// claim and accepts writes, and later n2 fails while n1 is back. If n1 took over, those writes would be lost.
//
// So the members keep a record of who last ran the service. A new holder reads it before it starts anything, and writes it before
// clients can reach the service. A record "counts" once enough members have stored it that every later holder will read it.
//
// Each record is stored under the name of the service's guard, which is its configuration block.

type (
	// StoreRuns tells the daemon to store the records of who last ran the guarded services. RunsStored follows.
	StoreRuns struct{ Kept succession.Kept }
	// RunsStored reports the result of a StoreRuns.
	RunsStored struct {
		Kept succession.Kept
		Err  error
	}
)

func (StoreRuns) action() {}
func (RunsStored) event() {}

// successionState is one claim's progress in reading and writing the record of who last ran its service.
type successionState struct {
	c *claim
	perHolding
	chosen bool // an operator has chosen this node for the first promotion
	out    bool // it has been logged that this node stays out
	// rejoinsUpTo identifies the record that was known when the rejoin command began. The command's success does not clear a later
	// record, because the copied data may predate it.
	rejoinsUpTo succession.Mark
}

// perHolding is the part of a successionState that ends with the holding.
type perHolding struct {
	inquiry   permission.Inquiry
	admitted  bool            // this holder may start the service, as far as the other nodes go
	vouched   bool            // an operator says that no silent node has run the service since the last known record
	mark      succession.Mark // of the last record of this holding; zero if there is none yet
	counted   bool            // some record of this holding counts
	excluding []uint64        // the IDs of the ExcludeOthers commands that await a response; see answerExclusions
}

// guard returns the name under which the record is kept, or "" if the claim has no service that needs a record.
func (l *successionState) guard() string { return l.c.cfg.Stateful.Guard }

// last returns the newest record that is known here.
func (l *successionState) last() succession.Run { return l.c.n.keeper.Runs.Last(l.guard()) }

// keepsOut reports whether the record forbids this node to run the service, because its data may be outdated.
func (l *successionState) keepsOut() bool {
	// Stateful.keepsOut says whether the configuration lets a record keep any node out. Runs.Keeps applies the record to this node.
	return l.c.cfg.Stateful.keepsOut() && l.c.n.keeper.Runs.Keeps(l.guard())
}

// whyOut explains why the record keeps this node out. A record that this node wrote itself does so only if the node has since lost its
// disk.
func (l *successionState) whyOut() wording.Phrase {
	switch last, me := l.last(), l.c.n.cfg.Name; {
	case last.Node == me:
		return wording.OwnRunForgotten(l.guard())
	case last.All.Before(last.Out[me]): // a node is out either by name (Out), or because a holder put all others out (All)
		return wording.RanAfterThisNode(last.Node, l.guard())
	default:
		return wording.RanWithoutThisNode(last.Node, l.guard())
	}
}

// bars explains why this node must not hold the claim, or returns the zero Reason if nothing here forbids that. Besides the record, it
// checks the rules for a service with roles: a database that runs on every node, and is promoted to primary on the holder.
func (l *successionState) bars(s claimView) arbiter.Reason {
	switch {
	case l.guard() == "":
		return arbiter.Reason{}
	// Stateful.Rejoin says that the guard has a command that brings this node's data up to date. Without one, an operator has to.
	case l.keepsOut() && s.cfg.Stateful.Rejoin: // it would serve data that lacks the later writes
		return wording.OutUntilRejoined(l.whyOut()).Reason(arbiter.ReasonSucceeded)
	case l.keepsOut():
		return wording.OutUntilCleared(l.whyOut(), l.guard()).Reason(arbiter.ReasonSucceeded)
	case s.services.Rejoin.Runs(): // its data may be half copied
		return wording.RejoinRuns(l.guard()).Reason(arbiter.ReasonOther)
	case s.is(Idle) && Lagging(s.n) != "": // Lagging names members whose solovip version is too old to store or obey the record
		return l.unsupported().Reason(arbiter.ReasonOther)
	}
	return s.services.roles.bars(s)
}

func (l *successionState) unsupported() wording.Phrase {
	return wording.GuardNeedsUpgrade(l.guard(), Lagging(l.c.n))
}

// waits explains why this holder may not start the service yet, or returns the zero Phrase if it may. unread says that the reason is an
// unreachable node, which may have run the service more recently than this node knows.
func (l *successionState) waits(s claimView) (why wording.Phrase, unread bool) {
	if l.guard() == "" || l.admitted {
		return wording.Phrase{}, false
	}
	if Lagging(s.n) != "" {
		return l.unsupported(), false
	}
	if s.cfg.Stateful.Roles && l.last().Node == "" { // no record exists yet, so firstRun checks that a first promotion is safe
		return wording.Verbatim(s.services.roles.firstRun(s).Text), false
	}
	// A newer record may be known only to the members that have not answered. This node would then serve old data.
	mustRead := s.cfg.Stateful.keepsOut() && !l.vouched
	if names := s.n.keeper.Runs.Unread(l.inquiry); mustRead && len(names) > 0 {
		return wording.RecordUnread(wording.AnyOf(names), l.guard()), true
	}
	return wording.Phrase{}, false
}

// readRecord asks the members for the record until it is known. It returns whether this holder may start the service.
func (l *successionState) readRecord(now time.Time) (mayStart bool) {
	why, unread := l.waits(l.c.at(now))
	if unread {
		l.spread(now)
	}
	l.admitted = why.IsZero() && l.guard() != "" // a reload may add the guard later
	return why.IsZero() && !l.keepsOut()
}

// writeRecord records that this node runs the service, and sends that to the members until it counts. It returns true once clients may
// reach the service.
func (l *successionState) writeRecord(now time.Time) (done bool) {
	if l.guard() == "" {
		return true
	}
	if l.mark == (succession.Mark{}) {
		mayStart := l.readRecord(now)
		if !mayStart {
			return false // its record would replace the one that keeps it out
		}
		// The record puts all other nodes out if an operator has overruled silent ones (vouched), or if nothing shows that a replica
		// follows this node (Alone). They then stay out until they have caught up.
		l.write(now, l.vouched || l.c.cfg.Stateful.Alone)
	}
	if l.counted {
		return true
	}
	// Until the record counts, a later holder may miss it, and serve without the writes that clients make here.
	l.counted = !l.c.cfg.Stateful.keepsOut() || l.counts(now) // only a record that keeps nodes out is worth waiting for
	if !l.counted {
		l.spread(now)
	}
	return l.counted
}

func (l *successionState) write(now time.Time, alone bool) {
	l.mark = l.c.n.keeper.Runs.Write(now, l.guard(), l.c.token, alone)
	l.chosen = false
}

// counts reports whether enough members have the last record of this holding.
func (l *successionState) counts(now time.Time) bool {
	return l.c.n.keeper.Runs.Counts(l.guard(), l.mark, l.c.permission.Vouched(now)) // after a forced takeover, this node's disk is enough
}

// spread sends the record to the members, which answer with theirs.
func (l *successionState) spread(now time.Time) {
	next := l.c.n.keeper.Runs.Inquire(now, &l.inquiry)
	l.c.again(next)
}

// reconcile answers waiting commands, resets the state of a holding that has ended, and starts the rejoin command if it is due.
func (l *successionState) reconcile(now time.Time) {
	c := l.c
	l.answerExclusions(now)
	// Adding and Held are the two phases of a holding: before and after its VIPs are up.
	if !c.is(Adding, Held) {
		l.perHolding = perHolding{} // another node may run the service now, so the next holding reads the record again
	}
	out := l.keepsOut()
	if out && !l.out {
		c.n.tell(Warning, c.cfg.Name, wording.StaysOut, l.whyOut())
	}
	l.out = out
	l.rejoin(now)
}

// answerExclusions responds to the pending ExcludeOthers commands once their record counts, or the holding has ended.
//
// ExcludeOthers is sent when the service is about to accept writes that the other nodes will not get, for example because a primary has
// lost its replica. The command writes a record that keeps all other nodes out. Until that record counts, the replica could still take over
// and lose those writes, so the response has to wait.
func (l *successionState) answerExclusions(now time.Time) {
	switch c := l.c; {
	case len(l.excluding) == 0:
	case !c.is(Adding, Held):
		l.respond(Respond{Err: wording.ExclusionUnsure(c.cfg.Name).Err()})
	case l.counts(now):
		l.respond(Respond{Text: wording.OthersExcluded(c.cfg.Name).String()})
	default:
		l.spread(now)
	}
}

func (l *successionState) respond(r Respond) {
	for _, id := range l.excluding {
		r.ID = id
		l.c.n.emit(r)
	}
	l.excluding = nil
}
