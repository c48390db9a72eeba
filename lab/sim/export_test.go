package sim

import "github.com/solovip/solovip/node"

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

// StopSlowly makes each stop of a service take as long as it may.
func (h *Host) StopSlowly() { h.trouble.guardSlow = true }

// Serves reports whether the service of the first claim runs.
func (h *Host) Serves() bool { return h.runsGuard(0) }
