package main

import (
	"slices"

	"github.com/solovip/solovip/cmd/internal/split"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
)

// withDrill adds a warning to the status if `solovip split` is dropping traffic on this host. The daemon does not know about
// drills, because it has to react to one exactly as to a real fault.
func withDrill(s status.Snapshot) status.Snapshot {
	left, err := split.InForce()
	if err == nil && left > 0 { // only root can see the firewall
		s.Warnings = append(slices.Clip(s.Warnings), diagnose.Drill(s.Node, left))
	}
	return s
}
