package monitor

import (
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control/metrics"
	"github.com/solovip/solovip/control/ports"
	"github.com/solovip/solovip/control/remote"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/network/adverts"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/peers/peering"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/daemon/probes/track"
	"github.com/solovip/solovip/daemon/reload/loader"
	"github.com/solovip/solovip/daemon/report/fifo"
	"github.com/solovip/solovip/daemon/report/notify"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/state/records"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
)

// Parts are the parts of the daemon that a Monitor reads.
type Parts struct {
	Node     *node.Node
	Host     *hostnet.Host
	Lacks    *hostcheck.Survey
	Sockets  *adverts.Sockets
	Cluster  *peering.Cluster
	Records  *records.Records
	Trackers *track.Trackers
	Guards   *guarding.Guards
	Scripts  *notify.Runs
	FIFOs    *fifo.Pipes
	Reloads  *loader.Outcome
}

// Monitor reports the node's state. Only the daemon's loop may call its methods, except for Snapshot, Roles and InLoop.
type Monitor struct {
	Parts
	Questions chan func() // functions from other goroutines, which the loop has to call
	// AwaitsJoin is set while the node stays in standby mode until the other node of its pair has joined: see package joinwait.
	AwaitsJoin atomic.Bool

	bg        *background.Group
	claims    *executor.Claims
	opt       member.Options
	cleared   map[string]vrrp.Counters // the counters at the last ClearStats, by instance
	metrics   *ports.Server
	nodes     atomic.Pointer[[]status.Member] // the nodes in the cluster block, for the metrics
	api       *remote.Server
	alerts    member.Alerts
	balancing balancing
	causes    *hostcheck.Causes
	tests     *guarding.Tests
}

// Start starts to serve the metrics and the API, if they are configured, and to watch for incidents. All of that runs in the background.
func Start(bg *background.Group, claims *executor.Claims, opt member.Options, parts Parts) *Monitor {
	m := &Monitor{Parts: parts, Questions: make(chan func()), bg: bg, claims: claims, opt: opt, api: remote.New(opt.RunDir, bg.Log)}
	m.alerts.File, m.alerts.Log = filepath.Join(opt.StateDir, "incident.json"), bg.Log
	m.causes = hostcheck.NewCauses(m.Guards.Phase)
	m.tests = guarding.NewTests(m.Guards, func(claim string) bool { return ask(m, func() bool { return m.isHeld(claim) }) })
	var history eventlog.Cache
	from := metrics.Source{Node: m.Snapshot, RunDir: opt.RunDir}
	from.Events = func() ([]status.Event, error) { return history.Read(opt.StateDir) }
	if c := m.claims.Settings().Config.Cluster; c != nil {
		from.Cluster = c.Name
		from.Identity = func() (string, []status.Member) { return m.Cluster.ID, *m.nodes.Load() }
	}
	if m.Host.Gate != nil {
		from.Gate = m.Host.Gate.Margins
	}
	m.metrics = metrics.New(from, bg.Log)
	m.Configure()
	bg.Go(func() { m.metrics.Run(bg.Ctx) })
	bg.Go(func() { m.api.Run(bg.Ctx) })
	bg.Go(func() { m.alerts.Run(bg.Ctx, m.aroundNode) })
	bg.Go(func() { m.balancing.watch(bg.Ctx, opt.RunDir, balancingEvery) })
	return m
}

// Configure applies the current settings.
func (m *Monitor) Configure() {
	s := m.claims.Settings()
	m.alerts.Use(s.Config)
	m.causes.Watch(m.bg.Ctx, s)
	m.tests.Use(s)
	if c := s.Config.Cluster; c != nil {
		var nodes []status.Member
		for _, n := range c.Nodes {
			nodes = append(nodes, status.Member{Name: n.Name, Address: n.Addr.String()})
		}
		m.nodes.Store(&nodes)
	}
	m.metrics.Keep(member.MetricsAt(s.Config.Cluster, s.Self))
	m.api.Use(s.Config.API, s.Self.Addr)
}

// Complete adds to the node's report what only the daemon knows.
func (m *Monitor) Complete(r *arbiter.Report) {
	r.Format, r.Version, r.Alerted = format.Current, m.opt.Version, m.alerts.Alerted()
	r.Problems = health.Told(slices.Concat(r.Problems, node.Seen(m.Node, boottime.Now(), m.problems)))
}

// OwnProblems returns all problems that this node finds itself.
func (m *Monitor) OwnProblems(now time.Time) []health.Problem {
	return node.Problems(m.Node, now, m.problems)
}

// Snapshot asks the loop for a snapshot. It blocks for as long as the loop is blocked.
func (m *Monitor) Snapshot() status.Snapshot { return ask(m, m.snapshotNow) }

// Roles asks the loop for the states that the worker for virtual servers follows. It blocks like Snapshot.
func (m *Monitor) Roles() status.Roles {
	return ask(m, func() status.Roles { return status.Roles{Masters: node.Masters(m.Node), BFD: m.Trackers.Sessions()} })
}

// ask has the loop call a function, and returns the result. It returns the zero value if the daemon is stopping.
func ask[A any](m *Monitor, question func() A) (answer A) {
	m.InLoop(func() { answer = question() })
	return answer
}

// InLoop has the loop call a function, and waits until it has returned. If the daemon is stopping, the function is not called.
func (m *Monitor) InLoop(do func()) {
	done := make(chan struct{})
	sent := background.Send(m.bg.Ctx, m.Questions, func() {
		do()
		close(done)
	})
	if sent {
		<-done
	}
}

// aroundNode returns what this node needs to decide on an alert. The members take turns to send alerts in a fixed order: the nodes by name,
// and then the witnesses.
func (m *Monitor) aroundNode() member.Surroundings {
	snap := m.Snapshot()
	now := member.Surroundings{Member: snap.Node, Judgement: snap.Judgement}
	for _, p := range snap.Peers {
		if p.Heard {
			now.Add(p.Alerted.Told, p.Alerted.Count, !p.Witness && p.Name < snap.Node)
		}
	}
	return now
}
