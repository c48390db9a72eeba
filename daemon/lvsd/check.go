package lvsd

import (
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/lvs/settings"
)

// Check returns why a configuration without errors cannot be used for balancing.
func Check(cfg *config.Config) error {
	return settings.New(cfg).LVS.Validate()
}
