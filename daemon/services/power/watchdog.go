package power

import (
	"errors"
	"log/slog"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/fencing/watchdog"
	"github.com/solovip/solovip/node"
)

// Watchdog operates this machine's hardware watchdog. Only the daemon's loop may use it.
type Watchdog struct {
	log     *slog.Logger
	claims  *executor.Claims
	device  *watchdog.Device // nil while the device is not open
	failing bool             // the last attempt to pet it failed
}

// NewWatchdog returns a Watchdog that is not open.
func NewWatchdog(log *slog.Logger, claims *executor.Claims) *Watchdog {
	return &Watchdog{log: log, claims: claims}
}

// Open opens the watchdog and sets its timeout. From then on the machine is reset unless the watchdog is petted.
func (w *Watchdog) Open(a node.OpenWatchdog) node.Event {
	s := w.claims.Settings()
	if w.device == nil {
		device, err := watchdog.Open(s.Config.Fencing.Watchdog.Device)
		if err != nil {
			return node.WatchdogDone{Err: err}
		}
		w.device = device
		w.log.Info("watchdog open", "device", s.Config.Fencing.Watchdog.Device, "identity", device.Identity())
		if device.NoWayOut() {
			w.log.Warn("this watchdog cannot be stopped (nowayout): if solovip is stopped and not started again within the " +
				"watchdog's timeout, this machine will be reset")
		}
		if device.StopsOnClose() {
			w.log.Warn("this watchdog stops when its device is closed: it resets this machine if solovip hangs, but not if solovip is killed")
		}
	}
	timeout, err := w.device.SetTimeout(a.Timeout)
	pretimeout := w.device.Pretimeout() // set by an administrator; the kernel drops a pretimeout that is not below the timeout
	if err != nil {
		// Without a known timeout, the watchdog could reset the machine at any moment, so it is safer to stop it.
		err = errors.Join(err, w.device.Disarm())
		w.device, timeout = nil, 0
	} else {
		err = unfitWatchdog(w.device.StopsOnClose(), s.Config)
	}
	return node.WatchdogDone{Timeout: timeout, Pretimeout: pretimeout, Err: err}
}

// unfitWatchdog returns an error if the watchdog would not stop the guarded services after the daemon has been killed. That is so if the
// watchdog stops when its device is closed. Such a watchdog is still petted, because it helps against a daemon that hangs.
func unfitWatchdog(stopsOnClose bool, cfg *config.Config) error {
	if !stopsOnClose || len(cfg.Guards) == 0 {
		return nil
	}
	return errors.New("this watchdog stops when solovip is killed, so the guarded services would keep running: " +
		"load the watchdog's kernel module with nowayout=1, or configure a different device")
}

// Pet pets the watchdog. Only the loop calls it, so the petting stops if the loop hangs.
//
// Pet returns an event for the node if petting has failed, or works again after a failure. Otherwise it returns nil.
func (w *Watchdog) Pet(a node.PetWatchdog) node.Event {
	if w.device == nil {
		return nil
	}
	err := w.device.Pet(a.By)
	switch failed := err != nil && !errors.Is(err, watchdog.ErrLate); {
	case errors.Is(err, watchdog.ErrLate):
		w.log.Warn("watchdog keepalive failed", "err", err)
	case failed || w.failing:
		if w.failing = failed; !failed {
			err = unfitWatchdog(w.device.StopsOnClose(), w.claims.Settings().Config)
		}
		return node.WatchdogDone{Petted: true, Timeout: w.device.Timeout(), Pretimeout: w.device.Pretimeout(), Err: err}
	}
	return nil
}

// Close stops the watchdog if no VIP and no guarded service of a holder is left on this host. Otherwise the watchdog keeps running, and
// resets the machine unless another run of the daemon cleans up in time.
func (w *Watchdog) Close(of *node.Node) {
	device := w.device
	w.device = nil
	switch {
	case device == nil:
	case !of.Clear() && device.StopsOnClose():
		w.log.Error("solovip is exiting while a VIP or a guarded service may still be up. " +
			"This watchdog stops when solovip exits, so it will not reset this machine")
		_ = device.Close() // it stops either way
	case !of.Clear():
		w.log.Error("solovip is exiting while a VIP or a guarded service may still be up: the watchdog is left running, "+
			"and will reset this machine unless solovip is started again in time", "timeout", device.Timeout())
		if err := device.Close(); err != nil {
			w.log.Error("closing the watchdog failed", "err", err)
		}
	case device.NoWayOut():
		w.log.Warn("the watchdog cannot be stopped (nowayout): it resets this machine unless solovip is started again", "timeout", device.Timeout())
		fallthrough
	default:
		if err := device.Disarm(); err != nil {
			w.log.Error("stopping the watchdog failed, so it may reset this machine", "err", err)
		}
	}
}
