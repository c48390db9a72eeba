package daemon

import (
	"context"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/network/adverts"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/network/neighbour"
	"github.com/solovip/solovip/daemon/operator"
	"github.com/solovip/solovip/daemon/peers/peering"
	"github.com/solovip/solovip/daemon/probes/rehearsal"
	"github.com/solovip/solovip/daemon/probes/track"
	"github.com/solovip/solovip/daemon/reload/loader"
	"github.com/solovip/solovip/daemon/report/monitor"
	"github.com/solovip/solovip/daemon/report/notify"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/services/power"
	"github.com/solovip/solovip/daemon/state/records"
	"github.com/solovip/solovip/daemon/state/recovery"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status/timeline"
)

// daemon is the loop around one node, and the parts that it connects. Only the goroutine of the loop uses it.
type daemon struct {
	opt    Options
	bg     *background.Group
	claims *executor.Claims
	node   *node.Node // nil until the start has cleaned up, as are exec and monitor
	exec   *executor.Executor

	host      *hostnet.Host
	recovery  *recovery.Recovery
	loader    *loader.Loader
	records   *records.Records
	cluster   *peering.Cluster
	sockets   *adverts.Sockets
	prober    *neighbour.Prober
	guards    *guarding.Guards
	trackers  *track.Trackers
	notifier  *notify.Notifier
	watchdog  *power.Watchdog
	agents    *power.Agents
	monitor   *monitor.Monitor
	rehearser *rehearsal.Rehearser

	endingByKill []string // the guards whose units SIGKILL alone ends, as systemd has said at the start

	timers   timers
	problems timeline.Problems
	leftOut  func()        // stops watching the services of claims that the start has left out
	leaves   chan struct{} // closed when the process has to end and leave everything as it is
}

// newDaemon connects the parts. It opens and starts nothing. Everything that it starts later ends with ctx.
func newDaemon(ctx context.Context, opt Options) *daemon {
	bg, claims := background.New(ctx, opt.Logger, opt.Beat), executor.NewClaims()
	host := hostnet.New(bg, claims, opt.RunDir)
	d := &daemon{
		opt: opt, bg: bg, claims: claims, host: host, leaves: make(chan struct{}),
		records:   records.New(bg, opt.StateDir),
		cluster:   peering.New(bg, claims, opt.shared()),
		sockets:   adverts.New(bg, claims, host),
		prober:    neighbour.NewProber(bg, claims, host),
		guards:    guarding.New(bg, claims, opt.RunDir, func(claim string, guards []string) error { return host.Run.SetGuards(claim, guards) }),
		trackers:  track.New(bg, claims, host),
		notifier:  notify.New(bg, claims, opt.RunDir, opt.StateDir),
		watchdog:  power.NewWatchdog(opt.Logger, claims),
		agents:    power.NewAgents(bg, claims),
		rehearser: rehearsal.New(bg, host),
	}
	d.recovery = recovery.New(bg, claims, host, d.guards, opt.RunDir)
	d.loader = loader.New(bg, claims, opt.shared(), loader.Parts{Host: host, Recovery: d.recovery, Guards: d.guards, Sockets: d.sockets, Cluster: d.cluster})
	return d
}

// connect creates the executor. A new kind of resource gets its place here.
func (d *daemon) connect(commands *operator.Commands) {
	announcer := neighbour.NewAnnouncer(d.bg, d.claims, d.host.Kernel)
	d.host.Resets.Open()
	d.exec = executor.New(executor.Config{
		Node: d.node, Claims: d.claims, Clock: &d.host.Clock, Gate: d.host.Armer(), Placer: d.host.Placer, Log: d.bg.Log,
		Journal:   hostnet.Journal{Host: d.host, Token: d.records.Store.Token},
		Before:    []executor.Resource{&d.host.NoAccept, d.host.Resets},
		After:     []executor.Resource{hostnet.Routes{Host: d.host}, &d.notifier.Scripts, announcer},
		Services:  d.guards,
		Followers: []executor.Follower{d.sockets, d.notifier, d.prober, d.host, d.guards},
		Effects:   effects{d, announcer, commands},
	})
}

// Run runs a node until ctx ends and everything held is released, or until an error that it cannot recover from. It
// returns nil after an orderly stop. Only after ErrLeft are some of its goroutines still running.
func Run(ctx context.Context, opt Options) error {
	// The socket's lock prevents a second daemon with this run directory: both would believe that they are the same
	// node.
	socket, err := control.Listen(opt.RunDir)
	if err != nil {
		return err
	}
	opt, endWatch := watchStop(ctx, opt)
	defer endWatch()
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	d := newDaemon(work, opt)
	end := make(chan error, 1)
	go func() { end <- d.serve(ctx, cancel, socket) }()
	select {
	case err = <-end:
	case <-d.leaves:
		return ErrLeft
	}
	cancel()
	opt.Beat() // the shutdown has taken time already, and closing may take as long again
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		d.close()
	}()
	select {
	case <-closed:
	case <-time.After(endWithin): // the kernel closes what is left
	}
	_ = socket.Close() // closed already if the server ever ran
	return err
}

// endWithin is how long the other goroutines may take to end after the loop. It is shorter than the guardian's
// timeout.
const endWithin = 1500 * time.Millisecond

func (d *daemon) close() {
	d.records.Close()
	d.watchdog.Close(d.node)
	d.notifier.Close()
	d.sockets.Close()
	d.guards.Close()
	d.cluster.Close()
	d.host.CloseGate()
	d.host.Close()
}
