package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/wording"
)

// This file decides whether this node should leave a claim to other nodes because it has recently failed to serve it. The answer always
// depends on what the others offer. If n1's nginx has failed and n2 is healthy, n1 keeps away. If n2 is off, n1 takes the claim anyway,
// because a VIP whose service may come back is better than no VIP.
//
// Guarded services are those that solovip starts and stops: services.Held run only on the holder, and services.Always on every node.
// s.damping remembers this node's failures, and its StaysOut says until when to keep away, given what the others offer. s.early(t) reports
// whether t is still in the future, and if so has the claim evaluated again at t.

// staysOut explains why this node is keeping away from the claim after a failure. It returns the zero Reason if it is not.
func (s claimView) staysOut() arbiter.Reason {
	// The wait is longest while another node serves. If even that wait is over, the costly ranking of the peers is not needed.
	if !s.early(s.damping.StaysOut(readiness.Serving)) || !s.early(s.damping.StaysOut(s.others())) {
		return arbiter.Reason{}
	}
	// Any other cause is a failure of the take itself, such as an address that could not be added.
	if last := s.damping.LastFailure(); last.Cause != damping.Service {
		return arbiter.Because(arbiter.ReasonOther, last.Why)
	}
	return servicesFailed(arbiter.ReasonOther, s.damping.Trial().Failed)
}

func servicesFailed(code arbiter.ReasonCode, why string) arbiter.Reason {
	return wording.ServicesFailedHere(why).Reason(code)
}

// unfit explains why this node should not have the claim, because it has failed to serve it. It returns the zero Reason if it has not
// failed, or if no other node would do better.
func (s claimView) unfit() arbiter.Reason {
	if why := s.staysOut(); why.Code != "" {
		return why
	}
	always := &s.services.Always
	// A backup is "blind" if its query for the state of the holder-only services fails, so that a start would probably fail too. The
	// exception is a database that runs on every node and is promoted on the holder (Roles). Such a database may fail the query merely
	// because it is still recovering.
	blind := s.isBlind() && !s.cfg.Stateful.Roles
	switch {
	case blind && s.others() != readiness.Nobody:
		return servicesFailed(arbiter.ReasonOther, s.services.Held.Blind())
	case !s.failsAlways(): // the services that run on every node still have restarts left
	case !always.Up() && s.others() != readiness.Nobody: // they are down, so any other node is at least as good
		return servicesFailed(arbiter.ReasonOther, always.Why())
	case always.Up() && s.early(always.SteadyAt()) && s.others() == readiness.Serving: // they have only just come back
		return servicesFailed(arbiter.ReasonRecovering, wording.FailedUntilSteady(always.Why()).String())
	}
	return arbiter.Reason{}
}

// failsAlways reports whether the `run_on always` services, which run on every node, have used up their restarts here.
func (s claimView) failsAlways() bool {
	failures, _ := s.services.Always.Failures()
	// GuardTries is how many failures in a row use up the restarts. It is 0 if the node should never give up.
	return s.cfg.GuardTries > 0 && failures >= s.cfg.GuardTries
}

// alwaysSteadyAt returns the earliest time at which the claim may move back to this node after its `run_on always` services have failed. By
// then they will have run for long enough to count as repaired. It returns the zero time if they have nothing to prove.
func (s claimView) alwaysSteadyAt() time.Time {
	if s.isBeingProven() || s.failsAlways() {
		return s.services.Always.SteadyAt()
	}
	return time.Time{}
}

// isBeingProven reports whether the services failed when this node last held the claim, and the node can prove the repair as a backup, by
// running them steadily. That requires services that run on every node (GuardedAlways), and none that run only on the holder (Guarded).
func (s claimView) isBeingProven() bool {
	return !s.cfg.Guarded && s.cfg.GuardedAlways && s.unproven() && !s.failedByVIP()
}

// others returns the best service that the other nodes can give. Plain VRRP has no reports, so there one node is assumed to serve.
func (s claimView) others() readiness.Offer {
	if !s.n.cfg.Mode.Consults() {
		return readiness.Serving
	}
	// A peer that failed when it last held the claim may have been repaired since. A failing holder therefore counts on that peer to serve.
	// A backup must not, or two backups that have both failed would each leave the claim to the other.
	//
	// So Offer has to know whether this node has the claim. A node that has only just begun a take (Storing) still counts as a backup
	// (Idle).
	return s.comparedPeers().Offer(!s.is(Idle, Storing))
}

// comparedPeers ranks the peers like peerRanking, but ignores a backup's failed health checks if they fail here too. A fault that both
// nodes share does not make the backup worse than this node.
func (s claimView) comparedPeers() readiness.Ranking {
	peers := s.judgePeers()
	for i, peer := range peers {
		if !peer.Holds {
			peers[i] = peer.Beside(s.checkResults())
		}
	}
	return readiness.Rank(peers)
}

// lastResort reports whether this backup, which may not take the claim now for the reason barred, would take it after all if no other node
// could. If so, the peers still count on this node for a failover.
func (s claimView) lastResort(barred arbiter.Reason) bool {
	if barred.Code == "" || !s.is(Idle) {
		return false
	}
	if barred.Code != arbiter.ReasonFenced {
		// Keeping away after a failure (unfit) is only for the sake of better nodes. A hindrance, such as standby mode, applies even if
		// there are none.
		return s.unfit().Code != "" && s.hindrance().Code == ""
	}
	// This node is fenced: it was forced to give the claim up, and is banned from it. A ban without an end time needs an operator. A ban
	// with one is only a precaution: once the release has finished (Done), the ban ends early if no other node takes the claim.
	fenced := s.n.fencings.open[s.cfg.Name]
	timed := fenced.record.Result == fencing.Done && !fenced.ban.Until.IsZero()
	// Even without the ban, this node would take nothing while its data may be outdated (keepsOut) or an operator has paused its services.
	return timed && !s.services.succession.keepsOut() && !s.services.Paused(s.now)
}

// unstoppable explains why a handover could not finish, because the stop of the guarded services could not be verified. The VIP would
// then be removed here, and no other node would be allowed to add it. It returns the zero Phrase if a handover can finish.
func (c *claim) unstoppable() wording.Phrase {
	switch m := &c.services.Held; {
	case m.Stoppable():
		return wording.Phrase{}
	case m.Blind() != "": // Blind says why solovip cannot tell whether the services run
		return wording.StopUnverifiable(m.Blind())
	}
	return wording.NotShownStopped
}
