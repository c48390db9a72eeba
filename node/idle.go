package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// idle is the phase in which nothing of the claim is on this host.
type idle struct {
	told   string // the refusal that was last told, and still holds
	last   string // the one that was last told
	lastAt time.Time
}

// tellAgain is how long after a refusal was told the same one is no news, though it was over in between: forged adverts can do that
// several times a second.
const tellAgain = time.Minute

func (i *idle) settle(now time.Time, c *claim) {
	c.applyFaults(now)
	if c.verdict.Do != arbiter.Obtain && c.verdict.Do != arbiter.Hold {
		c.permission.Drop()
	}
	if c.verdict.Do == arbiter.Handover {
		c.postponeFailback(now)
	}
	i.explain(now, c)
	c.link.ask(now)
	wish := c.at(now).wish()
	want := c.want
	if want == arbiter.WantVacant && c.preemption.holder != "" {
		// Without adverts VRRP wants the claim all the time, but the turns have to begin anew with each vacancy.
		want = arbiter.WantNone
	}
	c.permission.Review(now, want, c.verdict.Do, wish, c.n.peers.saidGoodbye)
	if c.n.keeper.Needed() && c.at(now).barred().Code == "" {
		c.again(c.permission.Foresee(now))
	}
	switch c.verdict.Do {
	case arbiter.Refuse:
		c.paceRefusal(now)
		c.asking.since = time.Time{}
		if g := c.permission.Grant(now); g.Lasting && g.Until.After(now) && (c.at(now).barred().Code != "" || c.permission.Bound(now).Node != "") {
			c.permission.GiveBack(now, "") // granted too late: this node has not used it, and may have promised the claim since
		}
	case arbiter.Consult:
		c.again(now.Add(askEvery))
		c.consult(now)
	case arbiter.Shoot:
		c.again(now.Add(askEvery))
		c.consult(now)
		c.shoot(now, c.verdict.Peer)
	case arbiter.Obtain:
		c.obtain(now, wish)
	case arbiter.Handover:
		if c.early(now, c.request.postponed) {
			c.forgoFailback(now)
			return
		}
		if c.n.outOfReach(now) == "" { // else the holder would let go in vain
			c.askHandover(now)
		}
		if !c.slot.Waits() {
			c.again(now.Add(askEvery))
		}
	case arbiter.Hold:
		i.take(now, c, wish)
	}
}

// obtain asks for permission, if the window has a place.
func (c *claim) obtain(now time.Time, wish permission.Wish) {
	if !c.paceTake(now, wish) {
		c.permission.Drop()
		return
	}
	c.again(now.Add(askEvery))
	if c.n.reports.differs() {
		c.at(now).share()
	}
	c.permission.Obtain(now, wish)
	c.early(now, c.permission.Turn())
}

// take begins to take the claim. The token is stored first: after a crash it must not be given out again, because a
// service may have run with it. In plain VRRP a live master of lower priority is told to let go first.
func (*idle) take(now time.Time, c *claim, wish permission.Wish) {
	if c.n.cfg.Mode.Consults() {
		token, ready := c.permission.Take(now, wish)
		if !ready {
			c.retakenAt = now
			return
		}
		c.token = token
		addresses := c.cfg.addresses()
		c.sharing.granted = left(addresses, c.at(now).unrecorded(addresses))
		if c.n.keeper.Differ() {
			// The reply to the take may be the first to show that another node has one of the addresses. That has to be noted now, because
			// the witness could lose the record before the addresses are added (S21).
			c.at(now).share()
		}
		c.services.awaitFormer(now)
		c.enter(now, &storing{})
		c.permission.Store(c.token)
		return
	}
	c.token, c.services.from = 0, now
	if !slices.ContainsFunc(c.instances, func(in *instance) bool { return in.preempts }) {
		c.prepare(now)
		return
	}
	if c.early(now, c.damping.NextBid()) {
		return
	}
	c.enter(now, &storing{})
	c.again(now.Add(preemptLead))
	for _, in := range c.instances {
		in.drive(now, vrrp.Preempt{})
	}
}

// explain logs once why the claim is not taken although VRRP alone would take it now. While the verdict is still open
// it logs nothing, and remembers what it has logged.
func (i *idle) explain(now time.Time, c *claim) {
	key := ""
	var text wording.Phrase
	for _, in := range c.instances {
		switch {
		case !in.machine.Wants():
		case in.preempts:
			key, text = "preempt", wording.PreemptionWaits
		default:
			key, text = "vacant", wording.NotTakenWithoutAdverts
		}
	}
	switch {
	case (key == "" && c.verdict.Do != arbiter.Handover) || c.verdict.Do == arbiter.Hold:
		i.told = ""
	case c.at(now).orphaned():
		if i.news(now, "nobody") {
			c.n.tell(Warning, c.cfg.Name, wording.NobodyCanPermit, wording.Both(c.n.outOfReach(now), c.at(now).situation().Needs().Text))
		}
	case c.verdict.Do == arbiter.Handover && (now.Before(c.request.postponed) || c.n.outOfReach(now) != ""):
		if i.news(now, "respect") {
			why := cmp.Or(wording.Verbatim(c.n.outOfReach(now)), c.whyPostponed())
			c.n.tell(Info, c.cfg.Name, wording.FailbackWaits, why)
		}
	case c.verdict.Do == arbiter.Handover:
		i.tellOnce(now, c, "handover "+c.verdict.Peer, wording.AskingForHandover)
	case c.verdict.Do == arbiter.Refuse && key == "preempt" && c.at(now).failbackWait().Reason != damping.None:
		i.tellWait(now, c)
	case c.verdict.Do == arbiter.Refuse:
		i.tellOnce(now, c, key+" "+c.verdict.Peer, text)
	}
}

// tellWait logs once that a failback waits after a failure. The other restraints have been logged with their causes.
func (i *idle) tellWait(now time.Time, c *claim) {
	wait := c.at(now).failbackWait()
	why := c.at(now).whyFailbackWaits()
	afterFailure := !wait.Until.IsZero() || wait.Reason == damping.Unproven
	barred := c.at(now).barred().Code != "" // the end of the wait would change nothing yet
	if !afterFailure || barred || why.IsZero() {
		return
	}
	if i.news(now, "respect") {
		c.n.tell(Info, c.cfg.Name, wording.FailbackWaits, why)
	}
}

// orphaned reports whether no holder is known and none can follow unless an operator acts.
func (s sight) orphaned() bool {
	nobody := s.verdict.Do == arbiter.Obtain || s.verdict.Do == arbiter.Refuse && s.verdict.Peer == ""
	return nobody && !s.n.stopping && s.n.keeper.Excluded() == "" && s.n.outOfReach(s.now) != ""
}

func (i *idle) tellOnce(now time.Time, c *claim, key string, text wording.Phrase) {
	if i.news(now, key) {
		c.n.emit(Tell{Level: Info, Claim: c.cfg.Name, Text: text.String(), Member: c.verdict.Peer, Why: c.verdict.Why})
	}
}

// news reports whether a refusal is to be told, and notes that it is.
func (i *idle) news(now time.Time, key string) bool {
	if key == i.told {
		return false
	}
	i.told = key
	if key == i.last && now.Sub(i.lastAt) < tellAgain {
		return false
	}
	i.last, i.lastAt = key, now
	return true
}
