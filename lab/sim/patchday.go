package sim

import (
	"math/rand/v2"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// PatchDayOf returns a pair whose members are rebooted again and again. Its parting votes are short enough to expire.
func PatchDayOf(seed uint64) Shape {
	r := rand.New(rand.NewPCG(seed, 4))
	s := ShapeOf(seed)
	s.Mode, s.Nodes, s.Voter, s.Isolation = []arbiter.Mode{arbiter.ModeLease, arbiter.ModeQuorum}[r.IntN(2)], 2, true, arbiter.IsolationClaim
	if r.IntN(6) == 0 {
		s = PairOf(seed)
	}
	s.Patches = true
	s.Parting = arbiter.PartingVote{For: time.Duration(10+r.IntN(30)) * time.Second, Always: s.Bucket || r.IntN(6) == 0}
	return s
}

// faultPatch reboots a node and the witness in any order. They may return cut off from the other node, and the witness may return
// wiped.
func (w *World) faultPatch(h *Host) {
	away := func() time.Duration { return w.spread(2 * w.Shape.Parting.For) }
	w.during(w.spread(4*time.Second), func() {
		h.Stop()
		w.during(away(), h.Start)
	})
	w.during(w.spread(4*time.Second), func() {
		w.StopWitness()
		if w.chance(4) {
			w.wipeStoppedWitness()
		}
		w.during(away(), w.StartWitness)
	})
	if o := w.Hosts[w.Rand.IntN(w.Shape.Nodes)]; o != h {
		w.during(w.upTo(8*time.Second), func() {
			w.note("%s is cut off from all", o.Name)
			w.isolate(o.number)
		})
	}
}

// StopWitness shuts the host of the witness or of the bucket down in order.
func (w *World) StopWitness() {
	w.Store.Switch(false)
	if v := w.voter; v != nil && v.up {
		last := v.mesh.said
		last.Leaving = true
		v.mesh.publish(last)
		v.stop()
	}
}

// wipeStoppedWitness gives the witness, which is off, a new disk. A bucket keeps its object.
func (w *World) wipeStoppedWitness() {
	if w.voter != nil {
		w.Store.Wipe()
		w.voter.forget()
	}
}

// StartWitness boots that host.
func (w *World) StartWitness() {
	if w.Store.Switch(true); w.voter != nil {
		w.voter.start()
	}
}
