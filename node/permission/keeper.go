package permission

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/node/permission/membership"
	"github.com/solovip/solovip/node/permission/stopvote"
	"github.com/solovip/solovip/node/permission/tokens"
	"github.com/solovip/solovip/node/permission/trust"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// Settings configures a Keeper.
type Settings struct {
	Name    string // of this node
	Witness bool   // a mesh witness: it votes, holds nothing, and does not use the witness's etcd
	Mode    arbiter.Mode
	Members arbiter.Members // as the configuration lists them, with this node
	Timing  witness.Timing  // in ModeLease and ModeQuorum; must pass Check
	// Bucket names the object that is the third voter of a pair in ModeQuorum; empty: there is none.
	Bucket string
	// Parting is the vote that this node leaves at a clean stop. Its Bind is not used, and For 0 means PartingFor.
	Parting arbiter.PartingVote
	// Source is a source of permission that is asked before those of the mode; nil: there is none.
	Source grant.Source
}

// Restored is what previous runs of this node have left on its disk.
type Restored struct {
	Enrolled    Enrolled
	Tokens      map[string]arbiter.Token // the highest token on disk of each claim
	Incarnation uint64                   // of this run; it grows with each run
	Before      uint64                   // the last incarnation that the disk knows; 0: none
	Lost        bool                     // what earlier runs have promised is not known: see Bound
	Beat        uint64                   // roughly how many renewals of this node the witness had seen; 0: not known
	Bind        time.Duration            // how long a promise of a previous run may bind this one at most
	Left        bool                     // the node stopped while the witness was silent: see leave.go
	Owed        []Debt                   // with Left: the nodes that may rely on that, besides all present members
	Parting     arbiter.PartingVote      // with Left: what was left is only this vote, to the node in Owed; see parting.go
	Trusted     uint64                   // the etcd cluster that was the witness; 0: not known
	// Held are the leases of the claims that the previous run has left in place for this one.
	Held map[string]witness.Grant
	// Settled are the claims of which nothing was left on any other node, as far as the previous run knew.
	Settled map[string]bool
	Runs    succession.Kept // who last ran the guarded services
}

// Keeper keeps one node's permission to hold claims. It is not safe for concurrent use.
type Keeper struct {
	Runs   *Runs
	Bucket *Bucket // nil: there is none

	roster
	binding

	tokens *tokens.Table
	starts map[string]uint64 // by node: its newest incarnation that the witness has shown

	// The votes that are left at a stop.
	shutdown stopvote.Shutdown
	debts    stopvote.Debts
	disk     stopvote.Disk
	pair     *stopvote.Pair
	ownVote  stopvote.OwnVote

	sources []grant.Source // in the order in which they are asked
	lease   *leases        // one of them; nil: the mode has no lease
	forcing *forcing       // another one

	set         Settings
	emit        func(Action)
	incarnation uint64
	started     time.Time
	stopBy      time.Time // when stopping: how long to wait for a swap that is in flight
	quietUntil  time.Time // nothing is taken before: a member may still rely on a promise of a previous run
	fresh       time.Duration
	request     uint64
	rehearsal   rehearsal
	retimed     bool // there may be promises from before a change of the timing
	claims      map[string]*Claim
	in          map[string][]*Claim // by address or service: the claims that have it; two while a reload moves it
}

// other is what the Keeper knows about another node.
type other struct {
	seen    time.Time             // when its latest report came
	leaving bool                  // its latest report said that it is stopping
	store   uint64                // as Report.Store
	wait    time.Duration         // how long others have to wait after its last renewal
	vote    stopvote.LastingVote  // which it has left at its stop
	met     bool                  // it has answered a request of this run
	claims  []arbiter.ClaimReport // as it last reported them: what they say has been learned
}

// freshFor is how long a node's report counts as current. Several reports are sent in that time.
const freshFor = membership.FreshFor

// New returns a Keeper that has no permission for anything. The Keeper calls emit from within its methods.
func New(set Settings, kept Restored, emit func(Action)) (*Keeper, error) {
	k := &Keeper{set: set, emit: emit, fresh: freshFor, request: kept.Incarnation, claims: map[string]*Claim{}, in: map[string][]*Claim{}}
	k.incarnation = kept.Incarnation
	k.roster = roster{others: map[string]*other{}, strangers: map[string]time.Time{}}
	k.binding = binding{storedAnyRun: max(kept.Bind, kept.Enrolled.Outlast), diskLostVotes: kept.Lost || kept.Before == 0}
	k.tokens = tokens.NewTable(kept.Tokens)
	k.starts = map[string]uint64{}
	k.disk = stopvote.NewDisk(kept.Incarnation, kept.Before, kept.Beat)
	k.pair = stopvote.NewPair(stopvote.Self{Name: set.Name, Run: kept.Incarnation, IsWitness: set.Witness, Votes: k.Needed()})
	k.forcing = &forcing{k: k}
	if !k.Needed() {
		if kept.Enrolled.Members.Mode.Permits() && !kept.untouched(set.Witness) {
			k.agreedBefore = kept.Enrolled.Members
		}
		kept.Enrolled = Enrolled{} // this mode needs no agreement
	}
	if kept.untouched(set.Witness) {
		kept.Enrolled = Enrolled{Revision: kept.Enrolled.Revision, Apart: kept.Enrolled.Apart} // as at a first start
	}
	k.Runs = newRuns(k, kept.Runs)
	k.beginRoll(set.Members, kept.Enrolled)
	k.restoreVotes(kept)
	if !k.Needed() {
		k.sources = []grant.Source{k.forcing}
		return k, nil
	}
	if err := set.Timing.Check(); err != nil {
		return nil, err
	}
	// The last report of a dead holder must not delay a takeover for longer than its permission lasts. But a member must count
	// as heard between two reports: for faster timings see Claim.Outlived.
	k.fresh = min(freshFor, max(set.Timing.Hold, witness.Fast().Hold))
	k.sources = k.sourcesOfMode(kept)
	return k, nil
}

// sourcesOfMode returns the sources of a mode that needs permission.
func (k *Keeper) sourcesOfMode(kept Restored) (all []grant.Source) {
	set := k.set
	if set.Source != nil {
		all = append(all, set.Source)
	}
	switch {
	case set.Mode == arbiter.ModeQuorum && set.Bucket != "":
		k.Bucket = &Bucket{k: k, name: set.Bucket, pacer: bucket.Pacer{Node: set.Name}}
		all = append(all, bucketSource{k.Bucket})
	case set.Mode == arbiter.ModeLease && !set.Witness:
		k.lease = &leases{k: k, noted: trust.NewWitness(kept.Trusted), Lease: witness.NewLease(witness.Config{
			Node: set.Name, Incarnation: kept.Incarnation, Timing: set.Timing, Held: kept.Held, Settled: kept.Settled, Trusted: kept.Trusted, ByMembers: true,
		})}
		witness.TellRuns(k.lease.Lease, k.Runs.list)
		all = append(all, k.lease)
	}
	return append(all, k.forcing, &voting{k: k})
}

// untouched reports whether the member has taken no part in its cluster yet: it has promised nothing, voted for
// no list and held nothing. (The tokens of a witness do not count: it holds nothing, and has only heard of them.)
func (r Restored) untouched(witness bool) bool {
	founded := r.Enrolled.Members.Mode == arbiter.ModeQuorum && !r.Enrolled.Founding
	return !founded && r.Enrolled.Members.Epoch == 0 && r.Enrolled.Next == (arbiter.Proposal{}) && r.Bind == 0 && (witness || len(r.Tokens) == 0)
}

// untouched reports the same for the running member.
func (k *Keeper) untouched() bool {
	now := Restored{Enrolled: Enrolled(k.agreement.Draft()), Bind: k.storedAnyRun, Tokens: map[string]arbiter.Token{}}
	if k.promises != nil {
		now.Bind = max(now.Bind, k.promises.Longest())
	}
	for _, name := range k.tokens.Names() {
		t := k.tokens.Of(name)
		busy := k.claims[name] != nil && k.claims[name].busy
		if t.Used() || busy {
			now.Tokens[name] = t.Stored()
		}
	}
	return now.untouched(k.set.Witness)
}

// Wait returns how long others have to wait after this node's last renewal before they take what it holds. It may hold by
// a permission from before a Retime.
func (k *Keeper) Wait(now time.Time) time.Duration {
	wait := k.set.Timing.Wait
	if !k.retimed {
		return wait
	}
	for _, c := range k.claims {
		if c.votes != nil && now.Before(c.votes.ballot.until) {
			wait = max(wait, c.Lasts())
		}
	}
	return wait
}

// Needed reports whether a claim may be held with a permission only, which has a deadline.
func (k *Keeper) Needed() bool { return k.set.Mode.Permits() }

// Fresh returns how long a node's report counts as current.
func (k *Keeper) Fresh() time.Duration { return k.fresh }

// Counts returns how long the last report of a node says what it may hold; wait is the one in that report. Without a witness
// nothing else says so, and the node may hold for that long after it was last heard.
func (k *Keeper) Counts(wait time.Duration) time.Duration {
	if !k.Voting() {
		return k.fresh
	}
	return k.fresh + max(wait, k.set.Timing.Wait)
}

// Voting reports whether a majority of the members decides, and no witness does.
func (k *Keeper) Voting() bool { return k.set.Mode == arbiter.ModeQuorum }

// Start begins to give promises and to ask for them.
func (k *Keeper) Start(now time.Time) {
	k.started = now
	if k.lease != nil {
		k.lease.Limit(now)
	}
	k.promises = NewPromises(k.inheritVotes(now))
	if k.diskLostVotes && k.Voting() {
		k.promises.lost = now
	}
	k.roll.Start(now, max(k.storedAnyRun, k.set.Timing.Wait))
	k.awaitOwnVote()
	if k.debts.VoteOut() {
		k.storeLastingVote(k.debts.Owed()) // store the names now: the next list of members may lack one of them
	}
}

// NewRequest returns a number that no request of this node has had before.
func (k *Keeper) NewRequest() uint64 {
	k.request++
	return k.request
}

func (k *Keeper) tell(warning bool, claim, text, why string) {
	k.emit(Tell{Warning: warning, Claim: claim, Text: text, Why: why})
}

// Heard handles a new report of another node, which came by the given path.
func (k *Keeper) Heard(now time.Time, r arbiter.Report, by arbiter.Path) {
	o := k.others[r.Node]
	if o == nil || !arbiter.SameClaims(o.claims, r.Claims) {
		whole := k.learnReport(r)
		if o != nil && whole {
			o.claims = r.Claims
		}
	}
	k.Runs.learnFrom(k.Runs.heard, r.Node, r.Runs)
	if k.Needed() { // also from a witness: it may be the only one that knows a newer list
		k.roll.Hears(now, r, by.Via)
		k.roll.Heard(now, r.Node, r.Epoch, r.Members, r.Founding)
		k.pair.NoteReport(now, r, k.starts[r.Node])
	}
	delete(k.strangers, r.Node) // it has come here
	k.agreement.RemoveApart(r.Node)
	for _, name := range r.Apart {
		if !slices.Contains(k.dismissed, name) {
			k.setApart(name) // this node may be cut off from it
		}
	}
	if o == nil {
		return
	}
	o.seen, o.leaving, o.store, o.wait = now, r.Leaving, r.Store, min(r.Wait, LongestPromise)
	if k.Bucket != nil {
		k.Bucket.pacer.Hear(now, r.Store)
	}
	o.vote = stopvote.LastingVoteIn(now, r)
}

// learnReport notes the tokens and limits in a report. It reports whether there is nothing more to learn from the same claims: of a
// token that is much too high, each report counts for a part. See Token.Bounded.
func (k *Keeper) learnReport(r arbiter.Report) (whole bool) {
	whole = true
	for _, c := range r.Claims {
		k.Learn(c.Claim, c.Token)
		if c.Holds {
			k.tokens.SawHolder(c.Claim, c.Token)
		}
		whole = whole && k.tokens.Of(c.Claim).Known() >= c.Token
		if c.GuardLimit != 0 {
			k.learnLimit(c.Claim, r.Node, c.GuardLimit)
		}
	}
	return whole
}

// HeardDropped handles a report of a member that was removed. If an operator has reset the list there, the newer list counts.
func (k *Keeper) HeardDropped(now time.Time, r arbiter.Report) {
	if !k.Needed() {
		return
	}
	if k.roll.Same(r.Epoch, r.Members) {
		k.agreement.RemoveDropped(r.Node)
	} else if mine, _ := k.roll.Members(); r.Epoch > mine.Epoch || k.agreement.MayTieWith(r.Epoch, r.Members) {
		k.roll.Heard(now, r.Node, r.Epoch, r.Members, r.Founding)
	}
}

// Back notes that another node has sent a request, so it has not left.
func (k *Keeper) Back(name string) {
	if o := k.others[name]; o != nil {
		o.vote = stopvote.LastingVote{}
	}
}

// Answered handles a member's answer to a request of this node.
func (k *Keeper) Answered(now time.Time, a arbiter.Answer) {
	if a.Claim == arbiter.AboutMembers {
		k.roll.Answered(now, a)
		return
	}
	if a.Claim == arbiter.AboutRuns {
		k.Runs.answered(a)
		return
	}
	c := k.claims[a.Claim]
	if c == nil {
		k.rehearsal.answered(now, a, k.set.Timing.Hold)
		k.Learn(a.Claim, a.Token) // a reload has removed the claim, and another reload may bring it back
		return
	}
	if o := k.others[a.From]; o != nil && !o.seen.IsZero() {
		o.met = true
		k.clearDebt(a.From) // it knows that this node is back
	}
	if a.Yes && a.Bind > 0 {
		k.pair.NoteGrant(now, a.From)
	}
	if c.votes != nil {
		c.votes.answered(now, a)
	}
	if a.GuardLimit != 0 {
		k.learnLimit(a.Claim, "told by "+a.From, a.GuardLimit)
	}
	c.tokens.Reserve(a.Token.Bounded(c.Highest()))
}

// Settle updates what follows from recent events and from the time that has passed.
func (k *Keeper) Settle(now time.Time) {
	k.findLost(now)
	for _, s := range k.sources {
		s.Update(now)
	}
	k.updateLastingVotes()
	k.updateDebts(now)
	k.updatePair(now)
	k.updateOwnVote(now)
	k.updateMembers(now)
	k.Runs.flush(now)
}

// Send has the sources send what is due.
func (k *Keeper) Send(now time.Time) {
	if k.started.IsZero() {
		return
	}
	for _, s := range k.sources {
		s.Send(now)
	}
}

// Deadline returns when Settle and Send should be called next; zero: no timer is needed.
func (k *Keeper) Deadline(now time.Time) (due time.Time) {
	var free time.Time
	if k.promises != nil && !k.promises.found {
		free = k.promises.freeAt()
	}
	for _, at := range []time.Time{k.quietUntil, k.stopBy, k.membersDue(now), free, k.ownVote.FreeAt(), k.ownVote.ExitBy()} {
		if now.Before(at) {
			due = earliest(due, at)
		}
	}
	for _, s := range k.sources {
		due = earliest(due, s.Due(now))
	}
	return due
}

// States returns how the sources stand that have a store of their own.
func (k *Keeper) States(now time.Time) (all []grant.State) {
	for _, s := range k.sources {
		if state := s.State(now); state.Name != "" {
			all = append(all, state)
		}
	}
	return all
}

// Show fills in the part of the status that is about the sources.
func (k *Keeper) Show(now time.Time, snapshot *status.Snapshot) {
	for _, s := range k.sources {
		s.Show(now, snapshot)
	}
}

// Conditions are what the permissions of all claims depend on alike. They can only be compared.
type Conditions struct {
	bars, heldBars, elsewhere string
	watched                   time.Time
	silent                    bool
}

// Conditions returns the present ones.
func (k *Keeper) Conditions(now time.Time) Conditions {
	return Conditions{k.Bar(now, false).Text, k.Bar(now, true).Text, k.Elsewhere(), k.WatchedAt(), k.Silent(now)}
}

// Bar says why this node may take nothing now or, if it holds the claim, why it may not go on; zero: it may. A promise of a previous
// run does not end a holding that this run has continued: that run held the claim, so it cannot have promised it.
func (k *Keeper) Bar(now time.Time, held bool) arbiter.Reason {
	if why := k.Exclusion(); why.Code != "" {
		return why
	}
	if name := k.owing(); name != "" {
		return arbiter.Because(arbiter.ReasonManual, "this node is waiting until "+name+" is reachable. That node may still hold the "+
			"VIP, because this node left it a vote when shutting down during a witness outage. If that node is off, "+
			"run `solovip trust-witness` (or `solovip take`, if the witness is unreachable)")
	}
	if now.Before(k.quietUntil) && !held {
		return arbiter.Because(arbiter.ReasonWaiting,
			"this node has restarted, and has to wait another "+quote.Duration(secondsUntil(now, k.quietUntil))+" before it can take over")
	}
	if why := k.membersBar(now, held); why.Code != "" {
		return why
	}
	if why := k.ownVoteBar(now); why.Code != "" && !held {
		return why
	}
	if why := k.separate(); why != "" && !held {
		return arbiter.Because(arbiter.ReasonManual, why)
	}
	if p := k.promises; !held && p != nil && !p.lost.IsZero() && !p.found && now.Before(p.freeAt()) {
		return arbiter.Because(arbiter.ReasonWaiting, "this node has no record of its earlier votes and has not reached all nodes yet, "+
			"so it has to wait another "+quote.Duration(secondsUntil(now, p.freeAt()))+" until any such votes have expired")
	}
	return arbiter.Reason{}
}

// secondsUntil returns the time until end, rounded up: a wait that is not over never reads as 0s.
func secondsUntil(now, end time.Time) time.Duration {
	return (end.Sub(now) + time.Second - 1).Truncate(time.Second)
}

// Stopping says that this node takes nothing any more. A swap that is in flight is waited for, one renewal
// period at most.
func (k *Keeper) Stopping(now time.Time) { k.stopBy = now.Add(k.set.Timing.Renew) }

// voters returns the other members whose promises count, and how many of them are needed: all other nodes in
// mode lease, where promises stand in for a silent witness; a majority of all members, this one included, in
// mode quorum.
func (k *Keeper) voters() (names []string, needed int) {
	if k.set.Mode == arbiter.ModeLease {
		return k.nodes, len(k.nodes)
	}
	names = slices.Concat(k.nodes, k.witnesses)
	return names, (len(names) + 1) / 2
}
