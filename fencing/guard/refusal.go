package guard

import (
	"errors"
	"time"

	"github.com/solovip/solovip/internal/host/ocf"
)

// Refusal describes an OCF agent whose monitor action says that the resource cannot work on this host, for example because a program is not
// installed. That does not keep the resource from counting as stopped, but a start would probably fail. However, an agent may also refuse
// just because it needs something that an earlier guard provides, such as a mount. So the caller has to decide whether the refusal is a
// fault.
type Refusal struct {
	Err      error         // the exit status with its meaning; nil if the agent does not refuse
	Lasted   time.Duration // the time between the first and the latest of the consecutive refusals
	Answered bool          // since the last start or stop, the agent has also answered that the resource is stopped

	since time.Time
}

// note adds the answer of a monitor action. Other errors, such as a timeout, show neither a refusal nor its end.
func (r *Refusal) note(now time.Time, state State, err error) {
	code, exited := errors.AsType[ocf.Code](err)
	switch {
	case state == Stopped:
		*r = Refusal{Answered: true}
	case exited && refuses(code):
		if r.Err == nil {
			r.since = now
		}
		r.Err = code
		r.Lasted = now.Sub(r.since)
	}
}

// Refusal returns what [Set.Glance] has seen of the guard's OCF agent since the last start or stop. It does not block.
func (g *Guard) Refusal() Refusal {
	g.glance.mu.Lock()
	defer g.glance.mu.Unlock()
	return g.glance.refusal
}
