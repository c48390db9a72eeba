package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// This file finds differences between the configurations of two nodes, which would otherwise show only at a failover, as a missing VIP or
// service. The messages for the operator are in table.go.
//
// Nodes do not exchange their files. Instead, each node reports its "layout", a digest of which addresses and services belong to which
// claim. A claim's holder also lists the addresses and services that it has.

// ServicePrefix marks a guarded service in a report's list of addresses. A guarded service is one that solovip starts and stops, and its
// block in the configuration is called a guard.
const ServicePrefix = "service:"

// differentClaims returns the first difference that it finds between this node's claims and those of another node.
func (n *Node) differentClaims() problems {
	for _, h := range n.Holdings {
		// OtherName is a sentence, which is set if another node holds all of this claim's addresses in a claim of a different name. That
		// happens when a group has been renamed on only one node.
		if h.OtherName != "" {
			return problems{otherName.of(subject{claim: h.Name, about: status.OtherName}, h.OtherName)}
		}
	}
	for _, p := range n.nodes() {
		for _, h := range n.Holdings {
			theirs, _ := p.Report.Claim(h.Name)
			// The peer's claim has a service that runs on every node (Always), but this node's claim has no guard of any kind (Guarded).
			// The layouts would not show that, because they cover only the services that run on the holder alone.
			if theirs.Always && !h.Guarded {
				return problems{guardMissing.of(subject{claim: h.Name, about: p.Name})}
			}
		}
		found := n.differentLayout(p)
		if found != nil {
			return found
		}
	}
	return nil
}

// differentLayout compares this node's claims with those of a peer whose layout differs. It names the difference if it can. Two kinds are
// not reported: different sets of claims, which may be intended, and claims with link-local addresses, which include an interface name that
// may differ between hosts.
func (n *Node) differentLayout(p Peer) problems {
	if p.Report.Layout == "" || p.Report.Layout == n.Layout {
		return nil
	}
	sameClaims := len(p.Report.Claims) == len(n.Holdings)
	hasCommandGuard := false
	for _, h := range n.Holdings {
		theirs, there := p.Report.Claim(h.Name)
		linkLocal := slices.ContainsFunc(h.Addresses, func(a string) bool { return strings.Contains(a, "%") })
		if linkLocal {
			sameClaims = false
			continue
		}
		if found := n.differentClaim(h, p, theirs); found != nil {
			return found
		}
		sameClaims = sameClaims && there
		// A guard with a start command is listed by its name and also by a digest of that command, as in mysqld-30087d48.
		hasCommandGuard = hasCommandGuard || slices.ContainsFunc(h.Services, isDigest)
	}
	// A start command may legitimately differ between nodes, and its digest is part of the layout. With such a guard, different layouts
	// therefore prove nothing. A missing address or service is still found by differentClaim on the backup, from the holder's list.
	if !sameClaims || hasCommandGuard {
		return nil
	}
	return problems{layoutDiffers.of(subject{about: p.Name})}
}

// differentClaim names an address or service that only one of the two nodes has in the claim. h is the claim as it is configured here, and
// theirs is the peer's report on the claim of the same name. For example, if this node has the VIPs A and B, and the peer holds the claim
// with A and C, then C is "extra", the peer "lacks" B, and B has probably been replaced by C.
//
// The report does not list the peer's configuration, but only what the peer has at this moment: the addresses while it holds the claim
// (Holds), and the services while they may be running (Guards). So an extra item is always a difference, while a lacking one is a
// difference only if the peer should have it now.
func (n *Node) differentClaim(h Holding, p Peer, theirs arbiter.ClaimReport) problems {
	about := subject{claim: h.Name, about: p.Name}
	has := strings.Fields(theirs.Addresses)
	for _, a := range h.Addresses {
		// ClaimOf finds the claim in which the peer lists an address. If the peer holds this claim, but has one of its addresses in
		// another, the two nodes group the addresses differently. If it does not hold this claim, it may merely call the group by another
		// name.
		i, there := p.ClaimOf[a]
		inOtherClaim := there && theirs.Holds && p.Report.Claims[i].Claim != h.Name
		if inOtherClaim {
			return problems{groupedThere.of(about, a, p.Report.Claims[i].Claim)}
		}
	}
	services := slices.DeleteFunc(slices.Clone(has), func(name string) bool { return !strings.HasPrefix(name, ServicePrefix) })
	// extra has what the peer lists, but this node does not have in the claim. The "-" with which a report marks an empty list is left out.
	extra := slices.Concat(except(has, slices.Concat(h.Addresses, services, []string{"-"})), MissingServices(services, h.Services))
	// An extra address may be configured here after all, but in another claim. Then only the grouping differs.
	for _, a := range extra {
		i := slices.IndexFunc(n.Holdings, func(o Holding) bool { return slices.Contains(o.Addresses, a) })
		if i >= 0 {
			return problems{groupedHere.of(about, a, n.Holdings[i].Name)}
		}
	}
	var lacks []string
	// A peer that does not hold the claim has none of its addresses, so their absence would prove nothing.
	if theirs.Holds {
		lacks = except(h.Addresses, has)
	}
	replaced := len(extra) > 0 && len(lacks) > 0
	onHolder := subject{member: p.Name, claim: h.Name, about: n.Name}
	// p.Edited says that the two layouts used to match, and that it is the peer's which has changed.
	switch {
	case replaced && p.Edited && h.Holder == p.Name: // the holder has loaded the change, so the old address is now served by nobody
		return problems{vipReplaced.of(onHolder, listed(lacks), listed(extra))}
	case replaced:
		return problems{vipsDiffer.of(about, listed(lacks), listed(extra))}
	case len(extra) > 0:
		return problems{missingHere.of(about, listed(extra))}
	}
	// The peer has nothing extra, so what remains is whether it lacks a service. A holder whose guarded services are down or paused reports
	// that as a problem. If it reports none, then a service that is missing from its report is missing from its configuration.
	off := func(reported health.Problem) bool {
		return reported.Claim == h.Name && (reported.Kind == health.Service || reported.Kind == health.Paused)
	}
	master := theirs.Holds && theirs.State == vrrp.StateMaster.String()
	runsAllItHas := master && !slices.ContainsFunc(p.Report.Problems, off)
	// If the peer's services are running (Guards), its report lists all of them.
	if theirs.Guards || runsAllItHas {
		lacks = append(lacks, MissingServices(h.Services, has)...)
	}
	if len(has) == 0 || len(lacks) == 0 {
		return nil
	}
	return problems{missingThere.of(onHolder, listed(lacks))}
}

// except returns the elements of a that are not in b.
func except(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(x string) bool { return slices.Contains(b, x) })
}

func listed(resources []string) string {
	return strings.ReplaceAll(strings.Join(resources, " and "), ServicePrefix, "")
}

// differentTimings returns a problem for the first reachable node whose configured failover wait differs from this node's.
func (n *Node) differentTimings() problems {
	for _, p := range n.nodes() {
		// Wait is how long the other nodes currently have to wait before they take over from the peer. With `timing auto` it follows the
		// witness's speed, and may differ between nodes that are configured alike. Such a peer also reports its configured value as
		// StartWait, so that value is compared instead. A peer that reports neither value is skipped.
		theirs := cmp.Or(p.Report.StartWait, p.Report.Wait)
		differs := theirs != 0 && theirs != n.Wait
		if p.active() && differs {
			return problems{timingDiffers.of(subject{about: p.Name}, quote.Duration(n.Wait), quote.Duration(theirs))}
		}
	}
	return nil
}
