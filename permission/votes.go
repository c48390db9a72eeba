package permission

import (
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/status"
)

// A claim that is not held by a lease is held by votes, and several nodes may ask for them at the same time.
// Each node asks in its turn, by rank. A round that can no longer succeed ends at once and gives its votes
// back, so that they bind nobody.

const (
	// turns is how many nodes have their turn within a renewal period. One turn is long enough to ask all
	// others and get their answers.
	turns = 8
	// handoverSpeedup is how many times sooner a node asks again if the holder has released in its favour: nobody else
	// asks, and a member that refused has only not heard of the release yet.
	handoverSpeedup = 8
	// maxFailures limits how much longer a node waits for its next turn after failed rounds.
	maxFailures = 4
)

// voting is the members' votes as a source of permission.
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
		why := o.Lacks(name)
		voteLeft := o.Holds && k.leftVote(now, name)
		keepsAfterLoss := o.Holds && o.Lost != nil // a holder cannot wait until a voter stops abstaining
		if why != "" && !voteLeft {
			missing = append(missing, why)
		} else if keepsAfterLoss && k.mayAbstain(now, name) {
			missing = append(missing, name+" (it has just started)")
		}
	}
	c := grant.Chance{By: arbiter.ByPromises, Text: "by the votes of a majority"}
	c.After = grant.TakeOver(k.set.Mode, k.set.Timing, o.Advert, o.Down)
	const trips = 3 // the holder's last request, a round that comes too early, and the one that counts
	c.Lag = trips * k.rehearsal.took
	tooFew := len(names)-len(missing) < needed
	switch {
	case tooFew && o.Lost != nil: // they may well vote now
		return grant.Chance{Text: "the vote of " + strings.Join(missing, " and ") + " would be missing"}
	case tooFew:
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
	boundTo  time.Time     // when the last vote for another node ends that made a member refuse this round
	failures int           // consecutive rounds that failed
	timeout  timeout
}

func (v *votes) Grant(time.Time) grant.Grant {
	return grant.Grant{Until: v.ballot.Until(), By: arbiter.ByPromises}
}

func (v *votes) Obtain(now time.Time, w grant.Wish) (enough bool) {
	v.c.scheduleTurn(now, w)
	if !now.Before(v.c.turn) && !v.ballot.Running() {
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
	bond := v.c.Bound(now)
	if bond != (arbiter.Bond{}) {
		all = append(all, fencing.Evidence{Source: "promise", Who: v.c.k.set.Name, Says: bond.String()})
	}
	return all
}

// answered counts a member's answer.
func (v *votes) answered(now time.Time, a arbiter.Answer) {
	v.ballot.Answered(a)
	v.count()
	v.timeout.answered(a)
	votedForAnother := !a.Yes && a.Bind > 0 // Bind says for how much longer
	if votedForAnother && a.ID == v.ballot.id {
		v.boundTo = later(v.boundTo, now.Add(a.Bind))
	}
}

// scheduleTurn sets when this node may ask, unless that is set. The nodes that go first get time to take the claim.
func (c *Claim) scheduleTurn(now time.Time, w grant.Wish) {
	if c.turn.IsZero() {
		c.turn = now.Add(time.Duration(nodesAhead(w)) * c.k.set.Timing.Renew / turns)
	}
}

// nodesAhead returns how many other nodes go first.
func nodesAhead(w grant.Wish) int {
	if w.Offered {
		return 0
	}
	return w.Before
}

// Turn returns when this node may ask for the claim, or ask again; zero: not decided yet.
func (c *Claim) Turn() time.Time {
	v := c.votes
	awaitsBoundVoter := v != nil && v.ballot.Running() && !v.boundTo.IsZero()
	if awaitsBoundVoter {
		return v.boundTo
	}
	return c.turn
}

// bidAbove asks for votes with a token above all known ones.
func (v *votes) bidAbove(now time.Time, priority uint8) {
	v.bid = v.c.floor() + 1
	v.ask(now, v.bid, priority)
}

// Renew renews the votes, once in each renewal period, and at once if the claim has other addresses.
func (v *votes) Renew(now time.Time, h grant.Holding) grant.Holding {
	due := now.Sub(v.ballot.Asked()) >= v.c.k.set.Timing.Renew || v.c.has != v.asking
	if due && !h.Enough {
		v.ask(now, h.Token, h.Priority)
	}
	return h
}

// RenewAt returns when the next round is due; zero: the claim does without votes. Claims that have asked together thus stay together,
// and share their packets and the transactions of the gate.
func (v *votes) RenewAt(now, _ time.Time) time.Time {
	next := v.ballot.Asked().Add(v.c.k.set.Timing.Renew)
	if !next.After(now) {
		return time.Time{}
	}
	return next
}

// ask opens a round. A member that votes writes the token to disk first, and says which one it knew before.
// Any two sets of voters that are large enough share a member, so no two holdings get the same token.
func (v *votes) ask(now time.Time, token arbiter.Token, priority uint8) {
	k := v.c.k
	r := arbiter.Request{ID: k.NewRequest(), Kind: arbiter.RequestPromise, Claim: v.c.name, Priority: priority, Token: token}
	members, digest := k.roll.Members()
	r.Epoch = members.Epoch
	r.Members = digest
	r.Has = v.c.has
	// Earlier rounds stay open only if they have asked for the same. A late answer would otherwise cover an address that it never saw.
	repeats := v.c.busy && v.c.has == v.asking
	if repeats {
		r.Bind = v.ballot.renew(now, r.ID)
	} else {
		r.Bind = v.ballot.Open(now, r.ID)
	}
	v.boundTo = time.Time{}
	v.asking = v.c.has
	for _, name := range v.ballot.Voters() {
		if k.PromiseLeft(now, name) {
			v.ballot.Grant(name)
			continue
		}
		// A parting vote has stored no token, so a new holding by it could repeat one.
		if v.c.busy && k.pair.Covers(now, name, k.terms()) {
			k.pair.Rely(now)
			v.ballot.Grant(name) // it is asked all the same: it may be back
		}
		r.To = name
		k.emit(Ask{r})
	}
	v.count()
}

// count notes what the votes cover, if a round is won. All open rounds have asked for the same.
func (v *votes) count() {
	if v.ballot.wonAny() {
		v.c.covered = v.asking
	}
}

// timeout is how long a node that asks for a claim waits for the answers. At first that is short, because silence mostly
// means a lost packet.
type timeout struct {
	gaveUp uint64 // the last round that was given up for silence
	far    bool   // a vote has come after that: a voter is far away, or its disk is slow
}

// answered notes an answer to any request of this node.
func (p *timeout) answered(a arbiter.Answer) {
	lateVote := a.Yes && a.Bind > 0 && a.ID <= p.gaveUp
	if lateVote {
		p.far = true
	}
}

// overdue reports whether the answers to the present round have taken too long. More than half of the hold time is of no
// use: the permission would end before its first renewal is answered.
func (v *votes) overdue(now time.Time) bool {
	limit := v.c.k.set.Timing.Renew / 2
	if v.timeout.far {
		limit = v.c.k.set.Timing.Hold / 2
	}
	return now.Sub(v.ballot.Asked()) > limit
}

// noteTimeout notes that the present round is given up because it is overdue.
func (v *votes) noteTimeout() { v.timeout.gaveUp = max(v.timeout.gaveUp, v.ballot.id) }

// Review ends a round for a claim that is not held, if the round has failed or the claim is not wanted any
// more. gone reports whether a member has said that it is stopping.
func (c *Claim) Review(now time.Time, want arbiter.Want, do arbiter.Do, w Wish, gone func(name string) bool) {
	if c.votes != nil {
		c.votes.review(now, want, do, grant.Wish(w), gone)
	}
}

func (v *votes) review(now time.Time, want arbiter.Want, do arbiter.Do, w grant.Wish, gone func(name string) bool) {
	if want == arbiter.WantNone {
		v.c.turn = time.Time{}
		v.failures = 0
		v.timeout = timeout{}
	}
	if !v.ballot.Running() || do == arbiter.Hold {
		return
	}
	voterFreed := !v.boundTo.IsZero() && !now.Before(v.boundTo) // who has refused could vote in a new round
	refused := voterFreed || v.ballot.Failed(gone)
	permitted := v.ballot.Until().After(now)
	timedOut := !refused && !permitted && v.overdue(now)
	if timedOut {
		v.noteTimeout()
	}
	failed := refused || timedOut
	if do == arbiter.Obtain && !failed {
		return
	}
	v.withdraw()
	if failed {
		v.backOff(now, w)
	}
}

// backOff sets the next turn after a failed round. Nodes that asked at the same time get different turns, and wait longer with each
// failure. Otherwise they could split the votes again and again.
func (v *votes) backOff(now time.Time, w grant.Wish) {
	v.failures = min(v.failures+1, maxFailures)
	turn := v.c.k.set.Timing.Renew / turns
	if w.Offered {
		turn /= handoverSpeedup
	}
	v.c.turn = now.Add(time.Duration((1+nodesAhead(w))*v.failures) * turn)
	at := v.boundTo.Add(time.Duration(nodesAhead(w)) * turn)
	if !v.boundTo.IsZero() && at.Before(v.c.turn) {
		v.c.turn = at // the members have said when they can vote
	}
}

// withdraw gives back all votes of the round.
func (v *votes) withdraw() {
	v.ballot.End() // first: the release frees the voters, so no answer may count after it
	id := v.c.k.NewRequest()
	for _, name := range v.ballot.Voters() {
		v.c.k.emit(Ask{arbiter.Request{ID: id, Kind: arbiter.RequestReleased, To: name, Claim: v.c.name, For: v.c.k.set.Name}})
	}
}

// Take returns the bid if this node has the votes, and its token is above all that the voters knew. If the
// token is too low, it asks again with a higher one: the members have voted already.
func (v *votes) Take(now time.Time, w grant.Wish, _ arbiter.Token) (arbiter.Token, bool) {
	above := v.c.Highest() < v.bid // otherwise an earlier holding may have had the same token
	if above && v.ballot.Won() {
		return v.bid, true
	}
	timedOut := above && v.overdue(now)
	if timedOut {
		v.noteTimeout()
	}
	if !above || timedOut {
		v.bidAbove(now, w.Priority)
	}
	return 0, true
}

// Lasts returns how long the votes bind by which this node may hold the claim.
func (c *Claim) Lasts() time.Duration {
	if c.votes == nil {
		return 0
	}
	return c.votes.ballot.lasts
}
