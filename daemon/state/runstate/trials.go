package runstate

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/node/damping"
)

// A "trial" is the record of how a claim's guarded services have done on this node, for example that they failed to start after the last
// takeover. The node uses it to delay a failback. This file stores the trials, so that they survive a restart of the daemon, but not a
// reboot.

// trialFile is the content of the file with one claim's trial.
type trialFile struct {
	Boot  string        `json:"boot"`
	Claim string        `json:"claim"`
	Trial damping.Trial `json:"trial"`
}

func (r *State) trialsDir() string { return filepath.Join(filepath.Dir(r.path), "trials") }

// StoreTrial saves a claim's trial for later runs of the daemon.
func (r *State) StoreTrial(claim string, trial damping.Trial) error {
	if err := os.MkdirAll(r.trialsDir(), 0o700); err != nil {
		return err
	}
	// The claim's name is hashed, because it need not be a valid file name.
	name := fmt.Sprintf("%x.json", sha256.Sum256([]byte(claim)))
	return durable.ReplaceJSON(filepath.Join(r.trialsDir(), name), trialFile{r.Data.Boot, claim, trial}, 0o600)
}

// Trials returns the trials that were stored since the boot, by claim. A file that cannot be read is skipped, which only means that the
// node forgets an earlier failure, and may try the claim's services once more.
func (r *State) Trials() map[string]damping.Trial {
	all := map[string]damping.Trial{}
	entries, _ := os.ReadDir(r.trialsDir()) // the directory does not exist until a trial has been stored
	for _, entry := range entries {
		var stored trialFile
		err := durable.ReadJSON(filepath.Join(r.trialsDir(), entry.Name()), &stored)
		if err == nil && stored.Boot == r.Data.Boot {
			all[stored.Claim] = stored.Trial
		}
	}
	return all
}
