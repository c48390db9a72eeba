package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/wording"
)

// held is the phase in which the addresses are on and adverts are sent.
type held struct {
	storing   arbiter.Token   // a newer token of the permission: the claim is held with it once it is stored
	bidder    arbiter.Request // the best of the recent requests for a handover
	bidderAt  time.Time
	adopted   time.Time // since when previous runs have held it; zero: they have not
	extension Action    // the last AddAddresses: without a deadline the next one is the same, and then needs no memory
}

// shownSince returns when the claim's phase began, for people: a holding goes on when the program is replaced.
func shownSince(c *claim) time.Time {
	if h, is := c.phase.(*held); is && !h.adopted.IsZero() {
		return h.adopted
	}
	return c.since
}

// resign lets go of a claim whose verdict is no longer Hold.
func (c *claim) resign(now time.Time) {
	switch {
	case c.at(now).barred().Code != "" || c.n.cfg.Mode.ByEvidence() && c.verdict.Peer == "" && c.rival.dares(now):
		planned := c.n.stopping || c.n.kept.Standby || c.replaced
		c.letGo(now, releaseReason{to: c.at(now).successor(), why: wording.Verbatim(c.verdict.Why), planned: planned}, "")
	default:
		c.letGo(now, releaseReason{why: wording.Verbatim(c.verdict.Why)}, c.at(now).cause())
	}
}

func (h *held) settle(now time.Time, c *claim) {
	if c.verdict.Do != arbiter.Hold {
		c.resign(now)
		return
	}
	if to, why := (sight{c, now, &c.turn.wake}).relief(); to != "" {
		c.damping.GaveWay()
		c.letGo(now, releaseReason{to: to, why: wording.PeerServesBetter(why, to)}, "")
		return
	}
	until := deadline(c)
	if c.n.keeper.Needed() && !until.Equal(c.armed) { // also if it is earlier: a reload can shorten it
		c.armed = until
		c.n.emit(ArmGate{Claim: c.cfg.Name, Until: c.armed})
		if c.n.cfg.ByLifetime {
			c.extend = now
		}
	}
	if others := c.shares(now); h.extends(now, c) || others {
		h.extend(now, c)
	}
	if !c.skipsVotes(now) {
		h.renew(now, c)
	}
	c.link.settle(now)
}

// renew asks for what the permission needs, and stores a newer token.
func (h *held) renew(now time.Time, c *claim) {
	if token := c.permission.Renew(now, c.token, c.priority()); token > max(c.token, h.storing) {
		h.storing = token
		c.permission.Store(token)
	}
}

// renewBy returns when a held claim has to be settled if its permission is not renewed.
func renewBy(now time.Time, c *claim) time.Time {
	by := earliest{c.verdict.Until}
	by.add(c.permission.RenewAt(now, c.verdict.Until))
	renew := c.n.cfg.Timing.Renew
	overdue := c.verdict.Until.Sub(now) < 2*renew
	if overdue && c.skipsVotes(now) {
		by.add(now.Add(renew / 4)) // votes still have time then
	}
	return by.at
}

// extend extends the lifetimes of the addresses.
func (*held) extend(now time.Time, c *claim) {
	c.extend = now.Add(extendEvery)
	c.addAddresses(now, deadline(c))
}

// extends reports whether the lifetimes of the addresses are extended now.
func (h *held) extends(now time.Time, c *claim) bool {
	return !now.Before(c.extend) || h.extendsEarly(now, c)
}

// extendsEarly reports whether an advert was sent just now and the lifetimes have to be extended before the next one. That is done
// together with the advert, as with a thousand claims each time counts.
func (*held) extendsEarly(now time.Time, c *claim) bool {
	if c.n.cfg.ByLifetime || !c.spoke.Equal(now) {
		return false
	}
	var next earliest
	for _, in := range c.instances {
		next.add(in.machine.Deadline())
	}
	return next.at.After(c.extend)
}

// stored goes on with a newer token, now that it is stored.
func (h *held) stored(c *claim, token arbiter.Token) {
	if token == h.storing {
		c.token, h.storing = token, 0
		c.n.keeper.Learn(c.cfg.Name, token)
	}
}

// bid begins to let go in favour of a peer that has a higher priority, or says why not.
func (h *held) bid(now time.Time, c *claim, r arbiter.Request) (why wording.Phrase) {
	switch {
	case r.Priority <= c.priority():
		return wording.PriorityNotHigher(r.Priority, c.priority())
	case !c.n.peers.isNode(r.From):
		return wording.NotANode(r.From)
	}
	ranking := c.at(now).ranking()
	taker := ranking.Of(r.From)
	trialInPause := taker.Has(readiness.ServiceFailed) && c.services.Paused(now)
	if trialInPause || !ranking.MayPreempt(taker, ranking.Of(c.n.cfg.Name)) {
		return wording.Verbatim(quote.Reason(r.From, taker.Worst().String()))
	}
	if now.Sub(h.bidderAt) > 2*retryEvery || permission.ComesFirst(r, h.bidder.Priority, h.bidder.From) {
		h.bidder, h.bidderAt = r, now
	}
	unavailable := c.permission.Unavailable(now, r)
	switch {
	case unavailable != "":
		return wording.Verbatim(unavailable) // it would let go in vain
	case c.permission.Behind(now):
		return wording.WitnessCatchesUp
	case c.permission.Doubtful():
		return wording.LeaseInDoubt
	case c.cfg.Guarded && !c.at(now).guardsMayStart():
		return wording.FormerMayStillStop
	case !c.unstoppable().IsZero():
		return c.unstoppable()
	case h.bidder.From != r.From:
		return wording.AnotherAsksFirst(h.bidder.From) // otherwise the claim would move twice
	}
	c.letGo(now, releaseReason{to: r.From, why: wording.HandedToHigher(r.From, r.Priority, c.priority()), planned: true}, "")
	return wording.Phrase{}
}
