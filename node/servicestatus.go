package node

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/status"
)

// servicesOf returns the state of the claim's guarded services for the status.
func (s sight) servicesOf() status.Services {
	var is status.Services
	if only := &s.services.held; s.cfg.Guarded {
		is.Guards, is.Strays = only.state.String(), only.strays
		switch {
		case only.state == guardsOn && only.unseen != "":
			is.Guards, is.Unseen = status.GuardsUnseen+": "+unseenWhy(only.unseen), true
		case s.is(Held) && only.state == guardsOff && s.services.told != "":
			is.Guards += ": " + s.services.told
		case s.servicesWait():
			left := s.services.from.Sub(s.now)
			is.StartsInMS = left.Milliseconds()
			is.Guards += fmt.Sprintf(": those of the former holder may still run; they start here in %v at the latest", left.Round(100*time.Millisecond))
		}
	}
	if line := &s.services.succession; line.guard() != "" {
		is.LastRan, is.StaysOut = line.last().Node, line.keepsOut()
		is.Undecided = s.successionFacts().Problem == diagnose.ServiceUnsure
	}
	if is.Role = string(s.services.roles.seen); s.cfg.Stateful.Roles && s.services.held.state == guardsOn {
		is.Role = string(arbiter.RolePrimary)
	}
	if s.early(s.services.pause.until) {
		is.PausedMS = s.services.pause.until.Sub(s.now).Milliseconds()
		if len(s.services.pause.failed) > 0 {
			is.Guards, is.Unseen = "ended while paused", false
		}
	}
	return is
}

// unseenWhy says why the services of these guards are not seen.
func unseenWhy(guards string) string {
	return "solovip cannot see the service of " + guards + ", which has no process, member unit or status command"
}

// guardsWait returns how much later than the address the services would start here if their holder lost power.
func (s sight) guardsWait() time.Duration {
	if !s.cfg.Guarded || s.cfg.Overlap || !s.n.keeper.Needed() {
		return 0
	}
	return s.permission.GuardLimit()
}

// servicesLater says that in words; empty: they would not start later.
func (s sight) servicesLater() string {
	if s.guardsWait() == 0 {
		return ""
	}
	return fmt.Sprintf(", and starts its guarded services %v later", s.guardsWait().Round(100*time.Millisecond))
}

// called returns the claim's guards as an operator knows them.
func called(c ClaimConfig) string {
	if units := strings.Join(c.Services, " with "); len(c.Guards) == 0 || len(c.Services) == len(c.Guards) {
		return units
	}
	return strings.Join(c.Guards, " with ")
}

// serviceFacts returns what is wrong with the guarded services.
func (s sight) serviceFacts() diagnose.Services {
	only, always := &s.services.held, &s.services.always
	is := func(problem diagnose.Row, names, detail string) diagnose.Services {
		return diagnose.Services{Problem: problem, Names: names, Detail: detail, IDs: s.cfg.Services}
	}
	down := s.cfg.Guarded && s.serves() && only.state != guardsOn
	if f := s.successionFacts(); f.Problem != (diagnose.Row{}) && !s.early(s.services.pause.until) {
		return f
	}
	fails := s.cfg.GuardedAlways && (always.state == guardsFailed || always.state == guardsStuck)
	switch paused := s.early(s.services.pause.until); {
	case !s.cfg.Guarded && !s.cfg.GuardedAlways:
	case paused && (down || s.is(Held) && len(s.services.pause.failed) > 0):
		return is(diagnose.ServicePausedDown, "", "")
	case paused:
		return is(diagnose.ServicePaused, "", "")
	case down && (only.state == guardsStarting || only.state == guardsPrepared) && only.why == "":
		return is(diagnose.ServiceStarting, called(s.cfg), "")
	case s.servicesWait():
		f := is(diagnose.ServiceWaiting, called(s.cfg), cmp.Or(s.services.told, s.startsWhen()))
		if f.Unheard = s.unheardInDoubt(); s.services.told != "" {
			f.Problem = diagnose.ServiceDown
		}
		return f
	case down && only.state == guardsOff && s.services.told != "":
		return is(diagnose.ServiceDown, called(s.cfg), s.services.told)
	case down:
		return is(diagnose.ServiceDown, called(s.cfg), cmp.Or(only.why, only.state.String()))
	case s.is(Leaving) && only.state != guardsOff && !s.early(s.since.Add(slowAfter)):
		return is(diagnose.ServiceStopping, called(s.cfg), cmp.Or(s.goesTo(), "another node"))
	case fails && s.is(Held):
		return is(diagnose.ServiceAlwaysDown, "", always.why)
	case s.is(Held) && only.doubt+always.doubt != "":
		return is(diagnose.ServiceDoubted, called(s.cfg), cmp.Or(only.doubt, always.doubt))
	case fails:
		return is(diagnose.ServiceDownOnBackup, "", always.why)
	case !s.is(Held) && s.unfit().Code == arbiter.ReasonRecovering:
		return is(diagnose.ServiceRecovering, "", again)
	case s.services.illFor > 0 && !s.is(Held) && (s.cfg.Guarded || !always.steady(s.now)): // until they have run well here, or an operator says that they would
		return is(diagnose.ServiceFailedBefore, "", s.services.ill.why.Text)
	case s.cfg.Stateful != Stateful{} && Lagging(s.n) != "":
		return is(diagnose.ServiceNotUpgraded, Lagging(s.n), "")
	}
	return diagnose.Services{}
}

// successionFacts returns why the record of who last ran the service keeps this node from running it.
func (s sight) successionFacts() diagnose.Services {
	line := &s.services.succession
	f := diagnose.Services{Names: line.guard(), IDs: s.cfg.Services}
	switch why, unread := line.waits(s); {
	case line.keepsOut() && s.peerThat(willing) == "":
		f.Problem, f.Detail = diagnose.ServiceOrphaned, line.whyOut()
	case line.keepsOut() && line.rejoin.why != "":
		f.Problem, f.Detail = diagnose.ServiceRejoinFails, line.rejoin.why
	case line.keepsOut() && s.cfg.Stateful.Rejoin:
		f.Problem, f.Detail = diagnose.ServiceRejoins, line.whyOut()
	case line.keepsOut():
		f.Problem, f.Detail = diagnose.ServiceStaysOut, line.whyOut()
	case why == "" || !s.serves() || s.servicesWait():
	case unread && !s.early(s.since.Add(slowAfter)):
		f.Problem, f.Detail = diagnose.ServiceUnsure, why
	case unread:
		f.Problem = diagnose.ServiceStarting
	default:
		f.Problem, f.Detail = diagnose.ServiceUnpromoted, strings.ReplaceAll(why, "`", "")
	}
	return f
}
