package permission

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
)

// LongestPromise limits how long a member can bind itself by one promise, so that a corrupt request cannot lock
// a claim for years. The slowest VRRP, 100 adverts of 255 s, needs seven hours.
const LongestPromise = 24 * time.Hour

// Promises keeps what this member has promised to others. A promise says: I neither take this claim nor promise
// it to anybody else for the time in the request. The asker sets that time, because only the asker knows how
// long it will serve.
type Promises struct {
	free    time.Time     // a promise of a previous run may bind this member until then
	lost    time.Time     // start of this run, if the disk is new: it does not know how long old promises bind
	lostFor time.Duration // with lost: how long an old promise may bind at most
	found   bool          // with lost: lostFor is known, and not assumed. See Keeper.findLost
	given   map[string]promise
	owing   map[string]map[string]uint64 // by claim and node: the last request, until the node says that it let go
	longest time.Duration
	in      map[string][]string // by address or service: the promised claims that contain it
}

type promise struct {
	to    string
	id    uint64 // of the request
	until time.Time
	has   string
}

// NewPromises returns a Promises that has given none. It refuses everything until free, because a previous run
// may have given promises that last until then.
func NewPromises(free time.Time) *Promises {
	return &Promises{free: free, given: map[string]promise{}, owing: map[string]map[string]uint64{}, in: map[string][]string{}}
}

// Grant decides on the promise that r asks for. It returns why the promise is refused; empty: this member has
// promised the claim for r.Bind. The caller must refuse by itself while it holds the claim or has a take in flight.
func (p *Promises) Grant(now time.Time, r arbiter.Request) (why string) {
	g, free := p.given[r.Claim], p.freeAt()
	switch {
	case r.Bind <= 0 || r.Bind > LongestPromise:
		return fmt.Sprintf("a vote lasting %v was requested, but the duration must be above 0 and at most %v",
			quote.Duration(r.Bind), quote.Duration(LongestPromise))
	case now.Before(free):
		return fmt.Sprintf("this member has just started, and a vote that it gave before the restart may still be valid for "+
			"another %v", quote.Duration(free.Sub(now)))
	case g.to != "" && g.to != r.From && now.Before(g.until):
		return "this node has voted for " + g.to
	case g.to == r.From && now.Before(g.until) && r.ID < g.id:
		// This request is late: a newer one was answered already. A release that belongs to this request must
		// not end the newer promise.
		return "the vote request is outdated: a newer request has replaced it"
	}
	if why := p.elsewhere(now, r); why != "" {
		return why
	}
	until := now.Add(r.Bind)
	if g.to == r.From && g.until.After(until) {
		until = g.until // the node asked for a longer promise before, and may still rely on it
	}
	p.keep(now, r)
	p.given[r.Claim] = promise{r.From, r.ID, until, r.Has}
	if p.owing[r.Claim] == nil {
		p.owing[r.Claim] = map[string]uint64{}
	}
	p.owing[r.Claim][r.From] = r.ID
	p.longest = max(p.longest, r.Bind)
	return ""
}

// Longest returns the longest promise that this run has given. It must be on disk before the answer is sent:
// the next run refuses for as long.
func (p *Promises) Longest() time.Duration { return p.longest }

// To returns to whom the claim is promised at this time.
func (p *Promises) To(now time.Time, claim string) arbiter.Bond {
	if g := p.given[claim]; now.Before(g.until) {
		return arbiter.Bond{Node: g.to}
	}
	return arbiter.Bond{Forgotten: now.Before(p.freeAt())}
}

// Until returns when the latest promise of the claim ends or has ended; zero: none was given, or its node has let go.
func (p *Promises) Until(claim string) time.Time { return p.given[claim].until }

// freeAt returns until when a promise of a previous run may bind this member.
func (p *Promises) freeAt() time.Time {
	if p.lost.IsZero() {
		return p.free
	}
	return later(p.free, p.lost.Add(p.lostFor))
}

// Owing reports whether a node that was promised the claim has not yet said that it let go.
func (p *Promises) Owing(claim string) bool { return len(p.owing[claim]) > 0 }

// Settle says that no other node has anything of the claim any more, so none has to say that it let go.
func (p *Promises) Settle(claim string) { delete(p.owing, claim) }

// Release ends a promise because r.From says that it has let go. A promise that r.From asked for later stays:
// messages may overtake each other. If r is unsettled, guarded services of a holder before r.From may still be
// stopping, so the claim is still owed.
func (p *Promises) Release(r arbiter.Request) {
	if g := p.given[r.Claim]; g.to == r.From && g.id < r.ID {
		delete(p.given, r.Claim)
	}
	if p.owing[r.Claim][r.From] < r.ID && !r.Unsettled {
		delete(p.owing[r.Claim], r.From)
	}
}
