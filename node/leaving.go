package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// releaseReason says how and why a claim is let go.
type releaseReason struct {
	to  string // the successor; empty: any
	why wording.Phrase
	// planned says that an operator or the configuration wants it: nothing has failed.
	planned bool
	forced  bool // the permission has ended: guarded services are killed, no advert is sent
	// unsettled says that guarded services of an earlier holder may still be stopping: the next holder has to wait.
	unsettled bool
}

// leaving is the phase in which the gate is shut, and addresses and guarded services are being removed.
type leaving struct {
	releaseReason
	off   bool      // the addresses are verified to be off
	retry time.Time // when the removal is repeated if it has not succeeded
	// unserved says that the outage is longer than that of an ordinary release: the guarded services were not serving when the release
	// began, or a removal has failed.
	unserved bool
}

// leavesUnserved reports whether this node is releasing the claim during an outage, and still tells the other members that it holds the
// claim, because the addresses may be on. If that report listed no problem, they would assume that clients are served.
func (c *claim) leavesUnserved() bool {
	l, leaves := c.phase.(*leaving)
	return leaves && l.unserved && !l.off
}

// letGo begins to let go of the claim: it shuts the gate and removes the addresses at once. If the permission has
// ended, letting go is forced: guarded services are killed without grace and no advert is sent. With a cause it is a
// fencing.
func (c *claim) letGo(now time.Time, f releaseReason, cause fencing.Cause) {
	level := Warning
	if f.planned {
		level = Info
	}
	c.n.tell(level, c.cfg.Name, wording.LettingGo, f.why)
	c.endVIPTrial(now)
	c.permission.Spend(c.token)
	giveBack(c)
	f.forced = !c.permission.Permitted(now)
	l := &leaving{releaseReason: f, retry: now.Add(retryEvery)}
	l.unserved = c.hasGuards() && c.at(now).condition() != arbiter.Serving
	c.enter(now, l)
	c.again(l.retry)
	c.n.emit(ShutGate{Claim: c.cfg.Name, Forced: l.forced || cause != "" && cause != fencing.Operator})
	c.n.emit(RemoveAddresses{Claim: c.cfg.Name})
	if cause == "" && l.forced {
		if cause = c.at(now).cause(); cause == fencing.Permission {
			f.why = wording.ExpiredDuring(f.why)
		}
	}
	if cause != "" {
		c.n.fencings.begin(now, c, cause, f.why)
	}
	c.services.reconcile(now)
	if l.forced {
		c.drive(now, vrrp.StateMaster, vrrp.Yield{Quiet: true, Why: l.why.String()})
	}
}

func (l *leaving) settle(now time.Time, c *claim) {
	if !c.early(now, l.retry) {
		l.retry = now.Add(retryEvery)
		c.again(l.retry)
		if !l.off {
			c.n.emit(RemoveAddresses{Claim: c.cfg.Name})
		}
	}
	s := &c.services
	if !l.off || s.Held.MayRun() || c.cfg.GuardedAlways && c.n.fencings.open[c.cfg.Name] != nil && s.Always.MayRun() {
		return
	}
	c.release(now, l.releaseReason)
}

// removed handles the result of RemoveAddresses.
func (l *leaving) removed(now time.Time, c *claim, err error) {
	l.off = err == nil
	if c.services.Held.MayRun() {
		c.leaveWindow(now) // they may take long to stop
	}
	c.n.fencings.step(now, c, wording.StepAddressesOff, err)
	if err != nil {
		l.unserved = true
		tellFailure(c.n, c.cfg.Name, wording.AddressesNotRemoved, err)
	}
}

// goesTo returns the peer in whose favour the claim is being let go; empty: none.
func (c *claim) goesTo() string {
	switch p := c.phase.(type) {
	case *leaving:
		return p.to
	case *releasing:
		return p.to
	}
	return ""
}

// releasing is the phase in which nothing of the claim is on this host any more, and the witness has to confirm the
// release.
type releasing struct{ releaseReason }

// release gives the permission back. Nothing of the claim may be on this host any more.
func (c *claim) release(now time.Time, f releaseReason) {
	c.n.fencings.end(now, c.cfg.Name, f.to)
	if c.cfg.Guarded {
		if f.unsettled = !c.at(now).guardsMayStart(); f.unsettled {
			c.permission.Unsettle()
		} else {
			c.services.forgetFormer()
		}
	}
	if c.excludesByVeto() && f.to != "" {
		// The successor has waited for this stop. If it gave up a take before that, its offer must not bring the claim straight back.
		c.offer = offer{}
	}
	c.permission.GiveBack(now, f.to)
	r := &releasing{f}
	c.enter(now, r)
	r.settle(now, c)
}

func (r *releasing) settle(now time.Time, c *claim) {
	if !c.permission.Releasing(now) {
		r.released(now, c)
	}
}

// released ends the holding and tells the others.
func (r *releasing) released(now time.Time, c *claim) {
	c.enter(now, &idle{})
	c.leaveWindow(now)
	c.permission.Free()
	c.permission.Has(now, c.cfg.things()) // what a next take would include
	c.n.reports.publishClaim(now, c)
	c.applyFaults(now)
	c.offerTo(r.releaseReason)
	if r.forced { // its last requests for promises may still be on their way
		c.vacancy.dropped = c.token
	} else {
		c.drive(now, vrrp.StateMaster, vrrp.Yield{Why: r.why.String()})
	}
	if r.to != "" {
		c.givenAt = now
	}
}
