package runlogs

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/solovip/solovip/lab/netns"
)

// Save writes the logs and the history of a run into a new temporary directory, and notes the paths in the result.
func Save(result *netns.Result) error {
	history, err := json.MarshalIndent(result.History, "", "  ")
	if err != nil {
		return fmt.Errorf("cannot encode the run's history as JSON: %w", err)
	}
	dir, err := os.MkdirTemp("", "solovip-failed-")
	if err != nil {
		return fmt.Errorf("cannot create a directory for the logs: %w", err)
	}
	for i, log := range result.Logs {
		path := filepath.Join(dir, log.Host+".log")
		if err := os.WriteFile(path, []byte(strings.Join(log.Tail, "\n")+"\n"), 0o644); err != nil {
			return fmt.Errorf("cannot save the log of %s: %w", log.Host, err)
		}
		result.Logs[i].Path = path
	}
	result.Dir = dir
	if err := os.WriteFile(filepath.Join(dir, "history.json"), history, 0o644); err != nil {
		return fmt.Errorf("cannot save the run's history: %w", err)
	}
	return nil
}

// Shorten cuts each log down to the lines that a report shows.
func Shorten(logs []netns.Log) {
	const shown = 25
	for i, log := range logs {
		logs[i].Tail = slices.Clone(log.Tail[max(0, len(log.Tail)-shown):])
	}
}
