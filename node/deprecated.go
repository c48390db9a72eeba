package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
)

// Snapshot is the former name of [status.Snapshot].
//
// Deprecated: Use [status.Snapshot].
type Snapshot = status.Snapshot

// ClaimSnapshot is the former name of [status.Claim].
//
// Deprecated: Use [status.Claim].
type ClaimSnapshot = status.Claim

// ConflictSnapshot is the former name of [status.Conflict].
//
// Deprecated: Use [status.Conflict].
type ConflictSnapshot = status.Conflict

// FencedSnapshot is the former name of [status.Fenced].
//
// Deprecated: Use [status.Fenced].
type FencedSnapshot = status.Fenced

// InstanceSnapshot is the former name of [status.Instance].
//
// Deprecated: Use [status.Instance].
type InstanceSnapshot = status.Instance

// PeerSnapshot is the former name of [status.Peer].
//
// Deprecated: Use [status.Peer].
type PeerSnapshot = status.Peer

// WatchdogSnapshot is the former name of [status.Watchdog].
//
// Deprecated: Use [status.Watchdog].
type WatchdogSnapshot = status.Watchdog

// WitnessSnapshot is the former name of [status.Witness].
//
// Deprecated: Use [status.Witness].
type WitnessSnapshot = status.Witness

// Safety is the type of [status.Judgement.Safety].
//
// Deprecated: Use string.
type Safety = string

// The values of Safety.
//
// Deprecated: Use [status.Judgement.Verdict], which also tells an outage from a lack of spares.
const (
	Safe     Safety = "safe"     // two holders are impossible, and nothing is wrong
	Degraded Safety = "degraded" // two holders are impossible, but something is wrong
	Unsafe   Safety = "unsafe"   // two holders are possible
)

// TakeOver returns how long after the holder has lost power another node is expected to have the claim. advert is the
// advertisement interval, down the master-down interval of the node that takes over.
func TakeOver(mode arbiter.Mode, t witness.Timing, advert, down time.Duration) Window {
	return Window(grant.TakeOver(mode, t, advert, down))
}

// ByBucket returns the window of mode quorum for a pair with a bucket.
func (w Window) ByBucket() Window { return Window(grant.Window(w).ByBucket()) }
