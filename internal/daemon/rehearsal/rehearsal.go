package rehearsal

import (
	"sync/atomic"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/daemon/hostnet"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/mesh"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// Rehearser makes the checks beside the loop. Only the daemon's loop may use it.
type Rehearser struct {
	bg    *background.Group
	host  *hostnet.Host
	of    *settings.Settings // that the plan is made from
	plan  atomic.Pointer[plan]
	heard heard
}

// plan is what the checks have to know of the settings. Nobody changes it.
type plan struct {
	checks []arbiter.Check
	units  map[string][]string // the claims of each guarded unit
	links  links
	mesh   *mesh.Mesh
}

// New returns a Rehearser that has not begun.
func New(bg *background.Group, host *hostnet.Host) *Rehearser { return &Rehearser{bg: bg, host: host} }

// Follow makes the checks use these settings, and begins them. A node without a cluster has nobody to tell, and makes none.
func (r *Rehearser) Follow(s *settings.Settings, m *mesh.Mesh) {
	if s == r.of || !s.Node.Mode.Consults() {
		return
	}
	p := &plan{checks: []arbiter.Check{arbiter.CheckDisk, arbiter.CheckLink}, units: unitsOf(s), links: linksOf(s), mesh: m}
	if s.Node.Mode.Permits() {
		p.checks = append(p.checks, arbiter.CheckVoters)
	}
	g := r.host.Gate
	if g != nil {
		p.checks = append(p.checks, arbiter.CheckGate)
	}
	if len(p.units) > 0 {
		p.checks = append(p.checks, arbiter.CheckUnits)
	}
	if r.of = s; r.plan.Swap(p) == nil {
		r.bg.Go(func() { r.run(g) })
	}
}

// NoteReport tells the link test what another member reports.
func (r *Rehearser) NoteReport(report *arbiter.Report) { r.heard.report(boottime.Now(), report) }

// NoteAdvert tells the link test that another node's advert has come.
func (r *Rehearser) NoteAdvert(ev node.Advert) {
	if r.of != nil {
		from := sender{r.of.Instances[ev.Instance].Socket.Base, ev.Source}
		r.heard.advert(boottime.Now(), from, ev.Packet)
	}
}

// run makes the checks until the daemon ends. One that hangs lets the others grow old, too, and the node reports that.
func (r *Rehearser) run(g *gate.Gate) {
	units := unitTest{ask: loadStates, post: func(ev node.Event) { r.bg.Post(ev) }}
	for first := true; first || wait.Pause(r.bg.Ctx, node.RehearseEvery); first = false {
		p := r.plan.Load()
		if r.bg.Post(node.Rehearse{Checks: p.checks}); first {
			r.bg.Go(func() { (&linkTest{Rehearser: r}).run() })
		}
		if g != nil {
			r.bg.Post(node.Rehearsed{Check: arbiter.CheckGate, Err: g.Rehearse(), Next: "solovip fence selftest"})
		}
		units.round(r.bg.Ctx, p)
	}
}
