package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
)

// This file has the command-line options of both daemons, and the helpers with which both use their configuration.

// Options holds the options with which the daemon of a node or witness is started.
type Options struct {
	File, ConfigID   string // the configuration file, and the ID that selects its @id lines
	RunDir, StateDir string
	Version          string
	Logger           *slog.Logger
	Reload           <-chan struct{}
	Notify           func(state string) // sends a message to systemd, as sd_notify(3) does
	// Keepalived is set if the program was started under the name keepalived.
	Keepalived *config.Keepalived
}

// Broken returns the error for a configuration whose errors have been logged.
func (o Options) Broken() error {
	return fmt.Errorf("%s: %w: run `solovip config check %s` to list them", o.File, ErrConfig, o.File)
}

// BrokenBy is like Broken, but includes the first error of the report, for operators who do not read the log.
func (o Options) BrokenBy(report *config.Report) error {
	for _, f := range report.Findings {
		if f.Severity == config.Error {
			return fmt.Errorf("%w, the first at %s: %s (`solovip config check %s` lists all)", ErrConfig, f.Pos, f.Text, o.File)
		}
	}
	return o.Broken()
}

// ErrConfig says that the configuration cannot be used. Its findings have been logged.
var ErrConfig = errors.New("the configuration has errors")

// ReloadLimit is how long reading and checking the configuration may take. The largest allowed configuration takes a few seconds.
const ReloadLimit = 30 * time.Second

// LogFindings logs the errors and warnings of a configuration.
func LogFindings(log *slog.Logger, report *config.Report) {
	for _, f := range report.Findings {
		level := slog.LevelWarn
		if f.Severity == config.Error {
			level = slog.LevelError
		}
		log.Log(context.Background(), level, "configuration", "at", f.Pos.String(), "finding", f.Text, "remedy", f.Remedy)
	}
}

// MetricsAt returns where a member of the cluster serves metrics.
func MetricsAt(c *config.Cluster, self config.Member) []netip.AddrPort {
	switch {
	case c == nil || c.Metrics.Port() == 0:
		return nil
	case !c.Metrics.Addr().IsValid():
		return []netip.AddrPort{netip.AddrPortFrom(self.Addr, c.Metrics.Port())}
	}
	return []netip.AddrPort{c.Metrics}
}

// Asked returns the list of members that the cluster block asks for. agreed is the list that the members currently use, and before is the
// list that the file asked for previously.
//
// A block that the operator has edited is taken as it is. But a block that solovip itself has written (c.Kept) may simply be out of date.
// If a node has been removed from the cluster since then, the next reload must not add that node again. So such a block asks for the same
// nodes as before, and only the witnesses are taken from the file. That exception does not apply if the mode or this member's own entry has
// changed.
func Asked(c *config.Cluster, mode arbiter.Mode, agreed, before arbiter.Members, self string) arbiter.Members {
	file := settings.Members(c, mode)
	here, _ := file.Member(self)
	former, _ := before.Member(self)
	if !c.Kept || file.Same(agreed) || before.Mode != mode || here != former {
		return file
	}
	nodes := slices.DeleteFunc(slices.Clone(before.List), func(m arbiter.Member) bool { return m.Witness })
	witnesses := slices.DeleteFunc(slices.Clone(file.List), func(m arbiter.Member) bool { return !m.Witness })
	if next := arbiter.NewMembers(mode, append(nodes, witnesses...)); next.Check() == nil {
		return next
	}
	return file
}
