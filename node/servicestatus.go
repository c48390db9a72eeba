package node

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/core/service"
	"github.com/solovip/solovip/status"
)

// servicesOf returns the state of the claim's guarded services for the status.
func (s sight) servicesOf() status.Services {
	var is status.Services
	if only := &s.services.Held; s.cfg.Guarded {
		is.Guards, is.Strays = only.State().String(), only.Strays()
		switch {
		case only.State() == service.Running && only.Unseen() != "":
			is.Guards, is.Unseen = status.GuardsUnseen+": "+unseenWhy(only.Unseen()), true
		case s.is(Held) && !only.MayRun() && s.services.told != "":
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
	if is.Role = string(s.services.roles.seen); s.cfg.Stateful.Roles && s.services.Held.Up() {
		is.Role = string(arbiter.RolePrimary)
	}
	if s.early(s.services.PausedUntil) {
		is.PausedMS = s.services.PausedUntil.Sub(s.now).Milliseconds()
		if s.services.Missed() {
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
	only, always := &s.services.Held, &s.services.Always
	is := func(problem diagnose.Row, names, detail string) diagnose.Services {
		return diagnose.Services{Problem: problem, Names: names, Detail: detail, IDs: s.cfg.Services}
	}
	down := s.cfg.Guarded && s.serves() && !only.Up()
	if f := s.successionFacts(); f.Problem != (diagnose.Row{}) && !s.early(s.services.PausedUntil) {
		return f
	}
	fails := s.cfg.GuardedAlways && (always.State() == service.Failed || always.State() == service.Unstopped)
	switch paused := s.early(s.services.PausedUntil); {
	case !s.cfg.Guarded && !s.cfg.GuardedAlways:
	case paused && (down || s.is(Held) && s.services.Missed()):
		return is(diagnose.ServicePausedDown, "", "")
	case paused:
		return is(diagnose.ServicePaused, "", "")
	case down && s.comesUp() && only.Why() == "":
		return is(diagnose.ServiceStarting, called(s.cfg), "")
	case s.servicesWait():
		f := is(diagnose.ServiceWaiting, called(s.cfg), cmp.Or(s.services.told, s.startsWhen()))
		if f.Unheard = s.unheardInDoubt(); s.services.told != "" {
			f.Problem = diagnose.ServiceDown
		}
		return f
	case down && !only.MayRun() && s.services.told != "":
		return is(diagnose.ServiceDown, called(s.cfg), s.services.told)
	case down:
		return is(diagnose.ServiceDown, called(s.cfg), s.whyDown())
	case s.is(Leaving) && only.MayRun() && !s.early(s.since.Add(slowAfter)):
		return is(diagnose.ServiceStopping, called(s.cfg), cmp.Or(s.goesTo(), "another node"))
	case fails && s.is(Held):
		return is(diagnose.ServiceAlwaysDown, "", always.Why())
	case s.is(Held) && only.Doubt()+always.Doubt() != "":
		return is(diagnose.ServiceDoubted, called(s.cfg), cmp.Or(only.Doubt(), always.Doubt()))
	case s.is(Held) && only.Blind()+always.Blind() != "":
		return is(diagnose.ServiceUnknown, called(s.cfg), cmp.Or(only.Blind(), always.Blind()))
	case always.Blind() != "":
		return is(diagnose.ServiceUnknownOnBackup, "", always.Blind())
	case fails:
		return is(diagnose.ServiceDownOnBackup, "", always.Why())
	case !s.is(Held) && s.unfit().Code == arbiter.ReasonRecovering:
		return is(diagnose.ServiceRecovering, "", again)
	case s.unproven():
		return is(diagnose.ServiceFailedBefore, "", s.backoff.Unproven)
	case s.cfg.Stateful != Stateful{} && Lagging(s.n) != "":
		return is(diagnose.ServiceNotUpgraded, Lagging(s.n), "")
	}
	return diagnose.Services{}
}

// comesUp reports whether the holder's services are being started. With roles that begins with the server.
func (s sight) comesUp() bool {
	only, always := s.services.Held.State(), &s.services.Always
	server := s.cfg.Stateful.Roles && only == service.Stopped && always.State() == service.Starting && always.Why() == "" && !s.servicesWait()
	return only == service.Starting || only == service.Prepared || server
}

// whyDown says why the holder's services do not run.
func (s sight) whyDown() string {
	only, always := &s.services.Held, &s.services.Always
	switch {
	case only.State() == service.Unstopped && only.Why() != "":
		return only.Why() + "; it stays on this node, because it " + only.State().String()
	case s.cfg.Stateful.Roles && !always.Up() && always.Why() != "":
		return always.Why()
	}
	return cmp.Or(only.Why(), only.State().String())
}

// successionFacts returns why the record of who last ran the service keeps this node from running it.
func (s sight) successionFacts() diagnose.Services {
	line := &s.services.succession
	f := diagnose.Services{Names: line.guard(), IDs: s.cfg.Services}
	switch why, unread := line.waits(s); {
	case line.keepsOut() && !s.peerRanking().AnyWilling():
		f.Problem, f.Detail = diagnose.ServiceOrphaned, line.whyOut()
	case line.keepsOut() && s.services.Rejoin.Why() != "":
		f.Problem, f.Detail = diagnose.ServiceRejoinFails, s.services.Rejoin.Why()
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
