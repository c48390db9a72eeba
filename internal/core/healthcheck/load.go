package healthcheck

import "time"

// This file tells an overloaded service from a dead one. Package damping keeps a VIP on an overloaded holder, because the load would
// follow the VIP, but moves it away from a dead one at once.

const (
	// flappingWindow is how long a service counts as flapping after errors and good answers have alternated.
	flappingWindow = time.Minute
	// deadAfterErrors is how long a flapping service may return nothing but errors before it counts as dead.
	deadAfterErrors = 10 * time.Second
)

// classifyFailure updates two fields from the result of a run: Dead, which says that load cannot explain the current failures, and Served,
// which is when the service last did useful work. Call it before that result changes the state.
//
// Timeouts and "busy" answers may be caused by load, while a refused connection never is. Other errors are ambiguous: a proxy returns
// 502 when its application is dead, but also when the application's queue is full. Only in the second case do good answers come in
// between, so such errors count as load only while the service is flapping.
func (m *Monitor) classifyFailure(now time.Time, failure Failure) {
	passed := failure == Failure{}
	passesAfterError := passed && m.State == Doubted && m.Failure.isError() // Doubted: it was passing, and has just failed
	errsAfterPass := failure.isError() && m.State == Recovering             // Recovering: it was down, and has just passed
	if passesAfterError || errsAfterPass {
		m.flappedAt = now
	}
	if passed || failure.ServesClients {
		m.Served = now
	}
	flapping := now.Sub(m.flappedAt) < flappingWindow && now.Sub(m.Served) < deadAfterErrors
	mayBeLoad := failure.Busy || (failure.isError() && flapping)
	m.Dead = !passed && (m.Dead || !mayBeLoad)
}

// isError reports whether the service has answered with an error that does not say that it is busy.
func (f Failure) isError() bool { return f.Cause == WrongAnswer && !f.Busy }
