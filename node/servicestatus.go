package node

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// servicesOf returns the state of the claim's guarded services for the status.
func servicesOf(s sight) status.Services {
	var is status.Services
	if only := &s.services.held; s.cfg.Guarded {
		is.Guards, is.Strays = only.state.String(), only.strays
		switch {
		case only.state == guardsOn && only.unseen != "":
			is.Guards = status.GuardsUnseen + ": " + unseenWhy(only.unseen)
		case s.is(Held) && only.state == guardsOff && s.services.told != "":
			is.Guards += ": " + s.services.told
		case servicesWait(s):
			left := s.services.from.Sub(s.now)
			is.StartsInMS = left.Milliseconds()
			is.Guards += fmt.Sprintf(": those of the former holder may still run; they start here in %v at the latest", left.Round(100*time.Millisecond))
		}
	}
	if s.early(s.services.pause.until) {
		is.PausedMS = s.services.pause.until.Sub(s.now).Milliseconds()
		if len(s.services.pause.failed) > 0 {
			is.Guards = "ended while paused"
		}
	}
	return is
}

// unseenWhy says why the services of these guards are not seen.
func unseenWhy(guards string) string {
	return "solovip cannot see the service of " + guards + ", which has no process, member unit or status command"
}

// servicesLater says how much later than the address the services would start here if their holder lost power; empty: they would not.
func servicesLater(s sight) string {
	if !s.cfg.Guarded || s.cfg.Overlap || !s.n.keeper.Needed() {
		return ""
	}
	return fmt.Sprintf(", and starts its guarded services %v later", s.permission.GuardLimit().Round(100*time.Millisecond))
}

// called returns the claim's guards as an operator knows them.
func called(c ClaimConfig) string {
	if units := strings.Join(c.Services, " "); len(c.Guards) == 0 || len(c.Services) == len(c.Guards) {
		return units
	}
	return strings.Join(c.Guards, " ")
}

// ofServices returns what is wrong with the guarded services.
func ofServices(s sight) []health.Problem {
	if !s.cfg.Guarded && !s.cfg.GuardedAlways {
		return nil
	}
	name, about := s.cfg.Name, strings.Join(s.cfg.Services, " ")
	problem := func(kind health.Kind, level health.Verdict, text string) []health.Problem {
		next := "journalctl -u solovip"
		if strings.HasSuffix(about, ".service") {
			next = "systemctl status " + about
		} else if unit := unitIn(text); unit != "" {
			next = "systemctl status " + unit
		}
		return []health.Problem{{Kind: kind, Level: level, Claim: name, About: about, Text: text, Next: next}}
	}
	if s.early(s.services.pause.until) {
		p := health.Problem{
			Kind: health.Paused, Level: health.Degraded, Claim: name, About: about, Text: "its guarded services are paused by an operator: nobody looks after them",
			Next: "solovip guard resume " + name,
		}
		if s.is(Held) && (len(s.services.pause.failed) > 0 || s.cfg.Guarded && s.services.held.state != guardsOn) {
			p.Level, p.Text = health.Down, "its guarded services are paused by an operator, and do not run"
		}
		return []health.Problem{p}
	}
	only, always := &s.services.held, &s.services.always
	if s.cfg.Guarded && s.is(Held) && only.state != guardsOn {
		text := "does not run: " + cmp.Or(only.why, only.state.String())
		switch {
		case only.state == guardsStarting && only.why == "":
			text = "is being started"
		case only.state == guardsOff && s.services.told != "":
			text = "does not run: " + s.services.told
		case servicesWait(s):
			text = "starts " + startsWhen(s)
		}
		p := problem(health.Service, health.Down, called(s.cfg)+" "+text)
		if silent := unheardInDoubt(s); servicesWait(s) && len(silent) > 0 {
			p[0].Next = fmt.Sprintf("if %s off: solovip take %s", together(silent), name)
		}
		return p
	}
	if s.is(Leaving) && only.state != guardsOff && !s.early(s.since.Add(slowAfter)) {
		return problem(health.Service, health.Down, "nobody has the address: "+cmp.Or(s.goesTo(), "another node")+" takes it when "+called(s.cfg)+" has stopped here")
	}
	fails := s.cfg.GuardedAlways && (always.state == guardsFailed || always.state == guardsStuck)
	switch {
	case fails && s.is(Held):
		return problem(health.Service, health.Down, "a guarded service does not run: "+always.why)
	case fails:
		return problem(health.SpareService, health.Degraded, "a guarded service does not run here: "+always.why)
	case always.why != "" && !s.is(Held) && strings.HasSuffix(s.unfit(), again):
		p := problem(health.SpareService, health.Degraded, "its guarded services have failed here: it takes the claim "+again)
		p[0].Next = watch
		return p
	case s.services.illFor > 0 && !s.is(Held) && (s.cfg.Guarded || !always.steady(s.now)): // until they have run well here, or an operator says that they would
		p := problem(health.SpareService, health.Degraded, "its guarded services failed when it last had the claim: "+s.services.ill.why)
		p[0].Next += "; when it is repaired: solovip guard resume " + name
		return p
	}
	return nil
}

// unitIn returns the first systemd service that the text names; empty: it names none.
func unitIn(text string) string {
	for word := range strings.FieldsSeq(text) {
		if word = strings.TrimRight(word, ":"); strings.HasSuffix(word, ".service") {
			return word
		}
	}
	return ""
}
