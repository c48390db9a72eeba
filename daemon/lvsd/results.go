package lvsd

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/lvs"
)

// resultsFile returns the path of the file with the last result of each check. If this process dies, the next
// worker continues with them. The file is in the run directory and not synced: it does not have to survive a
// reboot, which also clears the kernel's table.
func resultsFile(runDir string) string {
	return filepath.Join(control.LVSDir(runDir), "results.json")
}

type savedResults struct {
	Boot    string       `json:"boot"` // ID of the host's boot
	Results []lvs.Result `json:"results"`
	// Verdicts count for a successor whose checks are others, or had no result yet.
	Verdicts []lvs.Verdict `json:"verdicts"`
}

// save saves the results without blocking the loop if they have changed. After that, it waits for a time that
// depends on the duration of the save, so that frequent changes do not use up much CPU time.
func (d *daemon) save() {
	if !d.unsaved || d.saving {
		return
	}
	d.unsaved, d.saving = false, true
	results, verdicts := slices.Collect(maps.Values(d.known)), lvs.Verdicts(d.balancer)
	d.work.Go(func() error {
		begun := time.Now()
		if err := writeResults(d.opt.RunDir, results, verdicts...); err != nil {
			d.log.Warn("results of checks cannot be saved: after a crash, all servers have to be checked again", "err", err)
		}
		wait.Pause(d.workCtx, 4*time.Since(begun))
		d.saved <- struct{}{} // never blocks: there is only one save at a time
		return nil
	})
}

func writeResults(runDir string, results []lvs.Result, verdicts ...lvs.Verdict) error {
	boot, err := boottime.ID()
	if err != nil {
		return err
	}
	slices.SortFunc(results, func(a, b lvs.Result) int { return strings.Compare(string(a.Check), string(b.Check)) })
	return durable.ReplaceJSON(resultsFile(runDir), savedResults{boot, results, verdicts}, 0o600)
}

// readSaved returns what an earlier worker has left, if that has died since the last boot.
func readSaved(runDir string) savedResults {
	var saved savedResults
	boot, err := boottime.ID()
	if err != nil || durable.ReadJSON(resultsFile(runDir), &saved) != nil || saved.Boot != boot {
		return savedResults{} // without valid results everything is checked again
	}
	return saved
}

// readResults returns the results of these checks from an earlier worker.
func readResults(runDir string, checks map[lvs.CheckID]virtual.Checker) []lvs.Result {
	return slices.DeleteFunc(readSaved(runDir).Results, func(r lvs.Result) bool {
		_, there := checks[r.Check]
		return !there
	})
}

// forgetResults removes the file. After an orderly shutdown the results are no longer valid.
func forgetResults(runDir string) error {
	if err := durable.RemoveJSON(resultsFile(runDir)); err != nil {
		return fmt.Errorf("cannot remove the file with the saved health check results: %w", err)
	}
	return nil
}
