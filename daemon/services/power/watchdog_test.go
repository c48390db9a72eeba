package power

import (
	"testing"

	"github.com/solovip/solovip/config"
)

// TestWatchdogThatStopsOnClose: only guarded services need a reset after a kill. The gate silences the addresses.
func TestWatchdogThatStopsOnClose(t *testing.T) {
	guarded := &config.Config{Guards: []config.Guard{{Name: "db"}}}
	for _, tt := range []struct {
		stops bool
		cfg   *config.Config
		fit   bool
	}{{false, guarded, true}, {true, &config.Config{}, true}, {true, guarded, false}} {
		if err := unfitWatchdog(tt.stops, tt.cfg); (err == nil) != tt.fit {
			t.Errorf("stops on close: %t, %d guards: %v", tt.stops, len(tt.cfg.Guards), err)
		}
	}
}
