package daemon

import (
	"net"

	"github.com/solovip/solovip/checks/trial"
	"github.com/solovip/solovip/daemon/operator"
	"github.com/solovip/solovip/daemon/peers/peercall"
	"github.com/solovip/solovip/daemon/preflight"
	"github.com/solovip/solovip/daemon/reload/confdiff"
	"github.com/solovip/solovip/daemon/reload/loader"
)

// serveOperators sets up the handlers for operators' requests, which arrive at the control socket, or from other members through the mesh.
// Call it before the mesh is started, so that no request arrives without a handler.
func (d *daemon) serveOperators(socket net.Listener, commands *operator.Commands) {
	commands.Peers = d.cluster.Calls
	commands.Snapshot = d.monitor.Snapshot
	running := d.claims.Settings()
	// The previewer predicts what a reload would do. The loader also uses it to judge edits that have not been loaded yet.
	previewer := &loader.Previewer{
		Loader: d.loader, Node: d.node, InLoop: d.monitor.InLoop, Name: running.Node.Name,
		AskWorkers: d.askWorkersToReload, DeadPools: trial.DeadPools, HostWarnings: preflight.Warnings,
	}
	d.loader.JudgeEditsWith(previewer)
	if d.cluster.Mesh != nil {
		d.cluster.Called = &peercall.Server{
			Answer: d.cluster.Mesh.Answer, Members: d.cluster.Members,
			Outline: d.outline, Snapshot: d.monitor.Snapshot, Handover: commands.Obey,
		}
		// A mesh without a key cannot authenticate its members, so they may not ask for reloads there.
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

// askWorkersToReload has the supervising process reload all its workers, as SIGHUP does. If this daemon is the only worker, it reloads
// itself.
func (d *daemon) askWorkersToReload() error {
	if d.opt.AskReload != nil {
		return d.opt.AskReload()
	}
	d.loader.Ask()
	return nil
}
