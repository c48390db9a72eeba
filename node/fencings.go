package node

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/wording"
)

// A claim that was let go of by force leaves two things behind: a record for the ledger, and a ban that keeps this
// node out of the claim. Both are kept by the name of the claim, because they outlive a reload.

type (
	// WriteFencing writes the present state of a fencing into the ledger. FencingWritten follows.
	WriteFencing struct{ Record fencing.Record }

	// FencingWritten is the result of one WriteFencing or of several, also of a retry.
	FencingWritten struct{ Err error }
	// FenceNow lets go of a claim by force, and keeps this node out of it. Respond follows.
	FenceNow struct {
		ID    uint64 // of the Respond
		Claim string
	}
	// ClearFence ends the ban from a claim, or from all claims if Claim is empty. Respond follows.
	ClearFence struct {
		ID    uint64 // of the Respond
		Claim string
	}
)

func (WriteFencing) action() {}

func (FencingWritten) event() {}
func (FenceNow) event()       {}
func (ClearFence) event()     {}

// fencings are the fencings of this node that have not been cleared, and whether the ledger can be written.
type fencings struct {
	n         *Node
	open      map[string]*fenced // by claim
	id        uint64             // of the last record
	unwritten string             // why the ledger cannot be written; empty: it can
	counts    map[fencing.Cause]int
}

// fenced is a fencing that has not been cleared.
type fenced struct {
	record fencing.Record
	ban    *fencing.Ban
}

// recall takes over the fencings that a previous run left uncleared. The ban continues from its beginning or, if the
// host was booted since, begins anew.
func (l *fencings) recall(now time.Time) {
	for _, r := range l.n.kept.Fenced {
		f := &fenced{record: r.Clone()}
		if _, held := l.n.kept.Kept[r.Claim]; held { // the disk was full or slow when the fencing was cleared
			f.record.Clear(now, "rule", wording.HeldSinceFencing.String())
			l.write(f.record)
			continue
		}
		began := f.record.Began
		if began.IsZero() || began.After(now) {
			began = now
		}
		f.ban = fencing.NewBan(began, f.record.Cause, l.n.cfg.ClearAfter)
		l.open[r.Claim] = f
		if f.record.Result != fencing.Done {
			// The daemon has cleaned up everything before this start.
			f.record.Step(now, wording.StepCleanedAtStart.String(), nil)
			f.record.Finish(now)
			l.write(f.record)
		}
		l.n.tell(Warning, r.Claim, wording.StillFenced, wording.Detailed(string(f.record.Cause), f.record.Why))
	}
	l.recordCrashes(now)
}

// recordCrashes records the claims that a crashed run left behind, and the clean-up before this start. There is no
// ban: this run may take the claims at once.
func (l *fencings) recordCrashes(now time.Time) {
	for _, claim := range slices.Sorted(maps.Keys(l.n.kept.Former)) {
		r := l.record(now, claim, fencing.Crash, wording.Crashed)
		r.Token = l.n.kept.Former[claim].Token
		r.Step(now, wording.StepCleanedAfterCrash.String(), nil)
		r.Finish(now)
		r.Clear(now, "rule", wording.NoBanAfterCrash.String())
		l.write(r)
	}
}

// record returns a new record of a fencing.
func (l *fencings) record(now time.Time, claim string, cause fencing.Cause, why wording.Phrase) fencing.Record {
	l.id++
	l.counts[cause]++
	return fencing.Record{
		ID: fmt.Sprintf("%d-%d", l.n.kept.Incarnation, l.id), Began: now,
		Node: l.n.cfg.Name, Mode: l.n.cfg.Mode.String(), Claim: claim, Cause: cause, Why: why.String(), Result: fencing.UnderWay,
	}
}

func (l *fencings) write(r fencing.Record) { l.n.emit(WriteFencing{r.Clone()}) }

// begin starts a fencing, with its record and ban, unless the claim is fenced already.
func (l *fencings) begin(now time.Time, c *claim, cause fencing.Cause, why wording.Phrase) {
	if l.open[c.cfg.Name] != nil {
		return
	}
	f := &fenced{record: l.record(now, c.cfg.Name, cause, why), ban: fencing.NewBan(now, cause, l.n.cfg.ClearAfter)}
	f.record.Token, f.record.Evidence, f.record.To = c.token, c.at(now).inWords(), c.goesTo()
	if p, leaves := c.phase.(*leaving); leaves {
		f.record.Step(now, wording.StepGateShut.String(), nil)
		if p.off {
			f.record.Step(now, wording.StepAddressesOff.String(), nil)
		}
	}
	l.open[c.cfg.Name] = f
	l.write(f.record)
	l.n.tell(Warning, c.cfg.Name, wording.NowFenced, wording.Detailed(string(cause), why.String()))
}

// cause returns why a claim that is held, or was until now, has to be given up.
func (s sight) cause() fencing.Cause {
	for _, p := range s.evidence().Peers {
		if p.Holds == arbiter.Yes && (!s.n.keeper.Needed() || p.Token > s.token) {
			return fencing.Outranked
		}
	}
	if r := s.permission.Record(s.now); r.Holder != "" && (!r.Lingers || r.Renewed.After(s.since)) {
		return fencing.Lost
	}
	return fencing.Permission
}

// step records the result of one step of letting go. If a guarded service cannot be verified to be stopped, an
// ordinary release becomes a fencing.
func (l *fencings) step(now time.Time, c *claim, what wording.Phrase, err error) {
	if err != nil && (what == wording.StepServicesStopped || what == wording.StepAlwaysStopped) && c.is(Leaving) {
		l.begin(now, c, fencing.Guard, wording.StopUnverified(err.Error()))
	}
	f := l.open[c.cfg.Name]
	if f == nil || f.record.Result == fencing.Done {
		return
	}
	before := f.record.Result
	f.record.Step(now, what.String(), err)
	if f.record.Result == fencing.Failed && before != fencing.Failed {
		l.write(f.record) // a failure is written at once
	}
}

// end records that everything of the claim is verified to be off, and the successor if there is one.
func (l *fencings) end(now time.Time, claim, to string) {
	if f := l.open[claim]; f != nil && f.record.Result != fencing.Done {
		f.record.To = to
		f.record.Finish(now)
		l.write(f.record)
	}
}

// settle ends the ban when its conditions are met.
func (l *fencings) settle(now time.Time, c *claim) {
	f := l.open[c.cfg.Name]
	if f == nil || f.record.Result != fencing.Done {
		return
	}
	s := fencing.Surroundings{Present: l.present(now, f.ban.Cause).String(), Patience: l.patience(c)}
	if c.hadHolder() {
		s.Patience = regainAfter
	}
	if at := c.at(now); s.Present == "" {
		s.Holder, _ = at.holder()
		s.Unserved = s.Holder != "" && at.others() == readiness.Failing
		unheard := c.hadHolder() && l.n.missesNodes(now) // its first report after the outage may be on its way
		if at.others() != readiness.Nobody || unheard {
			s.Ready = wording.AnotherNode.String()
		}
	}
	if over := f.ban.Look(now, s); over != "" {
		l.clear(now, c.cfg.Name, "rule", wording.Verbatim(over))
		return
	}
	if holder, _ := c.at(now).holder(); s.Present != "" && holder == "" && !f.ban.Until.IsZero() {
		c.again(c.permission.Retry(now))
	}
	c.early(now, f.ban.Due(s.Patience))
}

// regainAfter is how long the other nodes have to take a claim before a fenced node may. They ask for permission as soon as they hear
// that nobody holds it.
const regainAfter = 500 * time.Millisecond

// patience is longer than a take-over by VRRP's timer: twice as long as a candidate waits.
func (l *fencings) patience(c *claim) time.Duration {
	return 2 * max(l.n.cfg.Timing.Wait, c.patience())
}

// present says what is left of the cause; empty: nothing. Only a lack of permission can last: the other causes are
// over once everything has been let go.
func (l *fencings) present(now time.Time, cause fencing.Cause) wording.Phrase {
	if cause != fencing.Permission && cause != fencing.Lost {
		return wording.Phrase{}
	}
	why := l.n.outOfReach(now)
	if why == "" {
		return wording.Phrase{}
	}
	return wording.AwaitsPermission(why)
}

// clear ends a ban.
func (l *fencings) clear(now time.Time, claim, by string, why wording.Phrase) {
	f := l.open[claim]
	f.record.Clear(now, by, why.String())
	delete(l.open, claim)
	l.write(f.record)
	l.n.tell(Info, claim, wording.FencingCleared, why)
}

// bans says how a fencing keeps this node out of the claim; empty: it does not.
func (l *fencings) bans(claim string) wording.Phrase {
	f := l.open[claim]
	switch {
	case f == nil:
		return wording.Phrase{}
	case f.record.Result != fencing.Done:
		return wording.FencedAndReleasing(f.record.Cause.InWords())
	}
	return wording.FencedAndWaiting(f.record.Cause.InWords(), f.ban.Waits())
}

// written notes whether the ledger can be written.
func (l *fencings) written(err error) {
	if l.unwritten = ""; err != nil {
		l.unwritten = err.Error()
	}
}
