package node

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/internal/shellword"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// inWords returns all evidence about a claim in words, for people and for the ledger. Ages are in a field of their
// own, so that the words change only when the facts do.
func (s sight) inWords() []fencing.Evidence {
	in := s.evidence()
	all := s.permission.Evidence(s.now)
	for _, p := range in.Peers {
		e := fencing.Evidence{Source: "mesh", Who: p.Name, Path: p.Path.String(), AgeMS: -1, Says: peerSays(p)}
		if seen := s.n.peers.by[p.Name].seen; !seen.IsZero() || p.Age > 0 {
			e.AgeMS = p.Age.Milliseconds()
		}
		all = append(all, e)
	}
	if s.n.cfg.Isolation == arbiter.IsolationFence {
		for _, p := range in.Peers {
			shot := s.shot(p)
			all = append(all, fencing.Evidence{Source: "agent", Who: p.Name, AgeMS: status.Age(s.now, shot.Last()), Says: shot.String()})
		}
	}
	for _, in := range s.instances {
		if at := in.machine.MasterHeard(); !at.IsZero() {
			all = append(all, fencing.Evidence{
				Source: "vrrp", Who: in.machine.MasterAddr().String(), Path: in.name(), AgeMS: status.Age(s.now, at),
				Says: fmt.Sprintf("last advert, priority %d", in.machine.MasterPriority()),
			})
		}
	}
	for _, a := range s.link.Answers() {
		all = append(all, fencing.Evidence{Source: "arp", Who: a.MAC, Path: "direct", AgeMS: status.Age(s.now, s.link.Answered()), Says: "answers for " + a.Address.String()})
	}
	if s.n.cfg.Reference {
		all = append(all, fencing.Evidence{Source: "reference", AgeMS: status.Age(s.now, s.n.reference.at), Says: "answers: " + in.Reference.String()})
	}
	return all
}

func peerSays(p arbiter.Peer) string {
	switch p.Holds {
	case arbiter.Yes:
		return fmt.Sprintf("holds it, token %d, priority %d", p.Token, p.Priority)
	case arbiter.No:
		return fmt.Sprintf("does not hold it, knows token %d, priority %d", p.Token, p.Priority)
	case arbiter.Unknown:
	}
	if p.Alive == arbiter.No {
		return "unreachable by every path"
	}
	return "no report of it yet"
}

// why returns the reason for the verdict, or why this node leaves the claim to a holder of lower priority.
func (s sight) why() string {
	if keeps := keepsAway(s); s.verdict.Do == arbiter.Refuse && s.barred().Code == "" && keeps != "" {
		return keeps
	}
	if s.verdict.Do == arbiter.Refuse && s.is(Idle) && s.barred().Code == "" && s.evidence().Want == arbiter.WantNone {
		return s.follows()
	}
	if s.verdict.Do == arbiter.Handover && s.now.Before(s.failbackFrom()) {
		return s.change().Text
	}
	return s.verdict.Why
}

// follows says why VRRP leaves this node a backup. It has no age in it, so that the status can fold claims with the same reason.
func (s sight) follows() string {
	m := hearing(s.now, s.instances)
	if m == nil {
		return "this node waits for adverts until its master down timer expires"
	}
	master, _ := s.advertiser(m)
	why := fmt.Sprintf("%s is MASTER, and sends adverts with priority %d", master, m.MasterPriority())
	for _, in := range s.instances {
		if c := in.cfg.VRRP; in.machine == m && m.Priority() > m.MasterPriority() && !c.Preempt && !c.InitialMaster && c.Priority != vrrp.PriorityOwner {
			return why + ". This node has the higher priority, but it has nopreempt"
		}
	}
	return why
}

// keepsAway says why this node does not take the claim from a holder of lower priority; empty: it would.
func keepsAway(s sight) string {
	holder := tenant(s).name
	if !s.n.peers.isNode(holder) || s.judgePeer(holder).Priority >= s.priority() {
		return ""
	}
	switch s.restraint() {
	case byOperator:
		const moved = "an operator has moved the VIP, so %s keeps it, although the priority is higher here: "
		return fmt.Sprintf(moved+"`solovip handover %s` on %[1]s gives it back", holder, shellword.Quote(s.cfg.Name))
	case byFinding:
		return fmt.Sprintf("%s keeps the VIP, because on this node %v", holder, s.judgeSelf().Worst())
	case byLink:
		return fmt.Sprintf("%s keeps the VIP, because nothing shows that clients reach this node on %s", holder, s.unshownLink(holder))
	case unrestrained, byBackoff:
	}
	return ""
}

// needs says what has to happen before the verdict changes, and which command does it.
func (s sight) needs() arbiter.Reason {
	faulty := slices.ContainsFunc(s.instances, func(in *instance) bool { return in.fault.Code != "" })
	if !s.is(Idle) || faulty || s.n.keeper.Excluded() != "" || s.n.outOfReach(s.now) == "" {
		return s.change()
	}
	silent := s.n.peers.unheard(s.now, s.n.keeper.Fresh())
	if state, station := s.link.Stands(s.now); state == arbiter.Yes {
		return arbiter.Because(arbiter.ReasonManual, station+". "+probablyTheHolder(silent))
	}
	switch name := s.n.keeper.Stranger(s.now); {
	case slices.Contains(s.n.peers.witnesses, name): // it holds nothing, and was installed anew
		return arbiter.Because(arbiter.ReasonManual, name+" runs, with another mesh key than this node: `solovip join` here")
	case slices.Contains(silent, name):
		return arbiter.Because(arbiter.ReasonManual, name+" runs, with another mesh key than this node: `solovip join` there or here, so that both have the same")
	}
	fenced := s.n.fencings.open[s.cfg.Name]
	text := diagnose.IfOff(silent) + ": `solovip take " + shellword.Quote(s.cfg.Name) + "`"
	if fenced != nil {
		text += ", which also clears the fencing"
	}
	if from, _ := s.advertises(s.now); from != "" {
		text = "adverts of " + from + " arrive. If that host runs, see `solovip member list` there, and add this node again with `solovip member add` if it is missing. Otherwise, " + text
	}
	if len(s.n.keeper.States(s.now)) == 0 && len(silent) == len(s.n.peers.by) { // no store could tell it
		text += ". If other members run and this node was off for a while, `solovip member list` there shows whether it is still a member"
	}
	if fenced != nil {
		return arbiter.Because(arbiter.ReasonManual, text+". Otherwise this node waits for "+fenced.ban.Waits())
	}
	return arbiter.Because(arbiter.ReasonManual, text+". Otherwise "+s.change().Text)
}

// probablyTheHolder is what to do about a station that has the addresses while this node reaches nobody who could say who holds them.
func probablyTheHolder(silent []string) string {
	return "That is probably the rightful holder: restore the connection to " + cmp.Or(strings.Join(silent, " and "), "the other members") +
		". If the network works, `solovip member list` there shows whether this node is still a member. If that host is no member, remove the VIP from it"
}

func (s sight) change() arbiter.Reason {
	if s.is(Adding, Held) {
		switch mode := s.n.cfg.Mode; {
		case mode.Permits():
			return arbiter.Because(arbiter.ReasonOther, "this node releases the VIP if its permission expires, if another holder has a higher fencing token, or on an operator's command")
		case mode.ByEvidence():
			return arbiter.Because(arbiter.ReasonOther, "this node releases the VIP if another holder has a higher fencing token or priority, or on an operator's command")
		}
		return arbiter.Because(arbiter.ReasonOther, "this node releases the VIP if an advert of a higher priority arrives, or on an operator's command")
	}
	switch {
	case s.is(Storing):
		return arbiter.Because(arbiter.ReasonOther, "this node has to store its fencing token, and then takes the VIP")
	case s.is(Leaving) && s.cfg.Guarded:
		return arbiter.Because(arbiter.ReasonOther, "the addresses have to be removed here, and the guarded services have to stop")
	case s.is(Leaving):
		return arbiter.Because(arbiter.ReasonOther, "the addresses have to be removed here")
	case s.is(Releasing):
		return arbiter.Because(arbiter.ReasonOther, "the witness has to confirm that this node has released the VIP")
	}
	if f := s.n.fencings.open[s.cfg.Name]; f != nil {
		return arbiter.Because(arbiter.ReasonManual, "this node waits for "+f.ban.Waits()+". `solovip fence clear "+shellword.Quote(s.cfg.Name)+"` clears the fencing at once")
	}
	if why := s.barred(); why.Code != "" {
		why.Text = "a change: this node takes no VIP while " + why.Text
		return why
	}
	switch v := s.verdict; v.Do {
	case arbiter.Hold:
		return arbiter.Because(arbiter.ReasonOther, "nothing: it is being taken")
	case arbiter.Obtain:
		third := append(s.n.keeper.States(s.now), grant.State{Name: "witness"})[0]
		return arbiter.Because(arbiter.ReasonOther, "the "+third.Name+" or enough nodes have to give permission")
	case arbiter.Handover:
		if s.now.Before(s.failbackFrom()) {
			return arbiter.Because(arbiter.ReasonOther, "the failback is postponed: "+s.whyPostponed(s.now))
		}
		return arbiter.Because(arbiter.ReasonOther, v.Peer+" has to hand it over, and is being asked")
	case arbiter.Consult:
		return arbiter.Because(arbiter.ReasonOther, "the other nodes have to answer, or to stay unreachable until they count as down")
	case arbiter.Shoot:
		return arbiter.Because(arbiter.ReasonOther, "a fence agent has to verify that "+v.Peer+" is switched off, or it has to be reachable again")
	case arbiter.Refuse:
		if !s.agreed(vrrp.StateBackup) {
			return arbiter.Because(arbiter.ReasonOther, "the instances have to be BACKUP: "+s.state().String())
		}
		if why := keepsAway(s); why != "" && s.restraint() != byOperator {
			return arbiter.Because(arbiter.ReasonOther, "a repair: "+why)
		}
		if v.Peer != "" {
			return arbiter.Because(arbiter.ReasonOther, v.Peer+" has to hand it over, or to be unreachable until its permission expires")
		}
	}
	if s.verdict.Manual {
		return s.verdict.Reason()
	}
	return arbiter.Because(arbiter.ReasonOther, "the holder's adverts have to be missing for "+s.patience().String()+", or it has to hand over")
}
