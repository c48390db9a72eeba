package sim

import (
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status/timeline"
)

// History collects the entries that the nodes write.
type History struct{ Entries []timeline.Entry }

// Collect adds the new entries of the daemons that run, dated by one clock.
func (all *History) Collect(w *World) {
	for _, h := range w.Hosts {
		if h.daemon == nil {
			continue
		}
		for _, e := range node.Entries(h.daemon.node) {
			e.By = h.Name
			e.Run = timeline.Run(h.number + 1)
			e.Seq = uint64(len(all.Entries) + 1)
			// The entry may be a minute old, and the host's clock has drifted in that time.
			age := h.clock.length(h.boot().Sub(e.At))
			e.Time = time.Unix(0, 0).Add(w.Now - age)
			all.Entries = append(all.Entries, e)
		}
	}
}

// LacksRoute reports whether the host has that impairment.
func (h *Host) LacksRoute() bool { return h.impaired.LacksRoute }

// failsCheck reports whether the tracked script fails because the service is dead.
func (h *Host) failsCheck() bool {
	advisory := h.world.site != nil && h.world.site.Advisory
	return h.scriptDown && !advisory
}
