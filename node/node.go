package node

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/loss"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/node/tracking"
	"github.com/solovip/solovip/node/watchdog"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// Node is one node of a cluster. Only Step drives it. It is not safe for concurrent use.
type Node struct {
	cfg      Config
	kept     Restored
	started  time.Time
	stopping bool
	stopped  bool
	silent   bool   // while adopting: notify scripts are not run
	disk     string // why this node's state cannot be stored; empty: it can

	claims  map[string]*claim
	pending pending
	agenda  agenda
	keeper  *permission.Keeper
	peers   peers
	tracked tracking.Values

	reference  reference
	targets    Targets
	neighbours Neighbours
	portLoss   loss.Verdict

	fenceAgents []diagnose.FenceAgent // nil until the daemon has listed them
	found       hostFindings
	checks      tracking.Checks
	health      healthcheck.Schedule
	rehearsal   rehearsal
	reports     reports
	fencings    fencings
	watchdog    watchdog.Machine
	former      former
	history     history

	out []Action // of the present Step

	trials map[string]damping.Trial // by claim, as they are stored
}

// New returns a node that has seen no event yet. It holds nothing except what a previous run has left in place.
func New(cfg Config, kept Restored) (*Node, error) { return newNode(cfg, kept, nil) }

// newNode is New with a source of permission besides those of the mode.
func newNode(cfg Config, kept Restored, source grant.Source) (*Node, error) {
	n := &Node{cfg: cfg, kept: kept, claims: map[string]*claim{}, tracked: tracking.Values{}, found: hostFindings{}}
	n.checks = tracking.NewChecks(kept.CommonChecks)
	n.reports.n = n
	n.former.n = n
	n.history.n = n
	n.fencings = fencings{n: n, open: map[string]*fenced{}, counts: map[fencing.Cause]int{}}
	var err error
	n.keeper, err = permission.New(permission.Settings{
		Name: cfg.Name, Mode: cfg.Mode, Members: cfg.Members, Timing: cfg.Timing, Bucket: cfg.Bucket, Parting: cfg.Parting, Source: source,
	}, permission.Restored{
		Enrolled: kept.Enrolled, Incarnation: kept.Incarnation, Before: kept.Before, Lost: kept.Lost, Beat: kept.Beat, Tokens: kept.Tokens, Bind: kept.Bind, Left: kept.Left, Owed: kept.Owed, Trusted: kept.Trusted,
		Held: kept.grants(), Settled: kept.settled(), Runs: kept.Runs, Parting: kept.Parting,
	}, n.carry)
	if err != nil {
		return nil, err
	}
	members, _ := n.keeper.Members()
	n.peers.enrol(members, cfg.Name)
	for _, c := range cfg.Claims {
		made, err := n.newClaim(c)
		if err != nil {
			return nil, err
		}
		n.claims[c.Name] = made
	}
	return n, nil
}

// Step handles one event and returns the actions that have to be carried out, in order. now is on the boot clock and
// must never go back.
func (n *Node) Step(now time.Time, ev Event) []Action {
	if n.stopped {
		return nil
	}
	upkeep := n.agenda.watchLag(now, n, ev)
	n.call(now, ev)
	n.apply(now, ev)
	if !upkeep && n.agenda.routine(now, n, ev) {
		n.history.look(now, nil)
		n.agenda.schedule(n.called())
		return n.out // there are none
	}
	if t := n.keeper.Timing(); t != n.cfg.Timing {
		n.cfg.Timing, n.agenda.all = t, true // permissions may end sooner: all gates are armed before the witness is told
	}
	n.keeper.Settle(now)
	n.callBack(now)
	n.agenda.lookAgain(now, n)
	n.former.settle(now)
	n.agenda.prolong(now, n, ev)
	n.agenda.spare(now, ev)
	if upkeep {
		n.agenda.keepUp(now, n)
	}
	if n.agenda.all || !periodic(ev) {
		n.reports.changes++
	}
	for _, c := range n.called() {
		c.settle(now)
	}
	n.replaceClaims(now)
	n.keeper.Send(now)
	n.probeForForecast(now)
	n.runChecks(now)
	n.reports.settle(now)
	n.finishStop(now)
	n.driveWatchdog(now)
	n.history.look(now, n.called())
	n.schedule(now)
	out := n.out
	n.out = nil
	return out
}

// Recycle gives the result of a Step back to the node, which uses its memory for the next one. The caller must not use it any more.
func Recycle(n *Node, actions []Action) {
	clear(actions)
	n.out = actions[:0]
}

// apply dispatches the event.
func (n *Node) apply(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Start:
		n.start(now)
	case Tick:
		n.tick(now, ev.Behind)
	case Stop:
		n.stop(now)
	case Reconfigure:
		n.reconfigure(now, ev)
	case MembersWritten:
		n.keeper.Written(ev.Members)
	case Handover, TakeClaim, Standby, TrustWitness, ChangeMembers, FenceNow, ClearFence, PauseGuards, ClearGuard, ExcludeOthers:
		n.obey(now, ev)
	case Advert:
		if in := n.instance(ev.Instance); in != nil {
			in.hear(now, ev)
		}
	case Speaks, Link, Tracked:
		n.applyTracked(now, ev)
	case Lacking, Findings, LossMeasured, FenceAgentsTested, Targets, Neighbours, CheckDone, Rehearse, Rehearsed:
		n.applyFound(now, ev)
	case PeerReport, PeerOther, PeerRelease, PeerAlive, PeerAsked, PeerAnswered:
		n.applyMesh(now, ev)
	case PeerShot:
		n.shot(now, ev)
	case PeerPower:
		if p := n.peers.by[ev.Peer]; p != nil {
			p.power.done(ev.Off)
		}
	case ReferenceDone:
		n.reference.done(now, ev.Answers)
	case WitnessDone:
		n.keeper.WitnessDone(now, ev.ID, ev.Outcome, ev.Err, ev.Refused)
	case WitnessSeen:
		n.keeper.WitnessSeen(now, ev.Observation)
	case BucketDone:
		n.keeper.Bucket.Done(now, ev.Result)
	case BucketTried:
		n.keeper.Bucket.Tried(ev.Err, ev.Lies)
	case GateMeasured:
		n.keeper.Measured(ev.Late)
	case Busy:
		n.keeper.Busy(now)
	case MembersStored:
		n.keeper.MembersStored(now, ev.Enrolled, ev.Err)
	case LeftStored:
		n.keeper.LeftStored(ev.Err)
	case RunsStored:
		n.keeper.Runs.Stored(now, ev.Kept, ev.Err)
	case StoreTried:
		n.storeTried(ev.Err)
		n.rehearsal.note(now, Rehearsed{Check: arbiter.CheckDisk, Skipped: ev.Err != nil}) // a failure bars this node, which says more
	case FencingWritten:
		n.fencings.written(ev.Err)
	case WatchdogDone:
		n.watchdogDone(now, ev)
	case TokenStored, TokensStored, AddressesDone, AddressesExtended, GuardsDone, RoleSeen, RejoinDone, AddressesProbed, AddressSeen,
		UnitsSurveyed:
		n.applyResult(now, ev)
	}
}

// storeTried notes whether this node's state can be stored, and logs when that changes.
func (n *Node) storeTried(err error) {
	before := n.disk
	if n.disk = ""; err != nil {
		n.disk = err.Error()
	}
	switch {
	case n.disk != "" && before == "":
		n.tell(Warning, "", wording.DiskFails, wording.Verbatim(n.disk))
	case n.disk == "" && before != "":
		n.tell(Info, "", wording.DiskWorksAgain, wording.TestWritePassed)
	}
}

// applyResult hands the result of an action to its claim.
func (n *Node) applyResult(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case TokenStored:
		if c := n.claims[ev.Claim]; c != nil {
			c.tokenStored(now, ev)
		}
	case TokensStored:
		for _, one := range ev {
			n.applyResult(now, one)
		}
	case AddressesDone:
		if c := n.claims[ev.Claim]; c != nil {
			c.addressesDone(now, ev)
		}
	case AddressesExtended:
		for _, name := range ev {
			if c := n.claims[name]; c != nil {
				c.addressesDone(now, AddressesDone{Claim: name, On: true})
			}
		}
	case GuardsDone:
		if c := n.claims[ev.Claim]; c != nil {
			c.services.done(now, ev)
		}
	case RoleSeen:
		if c := n.claims[ev.Claim]; c != nil {
			c.services.roles.see(now, ev.Role)
			c.services.roles.warns = ev.Warns
		}
	case UnitsSurveyed:
		if c := n.claims[ev.Claim]; c != nil {
			c.unitsSurveyed(ev)
		}
	case RejoinDone:
		if c := n.claims[ev.Claim]; c != nil {
			c.services.succession.rejoined(now, ev.Err)
		}
	case AddressesProbed:
		if c := n.claims[ev.Claim]; c != nil {
			c.link.probed(now, ev)
		}
	case AddressSeen:
		if c := n.claims[ev.Claim]; c != nil {
			c.link.sighted(now, ev.Station)
		}
	default: // not a result
	}
}

func (n *Node) start(now time.Time) {
	n.started = now
	n.trials = map[string]damping.Trial{}
	maps.Copy(n.trials, n.kept.Trials)
	n.history.recall(now, n.kept.Holders)
	n.reports.layOut()
	n.configureHealth(now)
	n.keeper.Start(now)
	n.tell(Info, "", wording.Started, wording.Verbatim(n.cfg.Mode.InWords()))
	if why := n.keeper.Excluded(); why != "" {
		n.tell(Warning, "", wording.Excluded, wording.Verbatim(why))
	}
	for _, c := range n.inOrder() {
		c.since = now
		c.damping.SetHandedOver(slices.Contains(n.kept.HandedOver, c.cfg.Name))
		trial := n.kept.Trials[c.cfg.Name]
		if c.hasGuards() || (c.triesVIPs() && trial.VIPs != "") {
			c.damping.Restore(trial)
		}
		n.emit(Begin{Claim: c.cfg.Name})
	}
	n.fencings.recall(now)
	n.track(now)
	for _, in := range n.instances() {
		if _, kept := n.kept.Kept[in.claim.cfg.Name]; kept {
			continue
		}
		_, former := n.kept.Former[in.claim.cfg.Name]
		in.begin(now, vrrp.Start{Goodbye: former})
	}
	for _, c := range n.inOrder() {
		if k, kept := n.kept.Kept[c.cfg.Name]; kept {
			c.adopt(now, k)
		}
	}
	n.former.begin(now)
}

// tick gives a Tick to the instances whose timers have expired. While adverts are unread, backups wait for the next one.
func (n *Node) tick(now time.Time, behind bool) {
	for _, c := range n.called() {
		c.tick(now, behind)
	}
}

func (c *claim) tick(now time.Time, behind bool) {
	for _, in := range c.instances {
		waits := behind && in.machine.State() == vrrp.StateBackup
		if passed(now, in.machine.Deadline()) && !waits {
			in.drive(now, vrrp.Tick{})
		}
	}
}

func (n *Node) stop(now time.Time) {
	if n.stopping {
		return
	}
	n.stopping = true
	n.keeper.Stopping(now)
	n.tell(Info, "", wording.ShuttingDown, wording.ReleasesFirst)
}

// finishStop ends the node once it holds nothing any more.
func (n *Node) finishStop(now time.Time) {
	if !n.stopping || n.stopped {
		return
	}
	for _, c := range n.claims {
		if !c.is(Idle) || c.permission.Owed(now) {
			return
		}
	}
	if !n.keeper.Leave(now) {
		return
	}
	for _, in := range n.instances() {
		in.drive(now, vrrp.Stop{})
	}
	n.stopped = true
	n.reports.at = time.Time{} // it is sent at once
	n.reports.publishNow(now)
	n.emit(Stopped{})
}

// reconfigure notes the new claims. replaceClaims starts each one when the old claim of that name has been released.
func (n *Node) reconfigure(now time.Time, ev Reconfigure) {
	if n.keeper.Needed() {
		n.keeper.Retime(now, ev.Timing)
		n.keeper.Parts(ev.Parting)
	}
	if why := n.keeper.Edited(ev.Members); why != "" {
		n.tell(Warning, "", wording.MembersNotApplied, wording.Verbatim(why))
	}
	n.pending.claims = append([]ClaimConfig{}, ev.Claims...) // not nil, even if there are none: the old claims still have to be removed
	n.pending.forget(now)
	n.pending.beginMoves(now, n, ev.Moves)
	for _, c := range n.inOrder() {
		i := slices.IndexFunc(ev.Claims, func(p ClaimConfig) bool { return p.Name == c.cfg.Name })
		if c.replaced = i < 0 || c.replaced && spent(c) || !c.cfg.Same(ev.Claims[i]); !c.replaced {
			c.tune(now, ev.Claims[i])
		}
	}
	for _, c := range n.inOrder() {
		makeWay(now, c)
	}
	n.reports.layOut()
	n.configureHealth(now)
	n.reports.compare(now)
	n.tracked.KeepOnly(usedTrackers(ev.Claims))
	n.track(now)
}

// replaceClaims ends the claims that a reload has removed or changed, once they are released, and starts the new
// ones.
func (n *Node) replaceClaims(now time.Time) {
	if n.pending.claims == nil {
		return
	}
	n.pending.dismiss(now)
	n.pending.advance(now, n)
	for _, c := range n.inOrder() {
		if admit(now, c); c.replaced && c.is(Idle) {
			if !slices.ContainsFunc(n.pending.claims, func(p ClaimConfig) bool { return p.Name == c.cfg.Name }) {
				n.history.removed(now, c.cfg.Name)
			}
			for _, in := range c.instances {
				n.pending.note(now, in)
				in.drive(now, vrrp.Stop{})
			}
			n.keeper.End(c.cfg.Name)
			c.leaveWindow(now)
			delete(n.claims, c.cfg.Name)
			n.agenda.changed()
			n.emit(End{Claim: c.cfg.Name})
		}
	}
	waiting := false
	for _, p := range n.pending.claims {
		if old := n.claims[p.Name]; old != nil {
			waiting = waiting || old.replaced
			continue
		}
		made, err := n.newClaim(p)
		if err != nil {
			n.tell(Warning, p.Name, wording.GroupUnusable, wording.Verbatim(err.Error()))
			continue
		}
		made.damping.WatchVIPs(n.trials[p.Name].VIPs)
		n.claims[p.Name] = made
		n.agenda.changed()
		n.emit(Begin{Claim: p.Name})
		n.track(now)
		for _, in := range made.instances {
			in.begin(now, n.pending.start(now, in))
		}
		if inherits(made) {
			made.settle(now)
		}
	}
	n.pending.succeed(now, n)
	n.reports.layOut()
	n.configureHealth(now)
	if !waiting && len(n.pending.moves) == 0 && len(n.claims) <= len(n.pending.claims) {
		n.pending.claims = nil
	}
}

// carry turns an action of the permission keeper into an action of the node.
func (n *Node) carry(a permission.Action) {
	switch a := a.(type) {
	case permission.Ask:
		n.question(a.Request)
	case permission.Reply:
		n.emit(Reply{a.Answer})
	case permission.AskWitness:
		n.emit(AskWitness{a.Operation})
	case permission.AskBucket:
		n.emit(AskBucket(a))
	case permission.StoreToken:
		n.emit(StoreToken(a))
	case permission.StoreRuns:
		n.emit(StoreRuns(a))
	case permission.StoreLeft:
		n.emit(StoreLeft(a))
	case permission.StoreWitness:
		n.emit(StoreWitness(a))
	case permission.StoreMembers:
		n.emit(StoreMembers(a))
	case permission.UseMembers:
		n.useMembers(a.Members)
		n.emit(UseMembers(a))
	case permission.Tell:
		level := Info
		if a.Warning {
			level = Warning
		}
		n.tell(level, a.Claim, wording.Verbatim(a.Text), wording.Verbatim(a.Why))
	}
}

func (n *Node) emit(a Action) { n.out = append(n.out, a) }

func (n *Node) tell(level Level, claim string, text, why wording.Phrase) {
	n.emit(Tell{Level: level, Claim: claim, Text: text.String(), Why: why.String()})
}

// tellFailure tells that something has failed which is tried again and again.
func tellFailure(n *Node, claim string, text wording.Phrase, err error) {
	n.emit(Tell{Level: Warning, Claim: claim, Text: text.String(), Why: err.Error(), Often: true})
}

// claimNames returns the sorted names of the claims.
func (n *Node) claimNames() []string { return slices.Sorted(maps.Keys(n.claims)) }
