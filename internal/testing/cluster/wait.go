package cluster

import "time"

const (
	// patience is how long a cluster may take for anything, also on a busy machine.
	patience = 30 * time.Second
	// lookEvery is no shorter because most looks start a program, which takes the processors from the daemons.
	lookEvery = 25 * time.Millisecond
)

// Await waits until the condition holds. After 30 s it ends the test.
func (n *Network) Await(what string, holds func() bool) {
	n.tb.Helper()
	if !happens(patience, holds) {
		n.tb.Fatalf("waited %v in vain: %s", patience, what)
	}
}

// Never watches for the whole window, and ends the test if the condition holds at any time.
func (n *Network) Never(window time.Duration, what string, holds func() bool) {
	n.tb.Helper()
	begin := time.Now()
	if happens(window, holds) {
		n.tb.Fatalf("%s, after %v", what, time.Since(begin))
	}
}

// happens polls, because other processes give no event to wait for.
func happens(within time.Duration, holds func() bool) bool {
	end := time.Now().Add(within)
	look := time.Tick(lookEvery)
	for !holds() {
		if time.Now().After(end) {
			return false
		}
		<-look
	}
	return true
}
