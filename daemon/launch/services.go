package launch

import (
	"context"
	"os"
	"os/exec"
	"sync"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/guardian"
	"github.com/solovip/solovip/daemon/services/orphans"
	"github.com/solovip/solovip/internal/host/processes"
)

// protector kills the guarded services from the guardian's process whenever no worker can. That process has its code locked in memory,
// whereas the start of a program may wait for a disk that hangs.
type protector struct {
	ctx      context.Context //nolint:containedctx // that of the process: the guardian calls the methods without one
	services orphans.Services
	known    orphans.Watcher

	mu       sync.Mutex         // guards the fields below
	endWatch context.CancelFunc // ends the watch over the services of an earlier worker
	inherits bool               // no other daemon was using the run directory, so its services are this one's to kill
}

// protectServices begins to watch the services that an earlier process has left running, as in a live upgrade. Call it before anything
// else that could hang or fail.
func protectServices(ctx context.Context, opt Options) *protector {
	by := config.Options{ConfigID: opt.ConfigID, Keepalived: opt.Keepalived}
	services := orphans.Services{RunDir: opt.RunDir, Log: opt.Logger, File: opt.File, Options: by}
	p := &protector{ctx: ctx, services: services, endWatch: func() {}}
	go func() {
		if err := p.known.Watch(ctx, opt.RunDir); err != nil {
			opt.Logger.Warn("solovip's supervisor process cannot watch the run directory for changes, "+
				"so killing the guarded services after a crash may take longer", "err", err)
		}
	}()
	p.watchInherited()
	return p
}

// protect returns the worker for VRRP with the functions by which the guardian steps in for it.
func (p *protector) protect(w guardian.Worker) guardian.Worker {
	w.Stuck = func(pid int) { p.services.Kill(p.ctx, pid) }
	w.Unattended = func(ctx context.Context) { p.services.KillUntil(ctx, p.known.Targets()) }
	w.Left = p.awaitNextProgram
	w.Abandoned = p.abandon
	return w
}

func (p *protector) watchInherited() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endWatch()
	ctx, end := context.WithCancel(p.ctx)
	p.endWatch = end
	p.inherits = p.services.WatchInherited(ctx, p.known.Targets)
}

// awaitNextProgram protects the services in the first half of a live upgrade. The worker has left, but the next program may be late: its
// disk may hang, or the worker for virtual servers may be unable to end.
func (p *protector) awaitNextProgram() {
	p.watchInherited()
	if path, err := exec.LookPath(os.Args[0]); err == nil { // execSelf reports the error
		processes.AwaitProgram(path)
	}
}

// abandon kills the services before this process exits after a failure.
func (p *protector) abandon() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endWatch()
	if p.inherits {
		p.services.KillAbandoned(p.ctx, p.known.Targets())
	}
}
