package node

import (
	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/core/backoff"
)

// staysOut says why this node leaves the claim alone after a failure; zero: it does not.
func (s sight) staysOut() arbiter.Reason {
	if !s.early(s.backoff.Until(backoff.Serving)) || !s.early(s.backoff.Until(s.others())) {
		return arbiter.Reason{}
	}
	if last := s.backoff.Last; last.Cause != backoff.Service {
		return arbiter.Because(arbiter.ReasonOther, last.Why)
	}
	return servicesFailed(arbiter.ReasonOther, s.backoff.Unproven)
}

func servicesFailed(code arbiter.ReasonCode, why string) arbiter.Reason {
	return arbiter.Because(code, "its guarded services failed on this node ("+why+")")
}

// unfit says why this node should not have the claim because it has failed to serve it. Zero: it has not, or no other node would do
// better; an address without its service is better than none.
func (s sight) unfit() arbiter.Reason {
	if why := s.staysOut(); why.Code != "" {
		return why
	}
	always := &s.services.Always
	blind := s.isBlind() && !s.cfg.Stateful.Roles // a server with roles may only be in its recovery
	switch {
	case blind && s.others() != backoff.Nobody:
		return servicesFailed(arbiter.ReasonOther, s.services.Held.Blind())
	case !s.failsAlways():
	case !always.Up() && s.others() != backoff.Nobody:
		return servicesFailed(arbiter.ReasonOther, always.Why())
	case always.Up() && s.early(always.SteadyAt()) && s.others() == backoff.Serving:
		return servicesFailed(arbiter.ReasonRecovering, always.Why()+"; "+again)
	}
	return arbiter.Reason{}
}

// again is when a node takes a claim whose guarded services run on every node, and failed here.
const again = "again when they have run for 30s"

// failsAlways reports whether the services that run on every node have used up their restarts.
func (s sight) failsAlways() bool {
	failures, _ := s.services.Always.Failures()
	return s.cfg.GuardTries > 0 && failures >= s.cfg.GuardTries
}

// others returns the best that the other nodes offer. In plain VRRP that is not known, and one is assumed to serve.
func (s sight) others() backoff.Others {
	if !s.n.cfg.Mode.Consults() {
		return backoff.Serving
	}
	return s.peerRanking().Offer(!s.is(Idle, Storing))
}

// lastResort reports whether what bars this node ends as soon as no other node has the claim or would take it.
func (s sight) lastResort(barred arbiter.Reason) bool {
	if barred.Code == "" || !s.is(Idle) {
		return false
	}
	if barred.Code != arbiter.ReasonFenced {
		return barred == s.unfit()
	}
	fenced := s.n.fencings.open[s.cfg.Name]
	timed := fenced.record.Result == fencing.Done && !fenced.ban.Until.IsZero()
	return timed && !s.services.succession.keepsOut() && !s.services.Paused(s.now)
}

// backsOff reports whether the guarded services have failed here lately.
func (s sight) backsOff() bool {
	failed := s.backoff.Unproven != "" && s.early(s.backoff.Failback())
	recovers := s.failsAlways() && !s.services.Always.Steady(s.now)
	return s.n.cfg.Mode.Consults() && (failed || recovers)
}

// unstoppable says why a handover could not finish; empty: it could. The address would be off, and no other node could add it.
func (c *claim) unstoppable() string {
	switch m := &c.services.Held; {
	case m.Stoppable():
		return ""
	case m.Blind() != "":
		return "solovip could not verify a stop of its guarded services (" + m.Blind() + ")"
	}
	return "solovip cannot verify that its guarded services have stopped"
}
