package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/damping"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/wording"
)

// This file decides whether this node should leave a claim (a group of VIPs and services that move together) to other nodes because it
// has recently failed to serve it. The answer always depends on what the others offer. If n1's nginx has failed and n2 is healthy, n1
// keeps away. If n2 is off, n1 takes the claim anyway, because a VIP whose service may come back is better than no VIP.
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
	// This backup is "blind" if it cannot tell whether the holder-only services are running here, so that a start would probably fail. That
	// is excused for a database that runs on every node and is promoted on the holder (Roles), because it may be unable to answer only
	// while it is recovering.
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
	// If all services run on every node, then a node on which they failed during its last holding ("unproven") can show as a backup that
	// they are repaired, by running them steadily. cfg.Guarded says that some services run only on the holder, and cfg.GuardedAlways that
	// some run on every node.
	beingProven := !s.cfg.Guarded && s.cfg.GuardedAlways && s.unproven()
	if beingProven || s.failsAlways() {
		return s.services.Always.SteadyAt()
	}
	return time.Time{}
}

// others returns the best service that the other nodes can give. Plain VRRP has no reports, so there one node is assumed to serve.
func (s claimView) others() readiness.Offer {
	if !s.n.cfg.Mode.Consults() {
		return readiness.Serving
	}
	// The argument says whether this node has the claim: it has not while it is a backup (Idle), or has only just begun a take (Storing).
	// That decides how a peer counts that failed when it last held the claim. For a failing holder it counts as one that would serve,
	// because it may have been repaired. For a backup it does not, or two backups that have both failed would each leave the claim to the
	// other.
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

// lastResort reports whether this backup would still take the claim if no other node could, although barred says why it may not take it
// now. The peers then count on this node for a failover.
func (s claimView) lastResort(barred arbiter.Reason) bool {
	if barred.Code == "" || !s.is(Idle) {
		return false
	}
	if barred.Code != arbiter.ReasonFenced {
		// Keeping away after a failure (unfit) is only for the sake of better nodes. A hindrance, such as standby mode, applies even if
		// there are none.
		return s.unfit().Code != "" && s.hindrance().Code == ""
	}
	// This node is fenced: it was forced to give the claim up, and is banned from it. A ban with an end time is only a precaution, and ends
	// early if no other node takes the claim, provided that the release has finished. A ban without one needs an operator. And even without
	// the ban, the node would not take the claim while its data may be outdated (keepsOut) or an operator has paused its services.
	fenced := s.n.fencings.open[s.cfg.Name]
	timed := fenced.record.Result == fencing.Done && !fenced.ban.Until.IsZero()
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
