// Package background runs work that may block, so that the daemon's event loop never has to wait for it. The results reach the loop as
// events. The package also sends the heartbeats that show the supervisor that the loop is alive.
//
// Every part of the daemon gets the same [Group], and knows nothing else of the daemon.
package background
