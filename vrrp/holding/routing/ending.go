package routing

import (
	"slices"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
)

// wakeAfter is how long after the end of a claim the kernel continues this process. One that runs has called Drop by then.
const wakeAfter = 50 * time.Millisecond

// endings has the instants at which the routes and rules of claims have to go. Only the goroutine that calls Hold uses it.
type endings struct {
	by      map[string]*ending // by claim
	soonest time.Time          // no end is earlier
}

type ending struct {
	at    time.Time
	waker *boottime.Waker
}

// EndAt notes when the routes and rules of a claim have to go, on the boot clock. Only this process can remove them. So if a signal
// has stopped it, the kernel continues it just after that instant, and Overdue reports true. Call EndAt before Hold and at each
// renewal. The zero time cancels it, and so does Drop.
//
// Only the goroutine that calls Hold may call EndAt, Overdue and Ended. None of them waits.
func (k *Keeper) EndAt(claim string, at time.Time) error {
	if at.IsZero() {
		k.ends.cancel(claim)
		return nil
	}
	e := k.ends.by[claim]
	if e == nil {
		waker, err := boottime.NewWaker()
		if err != nil {
			return err
		}
		e = &ending{waker: waker}
		k.ends.by[claim] = e
	}
	if e.at = at; at.Before(k.ends.soonest) {
		k.ends.soonest = at
	}
	return e.waker.Set(at.Add(wakeAfter))
}

// Overdue reports whether this process has missed the end of some claim. It is cheap enough to be called before each event.
func (k *Keeper) Overdue(now time.Time) bool {
	missed := now.Add(-wakeAfter)
	if len(k.ends.by) == 0 || k.ends.soonest.After(missed) {
		return false
	}
	k.ends.soonest = time.Time{}
	for _, e := range k.ends.by {
		if k.ends.soonest.IsZero() || e.at.Before(k.ends.soonest) {
			k.ends.soonest = e.at
		}
	}
	return !k.ends.soonest.After(missed)
}

// Ended returns the claims whose end has come, sorted. The kernel continues this process for each of the others, but not at once.
func (k *Keeper) Ended(now time.Time) []string {
	var claims []string
	for claim, e := range k.ends.by {
		if !now.Before(e.at) {
			claims = append(claims, claim)
		}
	}
	slices.Sort(claims)
	return claims
}

func (s *endings) cancel(claim string) {
	if e := s.by[claim]; e != nil {
		e.waker.Close()
		delete(s.by, claim)
	}
}
