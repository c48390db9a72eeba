package node

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// This file gathers what `solovip explain` and the status need to say why a claim is or is not on this node. It only collects values and
// chooses phrases. Package wording has the sentences.
//
// A claimView is a claim at one instant. A node is "barred" if it may not hold the claim for a reason of its own. It is "fenced" if it was
// forced to give the claim up, and has to stay out until that is cleared.

// situation returns the claim's state on this node as a plain value, which package wording turns into an explanation.
func (s claimView) situation() wording.Claim {
	stages := [...]wording.Stage{
		Idle: wording.Idle, Storing: wording.Storing, Adding: wording.Holding, Held: wording.Holding,
		Leaving: wording.Leaving, Releasing: wording.Releasing,
	}
	c := wording.Claim{
		Name:       s.cfg.Name,
		Mode:       s.n.cfg.Mode,
		Stage:      stages[s.phase.is()],
		Guarded:    s.cfg.Guarded,
		State:      s.state(),
		AllBackup:  s.agreed(vrrp.StateBackup),
		MasterDown: s.patience(),
		Wanted:     s.is(Idle) && s.evidence().Want != arbiter.WantNone,
		Verdict:    s.verdict,
		Barred:     s.barred(),
		Master:     s.heardMaster(),
		CutOff:     s.cutOff(),
		Restraint:  s.whyFailbackWaits(),
		Timed:      !s.whyFailbackWaits().IsZero() && !s.failbackWait().Until.IsZero(),
		HandedOver: s.damping.HandedOver(),
	}
	if stores := s.n.keeper.States(s.now); len(stores) > 0 { // the witness's etcd or a bucket, if the mode has one
		c.ThirdVoter = stores[0].Name
	}
	// This node has put off asking a holder of lower priority for the claim, for example because it depends on that holder's vote.
	if s.now.Before(s.request.postponed) {
		c.Postponed = &wording.Postponed{Why: s.whyPostponed()}
	}
	if fenced := s.n.fencings.open[s.cfg.Name]; fenced != nil {
		c.Fenced = &wording.Fenced{WaitsFor: fenced.ban.Waits()}
	}
	return c
}

// heardMaster describes the VRRP master whose adverts arrive, or returns nil if none arrive.
func (s claimView) heardMaster() *wording.Master {
	m := hearing(s.now, s.instances)
	if m == nil {
		return nil
	}
	name, _ := s.advertiser(m)
	mayNotPreempt := slices.ContainsFunc(s.instances, func(in *instance) bool { return in.machine == m && !in.mayPreempt() })
	return &wording.Master{Name: name, Priority: m.MasterPriority(), NoPreempt: mayNotPreempt && m.Priority() > m.MasterPriority()}
}

// cutOff describes what this node can still see, if unreachable voters are all that keeps it from the claim. Otherwise it returns nil.
//
// An operator may want to force a takeover in this situation, which causes a split brain if another node is still running. So the result
// includes three signs of such a node:
//   - Stranger is a member that sends with a different mesh key.
//   - Station is a host on the link that answers ARP for a VIP.
//   - Advertiser is a host that sends VRRP adverts.
func (s claimView) cutOff() *wording.CutOff {
	faulty := slices.ContainsFunc(s.instances, func(in *instance) bool { return in.fault.Code != "" })
	permissionWouldHelp := s.is(Idle) && !faulty && s.n.keeper.Exclusion().Code == "" // Exclusion: the list of members rules this node out
	// outOfReach says why nobody could give this node permission, and is empty if somebody could.
	if !permissionWouldHelp || s.n.outOfReach(s.now) == "" {
		return nil
	}
	cut := &wording.CutOff{Silent: s.unheardMembers(), Stranger: s.n.keeper.Stranger(s.now)}
	cut.AllSilent = len(cut.Silent) == len(s.n.peers.by)
	cut.StrangerIsWitness = slices.Contains(s.n.peers.witnesses, cut.Stranger)
	_, cut.Station = s.link.Stands(s.now)
	cut.Advertiser, _ = s.advertises(s.now)
	return cut
}

// whyFailbackWaits explains why this node delays a failback, that is, does not yet take the claim from a holder of lower priority. Package
// damping decides on the delay, and this function picks the phrase for its reason. It returns the zero Phrase if there is no delay.
func (s claimView) whyFailbackWaits() wording.Phrase {
	holder := s.knownHolder().name
	outranksHolder := s.n.peers.isNode(holder) && s.judgePeer(holder).Priority < s.priority()
	if !outranksHolder {
		return wording.Phrase{}
	}
	wait := s.failbackWait()
	// Ordered means that an operator has chosen the holder with `solovip handover`, which is worth saying in any case.
	if wait.Reason != damping.Ordered && !s.mayPreempt() {
		return wording.Phrase{} // with nopreempt the node would not take the claim after the wait either
	}
	claim := shellword.Quote(s.cfg.Name)
	left := timeLeft(s.now, wait)
	moveHere := wording.HandoverTo(claim, shellword.Quote(s.n.cfg.Name))
	switch wait.Reason {
	case damping.Ordered:
		return wording.KeptByOperator(holder, claim)
	// This node is not healthy enough. If it has no finding to show for that, its services are still starting.
	case damping.Worse:
		if finding := s.judgeSelf().Worst(); finding.Code != "" {
			return wording.KeptForFinding(holder, finding)
		}
		return wording.KeptForStart(holder)
	case damping.Lossy:
		return wording.KeptForLoss(holder, moveHere)
	case damping.NoLink:
		return wording.KeptForLink(holder, s.unverifiedLink(holder))
	case damping.Recovering:
		return wording.KeptForNow(holder, left, wording.NotHealthyForLong, moveHere)
	case damping.TakeFailed:
		return wording.KeptForNow(holder, left, wording.TakeHasFailed(s.damping.LastFailure().Why), moveHere)
	case damping.Overloaded:
		return wording.KeptForNow(holder, left, wording.ProbablyOverloaded, moveHere)
	// This node failed when it last held the claim. Without an end time, only `solovip guard resume` gives it another try.
	case damping.Unproven:
		if wait.Until.IsZero() {
			return wording.KeptUntilResume(holder, claim)
		}
		return wording.KeptUntilTrial(holder, left, claim)
	case damping.None, damping.Grace:
	}
	return wording.Phrase{}
}

// timeLeft returns how long a wait still lasts, in whole seconds.
func timeLeft(now time.Time, w damping.Wait) time.Duration {
	return max(w.Until.Sub(now).Round(time.Second), time.Second)
}

// staysBusy returns how much longer this holder keeps the claim although the named guard's health check fails. The holder delays the
// handover (reliefWait) if the service is probably just overloaded. The result is 0 if the claim is not being kept for that reason. It is
// also 0 if the check fails on the successor too, because the claim then stays for another reason: a move would not help.
func (s claimView) staysBusy(guard string) time.Duration {
	next := s.peerRanking().Successor()
	wait := s.reliefWait(next)
	if !s.is(Held) || wait.Reason != damping.Overloaded || next.Checks.Of(guard) == readiness.Down {
		return 0
	}
	return timeLeft(s.now, s.damping.Overload(s.now))
}
