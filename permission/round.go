package permission

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// A claim that is not held by a lease is held by promises, and several nodes may ask for them at the same time.
// Each node asks in its turn, by rank. A round that can no longer succeed ends at once and gives its promises
// back, so that they bind nobody.

// Wish is how much this node wants a claim that it does not hold.
type Wish struct {
	Priority uint8
	Before   int  // how many other nodes would take it, too, and go first
	Offered  bool // the last holder has let go in favour of this node, so nobody else asks
	Stopping bool // another node is still stopping the claim's guarded services
}

const (
	// turns is how many nodes have their turn within a renewal period. One turn is long enough to ask all
	// others and get their answers.
	turns = 8
	// haste is how many times sooner a node asks again if the holder has let go in its favour: nobody else
	// asks, and a member that refused has only not heard of the release yet.
	haste = 8
	// maxLost limits how much longer a node waits for its next turn after failed rounds.
	maxLost = 4
)

// Obtain asks for permission for the claim, as far as that is possible now.
func (c *Claim) Obtain(now time.Time, w Wish) {
	k := c.k
	c.obtainSeat(now)
	if k.lease != nil && c.mayLease() {
		s := k.lease.Standing(now, c.name)
		free := !k.Silent(now) && s.State == witness.Free
		if free && s.To != k.set.Name && !c.itsTurn(now, w) {
			return // a node that goes first is about to take it
		}
		k.lease.Take(c.name, c.floor())
		if free {
			return // the next swap takes it
		}
	}
	if k.lease != nil && !k.roll.Settled(now) {
		return // a node that was removed just now may hold by a lease a little longer
	}
	if k.lease != nil && w.Stopping && !w.Offered {
		return // that node would refuse, and needs the promises of all others itself to finish its stop
	}
	if c.itsTurn(now, w) && !c.ballot.Running() {
		c.bidAbove(now, w.Priority)
	}
}

// itsTurn reports whether the nodes that go first have had time to take the claim.
func (c *Claim) itsTurn(now time.Time, w Wish) bool {
	if c.turn.IsZero() {
		c.turn = now.Add(time.Duration(w.before()) * c.k.set.Timing.Renew / turns)
	}
	return !now.Before(c.turn)
}

func (w Wish) before() int {
	if w.Offered {
		return 0
	}
	return w.Before
}

// Turn returns when this node may ask for the claim, or ask again; zero: not decided yet.
func (c *Claim) Turn() time.Time {
	if c.ballot != nil && c.ballot.Running() && !c.boundTo.IsZero() {
		return c.boundTo
	}
	return c.turn
}

// bidAbove asks for promises with a token above all known ones.
func (c *Claim) bidAbove(now time.Time, priority uint8) {
	c.bid = c.floor() + 1
	c.ask(now, c.bid, priority)
}

// askAgain renews the promises for a held claim, once in each renewal period, and at once if it has other addresses.
func (c *Claim) askAgain(now time.Time, token arbiter.Token, priority uint8) {
	if now.Sub(c.ballot.Asked()) >= c.k.set.Timing.Renew || c.has != c.asking {
		c.ask(now, token, priority)
	}
}

// ask opens a round. A member that promises writes the token to disk first, and says which one it knew before.
// Any two sets of voters that are large enough share a member, so no two holdings get the same token.
func (c *Claim) ask(now time.Time, token arbiter.Token, priority uint8) {
	k := c.k
	r := arbiter.Request{ID: k.NewRequest(), Kind: arbiter.RequestPromise, Claim: c.name, Priority: priority, Token: token}
	members, digest := k.roll.Members()
	r.Epoch, r.Members, r.Has = members.Epoch, digest, c.has
	if c.busy && c.has == c.asking {
		r.Bind = c.ballot.renew(now, r.ID)
	} else {
		r.Bind = c.ballot.Open(now, r.ID)
	}
	c.boundTo, c.asking = time.Time{}, c.has
	for _, name := range c.ballot.Voters() {
		if k.PromiseLeft(now, name) {
			c.ballot.Grant(name)
			continue
		}
		r.To = name
		k.emit(Ask{r})
	}
	c.count()
}

// count notes what the promises cover, if a round is won. All open rounds have asked for the same.
func (c *Claim) count() {
	if c.ballot.wonAny() {
		c.covered = c.asking
	}
}

// patience is how long a node that asks for a claim waits for the answers. At first that is short, because silence mostly
// means a lost packet.
type patience struct {
	gaveUp uint64 // the last round that was given up for silence
	far    bool   // a promise has come after that: a voter is far away, or its disk is slow
}

// answered notes an answer to any request of this node.
func (p *patience) answered(a arbiter.Answer) {
	p.far = p.far || a.Yes && a.Bind > 0 && a.ID <= p.gaveUp
}

// overdue reports whether the answers to the present round have taken too long. More than half of the hold time is of no
// use: the permission would end before its first renewal is answered.
func (c *Claim) overdue(now time.Time) bool {
	limit := c.k.set.Timing.Renew / 2
	if c.patience.far {
		limit = c.k.set.Timing.Hold / 2
	}
	if now.Sub(c.ballot.Asked()) <= limit {
		return false
	}
	c.patience.gaveUp = max(c.patience.gaveUp, c.ballot.id)
	return true
}

// Review ends a round for a claim that is not held, if the round has failed or the claim is not wanted any
// more. gone reports whether a member has said that it is stopping.
func (c *Claim) Review(now time.Time, want arbiter.Want, do arbiter.Do, w Wish, gone func(name string) bool) {
	if want == arbiter.WantNone {
		c.turn, c.failures, c.patience = time.Time{}, 0, patience{}
	}
	if c.ballot == nil || !c.ballot.Running() || do == arbiter.Hold {
		return
	}
	renew := c.k.set.Timing.Renew
	free := !c.boundTo.IsZero() && !now.Before(c.boundTo) // who refused can promise now
	failed := free || c.ballot.Failed(gone) || !c.ballot.Until().After(now) && c.overdue(now)
	if do == arbiter.Obtain && !failed {
		return
	}
	c.withdraw()
	if failed {
		// Nodes that asked at the same time get different turns, and wait longer with each failure.
		c.failures = min(c.failures+1, maxLost)
		turn := renew / turns
		if w.Offered {
			turn /= haste
		}
		c.turn = now.Add(time.Duration((1+w.before())*c.failures) * turn)
		if at := c.boundTo.Add(time.Duration(w.before()) * turn); !c.boundTo.IsZero() && at.Before(c.turn) {
			c.turn = at // the members have said when they can promise
		}
	}
}

// withdraw gives back all promises of the round.
func (c *Claim) withdraw() {
	c.ballot.End()
	id := c.k.NewRequest()
	for _, name := range c.ballot.Voters() {
		c.k.emit(Ask{arbiter.Request{ID: id, Kind: arbiter.RequestReleased, To: name, Claim: c.name, For: c.k.set.Name}})
	}
}

// bidStands reports whether this node has the promises, and its token is above all that the voters knew. If the
// token is too low, it asks again with a higher one: the members have promised already.
func (c *Claim) bidStands(now time.Time, w Wish) bool {
	above := c.Highest() < c.bid
	if above && c.ballot.Won() {
		return true
	}
	if !above || c.overdue(now) {
		c.bidAbove(now, w.Priority)
	}
	return false
}

// Promise answers a member that asks for a promise of the claim. priority is this node's own priority.
func (c *Claim) Promise(now time.Time, r arbiter.Request, priority uint8) {
	a := arbiter.Answer{ID: r.ID, From: c.k.set.Name, To: r.From, Claim: r.Claim, Token: c.Highest()} // without this node's own bid
	if a.Why = c.promise(now, r, priority); a.Why != "" {
		if bond := c.Bound(now); bond.Node != "" && bond.Node != r.From {
			a.Bind = max(0, c.k.promises.Until(c.name).Sub(now))
		}
		c.k.emit(Reply{a})
		return
	}
	a.Yes, a.Bind, a.GuardLimit = true, r.Bind, c.tokens.limit()
	c.tokens.bar = max(c.tokens.bar, r.Token)
	if r.Token <= c.tokens.stored && r.Bind <= c.k.bound {
		c.k.emit(Reply{a})
		return
	}
	// After a restart this node must not take the claim with the same token, and must know that it is bound.
	c.replies = append(c.replies, reply{a, r.Token})
	c.Store(r.Token)
}

// promise decides on the request. It returns why it is refused; empty: promised.
func (c *Claim) promise(now time.Time, r arbiter.Request, priority uint8) (why string) {
	k := c.k
	switch {
	case c.ballot == nil || k.promises == nil:
		return "this node's mode has no promises"
	case c.busy:
		return "this node holds it"
	case k.roll.Refuses(r) != "":
		return k.roll.Refuses(r)
	case c.Doubtful():
		return "this node is taking it"
	case r.Token != r.Token.Bounded(c.Highest()):
		return "the token is implausibly high"
	case k.Voting() && r.Token < c.tokens.held: // the asker's host may have been paused
		return fmt.Sprintf("it has been held with the higher token %d since", c.tokens.held)
	case c.ballot.Running() && !ComesFirst(r, priority, k.set.Name) && k.promises.To(now, c.name).Node != r.From:
		return "this node is asking for it too, and comes first"
	}
	if why := c.Unavailable(now, r); why != "" {
		return why
	}
	if why := k.promises.Grant(now, r); why != "" {
		return why
	}
	if c.ballot.Running() {
		c.withdraw()
	}
	c.Drop()
	return ""
}

// ComesFirst reports whether the sender of r goes before a node with the given priority and name.
func ComesFirst(r arbiter.Request, priority uint8, name string) bool {
	if r.Priority != priority {
		return r.Priority > priority
	}
	return r.From > name
}
