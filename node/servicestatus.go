package node

import (
	"cmp"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/node/service"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
)

// This file describes the guarded services of a claim for the status, and names their most important problem for package diagnose. It
// decides nothing. Throughout, `only` is the set of services that run only on the holder, and `always` the set that runs on every node.
//
// Guarded services are those that solovip starts and stops, and a guard is the configuration block of one. A service with roles is a
// database that runs on every node, and is promoted to primary on the holder. For either set, Why returns the last failure, and is empty if
// there was none.

// servicesOf returns the state of the claim's guarded services for the status.
func (s claimView) servicesOf() status.Services {
	is := status.Services{Condition: s.condition()}
	// cfg.Guarded says that the claim has services that run only on the holder.
	if only := &s.services.Held; s.cfg.Guarded {
		is.Guards = only.State().String()
		is.Strays = only.Strays()
		switch {
		// Unseen names the guards that have been started, but cannot see whether their services run.
		case only.State() == service.Running && only.Unseen() != "":
			why := wording.ServiceUnseen(only.Unseen())
			is.Guards = wording.Detailed(status.GuardsUnseen, why.String()).String()
			is.Unseen = true
		// The holder does not start its services while another node may be running them under a different claim name. services.told is the
		// logged explanation of that, and is zero at other times.
		case s.is(Held) && !only.MayRun() && !s.services.told.IsZero():
			is.Guards = wording.Detailed(is.Guards, s.services.told.String()).String()
		// The previous holder may still be stopping its services, so these start at services.from at the latest.
		case s.servicesWait():
			left := s.services.from.Sub(s.now)
			is.StartsInMS = left.Milliseconds()
			is.Guards = wording.AwaitsFormerServices(is.Guards, left.Round(100*time.Millisecond)).String()
		}
	}
	// record.guard is set if the members keep a record of who last ran the service.
	if record := &s.services.succession; record.guard() != "" {
		is.LastRan = record.last().Node
		is.StaysOut = record.keepsOut()
		is.Undecided = s.successionFacts().Problem == diagnose.ServiceUnsure
	}
	is.Role = string(s.services.roles.seen)
	// roles.seen is the role that was observed before any promotion by this node. For a database with roles, starting the set Held means
	// promoting the database, so it is the primary once that set is up.
	if s.cfg.Stateful.Roles && s.services.Held.Up() {
		is.Role = string(arbiter.RolePrimary)
	}
	// s.early(t) reports whether t is still in the future.
	if s.early(s.services.PausedUntil) {
		is.PausedMS = s.services.PausedUntil.Sub(s.now).Milliseconds()
		// Missed says that a service has failed during the pause, and has not been started again.
		if s.services.Missed() {
			is.Guards = wording.EndedWhilePaused.String()
			is.Unseen = false
		}
	}
	return is
}

// guardsWait returns how long after the VIP the services would start here if their holder lost power. That is the time which the old
// holder would need to kill them, since this node cannot know that it is really off.
func (s claimView) guardsWait() time.Duration {
	// There is no wait if no service is bound to the holder, if the services may run on two nodes for a moment (Overlap), or if the mode
	// has no permissions whose end the wait could be counted from.
	if !s.cfg.Guarded || s.cfg.Overlap || !s.n.keeper.Needed() {
		return 0
	}
	return s.permission.GuardLimit()
}

// called returns the names by which an operator knows the claim's guards: those of the services if each guard has one, and otherwise
// those of the guards.
func called(c ClaimConfig) string {
	if len(c.Guards) == 0 || len(c.Services) == len(c.Guards) {
		return wording.Together(c.Services)
	}
	return wording.Together(c.Guards)
}

// serviceFacts returns the one problem of the guarded services that the status should show. The cases are ordered so that an
// explanation, such as an operator's pause or a start under way, comes before the bare fact that a service is down.
func (s claimView) serviceFacts() diagnose.Services {
	only, always := &s.services.Held, &s.services.Always
	is := func(problem diagnose.Row, names, detail string) diagnose.Services {
		return diagnose.Services{Problem: problem, Names: names, Detail: detail, IDs: s.cfg.Services}
	}
	// serves says that this node has the claim, so that the services which run only on the holder (Guarded) should be up. The other members
	// count this node as the holder a little earlier, while it is Adding the VIPs. Without a problem in that report, they would say OK.
	down := s.cfg.Guarded && (s.serves() || s.is(Adding)) && !only.Up()
	paused := s.early(s.services.PausedUntil)
	if f := s.successionFacts(); f.Problem != (diagnose.Row{}) && !paused {
		return f
	}
	// GuardedAlways says that some services run on every node. Unstopped means that their stop could not be verified.
	fails := s.cfg.GuardedAlways && (always.State() == service.Failed || always.State() == service.Unstopped)
	endedInPause := s.is(Held) && s.services.Missed()
	runsElsewhere := !s.services.told.IsZero()
	stopsSlowly := s.is(Leaving) && only.MayRun() && !s.early(s.since.Add(slowAfter))
	// Doubt is a failed health check that does not count yet, and Blind says why solovip cannot tell whether the services run.
	doubt := cmp.Or(only.Doubt(), always.Doubt())
	blind := cmp.Or(only.Blind(), always.Blind())
	switch {
	case !s.hasGuards():
	case paused && (down || endedInPause):
		return is(diagnose.ServicePausedDown, "", "")
	case paused:
		return is(diagnose.ServicePaused, "", "")
	case down && s.inLongStart():
		f := is(diagnose.ServiceStartsLong, called(s.cfg), only.Doubt())
		f.Limit = s.startLimit()
		return f
	case down && s.comesUp() && only.Why() == "" && only.Doubt() != "":
		return is(diagnose.ServiceStartsUnhealthy, called(s.cfg), only.Doubt())
	case down && s.comesUp() && only.Why() == "":
		return is(diagnose.ServiceStarting, called(s.cfg), "")
	case s.servicesWait():
		f := is(diagnose.ServiceWaiting, called(s.cfg), cmp.Or(s.services.told, s.startsWhen()).String())
		f.Unheard = s.unheardInDoubt()
		if runsElsewhere {
			f.Problem = diagnose.ServiceDown
		}
		return f
	case down && !only.MayRun() && runsElsewhere:
		return is(diagnose.ServiceDown, called(s.cfg), s.services.told.String())
	case down:
		return is(diagnose.ServiceDown, called(s.cfg), s.whyDown())
	case stopsSlowly:
		return is(diagnose.ServiceStopping, called(s.cfg), cmp.Or(s.goesTo(), wording.AnotherNode.String()))
	case fails && s.is(Held):
		return is(diagnose.ServiceAlwaysDown, "", always.Why())
	case s.is(Held) && doubt != "":
		return is(diagnose.ServiceDoubted, called(s.cfg), doubt)
	case s.is(Held) && blind != "":
		return is(diagnose.ServiceUnknown, called(s.cfg), blind)
	case always.Blind() != "":
		return is(diagnose.ServiceUnknownOnBackup, "", always.Blind())
	case fails:
		return is(diagnose.ServiceDownOnBackup, "", always.Why())
	// The services that run on every node are back after a failure, but have not run for long enough to be trusted.
	case !s.is(Held) && s.unfit().Code == arbiter.ReasonRecovering:
		return is(diagnose.ServiceRecovering, "", wording.AgainWhenSteady.String())
	case s.unproven() && !s.failedByVIP(): // they failed when this node last held the claim, and have not worked here since
		return is(diagnose.ServiceFailedBefore, "", s.damping.Trial().Failed)
	// The claim needs the record of who last ran its service, and Lagging names the members whose release is too old to keep it.
	case s.cfg.Stateful.Guard != "" && Lagging(s.n) != "":
		return is(diagnose.ServiceNotUpgraded, Lagging(s.n), "")
	}
	return diagnose.Services{}
}

// comesUp reports whether the holder's services are being started, or will be as soon as the VIPs have been added. For a service with
// roles, that includes the first start of the server, which precedes its promotion.
func (s claimView) comesUp() bool {
	only := s.services.Held.State()
	always := &s.services.Always
	firstStartOfServer := s.cfg.Stateful.Roles && always.State() == service.Starting && always.Why() == ""
	awaitsServer := firstStartOfServer && only == service.Stopped && !s.servicesWait()
	// A node with before_address guards is also in the phase Adding while it waits for the previous holder's services to stop. The status
	// has a better explanation for that wait, so the test of serves leaves it out.
	awaitsVIPs := s.is(Adding) && !s.serves()
	// Prepared is the middle of a start: the services that come before the VIP are running, and the others will follow.
	return only == service.Starting || only == service.Prepared || awaitsServer || awaitsVIPs
}

// whyDown says why the holder's services do not run.
func (s claimView) whyDown() string {
	only, always := &s.services.Held, &s.services.Always
	switch {
	case only.State() == service.Unstopped && only.Why() != "":
		return wording.StaysUnstopped(only.Why(), only.State().String()).String()
	case s.cfg.Stateful.Roles && !always.Up() && always.Why() != "":
		return always.Why()
	}
	return cmp.Or(only.Why(), only.State().String())
}

// successionFacts returns the problem, if any, that follows from the members' record of who last ran the service. The record keeps a node
// from serving old data. keepsOut says that this node's data may be outdated, so that it must not run the service.
//
// record.waits returns the reason (why) for which a holder may not start the service yet. unread is set if that reason is a member that has
// not answered, and may have a newer record.
func (s claimView) successionFacts() diagnose.Services {
	record := &s.services.succession
	f := diagnose.Services{Names: record.guard(), IDs: s.cfg.Services}
	switch why, unread := record.waits(s); {
	// No other node has the claim or would take it, so the service stays down until an operator decides.
	case record.keepsOut() && !s.peerRanking().AnyWilling():
		f.Problem = diagnose.ServiceOrphaned
		f.Detail = record.whyOut().String()
	// The rejoin command brings this node's data up to date. Stateful.Rejoin says that there is one, and Why is its last error.
	case record.keepsOut() && s.services.Rejoin.Why() != "":
		f.Problem = diagnose.ServiceRejoinFails
		f.Detail = s.services.Rejoin.Why()
	case record.keepsOut() && s.cfg.Stateful.Rejoin:
		f.Problem = diagnose.ServiceRejoins
		f.Detail = record.whyOut().String()
	case record.keepsOut():
		f.Problem = diagnose.ServiceStaysOut
		f.Detail = record.whyOut().String()
	// A reason to wait is not reported on a backup, or while the start has to wait for the previous holder's services anyway.
	case why.IsZero() || !s.serves() || s.servicesWait():
	case unread && !s.early(s.since.Add(slowAfter)): // a normal read takes a moment, so only a slow one is reported as such
		f.Problem = diagnose.ServiceUnsure
		f.Detail = why.String()
	case unread:
		f.Problem = diagnose.ServiceStarting
	default:
		f.Problem = diagnose.ServiceUnpromoted
		f.Detail = wording.WithoutBackticks(why.String())
	}
	return f
}
