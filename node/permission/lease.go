package permission

import (
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/node/permission/trust"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
)

// This file gets permission for claims from the witness, an etcd server, in mode lease. The witness grants a claim to one node at a time,
// as a lease that has to be renewed. Each new holding gets a higher number, its fencing token. While the witness is unreachable ("silent"),
// a node needs the votes of all other nodes instead.
//
// Two different etcd clusters could each grant the same claim, so a node accepts leases from only one, the "trusted" cluster (see
// trust.go). The method elsewhere returns a node that may still hold a lease from a different cluster.
//
// grant.Source and grant.Permit document the methods. Timing.Renew is the time between two renewals.

// leases is the witness as a source of permission, for all claims together.
type leases struct {
	*witness.Lease
	k     *Keeper
	noted trust.Witness // what has been logged about the witness, so that each change is logged once
}

// theWitness is the witness's name as a source of permission.
const theWitness = "witness"

// Begin returns the object through which one claim gets and renews its lease.
func (l *leases) Begin(claim string) grant.Permit {
	c := l.k.claims[claim]
	c.lease = &lease{source: l, c: c}
	return c.lease
}

// Due returns when Send has to be called again.
func (l *leases) Due(now time.Time) time.Time { return l.Deadline(now) }

// Send emits the next request to the witness, if one is due. A single request renews, takes and releases for many claims.
func (l *leases) Send(now time.Time) {
	op, due := l.Poll(now)
	if due {
		l.k.emit(AskWitness{op})
	}
	l.tell(now) // logs when the witness falls silent or comes back
}

// silent reports whether the last answer of the witness is too old to rely on.
func (l *leases) silent(now time.Time) bool {
	at, err := l.Answered()
	failing := err != nil && now.Sub(at) > l.k.set.Timing.Renew // one error right after an answer is not yet an outage
	return at.IsZero() || failing
}

// Could forecasts for the status whether o.Node would get a lease if everything in o.Lost failed, and how soon.
func (l *leases) Could(now time.Time, o grant.Outlook) grant.Chance {
	k := l.k
	left := slices.DeleteFunc(slices.Clone(k.witnesses), func(name string) bool { return slices.Contains(o.Lost, name) })
	etcdLosesQuorum := len(k.witnesses) > 0 && 2*len(left) <= len(k.witnesses)
	aboutPeer := o.Node != k.set.Name
	// o.Holds says that o.Node has the claim already, and only needs to renew. Beat is when that node was last seen to renew at the
	// witness. A node that works does so more often than the longest wait before a takeover.
	hasToTake := o.Lost != nil && !o.Holds
	beat, _ := l.Beat(o.Node)
	switch {
	case l.silent(now) && aboutPeer:
		return grant.Chance{Text: k.set.Name + " cannot reach the witness"}
	case l.silent(now), slices.Contains(o.Lost, theWitness), etcdLosesQuorum:
		return grant.Chance{Text: "the witness is unreachable"}
	case aboutPeer && now.Sub(beat) > l.LongestWait():
		return grant.Chance{Text: o.Node + " cannot reach the witness"}
	case hasToTake && l.elsewhere() != "":
		return grant.Chance{Text: l.elsewhere() + " uses a different witness"}
	}
	const trips = 2 // round trips: the holder's last renewal with the news of it, and then the take
	after := grant.TakeOver(k.set.Mode, k.set.Timing, o.Advert, o.Down)
	return grant.Chance{By: arbiter.ByLease, Text: "by its lease", After: after, Lag: trips * l.Took()}
}

// State returns whether the witness is out of service (Out), which etcd cluster answers (Store), and the event that the history records
// when Out changes. Member says that the etcd runs on a member of the cluster, and would be lost together with it.
func (l *leases) State(now time.Time) grant.State {
	// If a different etcd cluster (a stranger) answers in place of the trusted one, its ID is reported, so that the other nodes learn that
	// this one sees it.
	s := grant.State{Name: theWitness, Member: len(l.k.witnesses) > 0, Store: l.Stranger(), Out: l.silent(now)}
	if s.Store == 0 {
		s.Store = l.Trusted()
	}
	at, err := l.Answered()
	switch {
	case at.IsZero():
	case !s.Out:
		s.Event.What = status.WitnessBack
	default:
		s.Event = status.Event{What: status.WitnessQuiet, Why: err.Error()}
	}
	return s
}

// Show fills in the witness's part of the status.
func (l *leases) Show(now time.Time, s *status.Snapshot) {
	at, err := l.Answered()
	t := l.Timing()
	s.Witness = &status.Witness{
		AnsweredMS: status.Age(now, at), Silent: l.silent(now), Condition: l.Condition(now),
		RenewMS: t.Renew.Milliseconds(), HoldMS: t.Hold.Milliseconds(), WaitMS: t.Wait.Milliseconds(),
	}
	if err != nil {
		s.Witness.Error = err.Error()
	}
}

// lease is the state of one claim's permission from the witness.
type lease struct {
	grant.Passive
	source *leases
	c      *Claim
	told   string // the node that was last reported to use another etcd cluster
}

// Grant returns this node's lease, which may have expired, or the zero Grant if it has none. Lasting tells the caller that the lease is
// renewed without further calls until it is given back.
func (l *lease) Grant(time.Time) grant.Grant {
	token, until, ok := l.source.Permission(l.c.name)
	if !ok {
		return grant.Grant{}
	}
	return grant.Grant{Until: until, By: arbiter.ByLease, Token: token, Lasting: true}
}

// leased reports whether this node has a lease that has not expired.
func (c *Claim) leased(now time.Time) bool {
	return c.lease != nil && c.lease.Grant(now).Until.After(now)
}

// Record returns what the witness shows of the claim: whether it is this node's, free, or not free before a certain time (Waiting), and
// which other node holds it. The arbiter decides by that whether this node may take the claim.
func (l *lease) Record(now time.Time) grant.Record {
	s := l.source.Standing(now, l.c.name)
	r := grant.Record{Lease: arbiter.Lease{Free: s.At, Holder: s.Holder, Token: s.Token}, Source: theWitness}
	heldByAnother := s.Holder != l.c.k.set.Name && !s.Released
	if heldByAnother {
		r.Lease.Theirs = s.Token
		r.Holder = s.Holder
		r.Renewed, _ = l.source.Beat(s.Holder)
	}
	switch s.State {
	case witness.Mine:
		r.Lease.State = arbiter.LeaseMine
	case witness.Free:
		r.Lease.State = arbiter.LeaseFree
	case witness.Waiting:
		r.Lease.State = arbiter.LeaseWaiting
		r.Free = s.At
	case witness.Unknown:
	}
	// While the witness is silent its last record may be outdated, and must not show the claim as free. This node's own lease is the
	// exception, because it is valid until its deadline whether or not the witness answers.
	if s.State != witness.Mine && l.source.silent(now) {
		r.Lease.State = arbiter.LeaseSilent
	}
	return r
}

// Obtain asks the witness for the claim. It returns false if the caller should also ask the other nodes for their votes.
func (l *lease) Obtain(now time.Time, w grant.Wish) (enough bool) {
	c := l.c
	k := l.c.k
	elsewhere := l.source.elsewhere()
	l.warnElsewhere(elsewhere)
	if elsewhere != "" {
		l.Drop() // a lease here would not exclude a node that holds at another witness
	} else {
		s := l.source.Standing(now, c.name)
		free := !l.source.silent(now) && s.State == witness.Free
		openToAll := free && s.To != k.set.Name // the last holder has not released it in favour of this node
		if openToAll {
			c.scheduleTurn(now, w)
			if now.Before(c.turn) {
				return true // a better-ranked node gets the chance to take the claim first
			}
		}
		l.source.Take(c.name, c.floor()) // the new token has to be higher than floor
		if free {
			return true // the next write to the witness takes the claim
		}
	}
	// The lease is not available now, so votes are the fallback, except in two cases. First, a node that has just been removed from the
	// cluster is not asked for its vote, but may still hold by a lease.
	removedMayHold := !k.agreement.PreviousExpired(now)
	// Second, the old holder may still be stopping its services (Stopping), and not have released the claim to this node yet (Offered). It
	// would refuse its vote. Asking could also tie up votes that the old holder needs to keep the claim until its services have stopped.
	holderStopping := w.Stopping && !w.Offered
	return removedMayHold || holderStopping
}

// Take returns the token of the lease that the witness has granted. If that token has been used before, as after the witness has lost its
// data, Take gives the lease back and asks for a higher one. Storage could not otherwise tell this holder from the earlier one. The second
// result is false if there is no lease, and the caller then asks the next source. A token of 0 with true means that the caller has to try
// again later.
func (l *lease) Take(now time.Time, _ grant.Wish, _ arbiter.Token) (arbiter.Token, bool) {
	c := l.c
	g := l.Grant(now)
	if !g.Until.After(now) {
		return 0, false
	}
	// The witness does not see a take by votes. If n2 has asked for votes with token 7, it may have held the claim with that token, and the
	// witness may still grant 7 to this node. Reserved is the highest token that may have been used in such a way, so the new token has to
	// be higher.
	tokenUsed := c.Outdated(now, g.Token) || g.Token <= c.tokens.Reserved()
	if tokenUsed {
		c.GiveBack(now, c.k.set.Name)
		// Ask again at once, without waiting for a turn. Even if the last holder has released the claim in favour of this node, the other
		// nodes no longer stand back, because they have seen the first take.
		l.source.Take(c.name, c.floor())
		return 0, true
	}
	return g.Token, true
}

// Drop cancels a take that has not been sent to the witness yet.
func (l *lease) Drop() { l.source.Drop(l.c.name) }

// Renew reports whether the lease is enough to keep the claim, so that no votes are needed. witness.Lease does the renewing itself. If the
// claim was taken by votes while the witness was silent, Renew also asks for the missing lease.
func (l *lease) Renew(now time.Time, h grant.Holding) grant.Holding {
	g := l.Grant(now)
	if !g.Until.After(now) {
		l.source.Take(l.c.name, h.Token-1) // the witness grants the next token, so the holding keeps its own
		return h
	}
	// A witness that answers is not enough: if the lease is close to its end, for example because the answers come too late, the node asks
	// for votes as well, so that it does not lose the claim. It begins when less than two renewal periods are left, so that the votes can
	// arrive in time.
	h.Granted = g.Token
	h.Enough = !l.source.silent(now) && g.Until.Sub(now) >= 2*l.c.k.set.Timing.Renew
	return h
}

// RenewAt returns when to check the lease again, which is when only two renewal periods of it would be left, but not within the next
// period.
func (l *lease) RenewAt(now, until time.Time) time.Time {
	renew := l.c.k.set.Timing.Renew
	return later(now.Add(renew), until.Add(-2*renew))
}

// GiveBack releases the lease in favour of the node to, or of any node if to is empty. The release is sent at once instead of with the next
// renewal, because the successor is waiting for it.
func (l *lease) GiveBack(now time.Time, to string) {
	l.source.Release(l.c.name, to)
	l.source.Hasten(now)
}

// Doubtful reports whether this node has sent a take whose outcome it does not know. The node may then have the lease without knowing it,
// and so must not vote for another node.
func (l *lease) Doubtful() bool { return l.source.Unsettled(l.c.name) }

// Unfinished reports what the witness has not confirmed yet. A release is worth waiting for only while the witness answers and the lease is
// still valid. After its expiry the other nodes can take over anyway, and while the witness is silent this node has to tell them itself.
func (l *lease) Unfinished(now time.Time) grant.Unfinished {
	_, until, ok := l.source.Permission(l.c.name)
	answers := !l.source.silent(now)
	releasing := l.source.Releasing(l.c.name)
	leased := ok && until.After(now)
	unconfirmed := releasing || l.Doubtful()
	// Holding says that the witness answers but has no valid lease for this node, as after a take by votes. Release tells the caller to
	// wait until the witness confirms the release. Stop delays the exit of a daemon that is shutting down, until k.stopBy at the latest,
	// because the successor would otherwise have to wait for the lease to expire.
	return grant.Unfinished{
		Holding: answers && !leased,
		Release: answers && releasing && now.Before(until),
		Stop:    now.Before(l.c.k.stopBy) && unconfirmed,
	}
}

// Evidence says in words what the witness shows of the claim, for the status and the fencing history.
func (l *lease) Evidence(now time.Time, _ arbiter.By) []fencing.Evidence {
	at, err := l.source.Answered()
	says := ""
	r := l.Record(now).Lease
	switch r.State {
	case arbiter.LeaseMine:
		says = fmt.Sprintf("this node holds the VIP with fencing token %d", r.Token)
	case arbiter.LeaseFree:
		says = "no node holds the VIP"
	case arbiter.LeaseWaiting:
		says = "no holder is known, but it is too early to rule out that another node holds the VIP"
		if r.Holder != "" {
			says = fmt.Sprintf("%s holds the VIP with fencing token %d", r.Holder, r.Token)
		}
	case arbiter.LeaseSilent:
	}
	if l.source.silent(now) {
		if says != "" {
			says = "; according to its last answer, " + says
		}
		if err != nil {
			says = " (" + err.Error() + ")" + says
		}
		says = "silent" + says
	}
	return []fencing.Evidence{{Source: theWitness, AgeMS: status.Age(now, at), Says: says}}
}
