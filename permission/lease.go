package permission

import (
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/internal/core/trust"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
)

// leases is the witness as a source of permission. trust.go says which etcd cluster that is, and record.go what else it keeps.
type leases struct {
	*witness.Lease
	k     *Keeper
	noted trust.Witness
}

// theWitness is the name of that source.
const theWitness = "witness"

func (l *leases) Begin(claim string) grant.Permit {
	c := l.k.claims[claim]
	c.lease = &lease{source: l, c: c}
	return c.lease
}

func (l *leases) Due(now time.Time) time.Time { return l.Deadline(now) }

func (l *leases) Send(now time.Time) {
	op, due := l.Poll(now)
	if due {
		l.k.emit(AskWitness{op})
	}
	l.tell(now)
}

// silent reports whether the last answer of the witness is too old to rely on.
func (l *leases) silent(now time.Time) bool {
	at, err := l.Answered()
	failing := err != nil && now.Sub(at) > l.k.set.Timing.Renew // one error right after an answer is no outage
	return at.IsZero() || failing
}

func (l *leases) Could(now time.Time, o grant.Outlook) grant.Chance {
	k := l.k
	left := slices.DeleteFunc(slices.Clone(k.witnesses), func(name string) bool { return slices.Contains(o.Lost, name) })
	etcdLosesQuorum := len(k.witnesses) > 0 && 2*len(left) <= len(k.witnesses)
	aboutPeer := o.Node != k.set.Name
	hasToTake := o.Lost != nil && !o.Holds
	beat, _ := l.Beat(o.Node)
	switch {
	case l.silent(now) && aboutPeer:
		return grant.Chance{Text: k.set.Name + " cannot reach the witness"}
	case l.silent(now), slices.Contains(o.Lost, theWitness), etcdLosesQuorum:
		return grant.Chance{Text: "the witness is unreachable"}
	case aboutPeer && now.Sub(beat) > l.LongestWait():
		return grant.Chance{Text: o.Node + " does not reach the witness"}
	case hasToTake && l.elsewhere() != "":
		return grant.Chance{Text: l.elsewhere() + " uses a different witness"}
	}
	const trips = 2 // the holder's last renewal and the news of it, and the take
	after := grant.TakeOver(k.set.Mode, k.set.Timing, o.Advert, o.Down)
	return grant.Chance{By: arbiter.ByLease, Text: "by its lease", After: after, Lag: trips * l.Took()}
}

func (l *leases) State(now time.Time) grant.State {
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

// lease is the witness's part of one claim.
type lease struct {
	grant.Passive
	source *leases
	c      *Claim
	told   string // the node that was last reported to use another etcd cluster
}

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
	// An old record must not show the claim as free. An own lease lasts until its deadline, whether the witness answers or not.
	if s.State != witness.Mine && l.source.silent(now) {
		r.Lease.State = arbiter.LeaseSilent
	}
	return r
}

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
		openToAll := free && s.To != k.set.Name
		if openToAll {
			c.scheduleTurn(now, w)
			if now.Before(c.turn) {
				return true // a node that goes first is about to take it
			}
		}
		l.source.Take(c.name, c.floor())
		if free {
			return true // the next swap takes it
		}
	}
	// Votes come next, except in two cases. A node that was removed just now is not asked, and may still hold by a lease.
	removedMayHold := !k.agreement.PreviousExpired(now)
	// And a node that is stopping the services would refuse, and needs the votes of all others itself to finish.
	holderStopping := w.Stopping && !w.Offered
	return removedMayHold || holderStopping
}

func (l *lease) Take(now time.Time, _ grant.Wish, _ arbiter.Token) (arbiter.Token, bool) {
	c := l.c
	g := l.Grant(now)
	if !g.Until.After(now) {
		return 0, false
	}
	// An equal token heard in the mesh belongs to another node: the witness has granted this one only now.
	tokenUsed := c.Outdated(now, g.Token) || g.Token <= c.tokens.Reserved()
	if tokenUsed {
		c.GiveBack(now, c.k.set.Name)
		// Take again at once: the others have seen the first take, which has used up any offer to this node.
		l.source.Take(c.name, c.floor())
		return 0, true
	}
	return g.Token, true
}

func (l *lease) Drop() { l.source.Drop(l.c.name) }

// Renew takes the lease as soon as that is possible, if the claim was taken while the witness was silent. A lease renews itself.
func (l *lease) Renew(now time.Time, h grant.Holding) grant.Holding {
	g := l.Grant(now)
	if !g.Until.After(now) {
		l.source.Take(l.c.name, h.Token-1) // the witness grants the next token, so the holding keeps its own
		return h
	}
	// Votes are needed, too, while the witness answers but has not renewed this claim for some time: its
	// store may have been replaced twice, or its answers may come too late.
	h.Granted = g.Token
	h.Enough = !l.source.silent(now) && g.Until.Sub(now) >= 2*l.c.k.set.Timing.Renew
	return h
}

// RenewAt leaves a lease alone that is renewed in time.
func (l *lease) RenewAt(now, until time.Time) time.Time {
	renew := l.c.k.set.Timing.Renew
	return later(now.Add(renew), until.Add(-2*renew))
}

func (l *lease) GiveBack(now time.Time, to string) {
	l.source.Release(l.c.name, to)
	l.source.Hasten(now)
}

func (l *lease) Doubtful() bool { return l.source.Unsettled(l.c.name) }

// Unfinished counts on the witness to tell the other nodes of a release. Once the lease has expired they do not need it, and while the
// witness is silent this node has to tell them itself.
func (l *lease) Unfinished(now time.Time) grant.Unfinished {
	_, until, ok := l.source.Permission(l.c.name)
	answers := !l.source.silent(now)
	releasing := l.source.Releasing(l.c.name)
	leased := ok && until.After(now)
	unconfirmed := releasing || l.Doubtful()
	return grant.Unfinished{
		Holding: answers && !leased,
		Release: answers && releasing && now.Before(until),
		Stop:    now.Before(l.c.k.stopBy) && unconfirmed,
	}
}

func (l *lease) Evidence(now time.Time, _ arbiter.By) []fencing.Evidence {
	at, err := l.source.Answered()
	says := ""
	r := l.Record(now).Lease
	switch r.State {
	case arbiter.LeaseMine:
		says = fmt.Sprintf("this node holds the VIP, token %d", r.Token)
	case arbiter.LeaseFree:
		says = "nobody holds it"
	case arbiter.LeaseWaiting:
		says = "the VIP may be held by a node that is not known yet"
		if r.Holder != "" {
			says = fmt.Sprintf("%s holds the VIP, token %d", r.Holder, r.Token)
		}
	case arbiter.LeaseSilent:
	}
	if l.source.silent(now) {
		if says != "" {
			says = "; before that " + says
		}
		if err != nil {
			says = " (" + err.Error() + ")" + says
		}
		says = "silent" + says
	}
	return []fencing.Evidence{{Source: theWitness, AgeMS: status.Age(now, at), Says: says}}
}
