package node

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/wording"
	"github.com/solovip/solovip/internal/shellword"
	"github.com/solovip/solovip/vrrp"
)

// situation returns how the claim stands here, for package wording to explain.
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
		Restraint:  s.whyRestrained(),
		HandedOver: s.given.ordered,
	}
	if stores := s.n.keeper.States(s.now); len(stores) > 0 {
		c.ThirdVoter = stores[0].Name
	}
	if s.now.Before(s.failbackFrom()) {
		c.Postponed = &wording.Postponed{Why: s.whyPostponed(s.now)}
	}
	if fenced := s.n.fencings.open[s.cfg.Name]; fenced != nil {
		c.Fenced = &wording.Fenced{WaitsFor: fenced.ban.Waits()}
	}
	return c
}

// heardMaster returns the sender of the adverts that arrive; nil: none do.
func (s claimView) heardMaster() *wording.Master {
	m := hearing(s.now, s.instances)
	if m == nil {
		return nil
	}
	name, _ := s.advertiser(m)
	mayNotPreempt := slices.ContainsFunc(s.instances, func(in *instance) bool { return in.machine == m && !in.mayPreempt() })
	return &wording.Master{Name: name, Priority: m.MasterPriority(), NoPreempt: mayNotPreempt && m.Priority() > m.MasterPriority()}
}

// cutOff returns what this node sees if only the lack of voters keeps it from the claim; nil: that is not so.
func (s claimView) cutOff() *wording.CutOff {
	faulty := slices.ContainsFunc(s.instances, func(in *instance) bool { return in.fault.Code != "" })
	permissionWouldHelp := s.is(Idle) && !faulty && s.n.keeper.Exclusion().Code == ""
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

// whyRestrained says why this node does not take the claim from a holder of lower priority; zero: it would.
func (s claimView) whyRestrained() wording.Phrase {
	holder := s.knownHolder().name
	outranksHolder := s.n.peers.isNode(holder) && s.judgePeer(holder).Priority < s.priority()
	if !outranksHolder {
		return wording.Phrase{}
	}
	switch s.restraint() {
	case byOperator:
		return wording.KeptByOperator(holder, shellword.Quote(s.cfg.Name))
	case byFinding:
		return wording.KeptForFinding(holder, s.judgeSelf().Worst())
	case byLink:
		return wording.KeptForLink(holder, s.unshownLink(holder))
	case unrestrained, byBackoff:
	}
	return wording.Phrase{}
}
