package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/operator"
	"github.com/solovip/solovip/daemon/peers/joinwait"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
	"github.com/solovip/solovip/daemon/reload/loader"
	"github.com/solovip/solovip/daemon/report/monitor"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/daemon/services/power"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/lanes"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file has the order of the daemon's start. It cleans up after the previous process, reads the configuration, opens the stores and
// sockets, creates the node, and runs the event loop.
//
// After a crash, d.recovery removes all that is left of the claims. In a live upgrade, the previous process leaves them in place on purpose
// (d.recovery.Left), and this one "adopts" those that its configuration has not changed.

// serve starts the daemon, and returns when its event loop has ended. socket is the control socket, and cancel ends the background work.
func (d *daemon) serve(ctx context.Context, cancel func(), socket net.Listener) error {
	if err := d.recovery.Begin(d.bg.Ctx); err != nil {
		return err
	}
	// The start may hang on a disk, and nothing renews the permissions until the loop runs. So WatchLeft kills the services that were left
	// in place if their permission expires first.
	endWatch := d.recovery.WatchLeft(d.bg.Ctx)
	defer endWatch()
	var restored node.Restored
	var succeeds bool
	first, err := d.loader.First(ctx)
	if err == nil {
		succeeds = d.notifier.StartUp(ctx, first.Config)       // runs startup_script, unless this process replaces an earlier one
		first, err = d.loader.AwaitAddress(ctx, socket, first) // waits until the host has its address in the cluster, as when DHCP is late
	}
	if err == nil {
		restored, err = d.open(first.Config)
	}
	if err != nil {
		// The node will not run, so nothing may stay in place. ErrStopped means that the daemon was told to stop, which is no failure.
		if err = errors.Join(err, d.recovery.CleanUpAll(d.bg.Ctx)); errors.Is(err, loader.ErrStopped) {
			// DropStanding removes the static addresses and routes, and the instances' interfaces. That may be slow, so While keeps sending
			// heartbeats to the guardian, the parent process that kills a silent daemon.
			d.bg.Heart.While(d.host.DropStanding)
			return nil
		}
		return err
	}
	d.loader.KeepCopy(first) // lets a successor start even if the configuration files cannot be read
	d.notifier.Configure()
	// Sweep removes configured VIPs and services of which there is no record, such as those that another program has left.
	if err := d.recovery.Sweep(d.bg.Ctx); err != nil {
		return err
	}
	// A new node tells its peers that the claims of the previous process are released, and a peer may then start their services. So the
	// node is created only after the sweep, which finds out whose services could not be stopped. Those claims are not released yet.
	d.node, err = node.New(d.claims.Settings().Node, d.recovery.Restored(restored))
	if err != nil {
		return err
	}
	d.start(socket)
	d.bg.Go(func() { d.recordCrash(ctx) })
	endDuty := d.recovery.Attend()
	defer endDuty()
	endWatch()
	ended, result := make(chan struct{}), error(nil)
	d.bg.Work.Go(func() error {
		defer cancel() // when the loop ends, everything ends
		defer close(ended)
		result = d.loop(ctx, succeeds)
		return result
	})
	switch err = lanes.Wait(d.bg.Work, ended, endWithin); {
	case errors.Is(err, lanes.ErrHangs):
		d.bg.Log.Error("exiting although some background tasks are still hanging", "err", err)
		return result
	case errors.Is(err, context.Canceled):
		return nil
	}
	return err
}

// open opens what a node with this configuration needs, but starts nothing. It removes what the previous process has left in place and this
// one does not adopt. It returns the state that the node starts with.
func (d *daemon) open(cfg *config.Config) (restored node.Restored, err error) {
	if err := d.openSettings(cfg); err != nil {
		return restored, err
	}
	s := d.claims.Settings()
	d.host.KeepStanding() // adds static addresses and routes, and the instances' interfaces
	// If the record of the previous process is damaged, Assume treats every configured claim as one that has to be cleaned up.
	if err := d.recovery.Assume(); err != nil {
		return restored, err
	}
	if err := d.host.ConfigurePlacer(); err != nil {
		return restored, err
	}
	d.sockets.SetSources(s)
	// ShotJitter is a random delay that this process adds before it powers off ("shoots") a peer.
	s.Node.ShotJitter = power.ShotJitter(cfg)
	d.records.Store.MigrateMembers(s.Node.Members)
	restored = d.records.Restore(s.Node.Name)
	if cfg.Cluster != nil {
		// If solovip has written the cluster block itself, the block may be older than the list that the members have agreed on (Enrolled).
		// Asked keeps such a block from adding a removed node again.
		s.Node.Members = member.Asked(cfg.Cluster, s.Node.Mode, restored.Enrolled.Members, restored.Enrolled.File, s.Self.Name)
	}
	if err := d.recovery.Adopt(d.bg.Ctx); err != nil {
		return restored, err
	}
	restored = d.recovery.Restored(restored)
	// This only checks that a node can be created, before the cluster's connections are opened. serve creates the real one.
	if _, err := node.New(s.Node, restored); err != nil {
		return restored, err
	}
	if err := d.cluster.Open(restored); err != nil {
		return restored, d.unfit(err)
	}
	d.sockets.Mesh = d.cluster.Mesh
	// The gate is the set of nftables rules that block a VIP when its permission ends. Kept has the adopted claims.
	return restored, d.host.OpenGate(restored.Kept)
}

// openSettings opens the node's store, and makes the settings.
func (d *daemon) openSettings(cfg *config.Config) error {
	if err := cfg.Process.Apply(cfg.Process.VRRP); err != nil {
		d.bg.Log.Warn("the settings for priority, CPUs or memory of this process cannot be applied", "err", err)
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return err
	}
	// If this host is the cluster's witness, the store has the witness's votes, and must not be opened as a node's.
	if err := settings.NotWitness(cfg, host); err != nil {
		return d.unfit(err)
	}
	if err := member.RefuseNewer(d.opt.StateDir); err != nil {
		return err
	}
	d.records.Store = member.OpenStore(d.opt.StateDir, member.OwnerOn(cfg, host), d.bg.Log)
	if err := d.records.Store.LacksCluster(cfg); err != nil {
		return d.unfit(err)
	}
	d.endingByKill = guarding.SurveyAtStart(d.bg.Ctx, cfg, d.bg.Log)
	s, err := settings.New(cfg, host)
	if err == nil {
		d.claims.Use(s)
		err = s.Err()
	}
	if err != nil {
		return d.unfit(err)
	}
	return nil
}

// unfit returns the error for a configuration that was read without errors but cannot run a node.
func (d *daemon) unfit(err error) error {
	return fmt.Errorf("%s: %w: %w", d.opt.File, member.ErrConfig, err)
}

// finishJoin ends the standby mode that `solovip join` has begun, once the peer has joined.
func (d *daemon) finishJoin(commands *operator.Commands) {
	cfg := d.claims.Settings().Config
	if cfg.Permits() {
		d.bg.Go(func() {
			joinwait.Finish(d.bg.Ctx, cfg.Cluster, commands.Snapshot, commands.Server().Standby, &d.monitor.AwaitsJoin)
		})
	}
}

// start starts everything that produces events, or answers questions.
func (d *daemon) start(socket net.Listener) {
	// After a live upgrade, Resume keeps the notify scripts from running again for states that the previous process has reported.
	d.notifier.Resume(d.recovery.Left != nil)
	// Claims with errors in their configuration are left out. Those of their services that may run only on the holder are kept stopped
	// here, because another node may be running them. A reload ends that by calling d.leftOut.
	d.leftOut = sync.OnceFunc(d.guards.KeepStopped(d.claims.Settings().LeftOut()))
	commands := operator.New(d.bg, d.guards.Stoppable)
	commands.History = d.records.Shared
	d.connect(commands)
	d.monitor = monitor.Start(d.bg, d.claims, d.opt.shared(), monitor.Parts{
		Node: d.node, Host: d.host, Lacks: hostcheck.New(d.claims, d.host), Sockets: d.sockets, Cluster: d.cluster, Records: d.records, Trackers: d.trackers, Guards: d.guards, FIFOs: d.notifier.FIFOs, Reloads: &d.loader.Outcome,
		Scripts: d.notifier.Runs,
	})
	d.serveOperators(socket, commands)
	d.finishJoin(commands)
	d.agents.Configure()
	d.bg.Go(func() { d.sockets.Receiver.Run(d.bg.Ctx) })
	d.host.Watch()
	d.records.Watch(d.claims.Settings().Node.Mode, d.opt.RunDir)
	// For each request of a live upgrade, TrySuccessors first tests the installed program and the disk.
	d.bg.Go(func() { d.loader.TrySuccessors(d.bg.Ctx, d.opt.TakeOver, d.notifier.Waiting, d.records.Store.Try) })
	d.sockets.Configure()
	d.bg.Go(func() { d.records.Shared.Run(d.bg.Ctx) })
	d.cluster.Start(d.records.Shared)
	d.tuneMemory()
}

// movesMany reports whether the node may have to move many claims in a cluster.
func (d *daemon) movesMany() bool {
	const few = 16
	s := d.claims.Settings()
	return s.Node.Mode.Consults() && len(s.Claims) > few
}

// tuneMemory makes the garbage collector run more often (Thrift), to save memory. A node that may have to move many claims at once needs
// the CPU time more, and does without that.
func (d *daemon) tuneMemory() {
	if d.movesMany() {
		own.EndThrift()
	} else {
		own.Thrift()
	}
}
