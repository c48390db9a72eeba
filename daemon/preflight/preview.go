package preflight

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/checks/probe"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/upgrade"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file has the checks for the preview of a reload, which shows what is wrong with a configuration before the daemon loads it. `solovip
// config check` calls some of them too.

// Warnings returns what `solovip config check` finds on this host, for the preview of a reload. Errors become warnings, because the reload
// has its own rules for what it refuses. Whatever an OCF resource agent has printed is left out, because that text may contain a password.
func Warnings(s *settings.Settings) []config.Finding {
	cfg := s.Config
	host, err := vip.LocalAddresses()
	if err != nil {
		return []config.Finding{doubted(config.Pos{}, fmt.Errorf("this host cannot be checked: %w", err), "solovip config check")}
	}
	found := slices.Concat(checkHost(s, host), CheckProbeFiles(cfg), CheckWatchdogTiming(cfg), upgrade.CheckScripts(cfg, member.ReadScript))
	for i, f := range found {
		_, bare := script.WithoutOutput(errors.New(f.Text))
		found[i].Text = bare.Error()
		found[i].Severity = config.Warning
	}
	return found
}

// CheckProbeFiles warns of unusable certificates and keys for the checks of real servers.
func CheckProbeFiles(cfg *config.Config) (found []config.Finding) {
	for _, err := range probe.CheckFiles(cfg.Virtual.SSL, time.Now()) {
		found = append(found, config.Finding{Pos: cfg.Virtual.SSL.Pos, Severity: config.Warning, Text: err.Error()})
	}
	return found
}

// CheckWatchdogTiming reports a watchdog that cannot reset the machine before another node starts the guarded services.
func CheckWatchdogTiming(cfg *config.Config) []config.Finding {
	if cfg.Cluster == nil || cfg.Fencing.Watchdog.Mode == config.WatchdogOff {
		return nil
	}
	timeout, most, err := settings.Watchdog(cfg)
	if err != nil || most == 0 || timeout <= most {
		return nil // the daemon reports other errors
	}
	f := config.Finding{
		Pos: cfg.Fencing.Pos, Severity: config.Warning,
		Text: fmt.Sprintf("the watchdog timeout must be at least %v, but this timing allows at most %v: "+
			"another node could start the guarded services before the watchdog has reset this machine", timeout, most),
		Remedy: "raise the hold time in the timing line of the witness block, or raise the guards' kill_timeout: " +
			"`solovip config timing` shows the calculation",
	}
	if cfg.Fencing.Watchdog.Mode == config.WatchdogRequired {
		f.Severity = config.Error
		f.Text += "; the watchdog is required, so this node would never hold a VIP"
	}
	return []config.Finding{f}
}
