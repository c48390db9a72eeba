package peercall

import (
	"crypto/rand"
	"maps"
	"sync"
	"time"
)

// An order could be delayed in the network, or reach a node that is frozen, and then move a VIP long after the operator was told that the
// command had failed. Tickets prevent that.
//
// The caller first fetches a ticket from the node, and sends it back with the order. A ticket is valid once, only in the run of the daemon
// that issued it, and only for ticketLife on that node's own clock. The caller waits for longer than that. So when the caller gives up, the
// order has either begun or never will.
//
// The waits for the ticket and for the order add up to less than the two seconds that the control socket allows for a command.
const (
	ticketWithin = 800 * time.Millisecond
	ticketLife   = time.Second
	orderWithin  = ticketLife + 100*time.Millisecond
)

// tickets holds the tickets that were issued and not used yet, with their deadlines. It is safe for concurrent use.
type tickets struct {
	mu   sync.Mutex // guards open
	open map[ticket]time.Time
}

type ticket struct{ member, secret string }

// issue returns a new ticket for the member.
func (t *tickets) issue(now time.Time, member string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = map[ticket]time.Time{}
	}
	maps.DeleteFunc(t.open, func(_ ticket, until time.Time) bool { return now.After(until) })
	secret := rand.Text()
	t.open[ticket{member, secret}] = now.Add(ticketLife)
	return secret
}

// redeem uses up a ticket. It returns whether the ticket was valid, and the latest time at which its order may begin.
func (t *tickets) redeem(now time.Time, shown ticket) (until time.Time, valid bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	until, issued := t.open[shown]
	delete(t.open, shown)
	return until, issued && now.Before(until)
}
