package node

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// problems returns everything that is wrong with the cluster as far as this node knows, the worst first. claims are those
// of the snapshot.
func (v view) problems(claims []status.Claim) []health.Problem {
	all := v.met()
	for _, some := range []func() []health.Problem{v.modes, v.byWord, v.memberTrouble, v.witnessTrouble} {
		all = append(all, some()...)
	}
	all = append(all, v.unheld(false, all)...)
	if v.unplugged() {
		return health.Rank(slices.DeleteFunc(all, func(p health.Problem) bool { return p.Kind == health.Witness })) // nor does it hear anybody else
	}
	if v.unlisted() {
		return health.Rank(all) // the members do not talk to it, so it cannot tell who is missing
	}
	all = v.withoutWitness(append(all, v.missing(all)...))
	return health.Rank(v.withoutSpare(claims, all))
}

// unlisted reports whether the members have agreed on a list without this node.
func (v view) unlisted() bool {
	if !v.n.keeper.Needed() {
		return false
	}
	members, _ := v.n.keeper.Members()
	_, listed := members.Member(v.n.cfg.Name)
	return members.Epoch > 0 && !listed
}

// withoutWitness tells the silence of the witness with the reason, if that is a member that is not heard: one cause is told once.
func (v view) withoutWitness(all []health.Problem) []health.Problem {
	silent := slices.IndexFunc(all, func(p health.Problem) bool { return p.Kind == health.Witness && p.Member == "" })
	gone := slices.IndexFunc(all, func(p health.Problem) bool {
		return p.Kind == health.Unheard && p.About == "" && slices.Contains(v.n.peers.witnesses, p.Member)
	})
	if silent < 0 || gone < 0 || !v.n.keeper.Silent(v.now) {
		return all
	}
	all[gone].Text += ": " + withoutLeases
	return slices.Delete(all, silent, silent+1)
}

// withoutLeases is what follows when the witness is silent.
const withoutLeases = "a holder stays by promises of all other nodes, and nobody can take over from a node that dies"

// unplugged reports whether this node hears nobody while an interface is down, which explains it.
func (v view) unplugged() bool {
	return v.alone() && slices.ContainsFunc(v.n.instances(), func(in *instance) bool { return downLink(in.fault) != "" })
}

// downLink returns the interface that is down, if that is the fault.
func downLink(fault string) string {
	name, found := strings.CutPrefix(fault, Tracker{Kind: Interface}.String())
	name, down := strings.CutSuffix(name, " is down")
	if !found || !down {
		return ""
	}
	return name
}

// alone reports whether this node hears no other member, although there are some.
func (v view) alone() bool {
	return len(v.n.peers.by) > 0 && len(v.n.peers.unheard(v.now, v.n.keeper.Fresh())) == len(v.n.peers.by)
}

// met returns what the reports of all nodes show, that of this node included.
func (v view) met() []health.Problem {
	own := arbiter.Report{Node: v.n.cfg.Name, Clock: v.now.UnixMilli(), Disk: v.n.disk, Problems: slices.Concat(v.own(), v.seen())}
	for _, c := range v.n.inOrder() {
		own.Claims = append(own.Claims, c.at(v.now).report())
	}
	heard := []status.Heard{{Report: own.Sorted(), Fresh: true}}
	for _, name := range slices.Concat(v.n.peers.nodes, v.n.peers.witnesses) {
		p := v.n.peers.by[name]
		h := status.Heard{Report: p.report, AgeMS: age(v.now, p.seen), Fresh: v.hears(p), Mismatch: v.mismatch(p)}
		h.Report.Node = name // it may never have reported
		heard = append(heard, h)
	}
	return status.Meet(heard)
}

// enoughProblems is how many problems of its own a node looks for. With a thousand claims there may be thousands.
const enoughProblems = 64

// own returns the problems of this node itself. Nothing in them changes with the time alone: each change is reported.
func (v view) own() []health.Problem {
	n := v.n
	all := v.cutOff()
	if n.kept.Standby {
		all = append(all, health.Problem{Kind: health.Standby, Level: health.Degraded, Text: "it is in standby, and takes nothing", Next: "solovip standby off"})
	}
	if n.fencings.unwritten != "" {
		all = append(all, health.Problem{Kind: health.Ledger, Level: health.Degraded, Text: "fencings cannot be recorded: " + n.fencings.unwritten, Next: "df -h; then free the disk, or repair the state directory"})
	}
	if n.watchdog.trouble != "" {
		all = append(all, health.Problem{
			Kind: health.Watchdog, Level: health.Degraded, Text: "the watchdog (" + n.cfg.Watchdog.String() + ") would not reset this machine in time: " + n.watchdog.trouble,
			Next: "wdctl; then load the driver of the watchdog, or change `watchdog` in the fencing block",
		})
	}
	for _, c := range n.inOrder() {
		if len(all) >= enoughProblems {
			break
		}
		all = append(all, c.at(v.now).problems()...)
	}
	return all
}

// problems returns what is wrong with the claim on this node.
func (s sight) problems() []health.Problem {
	name := s.cfg.Name
	all := slices.Concat(contested(s), ofServices(s), deaf(s))
	if f := s.n.fencings.open[name]; f != nil {
		p := health.Problem{
			Kind: health.Fenced, Level: health.Degraded, Claim: name, Text: fmt.Sprintf("it was fenced (%s: %s)", f.record.Cause, f.record.Why),
			Next: "solovip fence clear " + name,
		}
		switch {
		case rescuable(s):
			p.Next = "if all members that are not heard are off: solovip take " + name
		case f.record.Result != fencing.Done, s.n.outOfReach(s.now) != "":
			p.Next = "solovip fence why " + name // clearing it would not help
		}
		all = append(all, p)
	}
	for _, in := range s.instances {
		if in.fault != "" {
			p := health.Problem{Kind: health.Fault, Level: health.Degraded, Claim: name, Text: in.name() + " is in FAULT: " + in.fault, Next: "journalctl -u solovip --grep " + in.name()}
			if in.cfg.Interface != "" && strings.Contains(in.fault, in.cfg.Interface) {
				p.Next = "ip address show dev " + in.cfg.Interface
			}
			if link := downLink(in.fault); link != "" {
				p.Next = "ip link set " + link + " up; if it stays down, see to the cable and the switch"
			}
			all = append(all, p)
		}
		for _, one := range in.cfg.Tracks {
			value, known := s.n.tracked[one.Tracker]
			if !known && one.Kind != Interface || !one.lowers(value) {
				continue
			}
			p := health.Problem{Kind: health.Check, Level: health.Degraded, Claim: name, About: one.String(), Text: one.inWords(value), Next: "journalctl -u solovip --grep " + one.Name}
			if one.Weight > 0 {
				p.Level = health.OK // it may be up on one node by design; only if it is up nowhere, something is wrong
			}
			all = append(all, p)
		}
	}
	return all
}

// deaf says that the holder's adverts are not accepted here. This node would not take the claim back by its priority.
func deaf(s sight) []health.Problem {
	for _, in := range s.instances {
		refused := in.machine.Refused()
		if len(refused) == 0 { // almost always. To find out who holds takes longer
			continue
		}
		holder, _ := s.holder()
		if address, _ := s.advertises(s.now); s.is(Held) || holder == "" || address != "" {
			return nil
		}
		return []health.Problem{{
			Kind: health.FilesDiffer, Level: health.Degraded, Claim: s.cfg.Name,
			Text: fmt.Sprintf("adverts of %v are discarded here (%s), so priorities do not count", refused[0].Source, refused[0].Why), Next: "make the configurations the same, then: systemctl reload solovip",
		}}
	}
	return nil
}

// lowers reports whether the value makes the priority lower than it could be, without being a fault.
func (t Track) lowers(value int) bool {
	add, fault := t.effect(value)
	return fault == "" && (add < 0 || t.Kind != File && t.Weight > 0 && !t.Reverse && value == 0)
}

// modes names the nodes that can hold without permission.
func (v view) modes() []health.Problem {
	if !v.n.keeper.Needed() {
		if v.n.keeper.Excluded() != "" || len(v.n.claims) == 0 {
			return nil // it holds nothing: it has lost its cluster block, or only has virtual servers
		}
		return []health.Problem{{Kind: health.Mode, Level: health.Unsafe, Text: modeInWords(v.n.cfg.Mode), Next: "configure a cluster with a third member: `solovip init` on it, `solovip join` here"}}
	}
	var all []health.Problem
	for _, name := range v.n.peers.nodes {
		if p := v.n.peers.by[name]; v.hears(p) && !p.report.Mode.Permits() && strayed(p) == nil {
			all = append(all, health.Problem{
				Kind: health.Mode, Level: health.Unsafe, Member: name,
				Text: fmt.Sprintf("it runs in mode %v and needs no permission: two nodes can hold a VIP at once", p.report.Mode),
				Next: status.Join,
			})
		}
	}
	return all
}

// byWord names a claim that this node could not hold without an operator's word.
func (v view) byWord() []health.Problem {
	var all []health.Problem
	for _, c := range v.n.inOrder() {
		if c.is(Held) && v.n.keeper.Needed() && c.permission.Vouched(v.now) {
			all = append(all, health.Problem{
				Kind: health.Word, Level: health.Unsafe, Claim: c.cfg.Name, Member: v.n.cfg.Name,
				Text: "it is held because an operator says that the members that are not heard are off: if one of them runs, two nodes hold it",
				Next: "systemctl start solovip, on each member that is not heard; or make sure that it is off",
			})
		}
	}
	return all
}

// hears reports whether the peer was heard lately.
func (v view) hears(p *peer) bool { return !p.seen.IsZero() && v.now.Sub(p.seen) <= v.n.keeper.Fresh() }

// listed says what has to be corrected in the cluster block of this node, which takes part by the list that the members have agreed on.
func (v view) listed() []health.Problem {
	trouble, _ := v.n.keeper.MembersTrouble()
	if trouble == "" || !v.n.keeper.Needed() || v.n.keeper.Excluded() != "" {
		return nil
	}
	return []health.Problem{{Kind: health.Members, Level: health.Degraded, Member: v.n.cfg.Name, Text: trouble, Next: "solovip member list; then correct the cluster block, and: systemctl reload solovip"}}
}

// astray says that the file of this node has lost what made the mode quorum: a line of the cluster block, as three nodes need none about
// the mode.
func (v view) astray() []health.Problem {
	agreed := v.n.keeper.AgreedBefore()
	if agreed.Mode != arbiter.ModeQuorum || !v.n.cfg.Mode.ByEvidence() {
		return nil
	}
	return []health.Problem{{
		Kind: health.Members, Level: health.Degraded, Member: v.n.cfg.Name,
		Text: fmt.Sprintf("its file sets mode %v, and the members have agreed on %v", v.n.cfg.Mode, agreed.Mode),
		Next: "let the cluster block name all members (" + agreed.String() + "), and write `mode quorum` into it; then: systemctl restart solovip",
	}}
}

// memberTrouble says what has to be corrected in the list of members.
func (v view) memberTrouble() []health.Problem {
	wrong := func(text, next string) []health.Problem {
		return []health.Problem{{Kind: health.Members, Level: health.Degraded, Text: text, Next: next}}
	}
	if why := v.n.keeper.Excluded(); why != "" {
		if len(v.otherMode()) > 0 {
			return nil // it says so
		}
		if astray := v.astray(); astray != nil {
			return astray
		}
		if !v.n.keeper.Needed() {
			return wrong(why, status.Rejoin+"restart solovip")
		}
		if at := strings.Index(why, "`solovip member add "); at >= 0 {
			command, _, _ := strings.Cut(why[at+1:], "`")
			return wrong(why, "on a member: "+command)
		}
		return wrong(why, "solovip member list")
	}
	if !v.n.keeper.Needed() {
		return nil
	}
	members, _ := v.n.keeper.Members()
	for _, name := range v.n.peers.nodes {
		if v.n.peers.by[name].report.Witness {
			m, _ := members.Member(name)
			return wrong(name+" is a witness, and the members know it as a balancer", fmt.Sprintf("solovip member replace --witness %[1]s %[1]s %v", name, m.Address))
		}
	}
	if v.n.keeper.Voting() && len(members.List) == 2 {
		return wrong("there are two voters, and both are needed", "add a witness or a node: `solovip member add`")
	}
	return nil
}

// ContestedFor is how long a conflict about an address counts after the other station was last seen. The daemon asks about the address
// each second meanwhile.
const ContestedFor = 4 * time.Second

// contested says which other stations use an address of the claim while it is held here.
func contested(s sight) []health.Problem {
	var all []health.Problem
	for _, met := range stations(s) {
		p := health.Problem{
			Kind: health.Station, Level: health.TwoHolders, Claim: s.cfg.Name, About: met.Address,
			Text: fmt.Sprintf("%s uses %s too, which is held here: clients may reach either", met.Station, met.Address),
			Next: "ip neighbour, to find its other address, or ask the switch for its port; then remove " + met.Address + " there",
		}
		if name := outsider(s); name != "" {
			p.Member, p.Text = name, fmt.Sprintf("it sends adverts outside this cluster, and uses %s too, which %s holds: clients may reach either", met.Address, s.n.cfg.Name)
			p.Next = "systemctl disable --now keepalived; systemctl enable --now solovip"
		}
		all = append(all, p)
	}
	return all
}

// stations returns the other stations that were seen just now with an address of the claim, which is held here.
func stations(s sight) []status.Conflict {
	if !s.is(Held) {
		return nil
	}
	return slices.DeleteFunc(s.link.status(s.now), func(met status.Conflict) bool {
		// What was seen before the holding, or in its first moments, was the former holder.
		last := s.now.Add(-time.Duration(met.LastMS) * time.Millisecond)
		return met.LastMS >= ContestedFor.Milliseconds() || !last.After(s.since.Add(time.Second))
	})
}

// outsider returns the member that sends adverts of a higher priority although the claim is held here; empty: none does.
func outsider(s sight) string {
	if name, known := stationed(s, s.rival.from); known && s.rival.dares(s.now) {
		return name
	}
	return ""
}

// cutOff says that this node does not reach the witness, although it hears it in the mesh. The others see a healthy spare, so they
// have to be told.
func (v view) cutOff() []health.Problem {
	if !v.n.keeper.Leasing() || !v.n.keeper.Silent(v.now) || migrating(v) != nil {
		return nil
	}
	for _, name := range v.n.peers.witnesses {
		if v.takesPart(v.n.peers.by[name]) {
			return []health.Problem{{
				Kind: health.Witness, Level: health.Degraded, Text: "it does not reach the witness, though it hears " + name + ": it could not take over from a node that dies",
				Next: "nft list ruleset, and the same on " + name + ": something drops TCP to port 2379 of " + name + "; if nothing does: systemctl status solovip-witness, on " + name,
			}}
		}
	}
	return nil
}

func (v view) witnessTrouble() []health.Problem {
	if !v.n.keeper.Leasing() || len(v.cutOff()) > 0 {
		return nil
	}
	if held := migrating(v); held != nil {
		if runsOtherRelease(v) != nil {
			return nil // that is the cause
		}
		return held
	}
	var text string
	next := "systemctl status solovip-witness, on the witness"
	switch name := v.n.keeper.Elsewhere(); {
	case v.n.keeper.Silent(v.now):
		text = "the witness is silent: " + withoutLeases
	case name != "":
		text, next = name+" uses another witness than this node: nobody can take over from a node that dies until all use the same", "correct the witness block there, then: systemctl restart solovip"
	default:
		return nil
	}
	return []health.Problem{{Kind: health.Witness, Level: health.Degraded, Text: text, Next: next}}
}

// detourFor is how long a node has to be heard through others alone before that counts.
const detourFor = 10 * time.Second

// Seen returns what host returns, and what is wrong between this node and others, as only this node may see it. The daemon adds it to
// each report that it sends, so that every member can name it. It is not among the reports' own problems, because these decide when a
// report is due. With a thousand claims the result may be three seconds old.
func Seen(n *Node, now time.Time, host func() []health.Problem) []health.Problem {
	return n.reports.seen.problems(now, n, func() []health.Problem { return slices.Concat(host(), view{n, now}.seen()) })
}

func (v view) seen() []health.Problem {
	return slices.Concat(v.unheld(true, nil), v.otherMode(), v.astray(), v.listed(), v.apart(), v.hearing(), v.missed(), v.filesDiffer(), v.timingsDiffer(), warmingUp(v))
}

// apart names the members that take no part in this cluster, but may run.
func (v view) apart() []health.Problem {
	n := v.n
	all := v.outside()
	never := n.keeper.Outside(v.now)
	alone := len(n.peers.unheard(v.now, n.keeper.Fresh())) == len(n.peers.by)
	for _, name := range slices.Concat(n.peers.nodes, n.peers.witnesses) {
		p := n.peers.by[name]
		is := health.Problem{Kind: health.Unheard, Level: health.Degraded, Member: name, Next: status.Join}
		switch stranger := n.keeper.IsStranger(v.now, name); {
		case v.takesPart(p) || status.Apart(all, name) || v.mismatch(p) != status.NoMismatch:
			continue
		case stranger && alone: // the others may hear each other
			if is.Member, is.Text = n.cfg.Name, "it has another mesh key than "+name+", or another name of the cluster"; status.Apart(all, is.Member) {
				continue
			}
		case stranger:
			is.Text = "it has another mesh key than " + n.cfg.Name + ", or another name of the cluster"
			if p.witness {
				is.Next = "solovip invite; then on each balancer what it prints"
			}
		case p.seen.IsZero() && slices.Contains(never, name):
			is.Text = "it has never taken part in this cluster"
			is.Next += "; if it is off for good, on another balancer: solovip member remove " + name
		default:
			continue
		}
		all = append(all, is)
	}
	return all
}

// outside names who holds a claim here by adverts alone while a member has never taken part in this cluster: it runs keepalived, or
// belongs to another cluster.
func (v view) outside() []health.Problem {
	if len(v.n.keeper.Outside(v.now)) == 0 {
		return nil
	}
	join := status.Join
	if runsOtherRelease(v) != nil {
		join = status.UpgradeAll
	}
	var all []health.Problem
	for _, c := range v.n.inOrder() {
		at := c.at(v.now)
		m := hearing(v.now, c.instances)
		if holder, _ := at.holder(); m == nil || holder != m.MasterAddr().String() {
			continue
		}
		p := health.Problem{Kind: health.Mode, Level: health.Unsafe, Claim: c.cfg.Name, Text: "it has the addresses, and takes no part in this cluster: two nodes can hold them at once", Next: join}
		if name, known := stationed(at, m.MasterAddr()); known {
			p.Member = name
		} else {
			p.Text = name + " has the addresses, and is no member of this cluster: two nodes can hold them at once"
			p.Next = "stop VRRP on " + name + ", or run `solovip join` there"
		}
		all = append(all, p)
	}
	return all
}

// hearing names the nodes that this one hears only through others.
func (v view) hearing() []health.Problem {
	n := v.n
	var all []health.Problem
	for _, name := range n.peers.nodes {
		if p := n.peers.by[name]; v.hears(p) && !p.report.Leaving && v.now.Sub(later(p.direct, n.started)) > detourFor {
			all = append(all, health.Problem{
				Kind: health.Unheard, Level: health.Degraded, About: name,
				Text: "it hears " + name + " only through other members: if they fail, the two do not hear each other",
				Next: "nft list ruleset, on both: something drops TCP or UDP at mesh_port (7946) between " + name + " and " + n.cfg.Name,
			})
		}
	}
	return all
}

// missed names the holders whose adverts do not arrive here, though the mesh hears them.
func (v view) missed() []health.Problem {
	var all []health.Problem
	for _, c := range v.n.inOrder() {
		lost := func(in *instance) bool {
			m := in.machine
			return m.State() == vrrp.StateBackup && v.now.Sub(later(m.MasterHeard(), m.Since())) > max(detourFor, 2*m.MasterDownInterval()) && len(m.Refused()) == 0
		}
		if !slices.ContainsFunc(c.instances, lost) {
			continue
		}
		t := v.n.history.tenures[c.cfg.Name]
		if t == nil || !t.gone.IsZero() || v.now.Sub(t.from) <= detourFor {
			continue
		}
		p := v.n.peers.by[t.holder]
		if p == nil || !v.takesPart(p) || slices.ContainsFunc(all, func(o health.Problem) bool { return o.About == p.name }) {
			continue
		}
		all = append(all, health.Problem{
			Kind: health.Unheard, Level: health.Degraded, About: p.name, Text: "adverts of " + p.name + " do not arrive here, so priorities do not count",
			Next: "compare virtual_router_id in the two configurations; if it is the same, something drops VRRP (IP protocol 112) between " + p.name + " and " + v.n.cfg.Name + ": nft list ruleset",
		})
	}
	return all
}

// missing names the members that are not heard, unless the problems say why.
func (v view) missing(told []health.Problem) []health.Problem {
	var all []health.Problem
	for _, name := range slices.Concat(v.n.peers.nodes, v.n.peers.witnesses) {
		p := v.n.peers.by[name]
		if v.takesPart(p) || v.n.keeper.IsStranger(v.now, name) || status.Apart(told, name) {
			continue
		}
		absent := status.Absent(name, p.witness, p.report.Leaving, v.n.keeper.Voting())
		if v.renews(name) {
			absent.Text, absent.Next = "it runs, and is not heard in the mesh", "open TCP and UDP at mesh_port (7946) between "+name+" and the other members"
		} else if claim := advertisedOnly(v, p); claim != "" {
			absent.Text = "it is not heard, and only adverts show a holder of " + claim + ": it may run keepalived"
			absent.Next = "start solovip, or open mesh_port (7946); if it is off, the adverts are forged: on " + v.n.cfg.Name + ": solovip take " + claim
		}
		all = append(all, absent)
	}
	return all
}

// advertisedOnly returns a claim that this node leaves to a peer of which it knows by adverts alone; empty: there is none.
func advertisedOnly(v view, p *peer) string {
	if p.witness || !p.seen.IsZero() {
		return ""
	}
	for _, c := range v.n.inOrder() {
		if at := c.at(v.now); c.is(Idle) && at.keepalived() && !at.early(c.hollowFrom()) {
			return c.cfg.Name
		}
	}
	return ""
}

func (v view) takesPart(p *peer) bool { return v.hears(p) && !p.report.Leaving }

// filesDiffer names a node that has other addresses or services in its claims than this node. It does not compare
// nodes with different claims, which may be intended, nor link-local addresses: they include the name of the
// interface, which may differ between hosts.
func (v view) filesDiffer() []health.Problem {
	differs := func(from, claim, text string) []health.Problem {
		return []health.Problem{{Kind: health.FilesDiffer, Level: health.Degraded, Claim: claim, About: from, Text: text, Next: "make the configurations the same, then: systemctl reload solovip"}}
	}
	for _, c := range v.n.inOrder() {
		if why := c.at(v.now).elsewhereNamed(); why != "" {
			return differs(status.OtherName, c.cfg.Name, why)
		}
	}
	for _, name := range v.n.peers.nodes {
		p := v.n.peers.by[name]
		for _, theirs := range p.report.Claims {
			if !theirs.Always {
				continue
			}
			if c := v.n.claims[theirs.Claim]; c != nil && !c.cfg.GuardedAlways && !c.cfg.Guarded {
				return differs(name, c.cfg.Name, "its configuration lacks the guard that "+name+" has: nobody looks after that service here")
			}
		}
		if p.report.Layout == "" || p.report.Layout == v.n.reports.layout {
			continue
		}
		comparable := len(p.report.Claims) == len(v.n.claims)
		for _, c := range v.n.inOrder() {
			theirs, there := p.report.Claim(c.cfg.Name)
			if slices.ContainsFunc(c.cfg.things(), func(a string) bool { return strings.Contains(a, "%") }) {
				comparable = false
				continue
			}
			if text := v.splitUp(c, p, theirs); text != "" {
				return differs(name, c.cfg.Name, text)
			}
			here, elsewhere := c.cfg.lacking(theirs, p.report.Problems)
			if here != "" {
				return differs(name, c.cfg.Name, fmt.Sprintf("its configuration lacks %s, which %s has: that would not be served here", here, name))
			}
			if elsewhere != "" {
				all := differs(v.n.cfg.Name, c.cfg.Name, fmt.Sprintf("its configuration lacks %s, which %s has: that is not served", elsewhere, v.n.cfg.Name))
				all[0].Member = name
				return all
			}
			comparable = comparable && there
		}
		if comparable {
			return differs(name, "", "its configuration and that of "+name+" have different addresses or guarded services: not all would be served after a take-over")
		}
	}
	return nil
}

// splitUp names an address that is in the claim on one of two nodes, and in another claim on the other one; empty: none is known.
func (v view) splitUp(c *claim, p *peer, theirs arbiter.ClaimReport) string {
	const advice = ": use the same instances and groups in both configurations"
	for _, a := range c.cfg.addresses() {
		if other, has := p.has(a, c.cfg.Name); has && theirs.Holds {
			return fmt.Sprintf("%s holds %s in claim %s", p.name, a, other.Claim) + advice
		}
	}
	for _, a := range left(strings.Fields(theirs.Addresses), c.cfg.things()) {
		for _, other := range v.n.inOrder() {
			if slices.Contains(other.cfg.addresses(), a) {
				return fmt.Sprintf("%s holds %s in this claim, and here it is in claim %s", p.name, a, other.cfg.Name) + advice
			}
		}
	}
	return ""
}

// lacking returns which addresses and services of the claim another node has and this configuration lacks, and the reverse. Only a node
// that holds the claim reports what it has. told are the problems of that node.
func (c ClaimConfig) lacking(theirs arbiter.ClaimReport, told []health.Problem) (here, elsewhere string) {
	if theirs.Addresses == "" {
		return "", ""
	}
	var mine []string
	if theirs.Holds {
		mine = c.addresses()
	}
	// A holder whose guarded services do not run says so. If it does not, it has none.
	off := func(p health.Problem) bool {
		return p.Claim == c.Name && (p.Kind == health.Service || p.Kind == health.Paused)
	}
	if theirs.Guards || theirs.Holds && theirs.State == vrrp.StateMaster.String() && !slices.ContainsFunc(told, off) {
		mine = append(mine, c.services()...)
	}
	named := func(things []string) string {
		return strings.ReplaceAll(strings.Join(things, " and "), servicePrefix, "")
	}
	has := strings.Fields(theirs.Addresses)
	return named(left(has, append(c.things(), "-"))), named(left(mine, has))
}

// timingsDiffer names a node that is configured to wait for another time than this one before it takes over.
func (v view) timingsDiffer() []health.Problem {
	for _, name := range v.n.peers.nodes {
		p, mine := v.n.peers.by[name], cmp.Or(v.n.keeper.StartWait(), v.n.keeper.Wait(v.now))
		if theirs := cmp.Or(p.report.StartWait, p.report.Wait); v.takesPart(p) && theirs != 0 && theirs != mine {
			return []health.Problem{{
				Kind: health.FilesDiffer, Level: health.Degraded, About: name,
				Text: fmt.Sprintf("its timing (advert_int, timing) differs from that of %s: after a failure others wait %v for it, and %v for %[1]s", name, mine, theirs),
				Next: "change advert_int or timing here or on " + name + ", whichever is behind, and there: systemctl reload solovip",
			}}
		}
	}
	return nil
}

// withoutSpare adds which claims nobody would take over if their holder failed, and why. If a problem of the only spare
// explains that, it is said there, as one cause should be told once.
func (v view) withoutSpare(claims []status.Claim, all []health.Problem) []health.Problem {
	if !v.n.keeper.Needed() {
		return all // in plain VRRP other nodes are not known
	}
	for _, shown := range claims {
		if shown.Holder == "" && shown.Phase != status.Held {
			continue
		}
		spares, why := v.spares(shown)
		if why == "" {
			continue
		}
		if !status.WithoutSpare(all, shown.Name, shown.Holder, spares) {
			p := health.Problem{
				Kind: health.NoSpare, Level: health.Degraded, Claim: shown.Name, Text: "nobody would take it over from " + shown.Holder + ": " + why,
				Next: "solovip fence why " + shown.Name,
			}
			if strings.Contains(why, waits) {
				p.Next = watch
			}
			all = append(all, p)
		}
	}
	return all
}

// spares returns the nodes other than the holder, and why none of them would take the claim over; empty: one would.
func (v view) spares(shown status.Claim) (names []string, why string) {
	at := v.n.claims[shown.Name].at(v.now)
	why = "there is no other node"
	if shown.Phase != status.Held {
		names = append(names, v.n.cfg.Name)
		if why = unready(at); why == "" {
			return names, ""
		}
		why = v.n.cfg.Name + " would not: " + why
	}
	for _, name := range v.n.peers.nodes {
		if name == shown.Holder {
			continue
		}
		names = append(names, name)
		err := at.canTake(name)
		if err == nil || v.renews(name) { // a lease needs no mesh
			return names, ""
		}
		if shown.Phase == status.Held {
			why = err.Error()
		}
	}
	return names, why
}

// renews reports whether a node that is not heard renews at the witness.
func (v view) renews(name string) bool {
	p := v.n.peers.by[name]
	beat, known := v.n.keeper.Beat(name)
	since := beat.After(p.seen.Add(2 * reportEvery)) // a node that has died may have renewed just after its last report
	return known && since && !v.hears(p) && !p.report.Leaving && v.now.Sub(beat) < v.n.cfg.Timing.Wait
}

// unready says why this node would not take the claim if the holder failed; empty: it would.
func unready(s sight) string {
	if why := s.barred(); why != "" {
		return why
	}
	if s.is(Idle) && !s.agreed(vrrp.StateBackup) {
		return "its state is " + s.state().String()
	}
	return ""
}

// allWell says why the verdict is OK.
func (v view) allWell() string {
	if v.n.keeper.Leasing() {
		return "never two holders; the witness answers and every node is heard"
	}
	return "never two holders; every voter is heard"
}
