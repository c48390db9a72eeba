package permission

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/witness"
)

// Ballot collects the promises that other members make to this node for one claim. The permission counts from
// the instant before the request was sent.
type Ballot struct {
	timing witness.Timing
	needed int
	voters []string

	round           // the present one
	earlier []round // renewals before it whose answers still count; none while no round is open
	until   time.Time
	lasts   time.Duration // how long the promises bind that permit this node to hold until then
}

// round is one request to all voters, with their answers.
type round struct {
	id    uint64
	asked time.Time
	hold  time.Duration // how long it permits this node to hold, if it is won
	bind  time.Duration // how long each promise has to last
	yes   map[string]bool
	no    map[string]string
}

// NewBallot returns a ballot among the voters, which do not include this node. A round is won when needed of
// them have promised. It gives permission for timing.Hold from the instant of asking, and needs promises that
// last for timing.Wait.
func NewBallot(timing witness.Timing, voters []string, needed int) *Ballot {
	return &Ballot{timing: timing, voters: voters, needed: needed}
}

// Ask changes the voters from the next round on. Permission from earlier rounds stays valid.
func (b *Ballot) Ask(voters []string, needed int) {
	b.voters, b.needed = voters, needed
	b.id, b.asked, b.earlier = 0, time.Time{}, nil
}

// Retime changes the timing from the next round on. The next round is due at once: with a slower timing the
// present permission could expire before the regular next round.
func (b *Ballot) Retime(t witness.Timing) {
	b.timing = t
	b.id, b.asked, b.earlier = 0, time.Time{}, nil
}

// Open starts a round with the given request ID; now has to be an instant before the request is sent. It
// returns how long each promise has to last. Permission from earlier rounds stays valid.
func (b *Ballot) Open(now time.Time, id uint64) (bind time.Duration) {
	b.id, b.asked, b.hold, b.bind = id, now, b.timing.Hold, b.timing.Wait
	b.yes, b.no, b.earlier = map[string]bool{}, map[string]string{}, nil
	b.count(b.round)
	return b.bind
}

// renew is Open for a request that repeats the last one. The rounds before it stay open for as long as they could permit
// anything, because a voter may be further away than one renewal period.
func (b *Ballot) renew(now time.Time, id uint64) (bind time.Duration) {
	open := b.earlier
	if b.Running() {
		open = append(open, b.round)
	}
	bind = b.Open(now, id)
	b.earlier = slices.DeleteFunc(open, func(r round) bool { return !r.asked.Add(r.hold).After(now) })
	return bind
}

// Answered counts an answer for the round that it belongs to. It ignores answers to rounds that are not open, and answers
// of members that have no vote.
func (b *Ballot) Answered(a arbiter.Answer) {
	r := b.round
	if i := slices.IndexFunc(b.earlier, func(r round) bool { return r.id == a.ID }); i >= 0 {
		r = b.earlier[i]
	}
	if r.id == 0 || a.ID != r.id || !slices.Contains(b.voters, a.From) {
		return
	}
	switch {
	case a.Yes && a.Bind >= r.bind:
		r.yes[a.From] = true
		delete(r.no, a.From)
	case r.yes[a.From]:
	case a.Yes:
		r.no[a.From] = "its vote would last only " + quote.Duration(a.Bind) + ", which is shorter than requested"
	default:
		r.no[a.From] = a.Why
	}
	b.count(r)
}

// Grant counts a promise that needs no request: the voter has stopped and left an open-ended promise.
func (b *Ballot) Grant(voter string) {
	if b.id != 0 && slices.Contains(b.voters, voter) {
		b.yes[voter] = true
		b.count(b.round)
	}
}

func (b *Ballot) count(r round) {
	if until := r.asked.Add(r.hold); b.enough(r) && until.After(b.until) {
		b.until, b.lasts = until, r.bind
	}
}

func (b *Ballot) enough(r round) bool { return len(r.yes) >= b.needed }

// Won reports whether the present round has enough promises.
func (b *Ballot) Won() bool { return b.Running() && b.enough(b.round) }

// wonAny reports whether any open round has enough promises.
func (b *Ballot) wonAny() bool { return b.Won() || slices.ContainsFunc(b.earlier, b.enough) }

// Failed reports whether the present round can no longer get enough promises, because too many voters have
// refused, or are gone and will not answer.
func (b *Ballot) Failed(gone func(voter string) bool) bool {
	lost := 0
	for _, v := range b.voters {
		if _, refused := b.no[v]; refused || !b.yes[v] && gone(v) {
			lost++
		}
	}
	return lost > len(b.voters)-b.needed
}

// Adopt takes over the permission that a previous run of this node had from promises, which bind for lasts.
func (b *Ballot) Adopt(until time.Time, lasts time.Duration) { b.until, b.lasts = until, lasts }

// Until returns when the permission from promises ends; zero: there is none.
func (b *Ballot) Until() time.Time { return b.until }

// Running reports whether a round is open.
func (b *Ballot) Running() bool { return b.id != 0 }

// Asked returns when the last round was opened.
func (b *Ballot) Asked() time.Time { return b.asked }

// End discards all promises: this node has let go of the claim. Its release frees the voters, so no answer that is still on
// its way may count.
func (b *Ballot) End() { b.id, b.until, b.earlier = 0, time.Time{}, nil }

// Voters returns the other members that have a vote.
func (b *Ballot) Voters() []string { return b.voters }

// Missing describes who has not promised in this round, and why.
func (b *Ballot) Missing() string {
	var parts []string
	for _, v := range b.voters {
		if why, said := b.no[v]; said {
			parts = append(parts, v+" refuses: "+why)
		} else if !b.yes[v] {
			parts = append(parts, v+" has not answered")
		}
	}
	return strings.Join(parts, "; ")
}

// Refuse returns who has refused in this round.
func (b *Ballot) Refuse() []string { return slices.Collect(maps.Keys(b.no)) }
