package rehearsal

import (
	"sync/atomic"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
)

// Rehearser runs the tests in the background. Only the daemon's loop may call its methods.
type Rehearser struct {
	bg    *background.Group
	host  *hostnet.Host
	of    *settings.Settings // the settings from which the plan was made
	plan  atomic.Pointer[plan]
	heard heard
}

// plan is the part of the settings that the tests need. It is never modified, so goroutines can share it.
type plan struct {
	checks []arbiter.Check
	units  map[string][]string // for each guarded unit, the claims that use it
	links  links
	mesh   *mesh.Mesh
}

// New returns a Rehearser that does nothing until [Rehearser.Follow] is called.
func New(bg *background.Group, host *hostnet.Host) *Rehearser { return &Rehearser{bg: bg, host: host} }

// Follow makes the tests use these settings, and starts them on the first call. A node in plain VRRP mode runs no tests, because it has no
// peers to report the results to.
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

// NoteReport passes another member's report to the link test.
func (r *Rehearser) NoteReport(report *arbiter.Report) { r.heard.report(boottime.Now(), report) }

// NoteAdvert tells the link test that an advert has arrived from another node.
func (r *Rehearser) NoteAdvert(ev node.Advert) {
	if r.of != nil {
		from := sender{r.of.Instances[ev.Instance].Socket.Base, ev.Source}
		r.heard.advert(boottime.Now(), from, ev.Packet)
	}
}

// run repeats the tests until the daemon ends. If one test hangs, the results of the other tests in this loop become stale too, and the
// node reports that.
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
