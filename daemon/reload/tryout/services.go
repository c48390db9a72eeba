package tryout

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/internal/host/script"
)

// This file checks that the units and programs of new or changed guards exist, and predicts which guarded services a reload would stop.

// unit is the state of a systemd unit: its LoadState, and whether it is active.
type unit struct {
	load   string
	active bool
}

// sameService returns the guard in cfg that controls the same service as g. Two systemd guards match by their unit, and other guards by
// their name or their start command.
func sameService(cfg *config.Config, g config.Guard) (config.Guard, bool) {
	for _, other := range cfg.Guards {
		same := other.Name == g.Name || (len(g.Start.Args) > 0 && slices.Equal(other.Start.Args, g.Start.Args))
		if g.Systemd != "" && other.Systemd != "" {
			same = g.Systemd == other.Systemd
		}
		if same {
			return other, true
		}
	}
	return config.Guard{}, false
}

func startsAlike(a, b config.Guard) bool {
	sameCommands := slices.Equal(a.Start.Args, b.Start.Args) && slices.Equal(a.Stateful.Promote.Args, b.Stateful.Promote.Args)
	return sameCommands && reflect.DeepEqual(a.OCF, b.OCF)
}

func serviceName(g config.Guard) string { return cmp.Or(g.Systemd, "the service of guard "+g.Name) }

func runsEverywhere(g config.Guard) bool { return g.Always || g.HasRoles() }

func askUnit(ctx context.Context, name string) (unit, error) {
	systemd, err := guarding.SystemdUnits(ctx)
	if err != nil {
		return unit{}, err
	}
	defer systemd.Close()
	listed, err := systemd.ListUnitsByNamesContext(ctx, []string{name})
	if err != nil || len(listed) == 0 {
		return unit{load: "not-found"}, err // systemd leaves an invalid unit name out of its answer
	}
	return unit{load: listed[0].LoadState, active: listed[0].ActiveState == "active"}, nil
}

// tryUnits reports a flaw for each newly guarded unit that systemd could not start.
func (t *trial) tryUnits(ctx context.Context) {
	t.units = map[string]unit{}
	for _, g := range t.Next.Config.Guards {
		if old, _ := sameService(t.Running.Config, g); g.Systemd == "" || old.Systemd == g.Systemd {
			continue
		}
		u, err := askUnit(ctx, g.Systemd)
		t.units[g.Systemd] = u
		var why string
		switch {
		case err != nil:
			why = fmt.Sprintf("cannot query systemd about %s (%v)", g.Systemd, err)
		case u.load == "not-found":
			why = "systemd has no unit " + g.Systemd
		case u.load != "loaded":
			why = fmt.Sprintf("systemd cannot load %s (%s)", g.Systemd, u.load)
		default:
			continue
		}
		t.flaw(flaw{g.Protects, failsService, "guard " + g.Name + " cannot start its service, because " + why})
	}
}

// program is the first word of a guard's command.
type program struct{ keyword, path string }

func programsOf(g config.Guard) (all []program) {
	add := func(keyword string, c reading.Command) {
		if len(c.Args) > 0 {
			all = append(all, program{keyword, c.Args[0]})
		}
	}
	add("start", g.Start)
	add("stop", g.StopCmd)
	add("status", g.Status)
	add("health", g.Health)
	add("promote", g.Stateful.Promote)
	add("demote", g.Stateful.Demote)
	add("role", g.Stateful.Role)
	add("rejoin", g.Stateful.Rejoin)
	return all
}

// tryPrograms reports a flaw for each new program of a guard that cannot be run.
func (t *trial) tryPrograms(ctx context.Context) {
	for _, g := range t.Next.Config.Guards {
		old, _ := sameService(t.Running.Config, g)
		for _, p := range programsOf(g) {
			if slices.Contains(programsOf(old), p) {
				continue
			}
			if _, err := script.Find(ctx, p.path); err != nil {
				text := fmt.Sprintf("the %s command of guard %s cannot be run", p.keyword, g.Name)
				if strings.HasPrefix(p.path, "/") { // anything but a path may be a variable assignment that contains a password
					text += ": " + p.path + " is missing or not executable"
				}
				t.flaw(flaw{g.Protects, failsService, text})
			}
		}
	}
}

// noteServices reports each guarded service that the reload would stop or demote on this host.
func (t *trial) noteServices() {
	for _, old := range t.Running.Config.Guards {
		if old.Always || !t.claims[old.Protects].ServicesRun {
			continue
		}
		verb := "stops "
		if old.HasRoles() {
			verb = "demotes "
		}
		stops := "this node " + strings.ToUpper(verb) + serviceName(old)
		next, stays := sameService(t.Next.Config, old)
		switch {
		case !stays:
			t.serviceLoss(old.Protects, stops+", and no guard in the new file starts it again")
		case !startsAlike(old, next):
			t.serviceLoss(old.Protects, stops+", and its new start command cannot be tested in advance")
		case !t.isReleased(old.Protects):
		case !t.isRelieved(t.claims[old.Protects]):
			t.serviceLoss(old.Protects, stops+" to apply the change, and no other node serves clients in the meantime")
		default:
			t.effect("this node " + verb + serviceName(old) + " when it releases " + old.Protects)
		}
	}
	for _, g := range t.Next.Config.Guards {
		old, guarded := sameService(t.Running.Config, g)
		mayRun := old.Always || t.units[g.Systemd].active || (!guarded && g.Systemd == "")
		if mayRun && !runsEverywhere(g) && !t.claims[g.Protects].Held {
			t.effect("this node stops " + serviceName(g) + ", because it does not hold " + g.Protects)
		}
	}
}
