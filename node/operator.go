package node

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/shellword"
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
		r.ID, r.Text = ev.ID, o.standby(ev.On)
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
	case !c.is(Held):
		holder, _ := c.at(o.now).holder()
		if holder == "" {
			holder = "nobody known"
		}
		return "", fmt.Errorf("this node does not hold %s (it is held by %s): ask the node that does", ev.Claim, holder)
	}
	if c.permission.Doubtful() {
		return "", fmt.Errorf("the witness does not answer, and may still have a lease of %s for this node: no other node could take it; try again once the witness answers", ev.Claim)
	}
	if why := c.unstoppable(); why != "" {
		return "", fmt.Errorf("%s stays on this node, because %s; `solovip fence now %s` kills them and moves it", ev.Claim, why, shellword.Quote(ev.Claim))
	}
	to := ev.To
	if to == "" {
		to = c.at(o.now).successor()
	} else if why := c.at(o.now).cannotTake(to); why.Code != "" {
		return "", errors.New(why.Text)
	}
	if to == "" && len(o.n.peers.nodes) > 0 {
		return "", fmt.Errorf("no other node is ready to take %s: `solovip status` shows why", ev.Claim)
	}
	if why := c.at(o.now).peerRanking().Of(to).Refusal(); why.Code != "" {
		return "", fmt.Errorf("a takeover would fail on %s, because %v; repair that, or move it anyway by `solovip standby on`", to, why)
	}
	c.given.ordered = true
	c.letGo(o.now, farewell{to: to, why: "an operator hands it over", planned: true}, "")
	if to == "" {
		return fmt.Sprintf("releasing %s: the first node that learns of it takes over", ev.Claim), nil
	}
	return fmt.Sprintf("handing %s over to %s", ev.Claim, to), nil
}

func (o order) noClaim(name string) error {
	return fmt.Errorf("there is no instance or sync group %q; the names are: %s", name, strings.Join(o.n.claimNames(), ", "))
}

// cannotTake says why another node cannot take the claim; zero: it can.
func (s sight) cannotTake(name string) arbiter.Reason {
	if !s.n.peers.isNode(name) {
		return arbiter.Because(arbiter.ReasonOther, fmt.Sprintf("there is no node %q in the cluster; the nodes are: %s", name, strings.Join(s.n.peers.nodes, ", ")))
	}
	why := s.judgePeer(name).Barred
	if why.Code != "" {
		why.Text = fmt.Sprintf("%s would not take %s: %s", name, s.cfg.Name, why.Text)
	}
	return why
}

// notOff is what to do when another station has the addresses, although the operator says that all others are off.
const notOff = "switch that host off, or remove the VIP from it. If it is a member that holds the VIP, it has another mesh key or cluster name, or this node was removed from the cluster: " +
	"see `solovip member list` there; `solovip member add` there lets this node in again"

// served returns an error if another station has addresses of the claim, or may have them: whoever that is, it is not off.
func (o order) served(c *claim) error {
	switch state, station := c.link.Stands(o.now); {
	case c.is(Adding, Held):
	case state == arbiter.Yes:
		return fmt.Errorf("%s, so it is not off: %s", station, notOff)
	case state == arbiter.Unknown:
		if from, _ := c.advertises(o.now); from != "" {
			c.link.probe(o.now)
			return fmt.Errorf("adverts of %s arrive: this node now asks by ARP which host has the VIP; try again in a second", from)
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
			return "", fmt.Errorf("%s: %w", c.cfg.Name, err)
		}
		believed := slices.ContainsFunc(c.instances, func(in *instance) bool { return o.now.Before(in.believedUntil()) })
		if from, _ := c.advertises(o.now); from != "" && believed {
			return "", fmt.Errorf("%s is not off: it sends adverts as the master of %s. Stop it first; if that host is powered off, and somebody forges them: `solovip take --forged %s`", from, c.cfg.Name, shellword.Quote(c.cfg.Name))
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
		return c.at(o.now).endWait(ev.Off)
	case !c.is(Idle):
		return "", fmt.Errorf("this node has %s already (%v)", ev.Claim, c.phase.is())
	case !n.cfg.Mode.Consults():
		return "", errors.New("in mode vrrp nobody needs permission: a backup takes the VIP when no adverts arrive")
	}
	if err := view(o).runsOtherRelease(); err != nil && !ev.Forged {
		return "", fmt.Errorf("%w; if that host is powered off, and somebody forges its packets: `solovip take --forged %s`", err, shellword.Quote(ev.Claim))
	}
	holder, by := c.at(o.now).holder()
	// A forger may use another address for each advert, so any address among those that are off says that adverts are forged.
	forged := ev.Forged || slices.ContainsFunc(ev.Off, func(name string) bool { _, err := netip.ParseAddr(name); return err == nil })
	switch address, _ := c.advertises(o.now); {
	case holder == "" || forged && holder == address:
	case holder == address:
		return "", fmt.Errorf("%s holds %s (%s): if that host is powered off, and somebody else makes its adverts: `solovip take --forged %s`", holder, ev.Claim, by, shellword.Quote(ev.Claim))
	default:
		return "", fmt.Errorf("%s holds %s (%s): `solovip handover %s` there gives it away", holder, ev.Claim, by, shellword.Quote(ev.Claim))
	}
	if err := o.served(c); err != nil {
		return "", err
	}
	off := n.peers.unheard(o.now, n.keeper.Fresh())
	for _, name := range off {
		if err := o.elsewhere(name); err != nil && !ev.Forged {
			return "", fmt.Errorf("%w; if that host is powered off, and somebody forges these packets: `solovip take --forged %s`", err, shellword.Quote(ev.Claim))
		}
		if !slices.Contains(ev.Off, name) {
			return "", fmt.Errorf("%s is unreachable too, and you have not confirmed that it is off", name)
		}
	}
	if f := n.fencings.open[ev.Claim]; f != nil && f.record.Result == fencing.Done {
		n.fencings.clear(o.now, ev.Claim, "operator", "forced takeover by an operator")
	}
	if why := cmp.Or(n.keeper.Excluded(), c.at(o.now).unable().Text, c.at(o.now).elsewhereNamed()); why != "" {
		return "", fmt.Errorf("this node cannot take %s: %s", ev.Claim, why)
	}
	why := "an operator confirms that these are off: " + strings.Join(off, ", ")
	if len(off) == 0 {
		why = "an operator asked for it, and all members are reachable"
	}
	n.keeper.Vouch(o.now, ev.Claim)
	c.services.off = slices.DeleteFunc(off, func(name string) bool { return !slices.Contains(n.peers.nodes, name) })
	c.at(o.now).noteWord(why)
	n.tell(Warning, ev.Claim, "forced takeover: this node takes the VIP without permission", why)
	return fmt.Sprintf("taking %s: %s; the forced takeover ends by itself when the witness or enough members answer again", ev.Claim, why), nil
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
		return "", errors.New("no cluster block is configured here")
	case !n.keeper.Needed():
		return "", fmt.Errorf("in mode %v the members are those that the cluster block names: edit it and reload", n.cfg.Mode)
	case ev.Reset:
		if err := o.mayReset(ev.Off); err != nil {
			return "", err
		}
		return n.keeper.Reset(), nil
	}
	for _, step := range ev.Steps {
		if err := o.elsewhere(step.Remove); err != nil && slices.Contains(n.keeper.Apart(), step.Remove) { // one that was here may have moved on
			return "", err
		}
	}
	if err := n.keeper.CanAgree(o.now, n.peers.unheard(o.now, n.keeper.Fresh())); err != nil {
		return "", err
	}
	return n.keeper.Change(o.now, ev.Steps...)
}

// elsewhere says that a node runs in another cluster, where it may hold what this node would take; nil: it is not heard there. A
// witness holds nothing.
func (o order) elsewhere(name string) error {
	if !slices.Contains(o.n.peers.nodes, name) || !o.n.keeper.IsStranger(o.now, name) {
		return nil
	}
	return fmt.Errorf("%s is not off: it sends packets with another mesh key, and may hold an address: run `solovip join` there or here, so that both have the same", name)
}

// mayReset says why the list of members cannot begin anew here; nil: nothing shows that another node is alive. A live
// node may hold a claim by the present list, and this node could take the same claim by the new one. Nodes in a mode
// without permission do not matter if this node is in such a mode too.
func (o order) mayReset(off []string) error {
	silent := o.n.peers.unheard(o.now, o.n.keeper.Fresh())
	for _, name := range o.n.peers.nodes {
		if !slices.Contains(silent, name) && (o.n.keeper.Needed() || o.n.peers.by[name].report.Mode.Permits()) {
			return fmt.Errorf("%s is reachable, so it is not off: to change the members use `solovip member add`, `remove` or `replace` there; "+
				"to start a new cluster, stop solovip on all other nodes first", name)
		}
	}
	for _, name := range silent {
		if !slices.Contains(off, name) {
			return fmt.Errorf("%s is unreachable, and you have not confirmed that it is off", name)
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
func (o order) standby(on bool) (text string) {
	o.n.kept.Standby = on
	o.n.emit(StoreStandby{On: on})
	text = "standby mode is off: this node takes VIPs again"
	if on {
		text = "standby mode is on: this node hands over its VIPs, and takes none"
	}
	o.n.tell(Info, "", text, "an operator said so")
	return text
}

// fence lets go of a claim by force and keeps this node out of it.
func (o order) fence(claim string) (text string, err error) {
	n, c := o.n, o.n.claims[claim]
	if c == nil {
		return "", o.noClaim(claim)
	}
	if n.fencings.open[claim] != nil {
		n.fencings.clear(o.now, claim, "operator", "fenced again by an operator")
	}
	const why, until = "an operator fenced it", "until `solovip fence clear`"
	if c.is(Adding, Held) {
		to := c.at(o.now).successor()
		c.given.ordered = true
		c.letGo(o.now, farewell{to: to, why: why}, fencing.Operator)
		if to == "" {
			return fmt.Sprintf("fencing %s: this node releases it now and stays out %s; NO other node is known to be ready for it", claim, until), nil
		}
		return fmt.Sprintf("fencing %s: this node releases it now in favour of %s, and stays out %s", claim, to, until), nil
	}
	n.fencings.begin(o.now, c, fencing.Operator, why)
	if !c.is(Leaving) {
		n.fencings.end(o.now, claim, c.goesTo())
	}
	return fmt.Sprintf("this node does not hold %s, and stays out of it %s", claim, until), nil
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
			return "", fmt.Errorf("%s is still being released: `solovip fence why %s` shows what is missing", name, shellword.Quote(name))
		}
		l.clear(o.now, name, "operator", "an operator cleared it")
		cleared = append(cleared, name)
	}
	if len(cleared) == 0 {
		return "this node is not fenced, so there is nothing to clear", nil
	}
	text = "no longer fenced: " + strings.Join(cleared, ", ")
	for _, name := range cleared {
		if c := o.n.claims[name]; c != nil && keepsAway(c.at(o.now)) != "" {
			text += "; " + name + ": " + keepsAway(c.at(o.now))
		}
	}
	return text, nil
}
