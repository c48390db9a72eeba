package cluster

import (
	"os"
	"path/filepath"
)

// keepLog copies the daemon's log out of the test's directory if the test has failed. The hosts of a network share one directory.
func (h *Host) keepLog() {
	if !h.tb.Failed() {
		return
	}
	info, err := os.Stat(h.Path("log"))
	if err != nil || !info.Mode().IsRegular() {
		return // no daemon has run here, or it wrote to a pipe
	}
	n := h.network
	if n.keptLogs == "" {
		n.keptLogs, err = os.MkdirTemp("", "solovip-failed-")
		if err != nil {
			h.tb.Errorf("make a directory for the logs: %v", err)
			return
		}
		h.tb.Logf("the logs are kept in %s", n.keptLogs)
	}
	if err := os.WriteFile(filepath.Join(n.keptLogs, h.Name+".log"), []byte(h.Log()), 0o644); err != nil {
		h.tb.Errorf("keep the log of %s: %v", h.Name, err)
	}
}
