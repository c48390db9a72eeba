package mesh

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
)

// maxAsked is how many of the latest requests a member remembers. A forgotten request that arrives again is
// delivered again. That is harmless, because requests may be repeated.
// The answer to it is dropped, though, so there is room for all rounds of votes that may be open.
const maxAsked = 4 * maxClaims

// asked remembers the requests that have arrived, so that copies from relays are not delivered again. It also
// remembers the relays, so that the answer can be sent back the same way.
type asked struct {
	open  map[askedKey]*asking
	order []askedKey // oldest first
}

type askedKey struct {
	from string
	id   uint64
}

// asking is one request that has arrived.
type asking struct {
	run    uint64
	vias   []string // the relays that passed it on
	answer *arbiter.Answer
}

func newAsked() *asked {
	return &asked{open: make(map[askedKey]*asking)}
}

// arrive handles a copy of a request. run is the asker's run, and via the relay, or empty if there was none.
// first says that this is the first copy. Otherwise answer is the answer that was already given, or nil. It has
// to be sent again by this path: the first one may have been lost, or the asker may not hear this member directly.
func (a *asked) arrive(r arbiter.Request, run uint64, via string) (first bool, answer *arbiter.Answer) {
	key := askedKey{r.From, r.ID}
	q := a.open[key]
	switch {
	case q == nil:
		if len(a.order) >= maxAsked {
			delete(a.open, a.order[0])
			a.order = a.order[1:]
		}
		a.order = append(a.order, key)
		q = &asking{}
		a.open[key] = q
	case q.run == run:
		q.came(via)
		return false, q.answer
	}
	*q = asking{run: run} // a new request, or the asker has restarted and counts from 1 again
	q.came(via)
	return true, nil
}

func (q *asking) came(via string) {
	if via != "" && !slices.Contains(q.vias, via) {
		q.vias = append(q.vias, via)
	}
}

// answered stores the answer, and returns the asker's run and the relays through which the answer has to be
// sent. It returns false if the request never arrived or is forgotten.
func (a *asked) answered(ans arbiter.Answer) (run uint64, vias []string, ok bool) {
	q := a.open[askedKey{ans.To, ans.ID}]
	if q == nil {
		return 0, nil, false
	}
	q.answer = &ans
	return q.run, slices.Clone(q.vias), true
}
