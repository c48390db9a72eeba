package daemon

import (
	"path/filepath"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/internal/format"
)

// hostsFile, in the run directory, lists the addresses of the configuration that are the host's own. Without it the next run would
// remove the address of an owner whose priority was lowered. It is not part of the run state, which older versions have to read.
const hostsFile = "own-addresses.json"

// formerHosts returns the addresses that the previous run knew as the host's own.
func (d *daemon) formerHosts() (own []holding.Address) {
	if err := durable.ReadJSON(filepath.Join(d.opt.RunDir, hostsFile), &own); err != nil {
		if format.Refused(err) {
			d.log.Warn(unreadFormat, "err", err)
		}
		return nil // the configuration alone decides, as after a boot
	}
	return own
}

// recordHosts stores the host's own addresses for the next run.
func (d *daemon) recordHosts() {
	path, own := filepath.Join(d.opt.RunDir, hostsFile), d.placer.Hosts()
	var err error
	if len(own) == 0 {
		err = durable.RemoveJSON(path)
	} else {
		err = durable.ReplaceJSON(path, own, 0o600)
	}
	if err != nil {
		d.often.Warn("the host's own addresses cannot be noted for the next start", "err", err)
	}
}
