package readiness

// This file detects a common mistake in configurations: checks that can never move the VIP. For example, the holder has priority 150,
// the backup has 100, and the check has weight -20. When the check fails, 130 still wins, and the VIP stays on the broken node. A node
// "preempts" if it asks a holder of lower priority for the claim, and is "lowered" while one of its own checks fails.

// Obstacle is why a claim would stay on its holder if all checks failed there.
type Obstacle uint8

// The obstacles.
const (
	NoObstacle     Obstacle = iota // it would move, or the reports do not tell
	WeightTooSmall                 // the holder's priority would still be the highest
	NoPreemption                   // no node of a higher priority preempts
)

// IfChecksFail says whether the claim would move if its holder's priority fell to the given one. It also returns the backup that is
// nearest to taking it.
func (r Ranking) IfChecksFail(priority uint8) (Obstacle, Node) {
	for _, n := range r.Nodes {
		moves := n.Preempts && n.Priority > priority
		unknown := !n.Takes() || n.Lowered() // its priority may be higher when it is well
		if !n.Holds && (moves || unknown) {
			return NoObstacle, n
		}
	}
	preemptor := r.first(func(n Node) bool { return n.Takes() && n.Preempts })
	if preemptor.Name != "" {
		return WeightTooSmall, preemptor
	}
	successor := r.Successor()
	if successor.Name != "" {
		return NoPreemption, successor
	}
	return NoObstacle, Node{}
}
