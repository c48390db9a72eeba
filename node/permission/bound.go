package permission

import "time"

// Bound is what a member's disk knows about how long its promises may bind its next run.
type Bound struct {
	// Longest is the longest promise that the present run has given.
	Longest time.Duration `json:"bind,omitempty"`
	// Earlier is the longest promise that earlier runs have given.
	Earlier time.Duration `json:"bind_earlier,omitempty"`
	// Lost is set when the disk was new at the start of a run, until a run has taken part in the cluster or lasted for
	// LostBind: what runs before it have promised is not known, and may still bind.
	Lost bool `json:"lost,omitempty"`
}

// expired is the value of Earlier when all promises of earlier runs have expired. It is not 0, because that would mean
// that there were none.
const expired = time.Nanosecond

// Begin begins a new run. empty says that the disk was new.
func (b *Bound) Begin(empty bool) { b.Earlier, b.Longest, b.Lost = b.Next(), 0, b.Lost || empty }

// Pass notes that the present run has lasted for the given time.
func (b *Bound) Pass(run time.Duration) {
	if run > b.Earlier {
		b.Earlier = min(b.Earlier, expired)
	}
	if run > LostBind {
		b.Lost = false
	}
}

// Promise notes for how long the present run may bind the next one. A run that may do so knows what was lost: see
// Keeper.bindToStore.
func (b *Bound) Promise(bind time.Duration) {
	b.Longest, b.Lost = max(b.Longest, bind), b.Lost && bind == 0
}

// Next returns how long a promise may bind the next run at most; 0: the member has never promised anything.
func (b *Bound) Next() time.Duration { return max(b.Longest, b.Earlier) }
