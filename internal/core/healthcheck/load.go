package healthcheck

import "time"

const (
	// waversFor is how long it counts that a service has given both errors and good answers in turn.
	waversFor = time.Minute
	// errorsFor is how long such a service may give nothing but errors before it counts as dead.
	errorsFor = 10 * time.Second
)

// judgeLoad sets Dead and Served from the result of a run. It has to be called before that result changes the state.
//
// A proxy gives 502 when its application is dead, but also when the application's queue is full. Only in the second case do good answers
// come in between. A refused connection is never a sign of load.
func (m *Monitor) judgeLoad(now time.Time, failure Failure) {
	passed := failure == Failure{}
	passesAfterError := passed && m.State == Doubted && m.Failure.isError()
	errsAfterPass := failure.isError() && m.State == Recovering
	if passesAfterError || errsAfterPass {
		m.wavered = now
	}
	if passed || failure.ServesClients {
		m.Served = now
	}
	wavers := now.Sub(m.wavered) < waversFor && now.Sub(m.Served) < errorsFor
	mayBeLoad := failure.Busy || (failure.isError() && wavers)
	m.Dead = !passed && (m.Dead || !mayBeLoad)
}

// isError reports whether the service has answered with an error that does not say that it is busy.
func (f Failure) isError() bool { return f.Cause == WrongAnswer && !f.Busy }
