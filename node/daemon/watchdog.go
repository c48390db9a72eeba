package daemon

import (
	"errors"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/watchdog"
	"github.com/solovip/solovip/node"
)

// dog is the open watchdog of this machine.
type dog struct {
	*watchdog.Device      // nil: there is none
	failing          bool // the last attempt to pet it failed
}

// openWatchdog opens the watchdog and sets its timeout. From then on the machine is reset unless the watchdog is petted.
func (d *daemon) openWatchdog(a node.OpenWatchdog) node.Event {
	if d.dog.Device == nil {
		device, err := watchdog.Open(d.settings.Config.Fencing.Watchdog.Device)
		if err != nil {
			return node.WatchdogDone{Err: err}
		}
		d.dog.Device = device
		d.log.Info("watchdog open", "device", d.settings.Config.Fencing.Watchdog.Device, "identity", device.Identity())
		if device.NoWayOut() {
			d.log.Warn("this watchdog cannot be stopped (nowayout): this machine is reset when solovip stops and is not started again in time")
		}
		if device.StopsOnClose() {
			d.log.Warn("this watchdog stops when its device is closed: it resets this machine if solovip hangs, but not if solovip is killed")
		}
	}
	timeout, err := d.dog.SetTimeout(a.Timeout)
	pretimeout := d.dog.Pretimeout() // set by an administrator; the kernel drops a pretimeout that is not below the timeout
	if err != nil {
		// A watchdog whose timeout is unknown is better stopped than left to reset the machine.
		err = errors.Join(err, d.dog.Disarm())
		d.dog.Device, timeout = nil, 0
	} else {
		err = unfitWatchdog(d.dog.StopsOnClose(), d.settings.Config)
	}
	return node.WatchdogDone{Timeout: timeout, Pretimeout: pretimeout, Err: err}
}

// unfitWatchdog returns an error if the watchdog cannot stop the guarded services of a daemon that was killed. It is
// petted all the same, because it helps against a daemon that hangs.
func unfitWatchdog(stopsOnClose bool, cfg *config.Config) error {
	if !stopsOnClose || len(cfg.Guards) == 0 {
		return nil
	}
	return errors.New("it stops when solovip is killed, and the guarded services would go on: load its module with nowayout=1, or name another device")
}

// petWatchdog pets the watchdog. Only the loop calls it, so a loop that hangs stops petting.
func (d *daemon) petWatchdog(a node.PetWatchdog) node.Event {
	if d.dog.Device == nil {
		return nil
	}
	err := d.dog.Pet(a.By)
	switch failed := err != nil && !errors.Is(err, watchdog.ErrLate); {
	case errors.Is(err, watchdog.ErrLate):
		d.log.Warn("watchdog not petted", "err", err)
	case failed || d.dog.failing:
		if d.dog.failing = failed; !failed {
			err = unfitWatchdog(d.dog.StopsOnClose(), d.settings.Config)
		}
		return node.WatchdogDone{Petted: true, Timeout: d.dog.Timeout(), Pretimeout: d.dog.Pretimeout(), Err: err}
	}
	return nil
}

// closeWatchdog stops the watchdog if this node holds nothing any more. Otherwise the watchdog keeps running, and
// resets the machine unless another run of the daemon cleans up in time.
func (d *daemon) closeWatchdog() {
	device := d.dog.Device
	d.dog.Device = nil
	switch {
	case device == nil:
	case !d.node.Clear() && device.StopsOnClose():
		d.log.Error("ending with something still held, and this watchdog stops with solovip: nothing resets this machine")
		_ = device.Close() // it stops either way
	case !d.node.Clear():
		d.log.Error("ending with something still held: the watchdog is left running", "timeout", device.Timeout())
		if err := device.Close(); err != nil {
			d.log.Error("closing the watchdog", "err", err)
		}
	case device.NoWayOut():
		d.log.Warn("the watchdog cannot be stopped (nowayout): it resets this machine unless solovip is started again", "timeout", device.Timeout())
		fallthrough
	default:
		if err := device.Disarm(); err != nil {
			d.log.Error("stopping the watchdog", "err", err)
		}
	}
}
