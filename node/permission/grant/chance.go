package grant

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// This file has the types for forecasts. The status shows what would happen if a member failed, and for that it asks each source of
// permission whether it could still let a node hold the claim, and how soon. The sources are the witness's lease, the members' votes, and a
// bucket, which is an object store that a pair of nodes can use as its third voter.

// Outlook is the question that [Source.Could] answers: could Node get permission for Claim if everything in Lost failed now?
type Outlook struct {
	Claim, Node string
	Holds       bool     // the node has the claim, and is to keep it
	Lost        []string // members, and sources by their names
	// Lacks tells whether a member's vote would be lacking. It returns "" if the member could still vote. Otherwise it returns words for
	// the list of missing voters, such as "n2" or "n2 (it cannot store its state)".
	Lacks func(member string) string
	// Advert is the advertisement interval, and Down the master-down interval.
	Advert, Down time.Duration
}

// Chance answers an Outlook. The zero Chance is that of a source which has no part in the question.
type Chance struct {
	By    arbiter.By // the kind of permission that the node would get; ByNothing if it would get none
	Text  string     // how it would hold, as in "by its lease", or else why it could not
	After Window     // how long after the loss of the holder it would have the claim
	// Lag is how much a slow source would add to After. For example, taking over a lease needs two round trips to the witness, so Lag is
	// 200 ms if the last one took 100 ms.
	Lag time.Duration
}

// Window is the time within which something is expected.
type Window struct{ Soonest, Latest time.Duration }

func (w Window) notBefore(other Window) Window {
	return Window{max(w.Soonest, other.Soonest), max(w.Latest, other.Latest)}
}

// ReportEvery is how often a node reports its state to the mesh, even if nothing has changed.
const ReportEvery = 200 * time.Millisecond

// ByBucket adjusts a window of mode quorum for a pair with a bucket. There the backup takes over in two stages. First it has to hear
// nothing from the holder for SilentAfter. Then it writes to the bucket, and has to see no write of the holder there for Wait. The silence
// counts from the holder's last report, which may be up to ReportEvery before the fault, so the takeover can come that much sooner. The
// time that the store needs for three answers is not included.
func (w Window) ByBucket() Window {
	wait := bucket.SilentAfter + bucket.Wait
	return w.notBefore(Window{wait - ReportEvery, wait})
}

// TakeOver returns how long after the holder has lost power another node is expected to have the claim. advert is the
// advertisement interval, down the master-down interval of the node that takes over; the holder is assumed to have
// the same timing. The window is as wide as one period, because the last advert and the last renewal were sent up to
// one period before the fault.
func TakeOver(mode arbiter.Mode, t witness.Timing, advert, down time.Duration) Window {
	// In a mode with permissions, the holder renews every t.Renew, and the others wait for t.Wait after its last renewal.
	if mode.Permits() {
		return Window{t.Wait - t.Renew, t.Wait} // the backup takes Wait after the last renewal, without waiting for adverts
	}
	return Window{down - advert, down}
}
