package rehearsal

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/daemon/guarding"
	"github.com/solovip/solovip/internal/daemon/hostnet"
	"github.com/solovip/solovip/internal/shellword"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// Rehearser makes the checks beside the loop. Only the daemon's loop may use it.
type Rehearser struct {
	bg   *background.Group
	host *hostnet.Host
	of   *settings.Settings // that the plan is made from
	plan atomic.Pointer[plan]
}

// plan is what the checks have to know of the settings. Nobody changes it.
type plan struct {
	checks []arbiter.Check
	units  []string
	links  links
}

// New returns a Rehearser that has not begun.
func New(bg *background.Group, host *hostnet.Host) *Rehearser { return &Rehearser{bg: bg, host: host} }

// Follow makes the checks use these settings, and begins them. A node without a cluster has nobody to tell, and makes none.
func (r *Rehearser) Follow(s *settings.Settings) {
	if s == r.of || !s.Node.Mode.Consults() {
		return
	}
	p := &plan{checks: []arbiter.Check{arbiter.CheckDisk, arbiter.CheckLink}, links: linksOf(s)}
	if s.Node.Mode.Permits() {
		p.checks = append(p.checks, arbiter.CheckVoters)
	}
	g := r.host.Gate
	if g != nil {
		p.checks = append(p.checks, arbiter.CheckGate)
	}
	for _, c := range s.Claims {
		for _, guard := range slices.Concat(c.Guards, c.Always) {
			if guard.Systemd != "" {
				p.units = append(p.units, guard.Systemd)
			}
		}
	}
	if slices.Sort(p.units); len(p.units) > 0 {
		p.checks = append(p.checks, arbiter.CheckUnits)
	}
	if r.of = s; r.plan.Swap(p) == nil {
		r.bg.Go(func() { r.run(g) })
	}
}

// run makes the checks until the daemon ends. One that hangs lets the others grow old, too, and the node reports that.
func (r *Rehearser) run(g *gate.Gate) {
	var unitsDue time.Time
	var unitsOf *plan
	for first := true; first || wait.Pause(r.bg.Ctx, node.RehearseEvery); first = false {
		p := r.plan.Load()
		if r.bg.Post(node.Rehearse{Checks: p.checks}); first {
			r.bg.Go(func() { (&linkTest{Rehearser: r}).run() })
		}
		if g != nil {
			r.bg.Post(node.Rehearsed{Check: arbiter.CheckGate, Err: g.Rehearse(), Next: "solovip fence selftest"})
		}
		if len(p.units) > 0 && (p != unitsOf || time.Now().After(unitsDue)) {
			result := checkUnits(r.bg.Ctx, p.units)
			if r.bg.Post(result); result.Err == nil {
				unitsDue, unitsOf = time.Now().Add(unitsRest), p
			}
		}
	}
}

// unitsRest lets the units skip two rounds after a good result. systemd reads the files of an inactive unit at each question.
const unitsRest = 5 * node.RehearseEvery / 2

// checkUnits asks systemd whether it could start the units.
func checkUnits(ctx context.Context, units []string) node.Rehearsed {
	ctx, cancel := wait.Limit{Name: "the time to ask systemd", Time: node.RehearseEvery}.Within(ctx)
	defer cancel()
	unasked := func(err error) node.Rehearsed {
		return node.Rehearsed{Check: arbiter.CheckUnits, Err: fmt.Errorf("systemd cannot be asked about its guarded units (%w)", err), Next: "systemctl status"}
	}
	systemd, err := guarding.SystemdUnits(ctx)
	if err != nil {
		return unasked(err)
	}
	defer systemd.Close()
	all, err := systemd.ListUnitsByNamesContext(ctx, units)
	if err != nil {
		return unasked(err)
	}
	for _, u := range all {
		switch name := shellword.Quote(u.Name); u.LoadState {
		case "loaded":
		case "masked":
			return node.Rehearsed{Check: arbiter.CheckUnits, Err: fmt.Errorf("its guarded unit %s is masked", u.Name), Next: "systemctl unmask " + name}
		default:
			return node.Rehearsed{Check: arbiter.CheckUnits, Err: fmt.Errorf("systemd cannot load its guarded unit %s (%s)", u.Name, u.LoadState), Next: "systemctl status " + name}
		}
	}
	return node.Rehearsed{Check: arbiter.CheckUnits}
}
