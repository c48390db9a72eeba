// Package background runs what can block beside the daemon's loop, and passes the results to the loop as events.
//
// Every part of the daemon gets the same [Group]. It is all that a part knows of the daemon.
package background
