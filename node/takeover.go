package node

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/bucket"
	"github.com/solovip/solovip/witness"
)

// Window is the time within which something is expected.
type Window struct{ Soonest, Latest time.Duration }

// String returns the window in milliseconds, as in "2.29s to 3s".
func (w Window) String() string {
	return fmt.Sprintf("%v to %v", w.Soonest.Round(time.Millisecond), w.Latest.Round(time.Millisecond))
}

// ByBucket returns the window of mode quorum for a pair with a bucket. The time of three of the store's answers comes on top.
func (w Window) ByBucket() Window {
	wait := bucket.SilentAfter + bucket.Wait
	return Window{max(w.Soonest, wait-reportEvery), max(w.Latest, wait)}
}

// TakeOver returns how long after the holder has lost power another node is expected to have the claim. advert is the
// advertisement interval, down the master-down interval of the node that takes over; the holder is assumed to have
// the same timing. The window is as wide as one period, because the last advert and the last renewal were sent up to
// one period before the fault.
func TakeOver(mode arbiter.Mode, t witness.Timing, advert, down time.Duration) Window {
	byAdverts := Window{down - advert, down}
	byPermission := Window{t.Wait - t.Renew, t.Wait}
	switch mode {
	case arbiter.ModeLease:
		return byPermission // once the lease has expired nobody waits for adverts
	case arbiter.ModeQuorum:
		return Window{max(byAdverts.Soonest, byPermission.Soonest), max(byAdverts.Latest, byPermission.Latest)}
	case arbiter.ModeNone, arbiter.ModeVRRP, arbiter.ModeVeto:
	}
	return byAdverts
}
