package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// This file works out which node holds a claim, for the status and the history. The sources can disagree for a moment, so they are used in
// order of reliability: the nodes' own reports, then the record at the witness or in the bucket, and last the VRRP adverts. Permission to
// hold never depends on the result.
//
// A claimView is a claim at one instant, and a token is a number that grows with each new holder.

// holderSign is the latest evidence of who holds a claim.
type holderSign struct {
	name  string // empty if no holder is known
	token arbiter.Token
	sign  time.Time // when the evidence arrived
	by    signKind
}

// signKind says where the evidence of a holder comes from.
type signKind uint8

const (
	byItself signKind = iota // this node holds, or the holder has reported it
	byRecord                 // at the witness, or in the bucket
	byAdvert
)

// knownHolder returns who holds the claim, or the zero holderSign if that is not known. If a reachable node reports that it does not
// hold the claim, that overrules the witness's record and the adverts, which may be older.
func (s claimView) knownHolder() (seen holderSign) {
	if s.is(Held) {
		return holderSign{s.n.cfg.Name, s.token, s.now, byItself}
	}
	for _, other := range s.n.peers.nodes {
		p := s.peer(s.n.peers.by[other])
		newest := seen.name == "" || p.Token > seen.token
		if p.Holds == arbiter.Yes && newest {
			seen = holderSign{p.Name, p.Token, s.now.Add(-p.Age), byItself}
		}
	}
	if seen.name != "" {
		return seen
	}
	if p := underOtherName(s); p != nil {
		return holderSign{p.name, s.permission.Known(), p.seen, byItself}
	}
	// Record names another node that holds according to the witness or the bucket, and denies is true if that node itself reports that it
	// does not hold.
	if holder := s.permission.Record(s.now).Holder; holder != "" && !s.denies(holder) {
		if at := permission.Renewed(s.n.keeper, holder); s.now.Sub(at) < s.n.cfg.Timing.Wait { // an older record has expired
			return holderSign{holder, s.permission.Known(), at, byRecord}
		}
	}
	m := hearing(s.now, s.instances)
	if m == nil {
		return holderSign{}
	}
	holder, known := s.advertiser(m)
	outdated := holder == s.n.cfg.Name || s.denies(holder)
	forged := !known && s.n.cfg.Mode.Consults() && !s.n.peers.unmet() && !s.rival.removed // no node that may run keepalived is left
	if outdated || forged {
		return holderSign{}
	}
	return holderSign{holder, s.permission.Known(), m.MasterHeard(), byAdvert}
}

// confirm reports whether the evidence is strong enough to enter a holder in the history. A node's own word is the most reliable, because
// adverts and records can outlive a holding. After n1 has died, the witness's record still names n1, and the history must not show that as
// n1's return.
//
// So an advert or a record is ignored if it is older than the latest evidence of the last holder. A record must also prove that its holder
// is alive: this node has to see the record twice, with a renewal in between.
//
// The tenure t is what the history remembers of the last holder. t.gone is since when nobody has held the claim, and is zero while that
// holder still has it.
func (t *tenure) confirm(c *claim, seen holderSign) (confirmed bool) {
	// The evidence is outdated if it names the last holder, that holder has released the claim itself (t.let), and the evidence is from
	// before this node noticed the release (t.noted).
	releasedSince := seen.name == t.holder && t.let && !seen.sign.After(t.noted)
	switch {
	case seen.name == "":
		return false
	case seen.name == t.holder && t.gone.IsZero():
		return true
	case seen.by == byItself:
		return t.gone.IsZero() || !c.stillPrepares(seen.name) // an outage ends only once the new holder has added the VIPs
	// seen.sign is the time of this record or advert, and t.sign is the time of the latest evidence of the last holder.
	case seen.sign.Before(t.sign), releasedSince:
		return false
	case seen.by == byAdvert:
		return true
	}
	// What remains is a record at the witness or in the bucket, whose sign is the time of its last renewal. t.record keeps the first
	// sighting of the record, so that a later call can see that it has been renewed. A different record, or a long gap since that sighting,
	// starts the comparison afresh.
	sameRecord := t.record.name == seen.name && t.record.token == seen.token
	interrupted := seen.sign.Sub(t.record.sign) > 2*c.n.cfg.Timing.Wait // t.record is too old to compare with
	if !sameRecord || interrupted {
		t.record = seen
	}
	return seen.sign.After(t.record.sign)
}

// underOtherName returns the peer that holds all addresses of this claim as part of differently named claims, or nil. That happens when
// a group is renamed, and only one of the nodes has been reloaded so far.
func underOtherName(s claimView) *peer {
	// That is possible only if another node's configuration has different claims than this node's.
	if !s.n.reports.differs() {
		return nil
	}
	addrs := s.cfg.addresses()
	for _, name := range s.n.peers.nodes {
		p := s.n.peers.by[name]
		lacks := func(a string) bool {
			// has looks for the address in the peer's claims, except for the one with this name.
			_, has := p.has(a, s.cfg.Name)
			return !has
		}
		hasAll := len(addrs) > 0 && !slices.ContainsFunc(addrs, lacks)
		if hasAll && s.hears(p) {
			return p
		}
	}
	return nil
}

// advertiser returns the name of the node whose adverts the VRRP machine receives. known is false if that node cannot be identified.
//
// IPv6 adverts come from a link-local address, which means little to an operator. So advertiser next looks at the sender of the claim's
// IPv4 adverts. Failing that, if exactly one node has never sent a report, it is probably that node, still running keepalived.
func (s claimView) advertiser(m *vrrp.Machine) (name string, known bool) {
	name, known = nodeWithAddress(s, m.MasterAddr())
	if known || !m.MasterAddr().IsLinkLocalUnicast() {
		return name, known
	}
	for _, in := range s.instances {
		if o := in.machine; o.MasterAddr().Is4() && m.MasterHeard().Sub(o.MasterHeard()).Abs() < m.MasterDownInterval() {
			return nodeWithAddress(s, o.MasterAddr())
		}
	}
	switch unmet := s.n.peers.unmetNodes(); len(unmet) {
	case 0:
		return name, false
	case 1:
		return unmet[0], true
	default:
		return wording.AnyOf(unmet), false
	}
}

// nodeWithAddress returns the name of the node that sends adverts from an address. If there is none, it returns the address and false.
func nodeWithAddress(s claimView, from netip.Addr) (name string, known bool) {
	address := from.String()
	for _, name := range s.n.peers.nodes {
		p := s.n.peers.by[name]
		if r, _ := p.report.Claim(s.cfg.Name); r.Address == address || p.addr == from {
			return name, true
		}
	}
	return address, false
}
