// Package backoff says how long to wait before a step is repeated that has failed. Package damping has the waits for moves.
//
// The package is pure. Start reading at [Pause].
package backoff
