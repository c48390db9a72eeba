package node

import (
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node/wording"
)

// order carries out an operator's command. Its methods return what happens now, or why the command is refused. They
// do not wait for the end: the status shows it.
type order struct {
	n   *Node
	now time.Time
}

// obey carries out an operator's command and responds to it.
func (n *Node) obey(now time.Time, ev Event) {
	o := order{n, now}
	var r Respond
	switch ev := ev.(type) {
	case Handover:
		r.ID = ev.ID
		r.Text, r.Err = o.handover(ev)
	case TakeClaim:
		r.ID = ev.ID
		r.Text, r.Err = o.take(ev)
	case Standby:
		r.ID, r.Text = ev.ID, o.standby(ev.On).String()
	case TrustWitness:
		r.ID = ev.ID
		r.Text, r.Err = o.trust()
	case ChangeMembers:
		r.ID = ev.ID
		r.Text, r.Err = o.members(ev)
	case FenceNow:
		r.ID = ev.ID
		r.Text, r.Err = o.fence(ev.Claim)
	case ClearFence:
		r.ID = ev.ID
		r.Text, r.Err = o.clearFences(ev.Claim)
	case PauseGuards:
		r.ID = ev.ID
		r.Text, r.Err = o.pause(ev)
	case ClearGuard:
		r.ID = ev.ID
		r.Text, r.Err = o.clearGuard(ev.Name)
	case ExcludeOthers:
		if r.ID, r.Err = ev.ID, o.excludeOthers(ev); r.Err == nil {
			return // the response has to wait
		}
	default: // not a command
		return
	}
	n.emit(r)
}

// handover hands a claim over to another node.
func (o order) handover(ev Handover) (text string, err error) {
	c := o.n.claims[ev.Claim]
	switch {
	case c == nil:
		return "", o.noClaim(ev.Claim)
	case !ev.Until.IsZero() && o.now.After(ev.Until):
		return "", wording.OrderTooLate.Err()
	case ev.To == o.n.cfg.Name && c.is(Held):
		return wording.HoldsAlready(ev.To, ev.Claim).String(), nil
	case !c.is(Held):
		holder, _ := c.at(o.now).holder()
		if holder == "" {
			holder = wording.NobodyKnown.String()
		}
		return "", wording.NotTheHolder(ev.Claim, holder).Err()
	}
	if c.permission.Doubtful() {
		return "", wording.HandoverLeaseInDoubt(ev.Claim).Err()
	}
	if why := c.unstoppable(); !why.IsZero() {
		return "", wording.HandoverUnstoppable(ev.Claim, why, shellword.Quote(ev.Claim)).Err()
	}
	to := ev.To
	if to == "" {
		to = c.at(o.now).comparedPeers().Successor().Name
	} else if why := c.at(o.now).cannotTake(to); why.Code != "" {
		return "", errors.New(why.Text)
	}
	if to == "" && len(o.n.peers.nodes) > 0 {
		return "", wording.NoSuccessor(ev.Claim).Err()
	}
	if why := c.at(o.now).comparedPeers().Of(to).Refusal(); why.Code != "" {
		return "", wording.TakeoverWouldFail(to, why).Err()
	}
	c.damping.SetHandedOver(true)
	c.letGo(o.now, releaseReason{to: to, why: wording.OperatorHandsOver, planned: true}, "")
	if to == "" {
		return wording.ReleasingToAny(ev.Claim).String(), nil
	}
	return wording.HandingOver(ev.Claim, to).String(), nil
}

func (o order) noClaim(name string) error {
	return wording.NoSuchClaim(name, strings.Join(o.n.claimNames(), ", ")).Err()
}

// cannotTake says why another node cannot take the claim; zero: it can.
func (s sight) cannotTake(name string) arbiter.Reason {
	if !s.n.peers.isNode(name) {
		nodes := append(slices.Clone(s.n.peers.nodes), s.n.cfg.Name)
		slices.Sort(nodes)
		return wording.NoSuchNode(name, strings.Join(nodes, ", ")).Reason(arbiter.ReasonOther)
	}
	why := s.judgePeer(name).Barred
	if why.Code != "" {
		why.Text = wording.PeerWouldNotTake(name, s.cfg.Name, why.Text).String()
	}
	return why
}

// served returns an error if another station has addresses of the claim, or may have them: whoever that is, it is not off.
func (o order) served(c *claim) error {
	switch state, station := c.link.Stands(o.now); {
	case c.is(Adding, Held):
	case state == arbiter.Yes:
		return wording.StationNotOff(station).Err()
	case state == arbiter.Unknown:
		if from, _ := c.advertises(o.now); from != "" {
			c.link.probe(o.now)
			return wording.ProbingFirst(from).Err()
		}
	}
	return nil
}

// trust accepts an operator's word that the members that are not heard hold nothing. A master's adverts refute it, and
// so does a station that answers for an address, unless a member that is heard holds the claim.
func (o order) trust() (text string, err error) {
	if err := view(o).runsOtherRelease(); err != nil {
		return "", err
	}
	for _, c := range o.n.inOrder() {
		if c.at(o.now).peerThat(func(r arbiter.ClaimReport) bool { return r.Holds }) != "" {
			continue
		}
		if err := o.served(c); err != nil {
			return "", wording.Detailed(c.cfg.Name, err.Error()).Err()
		}
		believed := slices.ContainsFunc(c.instances, func(in *instance) bool { return o.now.Before(in.believedUntil()) })
		if from, _ := c.advertises(o.now); from != "" && believed {
			return "", wording.AdvertiserNotOff(from, c.cfg.Name, shellword.Quote(c.cfg.Name)).Err()
		}
	}
	return o.n.keeper.Trust(o.now), nil
}

// take makes this node take a claim on an operator's word. A station that answers for the addresses refutes the word.
func (o order) take(ev TakeClaim) (text string, err error) {
	n, c := o.n, o.n.claims[ev.Claim]
	switch {
	case c == nil:
		return "", o.noClaim(ev.Claim)
	case c.at(o.now).servicesWait():
		return c.endWait(o.now, ev.Off)
	case !c.is(Idle):
		return "", wording.HasItAlready(ev.Claim, c.phase.is().String()).Err()
	case !n.cfg.Mode.Consults():
		return "", wording.NoPermissionInVRRP.Err()
	}
	if err := view(o).runsOtherRelease(); err != nil && !ev.Forged {
		return "", wording.UnlessReleaseForged(err.Error(), shellword.Quote(ev.Claim)).Err()
	}
	holder, by := c.at(o.now).holder()
	// A forger may use another address for each advert, so any address among those that are off says that adverts are forged.
	forged := ev.Forged || slices.ContainsFunc(ev.Off, func(name string) bool { _, err := netip.ParseAddr(name); return err == nil })
	switch address, _ := c.advertises(o.now); {
	case holder == "" || forged && holder == address:
	case holder == address:
		return "", wording.HeldByAdvertiser(holder, ev.Claim, by, shellword.Quote(ev.Claim)).Err()
	default:
		return "", wording.HeldByPeer(holder, ev.Claim, by, shellword.Quote(ev.Claim)).Err()
	}
	if err := o.served(c); err != nil {
		return "", err
	}
	off := n.peers.unheard(o.now, n.keeper.Fresh())
	for _, name := range off {
		if err := o.elsewhere(name); err != nil && !ev.Forged {
			return "", wording.UnlessKeyForged(err.Error(), shellword.Quote(ev.Claim)).Err()
		}
		if !slices.Contains(ev.Off, name) {
			return "", wording.AlsoNotConfirmedOff(name).Err()
		}
	}
	if f := n.fencings.open[ev.Claim]; f != nil && f.record.Result == fencing.Done {
		n.fencings.clear(o.now, ev.Claim, "operator", wording.ClearedByTakeover)
	}
	if why := cmp.Or(n.keeper.Excluded(), c.at(o.now).unable().Text, c.at(o.now).elsewhereNamed().String()); why != "" {
		return "", wording.CannotTake(ev.Claim, why).Err()
	}
	why := wording.ConfirmedOff(strings.Join(off, ", "))
	if len(off) == 0 {
		why = wording.ForcedWithAllReachable
	}
	n.keeper.Vouch(o.now, ev.Claim)
	c.services.off = slices.DeleteFunc(off, func(name string) bool { return !slices.Contains(n.peers.nodes, name) })
	c.recordConfirmation(o.now, why)
	n.tell(Warning, ev.Claim, wording.ForcedTakeover, why)
	return wording.TakingByForce(ev.Claim, why).String(), nil
}

// members asks the cluster to agree on a change of its members.
func (o order) members(ev ChangeMembers) (text string, err error) {
	n := o.n
	switch {
	case ev.Reset && n.keeper.Excluded() != "" && !n.keeper.Needed():
		if err := o.mayReset(ev.Off); err != nil {
			return "", err
		}
		return n.keeper.Reset(), nil
	case len(n.cfg.Members.List) == 0:
		return "", wording.NoClusterBlock.Err()
	case !n.keeper.Needed():
		return "", wording.MembersByFile(n.cfg.Mode).Err()
	case ev.Reset:
		if err := o.mayReset(ev.Off); err != nil {
			return "", err
		}
		return n.keeper.Reset(), nil
	}
	for _, step := range ev.Steps {
		if c := n.claimWithVIP(step.Add.Address); c != nil {
			return "", wording.MemberAtVIP(step.Add.Address.String(), c.cfg.Name).Err()
		}
		if err := o.elsewhere(step.Remove); err != nil && slices.Contains(n.keeper.Apart(), step.Remove) { // one that was here may have moved on
			return "", err
		}
	}
	if err := n.keeper.CanAgree(o.now, n.peers.unheard(o.now, n.keeper.Fresh())); err != nil {
		return "", err
	}
	return n.keeper.Change(o.now, ev.Steps...)
}

// claimWithVIP returns the claim that has an address as one of its VIPs, or nil.
func (n *Node) claimWithVIP(addr netip.Addr) *claim {
	for _, c := range n.inOrder() {
		if slices.Contains(c.cfg.vips(), addr) {
			return c
		}
	}
	return nil
}

// elsewhere says that a node runs in another cluster, where it may hold what this node would take; nil: it is not heard there. A
// witness holds nothing.
func (o order) elsewhere(name string) error {
	if !slices.Contains(o.n.peers.nodes, name) || !o.n.keeper.IsStranger(o.now, name) {
		return nil
	}
	return wording.StrangerNotOff(name).Err()
}

// mayReset says why the list of members cannot begin anew here; nil: nothing shows that another node is alive. A live
// node may hold a claim by the present list, and this node could take the same claim by the new one. Nodes in a mode
// without permission do not matter if this node is in such a mode too.
func (o order) mayReset(off []string) error {
	silent := o.n.peers.unheard(o.now, o.n.keeper.Fresh())
	for _, name := range o.n.peers.nodes {
		if !slices.Contains(silent, name) && (o.n.keeper.Needed() || o.n.peers.by[name].report.Mode.Permits()) {
			return wording.ReachableNotOff(name).Err()
		}
	}
	for _, name := range silent {
		if !slices.Contains(off, name) {
			return wording.NotConfirmedOff(name).Err()
		}
	}
	if !o.n.keeper.Needed() {
		return nil // others may hold already in a mode without permission, too
	}
	if err := view(o).runsOtherRelease(); err != nil {
		return err
	}
	for _, c := range o.n.inOrder() {
		if err := o.served(c); err != nil {
			return err
		}
	}
	return nil
}

// standby begins or ends standby. The settle that follows gives held claims away.
func (o order) standby(on bool) (text wording.Phrase) {
	o.n.kept.Standby = on
	o.n.emit(StoreStandby{On: on})
	text = wording.StandbyOff
	if on {
		text = wording.StandbyOn
	}
	o.n.tell(Info, "", text, wording.ByOperator)
	return text
}

// fence lets go of a claim by force and keeps this node out of it.
func (o order) fence(claim string) (text string, err error) {
	n, c := o.n, o.n.claims[claim]
	if c == nil {
		return "", o.noClaim(claim)
	}
	if n.fencings.open[claim] != nil {
		n.fencings.clear(o.now, claim, "operator", wording.FencedAgain)
	}
	why := wording.FencedByOperator
	if c.is(Adding, Held) {
		to := c.at(o.now).successor()
		c.damping.SetHandedOver(true)
		c.letGo(o.now, releaseReason{to: to, why: why}, fencing.Operator)
		if to == "" {
			return wording.FencingWithoutSuccessor(claim).String(), nil
		}
		return wording.FencingWithSuccessor(claim, to).String(), nil
	}
	n.fencings.begin(o.now, c, fencing.Operator, why)
	if !c.is(Leaving) {
		n.fencings.end(o.now, claim, c.goesTo())
	}
	return wording.FencingBackup(claim).String(), nil
}

// clearFences ends the ban from one claim, or from all.
func (o order) clearFences(claim string) (text string, err error) {
	l := &o.n.fencings
	if claim != "" && o.n.claims[claim] == nil && l.open[claim] == nil {
		return "", o.noClaim(claim)
	}
	var cleared []string
	for _, name := range slices.Sorted(maps.Keys(l.open)) {
		switch {
		case claim != "" && claim != name:
			continue
		case l.open[name].record.Result != fencing.Done:
			return "", wording.StillReleasing(name, shellword.Quote(name)).Err()
		}
		l.clear(o.now, name, "operator", wording.ClearedByOperator)
		cleared = append(cleared, name)
	}
	if len(cleared) == 0 {
		return wording.NothingToClear.String(), nil
	}
	text = wording.ClearedFencings(strings.Join(cleared, ", ")).String()
	for _, name := range cleared {
		if c := o.n.claims[name]; c != nil && !c.at(o.now).whyFailbackWaits().IsZero() {
			text = wording.AndRestrained(text, name, c.at(o.now).whyFailbackWaits()).String()
		}
	}
	return text, nil
}
