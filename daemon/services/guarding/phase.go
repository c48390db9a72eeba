package guarding

// Phase is a period in which the services that follow a claim's VIPs are neither started nor stopped. If two Phase values are equal, no
// start or stop has happened between them. The zero Phase means that a start or stop is under way or has failed, or that the claim is
// unknown.
//
// A guard may mount the disk that has the programs of later guards. So a test of such a program is only valid within one phase.
type Phase struct {
	Stopped, Running bool

	of   *services
	turn int
}

// Phase returns the current phase of a claim. Any goroutine may call it.
func (gs *Guards) Phase(claim string) Phase {
	gs.changes.Lock()
	g := gs.byClaim[claim]
	gs.changes.Unlock()
	if g == nil {
		return Phase{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.off && !g.up {
		return Phase{}
	}
	return Phase{Stopped: g.off, Running: g.up, of: g, turn: g.turn}
}

// ended returns a channel that is closed when the phase ends. p must not be zero.
func (p Phase) ended() <-chan struct{} {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	if p.of.turn == p.turn {
		return p.of.turned
	}
	over := make(chan struct{})
	close(over)
	return over
}
