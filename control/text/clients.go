package text

import (
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// clients says whether the clients of these resource groups are served. The verdict OK needs no such line.
func (p *page) clients(s status.Snapshot, claims []status.Claim) {
	if s.Verdict != health.OK && len(claims) > 0 {
		p.line("", clientsInWords(s, claims))
	}
}

func clientsInWords(s status.Snapshot, claims []status.Claim) string {
	var holders []string
	vacant := false
	for _, c := range claims {
		holders = append(holders, c.Holder)
		vacant = vacant || c.Holder == ""
	}
	alone := len(s.Peers) > 0 && !slices.ContainsFunc(s.Peers, func(peer status.Peer) bool { return peer.Heard })
	worst := worstOutage(s.Problems, claims)
	switch {
	case worst.Level == health.TwoHolders:
		return "clients may reach the wrong host, because two hosts are using a VIP"
	case vacant && alone && slices.ContainsFunc(claims, answersElsewhere):
		return "clients are NOT being served by " + s.Node + ", but another host answers for the VIP, so it is probably serving them"
	case vacant && alone:
		return "clients are NOT being served by " + s.Node + ", which cannot tell whether another node serves them"
	case worst.Level == health.Down:
		return unserved(worst)
	case vacant:
		return "clients may not be served at the moment, because no holder is known"
	}
	slices.Sort(holders)
	holders = slices.Compact(holders)
	names := strings.Join(holders, " and ")
	isUnchecked := func(c status.Claim) bool { return !passesACheck(s, c) }
	switch {
	case !slices.ContainsFunc(claims, isUnchecked):
		return "clients are being served by " + names
	case len(holders) > 1:
		return names + " hold the VIPs"
	case len(claims) > 1:
		return names + " holds the VIPs"
	}
	return names + " holds the VIP"
}

// passesACheck reports whether a health check shows that the holder's service answers. Without one, the holder may have the VIP and
// nothing behind it, for example because its notify_master script has failed.
func passesACheck(s status.Snapshot, c status.Claim) bool {
	atHolder := func(check status.Check) bool {
		return check.Result == arbiter.Answers && (check.VIP || check.From == c.Holder)
	}
	if slices.ContainsFunc(c.Checks, atHolder) {
		return true
	}
	// A backup lists only its own checks of the service. The results of the holder's checks are in the holder's report.
	for _, peer := range s.Peers {
		for _, reported := range peer.Claims {
			if peer.Heard && peer.Name == c.Holder && reported.Claim == c.Name {
				return len(readiness.Results(reported.Checks).Marked(readiness.Passes)) > 0
			}
		}
	}
	return false
}

// answersElsewhere reports whether another host has lately answered ARP or neighbour discovery for a VIP without a known holder.
func answersElsewhere(c status.Claim) bool {
	const latelyMS = 5000
	return c.Holder == "" && slices.ContainsFunc(c.Evidence, func(e fencing.Evidence) bool {
		return e.Source == "arp" && e.AgeMS >= 0 && e.AgeMS < latelyMS
	})
}

// worstOutage returns the worst problem that affects clients of these resource groups now. Its level is OK if there is none.
func worstOutage(problems []health.Problem, claims []status.Claim) health.Problem {
	for _, one := range problems {
		named := slices.ContainsFunc(claims, func(c status.Claim) bool { return c.Name == one.Claim })
		if one.Level >= health.Down && (named || one.Claim == "" || one.More > 0) {
			return one
		}
	}
	return health.Problem{}
}

func unserved(outage health.Problem) string {
	who := "clients of " + outage.Claim
	if outage.Claim == "" || outage.More > 0 {
		who = "some or all clients"
	}
	if outage.Kind == health.CheckFails { // the check itself may be wrong
		return who + " are probably NOT being served"
	}
	return who + " are NOT being served"
}

// contradicts reports whether "failover ready" would read as a denial of an outage. It is only about the loss of the holder.
func contradicts(f *status.Failover, j status.Judgement) bool {
	return f.Ready && j.Verdict == health.Down
}

// failover says whether a failover would work, and what is at stake if it would not.
func failover(s status.Snapshot) string {
	f := s.Failover
	i := slices.IndexFunc(s.Claims, func(c status.Claim) bool { return c.Name == f.Claim && c.Holder != "" })
	if f.Ready || i < 0 || s.Verdict >= health.Down {
		return f.String()
	}
	outcome := f.Claim + " would go down"
	if f.Node != "" { // a failing test or a missing script does not prove that the service would fail
		outcome = f.Node + " would take " + f.Claim + " but might not serve it"
	}
	return f.String() + ". If " + s.Claims[i].Holder + " failed now, " + outcome
}
