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
)

// unanswered has the last request for a promise to each member about each claim. Safe for concurrent use.
type unanswered struct {
	mu     sync.Mutex // guards the fields below, and is held while a copy is sent
	ids    map[topic]uint64
	latest map[string]progress // by member
}

// progress is the request that a member has answered last, and when.
type progress struct {
	id uint64
	at time.Time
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
	}
	u.ids[about] = r.ID
	u.repeat(about, r.ID, repeatTimes, send)
}

// repeat sends a copy after a pause, unless the request is over by then.
func (u *unanswered) repeat(about topic, id uint64, left int, send func()) {
	time.AfterFunc(repeatEvery, func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		if last, open := u.ids[about]; !open || last != id {
			return
		}
		if p := u.latest[about.member]; p.id < id && time.Since(p.at) < repeatEvery {
			u.repeat(about, id, left, send) // the member still answers earlier ones, and copies would only hold it up
			return
		}
		if send(); left > 1 {
			u.repeat(about, id, left-1, send)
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
		u.latest[a.From] = progress{a.ID, time.Now()}
	}
}
