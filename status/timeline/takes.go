package timeline

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/status"
)

// A "take" is a node becoming the holder of a claim. The new holder records its take, and so does each member that observes it. Before the
// history is put together, this file removes those duplicates, and repairs the order of a release and a take whose hosts' clocks differ
// slightly. All functions expect one claim's entries, sorted by time.
//
// In an entry, By is the author, and Member is the node that it is about. If they are the same, the entry is "first-hand". GapMS is how
// long nobody held the claim before the take, or -1 if that is not known, and AtLeast says that it may have been longer.

// clockError is by how much the times of two members may still be off after they have been converted to this host's clock.
const clockError = time.Second

// takenWithin reports whether a take follows entries[0] within the time soon.
func takenWithin(entries []*Entry, soon time.Duration) bool {
	return slices.ContainsFunc(around(entries, 0, soon), func(e *Entry) bool { return e.What == status.Holds })
}

// oneEntryPerTake drops the observations of takes that the new holder has recorded itself.
func oneEntryPerTake(entries []*Entry) (kept []*Entry) {
	for i, e := range entries {
		own := ownTake(entries, i)
		if own == nil {
			kept = append(kept, e)
			continue
		}
		// A node that has just started does not know when the previous holder was lost. An observer that was running does, so its details
		// are copied into the holder's entry.
		holderGuesses := own.GapMS < 0 || own.AtLeast
		observerKnows := e.GapMS >= 0 && !e.AtLeast
		if holderGuesses && observerKnows {
			own.Former = e.Former
			own.GapMS = e.GapMS
			own.AtLeast = false
			own.Unsure = e.Unsure
			own.Failover = e.Failover
			own.Why = e.Why
		}
	}
	return kept
}

// ownTake returns the new holder's own entry for the take that entries[i] has observed, or nil if there is none. The two entries must be at
// most 3 s apart (the constant together).
//
// An observer that has only heard the holder's VRRP adverts records an IP address instead of a name. Any member other than the observer may
// have sent those adverts, so any such member's own take matches.
func ownTake(entries []*Entry, i int) *Entry {
	seen := entries[i]
	if seen.What != status.Holds || seen.firstHand() {
		return nil
	}
	for _, e := range around(entries, i, together) {
		mayBeSender := isAddress(seen.Member) && e.By != seen.By
		sameHolder := e.Member == seen.Member || mayBeSender
		if e.What == status.Holds && e.firstHand() && sameHolder {
			return e
		}
	}
	return nil
}

// isAddress reports whether a holder is named by an IP address, because it is known only from its VRRP adverts.
func isAddress(holder string) bool {
	_, err := netip.ParseAddr(holder)
	return err == nil
}

// takesAfterReleases moves each take behind the release that preceded it. A handover takes milliseconds, which is less than the error
// between two clocks, so the take may seem to come first, as if there had been two holders. The fencing tokens, which grow with each
// holding, show the real order.
func takesAfterReleases(entries []*Entry) {
	later := map[*Entry]time.Time{}
	for i, take := range entries {
		if take.What != status.Holds || take.Failover { // in a failover no release came first
			continue
		}
		for _, e := range around(entries, i, clockError) {
			// Former is the holder from which the claim was taken.
			precedes := e.What == status.Released && e.Member == take.Former && e.Token < take.Token
			if precedes && !e.Time.Before(take.Time) {
				later[take] = e.Time.Add(time.Duration(max(1, take.GapMS)) * time.Millisecond)
			}
		}
	}
	// A Run identifies one start of a member's daemon. When a take moves, the entries that the same daemon wrote after it move along, so
	// that they do not end up before the take.
	var moved *Entry
	for _, e := range entries {
		at, late := later[e]
		followsMoved := moved != nil && e.Run == moved.Run && e.Time.Before(moved.Time)
		if late {
			e.Time = at
			moved = e
		} else if followsMoved {
			e.Time = moved.Time
		}
	}
	slices.SortFunc(entries, byTime)
}
