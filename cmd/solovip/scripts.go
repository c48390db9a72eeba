package main

import (
	"fmt"
	"io"
	"os"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
)

// readScript returns the beginning of a file that a command names. That may also be a device, a pipe or a large log.
func readScript(path string) ([]byte, error) {
	const most = 1 << 20
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is no regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	return io.ReadAll(io.LimitReader(file, most))
}

// forAnyHost returns options with which a script is tracked even if this host lacks its program.
func forAnyHost(opt config.Options) config.Options {
	opt.Program = func(string, string) error { return nil }
	return opt
}

// checkScripts adds the warnings about what the tracked scripts do.
func checkScripts(file string, opt config.Options, report *config.Report) {
	cfg, _ := config.Load(file, forAnyHost(opt)) // the report has its findings already
	// Not by Add, which would quote the line: the arguments of a script may be passwords.
	report.Findings = append(report.Findings, upgrade.CheckScripts(cfg, readScript)...)
}
