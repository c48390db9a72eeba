package node

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/backoff"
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

// The steps of a fencing, as they are named in its record.
const (
	stepGate      = "gate shut"
	stepAddresses = "addresses off"
	stepGuards    = "guarded services stopped"
	stepAlways    = "guarded services of every node stopped"
)

// recall takes over the fencings that a previous run left uncleared. The ban continues from its beginning or, if the
// host was booted since, begins anew.
func (l *fencings) recall(now time.Time) {
	for _, r := range l.n.kept.Fenced {
		f := &fenced{record: r.Clone()}
		if _, held := l.n.kept.Kept[r.Claim]; held { // the disk was full or slow when the fencing was cleared
			f.record.Clear(now, "rule", "the previous run has held the VIP since")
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
			f.record.Step(now, "cleaned up at the next start of the daemon", nil)
			f.record.Finish(now)
			l.write(f.record)
		}
		l.n.tell(Warning, r.Claim, "still fenced since a previous run", string(f.record.Cause)+": "+f.record.Why)
	}
	l.recordCrashes(now)
}

// recordCrashes records the claims that a crashed run left behind, and the clean-up before this start. There is no
// ban: this run may take the claims at once.
func (l *fencings) recordCrashes(now time.Time) {
	for _, claim := range slices.Sorted(maps.Keys(l.n.kept.Former)) {
		r := l.record(now, claim, fencing.Crash, "a previous run of the daemon ended without releasing the VIP")
		r.Token = l.n.kept.Former[claim].Token
		r.Step(now, "addresses off and guarded services stopped before this start", nil)
		r.Finish(now)
		r.Clear(now, "rule", "this start may take the VIP at once")
		l.write(r)
	}
}

// record returns a new record of a fencing.
func (l *fencings) record(now time.Time, claim string, cause fencing.Cause, why string) fencing.Record {
	l.id++
	l.counts[cause]++
	return fencing.Record{
		ID: fmt.Sprintf("%d-%d", l.n.kept.Incarnation, l.id), Began: now,
		Node: l.n.cfg.Name, Mode: l.n.cfg.Mode.String(), Claim: claim, Cause: cause, Why: why, Result: fencing.UnderWay,
	}
}

func (l *fencings) write(r fencing.Record) { l.n.emit(WriteFencing{r.Clone()}) }

// begin starts a fencing, with its record and ban, unless the claim is fenced already.
func (l *fencings) begin(now time.Time, c *claim, cause fencing.Cause, why string) {
	if l.open[c.cfg.Name] != nil {
		return
	}
	f := &fenced{record: l.record(now, c.cfg.Name, cause, why), ban: fencing.NewBan(now, cause, l.n.cfg.ClearAfter)}
	f.record.Token, f.record.Evidence, f.record.To = c.token, c.at(now).inWords(), c.goesTo()
	if p, leaves := c.phase.(*leaving); leaves {
		f.record.Step(now, stepGate, nil)
		if p.off {
			f.record.Step(now, stepAddresses, nil)
		}
	}
	l.open[c.cfg.Name] = f
	l.write(f.record)
	l.n.tell(Warning, c.cfg.Name, "fenced: this node stays out of the election for this VIP until the cause is gone", string(cause)+": "+why)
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
func (l *fencings) step(now time.Time, c *claim, what string, err error) {
	if err != nil && (what == stepGuards || what == stepAlways) && c.is(Leaving) {
		l.begin(now, c, fencing.Guard, "solovip cannot verify that a guarded service has stopped: "+err.Error())
	}
	f := l.open[c.cfg.Name]
	if f == nil || f.record.Result == fencing.Done {
		return
	}
	before := f.record.Result
	f.record.Step(now, what, err)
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
	s := fencing.Surroundings{Present: l.present(now, f.ban.Cause), Patience: l.patience(c)}
	if c.hadHolder() {
		s.Patience = regainAfter
	}
	if at := c.at(now); s.Present == "" {
		s.Holder, _ = at.holder()
		s.Unserved = s.Holder != "" && at.others() == backoff.Failing
		unheard := c.hadHolder() && l.n.missesNodes(now) // its first report after the outage may be on its way
		if at.others() != backoff.Nobody || unheard {
			s.Ready = "another node"
		}
	}
	if over := f.ban.Look(now, s); over != "" {
		l.clear(now, c.cfg.Name, "rule", over)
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
func (l *fencings) present(now time.Time, cause fencing.Cause) string {
	if cause != fencing.Permission && cause != fencing.Lost {
		return ""
	}
	why := l.n.outOfReach(now)
	if why == "" {
		return ""
	}
	return "a new permission, which it cannot get while " + why
}

// clear ends a ban.
func (l *fencings) clear(now time.Time, claim, by, why string) {
	f := l.open[claim]
	f.record.Clear(now, by, why)
	delete(l.open, claim)
	l.write(f.record)
	l.n.tell(Info, claim, "no longer fenced", why)
}

// bans says how a fencing keeps this node out of the claim; empty: it does not.
func (l *fencings) bans(claim string) string {
	f := l.open[claim]
	switch {
	case f == nil:
		return ""
	case f.record.Result != fencing.Done:
		return fmt.Sprintf("this node was fenced when %s. It is still releasing the VIP", f.record.Cause.InWords())
	}
	return fmt.Sprintf("this node was fenced when %s. It waits for %s", f.record.Cause.InWords(), f.ban.Waits())
}

// written notes whether the ledger can be written.
func (l *fencings) written(err error) {
	if l.unwritten = ""; err != nil {
		l.unwritten = err.Error()
	}
}
