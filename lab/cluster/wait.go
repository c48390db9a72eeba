package cluster

import (
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

const (
	// patience is how long a cluster may take for anything, also on a busy machine.
	patience = 30 * time.Second
	// lookEvery is the shortest time between two looks.
	lookEvery = 25 * time.Millisecond
	// longestRest bounds the pause after a slow look.
	longestRest = 200 * time.Millisecond
)

// Await waits until the condition holds. After 30 s it ends the test, and shows the addresses, the status and the output of
// commands as the condition last saw them. Pass anything else that the condition looks at through await.Seen.
func (n *Network) Await(what string, holds func() bool) {
	n.tb.Helper()
	seen := await.Record(n.tb)
	defer seen.Stop()
	if !Happens(patience, holds) {
		n.tb.Fatalf("waited %v in vain: %s%v", patience, what, seen)
	}
}

// Never watches for the whole window, and ends the test if the condition holds at any time.
func (n *Network) Never(window time.Duration, what string, holds func() bool) {
	n.tb.Helper()
	begin := time.Now()
	if Happens(window, holds) {
		n.tb.Fatalf("%s, after %v", what, time.Since(begin))
	}
}

// Happens reports whether the condition holds at some look within the time. It polls, because other processes give no event to
// wait for. A look that starts a program takes the CPU from the daemons, so the pause after a look grows with the look's own time.
func Happens(within time.Duration, holds func() bool) bool {
	end := time.Now().Add(within)
	for {
		begin := time.Now()
		if holds() {
			return true
		}
		if time.Now().After(end) {
			return false
		}
		rest := min(max(8*time.Since(begin), lookEvery), longestRest)
		<-time.After(min(rest, time.Until(end)))
	}
}
