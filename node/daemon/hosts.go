package daemon

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/internal/durable"
)

// hostsFile, in the run directory, lists the addresses of the configuration that are the host's own. Without it the next run would
// remove the address of an owner whose priority was lowered. It is not part of the run state, which older versions have to read.
const hostsFile = "own-addresses.json"

// formerHosts returns the addresses that the previous run knew as the host's own.
func (d *daemon) formerHosts() (own []holding.Address) {
	text, err := durable.ReadFile(filepath.Join(d.opt.RunDir, hostsFile))
	if err != nil || json.Unmarshal(text, &own) != nil {
		return nil // the configuration alone decides, as after a boot
	}
	return own
}

// recordHosts stores the host's own addresses for the next run.
func (d *daemon) recordHosts() {
	path, own := filepath.Join(d.opt.RunDir, hostsFile), d.placer.Hosts()
	text, err := json.Marshal(own)
	if len(own) == 0 {
		err = os.Remove(path)
	} else if err == nil {
		err = durable.Replace(path, text, 0o600)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.often.Warn("the host's own addresses cannot be noted for the next start", "err", err)
	}
}
