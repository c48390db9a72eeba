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
	"github.com/solovip/solovip/node/settings"
)

// Options is what a member's daemon is started with.
type Options struct {
	File, ConfigID   string // the configuration, and what selects its @id lines
	RunDir, StateDir string
	Version          string
	Logger           *slog.Logger
	Reload           <-chan struct{}
	Notify           func(state string) // as sd_notify(3)
	// Keepalived is set if the program runs under that name.
	Keepalived *config.Keepalived
}

// Broken returns the error for a configuration whose errors have been logged.
func (o Options) Broken() error {
	return fmt.Errorf("%s: %w: run `solovip config check %s` to list them", o.File, ErrConfig, o.File)
}

// BrokenBy is Broken with the first error of the report, for those who do not read the log.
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

// ReloadLimit is how long reading and checking the configuration may take. The largest allowed configuration takes
// some seconds.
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

// Asked returns the members that a cluster block asks for. What solovip itself has written there asks for no other nodes than the file did
// before: it may merely be older than what the members have agreed on, and a reload must not take a removed node in again.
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
