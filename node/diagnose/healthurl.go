package diagnose

import (
	"slices"
	"strconv"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/internal/text/quote"
)

// This file picks the text and the remedy for a failed health check. A check asks either this node's own service, or, with try_vip, the
// VIP, as a client would. If the VIP fails while the holder's own check passes, the kind of failure hints at the cause, such as a firewall.
// A Row is the template of a problem, and table.go has the rows.

// FailedHealth is a health check, of this node's own service or of a VIP, that has failed often enough in a row to count.
type FailedHealth struct {
	Check    healthcheck.Check
	Failure  healthcheck.Failure
	HeldHere bool
	// StaysBusy is how much longer this holder keeps the VIP despite the failure, or 0. It is set when the check fails on whichever node
	// has the VIP, which suggests an overload that another move would not cure.
	StaysBusy time.Duration

	Holder        string // of the VIP that was tried
	AnswersOthers bool   // that VIP answers another backup
	AnswersSome   bool   // it answers some of this backup's requests, and the others get no answer
	HolderLacksIt bool   // the holder has no such check
}

func (all *problems) addHealth(n *Node, claim string, f FailedHealth) {
	endpoint := f.Check.Endpoint
	about := subject{member: f.Holder, claim: claim, about: "guard " + f.Check.Name}
	port := strconv.Itoa(int(endpoint.Address.Port()))
	if f.Check.TriesVIP() {
		despite := "the holder's own check passes, but "
		if f.HolderLacksIt {
			despite = ""
		}
		if f.HeldHere {
			about.member = "" // a node's own problems leave the member empty
		}
		strict := !f.HeldHere && n.peer(f.Holder).isStrict(claim)
		all.add(f.rowOfVIP(strict), about, endpoint.Address.String(), f.Failure.Detail, port, n.Name, despite)
	} else {
		all.add(f.rowOfService(), about, endpoint.Shown, f.Failure.Detail, port, quote.Duration(f.StaysBusy))
	}
}

// rowOfService returns the row for this node's own service.
func (f FailedHealth) rowOfService() Row {
	if f.StaysBusy > 0 {
		return healthFollowsVIP
	}
	row := healthFailsOnBackup
	if f.HeldHere {
		row = healthFailsOnHolder
	}
	switch {
	// The check is a command, so the operator can run it by hand.
	case f.Check.Endpoint.Protocol == healthcheck.Exec:
		return row.remedy(runCheck)
	// The server refuses TLS unless the request names a site.
	case f.Failure.Cause == healthcheck.WantsName:
		return row.remedy(nameTheSite)
	case f.Failure.Cause == healthcheck.WrongAnswer: // the service is running, and the URL may have a mistyped path
		return row.remedy(readServiceLog)
	}
	return row
}

// rowOfVIP returns the row with the likely reason why a VIP does not answer. strict says that the holder has vrrp_strict in effect.
func (f FailedHealth) rowOfVIP(strict bool) Row {
	if f.AnswersSome {
		return vipLosesRequests
	}
	row := vipUnanswered
	if f.Check.Endpoint.Protocol == healthcheck.DNS {
		row = vipUnansweredByUDP
	}
	switch f.Failure.Cause {
	case healthcheck.Refused:
		row = vipRefuses
	case healthcheck.WrongAnswer, healthcheck.WantsName:
		row = vipAnswersWrongly
	case healthcheck.Unanswered, healthcheck.NotAsked:
		if strict {
			row = vipDropped
		}
	}
	// This host's own service listens on that port only on the loopback interface, and the holder's is probably set up alike.
	if f.Failure.OnlyOnLoopback {
		row = vipPortOnLoopback
	}
	if f.AnswersOthers { // some clients are served
		return row.at(health.Degraded)
	}
	return row
}

// isStrict reports whether the peer says that vrrp_strict drops the packets to the VIPs of the claim.
func (p Peer) isStrict(claim string) bool {
	return slices.ContainsFunc(p.Report.Problems, func(said health.Problem) bool {
		// If several claims have the same problem, a report names only the first, and counts the others in More.
		return said.Kind == health.Network && said.About == aboutStrict && (said.Claim == claim || said.More > 0)
	})
}
