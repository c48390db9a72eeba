package fencing

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// Ban keeps a fenced node out of a claim until the cause is gone and the ban's time is over, or until an operator
// clears it. The ban ends early if no other node takes the claim: the ban is only a precaution, and the only healthy
// node must not stay out because of it. Two holders are prevented by permission, not by the ban.
type Ban struct {
	Cause Cause
	Until time.Time // on the boot clock; zero: only an operator ends the ban

	vacant time.Time // when the cause went away and the claim had no known holder; zero: not the case
	waits  string    // what the ban waits for, as text
}

// What a ban waits for, besides the end of its cause.
const (
	forOperator = "an operator to run `solovip fence clear`"
	forTime     = "the clear_after delay to end"
)

// Surroundings is the input for deciding whether a ban is over.
type Surroundings struct {
	Present  string        // why the cause still exists; empty: it is gone
	Holder   string        // the known holder of the claim; empty: none
	Unserved bool          // the holder has failed, and no other node would relieve it
	Ready    string        // another node that says that it would take the claim; empty: none
	Patience time.Duration // how long the claim may stay without a holder before the ban ends
}

// NewBan returns a ban that starts now and lasts at least as long as after. If after is 0 or the cause is
// Operator, the ban lasts until an operator clears it.
func NewBan(now time.Time, cause Cause, after time.Duration) *Ban {
	b := &Ban{Cause: cause, waits: forOperator}
	if after > 0 && cause != Operator {
		b.Until, b.waits = now.Add(after), forTime
	}
	return b
}

// Look updates the ban and returns why it is over, or an empty string while it is not. A ban
// is never over while its cause exists.
func (b *Ban) Look(now time.Time, s Surroundings) (over string) {
	if s.Present != "" || s.Holder != "" {
		b.vacant = time.Time{}
	} else if b.vacant.IsZero() {
		b.vacant = now
	}
	switch {
	case b.Until.IsZero():
		b.waits = forOperator
	case s.Present != "":
		b.waits = s.Present
	case !now.Before(b.Until):
		return "the cause is gone and the clear_after delay has passed"
	case s.Unserved:
		return "the cause is gone and " + s.Holder + " is not serving clients"
	case s.Holder == "" && s.Ready == "":
		return "the cause is gone and no other node is available to take the VIP"
	case s.Holder == "" && now.Sub(b.vacant) >= s.Patience:
		return fmt.Sprintf("the cause is gone and nobody has taken the VIP for %v", quote.Duration(s.Patience))
	default:
		b.waits = forTime
	}
	return ""
}

// Waits returns what the ban waits for, as text.
func (b *Ban) Waits() string { return b.waits }

// Due returns when Look has to be called again even if nothing happens; zero: never.
// patience is Surroundings.Patience.
func (b *Ban) Due(patience time.Duration) time.Time {
	if b.Until.IsZero() {
		return time.Time{}
	}
	if at := b.vacant.Add(patience); !b.vacant.IsZero() && at.Before(b.Until) {
		return at
	}
	return b.Until
}
