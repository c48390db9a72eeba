package daemon

import (
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/witness"
)

// Takeover is the former name of [settings.Takeover].
//
// Deprecated: Use [settings.Takeover].
type Takeover = settings.Takeover

// Takeovers returns the expected take-over times of each instance with the timing t.
//
// Deprecated: Use [settings.Takeovers].
func Takeovers(cfg *config.Config, t witness.Timing) []Takeover { return settings.Takeovers(cfg, t) }

// Timing returns the timing of permission for a configuration.
//
// Deprecated: Use [settings.Timing].
func Timing(cfg *config.Config) (witness.Timing, error) { return settings.Timing(cfg) }

// Watchdog returns the timeout of the watchdog on a cluster's nodes, and the longest that it may have.
//
// Deprecated: Use [settings.Watchdog].
func Watchdog(cfg *config.Config) (timeout, most time.Duration, err error) {
	return settings.Watchdog(cfg)
}
