package daemon

import (
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness"
)

// measureGate measures, beside the loop, how late the gate shuts on this kernel. That is done once, when a timing is configured
// that may become so fast that it matters.
func (d *daemon) measureGate() {
	if d.gate == nil || !d.settings.Node.Timing.Quickens() || d.measured {
		return
	}
	d.measured = true
	d.work.Go(func() error {
		late, err := d.gate.Late(d.workCtx)
		for err != nil && pause(d.workCtx, measureAgain) {
			d.often.Warn("take-overs are slower than they could be: it is not known how late the gate shuts", "err", err)
			late, err = d.gate.Late(d.workCtx)
		}
		if err == nil {
			d.log.Debug("the gate is measured", "after_deadline", late, "late", witness.LateBy(late))
			d.post(node.GateMeasured{Late: late})
		}
		return nil
	})
}

// measureAgain is the pause after a measurement that has failed.
const measureAgain = 10 * time.Second
