package runstate

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/solovip/solovip/internal/core/damping"
	"github.com/solovip/solovip/internal/durable"
)

// trialFile has what the guarded services of one claim have shown since the host was booted.
type trialFile struct {
	Boot  string        `json:"boot"`
	Claim string        `json:"claim"`
	Trial damping.Trial `json:"trial"`
}

func (r *State) trialsDir() string { return filepath.Join(filepath.Dir(r.path), "trials") }

// StoreTrial keeps a claim's trial for the next runs.
func (r *State) StoreTrial(claim string, trial damping.Trial) error {
	if err := os.MkdirAll(r.trialsDir(), 0o700); err != nil {
		return err
	}
	name := fmt.Sprintf("%x.json", sha256.Sum256([]byte(claim))) // a claim's name need not be fit for a file
	return durable.ReplaceJSON(filepath.Join(r.trialsDir(), name), trialFile{r.Data.Boot, claim, trial}, 0o600)
}

// Trials returns them by claim. One that cannot be read is left out, which costs one more trial.
func (r *State) Trials() map[string]damping.Trial {
	all := map[string]damping.Trial{}
	entries, _ := os.ReadDir(r.trialsDir()) // there is none before a service has started
	for _, entry := range entries {
		var stored trialFile
		err := durable.ReadJSON(filepath.Join(r.trialsDir(), entry.Name()), &stored)
		if err == nil && stored.Boot == r.Data.Boot {
			all[stored.Claim] = stored.Trial
		}
	}
	return all
}
