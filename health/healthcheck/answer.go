package healthcheck

import "strconv"

// This file classifies the failures that too much load can cause. Package checks/probe calls it with real answers, and the simulator with
// those of its model of a service, so that both judge an answer alike.

// The HTTP statuses that have a meaning of their own here.
const (
	statusTooManyRequests    = 429
	statusFirstServerError   = 500
	statusServiceUnavailable = 503
	statusGatewayTimeout     = 504
)

// TimedOut returns the failure of a run that got no answer within its timeout.
func TimedOut() Failure { return Failure{Cause: Unanswered, Detail: "no answer in time", Busy: true} }

// Dropped returns the failure of a run whose connection the server has closed or reset without an answer.
func Dropped() Failure {
	return Failure{Cause: WrongAnswer, Detail: "connection closed by the server", Busy: true}
}

// ErrorStatus returns the failure of a run that got an HTTP status which the check does not accept. Any server error may be due to load.
// For example, nginx gives 502 when its application is dead, but also when the application's queue is full.
func ErrorStatus(status int) Failure {
	busy := status == statusTooManyRequests || status >= statusFirstServerError
	return Failure{Cause: WrongAnswer, Detail: "status " + strconv.Itoa(status), Status: status, Busy: busy}
}

// SuggestsCrash reports whether a [Failure.Status] says that something has failed, as 500 and 502 do. It is false for 0, and for the
// statuses by which a server says that it has too much to do.
func SuggestsCrash(status int) bool {
	meansBusy := status == statusTooManyRequests || status == statusServiceUnavailable || status == statusGatewayTimeout
	return status != 0 && !meansBusy
}
