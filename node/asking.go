package node

import (
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/pacing"
	"github.com/solovip/solovip/node/wording"
)

// asking is how this node asks the peers whether they hold the claim.
type asking struct {
	at      time.Time         // when they were last asked
	id      uint64            // of that request
	since   time.Time         // since when they are asked before a take; zero: no take is intended
	answers map[string]answer // by peer
}

// answer is a peer's last answer to that.
type answer struct {
	yes    bool
	token  arbiter.Token
	guards bool
	takes  bool // the peer is about to take the claim
	asked  time.Time
	at     time.Time
	path   arbiter.Path
}

// consult asks the peers before a take, and notes since when.
func (c *claim) consult(now time.Time) {
	if c.asking.since.IsZero() {
		c.asking.since = now
	}
	c.askHolders(now)
}

// askHolders asks every peer, by every path, whether it holds the claim: at intervals, and at once when this node has
// decided to take the claim.
func (c *claim) askHolders(now time.Time) {
	a, every := &c.asking, askEvery
	if c.is(Storing) {
		every = takeEvery
	}
	if now.Sub(a.at) < every && (!c.is(Storing) || !a.at.Before(c.since)) {
		return
	}
	a.at = now
	c.n.probeBeforeTake(now)
	a.id = c.n.keeper.NewRequest()
	for _, name := range c.n.peers.nodes {
		c.n.question(arbiter.Request{ID: a.id, Kind: arbiter.RequestHolds, To: name, Claim: c.cfg.Name})
	}
}

// answered handles a peer's answer to that.
func (c *claim) answered(now time.Time, a arbiter.Answer, path arbiter.Path) {
	if a.ID == c.asking.id {
		c.asking.answers[a.From] = answer{yes: a.Yes, token: a.Token, guards: a.Guards, takes: a.Takes, asked: c.asking.at, at: now, path: path}
		c.n.keeper.Learn(a.Claim, a.Token)
	}
	switch {
	case a.ID != c.request.id:
	case !a.Yes:
		c.slot.EndBy(pacing.Failback, c.request.at.Add(retryEvery)) // it then goes to the end of the line
	case c.cfg.Guarded:
		c.slot.EndBy(pacing.Failback, now.Add(askEvery)) // the holder's services may take long to stop
	}
}

// request is how this node asks the holder for a handover.
type request struct {
	at     time.Time     // when that was last done, or a token was stored for it
	proof  arbiter.Token // the token that is stored first, to show that this node can store one
	proven time.Time     // when the token was stored
	given  bool          // since then a holder has let go in this node's favour
	id     uint64        // of the last request

	postponed time.Time // until when this node does not ask, because the holder can keep the claim alone
}

// failbackAfter is how long a failback waits after its last hindrance, so that one late renewal of the holder does not start it.
const failbackAfter = 5 * time.Second

// postponeFailback leaves the claim to a holder that can keep it alone, while this node would depend on that holder's vote. A holder
// whose checks fail is asked all the same.
func (c *claim) postponeFailback(now time.Time) {
	self, holder := c.n.cfg.Name, c.n.peers.by[c.verdict.Peer]
	sound := c.at(now).judgePeer(holder.name).Level == readiness.Ready
	alone := holder.report.Rehearsal.At != 0 && !slices.Contains(holder.report.Needs, self) // Needs is not known before the first rehearsal
	if !sound {
		c.request.postponed = time.Time{}
	}
	if !sound || !alone || c.at(now).forecast().after(self, true, holder.name).blocked.Code != arbiter.ReasonPermission {
		return
	}
	c.request.postponed = now.Add(failbackAfter)
	c.again(now.Add(askEvery))
}

func (c *claim) whyPostponed() wording.Phrase {
	return wording.WouldDependOnHolder(c.n.cfg.Name, c.verdict.Peer)
}

// askHandover asks the holder to let go in favour of this node. Before that this node shows that it can store a
// token: otherwise the holder would let go in vain, again and again.
func (c *claim) askHandover(now time.Time) {
	r := &c.request
	due := !r.given && now.Sub(r.at) >= retryEvery
	if due {
		c.enterWindow(now, pacing.Failback)
	}
	switch {
	case r.given: // and yet another node holds it: the others have refused it to this node
		r.given = false
		why := wording.ReleasedInVain
		c.damping.Fail(now, damping.Failure{Cause: damping.Permission, Why: why.String()})
	case !due, c.slot.Waits():
	case now.Sub(r.proven) < damping.AfterTake:
		c.sendHandover(now)
	default:
		r.at, r.proof = now, max(c.permission.Highest(), c.permission.Durable())
		c.permission.Store(r.proof)
	}
}

// proved handles the result of that test.
func (c *claim) proved(now time.Time, err error) {
	switch {
	case err != nil:
		c.fails(now, wording.TokenNotStored, err)
	case c.verdict.Do == arbiter.Handover:
		c.request.proven = now
		c.sendHandover(now)
	}
}

func (c *claim) sendHandover(now time.Time) {
	c.request.at = now
	c.request.id = c.n.keeper.NewRequest()
	c.n.question(arbiter.Request{
		ID: c.request.id, Kind: arbiter.RequestHandover, To: c.verdict.Peer,
		Claim: c.cfg.Name, Priority: c.priority(), Has: strings.Join(slices.Concat(c.cfg.addresses(), c.cfg.services()), " "),
	})
}

// offerTo tells all peers that this node has released the claim: one of them may take it, and their promises to this
// node have ended. The successor is told last, because it asks the others for promises at once, and they would still
// refuse.
func (c *claim) offerTo(f releaseReason) {
	id, to := c.n.keeper.NewRequest(), f.to
	names := slices.Concat(c.n.peers.witnesses, c.n.peers.nodes)
	if i := slices.Index(names, to); i >= 0 {
		names = append(slices.Delete(names, i, i+1), to)
	}
	for _, name := range names {
		c.n.question(arbiter.Request{
			ID: id, Kind: arbiter.RequestReleased, To: name, Claim: c.cfg.Name, Token: c.token, For: to,
			Ordered: c.damping.HandedOver() && to != "", Unsettled: f.unsettled,
		})
	}
}

// offer is a peer's message that it has released the claim. The zero offer is none.
type offer struct {
	at        time.Time
	from      string
	token     arbiter.Token // with which the peer held the claim
	toThis    bool          // the peer has named this node as its successor
	unsettled bool          // guarded services of an earlier holder may still be stopping
}

// offeredBy handles a peer's message that it has released the claim.
func (c *claim) offeredBy(now time.Time, p *peer, r arbiter.Request) {
	p.letGo(now, c.cfg.Name)
	c.damping.NoteHolder(p.name)
	if r.Ordered && r.For != c.n.cfg.Name {
		c.damping.SetHandedOver(true)
	}
	// A token below the highest known one is no offer: another node has held the claim since.
	if r.Token != 0 && r.Token >= c.permission.Known() && (r.For == "" || r.For == c.n.cfg.Name) {
		c.offer = offer{at: now, from: p.name, token: r.Token, toThis: r.For != "", unsettled: r.Unsettled}
		c.request.given = c.offer.toThis && now.Sub(c.request.at) < damping.AfterTake
		if c.offer.toThis {
			c.damping.Chosen() // without the claim its failed holder may look able again, and this node would stay out for it
		}
	}
	if r.For != "" && r.For != c.n.cfg.Name && r.For != r.From {
		c.vacancy.passOn(now)
	}
	c.services.released(now, r)
	c.permission.Released(now, r)
}

// offered reports whether a peer has released the claim lately, and nobody has held it since. A higher token than the
// offer's may belong to this node's own take, whose reply is still on its way: other nodes, and this node's own
// watch, can see it at the witness earlier.
func (c *claim) offered(now time.Time) bool {
	return !c.offer.at.IsZero() && now.Sub(c.offer.at) < offerFor && (c.offer.token >= c.permission.Known() || c.permission.Doubtful())
}
