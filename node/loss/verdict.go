package loss

import "time"

const (
	// A member's excess is the gaps of its best path, minus othersFactor times those of the best path between two other members. The
	// factor keeps chance from singling out one member if the switch loses everybody's packets.
	othersFactor = 3
	// doubtFrom is the excess at which a member begins to doubt its port. One interruption causes two gaps, one in each direction.
	doubtFrom = 3
	// lastingAfter is how long a doubt has to last before it changes the verdict of the status.
	lastingAfter = 5 * time.Minute
	// refreshEvery limits how often the figures in a verdict change, because each change is reported to the other members.
	refreshEvery = 10 * time.Second
)

// Verdict says whether this member's port seems to lose packets. The zero Verdict says that nothing suggests it.
type Verdict struct {
	Doubted bool
	Lasting bool // the doubt has lasted for five minutes
	// Own and Others are the gaps of the last minute on this member's best path, and on the best path between two other members.
	Own, Others int
}

// doubt is the history of the current verdict.
type doubt struct {
	verdict   Verdict
	since     time.Time
	refreshed time.Time
}

// Judge returns the verdict on this member's own port. Call it regularly. A doubt ends when this member's paths are no longer clearly
// worse than the others', which is about a minute after a repair, or when fewer than three members take part.
func (m *Meter) Judge(now time.Time) Verdict {
	own, others, comparable := m.compare(now)
	excess := own - othersFactor*others
	d := &m.doubt
	switch {
	case !comparable || excess <= 0:
		*d = doubt{}
	case !d.verdict.Doubted && excess >= doubtFrom:
		*d = doubt{verdict: Verdict{Doubted: true, Own: own, Others: others}, since: now, refreshed: now}
	case d.verdict.Doubted && now.Sub(d.refreshed) >= refreshEvery:
		d.verdict = Verdict{Doubted: true, Lasting: now.Sub(d.since) >= lastingAfter, Own: own, Others: others}
		d.refreshed = now
	}
	return d.verdict
}

// compare returns the gaps of this member's best path, and of the best path between two others. It takes two paths of this member's own,
// because with only one the fault may be at the other end.
func (m *Meter) compare(now time.Time) (own, others int, comparable bool) {
	ownPaths := 0
	othersKnown := false
	for _, p := range m.paths {
		if !p.isMeasured(now) {
			continue
		}
		ownPaths++
		if gaps := int(p.latest.Others) - 1; gaps >= 0 && (!othersKnown || gaps < others) {
			others = gaps
			othersKnown = true
		}
	}
	own, _ = m.bestPath(now, "")
	return own, others, ownPaths >= 2 && othersKnown
}
