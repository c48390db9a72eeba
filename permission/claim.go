package permission

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// Claim is this node's permission for one claim.
type Claim struct {
	k       *Keeper
	name    string
	tokens  *tokens
	ballot  *Ballot  // nil: this mode has no promises
	busy    bool     // this node has the claim, or is taking it
	has     string   // see Has
	things  []string // see Consists
	replies []reply  // answers that wait until the promise is on disk
	seat    seat
	linger  time.Time // until when a node that stops waits for its successor: see lingers
	asking  string    // has, as the present round of promises names it
	covered string    // has, as the last round that was won has named it

	bid       arbiter.Token // the token with which members were asked to let this node hold
	turn      time.Time     // no round is opened before this time; zero: not decided yet
	boundTo   time.Time     // when the last promise to another node ends that made a member refuse this round
	failures  int           // consecutive rounds that failed
	patience  patience
	told      string    // the node that was last reported to use another etcd cluster
	wordUntil time.Time // until when an operator's word permits the claim
	wordFrom  time.Time // with wordUntil: when the operator gave the word
	silentAt  time.Time // with wordUntil: when the witness was last silent, and so could not contradict the word
}

// Begin starts to keep the permission for a claim. At first there is none.
func (k *Keeper) Begin(name string) *Claim {
	c := &Claim{k: k, name: name, tokens: k.tokensOf(name)}
	if k.Needed() {
		names, needed := k.voters()
		c.ballot = NewBallot(k.set.Timing, names, needed)
	}
	k.claims[name], k.away = c, nil
	for _, o := range k.others {
		o.claims = nil // it may have a token that was not kept
	}
	return c
}

// End forgets a claim that a reload has removed, but keeps its tokens.
func (k *Keeper) End(name string) {
	if c := k.claims[name]; c != nil {
		c.tokens.known = c.Highest()
		c.Consists(nil)
		delete(k.claims, name)
		k.away = nil
	}
}

// Until returns until when this node may hold the claim, and on what grounds. The instant may have passed: then
// the permission has expired.
func (c *Claim) Until(now time.Time) (until time.Time, by arbiter.By) {
	until, by = c.ordinary()
	if c.k.Needed() && c.wordUntil.After(until) && c.Vouched(now) {
		until, by = c.wordUntil, arbiter.ByWord
	}
	return until, by
}

// Permitted reports whether this node may hold the claim at this time.
func (c *Claim) Permitted(now time.Time) bool {
	until, _ := c.Until(now)
	return !c.k.Needed() || until.After(now)
}

// leasedUntil returns when the lease of the witness expires; false: none was granted.
func (c *Claim) leasedUntil() (time.Time, bool) {
	if c.k.lease == nil {
		return time.Time{}, false
	}
	_, until, ok := c.k.lease.Permission(c.name)
	return until, ok
}

// leased reports whether this node has a lease that has not expired.
func (c *Claim) leased(now time.Time) bool {
	until, ok := c.leasedUntil()
	return ok && until.After(now)
}

// Lease returns what the witness says about the claim.
func (c *Claim) Lease(now time.Time) arbiter.Lease {
	if c.k.lease == nil {
		return arbiter.Lease{}
	}
	s := c.k.lease.Standing(now, c.name)
	l := arbiter.Lease{Free: s.At, Holder: s.Holder, Token: s.Token}
	if s.Holder != c.k.set.Name && !s.Released {
		l.Theirs = s.Token
	}
	switch s.State {
	case witness.Mine:
		l.State = arbiter.LeaseMine
	case witness.Free:
		l.State = arbiter.LeaseFree
	case witness.Waiting:
		l.State = arbiter.LeaseWaiting
	case witness.Unknown:
	}
	if l.State != arbiter.LeaseMine && c.k.Silent(now) {
		l.State = arbiter.LeaseSilent
	}
	return l
}

// Seen reports whether this version of the claim's record at the witness is the one that is known here.
func (c *Claim) Seen(version int64) bool {
	return c.k.lease != nil && c.k.lease.Version(c.name) == version
}

// Holder returns the other node that holds the claim according to the witness or the bucket, and when that node last renewed;
// empty: there is none.
func (c *Claim) Holder(now time.Time) (name string, renewed time.Time) {
	if c.k.Bucket != nil {
		return c.k.Bucket.holder(c.name)
	}
	if c.k.lease == nil {
		return "", time.Time{}
	}
	s := c.k.lease.Standing(now, c.name)
	if s.Holder == "" || s.Released || s.Holder == c.k.set.Name {
		return "", time.Time{}
	}
	renewed, _ = c.k.lease.Beat(s.Holder)
	return s.Holder, renewed
}

// Bound returns the node to which this node has promised the claim, or something that is in it.
func (c *Claim) Bound(now time.Time) arbiter.Bond {
	if c.ballot == nil || c.k.promises == nil { // promises is nil before Start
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

// Asked returns when the members were last asked for promises, and who has not promised and why; zero: this
// mode has no promises, or no member was asked yet.
func (c *Claim) Asked() (at time.Time, missing string) {
	if c.ballot == nil {
		return time.Time{}, ""
	}
	return c.ballot.Asked(), c.ballot.Missing()
}

// Take begins a holding and returns its token. The token has to be on disk before anything of the claim is put
// on this host. False: not yet, the permission is still being asked for.
func (c *Claim) Take(now time.Time, w Wish) (arbiter.Token, bool) {
	k, token := c.k, c.floor()+1
	switch {
	case c.leased(now):
		token, _, _ = k.lease.Permission(c.name)
		// An equal token heard in the mesh belongs to another node: the witness has granted this one only now.
		if c.Outdated(now, token) || token <= c.tokens.bar {
			c.GiveBack(now, k.set.Name)
			// Take again at once: the others have seen the first take, which has used up any offer to this node.
			k.lease.Take(c.name, c.floor())
			return 0, false
		}
	case c.seated(now):
		token = c.seat.token
	case k.Needed() && !c.Vouched(now):
		if !c.bidStands(now, w) {
			return 0, false
		}
		token = c.bid
	case c.Vouched(now):
		token = c.wordToken()
	}
	c.busy, c.seat.token, c.tokens.held = true, token, max(c.tokens.held, token)
	if k.lease != nil {
		k.lease.Use(c.name) // not earlier: a claim that is not taken after all would never be released at the witness
	}
	return token, true
}

// Adopt continues a holding that a previous run has left in place, with its token and the instant until which its
// promises permit it. They bind for lasts.
func (c *Claim) Adopt(token arbiter.Token, promised time.Time, lasts time.Duration) {
	c.busy, c.tokens.known, c.covered = true, max(c.tokens.known, token), c.has
	if c.k.lease != nil {
		c.k.lease.Use(c.name)
	}
	if c.ballot != nil {
		c.ballot.Adopt(promised, lasts)
		c.k.retimed = c.k.retimed || lasts != c.k.set.Timing.Wait
	}
}

// Renew extends the permission for a claim that is held with the token. The lease renews itself. If the claim
// was taken while the witness was silent, Renew also takes the lease as soon as that is possible. It returns
// the token of the permission, which may be higher than before.
func (c *Claim) Renew(now time.Time, token arbiter.Token, priority uint8) arbiter.Token {
	k := c.k
	c.renewWord(now)
	if k.lease == nil {
		if c.ballot != nil {
			c.askAgain(now, token, priority)
			c.renewSeat(now, token)
		}
		return token
	}
	granted, until, _ := k.lease.Permission(c.name)
	leased := until.After(now)
	if !c.leased(now) {
		leased, granted = false, token
		k.lease.Take(c.name, token-1)
	}
	// Promises are needed, too, while the witness answers but has not renewed this claim for some time: its
	// store may have been replaced twice, or its answers may come too late.
	if k.Silent(now) || !leased || until.Sub(now) < 2*k.set.Timing.Renew {
		c.askAgain(now, token, priority)
	}
	return max(token, granted)
}

// RenewAt returns when Renew has to be called again for a permission that lasts until then. A lease that is renewed in time
// needs nothing.
func (c *Claim) RenewAt(now, until time.Time) time.Time {
	renew := c.k.set.Timing.Renew
	if c.k.Bucket != nil {
		return sooner(later(c.ballot.Asked().Add(renew), now.Add(time.Millisecond)), c.seatDue(now))
	}
	if c.k.lease == nil {
		return now.Add(renew)
	}
	return later(now.Add(renew), until.Add(-2*renew))
}

// Lasts returns how long the promises bind by which this node may hold the claim.
func (c *Claim) Lasts() time.Duration {
	if c.ballot == nil {
		return 0
	}
	return c.ballot.lasts
}

// Kept returns when the lease and the promises end by which the claim is held with the token, for the next run
// of this program. An error says why the claim cannot be left in place for it.
func (c *Claim) Kept(now time.Time, token arbiter.Token) (leased, promised time.Time, err error) {
	if c.ballot != nil {
		promised = later(c.ballot.Until(), c.seat.until)
	}
	if c.k.lease != nil {
		granted, until, ok := c.k.lease.Permission(c.name)
		// A lower token is no obstacle. The claim was taken by promises while that lease was on its way, and the next run asserts the higher one.
		if ok && granted > token {
			return leased, promised, errors.New("it is getting another token")
		}
		if ok {
			leased = until
		}
	}
	switch _, by := c.Until(now); {
	case !c.Permitted(now):
		return leased, promised, errors.New("its permission has just ended")
	case c.k.Needed() && c.Vouched(now):
		return leased, promised, errors.New("it is held by an operator's word alone, which ends with this program: wait until the witness or the other nodes are back")
	case by == arbiter.ByPromises && c.absent(now) != "":
		return leased, promised, fmt.Errorf("it is held by what %s promised when it stopped, and only this program knows of that: wait until the witness or %[1]s is back", c.absent(now))
	}
	return leased, promised, nil
}

// Drop cancels a take that has not been sent yet: this node does not want the claim now.
func (c *Claim) Drop() {
	c.seat = seat{}
	if c.k.lease != nil {
		c.k.lease.Drop(c.name)
	}
}

// GiveBack ends this node's permission in favour of the node to, or of any node if to is empty. Nothing of the
// claim may be left on this node.
func (c *Claim) GiveBack(now time.Time, to string) {
	if c.k.lease != nil {
		c.k.lease.Release(c.name, to)
		c.k.lease.Hasten(now)
	}
	if c.ballot != nil {
		c.ballot.End()
	}
	c.wordUntil, c.seat = time.Time{}, seat{}
	if to != "" {
		c.linger = now.Add(lingerFor)
	}
}

// Free says that the claim is released completely: this node may promise it to others again.
func (c *Claim) Free() { c.busy = false }

// Releasing reports whether it is worth waiting until the witness confirms a release. The other nodes learn of
// the release from the witness. Once the lease has expired they do not need it, and while the witness is silent
// this node has to tell them itself.
func (c *Claim) Releasing(now time.Time) bool {
	l := c.k.lease
	if l == nil || !l.Releasing(c.name) || c.k.Silent(now) {
		return false
	}
	_, until, _ := l.Permission(c.name)
	return now.Before(until)
}

// Behind reports whether the witness answers but does not show this node as the holder: it was silent when the
// claim was taken, or has lost its data.
func (c *Claim) Behind(now time.Time) bool {
	return c.k.lease != nil && !c.k.Silent(now) && !c.leased(now)
}

// Doubtful reports whether a take that this node has sent may still take effect at the witness. Until the
// outcome is known, this node promises the claim to nobody.
func (c *Claim) Doubtful() bool { return c.k.lease != nil && c.k.lease.Unsettled(c.name) }

// Owed reports whether this node, which is stopping, still owes the witness a release: the witness shows it as
// the holder, or may do so soon. Without the release the other nodes would wait until the lease expires. With a bucket it
// owes its successor a promise.
func (c *Claim) Owed(now time.Time) bool {
	return c.lingers(now) || c.k.lease != nil && now.Before(c.k.stopBy) && (c.Doubtful() || c.k.lease.Releasing(c.name))
}

// Waits returns when the claim becomes free at the witness, if nothing changes; zero: no lease has to expire first.
func (c *Claim) Waits(now time.Time) time.Time {
	if c.k.lease == nil {
		return time.Time{}
	}
	if s := c.k.lease.Standing(now, c.name); s.State == witness.Waiting {
		return s.At
	}
	return time.Time{}
}

// FormerMayRun reports whether guarded services of an earlier holder may still be stopping. limit is the
// longest time that they need for it. offered means that the last holder has let go, and that no services of an
// earlier holder were left then either.
func (c *Claim) FormerMayRun(now time.Time, limit time.Duration, offered bool) bool {
	k := c.k
	switch {
	case !k.Needed():
		return false
	case k.lease == nil || c.Vouched(now): // by an operator's word nobody has promised anything
		return !offered
	case !c.leased(now):
		return !offered && k.roll.Departed(now, limit) // otherwise all other nodes have promised, so none of them runs the services
	}
	// The witness does not know of a holding by promises, and this node does not know to whom its previous run
	// promised the claim. A witness that was restored does not know of the last holdings. Who let go of it knows.
	_, unreleased := k.lease.TakenFrom(c.name)
	unknown := now.Sub(k.started) < k.configured().Wait+limit || witness.Forgotten(k.lease, now, limit)
	return unreleased || k.promises.Owing(c.name) || !offered && unknown
}

// FormerStopped reports whether all that FormerMayRun was about has ended since: the nodes that could still run services of the
// claim have let go of it.
func (c *Claim) FormerStopped(now time.Time, limit time.Duration) bool {
	return c.leased(now) && !c.FormerMayRun(now, limit, false)
}

// FormerReleased reports whether the word of the last holder, that no services were left when it let go, is all that was missing.
// A word that is not recent does not count while the witness may have lost a later holding.
func (c *Claim) FormerReleased(now time.Time, limit time.Duration, recent bool) bool {
	return (recent || c.k.lease == nil || !witness.Forgotten(c.k.lease, now, limit)) && !c.FormerMayRun(now, limit, true)
}

// AllAnswer reports whether only members can have anything of the claim, so that nothing of it is left when all
// of them say so. A node that was removed may have it until its permission has ended and limit has passed.
func (c *Claim) AllAnswer(now time.Time, limit time.Duration) bool {
	return !c.k.roll.Departed(now, limit)
}

// Settled says that no other node has anything of the claim any more, whoever held it before.
func (c *Claim) Settled() {
	if c.k.promises != nil {
		c.k.promises.Settle(c.name)
	}
	if c.k.lease != nil {
		c.k.lease.Settle(c.name)
	}
}

// Unsettle says that another node may still have something of the claim, which is about to be given back: the next
// holder will wait as if nobody had released it.
func (c *Claim) Unsettle() {
	if c.k.lease != nil {
		c.k.lease.Unsettle(c.name)
	}
}

// Released handles a member's message that it has let go of the claim and has verified that.
func (c *Claim) Released(now time.Time, r arbiter.Request) {
	ReleasedFormer(c.k, r)
	if c.k.lease != nil {
		c.k.lease.Hasten(now)
	}
}

// ReleasedFormer is the part of Released that also concerns a claim which a reload has removed here. Its promise would keep this node from
// the same addresses in another claim.
func ReleasedFormer(k *Keeper, r arbiter.Request) {
	k.sawHolding(r.Claim, r.Token)
	if k.promises != nil {
		k.promises.Release(r)
	}
}

// OutOfReach says which members keep this node from getting permission now; empty: it can get permission. lacks returns
// the name of a member that cannot promise, with the reason if it is reachable; empty: it can.
func (k *Keeper) OutOfReach(now time.Time, lacks func(name string) string) string {
	if !k.Needed() || k.lease != nil && !k.Silent(now) || k.BucketVotes() {
		return ""
	}
	names, needed := k.voters()
	var silent []string
	for _, name := range names {
		if name = lacks(name); name != "" {
			silent = append(silent, name)
			needed++
		}
	}
	switch {
	case needed <= len(names):
		return ""
	case k.lease != nil:
		return fmt.Sprintf("the witness is silent, and %s cannot promise", strings.Join(silent, ", "))
	case k.Bucket != nil:
		return fmt.Sprintf("the bucket cannot vote, and %s cannot promise", strings.Join(silent, ", "))
	}
	return "unreachable: " + strings.Join(silent, ", ")
}
