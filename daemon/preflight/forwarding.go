package preflight

import (
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
)

// CheckForwarding warns of real servers to which this host cannot forward, although their checks may pass.
func CheckForwarding(cfg *config.Config) (found []config.Finding) {
	for _, o := range hostcheck.NewDirector(cfg).Obstacles() {
		p := o.Problem()
		found = append(found, config.Finding{Pos: o.Pos, Severity: config.Warning, Text: p.Text, Remedy: p.Next})
	}
	return found
}
