package permission

import (
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/status"
)

// A claim that is not held by a lease is held by promises, and several nodes may ask for them at the same time.
// Each node asks in its turn, by rank. A round that can no longer succeed ends at once and gives its promises
// back, so that they bind nobody.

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

// voting is the members' promises as a source of permission.
type voting struct {
	grant.Passive
	k *Keeper
}

func (v *voting) Begin(claim string) grant.Permit {
	c := v.k.claims[claim]
	names, needed := v.k.voters()
	c.votes = &votes{c: c, ballot: NewBallot(v.k.set.Timing, names, needed)}
	return c.votes
}

func (v *voting) Could(now time.Time, o grant.Outlook) grant.Chance {
	k := v.k
	names, needed := k.voters()
	var missing []string
	for _, name := range names {
		if name == o.Node {
			name = k.set.Name // the question is about another node, and this one has a vote
		}
		if why := o.Lacks(name); why != "" && (!o.Holds || !k.PromiseLeft(now, name) && !k.parting.covers(now, name)) {
			missing = append(missing, why)
		} else if o.Holds && o.Lost != nil && k.mayAbstain(now, name) {
			missing = append(missing, name+" (it has just started)")
		}
	}
	c := grant.Chance{By: arbiter.ByPromises, Text: "by the votes of a majority", After: grant.TakeOver(k.set.Mode, k.set.Timing, o.Advert, o.Down)}
	const trips = 3 // the holder's last request, a round that comes too early, and the one that counts
	c.Lag = trips * k.rehearsal.took
	switch {
	case len(names)-len(missing) < needed && o.Lost != nil: // they may well vote now
		return grant.Chance{Text: "there would be no vote from " + strings.Join(missing, " or ")}
	case len(names)-len(missing) < needed:
		return grant.Chance{Text: strings.Join(missing, ", ") + " cannot vote"}
	case o.Holds && k.absent(now) != "":
		c.Text = "by the votes of all other nodes: " + k.absent(now) + " has shut down, and left its vote"
	case needed == len(names):
		c.Text = "by the votes of all other nodes, for as long as they all answer"
	}
	return c
}

// votes is its part of one claim.
type votes struct {
	grant.Passive
	c        *Claim
	ballot   *Ballot
	asking   string        // Claim.has, as the present round names it
	bid      arbiter.Token // the token with which members were asked to let this node hold
	boundTo  time.Time     // when the last promise to another node ends that made a member refuse this round
	failures int           // consecutive rounds that failed
	patience patience
}

func (v *votes) Grant(time.Time) grant.Grant {
	return grant.Grant{Until: v.ballot.Until(), By: arbiter.ByPromises}
}

func (v *votes) Obtain(now time.Time, w grant.Wish) (enough bool) {
	if v.c.itsTurn(now, w) && !v.ballot.Running() {
		v.bidAbove(now, w.Priority)
	}
	return true
}

func (v *votes) GiveBack(time.Time, string) { v.ballot.End() }

func (v *votes) Evidence(now time.Time, by arbiter.By) []fencing.Evidence {
	all := []fencing.Evidence{{Source: "promise", AgeMS: status.Age(now, v.ballot.Asked()), Says: "not enough members vote for this node"}}
	if by == arbiter.ByPromises && v.ballot.Until().After(now) {
		all[0].Says = "enough members vote for this node"
	} else if missing := v.ballot.Missing(); missing != "" {
		all[0].Says += ": " + missing
	}
	if bond := v.c.Bound(now); bond != (arbiter.Bond{}) {
		all = append(all, fencing.Evidence{Source: "promise", Who: v.c.k.set.Name, Says: bond.String()})
	}
	return all
}

// answered counts a member's answer.
func (v *votes) answered(now time.Time, a arbiter.Answer) {
	v.ballot.Answered(a)
	v.count()
	v.patience.answered(a)
	if !a.Yes && a.Bind > 0 && a.ID == v.ballot.id {
		v.boundTo = later(v.boundTo, now.Add(a.Bind))
	}
}

// itsTurn reports whether the nodes that go first have had time to take the claim.
func (c *Claim) itsTurn(now time.Time, w grant.Wish) bool {
	if c.turn.IsZero() {
		c.turn = now.Add(time.Duration(before(w)) * c.k.set.Timing.Renew / turns)
	}
	return !now.Before(c.turn)
}

// before returns how many other nodes go first.
func before(w grant.Wish) int {
	if w.Offered {
		return 0
	}
	return w.Before
}

// Turn returns when this node may ask for the claim, or ask again; zero: not decided yet.
func (c *Claim) Turn() time.Time {
	if v := c.votes; v != nil && v.ballot.Running() && !v.boundTo.IsZero() {
		return v.boundTo
	}
	return c.turn
}

// bidAbove asks for promises with a token above all known ones.
func (v *votes) bidAbove(now time.Time, priority uint8) {
	v.bid = v.c.floor() + 1
	v.ask(now, v.bid, priority)
}

// Renew renews the promises, once in each renewal period, and at once if the claim has other addresses.
func (v *votes) Renew(now time.Time, h grant.Holding) grant.Holding {
	if !h.Enough && (now.Sub(v.ballot.Asked()) >= v.c.k.set.Timing.Renew || v.c.has != v.asking) {
		v.ask(now, h.Token, h.Priority)
	}
	return h
}

// ask opens a round. A member that promises writes the token to disk first, and says which one it knew before.
// Any two sets of voters that are large enough share a member, so no two holdings get the same token.
func (v *votes) ask(now time.Time, token arbiter.Token, priority uint8) {
	k := v.c.k
	r := arbiter.Request{ID: k.NewRequest(), Kind: arbiter.RequestPromise, Claim: v.c.name, Priority: priority, Token: token}
	members, digest := k.roll.Members()
	r.Epoch, r.Members, r.Has = members.Epoch, digest, v.c.has
	if v.c.busy && v.c.has == v.asking {
		r.Bind = v.ballot.renew(now, r.ID)
	} else {
		r.Bind = v.ballot.Open(now, r.ID)
	}
	v.boundTo, v.asking = time.Time{}, v.c.has
	for _, name := range v.ballot.Voters() {
		if k.PromiseLeft(now, name) {
			v.ballot.Grant(name)
			continue
		}
		if v.c.busy && k.parting.use(now, name) {
			v.ballot.Grant(name) // it is asked all the same: it may be back
		}
		r.To = name
		k.emit(Ask{r})
	}
	v.count()
}

// count notes what the promises cover, if a round is won. All open rounds have asked for the same.
func (v *votes) count() {
	if v.ballot.wonAny() {
		v.c.covered = v.asking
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
func (v *votes) overdue(now time.Time) bool {
	limit := v.c.k.set.Timing.Renew / 2
	if v.patience.far {
		limit = v.c.k.set.Timing.Hold / 2
	}
	if now.Sub(v.ballot.Asked()) <= limit {
		return false
	}
	v.patience.gaveUp = max(v.patience.gaveUp, v.ballot.id)
	return true
}

// Review ends a round for a claim that is not held, if the round has failed or the claim is not wanted any
// more. gone reports whether a member has said that it is stopping.
func (c *Claim) Review(now time.Time, want arbiter.Want, do arbiter.Do, w Wish, gone func(name string) bool) {
	if c.votes != nil {
		c.votes.review(now, want, do, grant.Wish(w), gone)
	}
}

func (v *votes) review(now time.Time, want arbiter.Want, do arbiter.Do, w grant.Wish, gone func(name string) bool) {
	if want == arbiter.WantNone {
		v.c.turn, v.failures, v.patience = time.Time{}, 0, patience{}
	}
	if !v.ballot.Running() || do == arbiter.Hold {
		return
	}
	renew := v.c.k.set.Timing.Renew
	free := !v.boundTo.IsZero() && !now.Before(v.boundTo) // who refused can promise now
	failed := free || v.ballot.Failed(gone) || !v.ballot.Until().After(now) && v.overdue(now)
	if do == arbiter.Obtain && !failed {
		return
	}
	v.withdraw()
	if failed {
		// Nodes that asked at the same time get different turns, and wait longer with each failure.
		v.failures = min(v.failures+1, maxLost)
		turn := renew / turns
		if w.Offered {
			turn /= haste
		}
		v.c.turn = now.Add(time.Duration((1+before(w))*v.failures) * turn)
		if at := v.boundTo.Add(time.Duration(before(w)) * turn); !v.boundTo.IsZero() && at.Before(v.c.turn) {
			v.c.turn = at // the members have said when they can promise
		}
	}
}

// withdraw gives back all promises of the round.
func (v *votes) withdraw() {
	v.ballot.End()
	id := v.c.k.NewRequest()
	for _, name := range v.ballot.Voters() {
		v.c.k.emit(Ask{arbiter.Request{ID: id, Kind: arbiter.RequestReleased, To: name, Claim: v.c.name, For: v.c.k.set.Name}})
	}
}

// Take returns the bid if this node has the promises, and its token is above all that the voters knew. If the
// token is too low, it asks again with a higher one: the members have promised already.
func (v *votes) Take(now time.Time, w grant.Wish, _ arbiter.Token) (arbiter.Token, bool) {
	above := v.c.Highest() < v.bid
	if above && v.ballot.Won() {
		return v.bid, true
	}
	if !above || v.overdue(now) {
		v.bidAbove(now, w.Priority)
	}
	return 0, true
}

// Lasts returns how long the promises bind by which this node may hold the claim.
func (c *Claim) Lasts() time.Duration {
	if c.votes == nil {
		return 0
	}
	return c.votes.ballot.lasts
}
