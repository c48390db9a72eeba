package sim

import (
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// These are faults that random stories draw, for the written ones.

// Fence has the operator fence the first claim.
func (h *Host) Fence() {
	h.world.words++
	h.daemon.handing[0], h.outlawed = true, true
	h.daemon.step(node.FenceNow{ID: h.world.words, Claim: h.claimName(0)})
}

// ClearFence has the operator clear it, once.
func (h *Host) ClearFence() {
	h.world.words++
	h.daemon.step(node.ClearFence{ID: h.world.words})
}

// FreeDisk ends FillDisk.
func (h *Host) FreeDisk() { h.trouble.storeFails = false }

// FailToAddAddresses makes each take of this host fail before its services are started.
func (h *Host) FailToAddAddresses() { h.trouble.addFails = true }

// StopSlowly makes each stop of a service take as long as it may.
func (h *Host) StopSlowly() { h.trouble.guardSlow = true }

// Serves reports whether the service of the first claim runs.
func (h *Host) Serves() bool { return h.runsGuard(0) }

// Status returns the node's status; false: the daemon does not run.
func (h *Host) Status() (status.Snapshot, bool) {
	if h.daemon == nil {
		return status.Snapshot{}, false
	}
	return h.daemon.node.Snapshot(h.boot()), true
}

// Lose cuts the power of a node, or of the host that has the witness or the bucket.
func (w *World) Lose(name string) {
	if h := w.Host(name); h != nil {
		h.Crash()
		return
	}
	if w.Store.Switch(false); w.voter != nil {
		w.voter.stop()
	}
}

// HandOver has the operator hand the first claim over.
func (h *Host) HandOver() { h.HandOverTo("") }

// HandOverTo does so to a certain node.
func (h *Host) HandOverTo(name string) {
	h.Yield()
	h.world.words++
	h.daemon.step(node.Handover{ID: h.world.words, Claim: h.claimName(0), To: name})
}

// EndService ends the guarded service of the first claim, as a crash of it would.
func (h *Host) EndService() { h.guardDies(0) }

// Tell passes an event to the node, as a part of the daemon would.
func (h *Host) Tell(ev node.Event) { h.daemon.step(ev) }

// Clock returns what the host's boot clock shows.
func (h *Host) Clock() time.Time { return h.boot() }

// Yield lets the holder of the first claim hand over, although it is healthy for all that the checker knows.
func (h *Host) Yield() { h.daemon.handing[0] = true }

// Script makes the tracked script succeed or fail.
func (h *Host) Script(up bool) { h.setScript(up) }

// StallInTake lets time pass until the node stores the token of a new holding of the first claim. Then it calls Stall.
func (h *Host) StallInTake(effects int, length time.Duration) {
	w := h.world
	for end := w.Now + time.Minute; h.daemon.token[0] <= w.peak[0] && w.Now < end && w.Check.Fine(); {
		w.Run(w.queue[0].at - w.Now)
	}
	h.Stall(effects, length)
}
