package daemon

import (
	"errors"
	"fmt"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/solovip/solovip/daemon/reload/loader"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/text/shellword"
	"github.com/solovip/solovip/node"
)

// loaded goes on with a configuration that was read: it leaves everything in place for a successor, or applies the configuration. It
// changes nothing if the configuration has errors or needs a restart.
func (d *daemon) loaded(r latest.Result[loader.Configuration]) {
	err := d.loader.Verify(r)
	if d.loader.Leaving {
		d.loader.Leaving = false
		d.loader.Stay(d.leave(r.Value.Next, err))
	}
	if !d.loader.Awaited(r) {
		return
	}
	defer d.opt.Notify(sd.SdNotifyReady)
	if !d.loader.Finish(r, err, d.node) {
		d.recordRefusedReload()
		return
	}
	d.recordReload(r.Value.Next)
	d.apply(r.Value.Next)
	d.notifier.TellStates(d.node)
}

// apply gives all parts the next settings. Claims that have changed are released with their old ones.
func (d *daemon) apply(next *settings.Settings) {
	d.leftOut() // a reload leaves nothing out
	d.cluster.Plan(next)
	d.exec.Reload(next, node.Moves(d.node, next.Node.Claims))
	d.tuneMemory()
	d.cluster.KeepBlock()
	d.host.KeepStanding()
	if err := d.host.ConfigurePlacer(); err != nil {
		d.bg.Log.Error("the addresses of this host cannot be read", "err", err)
	}
	if err := d.host.Hush(); err != nil {
		d.bg.Log.Error("solovip's nftables rules cannot be updated: a VIP that somebody adds by hand on a backup could answer for a moment", "err", err)
	}
	d.host.MeasureGate()
	d.sockets.Unmute()
	d.trackers.Configure(false)
	d.sockets.Configure()
	d.notifier.Configure()
	d.monitor.Configure()
	d.agents.Configure()
	d.settle()
	d.survey(boottime.Now())
}

// leave ends this run, and leaves what is held in place for a successor with the next settings. It returns only if that cannot be
// done, and then has changed nothing. unfit is why the successor could not use the configuration.
func (d *daemon) leave(next *settings.Settings, unfit error) error {
	switch {
	case unfit != nil:
		return fmt.Errorf("the new solovip process would not be able to start: %w", unfit)
	case d.claims.Reloading():
		return errors.New("a reload is in progress: try again when it has finished")
	case d.notifier.Waiting():
		return errors.New("a notify script is still running, and the scripts queued after it would be lost: " +
			"try again when they have finished")
	}
	now := boottime.Now()
	claims := d.node.Snapshot(now).Claims
	for _, c := range claims {
		if c.PausedMS > 0 { // a successor would start the services on which somebody is working
			return fmt.Errorf("the guarded services of %s are paused by an operator: run `solovip guard resume %s` first",
				c.Name, shellword.Quote(c.Name))
		}
	}
	kept, err := d.node.Keep(now)
	if err != nil {
		return err
	}
	left := d.trackers.Leave()
	left.HandedOver, left.Sequences = d.node.HandedOver(), d.sockets.Sequences()
	if err := d.recovery.Leave(now, kept, left); err != nil {
		return err
	}
	d.trackers.Linger()
	d.notifier.Leave(claims, next)
	d.prober.Close()
	close(d.leaves)
	select {} // nothing that is held may be changed any more
}
