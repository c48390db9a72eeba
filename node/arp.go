package node

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// link is what ARP and neighbour discovery show about the claim's addresses.
type link struct {
	c *claim
	arbiter.Link
	trouble string       // why the last probe could not be sent
	members []netip.Addr // the members outside this cluster that answered the last probe
	proxied bool         // only routers that answer for every address answered it
	settled bool         // this node has held the claim since its start
}

// probe asks the link which stations have the claim's addresses, if the answer matters in this mode.
func (l *link) probe(now time.Time) {
	if (l.c.n.cfg.Mode.Consults() || slices.ContainsFunc(l.c.instances, l.c.at(now).unheard)) && l.Ask(now) {
		var members []netip.Addr
		for _, name := range l.c.n.keeper.Outside(now) {
			members = append(members, l.c.n.peers.by[name].addr)
		}
		l.c.n.emit(ProbeAddresses{Claim: l.c.cfg.Name, Members: members, Proxies: l.unmet(now) != ""})
	}
	l.c.early(now, l.Asked().Add(arbiter.ProbeEvery))
}

// ask keeps probing the link while this node would take the claim and another station answers, or may answer. It logs
// which one.
func (l *link) ask(now time.Time) {
	wants := l.c.want != arbiter.WantNone || slices.ContainsFunc(l.c.instances, func(in *instance) bool { return in.machine.Wants() })
	unheard := slices.ContainsFunc(l.c.instances, l.c.at(now).unheard) // the link may not have been ready at the first probe
	// The answer is to be there when the adverts are overdue. If all nodes have been heard, it also decides whether adverts are believed.
	advertsSuffice := hearing(now, l.c.instances) != nil && l.c.n.peers.unmet()
	soon := !wants && l.unmet(now) != "" && !advertsSuffice
	if l.c.at(now).forcible(wants) {
		l.probe(now) // only a recent answer refutes `solovip take`: rule S19
	}
	if !wants && !unheard && !soon || l.c.at(now).barred().Code != "" {
		return
	}
	if l.c.verdict.Peer != "" && (!l.c.n.cfg.Mode.ByEvidence() || now.Sub(l.Word()) < l.c.n.keeper.Fresh()/2) {
		return // the holder is known. But if its last message is old it may be about to disappear
	}
	state, _ := l.Stands(now)
	if state == arbiter.Yes && wants { // before that, the station may be a master whose next advert is not due yet
		l.tellAnswers(now)
	}
	unclaimed, _ := l.unclaimed(now)
	takeWaits := l.unmet(now) != "" && unclaimed == arbiter.Unknown && l.c.permission.Permitted(now)
	if state != arbiter.No || soon || takeWaits {
		l.probe(now)
	}
}

// forcible reports whether an operator may be about to force a takeover: this node misses a master or was fenced,
// and cannot take the claim by itself while members are unreachable.
func (s sight) forcible(wants bool) bool {
	if why := s.unable().Code; why != arbiter.ReasonFenced && (why != "" || !wants) {
		return false
	}
	holder, _ := s.holder()
	return holder == "" && (s.orphaned() || s.barred().Code != "" && len(s.n.peers.unheard(s.now, s.n.keeper.Fresh())) > 0)
}

// unmet returns a host that may hold the claim and was not heard in the mesh since this node's start: a member, a removed node, or the
// sender of adverts. It returns "" once the claim has been seen to be held in this cluster.
func (l *link) unmet(now time.Time) string {
	if _, former := l.c.n.kept.Former[l.c.cfg.Name]; l.settled || former || !l.Word().IsZero() || inherits(l.c) {
		return ""
	}
	if !l.c.n.keeper.Needed() {
		return ""
	}
	return cmp.Or(l.c.n.keeper.Unmet(), l.c.outsideAdvertiser(now), l.c.n.peers.removedUnmet)
}

// unclaimed says whether a recent probe has found no other host with the addresses. With No it describes one.
func (l *link) unclaimed(now time.Time) (arbiter.Tri, string) {
	switch state, from := l.Stands(now); {
	case state == arbiter.Yes && !l.proxied:
		return arbiter.No, from
	case state == arbiter.No && now.Sub(l.Asked()) <= arbiter.ProbeEvery, // also if the probe could not be sent
		(l.proxied || len(l.Answers()) == 0) && !l.Answered().IsZero() && now.Sub(l.Answered()) <= 2*arbiter.ProbeEvery:
		return arbiter.Yes, ""
	}
	return arbiter.Unknown, ""
}

// tellAnswers logs, once for each station, that a station has an address of the claim although no holder is known.
func (l *link) tellAnswers(now time.Time) {
	if name, _ := l.c.at(now).holder(); name != "" {
		return // the station is probably the holder
	}
	if len(l.members) > 0 {
		return // the verdict names them
	}
	then := wording.TakesDespiteARP
	switch mode, name := l.c.n.cfg.Mode, l.unmet(now); {
	case mode.ByEvidence():
		then = wording.WaitsWhileARP
	case !mode.Consults():
		then = wording.WaitsForARPAtMost(lateFor)
	case name != "" && !l.proxied:
		then = wording.WaitsForARPOrPeer(name)
	}
	for _, a := range l.Answers() {
		if met := l.See(l.Answered(), a); met != nil && met.TellOnce(now) {
			l.c.n.tell(Warning, l.c.cfg.Name, wording.StrangerAnswersARP, wording.Detailed(a.String(), then.String()))
		}
	}
}

// probed handles the result of a probe. A station that answers a probe which was sent while this node held the claim
// is in conflict with it.
func (l *link) probed(now time.Time, ev AddressesProbed) {
	l.Answer(now, ev.Answers)
	l.members, l.proxied = ev.Members, ev.Proxied
	if l.c.is(Held) && l.Asked().After(l.c.since) {
		for _, a := range ev.Answers {
			l.sighted(now, a)
		}
	}
	why := ""
	if ev.Err != nil {
		why = ev.Err.Error()
	}
	if why != "" && why != l.trouble {
		l.c.n.tell(Warning, l.c.cfg.Name, wording.ProbeFails, wording.Verbatim(why))
	}
	l.trouble = why
}

// sighted notes that another station uses an address of a claim that is held here, and asks the peers: if the station
// is one of them, the tokens decide.
func (l *link) sighted(now time.Time, which arbiter.Station) {
	if !l.c.is(Held) || heldWithout(l.c, which.Address) {
		return // the station may be the holder
	}
	if l.See(now, which) != nil && l.c.n.cfg.Mode.Consults() {
		l.c.askHolders(now)
		l.doubt(now)
	}
}

// doubt asks the link at once who has the addresses of a claim that is held here, if a member may hold it in another cluster.
func (l *link) doubt(now time.Time) {
	if l.c.is(Held) && len(l.c.n.keeper.Outside(now)) > 0 {
		l.probe(now)
	}
}

// outside returns which of the members outside this cluster has addresses of the claim; Unknown and No are about all of them.
func (l *link) outside(now time.Time, names []string) (name string, has arbiter.Tri, how string) {
	has, how = l.Stands(now)
	if l.c.is(Adding, Held) {
		has, how = l.Taken(now, l.c.since)
	}
	for _, name := range names {
		if slices.Contains(l.members, l.c.n.peers.by[name].addr) {
			return name, has, how
		}
	}
	if has == arbiter.Yes || l.givenHere(now) { // another station; or the holder hands over to this node
		return names[0], arbiter.No, ""
	}
	return names[0], has, how
}

// givenHere reports whether the last holder has just given the claim to this node.
func (l *link) givenHere(now time.Time) bool {
	offer := l.c.offer
	// With the permission comes a higher token than the offer's.
	return offer.toThis && (l.c.offered(now) || now.Sub(offer.at) < offerFor && l.c.permission.Permitted(now))
}

// outsideApart is by how much longer than the next one each node waits that has let go for a member outside the cluster. That
// member may have let go, too, and the first one to return keeps the claim.
const outsideApart = 10 * time.Second

// giveWay leaves the claim to a member outside the cluster for a while.
func (l *link) giveWay(now time.Time) {
	place := 0
	for _, name := range l.c.n.peers.nodes {
		if name < l.c.n.cfg.Name {
			place++
		}
	}
	l.c.yielded = yielded{l.c.verdict.Reason(), now.Add(time.Duration(place) * outsideApart)}
}

// settle logs stations that use the addresses of a claim held here, and announces the addresses against them from
// time to time.
func (l *link) settle(now time.Time) {
	l.settled = true
	if l.Again(now, l.c.since) {
		l.probe(now)
	}
	for _, met := range l.Confirmed(now, l.c.since) {
		if !l.leaves(met.Address) {
			l.c.n.tell(Warning, l.c.cfg.Name, wording.AddressConflict, l.inWords(met))
		}
	}
	l.c.again(l.Due(now, l.c.since))
	if !l.c.n.cfg.Mode.Consults() || lapsed(l.c, now) {
		return // plain VRRP is as in keepalived
	}
	for _, s := range l.Oppose(now, l.c.since) {
		for _, in := range l.c.instances {
			l.c.n.emit(Announce{Instance: in.name(), Count: 1, Address: s.Address})
		}
	}
}

func (l *link) inWords(met *arbiter.Conflict) wording.Phrase {
	switch {
	case !l.c.n.cfg.Mode.Consults():
		return wording.ConflictIgnored(met.MAC, met.Address)
	case met.Stubborn():
		return wording.ConflictPersists(met.MAC, met.Address)
	}
	return wording.ConflictOpposed(met.MAC, met.Address)
}

// leaves reports whether the claim is held without this address, because another node has it in another claim.
func (l *link) leaves(a netip.Addr) bool {
	return slices.ContainsFunc(l.c.sharing.without, func(without string) bool {
		address, _, _ := strings.Cut(without, "%")
		return address == a.String()
	})
}

func (l *link) status(now time.Time) []status.Conflict {
	var all []status.Conflict
	for _, met := range l.Conflicts(now) {
		if !l.leaves(met.Address) {
			all = append(all, status.Conflict{Station: met.MAC, Address: met.Address.String(), LastMS: status.Age(now, met.Last), Count: met.Count})
		}
	}
	return all
}

// ContestedFor is how long a conflict about an address counts after the other station was last seen. The daemon asks about the address
// each second meanwhile.
const ContestedFor = 4 * time.Second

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
	if name, known := nodeWithAddress(s, s.rival.from); known && s.rival.dares(s.now) {
		return name
	}
	return ""
}
