package daemon

import (
	"net"

	"github.com/solovip/solovip/internal/command/trial"
	"github.com/solovip/solovip/internal/daemon/confdiff"
	"github.com/solovip/solovip/internal/daemon/loader"
	"github.com/solovip/solovip/internal/daemon/operator"
	"github.com/solovip/solovip/internal/daemon/peercall"
)

// serveOperators answers the requests of operators: at the control socket, and from other members. The mesh must not run yet.
func (d *daemon) serveOperators(socket net.Listener, commands *operator.Commands) {
	commands.Peers = d.cluster.Calls
	commands.Snapshot = d.monitor.Snapshot
	running := d.claims.Settings()
	previewer := &loader.Previewer{
		Loader: d.loader, Node: d.node, InLoop: d.monitor.InLoop, Name: running.Node.Name,
		AskWorkers: d.askWorkersToReload, DeadPools: trial.DeadPools,
	}
	d.loader.JudgeEditsWith(previewer)
	if d.cluster.Mesh != nil {
		d.cluster.Called = &peercall.Server{
			Answer: d.cluster.Mesh.Answer, Members: d.cluster.Members,
			Outline: d.outline, Snapshot: d.monitor.Snapshot, Handover: commands.Obey,
		}
		if !running.Config.Cluster.Insecure {
			d.cluster.Called.Reloads = previewer
		}
	}
	server := commands.Server()
	server.Snapshot = d.monitor.Snapshot
	server.Roles = d.monitor.Roles
	server.PreviewReload = previewer.Preview
	server.ReloadAll = previewer.ReloadAll
	d.bg.Work.Go(func() error { return server.Serve(d.bg.Ctx, socket) })
}

// outline asks the loop for the outline of the configuration in use.
func (d *daemon) outline() (outline confdiff.Outline) {
	d.monitor.InLoop(func() { outline = confdiff.OutlineOf(d.claims.Settings()) })
	return outline
}

func (d *daemon) askWorkersToReload() error {
	if d.opt.AskReload != nil {
		return d.opt.AskReload()
	}
	d.loader.Ask()
	return nil
}
