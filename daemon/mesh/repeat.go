package mesh

import (
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// A holder whose witness does not answer has two rounds of promises before it has to let go. On a link that loses packets that
// is too few. So the mesh repeats a request for a promise until it is answered. A copy has the ID of the original, so the
// permission still counts from the first one.
const (
	repeatEvery = 60 * time.Millisecond
	repeatTimes = 4
	// repeatTail is how many of the newest requests are repeated to a member that may only be slow. Older ones are repeated once it has
	// answered a later one, which shows that they are lost. Copies of a thousand requests would make it slower still.
	repeatTail = 16
)

// unanswered has the last request for a promise to each member about each claim. Safe for concurrent use.
type unanswered struct {
	mu     sync.Mutex // guards the fields below, and is held while a copy is sent
	ids    map[topic]uint64
	latest map[string]progress // by member
	count  map[string]int      // by member: how many requests it was sent
}

// progress is the request that a member has answered last, and when.
type progress struct {
	id      uint64
	at      time.Time
	highest uint64 // of all that it has answered
}

// topic is a claim and the member that is asked about it.
type topic struct{ member, claim string }

// asked notes a request that is about to be sent. If it is for a promise, send is called for its copies. A release ends the
// copies of the request before it: one that arrived later would bind the member for nothing.
func (u *unanswered) asked(r arbiter.Request, send func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	about := topic{r.To, r.Claim}
	if r.Kind == arbiter.RequestReleased {
		delete(u.ids, about)
	}
	if r.Kind != arbiter.RequestPromise {
		return
	}
	if u.ids == nil {
		u.ids, u.latest = map[topic]uint64{}, map[string]progress{}
		u.count = map[string]int{}
	}
	u.ids[about] = r.ID
	u.count[r.To]++
	u.repeat(about, r.ID, u.count[r.To], repeatTimes, send)
}

// repeat sends a copy after a pause, unless the request is over by then. number counts the requests to its member.
func (u *unanswered) repeat(about topic, id uint64, number, left int, send func()) {
	time.AfterFunc(repeatEvery, func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		if last, open := u.ids[about]; !open || last != id {
			return
		}
		if p := u.latest[about.member]; p.id < id && time.Since(p.at) < repeatEvery {
			u.repeat(about, id, number, left, send) // the member still answers earlier ones, and copies would only hold it up
			return
		}
		overtaken := u.latest[about.member].highest > id
		if overtaken || u.count[about.member]-number < repeatTail {
			send()
		}
		if left > 1 {
			u.repeat(about, id, number, left-1, send)
		} else {
			delete(u.ids, about)
		}
	})
}

// answered ends the copies of the request that the answer belongs to.
func (u *unanswered) answered(a arbiter.Answer) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if about := (topic{a.From, a.Claim}); u.ids[about] == a.ID && u.ids != nil {
		delete(u.ids, about)
		u.latest[a.From] = progress{a.ID, time.Now(), max(a.ID, u.latest[a.From].highest)}
	}
}
