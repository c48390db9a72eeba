package permission

import (
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/status"
)

// This file gets permission for a claim by the votes of the other members: a majority in mode quorum, or all other nodes in mode lease
// while the witness is unreachable. A vote, also called a promise, "binds" its voter, who may not vote for another node until the vote
// expires or is given back. Each new holding needs a higher fencing token than all before it.
//
// If several nodes asked at once, they could split the votes so that nobody wins. So each node asks in its turn, best rank first, and a
// round that can no longer succeed gives its votes back at once. grant.Source and grant.Permit document the methods.
//
// A ballot counts the answers to one round. A claim is "busy" while this node has it or is taking it, and c.floor is the token that the
// next holding has to exceed. Timing.Renew is the time between two renewals, and Timing.Hold is how long a won round permits the node to
// hold.

const (
	// turns is how many nodes have their turn within a renewal period. One turn is long enough to ask all
	// others and get their answers.
	turns = 8
	// handoverSpeedup is how many times sooner a node retries if the holder has handed the claim to it. No other node competes then, and a
	// member that has refused has merely not heard of the release yet.
	handoverSpeedup = 8
	// maxFailures limits how much longer a node waits for its next turn after failed rounds.
	maxFailures = 4
)

// voting is the members' votes as a source of permission.
type voting struct {
	grant.Passive
	k *Keeper
}

// Begin sets up the voting for one claim, and returns the object through which the claim asks for votes.
func (v *voting) Begin(claim string) grant.Permit {
	c := v.k.claims[claim]
	names, needed := v.k.voters()
	c.votes = &votes{c: c, ballot: NewBallot(v.k.set.Timing, names, needed)}
	return c.votes
}

// Could forecasts for the status whether o.Node would get enough votes if everything in o.Lost failed, and how soon.
func (v *voting) Could(now time.Time, o grant.Outlook) grant.Chance {
	k := v.k
	// names lists the other members that may vote, and needed says how many of their votes a node has to get.
	names, needed := k.voters()
	var missing []string
	for _, name := range names {
		if name == o.Node {
			name = k.set.Name // the forecast is for another node, so this node is a voter in its place
		}
		// Lacks names the member if it could not vote after the loss, and returns "" if it could. A member that has shut down may have left
		// its vote behind (see ask), but the forecast counts such a vote only for a node that already holds.
		why := o.Lacks(name)
		voteLeft := o.Holds && k.leftVote(now, name)
		// A voter that has just started abstains for a while, and a holder's permission would expire during that time.
		keepsAfterLoss := o.Holds && o.Lost != nil
		if why != "" && !voteLeft {
			missing = append(missing, why)
		} else if keepsAfterLoss && k.mayAbstain(now, name) {
			missing = append(missing, name+" (it has just started)")
		}
	}
	c := grant.Chance{By: arbiter.ByPromises, Text: "by the votes of a majority"}
	c.After = grant.TakeOver(k.set.Mode, k.set.Timing, o.Advert, o.Down)
	const trips = 3 // round trips: the holder's last request, a round that comes too early, and the successful one
	// rehearsal.took is the round trip to the slowest voter, as measured by the node's periodic test question.
	c.Lag = trips * k.rehearsal.took
	tooFew := len(names)-len(missing) < needed
	switch {
	case tooFew && o.Lost != nil: // the voters are fine now, and only the assumed failure would remove them
		return grant.Chance{Text: "the vote of " + strings.Join(missing, " and ") + " would be missing"}
	case tooFew:
		return grant.Chance{Text: strings.Join(missing, ", ") + " cannot vote"}
	// absent names a node that has shut down, and whose vote still counts.
	case o.Holds && k.absent(now) != "":
		c.Text = "by the votes of all other nodes: " + k.absent(now) + " has shut down, and left its vote"
	case needed == len(names):
		c.Text = "by the votes of all other nodes, for as long as they all answer"
	}
	return c
}

// votes is the state of the voting for one claim.
type votes struct {
	grant.Passive
	c        *Claim
	ballot   *Ballot
	asking   string        // the addresses and services (Claim.has) that the current round asks for
	bid      arbiter.Token // the fencing token that this node has proposed for its new holding
	boundTo  time.Time     // when the voters that refused this round are free of their votes for another node
	failures int           // consecutive rounds that failed
	timeout  timeout
}

// Grant returns until when the rounds that this node has won permit it to hold the claim. That time may be in the past.
func (v *votes) Grant(time.Time) grant.Grant {
	return grant.Grant{Until: v.ballot.Until(), By: arbiter.ByPromises}
}

// Obtain opens a round if it is this node's turn and no round is open. The result tells the caller not to ask any further source of
// permission, and does not mean that permission was given. It is always true, because the votes are the last source.
func (v *votes) Obtain(now time.Time, w grant.Wish) (enough bool) {
	v.c.scheduleTurn(now, w)
	if !now.Before(v.c.turn) && !v.ballot.Running() {
		v.bidAbove(now, w.Priority)
	}
	return true
}

// GiveBack closes the ballot when this node releases the claim, so that a late vote cannot permit it again.
func (v *votes) GiveBack(time.Time, string) { v.ballot.End() }

// Evidence says in words whether enough members vote for this node, for the status and the fencing history. by is the kind of permission
// that the node currently goes by.
func (v *votes) Evidence(now time.Time, by arbiter.By) []fencing.Evidence {
	all := []fencing.Evidence{{Source: "promise", AgeMS: status.Age(now, v.ballot.Asked()), Says: "not enough members vote for this node"}}
	if by == arbiter.ByPromises && v.ballot.Until().After(now) {
		all[0].Says = "enough members vote for this node"
	} else if missing := v.ballot.Missing(); missing != "" {
		all[0].Says += ": " + missing
	}
	// A bond is this node's own vote for another node. While that vote lasts, this node may not take the claim.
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

// scheduleTurn sets when this node may ask for the claim, unless that is already set. Each better-ranked node gets one turn before it.
func (c *Claim) scheduleTurn(now time.Time, w grant.Wish) {
	if c.turn.IsZero() {
		c.turn = now.Add(time.Duration(nodesAhead(w)) * c.k.set.Timing.Renew / turns)
	}
}

// nodesAhead returns how many other nodes go first.
func nodesAhead(w grant.Wish) int {
	// If the last holder has released the claim in favour of this node (Offered), the others stand back, whatever their rank.
	if w.Offered {
		return 0
	}
	return w.Before
}

// Turn returns when this node may ask for the claim, or ask again. It returns the zero time if that has not been decided yet. If a member
// has refused the open round because it has voted for another node, Turn returns when that vote expires.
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

// Renew asks for new votes once in each renewal period, unless a lease makes them unnecessary. It asks at once if a reload has changed the
// claim's addresses, because the existing votes do not cover the new ones.
func (v *votes) Renew(now time.Time, h grant.Holding) grant.Holding {
	// h.Enough is set if the witness has been renewing the lease in time. The lease is asked first, and passes h on to this method.
	due := now.Sub(v.ballot.Asked()) >= v.c.k.set.Timing.Renew || v.c.has != v.asking
	if due && !h.Enough {
		v.ask(now, h.Token, h.Priority)
	}
	return h
}

// RenewAt returns when the next round is due, or the zero time if the claim is not being renewed by votes. It counts from the last round,
// so that claims which have asked together stay together, and share their packets and their updates of the kernel's packet filter.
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
	// Late answers to earlier rounds still count, but only if those rounds asked for the same addresses. Otherwise a vote given before a
	// reload would permit an address that the voter never saw.
	repeats := v.c.busy && v.c.has == v.asking
	if repeats {
		r.Bind = v.ballot.renew(now, r.ID)
	} else {
		r.Bind = v.ballot.Open(now, r.ID)
	}
	v.boundTo = time.Time{}
	v.asking = v.c.has
	for _, name := range v.ballot.Voters() {
		// A node that has shut down cannot answer, but may have left one of two kinds of vote. The first is the "lasting vote", which a
		// node leaves if the witness is unreachable, and which counts until the witness is back.
		//
		// A lasting vote may begin a new holding, although the absent voter cannot store the new token. That is safe because the returning
		// voter takes nothing until it has heard from every other node, directly or through the witness, and so learns the token first.
		if k.PromiseLeft(now, name) {
			v.ballot.Grant(name)
			continue
		}
		// The second kind is the "parting vote", which a node of a pair can leave at any other clean shutdown. It may only renew a holding
		// (busy), because the returning voter waits only for a limited time. Suppose that n1 began a holding with token 8 while n2 was off.
		// After its wait, n2 could take the claim without having heard from n1, and use token 8 again.
		//
		// Covers reports whether a parting vote is valid now, given this node's list of members and its timing (terms).
		if v.c.busy && k.pair.Covers(now, name, k.terms()) {
			// A returning voter stops waiting when this node tells it that its vote has ended. Rely holds that message back until the
			// permission from this round has expired.
			k.pair.Rely(now)
			v.ballot.Grant(name) // the request is still sent, because the node may be back
		}
		r.To = name
		k.emit(Ask{r})
	}
	v.count()
}

// count records that the permission covers the addresses and services that were asked for, once enough members have voted. The votes may be
// those of the current round, or late ones for an earlier round that asked for the same.
func (v *votes) count() {
	if v.ballot.wonAny() {
		v.c.covered = v.asking
	}
}

// timeout decides how long a candidate waits for the answers to a round. The wait is short at first, because silence usually means a lost
// packet. It becomes longer once a vote has arrived too late, or a slow voter would make every round fail.
type timeout struct {
	gaveUp uint64 // the last round that was given up because answers were missing
	far    bool   // a vote for such a round came later, so a voter is far away or has a slow disk
}

// answered notes an answer to any request of this node.
func (p *timeout) answered(a arbiter.Answer) {
	// Only a vote has a Bind. A yes without one answers a different kind of request.
	lateVote := a.Yes && a.Bind > 0 && a.ID <= p.gaveUp
	if lateVote {
		p.far = true
	}
}

// overdue reports whether the answers to the current round have taken too long. The limit is at most half of the hold time, because a
// permission that arrived later would expire before its first renewal could be answered.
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
	// want says why this node would take the claim, and is WantNone if it has no reason to. do is the arbiter's decision: Hold if the node
	// has permission, and Obtain if it should go on asking. With any other decision the votes have to be given back.
	if want == arbiter.WantNone {
		v.c.turn = time.Time{}
		v.failures = 0
		v.timeout = timeout{}
	}
	// A node that has won a round with too low a token is permitted, but has to win another round before it can take the claim. If that
	// round fails, the votes are of no use.
	permitted := v.ballot.Until().After(now)
	wonInVain := permitted && v.ballot.Failed(gone)
	aboutToTake := do == arbiter.Hold && !wonInVain
	if !v.ballot.Running() || aboutToTake {
		return
	}
	voterFreed := !v.boundTo.IsZero() && !now.Before(v.boundTo) // a member that has refused could vote in a new round
	// Failed means that so many voters have refused or shut down that the rest cannot win the round.
	refused := voterFreed || v.ballot.Failed(gone)
	timedOut := !refused && !permitted && v.overdue(now)
	if timedOut {
		v.noteTimeout()
	}
	failed := refused || timedOut
	if do == arbiter.Obtain && !failed { // the round is still wanted, and may yet be won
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
	v.ballot.End() // this comes first: the release frees the voters, so no late answer may count after it
	id := v.c.k.NewRequest()
	for _, name := range v.ballot.Voters() {
		v.c.k.emit(Ask{arbiter.Request{ID: id, Kind: arbiter.RequestReleased, To: name, Claim: v.c.name, For: v.c.k.set.Name}})
	}
}

// Take returns the proposed token if this node has won the round and the token is higher than any that the voters knew. Otherwise it
// returns 0, and the caller has to try again later. If the token was too low or the round is overdue, Take also opens a new round at once,
// without waiting for a turn.
//
// The second result does not mean success. It tells the caller not to ask any further source of permission, and is always true because the
// votes are the last source.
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

// Lasts returns for how long the voters are bound by the votes that let this node hold the claim, or 0 if the mode has no votes.
func (c *Claim) Lasts() time.Duration {
	if c.votes == nil {
		return 0
	}
	return c.votes.ballot.lasts
}
