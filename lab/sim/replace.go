package sim

import (
	"time"

	"github.com/solovip/solovip/daemon/executor/restart"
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
	h.run.Left = &restart.Left{HandedOver: d.node.HandedOver()}
	h.run.Left.Hand(h.boot(), d.exec.Claims.Settings(), kept, h.run.Listed)
	life := h.lives
	h.after(takes, func() { h.beginAgain(life) })
}
