package sim

import (
	"time"

	"github.com/solovip/solovip/node"
)

// replaced is how long a program takes to restart.
const replaced = 300 * time.Millisecond

// Replace restarts the daemon's program, as after an upgrade. The old process leaves what it holds in place. The new
// one adopts it if it starts in time.
func (h *Host) Replace(takes time.Duration) {
	d := h.daemon
	if d == nil || !d.runs() || d.busy || d.exec.Busy() || d.exec.Claims.Reloading() || h.downed {
		return
	}
	kept, err := d.node.Keep(h.boot())
	if err != nil {
		return
	}
	h.world.note("%s: the daemon leaves what it holds to a successor: %v", h.Name, kept)
	h.daemon, h.able = nil, notAble
	for i := range h.guards {
		h.guards[i].unwatched = true
	}
	h.lives++
	h.world.look()
	life, left := h.lives, h.boot()
	h.after(takes, func() {
		if h.lives == life && h.daemon == nil {
			h.adopt(kept, left)
		}
	})
}

// adopt starts a daemon that continues with the claims that were left in place, if they are not too old and still in
// its configuration.
func (h *Host) adopt(kept map[string]node.Kept, left time.Time) {
	h.kept = map[string]node.Kept{}
	for name, k := range kept {
		until := k.Until()
		if until.IsZero() {
			until = left.Add(2 * h.file.Advert)
		}
		if h.boot().Before(until) && !h.without[h.world.Shape.claim(name)] {
			h.kept[name] = k
		}
	}
	h.begin()
}

// keeps reports whether the daemon will adopt the claim.
func (h *Host) keeps(claim int) bool {
	_, kept := h.kept[h.claimName(claim)]
	return kept
}
