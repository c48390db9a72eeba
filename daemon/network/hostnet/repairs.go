package hostnet

import (
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/solovip/solovip/status"
)

// Repairs counts how often this process has restored something that another program had changed on this host. It is safe for concurrent
// use.
type Repairs struct {
	log *slog.Logger
	mu  sync.Mutex // guards all
	all map[string]int
}

// Add counts and logs a repair. what is its kind, such as "address" or "route", whose names the claim or interface that was affected, and
// why says what was found to be wrong.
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
