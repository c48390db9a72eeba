package sim

import (
	"slices"
	"time"

	"github.com/solovip/solovip/node"
)

// effort is the CPU time that the work of a daemon takes. With the zero value its steps take no time.
type effort struct {
	step   time.Duration // for each event
	claim  time.Duration // for each claim that is settled
	action time.Duration
	write  time.Duration // for each write of the mesh witness to its disk
}

// cpu makes a daemon's messages and its timer wait for the steps before them, in the order of their arrival.
type cpu struct {
	busyUntil time.Duration
	queue     []message
	urgent    int  // how many messages after the first one are urgent
	ticks     bool // a Tick is in the queue
}

// spend keeps the daemon busy for the step that its node has just made.
func (d *daemon) spend(actions int) {
	w := d.host.world
	e := w.effort
	took := e.step + time.Duration(node.Settled(d.node))*e.claim + time.Duration(actions)*e.action
	d.cpu.busyUntil = max(d.cpu.busyUntil, w.Now) + took
}

func (d *daemon) behind() bool { return len(d.cpu.queue) > 0 || d.host.world.Now < d.cpu.busyUntil }

// enqueue lets a message wait until the daemon has time for it.
func (d *daemon) enqueue(m message) {
	d.cpu.queue = append(d.cpu.queue, m)
	if len(d.cpu.queue) == 1 {
		d.resumeLater()
	}
}

// receiveUrgent is receive for what executor.Urgent lets go first.
func (d *daemon) receiveUrgent(kind traffic, fn func()) {
	if !d.runs() || len(d.cpu.queue) == 0 {
		d.receive(kind, fn)
		return
	}
	d.cpu.urgent++
	d.cpu.queue = slices.Insert(d.cpu.queue, d.cpu.urgent, message{kind, fn})
}

func (d *daemon) resumeLater() {
	w := d.host.world
	w.After(d.cpu.busyUntil-w.Now, func() {
		m := d.cpu.queue[0]
		if d.runs() {
			m.fn()
		} else {
			d.receive(m.kind, m.fn)
		}
		d.cpu.queue = d.cpu.queue[1:]
		d.cpu.urgent = max(d.cpu.urgent-1, 0)
		if len(d.cpu.queue) > 0 {
			d.resumeLater()
		}
	})
}

// tick handles the timer. Like a real one it waits only once, however often it was set.
func (d *daemon) tick() {
	if d.cpu.ticks {
		return
	}
	d.cpu.ticks = true
	d.receive(internal, func() {
		d.cpu.ticks = false
		d.step(node.Tick{})
	})
}
