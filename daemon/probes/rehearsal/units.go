package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node"
)

// This file tests whether systemd could start the guarded units, by asking whether each unit is loaded and not masked.

// unitsRest makes the test of the units skip two rounds after a success. The test is costly, because systemd reads the files of an inactive
// unit again for each query.
const unitsRest = 5 * node.RehearseEvery / 2

// unitsOf returns, for each guarded systemd unit, the claims that use it.
func unitsOf(s *settings.Settings) map[string][]string {
	all := map[string][]string{}
	for name, c := range s.Claims {
		for _, guard := range slices.Concat(c.Guards, c.Always) {
			if guard.Systemd != "" {
				all[guard.Systemd] = append(all[guard.Systemd], name)
			}
		}
	}
	return all
}

// unitState is a unit's name with systemd's LoadState for it.
type unitState struct{ name, load string }

// code returns what is wrong with the unit, or "" if it could be started.
func (u unitState) code() readiness.Code {
	switch u.load {
	case "loaded":
		return ""
	case "masked":
		return readiness.UnitMasked
	}
	return readiness.UnitNotLoaded
}

// unitTest asks systemd whether it could start the guarded units.
type unitTest struct {
	ask  func(context.Context, []string) ([]unitState, error)
	post func(node.Event)

	passed            *plan             // the settings with which the test last succeeded
	due               time.Time         // when to repeat the test if the settings are still the same
	states            []unitState       // systemd's last answer
	masked, notLoaded map[string]string // what the node was last told: for each affected claim, one unit with that fault
}

// round runs the test if it is due, and sends the node two things: which claims have a broken unit, and whether the test as a whole has
// passed. The order matters. A node that learned of a failure first would not know which claims are affected, and would briefly count one
// broken unit against all of them.
func (t *unitTest) round(ctx context.Context, p *plan) {
	if len(p.units) == 0 {
		t.states = nil
		t.postFindings(p)
		return
	}
	if p == t.passed && time.Now().Before(t.due) {
		return
	}
	result := t.check(ctx, p)
	t.postFindings(p)
	t.post(result)
	if result.Err == nil {
		t.passed = p
		t.due = time.Now().Add(unitsRest)
	}
}

// check asks systemd about the units. If systemd does not answer, t.states keeps its previous answer.
func (t *unitTest) check(ctx context.Context, p *plan) node.Rehearsed {
	failed := func(next string, err error) node.Rehearsed {
		return node.Rehearsed{Check: arbiter.CheckUnits, Err: err, Next: next}
	}
	states, err := t.ask(ctx, slices.Sorted(maps.Keys(p.units)))
	if err != nil {
		return failed("systemctl status", fmt.Errorf("systemd cannot be queried about the guarded units (%w)", err))
	}
	t.states = states
	for _, u := range states {
		word := shellword.Quote(u.name)
		if u.code() == readiness.UnitMasked {
			return failed("systemctl unmask "+word, fmt.Errorf("the guarded unit %s is masked", u.name))
		}
		if u.code() == readiness.UnitNotLoaded {
			return failed("systemctl status "+word, fmt.Errorf("systemd cannot load the guarded unit %s (%s)", u.name, u.load))
		}
	}
	return node.Rehearsed{Check: arbiter.CheckUnits}
}

func (t *unitTest) postFindings(p *plan) {
	t.masked = t.postChange(p, readiness.UnitMasked, t.masked)
	t.notLoaded = t.postChange(p, readiness.UnitNotLoaded, t.notLoaded)
}

// postChange returns, for each claim, the first of its units that has the problem named by code. It posts that map if it differs from
// before.
func (t *unitTest) postChange(p *plan, code readiness.Code, before map[string]string) map[string]string {
	found := map[string]string{}
	for _, u := range t.states {
		if u.code() != code {
			continue
		}
		for _, claim := range p.units[u.name] {
			found[claim] = cmp.Or(found[claim], u.name)
		}
	}
	if !maps.Equal(found, before) {
		t.post(node.Findings{Code: string(code), Subjects: found})
	}
	return found
}

// loadStates returns the LoadState of each unit.
func loadStates(ctx context.Context, units []string) ([]unitState, error) {
	ctx, cancel := wait.Limit{Name: "the time limit for querying systemd", Time: node.RehearseEvery}.Within(ctx)
	defer cancel()
	systemd, err := guarding.SystemdUnits(ctx)
	if err != nil {
		return nil, err
	}
	defer systemd.Close()
	listed, err := systemd.ListUnitsByNamesContext(ctx, units)
	if err != nil {
		return nil, err
	}
	states := make([]unitState, len(listed))
	for i, u := range listed {
		states[i] = unitState{u.Name, u.LoadState}
		if len(listed) == len(units) { // systemd keeps the order, but replaces an alias with the unit's real name
			states[i].name = units[i]
		}
	}
	return states, nil
}
