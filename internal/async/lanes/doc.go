// Package lanes runs work that a daemon's loop must not wait for. Work in the same lane runs in order; different
// lanes run in parallel.
//
// It decides nothing, and does not know what the work does. Start reading at [Lanes].
package lanes
