package control

import "path/filepath"

// ConfigCopy returns the directory in a node's run directory that has a copy of its configuration. An orderly stop removes it.
func ConfigCopy(runDir string) string { return filepath.Join(runDir, "config") }

// RunStateFile returns the file in a node's run directory that lists what a successor has to clean up.
func RunStateFile(runDir string) string { return filepath.Join(runDir, "claims.json") }
