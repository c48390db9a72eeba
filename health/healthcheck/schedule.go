package healthcheck

import (
	"slices"
	"time"
)

// Schedule decides when each of a node's health checks runs. It keeps a Monitor for each check, which turns the results into a state such
// as passing or down. The zero Schedule is empty.
//
// Call Start at the Deadline, run what it returns, and pass each result to Finish. A check never has two runs at once, so a hanging service
// cannot pile up requests.
type Schedule struct {
	monitors []*Monitor
	byCheck  map[Check]*Monitor
	lastRun  uint64
	deadline time.Time
}

// Configure sets the checks. One that is unchanged keeps its state, and a new one is due at once.
func (s *Schedule) Configure(now time.Time, checks []Check) {
	before := s.byCheck
	s.monitors = nil
	s.byCheck = map[Check]*Monitor{}
	for _, c := range checks {
		if s.byCheck[c] != nil {
			continue // several claims share it
		}
		m := before[c]
		if m == nil {
			m = &Monitor{Check: c, due: now}
			s.deadline = now
		}
		s.byCheck[c] = m
		s.monitors = append(s.monitors, m)
	}
}

// Monitors returns the monitors of all checks, in the order of the configuration.
func (s *Schedule) Monitors() []*Monitor { return s.monitors }

// Of returns the monitor of a check. For a check that is not configured yet, it returns a new monitor in the state Pending.
func (s *Schedule) Of(c Check) *Monitor {
	if m := s.byCheck[c]; m != nil {
		return m
	}
	return &Monitor{Check: c}
}

// Deadline returns when Start has to be called; zero if there is no check.
func (s *Schedule) Deadline() time.Time { return s.deadline }

// Run is one execution of a check. Its Number has to be passed to Finish with the result.
type Run struct {
	Number   uint64
	Check    Check
	OnHolder bool // the check is sent to a VIP, and this node holds that VIP
	// Held lists VIPs at which the run should also look for client traffic. An overloaded holder may fail its check, but keeps its VIPs as
	// long as it still serves somebody. Start leaves Held empty. If it suspects an overload, the caller fills in the VIPs on this node
	// that depend on the check.
	Held VIPs
}

// Start returns the runs that are due. The caller has to carry out each one, and pass its result to Finish.
func (s *Schedule) Start(now time.Time) (runs []Run) {
	s.deadline = time.Time{}
	for _, m := range s.monitors {
		// m.run is the number of the run that is under way, or 0 if there is none. m.Of says which holder a check of a VIP is testing.
		if m.run == 0 && !now.Before(m.due) {
			m.due = now.Add(m.Interval)
			nobodyToAsk := m.TriesVIP() && m.Of == Holding{} // the check is for a VIP, and no holder is ready to answer it
			if !nobodyToAsk {
				s.lastRun++
				m.run = s.lastRun
				runs = append(runs, Run{Number: m.run, Check: m.Check, OnHolder: m.Of.Own})
			}
		}
		if now.Before(m.due) { // an overdue check is still running; Finish sets the deadline for it
			s.dueBy(m.due)
		}
	}
	return runs
}

func (s *Schedule) dueBy(at time.Time) {
	if s.deadline.IsZero() || at.Before(s.deadline) {
		s.deadline = at
	}
}

// Finish records the result of a run, and returns copies of the monitor from before and after, so that the caller can see what has
// changed. Both are zero if a reload or a move of the VIP has made the run obsolete.
func (s *Schedule) Finish(now time.Time, run uint64, failure Failure) (before, after Monitor) {
	s.dueBy(now) // the next run may be overdue
	m := s.Awaiting(run)
	if m == nil {
		return before, after
	}
	before = *m
	m.run = 0
	m.observe(now, failure)
	return before, *m
}

// Awaiting returns the monitor that awaits the result of a run; nil if there is none.
func (s *Schedule) Awaiting(run uint64) *Monitor {
	i := slices.IndexFunc(s.monitors, func(m *Monitor) bool { return m.run == run })
	if i < 0 {
		return nil
	}
	return s.monitors[i]
}
