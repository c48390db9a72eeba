package permission

import (
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission/membership"
	"github.com/solovip/solovip/node/permission/stopvote"
	"github.com/solovip/solovip/node/permission/tokens"
)

// This is the side of a member that gives promises; votes.go has the side that asks.
//
// A mesh witness runs a Keeper that holds nothing. It promises claims of which it knows only the names and
// tokens, and votes on who belongs to the cluster.

// Vote answers any request of a node on behalf of a member that holds nothing.
func (k *Keeper) Vote(now time.Time, r arbiter.Request) {
	a := arbiter.Answer{ID: r.ID, From: k.set.Name, To: r.From, Claim: r.Claim}
	switch r.Kind {
	case arbiter.RequestMembers:
		k.AskedMembers(now, r)
		return
	case arbiter.RequestRuns:
		k.Runs.Asked(r)
		return
	case arbiter.RequestPromise:
		c := k.claims[r.Claim]
		if c == nil && len(k.claims) >= tokens.MaxNames {
			a.Why = "this member already votes on too many resource groups, and cannot vote on an additional group"
			break
		}
		if c == nil {
			c = k.Begin(r.Claim)
		}
		c.Promise(now, r, 0)
		return
	case arbiter.RequestReleased:
		k.Learn(r.Claim, r.Token)
		if c := k.claims[r.Claim]; c != nil {
			c.Released(now, r)
		} else {
			ReleasedFormer(k, r)
		}
		a.Yes = true
	case arbiter.RequestHolds, arbiter.RequestHandover:
		a.Token, a.Why = k.tokens.Of(r.Claim).Known(), "a witness holds no VIP"
	default:
		a.Why = "this version of solovip does not support this type of request"
	}
	k.emit(Reply{a})
}

// Stored handles the result of a StoreToken.
func (k *Keeper) Stored(now time.Time, s StoreToken, err error) {
	t := k.tokens.Of(s.Claim)
	if err != nil {
		t.WriteFailed()
	}
	if c := k.claims[s.Claim]; c != nil {
		c.Stored(now, s, err)
	} else if err == nil {
		t.Written(s.Token)
	}
}

// Remember writes tokens to disk that this member has heard of, so that a node that was away can learn them here.
func (k *Keeper) Remember() {
	for _, name := range k.tokens.Names() {
		t := k.tokens.Of(name)
		if t.Volatile() {
			t.BeginWrite(t.Known())
			k.emit(StoreToken{Claim: name, Token: t.Known(), Bind: k.storedThisRun})
		}
	}
}

// Abstains reports whether this member's vote is needed for majorities, and it promises nothing yet: a promise of its previous run may
// still bind it.
func (k *Keeper) Abstains(now time.Time) bool {
	return k.Voting() && k.promises != nil && now.Before(k.promises.freeAt())
}

// mayAbstain reports whether another member may do so.
func (k *Keeper) mayAbstain(now time.Time, name string) bool {
	since, heard := k.roll.HeardSince(now, name)
	return k.Voting() && heard && now.Sub(since) < k.set.Timing.Wait
}

// WarmsUp reports whether a witness or this other node may have just started, so that the node could get no permission yet. Both wait
// for one Wait, which may begin a little after their first report.
func (k *Keeper) WarmsUp(now time.Time, node string) bool {
	isNew := func(name string) bool {
		since, heard := k.roll.HeardSince(now, name)
		return heard && now.Sub(since) < k.configured().Wait+freshFor
	}
	return now.Before(k.WatchedAt()) || isNew(node) || slices.ContainsFunc(k.witnesses, isNew)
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
	a.Yes, a.Bind, a.GuardLimit = true, r.Bind, c.tokens.StopTime()
	c.tokens.Reserve(r.Token)
	if r.Token <= c.tokens.Stored() && r.Bind <= c.k.storedThisRun {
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
	case c.votes == nil || k.promises == nil:
		return "this node's mode does not use votes"
	case c.busy:
		return "this node holds the VIP"
	case k.agreement.CheckSender(r.Epoch, r.Members) != membership.NotRefused:
		return k.roll.Refuses(r)
	case c.Doubtful():
		return "this node is taking the VIP"
	case r.From == c.release.from && r.ID < c.release.id && now.Sub(c.release.at) < overtakesFor:
		return "the requesting node has released the VIP since it sent this request" // the promise would bind this member for nothing
	case r.Token != r.Token.Bounded(c.Highest()):
		return "the fencing token in the vote request is implausibly high"
	case k.Voting() && c.tokens.Superseded(r.Token): // the asker's host may have been paused
		return fmt.Sprintf("the request is outdated: the VIP has since been held with a higher fencing token (%d)", c.tokens.Held())
	case c.votes.ballot.Running() && !ComesFirst(r, priority, k.set.Name) && k.promises.To(now, c.name).Node != r.From:
		return "this node is also asking for the VIP, and outranks the requesting node"
	}
	if why := c.Unavailable(now, r); why != "" {
		return why
	}
	if why := k.promises.Grant(now, r); why != "" {
		return why
	}
	if c.votes.ballot.Running() {
		c.votes.withdraw()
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

// Bound returns the node to which this node has promised the claim, or something that is in it.
func (c *Claim) Bound(now time.Time) arbiter.Bond {
	if c.votes == nil || c.k.promises == nil { // promises is nil before Start
		return arbiter.Bond{}
	}
	bond := c.k.promises.To(now, c.name)
	if bond.Node == "" {
		bond.Node, _ = c.k.promises.taken(now, arbiter.Request{From: c.k.set.Name, Claim: c.name, Has: c.has})
	}
	return bond
}

// Lapsed returns when this node's promise to a holder ends if that holder does not renew it; zero: it does not matter
// then. In mode quorum this is what an expired lease is in mode lease: the holder may still have the promises of
// others, but they will say so.
func (c *Claim) Lapsed() time.Time {
	if c.k.set.Mode != arbiter.ModeQuorum || c.k.promises == nil {
		return time.Time{}
	}
	return c.k.promises.Until(c.name)
}

// release is the last message of a member that it has let go of a claim.
type release struct {
	from string
	id   uint64
	at   time.Time
}

// overtakesFor is by how much a release can overtake an earlier request: the mesh accepts no older packet.
const overtakesFor = stopvote.MaxDelay

// Released handles a member's message that it has let go of the claim and has verified that.
func (c *Claim) Released(now time.Time, r arbiter.Request) {
	ReleasedFormer(c.k, r)
	if r.From != c.release.from || r.ID > c.release.id {
		c.release = release{r.From, r.ID, now}
	}
	if c.k.lease != nil {
		c.k.lease.Hasten(now)
	}
}

// ReleasedFormer is the part of Released that also concerns a claim which a reload has removed here. Its promise would keep this node from
// the same addresses in another claim.
func ReleasedFormer(k *Keeper, r arbiter.Request) {
	k.tokens.SawHolder(r.Claim, r.Token)
	if k.promises != nil {
		k.promises.Release(r)
	}
}
