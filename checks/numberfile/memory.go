package numberfile

import (
	"sync"
	"time"
)

// keptFor is how long the number of a file stays valid while nobody watches it. That bridges a reload or an upgrade.
const keptFor = time.Minute

// memory has the last number of each file. The zero value is ready to use.
type memory struct {
	mu sync.Mutex // guards by and its entries
	by map[string]*entry
}

// entry is what is known about one file.
type entry struct {
	number   int
	known    bool
	watchers int
	touched  time.Time
}

// at calls do with the entry of a path.
func (m *memory) at(path string, do func(*entry)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.by[path]
	if e == nil || e.watchers == 0 && time.Since(e.touched) > keptFor {
		if m.by == nil {
			m.by = map[string]*entry{}
		}
		e = &entry{}
		m.by[path] = e
	}
	e.touched = time.Now()
	do(e)
}

// Remember sets the last number of a file, for a daemon that takes over from another one.
func (w *Files) Remember(path string, number int) {
	w.last.at(path, func(e *entry) { e.number, e.known = number, true })
}

// Numbers returns the last numbers of the files that are being watched, by path.
func (w *Files) Numbers() map[string]int {
	w.last.mu.Lock()
	defer w.last.mu.Unlock()
	all := map[string]int{}
	for path, e := range w.last.by {
		if e.known && e.watchers > 0 {
			all[path] = e.number
		}
	}
	return all
}
