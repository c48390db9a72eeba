package hostnet

import (
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/solovip/solovip/status"
)

// Repairs counts what others have changed on this host and this process has restored.
type Repairs struct {
	log *slog.Logger
	mu  sync.Mutex // guards all
	all map[string]int
}

// Add counts and logs a change of that kind.
func (m *Repairs) Add(what, whose, why string) {
	m.mu.Lock()
	if m.all == nil {
		m.all = map[string]int{}
	}
	m.all[what]++
	m.mu.Unlock()
	m.log.Warn("somebody has changed the network configuration that solovip set up; solovip has restored it",
		"what", what, "of", whose, "found", why)
}

// Snapshot returns the counts by kind.
func (m *Repairs) Snapshot() []status.Mended {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []status.Mended
	for _, what := range slices.Sorted(maps.Keys(m.all)) {
		all = append(all, status.Mended{What: what, Count: m.all[what]})
	}
	return all
}
