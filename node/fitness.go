package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/damping"
	"github.com/solovip/solovip/internal/core/readiness"
	"github.com/solovip/solovip/internal/core/wording"
)

// staysOut says why this node leaves the claim alone after a failure; zero: it does not.
func (s claimView) staysOut() arbiter.Reason {
	// The wait is longest while another node serves. That is tested first, because it needs no ranking.
	if !s.early(s.damping.StaysOut(readiness.Serving)) || !s.early(s.damping.StaysOut(s.others())) {
		return arbiter.Reason{}
	}
	if last := s.damping.LastFailure(); last.Cause != damping.Service {
		return arbiter.Because(arbiter.ReasonOther, last.Why)
	}
	return servicesFailed(arbiter.ReasonOther, s.damping.Trial().Failed)
}

func servicesFailed(code arbiter.ReasonCode, why string) arbiter.Reason {
	return wording.ServicesFailedHere(why).Reason(code)
}

// unfit says why this node should not have the claim because it has failed to serve it. Zero: it has not, or no other node would do
// better; an address without its service is better than none.
func (s claimView) unfit() arbiter.Reason {
	if why := s.staysOut(); why.Code != "" {
		return why
	}
	always := &s.services.Always
	blind := s.isBlind() && !s.cfg.Stateful.Roles // a server with roles may only be in its recovery
	switch {
	case blind && s.others() != readiness.Nobody:
		return servicesFailed(arbiter.ReasonOther, s.services.Held.Blind())
	case !s.failsAlways():
	case !always.Up() && s.others() != readiness.Nobody:
		return servicesFailed(arbiter.ReasonOther, always.Why())
	case always.Up() && s.early(always.SteadyAt()) && s.others() == readiness.Serving:
		return servicesFailed(arbiter.ReasonRecovering, wording.FailedUntilSteady(always.Why()).String())
	}
	return arbiter.Reason{}
}

// failsAlways reports whether the services that run on every node have used up their restarts.
func (s claimView) failsAlways() bool {
	failures, _ := s.services.Always.Failures()
	return s.cfg.GuardTries > 0 && failures >= s.cfg.GuardTries
}

// alwaysSteadyAt returns when those services will have shown that they are repaired; zero: they need not.
func (s claimView) alwaysSteadyAt() time.Time {
	beingProven := !s.cfg.Guarded && s.cfg.GuardedAlways && s.unproven()
	if beingProven || s.failsAlways() {
		return s.services.Always.SteadyAt()
	}
	return time.Time{}
}

// others returns the best that the other nodes offer. In plain VRRP that is not known, and one is assumed to serve.
func (s claimView) others() readiness.Offer {
	if !s.n.cfg.Mode.Consults() {
		return readiness.Serving
	}
	return s.comparedPeers().Offer(!s.is(Idle, Storing))
}

// comparedPeers is peerRanking without the health checks of backups that are down here, too.
func (s claimView) comparedPeers() readiness.Ranking {
	peers := s.judgePeers()
	for i, peer := range peers {
		if !peer.Holds {
			peers[i] = peer.Beside(s.checkResults())
		}
	}
	return readiness.Rank(peers)
}

// lastResort reports whether what bars this node ends as soon as no other node has the claim or would take it.
func (s claimView) lastResort(barred arbiter.Reason) bool {
	if barred.Code == "" || !s.is(Idle) {
		return false
	}
	if barred.Code != arbiter.ReasonFenced {
		return s.unfit().Code != "" && s.hindrance().Code == ""
	}
	fenced := s.n.fencings.open[s.cfg.Name]
	timed := fenced.record.Result == fencing.Done && !fenced.ban.Until.IsZero()
	return timed && !s.services.succession.keepsOut() && !s.services.Paused(s.now)
}

// unstoppable says why a handover could not finish; empty: it could. The address would be off, and no other node could add it.
func (c *claim) unstoppable() wording.Phrase {
	switch m := &c.services.Held; {
	case m.Stoppable():
		return wording.Phrase{}
	case m.Blind() != "":
		return wording.StopUnverifiable(m.Blind())
	}
	return wording.NotShownStopped
}
